//! The leader's memory of one lease. Renewals stay here, and only changes go into the log.

use std::collections::BTreeMap;

use baton_plan::stored::since_6;
use serde::{Deserialize, Serialize};

use crate::clones::Doubt;
use crate::lease::Lease;
use crate::permit::{Grant, Permit};
use crate::report::{Fault, Lapse, Report, Status};
use crate::sides::{PerSide, Side, Sides, region_of};
use crate::{CONFIRM_TIMEOUT_MS, HEARD_TIMEOUT_MS, MARGIN_MS, RENEW_INTERVAL_MS};

/// The state of the last promises of the leader and the candidates.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Promises {
    /// The holder's timer may be running.
    #[default]
    Running,
    /// The timer has run out, unless its clock is slow.
    RunOut,
    /// The margin has passed too, and nobody will renew the permit again.
    Over,
}

/// What the leader has seen of a lease.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Observation {
    /// The number of the permit at that time.
    pub number: u64,
    /// The keeper of each side that is heard. It may not be the one that is bound.
    pub keepers: PerSide<Option<Status>>,
    /// Whether the holder answers clients, if the leader or a keeper hears it.
    pub holder_answers: Option<bool>,
    /// The state of the promises.
    pub promises: Promises,
    /// Another side could take over when the holder was last heard.
    pub has_successor: bool,
    /// The sides that could not, although another could.
    #[serde(with = "since_6")]
    pub unfit: Sides,
}

impl Observation {
    pub(crate) fn set_fit(&mut self, fit: Sides, others: Sides) {
        self.has_successor = !fit.is_empty();
        self.unfit = (others - fit).filter(|_| self.has_successor);
    }
}

/// The leader's memory during one term. Times are milliseconds of its monotonic clock.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Leader {
    began_ms: u64,
    promised_ms: u64,
    /// That time is only the assumption about earlier leaders.
    is_assumed: bool,
    /// When the holder's timer had run out by the log, unless this leader has promised since.
    run_out_ms: Option<u64>,
    /// The last report from each region, and when it came.
    reports: BTreeMap<String, (u64, Report)>,
    /// The oldest permit that each region has been sent and has not confirmed: its number, and when it was sent.
    unconfirmed: BTreeMap<String, Option<(u64, u64)>>,
}

impl Leader {
    /// Begins a term. The last leader may have promised a moment ago.
    pub fn new(now_ms: u64) -> Leader {
        Leader {
            began_ms: now_ms,
            promised_ms: now_ms,
            is_assumed: true,
            run_out_ms: None,
            reports: BTreeMap::new(),
            unconfirmed: BTreeMap::new(),
        }
    }

    /// The same in cluster time. A timer that had run out stays so, apart from one renewal that the last leader could not log.
    pub fn continuing(lease: &Lease, now_ms: u64) -> Leader {
        Leader {
            run_out_ms: lease.permit().and_then(|permit| lease.closed_ms(permit.holder)),
            ..Leader::new(now_ms)
        }
    }

    /// Takes the proof that no request which an earlier leader has answered was sent after `sent_ms`.
    /// It holds only for the memory with which the term began at `began_ms`, because a later one may lack promises of this leader.
    pub fn backdate(&mut self, began_ms: u64, sent_ms: u64) {
        if self.is_assumed && self.began_ms == began_ms {
            self.promised_ms = self.promised_ms.min(sent_ms);
        }
    }

    /// Answers a keeper. A quorum must have confirmed the leader and the lease since the request came.
    pub fn answer(&mut self, lease: &Lease, status: &Status, now_ms: u64) -> Option<Permit> {
        lease.named(&status.keeper.region)?;
        let permit = lease.permit().filter(|permit| permit.suits(status))?;
        if permit.renews(&status.keeper) {
            (self.promised_ms, self.is_assumed, self.run_out_ms) = (now_ms, false, None);
        }
        Some(permit.clone())
    }

    /// Whether this report may come from a clone. The caller must then neither pass it on nor answer it.
    pub fn doubt(&self, report: &Report, now_ms: u64) -> Option<Doubt> {
        let heard = Vec::from_iter(self.reports.keys().filter_map(|region| self.heard(region, now_ms)));
        report.doubt(&heard, now_ms.saturating_sub(self.began_ms))
    }

    /// Notes a keeper's report. That promises nothing, so it needs no quorum.
    pub fn hear(&mut self, lease: &Lease, mut report: Report, now_ms: u64) {
        let Some(side) = lease.named(&report.status.keeper.region) else { return };
        let region = &lease.names()[side];
        self.reports.retain(|_, (at_ms, _)| now_ms < *at_ms + HEARD_TIMEOUT_MS);
        self.unconfirmed.retain(|region, _| self.reports.contains_key(region));
        let bound =
            self.heard(region, now_ms).map(|(_, known)| &known.status).filter(|known| lease.is_bound(known));
        // Another keeper, even one with a copy of the journal, is heard only when the first has become silent.
        if bound.is_none_or(|known| {
            lease.is_bound(&report.status) && known.keeper.address == report.status.keeper.address
        }) {
            if self.is_overdue(lease, &report.status, now_ms) {
                report.status.fault.get_or_insert(Fault::Unconfirmed);
            }
            self.reports.insert(region.clone(), (now_ms, report));
        }
    }

    /// Notes what a keeper has confirmed. True if it keeps asking, and does not follow the answers.
    fn is_overdue(&mut self, lease: &Lease, status: &Status, now_ms: u64) -> bool {
        let (region, confirmed) =
            (&status.keeper.region, status.permit.as_ref().map_or(0, |permit| permit.number));
        let unconfirmed = self.unconfirmed.entry(region.clone()).or_default();
        let earlier = unconfirmed.filter(|(number, _)| *number > confirmed);
        let sent = lease.permit().filter(|permit| permit.number > confirmed && lease.is_bound(status));
        *unconfirmed = sent.map(|permit| earlier.unwrap_or((permit.number, now_ms)));
        unconfirmed.is_some_and(|(_, sent_ms)| now_ms >= sent_ms + CONFIRM_TIMEOUT_MS)
    }

    /// The last report from a region that is heard, with its age.
    fn heard(&self, region: &str, now_ms: u64) -> Option<(u64, &Report)> {
        let (at_ms, report) = self.reports.get(region)?;
        Some((now_ms.saturating_sub(*at_ms), report)).filter(|(age_ms, _)| *age_ms < HEARD_TIMEOUT_MS)
    }

    /// Drops the reports of keepers that have lost their certificates, so that none of them fills a vacancy.
    pub fn forget(&mut self, is_revoked: impl Fn(&str, u64) -> bool) {
        self.reports.retain(|_, (at_ms, report)| !is_revoked(&report.status.keeper.name, *at_ms));
    }

    /// When a keeper in a region has last reported.
    pub fn heard_ms(&self, region: &str) -> Option<u64> {
        self.reports.iter().filter(|(name, _)| region_of(name) == region).map(|(_, (at_ms, _))| *at_ms).max()
    }

    /// The lapses of all sides, once keepers and agents have had the time to find this leader.
    pub fn lapses(&self, now_ms: u64) -> impl Iterator<Item = Lapse> {
        let reports = self.reports.values().filter(move |_| now_ms >= self.began_ms + HEARD_TIMEOUT_MS);
        reports.flat_map(move |(at_ms, report)| {
            report.lapses.iter().map(move |lapse| lapse.older_by(now_ms.saturating_sub(*at_ms)))
        })
    }

    /// The long gaps between renewals that the keepers have reported.
    pub fn gaps(&self, now_ms: u64) -> impl Iterator<Item = Lapse> {
        self.reports.values().flat_map(move |(at_ms, report)| {
            report.gaps.iter().map(move |gap| gap.older_by(now_ms.saturating_sub(*at_ms)))
        })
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
        let heard = |side: Side| self.heard(&lease.names()[side], now_ms);
        let keepers = lease.sides().iter().map(|side| {
            let inherited = if is_new { known.keepers[side].as_ref() } else { None };
            heard(side).map(|(_, report)| &report.status).or(inherited).cloned()
        });
        let mut seen =
            Observation { number: lease.number(), keepers: keepers.collect(), ..Observation::default() };
        let Some(permit) = lease.permit() else { return (seen, 0) };
        let bound = |side: Side| heard(side).filter(|(_, report)| lease.is_bound(&report.status));

        let holders = permit.holders();
        let direct =
            holders.iter().filter_map(heard).map(|(_, report)| report.status.answers_clients()).max();
        let relayed = permit.others().iter().filter_map(bound).filter_map(|(age_ms, report)| {
            Some((report.quiet_ms.saturating_add(age_ms), report.holder_answers?))
        });
        let relayed = relayed.filter(|(quiet_ms, _)| *quiet_ms < HEARD_TIMEOUT_MS).min();
        // A clone that has given way is heard, and says nothing about its original.
        let relayed = relayed.filter(|_| holders.iter().any(|side| bound(side).is_none()));
        seen.holder_answers = direct.max(relayed.map(|(_, answers)| answers)).or(if is_new {
            known.holder_answers
        } else {
            None
        });

        // A holder that has just died must keep its timer.
        if lease.has_whole_holder(|side| bound(side).is_some_and(|(age_ms, _)| age_ms <= RENEW_INTERVAL_MS)) {
            let is_fit = |side: Side, status: &Status| {
                // The keeper of a fallback that has just become a copy may not have opened it yet.
                let answers = status.answers_clients()
                    || !permit.followers.contains(side)
                    || permit.candidates.contains(side)
                        && status.permit.as_ref().is_some_and(|own| !own.opens(side));
                lease.is_bound(status) && answers && status.fault.is_none()
            };
            let fit = ((permit.followers | lease.fallbacks) - holders).filter(|side| {
                seen.keepers[side].as_ref().is_some_and(|status| is_fit(side, status)) && can_take_over(side)
            });
            // A further candidate that the holder cannot reach would make it depend on the leader.
            let missed = holders.iter().filter_map(bound).flat_map(|(_, report)| &report.status.missed);
            let is_reached = |side: Side| {
                lease.names().len() == 2 || missed.clone().all(|name| *name != lease.names()[side])
            };
            let fit = fit.filter(|side| permit.candidates.contains(side) || is_reached(side));
            let stays = |side: Side| bound(side).is_none_or(|(_, report)| !report.is_leaving);
            let fit = fit.filter(|side| stays(side) && holders.iter().all(stays));
            seen.set_fit(fit, permit.others());
        } else {
            (seen.has_successor, seen.unfit) = (known.has_successor, known.unfit);
        }

        // Each renewal by the keepers has needed every witness, so the quietest one counts.
        let quiet_ms =
            lease.witnesses().iter().filter_map(bound).filter_map(|(age_ms, report)| match permit.grant {
                // A keeper that has journaled the revocation promises no more.
                Grant::Revoked => (report.status.permit.as_ref() == Some(permit))
                    .then_some(report.quiet_ms.saturating_add(age_ms)),
                _ => Some(report.quiet_ms),
            });
        let quiet_ms = quiet_ms.max();
        let closed_after = |promised_ms: u64| {
            quiet_ms?.min(now_ms.saturating_sub(promised_ms)).checked_sub(lease.timer_ms()?)
        };
        let closed_ms = closed_after(self.run_out_ms.unwrap_or(u64::MAX).min(self.promised_ms));
        seen.promises = match closed_after(self.promised_ms) {
            Some(MARGIN_MS..) if permit.grant == Grant::Revoked => Promises::Over,
            _ if closed_ms.is_some() => Promises::RunOut,
            _ => Promises::Running,
        };
        (seen, closed_ms.unwrap_or(0))
    }
}
