//! What a coordinator or an agent reports to monitoring.
//!
//! | question | file |
//! |---|---|
//! | What do `/metrics`, `/livez`, `/readyz` and `/services` answer? | `server` |
//! | How is a metric encoded for Prometheus? | `metrics` |
//! | How are the durations of stages and takeovers measured? | `durations` |
//! | Which metrics and checks does a process have? | its implementation of [`Observed`] |
//! | How does systemd learn that the process has started, and still runs? | `systemd` |

mod durations;
mod metrics;
mod server;
mod systemd;

pub use durations::{STAGE, Stopwatch, record_takeover};
pub use metrics::{Kind, Metric, Sample};
pub use server::serve;
pub use systemd::{feed_watchdog, started};

/// One condition for being ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// What is checked, in a word or two.
    pub name: &'static str,
    /// Why it does not hold; `None` if it does.
    pub problem: Option<String>,
}

impl Check {
    /// A condition that holds unless there is a problem.
    pub fn new(name: &'static str, problem: Option<String>) -> Check {
        Check { name, problem }
    }
}

/// A process that can be monitored. All methods return immediately, from local state.
pub trait Observed: Send + Sync + 'static {
    /// The current metrics.
    fn metrics(&self) -> Vec<Metric>;
    /// The conditions for being ready.
    fn checks(&self) -> Vec<Check>;
    /// Whether load balancers should use the side `SERVICE/REGION`; `None` if this process does not know it.
    fn is_used(&self, _side: &str, _or_moving: bool) -> Option<bool> {
        None
    }
}
