//! Leader drills.

use std::thread;
use std::time::Duration;

use baton_api::{
    self as api, DrillMarksRequest, DrillTermsRequest, TakeLeaderAwayRequest, TakeLeaderAwayResponse,
    TransferLeaderRequest,
};
use baton_engine::command::{Command, LeaderDrill};
use baton_plan::since;
use tonic::Status;

use super::{Handled, OperatorService, without_roles};
use crate::drill::terms::DrillFault;
use crate::drill::{fault, marks};

/// The delay before the fault, so that the response can be sent first.
const FAULT_DELAY: Duration = Duration::from_millis(20);
/// A frozen leader sleeps for this many maximum election timeouts, so that another one leads when it wakes.
const FREEZE_ELECTION_TIMEOUTS: u32 = 10;

impl OperatorService {
    pub(super) async fn handle_get_drill_terms(
        &self,
        request: DrillTermsRequest,
    ) -> Handled<api::DrillTerms> {
        self.require_leader()?;
        let how = DrillFault::parse(&request.how).map_err(Status::invalid_argument)?;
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
        let terms = self.handle_get_drill_terms(DrillTermsRequest { how: how.clone(), despite_runs }).await?;
        if !terms.hindrances.is_empty() {
            return Err(Status::aborted(terms.hindrances.join("\n")));
        }
        tracing::warn!(how, "a drill removes this coordinator as the leader");
        match DrillFault::parse(&how).map_err(Status::invalid_argument)? {
            DrillFault::Transfer => {
                self.handle_transfer_leader(TransferLeaderRequest { from, to: None }).await?;
            }
            DrillFault::Freeze => {
                let pause = FREEZE_ELECTION_TIMEOUTS * Duration::from_millis(self.config.election_ms.1);
                inject_after_response(move || {
                    if let Err(error) = fault::freeze(pause) {
                        tracing::error!(%error, "this coordinator could not be frozen");
                    }
                });
            }
            DrillFault::Kill => inject_after_response(|| fault::kill()),
        }
        Ok(TakeLeaderAwayResponse {})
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

fn inject_after_response(fault: impl FnOnce() + Send + 'static) {
    thread::spawn(move || {
        thread::sleep(FAULT_DELAY);
        fault();
    });
}
