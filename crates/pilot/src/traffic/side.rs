//! The facts about one side of an active-active service.

use std::fmt;

use baton_engine::managed::{FULL_SHARE, Overload, Role, Share, Traffic};
use baton_plan::duration;
use baton_plan::managed::{Job, MAX_ERRORS, MAX_LATENCY};

use crate::facts::{Facts, MINUTE_MS};

/// Errors are counted over this many answers of `status`, and over further ones until there are this many requests.
const MIN_ANSWERS: usize = 5;
const MIN_REQUESTS: u64 = 100;
/// Fewer errors do not make a side sick.
const MIN_ERRORS: u64 = 5;
const DEFAULT_MAX_ERRORS: u64 = 5;
/// A side must be sick for this long. A fault of all sides shows everywhere by then.
const CONFIRM_MS: u64 = 5000;
/// Another side is clearly better if it has this many times fewer errors.
const BETTER_BY: u64 = 3;
/// The other sides may have grown after this time.
const OVERLOAD_MEMORY_MS: u64 = 60 * MINUTE_MS;
/// An overload ends this soon after the drained side is back.
const RECOVERY_MS: u64 = 8000;
/// For how long a side must be healthy after its first drain within an hour, and after each further one.
const PROBATIONS_MS: [u64; 4] = [MINUTE_MS, 5 * MINUTE_MS, 15 * MINUTE_MS, 30 * MINUTE_MS];

/// Why a side is sick.
#[derive(Clone, Copy)]
pub(super) enum Symptom<'a> {
    Stopped,
    Canary(&'a str),
    Errors { errors: u64, requests: u64 },
    Slow { latency_ms: u64 },
    Silent,
}

#[derive(Clone, Copy)]
pub(super) struct Side<'a> {
    pub(super) facts: &'a Facts<'a>,
    pub(super) region: &'a str,
    pub(super) share: &'a Share,
    pub(super) role: Option<Role>,
    pub(super) traffic: Option<&'a Traffic>,
}

pub(super) fn sides<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = Side<'a>> {
    facts.regions().map(|region| {
        let status = facts.service.last_status(region);
        let (role, traffic) =
            (status.map(|status| status.role), status.and_then(|status| status.traffic.as_deref()));
        Side { facts, region, share: &facts.side(region).share, role, traffic }
    })
}

impl<'a> Side<'a> {
    /// Its recent requests, and their errors.
    fn counts(self) -> (u64, u64) {
        let (mut requests, mut errors) = (0, 0);
        for (index, (more, failed)) in self.share.counts.iter().rev().enumerate() {
            if index < MIN_ANSWERS || requests < MIN_REQUESTS {
                (requests, errors) = (requests + u64::from(*more), errors + u64::from(*failed));
            }
        }
        (requests, errors)
    }

    /// How long the requests of its latest answers have taken on average.
    fn latency_ms(self, answers: usize) -> Option<u64> {
        let latest = self.share.busy_ms.iter().rev().zip(self.share.counts.iter().rev()).take(answers);
        let sums = latest
            .map(|(ms, (requests, _))| (*ms, u64::from(*requests)))
            .reduce(|sum, more| (sum.0 + more.0, sum.1 + more.1));
        sums.map(|(busy_ms, requests)| busy_ms / requests.max(1))
    }

    fn latency_limit(self) -> Option<&'a str> {
        Some(self.facts.service.file.side(self.region)?.value(MAX_LATENCY)).filter(|limit| !limit.is_empty())
    }

    /// Whether the file has a limit that Baton cannot check.
    pub(super) fn lacks_latency(self) -> bool {
        let is_unreported = self.traffic.is_some_and(|last| last.latency_ms.is_none());
        self.latency_limit().is_some_and(|limit| is_unreported || duration::parse(limit).is_err())
    }

    /// The latency of its latest answers, if that is above the limit of the file.
    pub(super) fn slowness_ms(self, answers: usize) -> Option<u64> {
        let limit_ms = duration::parse(self.latency_limit()?).ok()?;
        self.latency_ms(answers).filter(|ms| *ms > limit_ms)
    }

    /// Whether more of its recent requests have failed than the file allows, however few they are.
    pub(super) fn exceeds_limit(self) -> bool {
        self.is_too_many(self.counts())
    }

    fn is_too_many(self, (requests, errors): (u64, u64)) -> bool {
        let side = self.facts.service.file.side(self.region);
        let limit = side.and_then(|side| side.values.get(MAX_ERRORS)?.parse().ok());
        errors * 100 > requests * limit.unwrap_or(DEFAULT_MAX_ERRORS)
    }

    fn has_many_errors(self) -> bool {
        self.counts().1 >= MIN_ERRORS && self.exceeds_limit()
    }

    fn lasting_slowness_ms(self) -> Option<u64> {
        self.slowness_ms(2).and(self.slowness_ms(MIN_ANSWERS)).filter(|_| self.counts().0 >= MIN_ERRORS)
    }

    pub(super) fn symptom(self) -> Option<Symptom<'a>> {
        let (Facts { service, canary, .. }, (requests, errors)) = (self.facts, self.counts());
        // One answer with errors may be a restart that is over.
        let has_errors = self.traffic.is_some_and(|last| last.errors > 0) || self.share.is_sick;
        let is_used =
            self.traffic.is_some_and(|last| last.requests > last.errors) || canary.succeeds_on(self.region);
        if self.role == Some(Role::Stopped) {
            Some(Symptom::Stopped)
        } else if let Some(why) = canary.failure_on(self.region) {
            Some(Symptom::Canary(why))
        } else if has_errors && self.has_many_errors() {
            Some(Symptom::Errors { errors, requests })
        } else if let Some(latency_ms) = self.lasting_slowness_ms() {
            Some(Symptom::Slow { latency_ms })
        } else {
            (service.is_gone(self.region) && !is_used).then_some(Symptom::Silent)
        }
    }

    /// The last answer of the balancers, however old it is.
    pub(super) fn last_traffic(self) -> Option<&'a Traffic> {
        self.facts.side(self.region).status.as_ref()?.traffic.as_deref()
    }

    /// For how long the verdict has been the same.
    pub(super) fn judged_for_ms(self) -> u64 {
        self.facts.now_ms.saturating_sub(self.share.judged_ms)
    }

    /// Whether it has been sick for long enough, by more than one answer, and the errors have not just ended.
    pub(super) fn is_sick(self) -> bool {
        let mut latest = self.share.counts.iter().rev().take(2);
        let goes_on = match self.symptom() {
            Some(Symptom::Errors { .. }) => latest.any(|(_, errors)| *errors > 0),
            Some(Symptom::Stopped) => self.facts.side(self.region).asked_ms > self.share.judged_ms,
            symptom => symptom.is_some(),
        };
        self.share.is_sick && self.judged_for_ms() >= CONFIRM_MS && goes_on
    }

    pub(super) fn is_healthy(self) -> bool {
        !self.share.is_sick && self.role == Some(Role::Primary)
    }

    pub(super) fn is_down(self) -> bool {
        matches!(self.symptom(), Some(Symptom::Stopped | Symptom::Canary(_)))
    }

    pub(super) fn is_full(self) -> bool {
        self.share.percent == Some(FULL_SHARE)
    }

    pub(super) fn is_manual(self) -> bool {
        self.traffic.is_some_and(|traffic| traffic.is_manual)
    }

    /// Whether a restart keeps it out, unless clients have no other side.
    pub(super) fn is_withheld(self) -> bool {
        let Facts { state, service, .. } = self.facts;

        state.is_leaving(service, self.region) || state.is_unrepaired(service, self.region)
    }

    /// Whether it is healthy, and the pilot may give it more traffic.
    pub(super) fn may_return(self) -> bool {
        self.is_healthy() && self.is_spare()
    }

    /// Whether the pilot may give it more traffic, and it would answer at least some of that.
    pub(super) fn is_spare(self) -> bool {
        !self.is_full()
            && self.role == Some(Role::Primary)
            && matches!(self.symptom(), None | Some(Symptom::Errors { .. } | Symptom::Slow { .. }))
            && self.share.drained_by.is_none()
            && !self.is_manual()
            && !self.facts.side(self.region).is_changing()
    }

    fn others(self) -> impl Iterator<Item = Side<'a>> {
        sides(self.facts).filter(move |other| other.region != self.region)
    }

    /// The traffic of the other sides, if they fail requests or are slow soon after the drain of this one.
    pub(super) fn suspect_overload(self) -> Option<Overload> {
        let (Facts { state, service, .. }, at_ms) = (self.facts, self.facts.now_ms);
        let serving = || self.others().filter(|other| service.takes_traffic(other.region));
        let has_errors = serving().any(Side::has_many_errors);
        let is_strained = has_errors || serving().any(|other| other.lasting_slowness_ms().is_some());
        let (requests, errors) = Share::load(self.others().map(|other| other.share));
        let errors = if has_errors { errors } else { 0 };
        (state.rules().weighs_overloads() && self.share.is_just_drained(at_ms) && is_strained)
            .then_some(Overload { at_ms, requests, errors, is_suspected: true })
    }

    /// Whether its return has ended a suspected overload. `None` until the other sides have had the time to show that.
    pub(super) fn has_relieved_others(self) -> Option<bool> {
        let then = self.share.overload.filter(|then| then.is_suspected)?;
        let due_ms = then.at_ms.max(self.facts.side(self.region).changed_ms) + RECOVERY_MS;
        let answering = || self.others().filter(|other| other.traffic.is_some());
        let is_due = !self.facts.is_busy(self.region, Job::Admit)
            && answering().map(|other| self.facts.side(other.region).asked_ms).min()? >= due_ms;
        is_due.then(|| answering().any(Side::has_recovered))
    }

    /// Whether its last two answers are good. One failed request is no sign of an overload.
    fn has_recovered(self) -> bool {
        let latest = self.share.counts.iter().rev().take(2);
        let (requests, errors) =
            latest.fold((0, 0), |sum, own| (sum.0 + u64::from(own.0), sum.1 + u64::from(own.1)));
        requests > errors
            && self.is_full()
            && (errors <= 1 || !self.is_too_many((requests, errors)))
            && self.slowness_ms(2).is_none()
    }

    /// The result of an earlier drain, if it would make things worse again: the load has not fallen by a third, and fewer requests fail now.
    pub(super) fn overload(self) -> Option<Overload> {
        let then = self.share.overload.filter(|then| self.facts.now_ms < then.at_ms + OVERLOAD_MEMORY_MS)?;
        let (load, _) = Share::load(sides(self.facts).map(|side| side.share));
        let (requests, errors) =
            sides(self.facts).map(Side::counts).fold((0, 0), |sum, own| (sum.0 + own.0, sum.1 + own.1));
        let is_better_now =
            u128::from(errors) * u128::from(then.requests) < u128::from(then.errors) * u128::from(requests);
        match self.symptom()? {
            Symptom::Errors { .. } => (load * 3 >= then.requests * 2 && is_better_now).then_some(then),
            // Clients that wait send less, so the load says nothing.
            Symptom::Slow { .. } => Some(then),
            _ => None,
        }
    }

    /// Whether another side takes all of its own traffic, and is proven not to have the symptom of this one.
    pub(super) fn has_relief(self) -> bool {
        let is_better = |other: &Side<'_>| match (self.symptom(), other.counts()) {
            (Some(Symptom::Errors { errors, requests }), (other_requests, other_errors)) => {
                let expected = u128::from(other_requests) * u128::from(errors) / u128::from(requests.max(1));
                expected >= u128::from(MIN_ERRORS.max(other_errors * BETTER_BY))
            }
            (Some(Symptom::Slow { latency_ms }), (requests, _)) => {
                requests >= MIN_ERRORS
                    && other.latency_ms(MIN_ANSWERS).is_some_and(|ms| ms * BETTER_BY <= latency_ms)
            }
            (Some(Symptom::Canary(_)), _) => self.facts.canary.succeeds_on(other.region),
            _ => true,
        };
        self.others().filter(is_better).any(|other| {
            other.is_full() && other.is_healthy() && self.facts.service.takes_traffic(other.region)
        })
    }

    /// How often the pilot has drained it within the hour before the last time.
    pub(super) fn drains(self) -> usize {
        let last_ms = self.share.drains_ms.back().copied().unwrap_or(0);
        self.share.drains_ms.iter().filter(|at_ms| **at_ms + 60 * MINUTE_MS > last_ms).count()
    }

    pub(super) fn probation_ms(self) -> u64 {
        PROBATIONS_MS[self.drains().clamp(1, PROBATIONS_MS.len()) - 1]
    }

    /// Whether a balancer has another share than the record. Any part counts as a stage, because weights are rounded.
    pub(super) fn has_drifted(self) -> bool {
        let differs = |share: &u8| match self.share.percent {
            Some(wanted @ (0 | FULL_SHARE)) => *share != wanted,
            _ => *share == 0,
        };
        self.facts.side(self.region).is_current()
            && self.traffic.is_some_and(|traffic| traffic.shares.iter().any(differs))
    }
}

impl fmt::Display for Symptom<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Symptom::Stopped => f.write_str("its servers are down"),
            Symptom::Canary(why) => write!(f, "its canary fails: {why}"),
            Symptom::Errors { errors, requests } => {
                write!(f, "{errors} of {requests} recent requests have failed")
            }
            Symptom::Slow { latency_ms } => {
                write!(f, "its requests take {} on average", duration::describe(*latency_ms))
            }
            Symptom::Silent => f.write_str("its region does not answer"),
        }
    }
}
