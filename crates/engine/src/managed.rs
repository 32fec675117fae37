//! Managed services: what people want, what Baton has permitted, and what `status` shows.
//!
//! Nothing here starts a run by itself. The crate `pilot` does that, and `schedule/guard/managed` refuses what is unsafe.
//!
//! | file | decides or holds |
//! |---|---|
//! | `status` | the answer of the verb `status` |
//! | `members` | the `status` of a side that is a cluster, and its elections |
//! | `progress` | how far a long verb has come |
//! | `history` | the positions of the primary, and what a copy would lose |
//! | `fallback` | what a side would lose that has not followed the new primary yet |
//! | `succession` | the phases of a change of the primary |
//! | `rescue` | the transfers of the primary's log to a copy |
//! | `restart` | how far the restart of all sides has come |
//! | `entry_point` | the ways by which clients find the primary |
//! | `state` | the record of one service |
//! | `share` | the traffic of a side of an active-active service |
//! | `answers` | what an answer of `status` proves: who the primary is, and whose data counts |
//! | `changes` | what files, runs and people change in the record |
//! | `topology` | the kinds of managed services |
//! | `watch` | what Baton would have done for a watched service |
//! | `next` | the step with which a person continues |
//! | `orders` | what the pilot and people can ask for |

mod answers;
mod changes;
mod entry_point;
mod fallback;
mod history;
mod members;
mod next;
mod orders;
mod progress;
mod rescue;
mod restart;
mod share;
mod state;
mod status;
mod succession;
mod topology;
mod watch;

pub(crate) use answers::Surroundings;
pub use entry_point::{DRAIN_MS, EntryPoint, Observation, PoolerState, Standing, Target};
pub(crate) use fallback::Fallback;
pub(crate) use history::{UNFLUSHED_MS, between};
pub use members::{Cluster, Member};
pub use next::Next;
pub use orders::{Health, Order, Question, Report, Wish};
pub use progress::{Progress, ProgressReport};
pub(crate) use rescue::describe_shortfall;
pub use rescue::{Transfer, TransferResult};
pub use restart::{Phase, Restart, RestartEnd, RestartStep, Turn};
pub use share::{FULL_SHARE, Overload, Share, Traffic};
pub(crate) use state::{Acceptance, NextFile, ShareChange};
pub use state::{EndedTask, Examination, ManagedState, Pause, Relation, SideState, StatusFailure, Task};
pub use status::{Commits, Rescuable, Role, Status};
pub use succession::{Clearance, Succession};
pub use topology::Topology;
pub use watch::{Action, Episode, Fence, Harm, Outcome, Watch, WatchNews};
