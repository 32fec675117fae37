//! The phases in which a service gets its next primary.

use serde::{Deserialize, Serialize};

/// How far the change of a service's primary has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Succession {
    /// No move is under way. The primary may be down.
    Serving,
    /// A move has begun, and the primary may still take writes.
    Fencing,
    /// The primary takes no writes, and only answers that were asked for since then count.
    Choosing {
        /// When the fence was done.
        fenced_ms: u64,
    },
    /// The loss is announced, and `promote` may act.
    Promoting,
}

/// Whether the pilot lets a failover promote its side.
///
/// Stored since cluster version 8: append only.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Clearance {
    /// It is still choosing.
    #[default]
    Pending,
    /// That side is the best candidate.
    Granted,
    /// No candidate qualifies, so the run fails.
    Denied,
}
