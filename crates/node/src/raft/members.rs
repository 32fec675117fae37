//! Who belongs to the cluster: the first start, changes of members, upgrades, backups and restores.

pub mod backup;
mod bootstrap;
pub(crate) mod cluster_id;
mod finish;
pub(super) mod identity;
pub(crate) mod membership;
pub(super) mod quorum;
pub mod restore;
pub(crate) mod upgrade;
