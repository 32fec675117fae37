//! Takes what only one run or a few steps can have at a time: locks, and units of resources.

use std::collections::BTreeMap;

use baton_plan::plan::StepIndex;

use crate::log::stamp::utc;
use crate::log::{Event, RunStatus};
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;

/// The longest wait before a delayed run checks the wall clock again.
const RECHECK_MS: u64 = 600_000;

/// Why a run does not begin yet. The time is in UTC, as in every event.
pub(crate) fn delayed_start_reason(wall_ms: i64) -> String {
    format!("it begins at {}", utc(wall_ms))
}

impl Transition<'_> {
    /// Gives a queued run its locks when all of them are free. True while it still waits.
    pub(super) fn take_queued_locks(&mut self) -> bool {
        if !self.run.queued {
            return false;
        }
        // A run that ends before it has begun needs no locks.
        let went_ahead = || self.rules.guards_steps() && self.run.has_begun(0);
        if self.rules.takes_turns() && self.run.heading() != Heading::Through && !went_ahead() {
            self.run.queued = false;
            return false;
        }
        // A person has not agreed yet that it begins.
        if (self.run.unattended || self.rules.guards_steps()) && self.run.status == RunStatus::Paused {
            return false;
        }
        if self.rules.records_outages() {
            self.run.follow_start_time(self.at.stamp);
        }
        let due_ms = self.run.not_before_wall_ms;
        if due_ms > self.at.stamp.wall_ms {
            // The wall clock may change, so a later time is looked at again after a while.
            let wait_ms = (due_ms - self.at.stamp.wall_ms).unsigned_abs().clamp(1, RECHECK_MS);
            self.alarm_at(self.now_ms() + wait_ms);
            if self.run.is_on_course() {
                self.run.reason = Some(delayed_start_reason(due_ms));
            }
            return true;
        }
        // A change of the needed service wakes it.
        if self.await_needs() {
            return false;
        }
        let owner = self.owner(None);
        let going = self.run.is_on_course();
        let awaited = self.run.awaited_locks();
        let held = self.locks.blocker(self.rules, &awaited, |holder| *holder == owner);
        if let Some((name, lock)) = held {
            if going {
                self.run.reason = Some(format!("it waits: {}", lock.text(name)));
            }
            return true;
        }
        if going && self.hold_late_start() {
            return false;
        }
        // The undos of the runs that gave way may have lifted an isolation that went ahead, so its probe is asked again.
        for index in self.isolating_steps() {
            if self.rules.guards_steps() && self.run.steps[index].status == Status::Succeeded {
                self.drop_probing(index);
            }
        }
        self.locks.take(&self.run.locks, &owner, None, self.at);
        self.run.queued = false;
        self.run.precedence.await_only([]);
        if going {
            self.run.reason = None;
        }
        self.record(Event::LocksTaken { locks: self.run.locks.clone() });
        false
    }

    /// Takes all of the step's locks or none. The step holds them until it is settled.
    pub(crate) fn lock(&mut self, index: StepIndex) -> Result<(), Blocker> {
        let names = self.available().locks_to_take(index)?;
        if names.is_empty() {
            return Ok(());
        }
        let owner = self.owner(Some(index));
        let step = self.name(index);
        let taken = self.locks.take(&names, &owner, Some(&step), self.at);
        self.state(index).locks = taken.into();
        Ok(())
    }

    /// Draws the step's units from the resources.
    pub(crate) fn draw(&mut self, index: StepIndex) {
        let draws = &self.step(index).draws;
        let capacities: BTreeMap<_, _> = {
            let capacity = self.available().capacities(self.run.steps[index].origin.frame);
            draws.iter().map(|draw| (draw.resource.as_str(), capacity(&draw.resource))).collect()
        };
        self.resources.draw(draws, |name| capacities[name], &self.run.id, index);
    }
}
