//! The steps with `revoke` and `follows`. To the rest of the engine, `revoke` is a manual fence that can end by itself.

use baton_lease::{Lease, Progress};
use baton_plan::plan::{LeaseChange, StepIndex};

use crate::log::Direction;
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;

impl Transition<'_> {
    /// The side for which a step does or undoes this, if its service has a lease.
    pub(super) fn side_with_lease(&self, index: StepIndex, kind: LeaseChange) -> Option<Change> {
        let declared = self.step(index).lease_change(kind)?;
        let change = self.render_change(index, declared);
        self.services.lease((&change.service, &change.region))?;
        self.changes_services(index).then_some(change)
    }

    /// Ends a step with `revoke` once the permit has ended, and its undo once the permit is back. True if a person must do the step.
    pub(super) fn revoke(&mut self, index: StepIndex) -> Result<bool, Blocker> {
        let Some(Change { service, region, activates }) = self.side_with_lease(index, LeaseChange::Revoke)
        else {
            return Ok(true);
        };
        if !activates {
            self.services.change_lease(self.at, (&service, &region), Lease::revoke);
        }
        if self.is_switched_off(&service, &region) {
            self.services.change_lease(self.at, (&service, &region), Lease::note_power_off);
        } else if !activates && self.may_serve_past_keeper(&service, &region) {
            return Ok(true);
        }
        let progress = if activates { Lease::handover } else { Lease::ending };
        match self.services.lease((&service, &region)).map(|(lease, side)| progress(lease, side)) {
            Some(Progress::Done) => {
                let result = if activates { "is back" } else { "has ended" };
                self.succeed(index, Some(format!("the lease of {service} in {region} {result}").into()));
                self.follow_services();
                Ok(false)
            }
            Some(Progress::Pending) => Err(Blocker::Lease),
            _ => Ok(true),
        }
    }

    /// Whether nothing has stopped a side that its keeper cannot close to all clients.
    fn may_serve_past_keeper(&self, service: &str, region: &str) -> bool {
        self.services.lease((service, region)).is_some_and(|(lease, side)| lease.coverage(side).has_gap())
            && self.services.side(service, region).is_some_and(|side| side.may_be_active())
    }

    /// Whether the step stops its side through the lease, so that the stop never lapses.
    pub(super) fn is_revocation(&self, index: StepIndex) -> bool {
        self.side_with_lease(index, LeaseChange::Revoke).is_some()
    }

    /// Tells the lease that a step has succeeded. If the permit of a revoked side has not ended, a person has answered for it.
    pub(super) fn complete_lease_changes(&mut self, index: StepIndex) {
        if self.direction(index) == Direction::Undo {
            return;
        }
        if let Some(Change { service, region, .. }) = self.side_with_lease(index, LeaseChange::Revoke)
            && self
                .services
                .lease((&service, &region))
                .is_some_and(|(lease, side)| lease.ending(side) != Progress::Done)
        {
            self.services.change_lease(self.at, (&service, &region), Lease::declare_off);
        }
        // A side that may be active stays closed, whatever the plan says.
        if let Some(Change { service, region, .. }) = self.side_with_lease(index, LeaseChange::Follows)
            && self.services.side(&service, &region).is_some_and(|side| !side.may_be_active())
        {
            self.services.change_lease(self.at, (&service, &region), Lease::note_following);
        }
    }
}
