//! Applies an agent's list of the attempts in its journal, after a restore.

use std::collections::BTreeMap;

use crate::log::{AgentInstance, Answer, AttemptKey, Direction, Event, Moment, Rejection, Reply};
use crate::restore::state::Evidence;
use crate::run::reason::Reason;
use crate::run::step::Status;
use crate::run::{finally_id, scope};
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// After a restore: takes an agent's report of the attempts that its journal holds, or remembers as over.
    pub(crate) fn recount(
        &mut self,
        at: Moment,
        instance: &AgentInstance,
        held: &[AttemptKey],
        over: &[AttemptKey],
        directions: &BTreeMap<u64, Direction>,
    ) -> Reply {
        let Some(agent) = self.agents.instance(instance) else {
            return Err(Rejection::NotCurrent(format!(
                "agent `{}` has not joined with this journal",
                instance.agent
            )));
        };
        let region = agent.join.region.clone();
        let host = agent.join.host.clone();
        let reached = agent.reached;
        if !self.reconciliation.wants(instance) {
            return Ok(Answer::Done);
        }
        // Never grant a token again that an agent has seen, even if the epoch is too low.
        let newest = held.iter().chain(over).map(|key| key.token).max();
        self.tokens = self.tokens.max(newest.unwrap_or(0));
        for (key, held) in held.iter().map(|key| (key, true)).chain(over.iter().map(|key| (key, false))) {
            let direction =
                if self.rules().pauses_restored_runs() { directions.get(&key.token).copied() } else { None };
            self.apply_recounted(at, key, held, direction, instance, &host);
        }
        let missed = self.reconciliation.unreported.get(&instance.agent);
        // A journal without an attempt that even this state knows is older still, and says nothing about the lost time.
        let is_older = newest.unwrap_or(0) < reached;
        if missed.is_some_and(|incarnation| *incarnation != instance.incarnation || is_older) {
            self.stop_awaiting_journals(&instance.agent, &region);
        }
        self.reconciliation.unreported.remove(&instance.agent);
        self.reconciliation.reported.insert(instance.clone());
        self.finish_reconciliation(at);
        Ok(Answer::Done)
    }

    /// Takes one attempt from an agent's report.
    fn apply_recounted(
        &mut self,
        at: Moment,
        key: &AttemptKey,
        held: bool,
        direction: Option<Direction>,
        instance: &AgentInstance,
        host: &str,
    ) {
        let older = |id: &str| self.runs.get(id).filter(|run| self.reconciliation.predates_epoch(run));
        let run = older(&key.run);
        // A run of `finally` that began in the lost time begins again, with the same id.
        let followed = if self.rules().reconciles_finally() {
            finally_id::followed(&key.run).and_then(older)
        } else {
            None
        };
        // But if an older cluster version gave that id, the attempt may belong to any run of the plan.
        let is_known = run.is_some_and(|run| run.number <= self.reconciliation.runs);
        let is_ambiguous = !is_known && self.reconciliation.finally_named_from.is_some();
        let of_any_run = if is_ambiguous { finally_id::plan_key(&key.run) } else { None };
        let Some(id) = of_any_run.or(run.or(followed).map(|_| key.run.as_str())) else { return };
        if let Some(run) = run
            && let Some(index) = scope::find(run, &self.plans, &key.step)
            && run.steps[index].attempts.iter().any(|attempt| attempt.token == key.token)
        {
            let newest = run.steps[index].attempt().filter(|attempt| attempt.token == key.token);
            if !held && newest.is_some_and(|attempt| attempt.is_under_way() && *attempt.instance == *instance)
            {
                self.transition(at, &key.run, |transition| transition.end_reported_before_restore(index));
            }
            return;
        }
        if key.token <= self.reconciliation.before {
            return;
        }
        let place = (id.to_owned(), key.step.clone());
        if self.reconciliation.evidence.get(&place).is_some_and(|known| known.token >= key.token) {
            return;
        }
        let index = run.and_then(|run| scope::find(run, &self.plans, &key.step));
        let token = key.token;
        let host = host.to_owned();
        let evidence = Evidence { token, instance: instance.clone(), host, held, ending: None, direction };
        self.reconciliation.evidence.insert(place, evidence);
        let step = key.step.clone();
        let agent = instance.agent.clone();
        let event = Event::EvidenceHeard { step, agent, token, held };
        self.record_of_lost_time(at, id, event);
        if self.rules().reconciles_undos()
            && let Some(index) = index
        {
            self.transition(at, &key.run, |transition| transition.pause_if_undone(index, token, direction));
        }
    }
}

impl Transition<'_> {
    /// Judges the journals' attempts again for a run that had ended when they were reported.
    pub(crate) fn pause_if_any_undone(&mut self) {
        for index in 0..self.run.steps.len() {
            if let Some(evidence) = self.evidence(index)
                && self.rules.pauses_restored_runs()
            {
                self.pause_if_undone(index, evidence.token, evidence.direction);
            }
        }
    }

    /// An attempt that followed a step's success may have been its undo, and later steps rely on the effect.
    fn pause_if_undone(&mut self, index: usize, token: u64, direction: Option<Direction>) {
        let state = &self.run.steps[index];
        let reopens =
            self.rules.pauses_restored_runs() && !self.run.status.has_ended() && self.is_going_forward(index);
        let is_later = state.attempt().map_or(reopens, |attempt| attempt.token < token);
        let has_succeeded = state.status == Status::Succeeded;
        let may_be_undo = has_succeeded || reopens && direction == Some(Direction::Undo);
        if is_later && may_be_undo && self.undo_of(index).is_some() {
            if reopens && has_succeeded && direction != Some(Direction::Do) {
                self.take_back_success(index);
            }
            let step = self.name(index);
            self.pause(format!(
                "{step} may have been undone after the backup; check its effect before you resume"
            ));
        }
    }

    /// Ends an attempt whose end was reported to the lost cluster. The agent does not report it again.
    fn end_reported_before_restore(&mut self, index: usize) {
        let Some(attempt) = self.attempt(index) else { return };
        (attempt.gone, attempt.lapsed) = (true, false);
        let instance = AgentInstance::clone(&attempt.instance);
        let token = attempt.token;
        self.end_unreported(index, Reason::ReportLost);
        self.agents.release(&instance, token, self.at.index);
        self.drop_probing(index);
    }
}
