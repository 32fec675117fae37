//! Reconciliation after a restore from a backup, or after a forced new cluster. The state went back in time, but the
//! world did not. Only the agents' journals know what was done in the lost time. So every agent must report before a
//! step that must not happen twice is granted again (the matrix's C06 and G04).
//!
//! What an agent reports becomes an ordinary attempt when the step would otherwise be granted. The usual rules apply to
//! it: it is awaited, reported, probed or left in doubt (`doubt`).

use baton_plan::plan::StepIndex;

use crate::log::{AgentInstance, AttemptKey, AttemptResult, Direction, Event, Moment, Outcome};
use crate::restore::epoch::base;
use crate::restore::state::{Evidence, is_withheld};
use crate::run::finally_id;
use crate::run::reason::Reason;
use crate::run::step::{Attempt, Reversal, Status};
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Stops waiting for an agent's report, because a person said so or its journal is gone.
    pub(crate) fn stop_awaiting_journals(&mut self, agent: &str, region: &str) {
        if let Some(incarnation) = self.reconciliation.unreported.remove(agent) {
            let instance = AgentInstance { agent: agent.to_owned(), incarnation };
            self.reconciliation.blank.insert(region.to_owned(), instance);
        }
    }

    /// Continues everything that waited for journals, once all agents have reported.
    pub(crate) fn finish_reconciliation(&mut self, at: Moment) {
        if self.reconciliation.unreported.is_empty() {
            self.continue_active_runs(at);
        }
    }

    /// Keeps the report of an attempt that only the agent knew. True if it was one.
    pub(crate) fn store_lost_time_report(
        &mut self,
        at: Moment,
        key: &AttemptKey,
        ending: &AttemptResult,
    ) -> bool {
        let place = (key.run.clone(), key.step.clone());
        let heard =
            self.reconciliation.evidence.get_mut(&place).filter(|one| one.token == key.token && one.held);
        let Some(evidence) = heard else { return false };
        if evidence.ending.as_ref() != Some(ending) {
            evidence.ending = Some(ending.clone());
            let agent = evidence.instance.agent.clone();
            let step = key.step.clone();
            let attempt = key.attempt;
            let outcome = ending.outcome;
            let exit_code = ending.exit_code;
            let direction = Default::default();
            let event = Event::LateReport { step, attempt, agent, outcome, exit_code, direction };
            self.record_of_lost_time(at, &key.run, event);
        }
        true
    }

    /// Records news about the lost time in a run, unless it is a run of `finally` that has not begun again.
    pub(crate) fn record_of_lost_time(&mut self, at: Moment, run: &str, event: Event) {
        if self.runs.contains_key(run) {
            self.transition(at, run, |transition| transition.record(event));
        }
    }
}

impl Transition<'_> {
    /// Explains in the step's reason why its attempt is not sent to the agent yet.
    pub(crate) fn explain_withheld(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        // An undo that waits for its next attempt keeps the reason for that: it would be recorded again and again.
        if state.idle {
            return;
        }
        // An attempt whose agent is silent has its own reason.
        let quiet = matches!(state.status, Status::Running | Status::Undoing);
        let waits = |one: &&Attempt| quiet && one.is_under_way() && !one.lapsed;
        let withheld =
            state.attempt().filter(waits).filter(|one| self.reconciliation.withholds(self.run, one));
        if withheld.is_some() {
            self.update_reason(index, self.reconciliation.reason());
        } else if is_withheld(state) {
            self.state(index).reason = None;
        }
    }

    /// Checks whether a step that is about to be granted was begun in the lost time, or may have been. If so, that
    /// attempt becomes its newest, and the result is true.
    pub(crate) fn adopt_from_lost_time(&mut self, index: StepIndex, region: &str) -> Result<bool, Blocker> {
        if !self.work(index).idempotent && self.reconciliation.is_unconfirmed(self.run) {
            return Err(Blocker::Reconciling(self.reconciliation.reason()));
        }
        if !self.reconciliation.predates_epoch(self.run) {
            return Ok(false);
        }
        let repeatable = self.work(index).idempotent;
        if !repeatable && !self.reconciliation.unreported.is_empty() {
            return Err(Blocker::Reconciling(self.reconciliation.reason()));
        }
        let reported = self.evidence(index);
        let awaited = reported.as_ref().is_some_and(|evidence| evidence.held);
        let other = reported.is_none().then(|| self.evidence_of_other_finally(index)).flatten();
        let has_other_ids = other.is_some();
        let assumed = || self.assume_undo(index).or_else(|| self.assume_evidence(index, region));
        let Some(evidence) = reported.or(other).or_else(assumed) else { return Ok(false) };
        let available = self.available();
        available.check_limits(index, region)?;
        available.check_units(index)?;
        self.lock(index)?;
        self.adopt(index, evidence, awaited);
        let reason = self.recorded(Reason::OtherIds);
        if let Some(attempt) = self.attempt(index)
            && has_other_ids
        {
            attempt.reason = Some(reason);
        }
        Ok(true)
    }

    /// Replaces an open attempt by a later one that was made in the lost time.
    pub(crate) fn supersede_if_lost(&mut self, index: StepIndex) {
        if self.reconciliation.evidence.is_empty() || !self.reconciliation.unreported.is_empty() {
            return;
        }
        let Some(evidence) = self.evidence(index) else { return };
        if let Some(attempt) = self.attempt(index) {
            // The lost cluster granted another attempt, so it must have known that this one had no effect.
            (attempt.had_no_effect, attempt.gone, attempt.lapsed) = (true, true, false);
        }
        self.end_attempt(index, Outcome::Unknown, Some(Reason::Superseded));
        self.release_step(index);
        let held = evidence.held;
        self.adopt(index, evidence, held);
    }

    /// Checks whether a step that is about to be canceled was begun in the lost time. If so, it must be decided first.
    pub(crate) fn was_begun_in_lost_time(&mut self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        if state.status != Status::Waiting || state.unmet > 0 {
            return false;
        }
        let Some(evidence) = self.evidence(index) else { return false };
        if self.rules.reconciles_undos() {
            // Its probe is asked there. If a reference has no value, a person decides.
            let _ = self.region(index);
        }
        // The step is not continued, so it draws nothing and counts towards no limit. Only its outcome matters.
        self.adopt(index, evidence, false);
        true
    }

    /// The attempt of the lost time at this step, if it is newer than all that the state knows.
    pub(crate) fn evidence(&self, index: StepIndex) -> Option<Evidence> {
        if self.reconciliation.evidence.is_empty() {
            return None;
        }
        let place = (self.run.id.clone(), self.name(index));
        let known = self.run.steps[index].attempt().map_or(0, |attempt| attempt.token);
        self.reconciliation.evidence.get(&place).filter(|evidence| evidence.token > known).cloned()
    }

    /// Whether an attempt of the lost time may be assumed: the step must not happen twice, and has had none since.
    fn may_assume(&self, index: StepIndex) -> bool {
        let newest = self.run.steps[index].attempt();
        !self.work(index).idempotent
            && newest.is_none_or(|attempt| attempt.token <= base(self.reconciliation.epoch))
    }

    /// For a step of `finally`: an attempt that may have been its own under another id. A run can end more or less often
    /// than in the lost time, and an id of an older cluster version does not tell which run it followed.
    fn evidence_of_other_finally(&mut self, index: StepIndex) -> Option<Evidence> {
        if self.run.follows_number.is_none() || !self.may_assume(index) {
            return None;
        }
        let id = &self.run.id;
        let name = self.name(index);
        let is_related = |run: &String| {
            Some(run.as_str()) == finally_id::plan_key(id) || run != id && finally_id::are_related(run, id)
        };
        let mut all = self.reconciliation.evidence.iter();
        let evidence = all.find(|((run, step), _)| *step == name && is_related(run))?.1.clone();
        // Other runs can take this attempt too, and no two attempts may have the same token.
        Some(Evidence { token: self.next_token(), ..evidence })
    }

    /// An attempt that must be assumed, because an agent in the region will never report what it did.
    fn assume_evidence(&mut self, index: StepIndex, region: &str) -> Option<Evidence> {
        let instance = self.reconciliation.blank.get(region)?.clone();
        if !self.may_assume(index) {
            return None;
        }
        let token = self.next_token();
        Some(Evidence { token, instance, host: String::new(), held: false, ending: None, direction: None })
    }

    /// An undo that must be assumed. The attempt that was adopted for the step may have been its undo, or been followed
    /// by it.
    fn assume_undo(&mut self, index: StepIndex) -> Option<Evidence> {
        let newest = self.run.steps[index].attempt()?;
        let is_first_undo = self.direction(index) == Direction::Undo && newest.direction != Direction::Undo;
        if !self.rules.reconciles_undos() || !is_first_undo || self.work(index).idempotent {
            return None;
        }
        let mut events = self.run.timeline.iter().rev().map(|entry| &entry.event);
        events
            .find(|event| matches!(event, Event::AttemptAdopted { token, .. } if *token == newest.token))?;
        let instance = AgentInstance::clone(&newest.instance);
        Some(Evidence {
            token: self.next_token(),
            instance,
            host: String::new(),
            held: false,
            ending: None,
            direction: None,
        })
    }

    /// Makes an attempt of the lost time the step's newest. With `awaited`, its agent still has to report the end.
    fn adopt(&mut self, index: StepIndex, evidence: Evidence, awaited: bool) {
        let Evidence { token, instance, host, held, ending, direction } = evidence;
        let may_be_undo = self.rules.pauses_restored_runs()
            && self.direction(index) == Direction::Do
            && self.undo_of(index).is_some();
        let reversal = match direction {
            Some(direction) => (direction != self.direction(index)).then_some(Reversal::Certain),
            None => may_be_undo.then_some(Reversal::Possible),
        };
        self.reconciliation.evidence.remove(&(self.run.id.clone(), self.name(index)));
        let at = self.at;
        let live = self.agents.instance(&instance).is_some_and(|agent| agent.live);
        let lost = self.recorded(Reason::AttemptLost);
        let attempt = self.new_attempt(index, token, &instance, &host);
        let number = attempt.number;
        let direction = attempt.direction;
        (attempt.begun, attempt.reversal) = (Some(at), reversal);
        (attempt.lapsed, attempt.gone) = (awaited && !live, !held);
        if !awaited {
            (attempt.ended, attempt.outcome) = (Some(at), Some(Outcome::Unknown));
            attempt.reason = Some(lost);
        } else {
            self.agents.hold(&instance, token, &self.run.id, index, at.index);
            self.draw(index);
        }
        self.set_status(index, self.open_status(index), None);
        let step = self.name(index);
        let agent = instance.agent;
        self.record(Event::AttemptAdopted { step, attempt: number, token, agent, held, direction });
        if let Some(ending) = ending {
            self.handle_attempt_end(index, &ending);
        }
    }
}
