//! The causes for which a run calls a person, whatever else it does meanwhile.
//!
//! Stored in the snapshot since cluster version 5: append only.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;
use serde::{Deserialize, Serialize};

use crate::log::{Event, RunStatus};
use crate::run::state::Run;
use crate::run::step::Status;

/// A cause for which a run calls a person. The items of a fan-out share theirs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Call {
    /// The event of this number has paused the run.
    Pause(u64),
    /// The plan asks a question.
    Question(StepIndex),
    /// The guard asks a question.
    Objection(StepIndex),
    Doubt(StepIndex),
    FailedUndo(StepIndex),
    /// A step has waited too long for an agent, or waits for a confirmation of the data.
    Wait,
    /// A recovery has been unable to start a step, for none of the other causes.
    Stall,
    /// A move lacks a service that it needs.
    Needs,
}

impl Run {
    /// Whether a person must act, even if other steps continue.
    pub fn calls_person(&self) -> bool {
        !self.calls().is_empty()
    }

    pub(crate) fn calls(&self) -> BTreeSet<Call> {
        if self.status.has_ended() {
            return BTreeSet::new();
        }
        let of_step = |index: &StepIndex| {
            let state = &self.steps[*index];
            let step = state.origin.parent.unwrap_or(*index);
            // An isolation or a probe may settle these without a person.
            let (call, may_pass) = match state.status {
                Status::AwaitingApproval if state.is_objected_to() => {
                    (Call::Objection(step), self.expects_isolation)
                }
                Status::AwaitingApproval => (Call::Question(step), false),
                Status::InDoubt => (Call::Doubt(step), self.expects_isolation),
                Status::Probing => (Call::Doubt(step), true),
                Status::UndoFailed => (Call::FailedUndo(step), false),
                _ => return None,
            };
            (!may_pass || self.notified.contains(&call)).then_some(call)
        };
        let mut calls: BTreeSet<Call> = self.open.iter().chain(&self.undoing).filter_map(of_step).collect();
        if self.status == RunStatus::Paused {
            let pause = self.timeline.iter().rfind(|entry| matches!(entry.event, Event::RunPaused { .. }));
            calls.insert(Call::Pause(pause.map_or(0, |entry| entry.sequence)));
        } else if self.lacks_needs() {
            calls.insert(Call::Needs);
        } else if self.needs_data_confirmation() || self.is_overdue() && !self.expects_isolation {
            calls.insert(Call::Wait);
        }
        if calls.is_empty() && self.guard.stall().is_some_and(|stall| stall.is_overdue) {
            calls.insert(Call::Stall);
        }
        calls
    }
}
