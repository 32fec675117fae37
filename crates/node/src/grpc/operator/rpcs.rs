//! The table of the operator's RPCs. It implements the generated trait, and a test in `access::requirement` finds an RPC without a row.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use baton_api::operator_server::Operator;
use baton_api::*;
use tonic::Response;

use super::OperatorService;
use super::members::Parts;
use super::runs::Views;
use crate::access::claims::caller_of;
use crate::access::requirement::Requirement;
use crate::grpc::method::method;

/// The path of each RPC is this prefix and its name.
pub(crate) const PATH_PREFIX: &str = "/baton.v1.Operator/";

/// The columns of a row that decide about access.
#[derive(Clone, Copy)]
pub(crate) struct Rpc {
    pub(crate) kind: Kind,
    pub(crate) requirement: Requirement,
}

/// Whether an RPC changes anything.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Reads,
    Changes,
}

/// A row is `method(Request) -> Response: Kind, Requirement, handler;`, with two options:
///
/// - `with caller` also passes the caller to the handler.
/// - `claims(…)` names the fields of the request that are replaced by the caller's verified name and roles.
macro_rules! rpcs {
    ($(
        $method:ident($request:ty) -> $response:ty:
        $kind:ident, $requirement:ident $(($role:literal))?, $handler:ident $(with $caller:ident)?
        $(, claims($($claim:ident),+))?;
    )*) => {
        const ROWS: &[(&str, Rpc)] = &[
            $((stringify!($method), Rpc { kind: Kind::$kind, requirement: Requirement::$requirement $(($role))? })),*
        ];

        impl Operator for OperatorService {
            type WatchRunStream = Views;
            type BackupStream = Parts;

            $(method!(OperatorService, $method($request) -> $response, |service, request| async move {
                $(let $caller = caller_of(request.extensions());)?
                $(
                    let mut request = request;
                    if let Some(proven) = service.proven_claims(&caller_of(request.extensions()), None) {
                        $(request.get_mut().$claim = proven.$claim;)+
                    }
                )?
                service.$handler(request.into_inner() $(, &$caller)?).await.map(Response::new)
            });)*
        }
    };
}

rpcs! {
    register_plan(RegisterPlanRequest) -> RegisterPlanResponse:
        Changes, Role("author"), handle_register_plan with caller, claims(operator);
    apply(ApplyRequest) -> ApplyResponse:
        Changes, Role("author"), handle_apply with caller, claims(operator);
    delete_plan(DeletePlanRequest) -> DeletePlanResponse:
        Changes, Role("author"), handle_delete_plan with caller, claims(operator);
    list_plans(ListPlansRequest) -> ListPlansResponse:
        Reads, Role("viewer"), handle_list_plans;
    get_plan(GetPlanRequest) -> GetPlanResponse:
        Reads, Role("viewer"), handle_get_plan;
    list_templates(ListTemplatesRequest) -> ListTemplatesResponse:
        Reads, Role("viewer"), handle_list_templates;
    get_template(GetTemplateRequest) -> GetTemplateResponse:
        Reads, Role("viewer"), handle_get_template;
    get_readiness(GetReadinessRequest) -> ReadinessList:
        Reads, Role("viewer"), handle_get_readiness with caller;

    // Roles depend on the plan, so the handlers of `start_run` and `decide` replace the claims.
    start_run(StartRunRequest) -> StartRunResponse:
        Changes, Role("operator"), handle_start_run with caller;
    decide(DecisionRequest) -> DecisionResponse:
        Changes, AnyRole, handle_decide with caller;
    get_answering_regions(StartRunRequest) -> AnsweringRegions:
        Reads, Role("viewer"), handle_get_answering_regions;
    list_runs(ListRunsRequest) -> ListRunsResponse:
        Reads, Role("viewer"), handle_list_runs;
    get_run(GetRunRequest) -> RunView:
        Reads, Role("viewer"), handle_get_run;
    watch_run(GetRunRequest) -> Views:
        Reads, Role("viewer"), handle_watch_run;
    get_events(GetEventsRequest) -> GetEventsResponse:
        Reads, Role("viewer"), handle_get_events;
    get_run_context(GetRunContextRequest) -> RunContext:
        Reads, Role("viewer"), handle_get_run_context;
    add_note(AddNoteRequest) -> AddNoteResponse:
        Changes, AnyRole, handle_add_note with caller, claims(operator);
    get_output(GetOutputRequest) -> GetOutputResponse:
        Reads, Role("viewer"), handle_get_output;

    register_automation(RegisterAutomationRequest) -> RegisterAutomationResponse:
        Changes, Role("author"), handle_register_automation with caller, claims(operator);
    list_automations(ListAutomationsRequest) -> ListAutomationsResponse:
        Reads, Role("viewer"), handle_list_automations;
    change_automation(ChangeAutomationRequest) -> ChangeAutomationResponse:
        Changes, Role("operator"), handle_change_automation with caller, claims(operator);
    set_service(SetServiceRequest) -> SetServiceResponse:
        Changes, Role("operator"), handle_set_service with caller, claims(operator);
    steer_service(SteerServiceRequest) -> SteerServiceResponse:
        Changes, Role("operator"), handle_steer_service with caller, claims(operator);
    correct_run(CorrectRunRequest) -> CorrectRunResponse:
        Changes, Role("operator"), handle_correct_run with caller, claims(operator);
    move_services(MoveServicesRequest) -> MoveList:
        Changes, Role("operator"), handle_move_services with caller, claims(operator);
    list_moves(ListMovesRequest) -> MoveList:
        Reads, Role("viewer"), handle_list_moves;
    switch_automation(SwitchAutomationRequest) -> SwitchAutomationResponse:
        Changes, RoleForAll("operator"), handle_switch_automation, claims(operator);
    send_signal(SendSignalRequest) -> SendSignalResponse:
        Changes, Signal, handle_send_signal with caller;
    test_trigger(TestTriggerRequest) -> TestTriggerResponse:
        Reads, Role("viewer"), handle_test_trigger;

    declare_lost(RegionRequest) -> RegionResponse:
        Changes, RoleForAll("operator"), handle_declare_lost, claims(operator, roles);
    restore_region(RegionRequest) -> RegionResponse:
        Changes, RoleForAll("operator"), handle_restore_region, claims(operator, roles);
    list_regions(ListRegionsRequest) -> ListRegionsResponse:
        Reads, Role("viewer"), handle_list_regions;
    list_locks(ListLocksRequest) -> ListLocksResponse:
        Reads, Role("viewer"), handle_list_locks;
    list_resources(ListResourcesRequest) -> ListResourcesResponse:
        Reads, Role("viewer"), handle_list_resources;
    set_capacity(SetCapacityRequest) -> SetCapacityResponse:
        Changes, RoleForAll("author"), handle_set_capacity, claims(operator, roles);
    change_agent(ChangeAgentRequest) -> ChangeAgentResponse:
        Changes, RoleForAll("operator"), handle_change_agent, claims(operator, roles);

    get_cluster_status(GetClusterStatusRequest) -> ClusterStatus:
        Reads, Role("viewer"), handle_get_cluster_status;
    add_member(AddMemberRequest) -> MemberChanged:
        Changes, RoleForAll("admin"), handle_add_member with caller;
    promote_member(MemberRequest) -> MemberChanged:
        Changes, RoleForAll("admin"), handle_promote_member with caller;
    remove_member(MemberRequest) -> MemberChanged:
        Changes, RoleForAll("admin"), handle_remove_member with caller;
    transfer_leader(TransferLeaderRequest) -> TransferLeaderResponse:
        Changes, RoleForAll("operator"), handle_transfer_leader;
    prefer_leader(PreferLeaderRequest) -> PreferLeaderResponse:
        Changes, RoleForAll("admin"), handle_prefer_leader, claims(operator, roles);
    confirm_data(ConfirmDataRequest) -> ConfirmDataResponse:
        Changes, RoleForAll("operator"), handle_confirm_data, claims(operator, roles);
    set_retention(SetRetentionRequest) -> SetRetentionResponse:
        Changes, RoleForAll("admin"), handle_set_retention, claims(operator, roles);
    get_upgrade(GetUpgradeRequest) -> Upgrade:
        Reads, Role("viewer"), handle_get_upgrade;
    finalize_upgrade(FinalizeUpgradeRequest) -> Upgrade:
        Changes, RoleForAll("admin"), handle_finalize_upgrade with caller;
    backup(BackupRequest) -> Parts:
        Changes, RoleForAll("admin"), handle_backup with caller;

    get_drill_terms(DrillTermsRequest) -> DrillTerms:
        Reads, Role("viewer"), handle_get_drill_terms;
    take_leader_away(TakeLeaderAwayRequest) -> TakeLeaderAwayResponse:
        Changes, RoleForAll("operator"), handle_take_leader_away;
    get_drill_marks(DrillMarksRequest) -> DrillMarks:
        Reads, Role("viewer"), handle_get_drill_marks;
    record_leader_drill(RecordLeaderDrillRequest) -> RecordLeaderDrillResponse:
        Changes, RoleForAll("operator"), handle_record_leader_drill, claims(operator);

    change_access(ChangeAccessRequest) -> ChangeAccessResponse:
        Changes, RoleForAll("admin"), handle_change_access, claims(operator);
    // Every caller may see their own roles.
    get_access(GetAccessRequest) -> AccessView:
        Reads, Certificate, handle_get_access with caller;
    get_audit(GetAuditRequest) -> AuditView:
        Reads, RoleForAll("admin"), handle_get_audit;
    create_login_link(CreateLoginLinkRequest) -> CreateLoginLinkResponse:
        Changes, Role("viewer"), handle_create_login_link with caller;
    log_in(LogInRequest) -> LogInResponse:
        Changes, Coordinator, handle_log_in;
    list_hosts(ListHostsRequest) -> HostList:
        Reads, Role("viewer"), handle_list_hosts;
    invite_host(InviteHostRequest) -> InviteHostResponse:
        Changes, RoleForAll("admin"), handle_invite_host, claims(operator);
    retire_host(RetireHostRequest) -> HostRemoved:
        Changes, RoleForAll("admin"), handle_retire_host, claims(operator);
    leave_host(LeaveHostRequest) -> HostRemoved:
        Changes, Agent, handle_leave_host with caller;
    discover(DiscoverRequest) -> DiscoverResponse:
        Reads, RoleForAll("admin"), handle_discover;
    // The callers of these may have no certificate, or an expired one.
    enroll(EnrollRequest) -> Enrolled:
        Changes, Nothing, handle_enroll;
    join_host(JoinHostRequest) -> JoinHostResponse:
        Changes, Nothing, handle_join_host;
    get_provider(GetProviderRequest) -> IdentityProvider:
        Reads, Nothing, handle_get_provider;
    renew_certificate(RenewCertificateRequest) -> Enrolled:
        Changes, Nothing, handle_renew_certificate with caller;
}

/// The row of the RPC at this path.
pub(crate) fn find(path: &str) -> Option<Rpc> {
    static BY_NAME: LazyLock<BTreeMap<String, Rpc>> =
        LazyLock::new(|| ROWS.iter().map(|(method, rpc)| (protocol_name(method), *rpc)).collect());
    BY_NAME.get(path.strip_prefix(PATH_PREFIX)?).copied()
}

/// `GetRun` for `get_run`.
fn protocol_name(method: &str) -> String {
    method.split('_').map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}
