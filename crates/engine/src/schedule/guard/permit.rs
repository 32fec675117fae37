//! Guard rule 14: a side with a lease is activated only when it holds the permit. Any other side is open only while it is a copy.

use baton_lease::Progress;
use baton_plan::plan::{LeaseChange, StepIndex};

use crate::log::Direction;
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::warning::{Breach, LimitWarning};

impl Transition<'_> {
    /// Claims the permit for each side that the step, or its undo, activates. Until then, a copy can still read from the old side.
    pub(super) fn judge_permits(&self, index: StepIndex) -> Option<Verdict> {
        let changes = self.service_changes(index);
        changes.iter().filter(|change| change.activates).find_map(|change| self.judge_permit(index, change))
    }

    fn judge_permit(&self, index: StepIndex, Change { service, region, .. }: &Change) -> Option<Verdict> {
        let (lease, own) = self.services.lease((service, region))?;
        if self.direction(index) == Direction::Do
            && lease.is_stale(own)
            && let Some(question) =
                self.ask_unless_overridden(index, LimitWarning::new(service, region, Breach::Stale))
        {
            return Some(question);
        }
        let (mut next, other) = (lease.clone(), lease.rival(own)?);
        next.claim(own, self.now_ms());
        if self.is_switched_off(service, lease.region(other)) {
            next.note_power_off(other, self.now_ms());
        }
        if let Progress::Blocked(missing) = next.handover(own) {
            let breach = if lease.has_fault(missing) { Breach::FaultyKeeper } else { Breach::NoKeeper };
            let warning = LimitWarning::new(service, region, breach(lease.region(missing).to_owned()));
            if let Some(question) = self.ask_unless_overridden(index, warning) {
                return Some(question);
            }
            next.declare_off(other, self.now_ms());
        } else if self.rules.awaits_confirmed_revocation()
            && let Some(permit) = lease.permit().filter(|permit| permit.holder == other)
            && (permit.grants(other) || !lease.has_confirmed(own))
        {
            // A keeper that has just died still counts as heard. Only a person could take a permit back from it.
            next = lease.clone();
            next.revoke(other, self.now_ms());
            if next == *lease {
                return Some(Verdict::Wait(Blocker::Lease));
            }
        }
        if next != *lease {
            return Some(Verdict::ChangeLease(service.clone(), Box::new(next)));
        }
        [next.ending(other), next.handover(own)]
            .contains(&Progress::Pending)
            .then_some(Verdict::Wait(Blocker::Lease))
    }

    /// Objects to making a copy of the side that counts, and closes a copy before an undo lets it write again.
    pub(super) fn judge_following(&self, index: StepIndex) -> Option<Verdict> {
        let Change { service, region, .. } = self.side_with_lease(index, LeaseChange::Follows)?;
        let (lease, own) = self.services.lease((&service, &region))?;
        let ask =
            |breach: Breach| self.ask_unless_overridden(index, LimitWarning::new(&service, &region, breach));
        let may_be_active = self.services.side(&service, &region)?.may_be_active();
        let is_holder = lease.permit().map(|permit| permit.holder == own);
        if self.direction(index) == Direction::Do {
            return if is_holder.unwrap_or(may_be_active) { ask(Breach::HolderWouldFollow) } else { None };
        }
        if is_holder == Some(true) {
            return None;
        }
        let mut next = lease.clone();
        if is_holder.is_some() {
            next.revoke(own, self.now_ms());
        }
        match next.ending(own) {
            _ if next != *lease => Some(Verdict::ChangeLease(service.clone(), Box::new(next))),
            _ if next.coverage(own).has_gap() => ask(Breach::Uncovered),
            Progress::Done => None,
            Progress::Pending => Some(Verdict::Wait(Blocker::Lease)),
            _ => ask(Breach::StaysOpen),
        }
    }

    /// Whether a step has turned off all machines of a side's region, and that still holds.
    pub(crate) fn is_switched_off(&self, service: &str, region: &str) -> bool {
        let by_step = self.lost.get(region).and_then(|lost| lost.isolated_by.as_ref());
        by_step.is_some_and(|by| !self.contacts.isolated().contains_key(&(region.to_owned(), by.run.clone())))
            && self
                .services
                .side(service, region)
                .is_some_and(|side| self.regions().is_isolated(region, side))
    }
}
