//! The parts of an event that programs read: its kind, step and fields.

use std::collections::BTreeMap;

use crate::log::event::Event;
use crate::log::outcome::Outcome;

impl Event {
    /// The kind of event, for programs.
    pub fn kind(&self) -> &'static str {
        self.into()
    }

    /// The step that the event is about; `None` for events of the whole run.
    pub fn step(&self) -> Option<&str> {
        match self {
            Event::RunStarted { .. }
            | Event::RunTakenOver { .. }
            | Event::RunPaused { .. }
            | Event::RunCorrected { .. }
            | Event::RunResumed { .. }
            | Event::RunCanceling { .. }
            | Event::RunFailing { .. }
            | Event::RunQueued { .. }
            | Event::LocksTaken { .. }
            | Event::TimeOver { .. }
            | Event::RegionLost { .. }
            | Event::RunUnstuck
            | Event::NoteAdded { .. }
            | Event::RegionRestored { .. }
            | Event::RegionSilent { .. }
            | Event::RegionHeard { .. }
            | Event::RegionIsolated { .. }
            | Event::RegionReturned { .. }
            | Event::FinallyBegan { .. }
            | Event::FinallyRefused { .. }
            | Event::RepetitionBegan { .. }
            | Event::DataMoved { .. }
            | Event::ServiceChanged { .. }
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
            | Event::FenceLapsed { step, .. }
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
            | Event::RunCorrected { operator, .. }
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
            Event::NoteAdded { author, text } => put(&[("author", author), ("text", text)]),
            Event::FinallyBegan { run } => put(&[("run", run)]),
            Event::ServiceChanged { service, region, active } => {
                put(&[("service", service), ("region", region), ("active", active)]);
            }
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
