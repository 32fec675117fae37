//! Decisions of people about runs, with one file for each kind. If two people decide at once, the order of the log
//! counts, and the second is told what the first decided.

use baton_plan::plan::StepIndex;

use crate::log::{
    Choice, Decision, Direction, Event, Moment, Outcome, Rejection, Reply, Request, Resolution, RunStatus,
    decided,
};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    pub(crate) fn decide(
        &mut self,
        at: Moment,
        request: &Request,
        run: &str,
        decision: &Decision,
        reason: &str,
    ) -> Reply {
        if *decision != (Decision::Cancel { undo: false }) && self.runs.contains_key(run) {
            self.require_own_run(run)?;
        }
        match decision {
            Decision::Pause => self.pause_run(at, request, run, reason),
            Decision::Resume => self.resume_run(at, request, run, reason),
            Decision::Cancel { undo } => self.cancel_run(at, request, run, *undo, reason),
            Decision::Undo => self.undo_run(at, request, run, reason),
            Decision::Override => self.override_needs(at, request, run, reason),
            Decision::Reopen => self.reopen_run(at, request, run, reason),
            Decision::Escalate { step } => self.escalate(at, request, run, step.as_deref(), reason),
            Decision::Step { step, choice } => {
                self.decide_step(at, &StepDecision { request, run, step, choice: *choice, reason })
            }
        }
    }

    /// Refuses the answer to a question that is out of date, and a decision that must answer a warning and does not.
    pub(crate) fn check_question(
        &self,
        id: &str,
        decision: &Decision,
        number: Option<u64>,
    ) -> Result<(), Rejection> {
        match (decision, self.runs.get(id)) {
            (Decision::Undo, Some(run)) if run.status != RunStatus::Undone => {
                self.require_no_later_recovery(run, "undo", number)?
            }
            (Decision::Reopen, Some(run)) if run.status == RunStatus::Failed => {
                self.require_no_later_recovery(run, "retry", number)?
            }
            (Decision::Step { choice: Choice::Repeat { .. }, .. }, Some(run))
                if run.status == RunStatus::Failed && self.rules().guards_steps() =>
            {
                return self.require_no_later_recovery(run, "retry", number);
            }
            _ => {}
        }
        let (Decision::Step { step, choice }, Some(number)) = (decision, number) else { return Ok(()) };
        let run = self.run(id)?;
        let name = scope::find(run, &self.plans, step).map(|index| scope::name(run, &self.plans, index));
        match name.and_then(|name| run.question(&name)) {
            Some(newest) if newest.sequence != number => Err(Rejection::Refused(format!(
                "cannot {} step `{step}` of run `{id}`: question {number} is out of date (newest event: {}); \
                 `baton run show {id}` prints what is asked now",
                choice.word(),
                newest.event.text()
            ))),
            _ => Ok(()),
        }
    }

    fn decide_step(&mut self, at: Moment, decision: &StepDecision<'_>) -> Reply {
        let run = self.run(decision.run)?;
        let index = self.find_step(run, decision.step)?;
        decision.refuse_if(run.is_replaced(index), "its group is being repeated")?;
        let repeats = matches!(decision.choice, Choice::Repeat { .. });
        let reopens = repeats && run.status == RunStatus::Failed;
        if reopens {
            self.check_reopenable(at, run)?;
        } else if run.status.has_ended() {
            let why = run.reason.as_deref().map(|reason| format!(" ({reason})")).unwrap_or_default();
            let can_reopen = run.status == RunStatus::Failed && self.rules().reopens_runs();
            let way_out = if can_reopen && decision.choice == Choice::Retry {
                self.require_no_deleted_plan(run, "continue")?;
                format!("; `baton run retry {}` continues it", decision.run)
            } else {
                String::new()
            };
            let refusal =
                decision.refused(&format!("the run has ended: {}{why}{way_out}", run.status.word()));
            return Err(name_earlier_decision(run, decision.step, refusal));
        }
        let needs_reason = matches!(
            decision.choice,
            Choice::Override | Choice::Skip | Choice::Resolve(_) | Choice::Repeat { despite_effects: true }
        );
        if needs_reason && decision.reason.trim().is_empty() {
            return Err(Rejection::Invalid("a decision needs a reason; give it with `--reason`".into()));
        }
        let awaits_drills = if reopens { self.locks_of_drills_in_the_way(run) } else { Vec::new() };
        self.transition_and_wake(at, decision.run, |transition| {
            let done = match decision.choice {
                Choice::Repeat { despite_effects } => {
                    transition.decide_repeat(index, decision, despite_effects, awaits_drills)
                }
                // The refusal of an answer names an earlier one itself.
                Choice::Approve | Choice::Decline | Choice::Finish | Choice::Override => {
                    Ok(transition.answer(index, decision)?)
                }
                Choice::Skip => transition.decide_skip(index, decision),
                Choice::Retry | Choice::Ask => transition.decide_retry(index, decision),
                Choice::Resolve(resolution) => transition.resolve(index, decision, resolution),
            };
            done.map_err(|refusal| name_earlier_decision(transition.run, decision.step, refusal))?;
            transition.reopen_fan_out_of(index);
            transition.continue_run(decision);
            Ok(())
        })?;
        if reopens {
            self.clear_drills_for(at, decision.run);
        }
        decided(decision.run)
    }
}

/// Adds the earlier decision about the step to a refusal.
pub(super) fn name_earlier_decision(run: &Run, step: &str, refusal: Rejection) -> Rejection {
    let events = run.timeline.iter().rev().map(|record| &record.event);
    let mut decisions = events.filter(|event| {
        let decides = matches!(event, Event::StepDecided { .. } | Event::StepApproved { .. });
        decides && event.step() == Some(step)
    });
    match (refusal, decisions.next()) {
        (Rejection::Refused(why), Some(decision)) => {
            Rejection::Refused(format!("{why}; earlier, {}", decision.text()))
        }
        (refusal, _) => refusal,
    }
}

impl Transition<'_> {
    /// Records a decision about a step, before it is carried out.
    pub(crate) fn record_decision(&mut self, index: StepIndex, decision: &StepDecision<'_>) {
        let step = self.name(index);
        let direction = self.direction(index);
        self.record(Event::StepDecided {
            direction,
            step,
            choice: decision.choice,
            operator: decision.request.operator.clone(),
            roles: decision.request.roles.clone(),
            reason: decision.reason.to_owned(),
        });
    }

    /// Reopens a failed fan-out after a decision about one of its failed items, so that the items are counted again.
    fn reopen_fan_out_of(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let moves = state.status != Status::Failed || state.repeat_after_undo;
        let Some(parent) = state.origin.parent.filter(|_| moves) else { return };
        let failed = &self.run.steps[parent];
        if failed.status == Status::Failed && !failed.done && self.is_going_forward(parent) {
            self.set_status(parent, Status::Running, None);
        }
        if self.rules.halts_fan_outs() && self.run.steps[parent].status == Status::Running {
            self.resume_items(parent);
        }
    }

    /// Resumes a run that a failure paused, once all such failures are decided.
    fn continue_run(&mut self, decision: &StepDecision<'_>) {
        if self.run.paused_by.is_some() && self.undecided_failure().is_none() {
            self.resume(decision.request.operator.clone(), format!("{} was decided", decision.step));
        }
    }

    /// Applies a person's decision about whether the step took effect. The attempt is over either way.
    pub(crate) fn apply_resolution(&mut self, index: StepIndex, resolution: Resolution, reason: Reason) {
        let outcome = match resolution {
            Resolution::Succeeded => Outcome::Succeeded,
            Resolution::Failed | Resolution::Retry => Outcome::Failed,
        };
        self.end_attempt(index, outcome, None);
        self.state(index).awaiting_success = None;
        // An attempt that is known to have taken effect keeps its outcome, whatever is decided about the step.
        if let Some(attempt) = self.attempt(index).filter(|attempt| !attempt.took_effect_without_outputs()) {
            (attempt.outcome, attempt.cut_short) = (Some(outcome), false);
        }
        match resolution {
            Resolution::Succeeded => self.succeed(index, Some(reason)),
            Resolution::Failed => self.fail(index, reason),
            Resolution::Retry => {
                self.mark_without_effect(index);
                self.attempt_again(index, reason);
            }
        }
    }

    /// Lets the step, or its undo, be attempted again at once.
    pub(super) fn attempt_again(&mut self, index: StepIndex, reason: Reason) {
        self.release_step(index);
        if self.direction(index) == Direction::Undo {
            let state = self.state(index);
            (state.failures, state.losses, state.not_before_ms) = (0, 0, 0);
            (state.probing, state.idle) = (None, true);
            self.set_status(index, Status::Undoing, Some(reason));
            return;
        }
        let going = self.is_going_forward(index);
        self.start_over(index);
        self.set_reason(index, reason);
        if !going {
            self.cancel_step(index);
        }
    }
}
