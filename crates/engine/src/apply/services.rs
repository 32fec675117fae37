//! Follows people, checks and outages of services, and judges the starts that concern them.

pub(crate) mod clients;
pub(crate) mod lease;
pub(crate) mod moves;
pub(crate) mod outage;
pub(crate) mod record;
pub(crate) mod start;
