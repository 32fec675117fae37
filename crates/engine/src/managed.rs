//! Managed services: what people want, what Baton has permitted, and what `status` shows.
//!
//! Nothing here starts a run by itself. The crate `pilot` does that, and `schedule/guard/managed` refuses what is unsafe.
//!
//! | file | decides or holds |
//! |---|---|
//! | `status` | the answer of the verb `status` |
//! | `history` | the positions of the writer, and what a copy would lose |
//! | `state` | the record of one service |
//! | `share` | the traffic of a side of an active-active service |
//! | `changes` | who the writer is, and whose data counts |
//! | `orders` | what the pilot and people can ask for |

mod changes;
mod history;
mod orders;
mod share;
mod state;
mod status;

pub use orders::{Health, Order, Question, Report, Wish};
pub use share::{FULL_SHARE, Share, Traffic};
pub(crate) use state::Acceptance;
pub use state::{EndedTask, ManagedState, SideState, Standing, Task};
pub use status::{Commits, Role, Status};
