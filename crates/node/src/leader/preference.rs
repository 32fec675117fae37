//! Hands leadership over to the region that an operator prefers. The decision is pure: callers pass the time and what
//! they know of the members.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::config::Config;
use crate::raft::{Candidate, Cluster};

/// After a failed handover, the leader waits this many times `steady` before it tries again.
const RETRY_FACTOR: u32 = 6;
/// How often a member is checked during `steady`.
const CHECKS_PER_PERIOD: u32 = 10;

/// What this leader knows about the members that it could hand over to.
#[derive(Debug)]
struct Preference {
    /// How long a member must have been fit.
    steady: Duration,
    /// Since when each member has been fit at every check.
    fit_since: BTreeMap<u64, Instant>,
    /// No handover before this time, because the last one failed.
    not_before: Option<Instant>,
}

impl Preference {
    fn new(steady: Duration) -> Preference {
        Preference { steady, fit_since: BTreeMap::new(), not_before: None }
    }

    /// Returns the member to hand over to now: the first that has been fit and running for long enough. The new leader
    /// is in the preferred region and hands over to nobody, so leadership cannot go back and forth.
    fn choose(&mut self, candidates: &[Candidate], now: Instant) -> Option<u64> {
        let fit = || candidates.iter().filter(|candidate| candidate.fit);
        let since = |id| self.fit_since.get(&id).copied().unwrap_or(now);
        self.fit_since = fit().map(|candidate| (candidate.id, since(candidate.id))).collect();
        if self.not_before.is_some_and(|not_before| now < not_before) {
            return None;
        }
        let well = |candidate: &&Candidate| {
            let seen = now.duration_since(self.fit_since[&candidate.id]);
            seen.min(candidate.running) >= self.steady
        };
        fit().filter(well).map(|candidate| candidate.id).min()
    }

    /// Forgets what was seen, because no handover is wanted.
    fn reset(&mut self) {
        self.fit_since.clear();
    }

    /// Delays the next handover, because the chosen member did not take over.
    fn record_failure(&mut self, now: Instant) {
        self.reset();
        self.not_before = Some(now + RETRY_FACTOR * self.steady);
    }
}

/// Hands over to a member of the preferred region if this leader is in another one.
pub(super) async fn follow(config: &Config, cluster: &Cluster) {
    let steady = Duration::from_millis(config.prefer_after_ms);
    let mut preference = Preference::new(steady);
    loop {
        tokio::time::sleep((steady / CHECKS_PER_PERIOD).max(Duration::from_millis(10))).await;
        let wanted = cluster.read(|state| state.preferred_region.clone());
        let Some(region) = wanted.filter(|region| *region != config.region) else {
            preference.reset();
            continue;
        };
        let candidates = cluster.candidates(&region).await;
        let Some(id) = preference.choose(&candidates, Instant::now()) else { continue };
        tracing::info!(id, region, "handing over to the preferred region");
        if let Err(error) = cluster.transfer(Some(id)).await {
            tracing::warn!(id, region, %error, "the preferred region did not take over");
            preference.record_failure(Instant::now());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEADY: Duration = Duration::from_secs(10);
    const SECOND: Duration = Duration::from_secs(1);

    fn candidate(id: u64) -> Candidate {
        Candidate { id, fit: true, running: Duration::from_secs(3600) }
    }

    /// Checks once a second for this many seconds, and returns the last choice.
    fn after(preference: &mut Preference, begin: Instant, seconds: u32, seen: &[Candidate]) -> Option<u64> {
        (0..=seconds).map(|second| preference.choose(seen, begin + second * SECOND)).last().flatten()
    }

    #[test]
    fn a_member_that_has_been_healthy_long_enough_is_chosen() {
        let (mut preference, begin) = (Preference::new(STEADY), Instant::now());
        assert_eq!(after(&mut preference, begin, 9, &[candidate(3), candidate(2)]), None);
        assert_eq!(preference.choose(&[candidate(3), candidate(2)], begin + STEADY), Some(2));
    }

    #[test]
    fn lag_or_silence_restarts_the_wait() {
        let (mut preference, begin) = (Preference::new(STEADY), Instant::now());
        assert_eq!(after(&mut preference, begin, 9, &[candidate(2)]), None);
        let lagging = Candidate { fit: false, ..candidate(2) };
        assert_eq!(preference.choose(&[lagging], begin + STEADY), None);
        let again = begin + STEADY + SECOND;
        assert_eq!(after(&mut preference, again, 9, &[candidate(2)]), None);
        assert_eq!(preference.choose(&[candidate(2)], again + STEADY), Some(2));
    }

    /// A restart between two checks shows only in the running time that the member reports.
    #[test]
    fn a_member_that_has_just_restarted_is_not_chosen() {
        let (mut preference, begin) = (Preference::new(STEADY), Instant::now());
        let young = Candidate { running: STEADY - SECOND, ..candidate(2) };
        assert_eq!(after(&mut preference, begin, 30, &[young]), None);
        assert_eq!(after(&mut preference, begin, 30, &[young, candidate(3)]), Some(3));
    }

    #[test]
    fn after_a_failure_nobody_is_chosen_for_a_while() {
        let (mut preference, begin) = (Preference::new(STEADY), Instant::now());
        assert_eq!(after(&mut preference, begin, 10, &[candidate(2)]), Some(2));
        let failed = begin + STEADY;
        preference.record_failure(failed);
        assert_eq!(after(&mut preference, failed, 59, &[candidate(2)]), None);
        assert_eq!(preference.choose(&[candidate(2)], failed + RETRY_FACTOR * STEADY), Some(2));
    }
}
