//! Moves services, and answers the questions that their moves share.

use baton_api as api;
use futures::{StreamExt as _, stream};

use crate::view::{DecisionResult, Mode, Move, MoveList, MoveQuestion};
use crate::{Client, DecisionKind, Error, Origin, convert};

/// How many answers are under way at once.
const MAX_ANSWERS: usize = 64;

/// Which services move, and where.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MoveOptions {
    /// Without names, all services that `from` or `home` selects.
    pub services: Vec<String>,
    /// The region that they leave, or the regions of a site with commas between them.
    pub from: Option<String>,
    /// By default, the first region of each service that can take over.
    pub to: Option<String>,
    /// Move them back to the `active` of their files.
    pub home: bool,
    /// By default, a move is graceful unless its old side is down or silent.
    pub mode: Option<Mode>,
    /// Change nothing, and add forecasts.
    pub dry_run: bool,
    /// Make `to` the primary of one managed service, whatever that loses.
    pub accept_loss: bool,
}

impl Client {
    /// Starts a run for each service that must move. A service that cannot is `refused` in the list.
    ///
    /// # Errors
    /// [`Error::NotFound`] for a service or a region; else as for every write.
    pub async fn move_services(&self, options: &MoveOptions, origin: &Origin) -> Result<MoveList, Error> {
        let MoveOptions { services, from, to, home, mode, dry_run, accept_loss } = options.clone();
        if from.iter().chain(&to).any(|region| region.trim().is_empty()) {
            return Err(Error::Usage("the name of a region is empty; nothing was moved".into()));
        }
        if accept_loss {
            let ([name], Some(to), None, None, false) = (&services[..], to, from, mode, home) else {
                let usage = "a loss is accepted for one service and the region that takes over, and takes no other option than a dry run";
                return Err(Error::Usage(format!("{usage}; nothing was moved")));
            };
            let wish = if dry_run { "preview_loss" } else { "accept_loss" };
            let answer = self.steer_service(name, wish, &to, "", origin).await?;
            return Ok(convert::view(answer.moves.unwrap_or_default()));
        }
        let [from, to, mode] = [from, to, mode.map(|mode| mode.to_string())].map(Option::unwrap_or_default);
        let (request_id, operator) = (origin.request_id.clone(), origin.operator.clone());
        let request =
            api::MoveServicesRequest { request_id, operator, services, from, to, home, mode, dry_run };
        let answer = match dry_run {
            true => self.with_whole_deadline().ask(None, request, rpc!(move_services)).await,
            false => self.ask(Some(&origin.request_id), request, rpc!(move_services)).await,
        };
        answer.map(convert::view)
    }

    /// The moves of these runs. Without any: the moves under way, and those out of lost regions.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_moves(&self, runs: Vec<String>, stale: bool) -> Result<MoveList, Error> {
        self.ask(None, api::ListMovesRequest { runs, stale }, rpc!(list_moves)).await.map(convert::view)
    }

    /// Gives one answer to a group of [`MoveList::shared_questions`]. Returns the result for each run, in order.
    pub async fn answer_all(
        &self,
        group: &[(&Move, &MoveQuestion)],
        decision: DecisionKind,
        reason: &str,
        origin: &Origin,
    ) -> Vec<Result<DecisionResult, Error>> {
        let answers = Vec::from_iter(
            group.iter().map(|(one, asked)| self.answer_one(one, asked, decision, reason, origin)),
        );
        stream::iter(answers).buffered(MAX_ANSWERS).collect().await
    }

    async fn answer_one(
        &self,
        one: &Move,
        asked: &MoveQuestion,
        decision: DecisionKind,
        reason: &str,
        origin: &Origin,
    ) -> Result<DecisionResult, Error> {
        let (run, step) = (one.run.as_deref().unwrap_or_default(), asked.step.as_deref());
        if !asked.decisions.contains(&decision) {
            return Err(Error::Refused(format!(
                "the question of {run} takes no shared `{decision}`; see `baton run show {run}`"
            )));
        }
        let origin = Origin {
            request_id: format!("{}.{run}.{}", origin.request_id, asked.question.unwrap_or(0)),
            ..origin.clone()
        };
        self.send_decision(decision, run, step, asked.question, reason, &origin).await
    }
}
