//! What the leader has last heard of a pooler.
//!
//! Stored since cluster version 7: append only.

use serde::{Deserialize, Serialize};

/// The state of one pooler. A hold is known by the time at which its move began.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum PoolerState {
    /// It sends its clients to the side in this region.
    Pointed(String),
    /// Some of its transactions have not ended.
    Draining(u64),
    /// Its clients wait, and it has no connection to the primary.
    Held(u64),
    /// Why it is out of line. It then holds nothing up.
    Failed(String),
}
