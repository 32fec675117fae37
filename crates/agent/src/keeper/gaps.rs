//! Remembers the longest gaps between renewals until a leader has had the time to record them. Pure.

use std::cmp::Reverse;

use baton_lease::{Lapse, RENEW_INTERVAL_MS};

/// In a shorter gap, no request has stayed without an answer.
const MIN_GAP_MS: u64 = 2 * RENEW_INTERVAL_MS;
const MAX_GAPS: usize = 3;
const MAX_AGE_MS: u64 = 3_600_000;

/// Each gap with its length and its end, the longest first.
#[derive(Debug, Default)]
pub(super) struct Gaps(Vec<(u64, u64)>);

impl Gaps {
    /// Notes that an answer has replaced the renewal which was asked for at `asked_ms`.
    pub(super) fn note_answer(&mut self, asked_ms: u64, now_ms: u64) {
        // After a cut, several old requests get their answers. The first one ends the longest gap.
        let lasted_ms = now_ms.saturating_sub(asked_ms);
        if self
            .0
            .iter()
            .any(|(own_ms, ended_ms)| lasted_ms <= *own_ms && asked_ms + RENEW_INTERVAL_MS < *ended_ms)
        {
            return;
        }
        self.0.push((lasted_ms, now_ms));
        self.0.retain(|(lasted_ms, ended_ms)| *lasted_ms >= MIN_GAP_MS && now_ms < ended_ms + MAX_AGE_MS);
        self.0.sort_by_key(|gap| Reverse(*gap));
        self.0.truncate(MAX_GAPS);
    }

    pub(super) fn report(&self, now_ms: u64) -> Vec<Lapse> {
        let gaps = self
            .0
            .iter()
            .map(|(lasted_ms, ended_ms)| Lapse::new(*lasted_ms, now_ms.saturating_sub(*ended_ms)));
        gaps.filter(|gap| gap.ago_ms < MAX_AGE_MS).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_cut_is_one_gap() {
        let mut gaps = Gaps::default();
        gaps.note_answer(0, 3400);
        gaps.note_answer(1000, 3500);
        assert_eq!(gaps.report(3500), [Lapse::new(3400, 100)]);
    }

    #[test]
    fn the_longest_gaps_of_the_last_hour_are_reported() {
        let mut gaps = Gaps::default();
        gaps.note_answer(0, 1200);
        assert_eq!(gaps.report(1200), [], "that is the usual time");

        for (asked_ms, now_ms) in [(1000, 8000), (8000, 10_100), (10_000, 13_000), (13_000, 17_000)] {
            gaps.note_answer(asked_ms, now_ms);
        }
        assert_eq!(
            gaps.report(17_000),
            [Lapse::new(7000, 9000), Lapse::new(4000, 0), Lapse::new(3000, 4000)]
        );
        assert_eq!(gaps.report(13_000 + MAX_AGE_MS), [Lapse::new(4000, MAX_AGE_MS - 4000)]);
    }
}
