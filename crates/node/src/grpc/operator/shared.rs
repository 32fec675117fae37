//! Regions, locks and resources, which runs share.

use baton_api::{
    ChangeAgentRequest, ChangeAgentResponse, ListLocksRequest, ListLocksResponse, ListRegionsRequest,
    ListRegionsResponse, ListResourcesRequest, ListResourcesResponse, RegionRequest, RegionResponse,
    SetCapacityRequest, SetCapacityResponse,
};
use baton_engine::Command;
use baton_engine::command::{AgentChange, Request as By};
use baton_plan::since;
use tonic::Status;

use super::{Handled, OperatorService};
use crate::clock::wall_ms;
use crate::grpc::view;

impl OperatorService {
    pub(super) async fn handle_declare_lost(&self, request: RegionRequest) -> Handled<RegionResponse> {
        if request.reason.trim().is_empty() {
            let text = "declaring a region lost needs a reason, which is recorded in every affected run";
            return Err(Status::invalid_argument(text));
        }
        let RegionRequest { request_id, region, reason, operator, roles } = request;
        let request = By { id: request_id, operator, roles };
        let revision = self.commit(Command::DeclareLost { request, region, reason }).await?;
        Ok(RegionResponse { revision })
    }

    pub(super) async fn handle_restore_region(&self, request: RegionRequest) -> Handled<RegionResponse> {
        let RegionRequest { request_id, region, reason, operator, roles } = request;
        let request = By { id: request_id, operator, roles };
        let revision = self.commit(Command::RestoreRegion { request, region, reason }).await?;
        Ok(RegionResponse { revision })
    }

    pub(super) async fn handle_list_regions(
        &self,
        request: ListRegionsRequest,
    ) -> Handled<ListRegionsResponse> {
        let members: Vec<_> =
            self.cluster.members().into_iter().map(|(id, member)| (id, member.region)).collect();
        let leader = self.cluster.leader_id();
        let revision = self.revision(request.stale).await?;
        let mut regions = self.cluster.read(|state| view::regions(state, &members, leader));
        if request.stale && !self.cluster.has_majority() {
            view::mark_silent_regions(&mut regions, &self.cluster.contact_reports(), wall_ms());
        }
        Ok(ListRegionsResponse { regions, revision })
    }

    pub(super) async fn handle_list_locks(&self, request: ListLocksRequest) -> Handled<ListLocksResponse> {
        let revision = self.revision(request.stale).await?;
        let locks = self.cluster.read(|state| view::locks(state, self.now_ms(state)));
        Ok(ListLocksResponse { locks, revision })
    }

    pub(super) async fn handle_list_resources(
        &self,
        request: ListResourcesRequest,
    ) -> Handled<ListResourcesResponse> {
        let revision = self.revision(request.stale).await?;
        Ok(ListResourcesResponse { resources: self.cluster.read(view::resources), revision })
    }

    pub(super) async fn handle_set_capacity(
        &self,
        request: SetCapacityRequest,
    ) -> Handled<SetCapacityResponse> {
        let SetCapacityRequest { request_id, resource, capacity, reason, operator, roles } = request;
        let request = By { id: request_id, operator, roles };
        let command = Command::SetCapacity { request, resource, capacity, reason };
        Ok(SetCapacityResponse { revision: self.commit(command).await? })
    }

    pub(super) async fn handle_change_agent(
        &self,
        request: ChangeAgentRequest,
    ) -> Handled<ChangeAgentResponse> {
        let ChangeAgentRequest { request_id, agent, change, reason, operator, roles } = request;
        let change = agent_change(&change)?;
        let refusal =
            "draining and removing agents needs cluster version 3; run `baton cluster upgrade finalize`";
        self.require_version(since::DRAINING, refusal)?;
        let request = By { id: request_id, operator, roles };
        let revision = self.commit(Command::ChangeAgent { request, agent, change, reason }).await?;
        Ok(ChangeAgentResponse { revision })
    }
}

fn agent_change(word: &str) -> Result<AgentChange, Status> {
    match word {
        "drain" => Ok(AgentChange::Drain),
        "resume" => Ok(AgentChange::Resume),
        "remove" => Ok(AgentChange::Remove),
        other => Err(Status::invalid_argument(format!(
            "`{other}` is not a valid change; write `drain`, `resume` or `remove`"
        ))),
    }
}
