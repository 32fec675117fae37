//! The pure parts of the leader's duties, which coordinators and the simulator share. Nothing here is replicated.

pub mod contact_table;
pub mod contacts;
pub mod leases;
pub mod outage;
pub mod session;
