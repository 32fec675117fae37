//! The service for people and programs. Reads are linearizable unless the request allows stale data.
//!
//! This file has the service and what all requests share. Each module below handles the requests about one subject.

mod access;
mod automations;
mod decisions;
mod drills;
mod list_runs;
mod logins;
mod members;
mod output;
mod plans;
mod readiness;
mod runs;
mod shared;
mod upgrade;

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_api as api;
use baton_api::operator_server::Operator;
use baton_engine::command::{AdminAction, Request as By};
use baton_engine::retention::DAY_MS;
use baton_engine::{Answer, Batch, Command, State};
use baton_identity::accept::Caller;
use baton_identity::credentials::Credentials;
use baton_storage::sabotage::{self, Bug};
use tonic::{Request, Response, Status};

pub(crate) use self::logins::Logins;
use crate::access::claims::{self, Claims};
use crate::access::refusals::Refusals;
use crate::config::Config;
use crate::grpc::catalogue::TemplateCatalogue;
use crate::grpc::{convert, view};
use crate::leader::term::{CurrentTerm, LeaderTerm};
use crate::raft::Cluster;
use crate::tasks::spawn;

/// The `Operator` service of one coordinator.
pub(crate) struct OperatorService {
    pub(crate) config: Arc<Config>,
    pub(crate) cluster: Cluster,
    pub(crate) leader_term: CurrentTerm,
    /// In a cluster with certificates.
    pub(crate) credentials: Option<Credentials>,
    pub(crate) logins: Logins,
    pub(crate) refusals: Arc<Refusals>,
}

impl OperatorService {
    /// The current term, if this coordinator leads.
    fn require_leader(&self) -> Result<Arc<LeaderTerm>, Status> {
        self.leader_term.borrow().clone().ok_or_else(|| convert::not_leader(&self.cluster))
    }

    async fn propose(&self, command: Command) -> Result<(u64, Answer), Status> {
        let leader_term = self.require_leader()?;
        if sabotage::planted(Bug::AckBeforeCommit) {
            return self.answer_early(&leader_term, command);
        }
        let _reserved = leader_term.room.reserve(&self.cluster, &command).await.map_err(convert::rejected)?;
        leader_term.proposer.propose(command).await.map_err(|error| convert::status(error, &self.cluster))
    }

    /// Proposes a command whose answer does not matter, and returns the index of its entry.
    async fn commit(&self, command: Command) -> Result<u64, Status> {
        Ok(self.propose(command).await?.0)
    }

    /// Answers before any other coordinator has the entry: a planted bug.
    fn answer_early(&self, leader_term: &LeaderTerm, command: Command) -> Result<(u64, Answer), Status> {
        let (mut state, index) =
            self.cluster.read(|state| (state.clone(), self.cluster.machine().revision() + 1));
        let (stamp, term) = (leader_term.clock.now(), leader_term.number);
        let batch = Batch { stamp, term, commands: vec![command.clone()] };
        let replies = state.apply(index, &batch);
        let proposer = leader_term.proposer.clone();
        spawn(async move { _ = proposer.propose(command).await });
        match replies.into_iter().next() {
            Some(Ok(answer)) => Ok((index, answer)),
            Some(Err(rejection)) => Err(convert::rejected(rejection)),
            None => Err(Status::internal("the engine answered nothing")),
        }
    }

    /// Makes the following reads linearizable (P4), unless they may be `stale`. Returns an index that the state includes.
    async fn revision(&self, stale: bool) -> Result<u64, Status> {
        if !stale && !sabotage::planted(Bug::StaleRead) {
            self.linearize().await?;
        }
        Ok(self.cluster.machine().revision())
    }

    async fn linearize(&self) -> Result<u64, Status> {
        self.cluster.linearize().await.map_err(|error| convert::read_status(error, &self.cluster))
    }

    /// The current term, if this coordinator leads and a quorum confirms that.
    async fn confirm_leader(&self) -> Result<Arc<LeaderTerm>, Status> {
        let leader_term = self.require_leader()?;
        self.linearize().await?;
        Ok(leader_term)
    }

    /// Refuses with this text what older members cannot read. Only a leader refuses, because any other member may not
    /// have applied the newest version yet.
    fn require_version(&self, version: u32, refusal: &str) -> Result<(), Status> {
        let leader_term = self.require_leader();
        if self.cluster.version() < version { leader_term.and(Err(Status::aborted(refusal))) } else { Ok(()) }
    }

    /// Puts the caller's proven name into the request.
    fn name_caller<T: Claims>(&self, request: Request<T>, plan: Option<&str>) -> T {
        self.cluster.read(|state| claims::name_caller(request, &state.access.0, plan))
    }

    /// The plan whose roles apply to starting runs of this plan and deciding about them.
    fn plan_behind(&self, plan: &str) -> Option<String> {
        self.cluster.read(|state| state.automations.0.plan_behind(plan))
    }

    /// Refuses a caller without this role for the plan, or for all plans.
    fn require_role(&self, caller: &Caller, role: &'static str, plan: Option<&str>) -> Result<(), Status> {
        self.cluster.read(|state| claims::require_role(caller, &state.access.0, role, plan))
    }

    /// Records an action in the audit. The action is already done, so a failure is only logged.
    async fn audit(&self, operator: String, done: AdminAction) {
        match self.require_leader() {
            Ok(leader_term) => leader_term.audit(operator, done).await,
            Err(error) => tracing::warn!(?done, %error, "the action could not be recorded in the audit log"),
        }
    }

    /// Cluster time: from the leader's clock if this coordinator leads, else the newest stamp in the log.
    fn now_ms(&self, state: &State) -> u64 {
        self.clock_ms().max(state.stamp.time_ms)
    }

    /// The leader's clock, if this coordinator leads, and else 0.
    fn clock_ms(&self) -> u64 {
        let leader_term = self.leader_term.borrow();
        leader_term.as_ref().map_or(0, |leader_term| leader_term.clock.now().time_ms)
    }
}

fn unexpected(answer: &Answer) -> Status {
    Status::internal(format!("the engine answered {answer:?}; this is a bug in Baton"))
}

fn no_plan(name: &str) -> Status {
    Status::not_found(format!("there is no plan `{name}`; `baton plan list` shows them"))
}

/// The author of a request for which roles do not count.
fn without_roles(id: String, operator: String) -> By {
    By { id, operator, roles: Vec::new() }
}

/// The regions that have, or have had, a coordinator or an agent.
fn known_regions<'a>(state: &'a State, of_members: &'a BTreeSet<String>) -> BTreeSet<&'a str> {
    of_members.iter().map(String::as_str).chain(state.served()).collect()
}

fn format_regions(regions: &BTreeSet<&str>) -> String {
    Vec::from_iter(regions.iter().copied()).join(", ")
}

type Handled<T> = Result<T, Status>;
type RpcResult<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Operator for OperatorService {
    type WatchRunStream = runs::Views;
    type BackupStream = members::Parts;

    async fn register_plan(
        &self,
        request: Request<api::RegisterPlanRequest>,
    ) -> RpcResult<api::RegisterPlanResponse> {
        let caller = claims::caller_of(request.extensions());
        self.handle_register_plan(self.name_caller(request, None), &caller).await.map(Response::new)
    }

    async fn list_plans(&self, request: Request<api::ListPlansRequest>) -> RpcResult<api::ListPlansResponse> {
        self.handle_list_plans(request.into_inner()).await.map(Response::new)
    }

    async fn get_plan(&self, request: Request<api::GetPlanRequest>) -> RpcResult<api::GetPlanResponse> {
        self.handle_get_plan(request.into_inner()).await.map(Response::new)
    }

    async fn list_templates(
        &self,
        request: Request<api::ListTemplatesRequest>,
    ) -> RpcResult<api::ListTemplatesResponse> {
        let revision = self.revision(request.get_ref().stale).await?;
        let templates = self.cluster.read(TemplateCatalogue::of).all().iter().map(view::template).collect();
        Ok(Response::new(api::ListTemplatesResponse { templates, revision }))
    }

    async fn get_template(
        &self,
        request: Request<api::GetTemplateRequest>,
    ) -> RpcResult<api::GetTemplateResponse> {
        self.handle_get_template(request.into_inner()).await.map(Response::new)
    }

    async fn get_readiness(
        &self,
        request: Request<api::GetReadinessRequest>,
    ) -> RpcResult<api::ReadinessList> {
        let caller = claims::caller_of(request.extensions());
        self.handle_get_readiness(request.into_inner(), &caller).await.map(Response::new)
    }

    async fn register_automation(
        &self,
        request: Request<api::RegisterAutomationRequest>,
    ) -> RpcResult<api::RegisterAutomationResponse> {
        let caller = claims::caller_of(request.extensions());
        self.handle_register_automation(self.name_caller(request, None), &caller).await.map(Response::new)
    }

    async fn list_automations(
        &self,
        request: Request<api::ListAutomationsRequest>,
    ) -> RpcResult<api::ListAutomationsResponse> {
        self.handle_list_automations(request.into_inner()).await.map(Response::new)
    }

    async fn change_automation(
        &self,
        request: Request<api::ChangeAutomationRequest>,
    ) -> RpcResult<api::ChangeAutomationResponse> {
        let caller = claims::caller_of(request.extensions());
        self.handle_change_automation(self.name_caller(request, None), &caller).await.map(Response::new)
    }

    async fn switch_automation(
        &self,
        request: Request<api::SwitchAutomationRequest>,
    ) -> RpcResult<api::SwitchAutomationResponse> {
        self.handle_switch_automation(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn send_signal(
        &self,
        request: Request<api::SendSignalRequest>,
    ) -> RpcResult<api::SendSignalResponse> {
        let caller = claims::caller_of(request.extensions());
        let mut request = request.into_inner();
        if let Some(name) = claims::proven_name(&caller) {
            request.source = name;
        }
        self.scope_signal(&mut request, &caller);
        self.handle_send_signal(request, &caller).await.map(Response::new)
    }

    async fn test_trigger(
        &self,
        request: Request<api::TestTriggerRequest>,
    ) -> RpcResult<api::TestTriggerResponse> {
        self.handle_test_trigger(request.into_inner()).await.map(Response::new)
    }

    async fn start_run(&self, request: Request<api::StartRunRequest>) -> RpcResult<api::StartRunResponse> {
        let plan = self.plan_behind(&request.get_ref().plan);
        self.require_role(&claims::caller_of(request.extensions()), "operator", plan.as_deref())?;
        self.handle_start_run(self.name_caller(request, plan.as_deref())).await.map(Response::new)
    }

    async fn get_answering_regions(
        &self,
        request: Request<api::StartRunRequest>,
    ) -> RpcResult<api::AnsweringRegions> {
        let regions = self.handle_get_answering_regions(request.into_inner())?;
        Ok(Response::new(api::AnsweringRegions { regions }))
    }

    async fn list_runs(&self, request: Request<api::ListRunsRequest>) -> RpcResult<api::ListRunsResponse> {
        self.handle_list_runs(request.into_inner()).await.map(Response::new)
    }

    async fn get_run(&self, request: Request<api::GetRunRequest>) -> RpcResult<api::RunView> {
        self.handle_get_run(request.into_inner()).await.map(Response::new)
    }

    async fn watch_run(&self, request: Request<api::GetRunRequest>) -> RpcResult<Self::WatchRunStream> {
        self.handle_watch_run(request.into_inner().run).await.map(Response::new)
    }

    async fn get_events(&self, request: Request<api::GetEventsRequest>) -> RpcResult<api::GetEventsResponse> {
        self.handle_get_events(request.into_inner()).await.map(Response::new)
    }

    async fn get_output(&self, request: Request<api::GetOutputRequest>) -> RpcResult<api::GetOutputResponse> {
        self.handle_get_output(request.into_inner()).await.map(Response::new)
    }

    async fn decide(&self, request: Request<api::DecisionRequest>) -> RpcResult<api::DecisionResponse> {
        let request = self.authorize_decision(request)?;
        self.handle_decide(request).await.map(Response::new)
    }

    async fn declare_lost(&self, request: Request<api::RegionRequest>) -> RpcResult<api::RegionResponse> {
        self.handle_declare_lost(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn restore_region(&self, request: Request<api::RegionRequest>) -> RpcResult<api::RegionResponse> {
        self.handle_restore_region(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn list_regions(
        &self,
        request: Request<api::ListRegionsRequest>,
    ) -> RpcResult<api::ListRegionsResponse> {
        self.handle_list_regions(request.into_inner()).await.map(Response::new)
    }

    async fn list_locks(&self, request: Request<api::ListLocksRequest>) -> RpcResult<api::ListLocksResponse> {
        let revision = self.revision(request.get_ref().stale).await?;
        let locks = self.cluster.read(|state| view::locks(state, self.now_ms(state)));
        Ok(Response::new(api::ListLocksResponse { locks, revision }))
    }

    async fn list_resources(
        &self,
        request: Request<api::ListResourcesRequest>,
    ) -> RpcResult<api::ListResourcesResponse> {
        let revision = self.revision(request.get_ref().stale).await?;
        let resources = self.cluster.read(view::resources);
        Ok(Response::new(api::ListResourcesResponse { resources, revision }))
    }

    async fn set_capacity(
        &self,
        request: Request<api::SetCapacityRequest>,
    ) -> RpcResult<api::SetCapacityResponse> {
        self.handle_set_capacity(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn add_member(&self, request: Request<api::AddMemberRequest>) -> RpcResult<api::MemberChanged> {
        let (by, id) = (claims::requester_name(&request), request.get_ref().id);
        let changed = self.handle_add_member(request.into_inner()).await?;
        self.audit(by, AdminAction::AddMember(id)).await;
        Ok(Response::new(changed))
    }

    async fn promote_member(&self, request: Request<api::MemberRequest>) -> RpcResult<api::MemberChanged> {
        let (by, id) = (claims::requester_name(&request), request.get_ref().id);
        let changed = self.handle_promote_member(id).await?;
        self.audit(by, AdminAction::PromoteMember(id)).await;
        Ok(Response::new(changed))
    }

    async fn remove_member(&self, request: Request<api::MemberRequest>) -> RpcResult<api::MemberChanged> {
        let (by, id) = (claims::requester_name(&request), request.get_ref().id);
        let changed = self.handle_remove_member(id).await?;
        self.audit(by, AdminAction::RemoveMember(id)).await;
        Ok(Response::new(changed))
    }

    async fn transfer_leader(
        &self,
        request: Request<api::TransferLeaderRequest>,
    ) -> RpcResult<api::TransferLeaderResponse> {
        self.handle_transfer_leader(request.into_inner()).await.map(Response::new)
    }

    async fn prefer_leader(
        &self,
        request: Request<api::PreferLeaderRequest>,
    ) -> RpcResult<api::PreferLeaderResponse> {
        self.handle_prefer_leader(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn confirm_data(
        &self,
        request: Request<api::ConfirmDataRequest>,
    ) -> RpcResult<api::ConfirmDataResponse> {
        self.handle_confirm_data(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn change_agent(
        &self,
        request: Request<api::ChangeAgentRequest>,
    ) -> RpcResult<api::ChangeAgentResponse> {
        self.handle_change_agent(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn set_retention(
        &self,
        request: Request<api::SetRetentionRequest>,
    ) -> RpcResult<api::SetRetentionResponse> {
        self.handle_set_retention(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn get_upgrade(&self, _: Request<api::GetUpgradeRequest>) -> RpcResult<api::Upgrade> {
        self.handle_get_upgrade().await.map(Response::new)
    }

    async fn finalize_upgrade(
        &self,
        request: Request<api::FinalizeUpgradeRequest>,
    ) -> RpcResult<api::Upgrade> {
        let finalized = self.handle_finalize_upgrade().await?;
        let done = AdminAction::FinalizeUpgrade(self.cluster.version());
        self.audit(claims::requester_name(&request), done).await;
        Ok(Response::new(finalized))
    }

    async fn backup(&self, request: Request<api::BackupRequest>) -> RpcResult<Self::BackupStream> {
        let parts = self.handle_backup().await?;
        self.audit(claims::requester_name(&request), AdminAction::Backup).await;
        Ok(Response::new(parts))
    }

    async fn get_drill_terms(&self, request: Request<api::DrillTermsRequest>) -> RpcResult<api::DrillTerms> {
        self.handle_get_drill_terms(request.into_inner()).await.map(Response::new)
    }

    async fn take_leader_away(
        &self,
        request: Request<api::TakeLeaderAwayRequest>,
    ) -> RpcResult<api::TakeLeaderAwayResponse> {
        self.handle_take_leader_away(request.into_inner()).await.map(Response::new)
    }

    async fn get_drill_marks(&self, request: Request<api::DrillMarksRequest>) -> RpcResult<api::DrillMarks> {
        self.handle_get_drill_marks(request.into_inner()).await.map(Response::new)
    }

    async fn change_access(
        &self,
        request: Request<api::ChangeAccessRequest>,
    ) -> RpcResult<api::ChangeAccessResponse> {
        self.handle_change_access(self.name_caller(request, None)).await.map(Response::new)
    }

    async fn get_access(&self, request: Request<api::GetAccessRequest>) -> RpcResult<api::AccessView> {
        let caller = claims::caller_of(request.extensions());
        self.handle_get_access(request.into_inner(), &caller).await.map(Response::new)
    }

    async fn get_audit(&self, request: Request<api::GetAuditRequest>) -> RpcResult<api::AuditView> {
        self.handle_get_audit(request.into_inner()).await.map(Response::new)
    }

    async fn get_provider(&self, _: Request<api::GetProviderRequest>) -> RpcResult<api::IdentityProvider> {
        let provider = self.cluster.read(|state| state.access.0.provider.clone());
        Ok(Response::new(provider.map(access::provider).unwrap_or_default()))
    }

    async fn enroll(&self, request: Request<api::EnrollRequest>) -> RpcResult<api::Enrolled> {
        self.handle_enroll(request.into_inner()).await.map(Response::new)
    }

    async fn renew_certificate(
        &self,
        request: Request<api::RenewCertificateRequest>,
    ) -> RpcResult<api::Enrolled> {
        let caller = claims::caller_of(request.extensions());
        self.handle_renew_certificate(caller, request.get_ref()).await.map(Response::new)
    }

    async fn get_cluster_status(
        &self,
        _: Request<api::GetClusterStatusRequest>,
    ) -> RpcResult<api::ClusterStatus> {
        let mut status = self.cluster.status().await;
        let question = self.cluster.read(|state| {
            status.agents = view::agents(state);
            status.runs_kept_days = state.retention.0.keep_ms.and_then(|ms| u32::try_from(ms / DAY_MS).ok());
            state.reconciliation.question()
        });
        status.warnings.extend(question);
        status.warnings.extend(view::drain_warnings(&status.agents));
        status.answered_by = self.config.id;
        Ok(Response::new(status))
    }
}
