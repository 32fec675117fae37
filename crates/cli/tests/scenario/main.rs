//! Real failovers of a database, a name server, backups and traffic, from `cluster/scenarios/postgres`. The tests check
//! the targets and the clients' log, not Baton's own record.

#[path = "../../../skip.rs"]
mod skip;
#[path = "../cluster/support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the cluster's tests ask more questions than these")]
mod support;

mod disturbed;
mod dns;
mod failover;
mod journeys;
mod kits;
mod lab;
mod patroni;
mod region;
mod verdict;
