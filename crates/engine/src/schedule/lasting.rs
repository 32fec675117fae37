//! Steps with `lasts`: a process that keeps running while other steps need it.
//!
//! Such a step has ordinary attempts, and is `running` until its process has ended. So it keeps its slot, its locks and
//! its units, and its run cannot end before it. Two things differ: it is done as soon as its process is ready, and a lost
//! attempt fails the step instead of being repeated.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::StepIndex;

use crate::log::{AttemptResult, Event, Outcome, RunStatus};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

/// How long after the expiry of an agent's lease its supervisors have ended these processes: they wait for 30 s, and a
/// process has 10 s to exit.
const ENDED_AFTER_EXPIRY_MS: u64 = 45_000;

impl Transition<'_> {
    /// Whether the step's current work has `lasts`.
    pub(crate) fn is_lasting(&self, index: StepIndex) -> bool {
        scope::lasts_ms(self.run, self.plans, index).is_some()
    }

    /// Makes the step done for those that need it, while it keeps running.
    pub(crate) fn become_ready(&mut self, index: StepIndex, outputs: &BTreeMap<String, String>) {
        let now_ms = self.now_ms();
        let Some(attempt) = self.attempt(index) else { return };
        attempt.ready_ms = Some(now_ms);
        self.state(index).outputs = outputs.clone().into();
        self.set_reason(index, "it is ready, and keeps running");
        let lasts_ms = scope::lasts_ms(self.run, self.plans, index).unwrap_or_default();
        self.record(Event::StepReady { step: self.name(index), lasts_ms });
        self.mark_done(index);
    }

    /// Tells the agent to end the process.
    pub(crate) fn release_lasting(&mut self, index: StepIndex, reason: Reason) {
        self.set_reason(index, reason);
        self.ask_to_stop(index);
    }

    /// Ends the process once nothing needs it, and fails the step if its attempt was lost.
    pub(super) fn check_lasting(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let Some(attempt) = state.current().filter(|_| state.status.is_open()) else { return };
        let agent = &attempt.instance.agent;
        if !attempt.is_under_way() {
            let reason = attempt.reason_text().unwrap_or_else(|| format!("{agent} did not finish it"));
            return self.fail(index, reason);
        }
        let is_stopping = attempt.stopping;
        if attempt.lapsed {
            let expired_ms = self.agents.by_name.get(agent).map_or(0, |agent| agent.since_ms);
            if expired_ms + ENDED_AFTER_EXPIRY_MS <= self.now_ms() {
                let reason = format!("{agent} fell silent, so its supervisor has ended the process");
                self.end_attempt(index, Outcome::Unknown, Some(reason.clone().into()));
                return self.fail(index, reason);
            }
            self.alarm_at(expired_ms + ENDED_AFTER_EXPIRY_MS);
        }
        if !is_stopping && !self.is_needed(index) {
            let reason = if self.is_going_forward(index) {
                "no step needs it any more"
            } else {
                "its run does not continue"
            };
            self.release_lasting(index, reason.into());
        }
    }

    /// Decides the step when its agent reports the end of the process. False if the usual rules apply, because the
    /// process ended before it was ready.
    pub(crate) fn handle_lasting_end(
        &mut self,
        index: StepIndex,
        outcome: Outcome,
        ending: &AttemptResult,
    ) -> bool {
        let state = &self.run.steps[index];
        let Some(attempt) = state.current() else { return false };
        let is_ready = attempt.is_ready();
        let is_stopping = attempt.stopping;
        // A fault that did not end as it was told to may have been gone long before.
        let has_died =
            self.rules.founds_verdicts() && self.work(index).is_fault() && outcome != Outcome::Succeeded;
        let reason = if is_stopping && (attempt.is_aborted || !has_died) {
            state.reason_text()
        } else {
            Some(ending.reason.clone()).filter(|reason| !reason.is_empty())
        };
        if attempt.is_aborted {
            let reason = reason.as_deref().unwrap_or("it is forbidden");
            self.fail(index, format!("the fault was ended: {reason}"));
        } else if is_stopping && !self.is_going_forward(index) && !self.has_served(index) {
            // If the run is continued, the step starts again for those that still need it.
            self.cancel_step(index);
        } else if outcome == Outcome::Succeeded || is_ready && is_stopping && !has_died {
            // Other steps may have read the outputs that were there when it became ready.
            let mut outputs = ending.outputs.clone();
            if is_ready {
                outputs.extend(state.outputs.iter().map(|(key, value)| (key.clone(), value.clone())));
            }
            // The verdict of a drill depends on why its fault was stopped.
            let stopped_for = state.reason.clone().filter(|_| is_stopping);
            self.state(index).outputs = outputs.into();
            self.succeed(index, reason.map(Reason::Text));
            if stopped_for.is_some() {
                self.state(index).reason = stopped_for;
            }
        } else if is_ready {
            let reason = reason.as_deref().unwrap_or("its process failed");
            self.fail(index, format!("it ended too early: {reason}"));
        } else {
            return false;
        }
        true
    }

    /// Whether steps need this one, and all of them are done.
    fn has_served(&self, index: StepIndex) -> bool {
        let mut dependents = self.dependents(index).peekable();
        dependents.peek().is_some() && dependents.all(|dependent| self.run.steps[dependent].done)
    }

    fn is_needed(&self, index: StepIndex) -> bool {
        let is_going_forward = self.is_going_forward(index);
        // A tunnel or a lock stays for the steps that still run or are undone. A fault does not, and neither does
        // anything that a real run waits for.
        let ends_at_once = self.work(index).is_fault() || self.run.precedence.yields();
        let is_undone = |dependent: StepIndex| self.run.steps[dependent].status == Status::Undoing;
        if self.rules.guards_steps() && !self.work(index).is_fault() && self.dependents(index).any(is_undone)
        {
            return true;
        }
        if !self.run.steps[index].is_holding()
            || self.dependents(index).next().is_none()
            || ends_at_once && !is_going_forward
        {
            return is_going_forward;
        }
        self.dependents(index).any(|dependent| {
            self.run.open.contains(&dependent)
                || self.run.undoing.contains(&dependent)
                || is_going_forward && self.may_still_begin(dependent)
        })
    }

    /// Whether a step that is not under way may get an attempt. A failure of it, or before it, makes that impossible,
    /// unless the run waits for a person's decision.
    fn may_still_begin(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        if state.repeat_after_undo || !state.done && self.run.status == RunStatus::Paused {
            return true;
        }
        let mut open = vec![index];
        let mut visited = BTreeSet::new();
        while let Some(index) = open.pop() {
            let state = &self.run.steps[index];
            if state.status.is_settled() && !state.repeat_after_undo {
                return false;
            }
            // A barrier can be passed without some of its needs.
            if state.status == Status::Waiting && !self.run.barriers.contains(&index) {
                let needs = self.needs(index);
                open.extend(needs.filter(|need| !self.run.steps[*need].done && visited.insert(*need)));
            }
        }
        true
    }
}
