//! Logs people in to the console, with a one-time link or an ID token.

use baton_api::{CreateLoginLinkRequest, CreateLoginLinkResponse, LogInRequest, LogInResponse};
use baton_engine::Command;
use baton_engine::access::AccessChange;
use baton_engine::access::login_link::LoginLink;
use baton_identity::accept::Caller;
use baton_identity::authority::LOGIN;
use baton_identity::invitation::digest_of;
use baton_identity::name::{ADMINISTRATORS, Name, VerifiedIdentity};
use baton_identity::ticket;
use baton_plan::since;
use tonic::Status;

use super::access::now_s;
use super::{Handled, OperatorService, without_roles};
use crate::clock::wall_ms;
use crate::grpc::convert::rejected;

/// A larger ticket keeps only the groups that have a role. nginx takes 4096 bytes for all headers of an answer.
const MAX_FULL_TICKET_BYTES: usize = 2500;

impl OperatorService {
    pub(super) async fn handle_create_login_link(
        &self,
        CreateLoginLinkRequest { digest }: CreateLoginLinkRequest,
        caller: &Caller,
    ) -> Handled<CreateLoginLinkResponse> {
        let Caller::Proven(identity @ VerifiedIdentity { name: Name::Person(person), .. }) = caller else {
            return Err(Status::aborted(
                "a login link needs the certificate of a person; log in, or leave out --link",
            ));
        };
        self.require_leader()?;
        let refusal = "this cluster has no login links yet: upgrade all members, then run `baton cluster upgrade finalize`";
        self.require_version(since::SHARED_CONSOLE, refusal)?;
        let console_url = self.config.console_url.clone().ok_or_else(|| {
            Status::aborted("the leader serves no console; start each coordinator with --console HOST:PORT")
        })?;
        let VerifiedIdentity { name, groups, made_s, ends_s, .. } = identity.clone();
        let link = LoginLink { name: name.to_string(), groups, made_s, ends_s };
        let request = without_roles(format!("link/{digest}"), person.clone());
        self.commit(Command::ChangeAccess { request, change: AccessChange::CreateLink { digest, link } })
            .await?;
        Ok(CreateLoginLinkResponse { console_url })
    }

    pub(super) async fn handle_log_in(&self, request: LogInRequest) -> Handled<LogInResponse> {
        let credentials = self.credentials()?;
        let own = credentials.own().ok_or_else(|| Status::internal("this coordinator has no certificate"))?;
        let ends_s = now_s() + LOGIN.whole_seconds();
        let mut person = if request.token.is_empty() {
            let (name, link) = self.use_link(request).await?;
            VerifiedIdentity {
                name,
                groups: link.groups,
                made_s: link.made_s,
                ends_s: ends_s.min(link.ends_s),
                ..own
            }
        } else {
            let person = self.logins.person(&self.provider()?, &request.token).await?;
            let name = Name::Person(self.admit_person(&person, &request.request_id).await?);
            VerifiedIdentity { name, groups: person.groups, made_s: now_s(), ends_s, ..own }
        };
        tracing::info!(name = %person.name, "logs in to the console");
        let mut ticket = ticket::issue(&credentials.folder(), person.clone());
        if !ticket.as_ref().is_ok_and(|ticket| ticket.len() <= MAX_FULL_TICKET_BYTES) {
            person.groups.retain(|group| self.has_grant(group));
            ticket = ticket::issue(&credentials.folder(), person);
        }
        Ok(LogInResponse { ticket: ticket.map_err(|error| Status::aborted(error.0))? })
    }

    async fn use_link(&self, request: LogInRequest) -> Handled<(Name, LoginLink)> {
        self.confirm_leader().await?;
        // Anybody can send a secret, so an unknown one must not reach the log.
        let digest = digest_of(&request.secret);
        let link = self
            .cluster
            .read(|state| state.access.find_link(&digest, wall_ms()).cloned())
            .map_err(rejected)?;
        let person = link.name.trim_start_matches("person/").to_owned();
        let request = without_roles(request.request_id, person.clone());
        self.commit(Command::ChangeAccess { request, change: AccessChange::UseLink { digest } }).await?;
        Ok((Name::Person(person), link))
    }

    fn has_grant(&self, group: &str) -> bool {
        let name = format!("group/{group}");
        group == ADMINISTRATORS
            || self.cluster.read(|state| state.access.grants.iter().any(|grant| grant.to == name))
    }
}
