//! Services: in which regions each of them is active. `guard/limits` keeps steps within their limits.
//!
//! | file | decides or holds |
//! |---|---|
//! | `state` | the record of each service |
//! | `standing` | what a record counts as now, with isolations and silences, and whether a side serves |
//! | `steps` | how the attempts of steps change a record |
//! | `record` | how files, people, checks, restores and the end of an isolation change it |
//! | `start` | defaults, the starts that are refused, and the plan that would recover a region |
//! | `intent` | the changes that a run is expected to make |
//! | `direction` | the values that a run takes from services |
//! | `outage` | when a service that does not serve calls a person |
//! | `warning` | the question about a limit |
//! | `status` | a service and its problems, for people |

pub(crate) mod direction;
pub(crate) mod intent;
mod outage;
mod record;
pub(crate) mod standing;
pub(crate) mod start;
pub(crate) mod state;
pub(crate) mod status;
pub(crate) mod steps;
pub(crate) mod warning;

pub use state::{ServiceState, Services};
pub use status::{RegionStatus, ServiceStatus};
pub use warning::LimitWarning;
