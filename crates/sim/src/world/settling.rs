//! After the faults, the world heals. Then people decide according to what the target saw, and every run must end.

use baton_engine::Command;
use baton_engine::command::AgentChange;
use baton_engine::command::{Choice, Decision, Resolution};
use baton_engine::run::{Run, Status as RunStatus};
use baton_engine::scope;
use baton_engine::step::{Status, StepState};

use super::{SchedulePhase, ScheduledEvent, World};
use crate::laws::alerts;
use crate::script::How;

/// How long everything that needs no people may take to finish, milliseconds.
const HEALING_TIMEOUT_MS: u64 = 300_000;
/// How long everything else may take to end after that, milliseconds.
const SETTLING_TIMEOUT_MS: u64 = 400_000;
/// How long alerts may wait after the last run, milliseconds: each for ten minutes after the run of the one before it.
const ALERT_TIMEOUT_MS: u64 = 3_000_000;

impl World {
    pub(super) fn check_progress(&mut self) {
        let elapsed_ms = self.now - self.schedule_phase_since;
        match self.schedule_phase {
            SchedulePhase::Faults => {
                self.enter_phase(SchedulePhase::Healing);
                self.restore_regions();
            }
            // A declaration that a region is lost may have been committed late.
            SchedulePhase::Healing if !self.applied_log.state.lost.is_empty() && self.all_are_answered() => {
                self.restore_regions()
            }
            SchedulePhase::Healing
                if self.all_are_answered()
                    && self.applied_log.state.agents.by_name.values().any(|agent| agent.drained) =>
            {
                self.resume_agents()
            }
            SchedulePhase::Healing if self.is_at_rest() => self.enter_phase(SchedulePhase::Settling),
            SchedulePhase::Healing if elapsed_ms > HEALING_TIMEOUT_MS => {
                self.report_stall("neither ended nor parked")
            }
            SchedulePhase::Settling | SchedulePhase::Waiting if self.has_settled() => {
                self.await_held_starts()
            }
            SchedulePhase::Waiting => self.enter_phase(SchedulePhase::Settling),
            SchedulePhase::Settling if elapsed_ms > SETTLING_TIMEOUT_MS => self.report_stall("not ended"),
            SchedulePhase::Settling => self.decide_all(),
            _ => {}
        }
        let interval_ms = if self.schedule_phase == SchedulePhase::Settling { 3000 } else { 1000 };
        self.schedule_after(interval_ms, ScheduledEvent::CheckProgress);
    }

    fn await_held_starts(&mut self) {
        match alerts::find_unhandled(self) {
            None => self.schedule_phase = SchedulePhase::Over,
            Some(_) if self.schedule_phase != SchedulePhase::Waiting => {
                self.enter_phase(SchedulePhase::Waiting)
            }
            Some(alert) if self.now - self.schedule_phase_since > ALERT_TIMEOUT_MS => {
                self.record_violation("alerts", format!("{alert} lasts, and nothing has come of it"));
            }
            Some(_) => {}
        }
    }

    fn enter_phase(&mut self, schedule_phase: SchedulePhase) {
        self.note(|| format!("== {schedule_phase:?}"));
        (self.schedule_phase, self.schedule_phase_since) = (schedule_phase, self.now);
    }

    fn report_stall(&mut self, what: &str) {
        let state = &self.applied_log.state;
        let active_runs = state.active.iter().map(|id| &state.runs[id]);
        let texts = active_runs.map(|run| {
            let steps = run.steps.iter().enumerate().filter(|(_, step)| !step.status.is_settled());
            let format_step = |(index, step): (usize, &StepState)| {
                format!("{} {} {:?}", scope::name(run, &state.plans, index), step.status.word(), step.reason)
            };
            let steps: Vec<String> = steps.map(format_step).collect();
            format!("{} is {} ({:?}): {}", run.id, run.status.word(), run.why(&state.plans), steps.join("; "))
        });
        let texts: Vec<String> = texts.collect();
        let unanswered_ids: Vec<&str> =
            self.clients.iter().filter(|one| one.answer.is_none()).map(|one| one.id.as_str()).collect();
        let outbox = self.unreported_total();
        let runs = texts.join(" | ");
        let text = format!(
            "{what} in time: {runs}; unanswered: {unanswered_ids:?}; unacknowledged reports: {outbox}"
        );
        self.record_violation("liveness", text);
    }

    /// Whether all clients have their answers, and every run has ended or waits with a reason.
    fn is_at_rest(&self) -> bool {
        let state = &self.applied_log.state;
        self.all_are_answered() && state.active.iter().all(|id| self.is_parked(&state.runs[id]))
    }

    fn is_parked(&self, run: &Run) -> bool {
        let state = &self.applied_log.state;
        // An agent can be refused because of a doubt in another run. Steps that need this agent then wait as well.
        let for_agents = self.is_somebody_refused();
        let held_by_others = state.active.iter().any(|other| waits_for_person(&state.runs[other]))
            && waits_for_resource(run, for_agents);
        let too_little = state.resources.by_name.values().any(|resource| resource.set.is_some())
            && waits_for_resource(run, false);
        let queued = run.queued || held_by_others || too_little;
        run.why(&state.plans).is_some() && (run.needs_operator() || queued)
    }

    fn resume_agents(&mut self) {
        let drained = self.applied_log.state.agents.by_name.iter().filter(|(_, agent)| agent.drained);
        let drained: Vec<String> = drained.map(|(name, _)| name.clone()).collect();
        for agent in drained {
            let request = self.new_request("cy");
            self.submit_command(Command::ChangeAgent {
                request,
                agent,
                change: AgentChange::Resume,
                reason: String::new(),
            });
        }
    }

    fn give_capacities_back(&mut self) {
        let set =
            self.applied_log.state.resources.by_name.iter().filter(|(_, resource)| resource.set.is_some());
        let names: Vec<String> = set.map(|(name, _)| name.clone()).collect();
        for resource in names {
            let request = self.new_request("cy");
            let reason = "as the plans say".to_owned();
            self.submit_command(Command::SetCapacity { request, resource, capacity: None, reason });
        }
    }

    /// Tells the cluster whether its data was restored from a copy, if it asks.
    fn confirm_data(&mut self) {
        if self.applied_log.state.reconciliation.unconfirmed.is_some() {
            let (request, restored) =
                (self.new_request("cy"), self.law_state.effects_before_restore.is_some());
            self.submit_command(Command::ConfirmData { request, restored, reason: "as it was".into() });
        }
    }

    fn has_settled(&self) -> bool {
        self.applied_log.state.active.is_empty() && self.all_are_answered() && self.unreported_total() == 0
    }

    fn unreported_total(&self) -> usize {
        (0..self.places.len()).map(|place| self.unreported_count(place)).sum()
    }

    fn all_are_answered(&self) -> bool {
        self.clients.iter().all(|client| client.answer.is_some())
    }

    fn restore_regions(&mut self) {
        let lost: Vec<String> = self.applied_log.state.lost.keys().cloned().collect();
        for region in lost {
            let request = self.new_request("cy");
            self.submit_command(Command::RestoreRegion { request, region, reason: "it is back".into() });
        }
        // A late declaration may have switched off the machines of a region.
        self.end_all_faults();
    }

    fn decide_all(&mut self) {
        self.give_capacities_back();
        self.restore_regions();
        self.confirm_data();
        let state = &self.applied_log.state;
        let runs: Vec<_> = state.active.iter().map(|id| state.runs[id].clone()).collect();
        for run in runs {
            if run.status == RunStatus::Paused && run.paused_by.is_none() {
                self.decide(&run.id, Decision::Resume);
            }
            // A wall clock that has jumped can delay a start by an hour.
            if run.queued && run.not_before_wall_ms > self.applied_log.state.stamp.wall_ms + 60_000 {
                self.decide(&run.id, Decision::Cancel { undo: false });
            }
            for index in 0..run.steps.len() {
                let name = scope::name(&run, &self.applied_log.state.plans, index);
                if let Some(choice) = self.settling_choice(&run, index, &name) {
                    self.decide(&run.id, Decision::Step { step: name, choice });
                }
            }
        }
    }

    fn settling_choice(&self, run: &Run, index: usize, name: &str) -> Option<Choice> {
        let (state, paused) = (&run.steps[index], run.status == RunStatus::Paused);
        let may_retry = self.now - self.schedule_phase_since < 60_000;
        match state.status {
            Status::InDoubt => Some(Choice::Resolve(self.resolution(&run.id, name, How::Truthfully))),
            Status::AwaitingApproval => {
                let ways = [Choice::Approve, Choice::Finish, Choice::Override];
                let round = (self.now / 3000) as usize;
                Some(ways[round % 3])
            }
            Status::Failed if paused && may_retry && state.attempts.is_empty() => Some(Choice::Retry),
            Status::Failed if paused && self.target.count(&run.id, name, false) == 0 => Some(Choice::Skip),
            Status::Failed if paused => Some(Choice::Resolve(Resolution::Succeeded)),
            Status::UndoFailed if run.undoing.contains(&index) && may_retry => Some(Choice::Retry),
            Status::UndoFailed if run.undoing.contains(&index) => Some(Choice::Skip),
            _ => None,
        }
    }

    fn decide(&mut self, run: &str, decision: Decision) {
        // Two people take turns, for approvals that need two.
        let operator = ["cy", "di"][(self.now / 9000) as usize % 2];
        let request = self.new_request(operator);
        let (run, reason) = (run.to_owned(), "by what the target says".to_owned());
        self.submit_command(Command::Decide { request, run, decision, reason, question: Default::default() });
    }
}

/// Whether a step of the run waits for something that is held or limited, or also for an agent.
fn waits_for_resource(run: &Run, for_agents: bool) -> bool {
    let held = ["it waits", "limits are reached", "as many items"];
    let agents = ["is live", "free slot"];
    let waits = |why: &str| {
        let is_mentioned = |words: &&str| why.contains(words);
        held.iter().any(&is_mentioned) || for_agents && agents.iter().any(is_mentioned)
    };
    run.steps.iter().any(|step| step.reason_text().as_deref().is_some_and(waits))
}

/// Whether a step of the run waits for a person, even if others continue.
fn waits_for_person(run: &Run) -> bool {
    let asks = |status| matches!(status, Status::InDoubt | Status::AwaitingApproval | Status::UndoFailed);
    run.needs_operator() || run.steps.iter().any(|step| asks(step.status))
}
