//! The steps that only drills have, and their order.

pub(crate) mod afterwards;
pub(crate) mod canary;
pub(crate) mod checks;
pub(crate) mod faults;
pub(crate) mod give_way;
pub(crate) mod shuffle;
