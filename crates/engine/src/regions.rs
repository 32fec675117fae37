//! Regions: contact, silence, isolation and loss.

pub(crate) mod caveat;
pub(crate) mod changes;
pub(crate) mod objection;
pub(crate) mod state;

pub use self::state::{ASKED_EVERY_MS, Contact, Contacts, Isolation, Lost, LostRegions};

pub use self::objection::{CaveatCause, Objection};
