//! The cluster's members, its leader, and backups.

use std::collections::BTreeSet;
use std::pin::Pin;

use baton_api::{
    self as api, AddMemberRequest, ConfirmDataRequest, ConfirmDataResponse, GetClusterStatusRequest,
    MemberChanged, MemberRequest, PreferLeaderRequest, PreferLeaderResponse, SetRetentionRequest,
    SetRetentionResponse, TransferLeaderRequest, TransferLeaderResponse,
};
use baton_engine::Command;
use baton_engine::command::{AdminAction, Request as By};
use baton_engine::name_matching::normalize;
use baton_engine::retention::DAY_MS;
use baton_identity::accept::Caller;
use baton_plan::since;
use baton_transport::connect::check_address;
use tokio_stream::{Stream, StreamExt};
use tonic::Status;

use super::{Handled, OperatorService};
use crate::clock::wall_ms;
use crate::grpc::{convert, view};
use crate::raft::backup::BackupPrefix;
use crate::raft::membership::ChangeError;

/// Bytes of a backup in one message.
const PART_BYTES: usize = 1 << 20;

/// A backup that is being sent.
pub(crate) type Parts = Pin<Box<dyn Stream<Item = Result<api::BackupPart, Status>> + Send>>;

impl OperatorService {
    pub(super) async fn handle_get_cluster_status(
        &self,
        _: GetClusterStatusRequest,
    ) -> Handled<api::ClusterStatus> {
        let mut status = self.cluster.status().await;
        let question = self.cluster.read(|state| {
            status.agents = view::agents(state);
            status.runs_kept_days = state.retention.keep_ms.and_then(|ms| u32::try_from(ms / DAY_MS).ok());
            status.warnings.extend(state.host_warnings());
            status.warnings.extend(state.silence_warning());
            status.warnings.extend(super::drivers::due_applies(state));
            status.warnings.extend(state.service_names().flat_map(|name| baton_pilot::notes(state, name)));
            state.reconciliation.question()
        });
        status.warnings.extend(question);
        status
            .warnings
            .extend(self.credentials.as_ref().and_then(|own| own.authority_warning(wall_ms() / 1000)));
        status.warnings.extend(view::drain_warnings(&status.agents));
        status.answered_by = self.config.id;
        Ok(status)
    }

    pub(super) async fn handle_add_member(
        &self,
        request: AddMemberRequest,
        caller: &Caller,
    ) -> Handled<MemberChanged> {
        self.require_leader()?;
        let AddMemberRequest { id, region, address } = request;
        if id == 0 || region.is_empty() {
            return Err(Status::invalid_argument("a member needs an id above 0 and a region"));
        }
        check_address(&address).map_err(Status::invalid_argument)?;
        self.linearize().await?;
        let added = self.cluster.add_member(id, region, address).await;
        self.member_changed(added, caller, AdminAction::AddMember(id)).await
    }

    pub(super) async fn handle_promote_member(
        &self,
        MemberRequest { id }: MemberRequest,
        caller: &Caller,
    ) -> Handled<MemberChanged> {
        self.confirm_leader().await?;
        self.member_changed(
            self.cluster.promote_members([id].into()).await,
            caller,
            AdminAction::PromoteMember(id),
        )
        .await
    }

    /// Removes a member. Its id is retired first: from then on the id can never return, and every leader finishes the
    /// removal.
    pub(super) async fn handle_remove_member(
        &self,
        MemberRequest { id }: MemberRequest,
        caller: &Caller,
    ) -> Handled<MemberChanged> {
        self.confirm_leader().await?;
        self.cluster.check_removable(id).await.map_err(|error| self.change_error_status(error))?;
        self.propose(Command::RetireMember { node: id }).await?;
        self.member_changed(self.cluster.finish_change().await, caller, AdminAction::RemoveMember(id)).await
    }

    pub(super) async fn handle_transfer_leader(
        &self,
        request: TransferLeaderRequest,
    ) -> Handled<TransferLeaderResponse> {
        self.confirm_leader().await?;
        let own = self.config.id;
        // The client may repeat a request that was carried out but not answered.
        let done = request.to.map_or(request.from != own, |to| to == own);
        if !done {
            self.cluster.transfer(request.to).await.map_err(|error| self.change_error_status(error))?;
        }
        let leader = self.cluster.leader_id().ok_or_else(|| convert::not_leader(&self.cluster))?;
        Ok(TransferLeaderResponse { leader })
    }

    /// Sets the preferred region. A region without a voter is refused here and not by the engine, because only the
    /// leader knows the members.
    pub(super) async fn handle_prefer_leader(
        &self,
        request: PreferLeaderRequest,
    ) -> Handled<PreferLeaderResponse> {
        self.require_leader()?;
        let PreferLeaderRequest { request_id, region, operator, roles } = request;
        let voters = self.cluster.voters();
        let regions: BTreeSet<_> = voters.iter().map(|(_, member)| member.region.as_str()).collect();
        let meant = |region: &String| regions.iter().find(|known| normalize(known) == normalize(region));
        let region = region.map(|region| meant(&region).map_or(region, |known| (*known).to_owned()));
        if let Some(unknown) = region.as_deref().filter(|region| !regions.contains(region)) {
            let regions = Vec::from_iter(regions).join(", ");
            return Err(Status::not_found(format!(
                "there is no voting coordinator in {unknown}; the regions are: {regions}"
            )));
        }
        let request = By { id: request_id, operator, roles };
        let revision = self.commit(Command::PreferRegion { request, region }).await?;
        Ok(PreferLeaderResponse { revision })
    }

    pub(super) async fn handle_confirm_data(
        &self,
        request: ConfirmDataRequest,
    ) -> Handled<ConfirmDataResponse> {
        let ConfirmDataRequest { request_id, restored, reason, operator, roles } = request;
        self.require_leader()?;
        if !self.cluster.rules().records_outages() {
            return Err(Status::failed_precondition(
                "this needs cluster version 3; run `baton cluster upgrade finalize`",
            ));
        }
        let request = By { id: request_id, operator, roles };
        let revision = self.commit(Command::ConfirmData { request, restored, reason }).await?;
        Ok(ConfirmDataResponse { revision })
    }

    pub(super) async fn handle_set_retention(
        &self,
        request: SetRetentionRequest,
    ) -> Handled<SetRetentionResponse> {
        let SetRetentionRequest { request_id, days, reason, operator, roles } = request;
        let refusal = "deleting old runs needs cluster version 3; run `baton cluster upgrade finalize`";
        self.require_version(since::RETENTION, refusal)?;
        let request = By { id: request_id, operator, roles };
        let keep_ms = days.map(|days| u64::from(days) * DAY_MS);
        let revision = self.commit(Command::SetRetention { request, keep_ms, reason }).await?;
        Ok(SetRetentionResponse { revision })
    }

    pub(super) async fn handle_backup(&self, _: api::BackupRequest, caller: &Caller) -> Handled<Parts> {
        self.require_leader()?;
        let begun = self.cluster.begin_backup(wall_ms()).await;
        let BackupPrefix { bytes, archived } =
            begun.map_err(|error| convert::read_status(error, &self.cluster))?;
        let beginning = tokio_stream::iter((0..bytes.len()).step_by(PART_BYTES).map(move |at| {
            Ok(api::BackupPart { bytes: bytes[at..bytes.len().min(at + PART_BYTES)].to_vec() })
        }));
        let rest = self.cluster.archive_parts(0, archived);
        let rest = rest.map(|part| part.map(|bytes| api::BackupPart { bytes }).map_err(backup_error));
        self.audit(caller, AdminAction::Backup).await;
        Ok(Box::pin(beginning.chain(rest)))
    }

    /// Records a successful change of the members in the audit.
    async fn member_changed(
        &self,
        changed: Result<(), ChangeError>,
        caller: &Caller,
        action: AdminAction,
    ) -> Handled<MemberChanged> {
        changed.map_err(|error| self.change_error_status(error))?;
        let revision = self.cluster.machine().revision();
        self.audit(caller, action).await;
        Ok(MemberChanged { revision })
    }

    pub(super) fn change_error_status(&self, error: ChangeError) -> Status {
        let text = error.to_string();
        match error {
            ChangeError::NotLeader => convert::not_leader(&self.cluster),
            ChangeError::NotFound(_) => Status::not_found(text),
            ChangeError::Refused(_) => Status::aborted(text),
            ChangeError::Unknown(_) => Status::unavailable(text),
        }
    }
}

fn backup_error(error: std::io::Error) -> Status {
    Status::internal(format!("the backup was interrupted: {error}"))
}
