//! Wraps all services of the port, and refuses callers who lack what a call needs.

use std::sync::Arc;

use baton_engine::access::Administrator;
use baton_identity::accept::Caller;
use tonic::body::Body;
use tonic::codegen::http::header::CONTENT_TYPE;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use tonic::{Code, Status};
use tower::ServiceExt as _;

use super::claims::{caller_name, caller_of};
use super::refusals::Refusals;
use super::requirement::{is_change, is_unknown_rpc, refusal, requirement_for};
use super::roles::is_administrator;
use crate::grpc::convert::not_leader;
use crate::leader::term::CurrentTerm;
use crate::raft::Cluster;
use crate::tasks::spawn;

/// The services of the port, whose calls are checked first.
pub(crate) struct AccessLayer {
    pub(crate) services: Routes,
    pub(crate) cluster: Cluster,
    pub(crate) refusals: Arc<Refusals>,
    pub(crate) current: CurrentTerm,
}

impl AccessLayer {
    pub(crate) async fn answer(self: Arc<Self>, mut request: Request<Body>) -> Response<Body> {
        send_to_signals(&mut request);
        if request.uri().path().trim_start_matches('/').starts_with(baton_api::peer_server::SERVICE_NAME) {
            self.cluster.wait_for_network().await;
        }
        let caller = caller_of(request.extensions());
        if caller == Caller::Unsecured {
            return self.pass_on(request).await;
        }
        let path = request.uri().path().to_owned();
        // A newer client must learn that the call is missing here. A refusal would ask for a role that does not help.
        if is_unknown_rpc(&path) {
            return Status::unimplemented("").into_http();
        }
        let need = requirement_for(&path);
        let removed = self.cluster.removed_ids();
        let reason = self.cluster.read(|state| refusal(&caller, need, &state.access, &removed));
        if let Some(reason) = reason {
            let refused = self.refuse(&caller, &path, "", &reason);
            // Programs that know no gRPC get a text from the service.
            if path.starts_with("/signals") {
                request.extensions_mut().insert(refused);
                return self.pass_on(request).await;
            }
            return refused.into_http();
        }
        self.recognize(&caller);
        let response = self.pass_on(request).await;
        // Only the inner service knows the plan, and so whether a role applies to it.
        match Status::from_header_map(response.headers()) {
            Some(status) if status.code() == Code::PermissionDenied => {
                let about = String::from_utf8_lossy(status.details());
                self.refuse(&caller, &path, &about, status.message()).into_http()
            }
            _ => response,
        }
    }

    async fn pass_on(&self, request: Request<Body>) -> Response<Body> {
        let Ok(response) = self.services.clone().oneshot(request).await;
        response
    }

    /// Records an administrator by certificate at the first call, because the cluster did not issue that certificate.
    fn recognize(&self, caller: &Caller) {
        let Caller::Proven(proven) = caller else { return };
        if !is_administrator(proven) || !self.cluster.rules().has_accounts() {
            return;
        }
        let (name, own) =
            (proven.name.to_string(), Administrator { made_s: proven.made_s, ends_s: proven.ends_s });
        let is_known = self.cluster.read(|state| {
            let known = state.access.administrators.get(&name);
            known.is_some_and(|known| known.ends_s >= own.ends_s)
        });
        if let Some(leader_term) = self.current.borrow().clone().filter(|_| !is_known) {
            spawn(async move { leader_term.recognize(name, own).await });
        }
    }

    /// The error for a refused caller. Changes are redirected to the leader, because only it can record the refusal in
    /// the audit.
    fn refuse(&self, caller: &Caller, path: &str, about: &str, reason: &str) -> Status {
        let leadership = self.cluster.leadership().borrow().clone();
        if !leadership.leads && leadership.leader.is_some() && is_change(path) {
            return not_leader(&self.cluster);
        }
        tracing::warn!(?caller, path, reason, "a call is refused");
        let call = path.trim_start_matches('/').trim_start_matches("baton.v1.");
        self.refusals.note(caller_name(caller), format!("{call} {about}").trim_end());
        Status::permission_denied(reason)
    }
}

/// A request that is not gRPC can only be a signal. The signal service lists its addresses; without it, an alert that
/// was sent to a wrong address would be answered like one that was taken.
fn send_to_signals(request: &mut Request<Body>) {
    let kind = request.headers().get(CONTENT_TYPE);
    let is_grpc = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"));
    let path = request.uri().path();
    if !is_grpc && !path.starts_with("/signals/") {
        let path = format!("/signals/{}", path.trim_start_matches('/'));
        if let Ok(uri) = path.parse() {
            *request.uri_mut() = uri;
        }
    }
}
