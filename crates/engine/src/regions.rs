//! Regions: contact, silence, isolation and loss.

pub(crate) mod caveat;
pub(crate) mod confirm;
pub mod contact_table;
pub mod contacts;
pub(crate) mod declare_lost;
pub(crate) mod isolating;
pub(crate) mod legacy;
pub(crate) mod objection;
pub(crate) mod observe;
pub(crate) mod silence;
pub(crate) mod standing;
pub(crate) mod state;

pub use self::standing::region;
pub use self::state::{ASKED_EVERY_MS, Contact, Contacts, Isolation, Lost, LostRegions};

pub use self::objection::{CaveatCause, Objection};
