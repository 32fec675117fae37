//! Remembers the lapses of a side until a leader has had the time to record them. Pure.

use baton_lease::Lapse;
use serde::{Deserialize, Serialize};

const MAX_LAPSES: usize = 16;
/// A leader has recorded a lapse when it has answered this many requests that named it.
const MAX_ANSWERS: u32 = 60;

/// Its times are those of the keeper's clock, and negative if they precede the keeper's start.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Lapses {
    /// Oldest first.
    past: Vec<Remembered>,
    /// When the timer closes the ports, or has closed them.
    closing_ms: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Remembered {
    lasted_ms: u64,
    ended_ms: i64,
    answers: u32,
}

impl Lapses {
    /// Follows a renewal, or another change of the gate.
    pub(super) fn note_gate(&mut self, is_open: bool, closing_ms: Option<u64>, now_ms: u64) {
        let ended_ms = now_ms.cast_signed();
        if let Some(closed_ms) = self.closing_ms.filter(|ms| is_open && *ms <= ended_ms) {
            self.past.push(Remembered { lasted_ms: ended_ms.abs_diff(closed_ms), ended_ms, answers: 0 });
            self.past.drain(..self.past.len().saturating_sub(MAX_LAPSES));
        }
        self.closing_ms = closing_ms.map(u64::cast_signed);
    }

    /// Counts an answer of the leader.
    pub(super) fn note_leader(&mut self) {
        self.past.iter_mut().for_each(|lapse| lapse.answers = lapse.answers.saturating_add(1));
        self.past.retain(|lapse| lapse.answers < MAX_ANSWERS);
    }

    pub(super) fn report(&self, now_ms: u64) -> Vec<Lapse> {
        self.past
            .iter()
            .map(|one| Lapse::new(one.lasted_ms, now_ms.saturating_sub_signed(one.ended_ms)))
            .collect()
    }

    /// The same times on a clock that is ahead by so much.
    pub(super) fn shifted(mut self, by_ms: i64) -> Lapses {
        let times = self.past.iter_mut().map(|one| &mut one.ended_ms).chain(&mut self.closing_ms);
        times.for_each(|ms| *ms = ms.saturating_add(by_ms));
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn closing_at(closing_ms: u64) -> Lapses {
        let mut lapses = Lapses::default();
        lapses.note_gate(true, Some(closing_ms), 0);
        lapses
    }

    #[test]
    fn each_lapse_is_reported_until_a_leader_has_answered_often_enough() {
        let mut lapses = closing_at(1000);
        lapses.note_gate(true, Some(27_000), 22_000);
        lapses.note_leader();
        lapses.note_gate(true, Some(30_000), 25_000);
        lapses.note_gate(true, None, 32_000);
        assert_eq!(lapses.report(40_000), [Lapse::new(21_000, 18_000), Lapse::new(2000, 8000)]);

        (1..MAX_ANSWERS).for_each(|_| lapses.note_leader());
        assert_eq!(lapses.report(40_000), [Lapse::new(2000, 8000)]);
    }

    #[test]
    fn a_restarted_keeper_reports_the_earlier_lapses_and_the_whole_present_one() {
        let mut before = closing_at(1000);
        before.note_gate(true, Some(10_000), 5000);
        let mut after = before.shifted(-30_000);
        after.note_gate(true, Some(7000), 2000);
        assert_eq!(after.report(3000), [Lapse::new(4000, 28_000), Lapse::new(22_000, 1000)]);
    }

    #[test]
    fn the_time_after_a_revocation_is_no_lapse() {
        let mut lapses = closing_at(1000);
        lapses.note_gate(false, None, 9000);
        lapses.note_gate(true, None, 60_000);
        assert_eq!(lapses.report(60_000), []);
    }
}
