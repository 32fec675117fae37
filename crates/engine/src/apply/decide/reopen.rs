//! Applies `baton run retry` without a step: continues a run that has failed.

use crate::locks::Owner;
use crate::log::{Event, Moment, Rejection, Reply, Request, RunStatus, decided};
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::run::view::summary::listed;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Continues a run that has failed. Steps that are done stay done; failed and canceled ones start over.
    pub(super) fn reopen_run(&mut self, at: Moment, request: &Request, id: &str, reason: &str) -> Reply {
        let run = self.run(id)?;
        if run.is_on_course() {
            return decided(id);
        }
        if run.status != RunStatus::Failed {
            return Err(Rejection::Refused(format!(
                "the status of run `{id}` is {}; only one that has failed can be tried again as a whole",
                run.status_text()
            )));
        }
        self.check_reopenable(at, run)?;
        self.require_repeatable(run)?;
        let awaits_drills = self.locks_of_drills_in_the_way(run);
        self.transition_and_wake(at, id, |transition| transition.reopen(request, reason, awaits_drills));
        self.clear_drills_for(at, id);
        decided(id)
    }

    /// Refuses to continue a failed run if its locks are held, or if an undo failed in it.
    pub(super) fn check_reopenable(&self, at: Moment, run: &Run) -> Result<(), Rejection> {
        self.require_no_deleted_plan(run, "continue")?;
        self.check_drill_may_continue(at, run)?;
        require_no_failed_undo(run, &self.plans)?;
        if !self.locks_of_drills_in_the_way(run).is_empty() {
            return Ok(());
        }
        self.require_free_locks(at, run, "continue")
    }

    /// Refuses a retry that would repeat a step which must not happen twice, because a step before it was undone.
    pub(super) fn require_repeatable(&self, run: &Run) -> Result<(), Rejection> {
        let again = run.undone_work(&self.plans, 0..self.version_of(run).plan.steps.len());
        let twice = run.irreversible(&self.plans, self.rules(), &again);
        if twice.is_empty() || !self.rules().repeats_undone_work() {
            return Ok(());
        }
        let names = Vec::from_iter(twice.into_iter().map(|index| scope::name(run, &self.plans, index)));
        Err(Rejection::Refused(format!(
            "run `{id}` cannot continue: its undone steps would start over, and this would happen twice with them: {}; if it may, \
             name the step that ended the run in `baton run retry {id} STEP --from-start --despite-effects --reason \"…\"`",
            listed(&names, ", "),
            id = run.id
        )))
    }

    /// Refuses to bring an ended run back while another one holds its locks.
    pub(super) fn require_free_locks(&self, at: Moment, run: &Run, action: &str) -> Result<(), Rejection> {
        let owner = Owner { run: run.id.clone(), step: None };
        let held = self.locks.blocker(self.rules(), &run.locks, |holder| *holder == owner);
        let Some((name, lock)) = held else { return Ok(()) };
        let holder = lock.text_with_age(self.rules(), name, at.stamp.time_ms);
        Err(Rejection::Refused(format!("run `{}` cannot {action} now: {holder}", run.id)))
    }
}

impl Transition<'_> {
    /// Lets a failed run continue. What is done stays done; what failed, was canceled or was undone starts over.
    pub(crate) fn reopen(&mut self, request: &Request, reason: &str, awaits_drills: Vec<String>) {
        if awaits_drills.is_empty() {
            let owner = self.owner(None);
            self.locks.take(&self.run.locks, &owner, None, self.at);
        } else {
            self.run.queued = true;
            self.run.precedence.await_only(awaits_drills);
        }
        self.run.status = RunStatus::Running;
        (self.run.ended, self.run.reason, self.run.paused_by) = (None, None, None);
        self.record(Event::RunResumed { operator: request.operator.clone(), reason: reason.to_owned() });
        self.reopen_frame(0);
        let first = self.run.frames[0].first;
        let steps = first..first + self.version(0).plan.steps.len();
        for index in self.run.undone_work(self.plans, steps.clone()) {
            if self.rules.repeats_undone_work()
                || steps.contains(&index) && self.run.steps[index].status == Status::Undone
            {
                self.reset_to_waiting(index);
            }
        }
        self.reopen_members(steps);
        self.pause_if_any_undone();
    }
}

/// Refuses a run in which an undo failed, because only a person can know whether that step's effect remains.
fn require_no_failed_undo(run: &Run, plans: &Plans) -> Result<(), Rejection> {
    let failed = run.steps_in(Status::UndoFailed).filter(|index| !run.is_replaced(*index));
    let names: Vec<_> = failed.map(|index| scope::name(run, plans, index)).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(Rejection::Refused(format!(
        "run `{}` cannot continue, because an undo failed in it: {}; start the plan again",
        run.id,
        listed(&names, ", ")
    )))
}
