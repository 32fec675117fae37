//! A run as the move of a service.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Event, MoveResult, RunStatus, ServiceMove, chain};
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::view::calls::Call;
use crate::services::moves::{MoveState, Wait};
use crate::triggers::shared_questions::{Topic, TopicKind};

impl Run {
    /// Its move, if its plan is the `move` or `join` of a service.
    pub fn as_move(&self) -> Option<ServiceMove> {
        let MoveState { service, from, to, .. } = self.services.moving()?.clone();
        Some(ServiceMove {
            service,
            plan: self.plan.clone(),
            from,
            to,
            mode: self.mode,
            result: MoveResult::Run(self.id.clone()),
        })
    }

    /// Its status as a move. The undo of a move that had ended halfway is the move back.
    pub fn move_status(&self) -> RunStatus {
        let is_reversed = self.services.moving().is_some_and(|moving| moving.reversed.is_some());
        if is_reversed && self.status == RunStatus::Undone { RunStatus::Succeeded } else { self.status }
    }

    /// Whether it is a trigger's question, and nobody has agreed to it.
    pub(crate) fn is_offer(&self) -> bool {
        let was_decided = || {
            self.timeline
                .iter()
                .any(|entry| matches!(entry.event, Event::RunResumed { .. } | Event::RunQueued { .. }))
        };
        self.queued && self.status == RunStatus::Paused && self.trigger().is_some() && !was_decided()
    }

    /// Whether it asks to begin without a service that it needs.
    pub(crate) fn lacks_needs(&self) -> bool {
        self.services.wait().is_some_and(Wait::needs_person)
    }

    /// The topic of a call, if the run is a move.
    pub(crate) fn topic(&self, plans: &Plans, call: Call) -> Option<Topic> {
        let cause = self.services.moving()?.cause.clone();
        let (kind, step) = match call {
            Call::Pause(_) if self.is_offer() => (TopicKind::Offer, None),
            Call::Pause(_) => (TopicKind::Pause, self.paused_by),
            Call::Needs => (TopicKind::Needs, None),
            Call::Question(index) => self.topic_of_question(plans, index),
            Call::Objection(index) => (TopicKind::Objection, Some(index)),
            Call::Doubt(index) => (TopicKind::Doubt, Some(index)),
            Call::FailedUndo(index) => (TopicKind::FailedUndo, Some(index)),
            Call::Wait | Call::Stall => (TopicKind::Wait, None),
        };
        Some(Topic {
            cause,
            kind,
            step: step.map(|index| scope::name(self, plans, index)).unwrap_or_default(),
        })
    }

    fn topic_of_question(&self, plans: &Plans, index: StepIndex) -> (TopicKind, Option<StepIndex>) {
        match scope::work(self, plans, index).action {
            Action::Gate(_) => (TopicKind::Gate, Some(index)),
            Action::Manual(_)
                if scope::step(self, plans, index).activity_changes().any(|change| !change.activates) =>
            {
                (TopicKind::Fence, None)
            }
            _ => (TopicKind::Prompt(chain::json_digest(&self.steps[index].reason_text())), Some(index)),
        }
    }
}
