//! Records refusals in the audit: the first of its kind at once, and repeated ones once a minute with their number, so
//! that nobody can fill the log by being refused.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use baton_engine::command::AdminAction;
use tokio::time::Instant;

use crate::leader::term::CurrentTerm;
use crate::locks::lock;
use crate::tasks::spawn;

/// How long repeated refusals are only counted.
const COUNT_INTERVAL: Duration = Duration::from_mins(1);
/// How long a count that is not recorded yet waits for the next refusal of its kind.
const MAX_AGE: Duration = Duration::from_hours(1);
/// The most kinds of refusals that are counted at once. Further ones are only in the log of this process.
const MAX_KINDS: usize = 1024;

/// Who was refused which call.
type Kind = (String, String);

#[derive(Debug, Default)]
struct Counts(BTreeMap<Kind, (Instant, u64)>);

impl Counts {
    /// Counts a refusal, and returns how often it happened if it must be recorded now.
    fn add(&mut self, now: Instant, kind: Kind) -> Option<u64> {
        self.0.retain(|_, (told, more)| {
            now.duration_since(*told) < if *more > 0 { MAX_AGE } else { COUNT_INTERVAL }
        });
        let is_full = self.0.len() >= MAX_KINDS;
        match self.0.get_mut(&kind) {
            Some((told, more)) if now.duration_since(*told) < COUNT_INTERVAL => {
                *more += 1;
                None
            }
            Some((told, more)) => {
                *told = now;
                Some(std::mem::take(more) + 1)
            }
            None if is_full => None,
            None => {
                self.0.insert(kind, (now, 0));
                Some(1)
            }
        }
    }
}

/// Records refusals in the audit while this coordinator leads.
pub(crate) struct Refusals {
    counts: Mutex<Counts>,
    current: CurrentTerm,
}

impl Refusals {
    pub(crate) fn new(current: CurrentTerm) -> Refusals {
        Refusals { counts: Mutex::default(), current }
    }

    /// Notes that somebody was refused a call.
    pub(crate) fn note(&self, who: String, call: &str) {
        let Some(leader_term) = self.current.borrow().clone() else { return };
        let kind = (who.clone(), call.to_owned());
        let mut counts = lock(&self.counts);
        let Some(times) = counts.add(Instant::now(), kind) else { return };
        drop(counts);
        let refused = AdminAction::Refused { call: call.to_owned(), times };
        spawn(async move { leader_term.audit(who, refused).await });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_recorded_at_once_and_its_repetitions_are_counted() {
        let (mut counts, start) = (Counts::default(), Instant::now());
        let kind = |who: &str| (who.to_owned(), "Operator/StartRun".to_owned());
        assert_eq!(counts.add(start, kind("ana")), Some(1));
        assert_eq!(counts.add(start, kind("ben")), Some(1));
        for _ in 0..5 {
            assert_eq!(counts.add(start + COUNT_INTERVAL / 2, kind("ana")), None);
        }
        assert_eq!(counts.add(start + COUNT_INTERVAL, kind("ana")), Some(6));
        assert_eq!(counts.0.len(), 1, "what is not repeated is forgotten");
    }

    #[test]
    fn the_kinds_that_are_counted_are_bounded() {
        let (mut counts, now) = (Counts::default(), Instant::now());
        let told =
            (0..2 * MAX_KINDS).filter(|who| counts.add(now, (who.to_string(), String::new())).is_some());
        assert_eq!(told.count(), MAX_KINDS);
    }
}
