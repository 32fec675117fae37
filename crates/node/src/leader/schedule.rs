//! Decides when the regular checks on agents are due: the readiness of plans, and the lag of copies. Pure.
//!
//! All times are cluster time.

use std::collections::BTreeMap;

/// A check without a result is repeated after this time, if its interval is longer.
const RETRY_INTERVAL_MS: u64 = 60_000;

/// A check that the state asks for.
pub(super) struct RegularCheck {
    /// The version of its subject. A check of another version does not count.
    pub(super) version: u64,
    /// When this version is checked for the first time.
    pub(super) first_ms: u64,
    pub(super) interval_ms: u64,
}

/// The last time that a check ran in this term.
pub(super) struct LastCheck {
    pub(super) version: u64,
    pub(super) began_ms: u64,
    /// For people.
    pub(super) wall_ms: i64,
    pub(super) needs_retry: bool,
}

/// The last check of each subject.
#[derive(Default)]
pub(super) struct Schedule<K>(BTreeMap<K, LastCheck>);

impl<K: Ord + Clone> Schedule<K> {
    pub(super) fn record(&mut self, subject: K, last: LastCheck) {
        self.0.insert(subject, last);
    }

    /// Forgets the other subjects' checks, so that they are due again.
    pub(super) fn retain(&mut self, is_valid: impl Fn(&K) -> bool) {
        self.0.retain(|subject, _| is_valid(subject));
    }

    pub(super) fn last(&self, subject: &K) -> Option<&LastCheck> {
        self.0.get(subject)
    }

    /// The subjects that are due, the longest wait first. Each has the time of the oldest answer that its check may reuse.
    /// Forgets the subjects that are not in `checks`.
    pub(super) fn poll(&mut self, checks: &BTreeMap<K, RegularCheck>, now_ms: u64) -> Vec<(K, u64)> {
        self.0.retain(|subject, _| checks.contains_key(subject));
        let mut due = Vec::new();
        for (subject, check) in checks {
            let due_ms = check.due_ms(self.last(subject));
            if due_ms <= now_ms {
                // After a long pause, answers from an earlier interval are too old.
                due.push((due_ms, subject, due_ms.max(now_ms - now_ms % check.interval_ms)));
            }
        }
        due.sort_unstable();
        due.into_iter().map(|(_, subject, fresh_ms)| (subject.clone(), fresh_ms)).collect()
    }
}

impl RegularCheck {
    /// The next multiple of the interval, so that checks with the same interval are due together and can share answers.
    fn due_ms(&self, last: Option<&LastCheck>) -> u64 {
        let Some(last) = last.filter(|last| last.version == self.version) else { return self.first_ms };
        let interval_ms =
            if last.needs_retry { self.interval_ms.min(RETRY_INTERVAL_MS) } else { self.interval_ms };
        (last.began_ms / interval_ms + 1) * interval_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    fn check(first_ms: u64, interval_ms: u64) -> RegularCheck {
        RegularCheck { version: 1, first_ms, interval_ms }
    }

    fn began(began_ms: u64) -> LastCheck {
        LastCheck { version: 1, began_ms, wall_ms: 0, needs_retry: false }
    }

    #[test]
    fn a_check_is_due_from_its_first_time_until_it_has_run() {
        let checks = [("a", check(50, 1000))].into();
        let mut schedule = Schedule::default();
        assert_eq!(schedule.poll(&checks, 49), []);
        assert_eq!(schedule.poll(&checks, 50), [("a", 50)]);
        assert_eq!(schedule.poll(&checks, 60), [("a", 50)]);
        schedule.record("a", began(60));
        assert_eq!(schedule.poll(&checks, 60), []);
    }

    #[test]
    fn checks_with_the_same_interval_are_due_together() {
        let checks = [("a", check(0, 1000)), ("b", check(0, 1000))].into();
        let mut schedule = Schedule::default();
        schedule.record("a", began(1000));
        schedule.record("b", began(1900));
        assert_eq!(schedule.poll(&checks, 1999), []);
        assert_eq!(schedule.poll(&checks, 2000), [("a", 2000), ("b", 2000)]);
    }

    #[test]
    fn the_longest_wait_comes_first() {
        let checks = [("a", check(30, 1000)), ("b", check(10, 1000)), ("c", check(20, 1000))].into();
        assert_eq!(Schedule::default().poll(&checks, 40), [("b", 10), ("c", 20), ("a", 30)]);
    }

    #[test]
    fn after_a_pause_a_check_runs_once_with_fresh_answers() {
        let checks = [("a", check(0, 1000))].into();
        let mut schedule = Schedule::default();
        schedule.record("a", began(0));
        assert_eq!(schedule.poll(&checks, 7500), [("a", 7000)]);
        schedule.record("a", began(7500));
        assert_eq!(schedule.poll(&checks, 7999), []);
    }

    #[test]
    fn a_check_without_a_result_is_repeated_sooner() {
        let checks = [("rare", check(0, HOUR_MS)), ("frequent", check(0, 1000))].into();
        let mut schedule = Schedule::default();
        schedule.record("rare", LastCheck { needs_retry: true, ..began(0) });
        schedule.record("frequent", LastCheck { needs_retry: true, ..began(0) });
        assert_eq!(schedule.poll(&checks, 1000), [("frequent", 1000)]);
        assert!(schedule.poll(&checks, RETRY_INTERVAL_MS).contains(&("rare", RETRY_INTERVAL_MS)));
    }

    #[test]
    fn a_new_version_does_not_wait_for_the_interval() {
        let checks = [("a", RegularCheck { version: 2, ..check(500, HOUR_MS) })].into();
        let mut schedule = Schedule::default();
        schedule.record("a", began(100));
        assert_eq!(schedule.poll(&checks, 499), []);
        assert_eq!(schedule.poll(&checks, 500), [("a", 500)]);
    }

    #[test]
    fn a_deleted_subject_is_forgotten() {
        let mut schedule = Schedule::default();
        schedule.record("a", began(100));
        assert_eq!(schedule.poll(&BTreeMap::new(), 200), []);
        assert_eq!(schedule.poll(&[("a", check(0, HOUR_MS))].into(), 300), [("a", 0)]);
    }
}
