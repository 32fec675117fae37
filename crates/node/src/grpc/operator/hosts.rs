//! Lets hosts join and leave as a whole.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api::{
    HostList, HostRemoved, HostView, InviteHostRequest, InviteHostResponse, JoinHostRequest,
    JoinHostResponse, LeaveHostRequest, ListHostsRequest, RetireHostRequest,
};
use baton_engine::access::AccessChange;
use baton_engine::access::hosts::{Applicant, Host, HostChange, HostInvitation, keeper_name};
use baton_engine::command::Request;
use baton_engine::{Command, State};
use baton_identity::accept::Caller;
use baton_identity::authority::{AGENT, host};
use baton_identity::invitation::digest_of;
use baton_identity::name::{Name, VerifiedIdentity};
use baton_plan::params::is_region;
use baton_plan::{duration, since};
use baton_transport::connect::check_address;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tonic::Status;

use super::access::{MAX_INVITATION_MS, now_s};
use super::{Handled, OperatorService, without_roles};
use crate::clock::wall_ms;
use crate::grpc::convert::rejected;

/// Certificates and their revocations are dated by the clocks of different hosts.
const MAX_SKEW_MS: u64 = 60_000;
const CALL_BACK_TIMEOUT: Duration = Duration::from_secs(3);

impl OperatorService {
    pub(super) async fn handle_list_hosts(&self, _: ListHostsRequest) -> Handled<HostList> {
        self.revision(false).await?;
        Ok(HostList { hosts: self.cluster.read(views) })
    }

    pub(super) async fn handle_invite_host(&self, request: InviteHostRequest) -> Handled<InviteHostResponse> {
        let InviteHostRequest { request_id, operator, digest, within_ms, issuer } = request;
        self.require_hosts().await?;
        if !(1..=MAX_INVITATION_MS).contains(&within_ms) {
            return Err(Status::invalid_argument("an invitation is valid for 1ms to 30 days"));
        }
        // Each attempt has another expiry, so only its secret shows that it is the same request.
        if self.cluster.read(|state| !state.access.hosts.invitations.contains_key(&digest)) {
            let invitation = HostInvitation {
                until_wall_ms: wall_ms().saturating_add_unsigned(within_ms),
                by: operator.clone(),
                issuer,
            };
            self.change_hosts(without_roles(request_id, operator), HostChange::Invite(digest, invitation))
                .await?;
        }
        Ok(InviteHostResponse { servers: self.cluster.addresses() })
    }

    pub(super) async fn handle_join_host(&self, request: JoinHostRequest) -> Handled<JoinHostResponse> {
        self.require_hosts().await?;
        let applicant = self.applicant(&request)?;
        let admit = || self.cluster.read(|state| state.admit_host(&applicant, wall_ms())).map_err(rejected);
        let (_, offered) = admit()?;
        if self.cluster.read(|state| state.access.hosts.claimed(&offered.claim).is_none()) {
            check_machine(&request, &offered).await?;
            if !request.requests.is_empty() {
                let by = without_roles(format!("join/{}/{}", offered.claim, wall_ms()), "invitation".into());
                self.change_hosts(by, HostChange::Join(applicant.clone())).await?;
            }
        }
        let (name, host) = admit()?;
        let coordinator = host.coordinator.as_ref().map(|(id, _)| *id);
        Ok(JoinHostResponse {
            certificates: self.certify(&name, &host.region, &request.requests).await?,
            issuer: host.issuer.filter(|_| !request.requests.is_empty()),
            pending: self.pending_join(&name, coordinator).map(str::to_owned),
            servers: self.cluster.addresses(),
            heartbeat_ms: self.config.heartbeat_ms,
            name,
            coordinator,
        })
    }

    fn applicant(&self, request: &JoinHostRequest) -> Result<Applicant, Status> {
        let JoinHostRequest {
            secret,
            claim,
            name,
            region,
            site,
            address,
            coordinator_address,
            keeper_address,
            ..
        } = request.clone();
        let is_there =
            |place: &&String| check_address(place).is_ok() && host(place).as_ref() == Some(&address);
        if !name.iter().chain([&region, &site]).all(|word| is_region(word))
            || ![&coordinator_address, &keeper_address].iter().all(is_there)
            || claim.is_empty()
        {
            return Err(Status::invalid_argument(
                "the name, the region, the site or the address of the host is not valid",
            ));
        }
        let members = self.cluster.members();
        let highest = members.iter().map(|(id, _)| *id).max().unwrap_or(0);
        let founds = members.len() == 1 && self.cluster.addresses().contains(&coordinator_address);
        let host = Host {
            region,
            site,
            address,
            coordinator: Some((highest, coordinator_address)),
            claim: digest_of(&claim),
            issuer: None,
        };
        Ok(Applicant { digest: digest_of(&secret), name, host, founds })
    }

    /// A claim gets certificates only until the agent has used one.
    async fn certify(&self, host: &str, region: &str, requests: &[String]) -> Result<Vec<String>, Status> {
        let mut all = Vec::new();
        for (request, name) in requests.iter().zip([host.to_owned(), keeper_name(host)]) {
            if self.cluster.read(|state| state.agents.by_name.contains_key(host)) {
                return Err(Status::aborted(format!(
                    "{host} has got its certificates already; if it has lost them, run `baton host retire {host}`, and join again"
                )));
            }
            let name = Name::Agent { region: region.to_owned(), name };
            // The certificates of a replaced host may have been revoked in this very second.
            if self.cluster.read(|state| !state.access.is_valid(&name.to_string(), now_s())) {
                sleep(Duration::from_secs(1)).await;
            }
            all.push(self.sign(request, &name, &[], AGENT)?.certificates);
        }
        Ok(all)
    }

    fn pending_join(&self, name: &str, coordinator: Option<u64>) -> Option<&'static str> {
        let (members, voters) = (self.cluster.members(), self.cluster.voters());
        match coordinator {
            Some(id) if members.iter().all(|(member, _)| *member != id) => {
                Some("its coordinator does not answer")
            }
            Some(id) if members.len() > 2 && voters.iter().all(|(voter, _)| *voter != id) => {
                Some("its coordinator has no vote yet")
            }
            _ => self.cluster.read(|state| !is_live(state, name)).then_some("its agent has not connected"),
        }
    }

    pub(super) async fn handle_leave_host(
        &self,
        request: LeaveHostRequest,
        caller: &Caller,
    ) -> Handled<HostRemoved> {
        let Caller::Proven(VerifiedIdentity { name: own @ Name::Agent { name, region }, .. }) = caller else {
            return Err(Status::permission_denied("a host leaves with the certificate of its agent"));
        };
        self.require_hosts().await?;
        if self
            .cluster
            .read(|state| state.access.hosts.by_name.get(name).is_none_or(|host| host.region != *region))
        {
            return Err(Status::not_found(format!("the cluster has no host `{name}` in {region}")));
        }
        let by = without_roles(format!("leave/{name}/{}", wall_ms()), own.to_string());
        self.remove_host(name, true, (!request.dry_run).then_some(by)).await
    }

    pub(super) async fn handle_retire_host(&self, request: RetireHostRequest) -> Handled<HostRemoved> {
        let RetireHostRequest { request_id, operator, name, dry_run } = request;
        self.require_hosts().await?;
        self.remove_host(&name, false, (!dry_run).then(|| without_roles(request_id, operator))).await
    }

    /// Without `by`, it only checks.
    async fn remove_host(&self, name: &str, is_leaving: bool, by: Option<Request>) -> Handled<HostRemoved> {
        let (region, services) =
            self.cluster.read(|state| state.check_host_removal(name, is_leaving)).map_err(rejected)?;
        let (members, hosts) = (self.cluster.members(), self.cluster.read(views));
        let coordinator = hosts.iter().find(|host| host.name == name).and_then(|host| host.coordinator);
        let mut changes = vec![format!("the cluster forgets {name}, and revokes its certificates")];
        changes.extend(
            services.iter().map(|service| {
                format!("{service} has no side in {region} until another host takes this place")
            }),
        );
        if let Some(id) = coordinator.filter(|id| members.iter().any(|(member, _)| member == id)) {
            if self.cluster.voters().iter().all(|(voter, _)| *voter == id) {
                return match hosts.iter().find(|host| host.name != name) {
                    Some(other) => Err(Status::aborted(format!(
                        "{name} has the last coordinator; first let {} leave, or retire it",
                        other.name
                    ))),
                    None => Ok(HostRemoved {
                        changes: vec!["the cluster ends, because this is its last host".to_owned()],
                    }),
                };
            }
            let checked = if by.is_some() {
                self.cluster.check_removable(id).await
            } else {
                self.cluster.check_quorum_without(id).await
            };
            checked.map_err(|error| self.change_error_status(error))?;
            changes.push(format!("coordinator {id} is removed, which leaves {}", members.len() - 1));
        }
        if let Some(by) = by {
            self.change_hosts(
                by,
                if is_leaving { HostChange::Leave } else { HostChange::Retire }(name.to_owned()),
            )
            .await?;
            self.cluster.finish_change().await.map_err(|error| self.change_error_status(error))?;
        }
        Ok(HostRemoved { changes })
    }

    async fn require_hosts(&self) -> Result<(), Status> {
        self.credentials()?;
        self.confirm_leader().await?;
        self.require_version(
            since::HOSTS,
            "this cluster has no hosts yet: upgrade all members, then run `baton cluster upgrade finalize`",
        )
    }

    async fn change_hosts(&self, request: Request, change: HostChange) -> Result<u64, Status> {
        self.commit(Command::ChangeAccess { request, change: AccessChange::Host(Box::new(change)) }).await
    }
}

/// `baton join` listens at the ports of its later processes meanwhile.
async fn check_machine(request: &JoinHostRequest, host: &Host) -> Result<(), Status> {
    let skew_ms = request.wall_ms.abs_diff(wall_ms());
    if skew_ms > MAX_SKEW_MS {
        let skew = duration::describe(skew_ms / 1000 * 1000);
        return Err(Status::aborted(format!(
            "the clocks of this host and of the leader differ by {skew}; correct the wrong one, for example with `timedatectl set-ntp true`"
        )));
    }
    for address in host.coordinator.iter().map(|(_, address)| address).chain([&request.keeper_address]) {
        if !matches!(timeout(CALL_BACK_TIMEOUT, TcpStream::connect(address)).await, Ok(Ok(_))) {
            return Err(Status::aborted(format!(
                "the leader cannot connect to this host at {address}; open that port in the firewall, or give the right --address"
            )));
        }
    }
    Ok(())
}

fn is_live(state: &State, name: &str) -> bool {
    state.agents.by_name.get(name).is_some_and(|agent| agent.live)
}

/// An agent that was set up by hand counts as a host without an address.
fn views(state: &State) -> Vec<HostView> {
    let view = |name: &String, region: &String| HostView {
        name: name.clone(),
        region: region.clone(),
        is_live: is_live(state, name),
        ..HostView::default()
    };
    let mut all = BTreeMap::from_iter(
        state.agents.by_name.iter().map(|(name, agent)| (name, view(name, &agent.join.region))),
    );
    for (name, Host { region, address, coordinator, .. }) in &state.access.hosts.by_name {
        all.insert(
            name,
            HostView {
                address: Some(address.clone()),
                coordinator: coordinator.as_ref().map(|(id, _)| *id).filter(|id| !state.retired.contains(id)),
                ..view(name, region)
            },
        );
    }
    for service in state.automations.services() {
        for side in service.managed.iter().flat_map(|file| file.servers()) {
            if let Some(host) = all.get_mut(&side.agent) {
                host.services.insert(service.about.name.clone(), side.value("port").parse().unwrap_or(0));
            }
        }
    }
    all.into_values().collect()
}
