//! Leader drills.

use std::time::Duration;

use baton_api::{
    self as api, DrillMarksRequest, DrillTermsRequest, TakeLeaderAwayRequest, TakeLeaderAwayResponse,
    TransferLeaderRequest,
};
use baton_engine::command::{Command, Disturbances, LeaderDrill, LeaderFault};
use baton_plan::since;
use tonic::Status;

use super::{Handled, OperatorService, without_roles};
use crate::drill::{fault, marks};
use crate::tasks::spawn;

/// The delay before the fault, so that the response can be sent first.
const FAULT_DELAY: Duration = Duration::from_millis(20);

impl OperatorService {
    pub(super) async fn handle_get_drill_terms(
        &self,
        request: DrillTermsRequest,
    ) -> Handled<api::DrillTerms> {
        self.require_leader()?;
        let how = parse_fault(&request.how)?;
        self.linearize().await?;
        Ok(self.cluster.drill_terms(how, request.despite_runs).await)
    }

    pub(super) async fn handle_take_leader_away(
        &self,
        request: TakeLeaderAwayRequest,
    ) -> Handled<TakeLeaderAwayResponse> {
        let TakeLeaderAwayRequest { from, how, despite_runs } = request;
        self.require_leader()?;
        // A repeated request: its first answer was lost, and another leader has taken over.
        if from != self.config.id {
            return Ok(TakeLeaderAwayResponse {});
        }
        let how = parse_fault(&how)?;
        self.linearize().await?;
        self.cluster.check_drill_terms(how, despite_runs).await.map_err(Status::aborted)?;
        if how == LeaderFault::Transfer {
            self.handle_transfer_leader(TransferLeaderRequest { from, to: None }).await?;
        } else {
            let (config, cluster) = (self.config.clone(), self.cluster.clone());
            spawn(async move {
                tokio::time::sleep(FAULT_DELAY).await;
                if let Err(error) = fault::inject(&config, &cluster, how).await {
                    tracing::error!(error, "the drill could not remove this coordinator");
                }
            });
        }
        Ok(TakeLeaderAwayResponse {})
    }

    pub(super) fn disturbances(&self, request: &api::StartRunRequest) -> Result<Disturbances, Status> {
        let mut disturbances = Disturbances::default();
        if !request.shuffle.is_empty() {
            disturbances.shuffle = Some(request.shuffle.parse().map_err(Status::invalid_argument)?);
        }
        if !request.lose_leader.is_empty() {
            disturbances.leader_loss = Some((request.lose_leader.clone(), parse_fault(&request.how)?));
        }
        if !disturbances.is_empty() {
            let refusal = "this drill needs cluster version 4: run `baton cluster upgrade finalize`";
            self.require_version(since::DISTURBANCES, refusal)?;
        }
        Ok(disturbances)
    }

    pub(super) async fn handle_record_leader_drill(
        &self,
        request: api::RecordLeaderDrillRequest,
    ) -> Handled<api::RecordLeaderDrillResponse> {
        let refusal = "verdicts of leader drills are kept from cluster version 4 on: run `baton cluster upgrade finalize`";
        self.require_version(since::FOUNDED_VERDICTS, refusal)?;
        let api::RecordLeaderDrillRequest { request_id, operator, run, result } = request;
        let api::LeaderDrillView { passed, reason, gap_ms } = result.unwrap_or_default();
        let (request, result) = (without_roles(request_id, operator), LeaderDrill { passed, reason, gap_ms });
        self.commit(Command::RecordLeaderDrill { request, run, result }).await?;
        Ok(api::RecordLeaderDrillResponse {})
    }

    pub(super) async fn handle_get_drill_marks(
        &self,
        request: DrillMarksRequest,
    ) -> Handled<api::DrillMarks> {
        let leader_term = self.require_leader()?;
        self.revision(false).await?;
        let live = self.cluster.read(|state| {
            let live = state.agents.by_name.iter().filter(|(_, agent)| agent.live);
            live.map(|(name, _)| name.clone()).collect()
        });
        Ok(marks::find(&leader_term.questions, request, live).await)
    }
}

fn parse_fault(word: &str) -> Result<LeaderFault, Status> {
    let known = "transfer, freeze, kill or partition";
    word.parse()
        .map_err(|_| Status::invalid_argument(format!("`{word}` is no way to remove a leader: use {known}")))
}
