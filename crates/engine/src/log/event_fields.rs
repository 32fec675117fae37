//! The parts of an event that programs read: its kind, step and fields.

use std::collections::BTreeMap;

use crate::log::event::Event;
use crate::log::outcome::Outcome;

impl Event {
    /// The kind of event, for programs.
    pub fn kind(&self) -> &'static str {
        match self {
            Event::RunStarted { .. } => "run_started",
            Event::RunTakenOver { .. } => "run_taken_over",
            Event::RunPaused { .. } => "run_paused",
            Event::RunResumed { .. } => "run_resumed",
            Event::RunCanceling { .. } => "run_canceling",
            Event::RunFailing { .. } => "run_failing",
            Event::RunEnded { .. } => "run_ended",
            Event::Evaluated { .. } => "evaluated",
            Event::StepSkipped { .. } => "step_skipped",
            Event::WaitBegan { .. } => "wait_began",
            Event::StepGranted { .. } => "step_granted",
            Event::StepBegun { .. } => "step_begun",
            Event::AttemptEnded { .. } => "attempt_ended",
            Event::AttemptWithdrawn { .. } => "attempt_withdrawn",
            Event::AttemptLapsed { .. } => "attempt_lapsed",
            Event::AttemptReturned { .. } => "attempt_returned",
            Event::AttemptGone { .. } => "attempt_gone",
            Event::StopAsked { .. } => "stop_asked",
            Event::ProbeAsked { .. } => "probe_asked",
            Event::ProbeAnswered { .. } => "probe_answered",
            Event::LateReport { .. } => "late_report",
            Event::StepSucceeded { .. } => "step_succeeded",
            Event::StepFailed { .. } => "step_failed",
            Event::StepRetrying { .. } => "step_retrying",
            Event::StepInDoubt { .. } => "step_in_doubt",
            Event::StepDecided { .. } => "step_decided",
            Event::StepCanceled { .. } => "step_canceled",
            Event::StepHeldUp { .. } => "step_held_up",
            Event::RunQueued { .. } => "run_queued",
            Event::LocksTaken { .. } => "locks_taken",
            Event::TimeOver { .. } => "time_over",
            Event::Escalated { .. } => "escalated",
            Event::RegionLost { .. } => "region_lost",
            Event::PeopleAsked { .. } => "people_asked",
            Event::StepApproved { .. } => "step_approved",
            Event::PatienceEnded { .. } => "patience_ended",
            Event::StepFannedOut { .. } => "step_fanned_out",
            Event::ChildBegan { .. } => "child_began",
            Event::UnwindingBegan { .. } => "unwinding_began",
            Event::BranchUnwinding { .. } => "branch_unwinding",
            Event::RepetitionBegan { .. } => "repetition_began",
            Event::UndoBegan { .. } => "undo_began",
            Event::StepUndone { .. } => "step_undone",
            Event::UndoFailed { .. } => "undo_failed",
            Event::RunStuck { .. } => "run_stuck",
            Event::RunUnstuck => "run_unstuck",
            Event::AttemptLost { .. } => "attempt_lost",
            Event::RegionRestored { .. } => "region_restored",
            Event::CapacitySet { .. } => "capacity_set",
            Event::EpochBegan { .. } => "epoch_began",
            Event::EvidenceHeard { .. } => "evidence_heard",
            Event::AttemptAdopted { .. } => "attempt_adopted",
            Event::RegionSilent { .. } => "region_silent",
            Event::RegionHeard { .. } => "region_heard",
            Event::RegionIsolated { .. } => "region_isolated",
            Event::RegionReturned { .. } => "region_returned",
            Event::FinallyBegan { .. } => "finally_began",
            Event::FinallyRefused { .. } => "finally_refused",
            Event::DataMoved { .. } => "data_moved",
            Event::ObjectiveMissed { .. } => "objective_missed",
            Event::ObjectiveAtRisk { .. } => "objective_at_risk",
            Event::QuestionWithdrawn { .. } => "question_withdrawn",
            Event::StepReady { .. } => "step_ready",
        }
    }

    /// The step that the event is about; `None` for events of the whole run.
    pub fn step(&self) -> Option<&str> {
        match self {
            Event::RunStarted { .. }
            | Event::RunTakenOver { .. }
            | Event::RunPaused { .. }
            | Event::RunResumed { .. }
            | Event::RunCanceling { .. }
            | Event::RunFailing { .. }
            | Event::RunQueued { .. }
            | Event::LocksTaken { .. }
            | Event::TimeOver { .. }
            | Event::RegionLost { .. }
            | Event::RunUnstuck
            | Event::RegionRestored { .. }
            | Event::RegionSilent { .. }
            | Event::RegionHeard { .. }
            | Event::RegionIsolated { .. }
            | Event::RegionReturned { .. }
            | Event::FinallyBegan { .. }
            | Event::FinallyRefused { .. }
            | Event::RepetitionBegan { .. }
            | Event::DataMoved { .. }
            | Event::ObjectiveMissed { .. }
            | Event::ObjectiveAtRisk { .. }
            | Event::CapacitySet { .. }
            | Event::EpochBegan { .. }
            | Event::RunEnded { .. } => None,
            Event::UnwindingBegan { step, .. } | Event::Escalated { step, .. } => step.as_deref(),
            Event::Evaluated { step, .. }
            | Event::StepSkipped { step, .. }
            | Event::WaitBegan { step, .. }
            | Event::StepGranted { step, .. }
            | Event::StepBegun { step, .. }
            | Event::AttemptEnded { step, .. }
            | Event::AttemptWithdrawn { step, .. }
            | Event::AttemptLapsed { step, .. }
            | Event::AttemptReturned { step, .. }
            | Event::AttemptGone { step, .. }
            | Event::StopAsked { step, .. }
            | Event::ProbeAsked { step, .. }
            | Event::ProbeAnswered { step, .. }
            | Event::LateReport { step, .. }
            | Event::StepSucceeded { step, .. }
            | Event::StepFailed { step, .. }
            | Event::StepRetrying { step, .. }
            | Event::StepInDoubt { step, .. }
            | Event::StepDecided { step, .. }
            | Event::StepHeldUp { step, .. }
            | Event::PeopleAsked { step, .. }
            | Event::QuestionWithdrawn { step, .. }
            | Event::StepReady { step, .. }
            | Event::StepApproved { step, .. }
            | Event::PatienceEnded { step, .. }
            | Event::StepFannedOut { step, .. }
            | Event::ChildBegan { step, .. }
            | Event::BranchUnwinding { step }
            | Event::UndoBegan { step }
            | Event::StepUndone { step, .. }
            | Event::UndoFailed { step, .. }
            | Event::RunStuck { step }
            | Event::AttemptLost { step, .. }
            | Event::EvidenceHeard { step, .. }
            | Event::AttemptAdopted { step, .. }
            | Event::StepCanceled { step } => Some(step),
        }
    }

    /// Whether something happened while the run continued without it, so that a person must look.
    pub fn is_alarm(&self) -> bool {
        match self {
            Event::LateReport { outcome, .. } => {
                matches!(outcome, Some(Outcome::Succeeded | Outcome::Failed))
            }
            Event::EvidenceHeard { .. } | Event::FinallyRefused { .. } => true,
            _ => false,
        }
    }

    /// The fields for programs, by name.
    pub fn fields(&self) -> BTreeMap<&'static str, String> {
        let mut fields = BTreeMap::new();
        let mut put = |named: &[(&'static str, &dyn ToString)]| {
            fields.extend(named.iter().map(|(name, value)| (*name, value.to_string())));
        };
        match self {
            Event::RunTakenOver { node, term } => put(&[("node", node), ("term", term)]),
            Event::StepGranted { attempt, token, agent, region, direction, .. } => {
                put(&[("attempt", attempt), ("token", token), ("agent", agent), ("region", region)]);
                put(&[("direction", &direction.word())]);
            }
            Event::StepBegun { attempt, token, agent, .. }
            | Event::ProbeAsked { attempt, token, agent, .. }
            | Event::AttemptAdopted { attempt, token, agent, .. } => {
                put(&[("attempt", attempt), ("token", token), ("agent", agent)]);
            }
            Event::AttemptEnded { attempt, outcome, exit_code, .. } => {
                put(&[("attempt", attempt), ("outcome", &outcome.word())]);
                if let Some(code) = exit_code {
                    put(&[("exit_code", code)]);
                }
            }
            Event::AttemptWithdrawn { attempt, .. }
            | Event::ProbeAnswered { attempt, .. }
            | Event::StepInDoubt { attempt, .. }
            | Event::StepRetrying { attempt, .. } => put(&[("attempt", attempt)]),
            Event::StepReady { lasts_ms, .. } => put(&[("lasts_ms", lasts_ms)]),
            Event::AttemptLapsed { attempt, agent, .. }
            | Event::AttemptReturned { attempt, agent, .. }
            | Event::AttemptGone { attempt, agent, .. }
            | Event::AttemptLost { attempt, agent, .. }
            | Event::StopAsked { attempt, agent, .. }
            | Event::LateReport { attempt, agent, .. } => put(&[("attempt", attempt), ("agent", agent)]),
            Event::RunStarted { operator, .. }
            | Event::RunResumed { operator, .. }
            | Event::RunCanceling { operator, .. }
            | Event::CapacitySet { operator, .. }
            | Event::Escalated { operator, .. } => put(&[("operator", operator)]),
            Event::StepDecided { operator, roles, reason, choice, .. } => {
                put(&[("operator", operator), ("roles", &roles.join(",")), ("reason", reason)]);
                put(&[("choice", &choice.word())]);
            }
            Event::StepApproved { operator, roles, reason, .. } => {
                put(&[("operator", operator), ("roles", &roles.join(",")), ("reason", reason)]);
            }
            Event::RegionLost { region, operator, reason, .. }
            | Event::RegionRestored { region, operator, reason } => {
                put(&[("region", region), ("operator", operator), ("reason", reason)]);
            }
            Event::RegionSilent { region, .. }
            | Event::RegionHeard { region }
            | Event::RegionIsolated { region, .. }
            | Event::RegionReturned { region } => put(&[("region", region)]),
            Event::FinallyBegan { run } => put(&[("run", run)]),
            Event::DataMoved { data, from, to, loss_ms, objective_ms } => {
                put(&[("data", data), ("from", from), ("to", to)]);
                if let Some(ms) = loss_ms {
                    put(&[("loss_ms", ms)]);
                }
                if let Some(ms) = objective_ms {
                    put(&[("objective_ms", ms)]);
                }
            }
            Event::ObjectiveMissed { objective_ms } => put(&[("objective_ms", objective_ms)]),
            Event::ObjectiveAtRisk { objective_ms, expected_ms } => {
                put(&[("objective_ms", objective_ms), ("expected_ms", expected_ms)]);
            }
            Event::ChildBegan { plan, version, .. } => put(&[("plan", plan), ("version", version)]),
            Event::EpochBegan { epoch, .. } => put(&[("epoch", epoch)]),
            Event::EvidenceHeard { agent, token, .. } => put(&[("agent", agent), ("token", token)]),
            Event::RunEnded { status, .. } => put(&[("status", &status.word())]),
            _ => {}
        }
        fields
    }
}
