//! Moves of services.

use schemars::JsonSchema;
use serde::Serialize;

use super::{DataLoss, Mode, MoveStatus};
use crate::DecisionKind;

/// Moves of services, by tier.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct MoveList {
    /// The moves.
    pub moves: Vec<Move>,
    /// The regions of services that are silent or lost.
    pub lost_regions: Vec<String>,
    /// The runs with which triggers ask whether to leave these regions. Moving the services answers them.
    pub offers: Vec<String>,
    /// The log index of this state.
    pub revision: u64,
    /// In the answer to a request: the services that will run in another region than one that they need.
    pub warnings: Vec<String>,
}

/// One move of one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Move {
    /// The service.
    pub service: String,
    /// 1 for a service without `needs`, and otherwise one more than its highest need.
    pub tier: u32,
    /// The plan that makes the move.
    pub plan: Option<String>,
    /// The region that it leaves.
    pub from: Option<String>,
    /// The region that it enters.
    pub to: Option<String>,
    /// The mode of its run.
    #[schemars(with = "Option<Mode>")]
    pub mode: Option<String>,
    /// `failed` includes a run that was canceled or undone.
    #[schemars(with = "MoveStatus")]
    pub status: String,
    /// Its run.
    pub run: Option<String>,
    /// Why it has this status. For a planned move, a warning.
    pub reason: Option<String>,
    /// How many steps its run has.
    pub steps: u32,
    /// How many of them are done.
    pub steps_done: u32,
    /// In a dry run: its median time, without the wait for its needs.
    pub forecast_ms: Option<u64>,
    /// The loss that its run has recorded, or else the one that its copies would have now.
    pub loss: Vec<DataLoss>,
    /// Its open questions.
    pub questions: Vec<MoveQuestion>,
}

/// A question of a move.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct MoveQuestion {
    /// Questions with the same topic have one cause.
    pub topic: String,
    /// Its step, unless it is about the whole run.
    pub step: Option<String>,
    /// The number of the step's question.
    pub question: Option<u64>,
    /// The question for people.
    pub text: String,
    /// The answers that can be given for the whole topic. Without any, each run needs its own decision.
    pub decisions: Vec<DecisionKind>,
    /// Whether it asks to turn the old side off.
    pub fence: bool,
}

impl Move {
    /// Its status.
    pub fn status(&self) -> MoveStatus {
        MoveStatus::from_name(&self.status)
    }

    /// Whether the service is at its destination, and the move has finished.
    pub fn is_done(&self) -> bool {
        matches!(self.status(), MoveStatus::Succeeded | MoveStatus::InPlace)
    }

    /// Whether it has a run that has not ended.
    pub fn is_under_way(&self) -> bool {
        matches!(self.status(), MoveStatus::Waiting | MoveStatus::Moving | MoveStatus::NeedsPerson)
    }
}

impl MoveList {
    /// The open questions by topic, each with its move.
    pub fn shared_questions(&self) -> Vec<Vec<(&Move, &MoveQuestion)>> {
        let mut groups: Vec<Vec<(&Move, &MoveQuestion)>> = Vec::new();
        for one in &self.moves {
            for question in &one.questions {
                let is_alike = |other: &MoveQuestion| {
                    other.topic == question.topic && other.decisions == question.decisions
                };
                match groups.iter_mut().find(|group| is_alike(group[0].1)) {
                    Some(group) => group.push((one, question)),
                    None => groups.push(vec![(one, question)]),
                }
            }
        }
        groups
    }
}
