//! The times in which Baton could not tell whether a service served.
//!
//! Stored since cluster version 7: append only.

use std::collections::VecDeque;
use std::ops::Range;

use serde::{Deserialize, Serialize};

const MAX_PERIODS: usize = 100;

/// All times are wall times.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unmeasured {
    /// Oldest first.
    ended: VecDeque<Range<i64>>,
    /// The beginning of the period that lasts.
    pub(crate) since_ms: Option<i64>,
}

impl Unmeasured {
    pub(crate) fn note(&mut self, is_measured: bool, now_ms: i64) {
        if !is_measured {
            self.since_ms.get_or_insert(now_ms);
        } else if let Some(since_ms) = self.since_ms.take() {
            self.ended.push_back(since_ms..now_ms);
        }
        // The oldest period joins the next, so that its length still counts.
        if self.ended.len() > MAX_PERIODS
            && let Some(oldest) = self.ended.pop_front()
        {
            self.ended[0].start -= oldest.end - oldest.start;
        }
    }

    /// Their length between two times.
    pub(crate) fn length_ms(&self, from_ms: i64, until_ms: i64) -> u64 {
        let all = self.ended.iter().cloned().chain(self.since_ms.map(|since_ms| since_ms..until_ms));
        all.map(|period| u64::try_from(period.end.min(until_ms) - period.start.max(from_ms)).unwrap_or(0))
            .sum()
    }
}
