//! What clients see: the results of canaries, and the outages of services.
//!
//! | file | decides or holds |
//! |---|---|
//! | `trace` | the requests of one agent: their gaps, their missing writes, and targets that succeed together |
//! | `state` | the results of a service's canary, and its outages |
//! | `renewal_gaps` | how close the lease has come to running out |

mod renewal_gaps;
mod state;
mod trace;
mod unmeasured;

pub use renewal_gaps::{RenewalGap, RenewalGaps};
pub(crate) use state::EndedRun;
pub use state::{CanaryFailure, CanaryResult, ClientNews, Clients, Outage, Receipt, SAME_MOMENT_MS};
pub use trace::{Gap, Span, Trace};
pub(crate) use unmeasured::Unmeasured;
