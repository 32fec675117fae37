//! Applies `baton run undo`: undoes what a run did.

use crate::log::{Moment, Rejection, Reply, Request, RunStatus, decided, reason_suffix};
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::run::step::{Status, StepState};
use crate::run::view::summary::listed;
use crate::state::State;

impl State {
    /// Undoes what a run did, even after it has ended.
    pub(super) fn undo_run(&mut self, at: Moment, request: &Request, id: &str, reason: &str) -> Reply {
        let run = self.run(id)?;
        match run.status {
            RunStatus::Unwinding | RunStatus::Stuck => return decided(id),
            RunStatus::Undone => return Err(Rejection::Refused(format!("run `{id}` was undone already"))),
            _ => {}
        }
        if run.heading() == Heading::Canceling && !run.status.has_ended() {
            return Err(Rejection::Refused(format!(
                "run `{id}` is being canceled; undo it when it has ended, or now with `baton run cancel {id} --undo`"
            )));
        }
        if run.status.has_ended() {
            if self.rules().completes_undos() {
                check_undoable(run, &self.plans)?;
            }
            self.require_no_deleted_plan(run, "be undone")?;
            self.require_no_real_run(at, run, "be undone now")?;
            self.require_free_locks(at, run, "be undone")?;
        }
        let why = format!("undone by {}{}", request.operator, reason_suffix(reason));
        let halfway = run.services.moving().and_then(|moving| self.records().halfway_move(&moving.service));
        let is_halfway = halfway.is_some_and(|newest| newest.run == id);
        self.transition_and_wake(at, id, |transition| {
            if is_halfway {
                transition.run.services.reverse_move(at.index);
            }
            if !transition.run.queued {
                let owner = transition.owner(None);
                transition.locks.take(&transition.run.locks, &owner, None, at);
            }
            // The run that it gave way to has ended.
            if transition.rules.guards_steps() && transition.run.status.has_ended() {
                transition.run.precedence.stop_yielding();
            }
            transition.end_restore_pause();
            transition.unwind_frame(0, why);
        });
        decided(id)
    }
}

/// Refuses to undo an ended run if none of its effects can be undone: it would wrongly be reported as undone.
fn check_undoable(run: &Run, plans: &Plans) -> Result<(), Rejection> {
    let acted = |state: &StepState| state.status == Status::Succeeded || state.may_have_acted();
    let acted = run.steps.iter().enumerate().filter(|(_, state)| acted(state));
    let (undoable, stay): (Vec<_>, Vec<_>) =
        acted.partition(|(index, _)| scope::step(run, plans, *index).undo.is_some());
    let stay = stay.into_iter().filter(|(_, state)| state.members.is_empty() && !state.attempts.is_empty());
    let stay: Vec<_> = stay.map(|(index, _)| scope::name(run, plans, index)).collect();
    if undoable.is_empty() && !stay.is_empty() {
        Err(Rejection::Refused(format!(
            "run `{}` cannot be undone: none of the steps that it did has an `undo`, and their effects stay: {}",
            run.id,
            listed(&stay, ", ")
        )))
    } else {
        Ok(())
    }
}
