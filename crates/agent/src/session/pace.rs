//! Decides when the agent renews its lease, and when it gives up a silent leader. Pure: times are inputs, in
//! nanoseconds.

/// Nanoseconds. The first renewal interval is at least this long, because a new leader may have thousands of agents to
/// welcome. It also limits how long the agent waits for each of two missing answers.
const MIN_FIRST_INTERVAL_NS: u64 = 1_000_000_000;

/// The schedule of one session's renewals.
#[derive(Debug)]
pub(super) struct RenewalSchedule {
    /// The leader's initial interval, for when it has few agents.
    shortest_ns: u64,
    /// The current interval.
    interval_ns: u64,
    next_ns: u64,
    is_staggered: bool,
    /// A renewal was sent early, and its answer has not arrived.
    is_early_renewal_pending: bool,
}

impl RenewalSchedule {
    /// The first renewal is due at once, because the agent may start nothing before its answer.
    pub(super) fn new(renew_ms: u64, now_ns: u64) -> RenewalSchedule {
        let shortest_ns = ns(renew_ms);
        let interval_ns = shortest_ns.max(MIN_FIRST_INTERVAL_NS);
        RenewalSchedule {
            shortest_ns,
            interval_ns,
            next_ns: now_ns,
            is_staggered: false,
            is_early_renewal_pending: false,
        }
    }

    /// When the next renewal is due.
    pub(super) fn next_ns(&self) -> u64 {
        self.next_ns
    }

    /// Records that a renewal was sent.
    pub(super) fn record_sent(&mut self, now_ns: u64) {
        self.next_ns = now_ns.saturating_add(self.interval_ns);
    }

    /// Called when the agent gets work. If renewals are so rare that the lease may have expired, makes one due at once,
    /// because the work has to wait for its answer.
    pub(super) fn renew_now(&mut self, lease_ms: u64, now_ns: u64) {
        if !self.is_early_renewal_pending && self.interval_ns > ns(lease_ms) / 2 {
            self.is_early_renewal_pending = true;
            self.next_ns = self.next_ns.min(now_ns);
        }
    }

    /// Handles an answer. `renew_ms` is the new interval, if the leader sends one. `share` is a random number between
    /// zero and one. It spreads the agents' renewals, since they all connect at the same time after a leader change.
    pub(super) fn record_answer(&mut self, renew_ms: Option<u64>, now_ns: u64, share: f64) {
        self.is_early_renewal_pending = false;
        self.interval_ns = renew_ms.map_or(self.shortest_ns, ns);
        let latest_ns = now_ns.saturating_add(self.interval_ns);
        self.next_ns = self.next_ns.min(latest_ns);
        if !self.is_staggered {
            self.is_staggered = true;
            let wait_ns = (self.interval_ns as f64 * share) as u64;
            self.next_ns = now_ns.saturating_add(wait_ns);
        }
    }

    /// After this much silence the leader counts as gone: two answers are missing. If its machine or the network is
    /// lost, there is no other sign, and the next leader's steps have to wait for the agent.
    pub(super) fn silence_timeout_ns(&self) -> u64 {
        self.interval_ns.saturating_add(2 * self.interval_ns.min(MIN_FIRST_INTERVAL_NS))
    }
}

fn ns(ms: u64) -> u64 {
    ms.max(1).saturating_mul(1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    #[test]
    fn the_first_renewal_is_due_at_once_and_the_second_at_a_random_time() {
        let mut pace = RenewalSchedule::new(1000, 5 * S);
        assert_eq!(pace.next_ns(), 5 * S);
        pace.record_sent(5 * S);
        pace.record_answer(Some(2000), 6 * S, 0.25);
        assert_eq!(pace.next_ns(), 6 * S + S / 2);
        pace.record_sent(7 * S);
        pace.record_answer(Some(2000), 7 * S, 0.25);
        assert_eq!(pace.next_ns(), 9 * S, "from then on at an even pace");
    }

    #[test]
    fn the_first_interval_stays_if_the_leader_sends_no_other() {
        let mut pace = RenewalSchedule::new(1000, 0);
        pace.record_sent(0);
        pace.record_answer(None, 0, 1.0);
        assert_eq!((pace.next_ns(), pace.silence_timeout_ns()), (S, 3 * S));
    }

    #[test]
    fn a_shorter_interval_applies_at_once_and_a_longer_one_after_the_next_renewal() {
        let mut pace = RenewalSchedule::new(1000, 0);
        pace.record_sent(0);
        pace.record_answer(Some(5000), 0, 1.0);
        pace.record_answer(Some(1000), S, 0.0);
        assert_eq!(pace.next_ns(), 2 * S);
        pace.record_answer(Some(5000), S, 0.0);
        assert_eq!((pace.next_ns(), pace.silence_timeout_ns()), (2 * S, 7 * S));
    }

    #[test]
    fn a_leader_of_few_agents_is_given_up_soon_and_one_that_welcomes_them_is_not() {
        let mut pace = RenewalSchedule::new(200, 0);
        pace.record_sent(0);
        assert_eq!((pace.next_ns(), pace.silence_timeout_ns()), (S, 3 * S));
        pace.record_answer(Some(200), 0, 1.0);
        assert_eq!((pace.next_ns(), pace.silence_timeout_ns()), (S / 5, 3 * S / 5));
    }

    #[test]
    fn an_assignment_causes_one_renewal_if_the_lease_may_have_expired() {
        let mut pace = RenewalSchedule::new(1000, 0);
        pace.record_sent(0);
        pace.record_answer(Some(5000), 0, 1.0);
        pace.renew_now(5000, S);
        assert_eq!(pace.next_ns(), S);
        pace.record_sent(S);
        pace.renew_now(5000, S);
        assert_eq!(pace.next_ns(), 6 * S, "one is under way");
        pace.record_answer(Some(2500), S, 0.0);
        pace.renew_now(5000, 2 * S);
        assert_eq!(pace.next_ns(), 3 * S + S / 2, "its lease runs");
    }
}
