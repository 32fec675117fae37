//! For how long ended runs are kept. What is older is deleted on every coordinator, and so are plan versions that only such
//! runs have used.
//!
//! Stored in the snapshot since cluster version 3: append only.

use serde::{Deserialize, Serialize};

use crate::log::Moment;

/// A day, in milliseconds.
pub const DAY_MS: u64 = 24 * 3_600_000;

/// The shortest time for which runs can be kept. Forecasts, reports and notifications refer to runs for that long.
pub(crate) const MIN_KEEP_MS: u64 = 30 * DAY_MS;

/// For how long ended runs are kept.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// From its end on, in milliseconds; `None` means forever.
    pub keep_ms: Option<u64>,
    /// Runs that ended before this cluster time are deleted. It never goes back, so a longer retention brings none of them
    /// back.
    pub deleted_until_ms: u64,
}

impl Retention {
    /// Deletes what has become too old. Cluster time counts, so that no wall clock that jumps deletes anything.
    pub(crate) fn advance(&mut self, now_ms: u64) {
        let until_ms = self.keep_ms.and_then(|keep_ms| now_ms.checked_sub(keep_ms)).unwrap_or_default();
        self.deleted_until_ms = self.deleted_until_ms.max(until_ms);
    }

    /// Whether a run with this end is deleted.
    pub fn deletes(&self, ended: Option<Moment>) -> bool {
        ended.is_some_and(|ended| ended.stamp.time_ms < self.deleted_until_ms)
    }
}
