//! The longest gaps between the renewals of a lease.
//!
//! Stored since cluster version 8: append only.

use std::cmp::Reverse;

use baton_plan::service::LEASE_MS;
use serde::{Deserialize, Serialize};

use crate::plans::retention::DAY_MS;

const DAY: i64 = DAY_MS.cast_signed();
const MAX_AGE_MS: i64 = 30 * DAY;
/// So many are shown. Each day keeps as many, because the longer gaps of earlier days expire.
const MAX_GAPS: usize = 3;
/// A keeper reports a gap for an hour, and the leaders' clocks may differ.
const SAME_GAP_MS: u64 = 3_600_000;

/// The time from the request of one renewal to the next answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RenewalGap {
    /// Its length.
    pub lasted_ms: u64,
    /// When the answer came.
    pub ended_wall_ms: i64,
}

impl RenewalGap {
    /// The shortest lease of whole seconds under which the ports would have stayed open, if a file can have one.
    pub fn covering_ms(self) -> Option<u64> {
        let ms = (self.lasted_ms / 1000 + 1).saturating_mul(1000).max(*LEASE_MS.start());
        LEASE_MS.contains(&ms).then_some(ms)
    }
}

/// The longest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewalGaps(Vec<RenewalGap>);

impl RenewalGaps {
    /// The longest gaps of the last 30 days.
    pub fn longest(&self, now_wall_ms: i64) -> impl Iterator<Item = RenewalGap> {
        let is_recent = move |gap: &RenewalGap| now_wall_ms.saturating_sub(gap.ended_wall_ms) < MAX_AGE_MS;
        self.0.iter().copied().filter(is_recent).take(MAX_GAPS)
    }

    /// Whether a gap is new, and one of the longest of its day.
    pub fn lacks(&self, gap: RenewalGap) -> bool {
        let is_same = |own: &RenewalGap| {
            own.lasted_ms == gap.lasted_ms && own.ended_wall_ms.abs_diff(gap.ended_wall_ms) < SAME_GAP_MS
        };
        !self.0.iter().any(is_same) && self.is_among_longest(gap)
    }

    fn is_among_longest(&self, gap: RenewalGap) -> bool {
        let beats = |own: &&RenewalGap| own.ended_wall_ms / DAY == gap.ended_wall_ms / DAY && **own > gap;
        self.0.iter().filter(beats).count() < MAX_GAPS
    }

    pub(crate) fn insert(&mut self, gap: RenewalGap) {
        if self.lacks(gap) {
            self.0.push(gap);
            self.0.sort_by_key(|own| Reverse(*own));
            let is_kept = |own: &RenewalGap| {
                gap.ended_wall_ms.saturating_sub(own.ended_wall_ms) < MAX_AGE_MS
                    && self.is_among_longest(*own)
            };
            self.0 = self.0.iter().copied().filter(is_kept).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap(lasted_ms: u64, day: i64) -> RenewalGap {
        RenewalGap { lasted_ms, ended_wall_ms: day * DAY + 5000 }
    }

    #[test]
    fn shorter_gaps_appear_when_the_longer_ones_have_expired() {
        let mut gaps = RenewalGaps::default();
        for one in [gap(9000, 1), gap(2500, 1), gap(8000, 1), gap(7000, 1), gap(3000, 20), gap(9000, 1)] {
            gaps.insert(one);
        }
        assert_eq!(Vec::from_iter(gaps.longest(21 * DAY)), [gap(9000, 1), gap(8000, 1), gap(7000, 1)]);
        assert_eq!(Vec::from_iter(gaps.longest(32 * DAY)), [gap(3000, 20)]);
        assert_eq!(gaps.0.len(), 4);
    }

    #[test]
    fn a_gap_that_is_reported_again_is_no_news() {
        let mut gaps = RenewalGaps::default();
        gaps.insert(gap(4000, 1));
        assert!(!gaps.lacks(RenewalGap { lasted_ms: 4000, ended_wall_ms: DAY - 300 }));
        assert!(gaps.lacks(gap(4001, 1)) && gaps.lacks(gap(4000, 2)));
    }

    #[test]
    fn a_covering_lease_is_longer_than_the_gap_and_within_the_limits() {
        let covering = [2100, 6999, 7000, 19_999, 20_000].map(|ms| gap(ms, 0).covering_ms());
        assert_eq!(covering, [Some(3000), Some(7000), Some(8000), Some(20_000), None]);
    }
}
