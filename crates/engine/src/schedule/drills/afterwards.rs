//! `afterwards: undo`: a drill undoes its steps before it succeeds.

use crate::log::RunStatus;
use crate::run::forecast::Objective;
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Begins the undo of a drill whose steps have succeeded. False if it has no `afterwards: undo`.
    pub(crate) fn begin_restoring(&mut self) -> bool {
        if !self.run.drill_checks.as_mut().is_some_and(|checks| checks.begin_restoring()) {
            return false;
        }
        // The undo does not count against the objective.
        if self.run.objective.is_open() {
            self.run.objective = Objective::Kept;
        }
        self.unwind_frame(0, "the drill restores what it moved".into());
        true
    }

    /// Whether the run is a drill that undoes its steps after their success.
    pub(crate) fn is_restoring(&self) -> bool {
        self.run.drill_checks.as_ref().is_some_and(|checks| checks.is_restoring())
    }

    /// The status with which an undone run ends. A drill that has restored everything has succeeded.
    pub(crate) fn end_restoring(&mut self) -> RunStatus {
        if !self.is_restoring() || self.run.steps_in(Status::UndoFailed).next().is_some() {
            return RunStatus::Undone;
        }
        // It goes on from where its steps had succeeded.
        self.run.status = RunStatus::Running;
        (self.run.frames[0].heading, self.run.frames[0].reason) = (Heading::Through, None);
        RunStatus::Succeeded
    }
}
