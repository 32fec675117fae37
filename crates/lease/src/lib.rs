//! The protocol by which only one side of a service answers clients. It is pure; `README.md` has its rules.
//!
//! | question | file |
//! |---|---|
//! | What do keepers and the leader tell each other? | `permit`, `report` |
//! | When does a keeper open its ports, and what does it promise? | `keeper` |
//! | What has the leader promised, and what does it write to the log? | `leader` |
//! | Which requests may come from a clone of a keeper? | `clones` |
//! | When does a permit end, and who gets the next one? | `lease` |
//!
//! Types with `Serialize` are stored since cluster version 5, and sent as JSON. Keep the names and the order of their fields.

mod clones;
mod keeper;
mod leader;
mod lease;
mod permit;
mod report;
mod sides;

pub use clones::{Doubt, Processes};
pub use keeper::{Answers, Gate, Keeper};
pub use leader::{Leader, Observation, Promises};
pub use lease::{Lease, Ports, Progress};
pub use permit::{Grant, KeeperId, Permit};
pub use report::{Coverage, Fault, Lapse, Opening, Report, Status};
pub use sides::{PerSide, Side, Sides, member_name, region_of};

/// How often a keeper asks the leader and the other keepers.
pub const RENEW_INTERVAL_MS: u64 = 1000;
/// A promise lasts this much longer than the holder's timer, because clocks run at different rates.
pub const MARGIN_MS: u64 = 1000;
/// A keeper that has not asked for this long counts as missing.
pub const HEARD_TIMEOUT_MS: u64 = 4000;
/// A keeper that is heard, and has not confirmed a permit for this long, is not waited for.
pub const CONFIRM_TIMEOUT_MS: u64 = 2 * HEARD_TIMEOUT_MS;
/// The name of a lease that no keeper enforces has this sign after that of its service.
pub const WATCH_MARK: char = '@';
