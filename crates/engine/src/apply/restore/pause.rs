//! Keeps a restored run from acting on what was true at the backup. It may have been finished, canceled or undone since.

use baton_plan::plan::StepIndex;

use crate::log::{Direction, RunStatus};
use crate::run::isolating;
use crate::run::step::Status;
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;

const REASON: &str =
    "the cluster was restored, and the run may have been finished, canceled or undone after the backup";

impl Transition<'_> {
    /// Whether a plan of the run changes a service, isolates or promotes.
    fn can_move_sides(&self) -> bool {
        isolating::versions(self.run, self.plans).any(|version| {
            version.plan.sections().any(|section| !section.changed_services().is_empty())
                || !version.isolating.is_empty()
                || version.plan.promotes()
        })
    }

    pub(super) fn pause_after_restore(&mut self) {
        if self.rules.pauses_restored_runs() && self.can_move_sides() && !self.is_managed() {
            self.reconciliation.paused.insert(self.run.id.clone());
            // What they waited for may be over, and a paused run does not look at them.
            for (_, index) in self.run.runnable.clone() {
                self.state(index).reason = None;
            }
            self.pause_in_any_status();
        }
    }

    /// Pauses the run again if a failure has begun its undo.
    pub(crate) fn keep_paused(&mut self) {
        if self.run.status != RunStatus::Paused && self.reconciliation.paused.contains(&self.run.id) {
            self.pause_in_any_status();
        }
    }

    fn pause_in_any_status(&mut self) {
        (self.run.status, self.run.paused_by) = (RunStatus::Running, None);
        self.pause(REASON.into());
    }

    /// Ends the pause of a restore, because somebody has decided about the run, or it has ended.
    pub(crate) fn end_restore_pause(&mut self) {
        if self.reconciliation.paused.remove(&self.run.id) {
            self.run.reason.clone_from(&self.run.frames[0].reason);
        }
    }

    /// Takes back the success of a step that may have been undone. It adopts that attempt when the run continues.
    pub(super) fn take_back_success(&mut self, index: StepIndex) {
        if self.run.steps[index].status == Status::Succeeded {
            self.mark_left_to_do(index);
            self.set_status(index, Status::Waiting, Some("it may have been undone after the backup".into()));
        }
        self.reopen_around(index);
    }

    /// Why a step of a restored run must wait. `relies_on` says on which steps it depends.
    pub(crate) fn restore_blocker(
        &self,
        index: StepIndex,
        relies_on: impl Fn(StepIndex) -> bool,
    ) -> Option<Blocker> {
        if !self.rules.pauses_restored_runs() || !self.reconciliation.predates_epoch(self.run) {
            return None;
        }
        if self.reconciliation.paused.contains(&self.run.id) {
            return Some(Blocker::Guard("the run is paused".into()));
        }
        let steps = &self.run.steps;
        let is_unsettled = |other: &StepIndex| {
            let is_reversed = steps[*other].attempts.iter().any(|attempt| attempt.reversal.is_some());
            !steps[*other].done && (is_reversed || self.evidence(*other).is_some())
        };
        let mut undoable = (0..steps.len())
            .filter(|other| self.direction(index) == Direction::Do && self.undo_of(*other).is_some());
        if let Some(other) = undoable.clone().filter(is_unsettled).find(|other| relies_on(*other)) {
            let reason =
                format!("it waits for {}, which may have been undone after the backup", self.name(other));
            return Some(Blocker::Guard(reason.into()));
        }
        let step = self.step(index);
        let awaits_journals = !self.reconciliation.unreported.is_empty()
            && (step.promotes() || step.service_changes.0.iter().any(|change| change.activates));
        (awaits_journals && undoable.any(relies_on))
            .then(|| Blocker::Reconciling(self.reconciliation.reason()))
    }
}
