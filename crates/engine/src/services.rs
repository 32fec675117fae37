//! Services: in which regions each of them is active.
//!
//! | file | decides or holds |
//! |---|---|
//! | `state`, `changes` | the record of each service, and all changes to it |
//! | `standing` | what a record counts as now, with isolations and silences, and whether a side serves |
//! | `outage` | whether no side serves |
//! | `clients` | where a canary is sent, and when a side last served |
//! | `leases` | the lease of a service, and its meaning for the record |
//! | `managed` | a managed service with its lease and agents: its roles, and which side can take over |
//! | `watch` | the record of a watched service, and its lease, which no keeper enforces |
//! | `losses` | what a side would lose, and which side loses least |
//! | `intent` | the changes that steps are expected to make |
//! | `direction`, `usage` | the values that a run takes from services, and its part of their state |
//! | `selection`, `moves` | the moves that a request needs, and the order of their runs |
//! | `warning` | the questions about a service |

pub(crate) mod changes;
pub(crate) mod clients;
pub(crate) mod direction;
pub(crate) mod intent;
pub(crate) mod leases;
pub(crate) mod losses;
pub(crate) mod managed;
pub(crate) mod moves;
pub(crate) mod outage;
pub(crate) mod selection;
pub(crate) mod standing;
pub(crate) mod state;
pub(crate) mod usage;
pub(crate) mod warning;
pub(crate) mod watch;

pub use managed::members::lease_name;
pub use managed::{Arrival, ManagedService, Obstacle};
pub use state::{ServiceState, Services};
pub use warning::LimitWarning;
