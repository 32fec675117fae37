//! Remembers the lapses of a side until a leader has had the time to record them. Pure.

use baton_lease::Lapse;

const MAX_LAPSES: usize = 16;
/// A leader has recorded a lapse when it has answered this many requests that named it.
const MAX_ANSWERS: u32 = 60;

/// Oldest first.
#[derive(Default)]
pub(super) struct Lapses(Vec<Remembered>);

struct Remembered {
    began_ms: u64,
    ended_ms: u64,
    answers: u32,
}

impl Lapses {
    pub(super) fn note(&mut self, began_ms: u64, ended_ms: u64) {
        self.0.push(Remembered { began_ms, ended_ms, answers: 0 });
        self.0.drain(..self.0.len().saturating_sub(MAX_LAPSES));
    }

    /// Counts an answer of the leader.
    pub(super) fn note_leader(&mut self) {
        self.0.iter_mut().for_each(|lapse| lapse.answers += 1);
        self.0.retain(|lapse| lapse.answers < MAX_ANSWERS);
    }

    pub(super) fn report(&self, now_ms: u64) -> Vec<Lapse> {
        self.0.iter().map(|one| Lapse::new(one.ended_ms - one.began_ms, now_ms - one.ended_ms)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_lapse_is_reported_until_a_leader_has_answered_often_enough() {
        let mut lapses = Lapses::default();
        lapses.note(1000, 22_000);
        lapses.note_leader();
        lapses.note(30_000, 32_000);
        assert_eq!(lapses.report(40_000), [Lapse::new(21_000, 18_000), Lapse::new(2000, 8000)]);

        (1..MAX_ANSWERS).for_each(|_| lapses.note_leader());
        assert_eq!(lapses.report(40_000), [Lapse::new(2000, 8000)]);
    }
}
