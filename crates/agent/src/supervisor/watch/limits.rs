//! Decides when an attempt has to end: on request, after its timeout, or when the agent's lease is over.

use super::{Watch, lasting};
use crate::lease::Deadline;
use crate::os::host::boottime_ns;
use crate::supervisor::action_end::ActionEnd;

/// How long processes may take to exit after SIGTERM before they are killed.
const GRACE_NS: u64 = 1_000_000_000;
/// The same after the lease has expired. It has to be well below the margin (500 ms) after which the leader repeats the
/// step elsewhere.
const LAPSED_GRACE_NS: u64 = 200_000_000;

/// The longest sleep. The boot clock advances while the machine is suspended and a sleep does not notice it, so the
/// clock is read at least this often.
pub(super) const MAX_SLEEP_NS: u64 = 1_000_000_000;

impl Watch {
    /// Why the attempt has to end now, if it has to.
    pub(super) fn interruption(&mut self) -> Option<ActionEnd> {
        if self.must_stop {
            let reason = self.attempt.stop_reason();
            let reason = reason.unwrap_or_else(|| "its supervisor got SIGTERM".into());
            return Some(ActionEnd::Stopped { reason });
        }
        let now_ns = boottime_ns();
        if self.until_ns.is_some_and(|until_ns| now_ns >= until_ns) {
            return Some(ActionEnd::TimedOut { note: String::new() });
        }
        let has_lapsed = |watch: &Watch| watch.lapses_at_ns().is_some_and(|at_ns| now_ns >= at_ns);
        if has_lapsed(self) {
            self.lease_until_ns = Deadline::read(&self.home, &self.identity.boot);
        }
        has_lapsed(self).then_some(ActionEnd::LeaseLapsed)
    }

    /// When the attempt ends unless the agent's lease is renewed; `None` if it continues without a lease.
    fn lapses_at_ns(&self) -> Option<u64> {
        match self.is_lasting() {
            true => Some(self.lease_until_ns.saturating_add(lasting::WITHOUT_LEASE_NS)),
            false => self.assignment.idempotent.then_some(self.lease_until_ns),
        }
    }

    /// How long to sleep at most, to wake up at the next deadline.
    pub(super) fn max_sleep_ns(&self) -> u64 {
        let deadline = self.until_ns.into_iter().chain(self.lapses_at_ns()).min();
        let left_ns = deadline.map(|deadline| deadline.saturating_sub(boottime_ns()));
        let most_ns =
            if self.is_lasting() && !self.is_ready { lasting::READY_INTERVAL_NS } else { MAX_SLEEP_NS };
        left_ns.unwrap_or(most_ns).min(most_ns)
    }

    /// When the attempt's processes are killed if they have not exited after SIGTERM.
    pub(super) fn kill_at_ns(&self) -> u64 {
        if self.is_lasting() {
            return boottime_ns().saturating_add(lasting::GRACE_NS);
        }
        let idempotent = self.assignment.idempotent;
        let lease_ns = idempotent.then(|| Deadline::read(&self.home, &self.identity.boot));
        kill_at_ns(boottime_ns(), lease_ns)
    }
}

/// An idempotent step is repeated elsewhere soon after its agent's lease has expired. Its processes have to be gone by
/// then.
fn kill_at_ns(now_ns: u64, lease_ns: Option<u64>) -> u64 {
    let whole = now_ns.saturating_add(GRACE_NS);
    lease_ns.map_or(whole, |lease_ns| whole.min(lease_ns.max(now_ns).saturating_add(LAPSED_GRACE_NS)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_are_killed_soon_after_the_lease_ends() {
        let now_ns = 100 * GRACE_NS;
        assert_eq!(kill_at_ns(now_ns, None), now_ns + GRACE_NS);
        assert_eq!(kill_at_ns(now_ns, Some(now_ns + 5 * GRACE_NS)), now_ns + GRACE_NS);
        assert_eq!(kill_at_ns(now_ns, Some(now_ns)), now_ns + LAPSED_GRACE_NS);
        assert_eq!(kill_at_ns(now_ns, Some(now_ns + 7)), now_ns + 7 + LAPSED_GRACE_NS);
        assert_eq!(kill_at_ns(now_ns, Some(0)), now_ns + LAPSED_GRACE_NS);
    }
}
