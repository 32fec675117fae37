//! The coordinator's end of the requests of keepers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use baton_api::leases_client::LeasesClient;
use baton_api::leases_server::Leases;
use baton_api::{RenewLeasesRequest, RenewLeasesResponse, WatchLeasesRequest, WatchLeasesResponse};
use baton_engine::State;
use baton_identity::accept::Caller;
use baton_identity::name::{Name, VerifiedIdentity};
use baton_lease::{Doubt, Lease, Report};
use baton_plan::params::is_region;
use baton_transport::connect::{Connect, endpoint};
use tonic::{Request, Response, Status};

use super::method::method;
use crate::access::claims::caller_of;
use crate::leader::keepers;
use crate::leader::term::CurrentTerm;
use crate::raft::Cluster;

/// The reports of all sides must fit into one command.
const MAX_REPORT_BYTES: usize = 16 << 10;
pub(crate) const MAX_REQUEST_BYTES: usize = 1 << 20;
const REST_PER_SERVICE: Duration = Duration::from_millis(4);
const MAX_RESTS: usize = 32;
const FORWARD_TIMEOUT: Duration = Duration::from_secs(2);

/// The `Leases` service of one coordinator.
pub(crate) struct LeasesService {
    pub(crate) cluster: Cluster,
    pub(crate) leader_term: CurrentTerm,
    pub(crate) connect: Arc<dyn Connect>,
}

impl Leases for LeasesService {
    method!(LeasesService, renew_leases(RenewLeasesRequest) -> RenewLeasesResponse, handle_renew_leases);
    method!(LeasesService, watch_leases(WatchLeasesRequest) -> WatchLeasesResponse, handle_watch_leases);
}

impl LeasesService {
    async fn handle_renew_leases(
        &self,
        request: Request<RenewLeasesRequest>,
    ) -> Result<Response<RenewLeasesResponse>, Status> {
        let (caller, address, request) =
            (caller_of(request.extensions()), request.remote_addr(), request.into_inner());
        let mut response = RenewLeasesResponse { servers: self.cluster.addresses(), ..Default::default() };
        if self.leader_term.borrow().is_none() && !request.forward {
            return Ok(Response::new(response));
        }
        let reports =
            request.reports.iter().map(|(service, text)| Ok((service, read_report(&caller, text)?)));
        let mut reports: Vec<_> = reports.collect::<Result<_, Status>>()?;
        let term = self.leader_term.borrow().clone();
        if let Some(term) = term {
            reports.retain(|(service, report)| {
                let doubt = keepers::hear(&term, service, report.clone());
                response.contested.extend((doubt == Some(Doubt::Contested)).then(|| (*service).clone()));
                doubt.is_none()
            });
            let region =
                request.region.as_ref().or(reports.first().map(|(_, one)| &one.status.keeper.region));
            if let Some(region) = region.filter(|region| !request.can_watch && is_region(region)) {
                let name = match &caller {
                    Caller::Proven(proven) => Some(proven.name.to_string()),
                    _ => address.map(|address| address.ip().to_string()),
                };
                keepers::note_outdated(&term, region, name.unwrap_or_default());
            }
        }
        let is_confirmed = self.leader_term.borrow().is_some() && self.cluster.linearize().await.is_ok();
        let Some(term) = self.leader_term.borrow().clone().filter(|_| is_confirmed) else {
            return Ok(Response::new(self.forward(request).await.unwrap_or(response)));
        };
        response.sides = request
            .region
            .as_ref()
            .and_then(|region| keepers::news_of_sides(&term, region, request.sides_digest));
        response.permits.extend(reports.into_iter().filter_map(|(service, report)| {
            Some((
                service.clone(),
                serde_json::to_string(&keepers::answer(&term, service, &report.status)?).ok()?,
            ))
        }));
        Ok(Response::new(response))
    }

    /// If the leader is in the standby's region, one broken link would otherwise take both sources from the holder.
    async fn forward(&self, request: RenewLeasesRequest) -> Option<RenewLeasesResponse> {
        let leadership = self.cluster.leadership().borrow().clone();
        let (_, leader) = leadership.leader.filter(|_| request.forward && !leadership.leads)?;
        let mut client = LeasesClient::new(
            self.connect.connect_lazy(&endpoint(&leader.address).ok()?.connect_timeout(FORWARD_TIMEOUT)),
        );
        let answer = client.renew_leases(RenewLeasesRequest { forward: false, ..request });
        Some(tokio::time::timeout(FORWARD_TIMEOUT, answer).await.ok()?.ok()?.into_inner())
    }

    async fn handle_watch_leases(
        &self,
        request: Request<WatchLeasesRequest>,
    ) -> Result<Response<WatchLeasesResponse>, Status> {
        let (known, mut applied) = (request.into_inner(), self.cluster.machine().applied());
        loop {
            let numbers: Vec<u64> = self.cluster.read(|state| {
                known.services.iter().map(|name| state.named_lease(name).map_or(0, Lease::number)).collect()
            });
            if numbers != known.numbers {
                let permits = self.cluster.read(|state| changed_permits(state, &known));
                return Ok(Response::new(WatchLeasesResponse { numbers, permits }));
            }
            // Each entry of the log would otherwise be compared with all services of all keepers.
            tokio::time::sleep(REST_PER_SERVICE * u32::try_from(numbers.len().min(MAX_RESTS)).unwrap_or(0))
                .await;
            applied.changed().await.map_err(|_| Status::unavailable("the coordinator is stopping"))?;
        }
    }
}

/// A keeper that has just begun to watch gets none, because it asks for all of them anyway.
fn changed_permits(state: &State, known: &WatchLeasesRequest) -> BTreeMap<String, String> {
    let changed = known.services.iter().zip(&known.numbers).filter_map(|(name, number)| {
        let permit = state.named_lease(name)?.permit().filter(|permit| permit.number > *number)?;
        Some((name.clone(), serde_json::to_string(permit).ok()?))
    });
    changed.collect()
}

/// A coordinator that forwards a report has checked its sender.
fn read_report(caller: &Caller, text: &str) -> Result<Report, Status> {
    let report = serde_json::from_str::<Report>(text).ok().filter(|_| text.len() <= MAX_REPORT_BYTES);
    let report = report.ok_or_else(|| Status::invalid_argument("a report is too long, or cannot be read"))?;
    let is_forwarded = matches!(caller, Caller::Proven(VerifiedIdentity { name: Name::Coordinator(_), .. }));
    let keeper = &report.status.keeper;
    if !is_forwarded && !caller.can_be_agent(&keeper.name, baton_lease::region_of(&keeper.region)) {
        return Err(Status::permission_denied(
            "a keeper needs the certificate of an agent in its own region",
        ));
    }
    Ok(report)
}
