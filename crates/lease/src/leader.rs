//! The leader's memory of one lease. Renewals stay here, and only changes go into the log.

use serde::{Deserialize, Serialize};

use crate::lease::Lease;
use crate::permit::{Grant, Permit, Side};
use crate::report::{Fault, Report, Status};
use crate::{CONFIRM_TIMEOUT_MS, HEARD_TIMEOUT_MS, MARGIN_MS, RENEW_INTERVAL_MS};

/// The state of the last promises of both sources.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Promises {
    /// The holder's timer may be running.
    #[default]
    Running,
    /// The timer has run out, unless its clock is slow.
    RunOut,
    /// The margin has passed too, and neither source will promise again.
    Over,
}

/// What the leader has seen of a lease.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Observation {
    /// The number of the permit at that time.
    pub number: u64,
    /// The keeper of each side that is heard. It may not be the one that is bound.
    pub keepers: [Option<Status>; 2],
    /// Whether the holder answers clients, if either source hears it.
    pub holder_answers: Option<bool>,
    /// The state of the promises.
    pub promises: Promises,
    /// The other side could take over when the holder was last heard.
    pub has_successor: bool,
}

/// The leader's memory during one term. Times are milliseconds of its monotonic clock.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Leader {
    began_ms: u64,
    promised_ms: u64,
    /// When the holder's timer had run out by the log, unless this leader has promised since.
    run_out_ms: Option<u64>,
    /// The last report from each side, and when it came.
    reports: [Option<(u64, Report)>; 2],
    /// The oldest permit that each side has been sent and has not confirmed: its number, and when it was sent.
    unconfirmed: [Option<(u64, u64)>; 2],
}

impl Leader {
    /// Begins a term. The last leader may have promised a moment ago.
    pub fn new(now_ms: u64) -> Leader {
        Leader {
            began_ms: now_ms,
            promised_ms: now_ms,
            run_out_ms: None,
            reports: [None, None],
            unconfirmed: [None, None],
        }
    }

    /// The same in cluster time. A timer that had run out stays so, apart from one renewal that the last leader could not log.
    pub fn continuing(lease: &Lease, now_ms: u64) -> Leader {
        Leader {
            run_out_ms: lease.permit().and_then(|permit| lease.closed_ms(permit.holder)),
            ..Leader::new(now_ms)
        }
    }

    /// Answers a keeper. A quorum must have confirmed the leader and the lease since the request came.
    pub fn answer(&mut self, lease: &Lease, mut report: Report, now_ms: u64) -> Option<Permit> {
        let side = lease.side_in(&report.status.keeper.region)?;
        let permit = lease.permit().cloned();
        if permit.as_ref().is_some_and(|permit| permit.renews(&report.status.keeper)) {
            (self.promised_ms, self.run_out_ms) = (now_ms, None);
        }
        let bound =
            self.heard(side, now_ms).map(|(_, known)| &known.status).filter(|known| lease.is_bound(known));
        // Another keeper, even one with a copy of the journal, is heard only when the first has become silent.
        if bound.is_none_or(|known| {
            lease.is_bound(&report.status) && known.keeper.address == report.status.keeper.address
        }) {
            if self.is_overdue(lease, side, &report.status, now_ms) {
                report.status.fault.get_or_insert(Fault::Unconfirmed);
            }
            self.reports[side] = Some((now_ms, report));
        }
        permit
    }

    /// Notes what a keeper has confirmed. True if it keeps asking, and does not follow the answers.
    fn is_overdue(&mut self, lease: &Lease, side: Side, status: &Status, now_ms: u64) -> bool {
        let confirmed = status.permit.as_ref().map_or(0, |permit| permit.number);
        let earlier = self.unconfirmed[side]
            .filter(|(number, _)| *number > confirmed && self.heard(side, now_ms).is_some());
        let sent = lease.permit().filter(|permit| permit.number > confirmed && lease.is_bound(status));
        self.unconfirmed[side] = sent.map(|permit| earlier.unwrap_or((permit.number, now_ms)));
        self.unconfirmed[side].is_some_and(|(_, sent_ms)| now_ms >= sent_ms + CONFIRM_TIMEOUT_MS)
    }

    /// The last report of a side that is heard, with its age.
    fn heard(&self, side: Side, now_ms: u64) -> Option<(u64, &Report)> {
        let (at_ms, report) = self.reports[side].as_ref()?;
        Some((now_ms.saturating_sub(*at_ms), report)).filter(|(age_ms, _)| *age_ms < HEARD_TIMEOUT_MS)
    }

    /// The present facts, and for how long the holder's timer has been over. `can_take_over` judges all of a side but its keeper.
    pub fn observe(
        &self,
        lease: &Lease,
        can_take_over: impl Fn(Side) -> bool,
        now_ms: u64,
    ) -> (Observation, u64) {
        let known = lease.seen();
        // Keepers need a moment to find a new leader.
        let is_new = now_ms < self.began_ms + HEARD_TIMEOUT_MS;
        let keepers = [0, 1].map(|side| {
            // The sides of a managed service can change during a term.
            let status = self
                .heard(side, now_ms)
                .map(|(_, report)| &report.status)
                .filter(|status| status.keeper.region == lease.regions()[side]);
            let inherited = if is_new { known.keepers[side].as_ref() } else { None };
            status.or(inherited).cloned()
        });
        let mut seen = Observation { number: lease.number(), keepers, ..Observation::default() };
        let Some(permit) = lease.permit() else { return (seen, 0) };
        let (holder, other) = (permit.holder, 1 - permit.holder);
        let bound =
            |side: Side| self.heard(side, now_ms).filter(|(_, report)| lease.is_bound(&report.status));

        let direct = self.heard(holder, now_ms).map(|(_, report)| report.status.answers_clients());
        let relayed = bound(other)
            .filter(|(age_ms, report)| report.quiet_ms.saturating_add(*age_ms) < HEARD_TIMEOUT_MS);
        seen.holder_answers = direct
            .or(relayed.and_then(|(_, report)| report.holder_answers))
            .or(if is_new { known.holder_answers } else { None });

        // A holder that has just died must keep its timer.
        seen.has_successor = if bound(holder).is_some_and(|(age_ms, _)| age_ms <= RENEW_INTERVAL_MS) {
            let is_fit = |status: &Status| {
                lease.is_bound(status) && status.answers_clients() && status.fault.is_none()
            };
            permit.is_followed && seen.keepers[other].as_ref().is_some_and(is_fit) && can_take_over(other)
        } else {
            known.has_successor
        };

        let quiet_ms = bound(other).and_then(|(age_ms, report)| match permit.grant {
            // A keeper that has journaled the revocation promises no more.
            Grant::Revoked => (report.status.permit.as_ref() == Some(permit))
                .then_some(report.quiet_ms.saturating_add(age_ms)),
            _ => Some(report.quiet_ms),
        });
        let closed_after = |promised_ms: u64| {
            quiet_ms?.min(now_ms.saturating_sub(promised_ms)).checked_sub(lease.timer_ms()?)
        };
        let closed_ms = closed_after(self.run_out_ms.unwrap_or(self.promised_ms));
        seen.promises = match closed_after(self.promised_ms) {
            Some(MARGIN_MS..) if permit.grant == Grant::Revoked => Promises::Over,
            _ if closed_ms.is_some() => Promises::RunOut,
            _ => Promises::Running,
        };
        (seen, closed_ms.unwrap_or(0))
    }
}
