//! Verifies logins at the cluster's identity provider.

use baton_engine::access::IdentityProvider;
use baton_identity::oidc::Provider;
use baton_identity::oidc::token::{self, Keys, Person};
use tokio::sync::Mutex;
use tonic::Status;

/// The provider's last published keys. They stay in use while the provider cannot be reached.
#[derive(Debug, Default)]
pub(crate) struct Logins(Mutex<Option<(String, Keys)>>);

impl Logins {
    /// Verifies an ID token and returns the person that it names.
    pub(super) async fn person(&self, provider: &IdentityProvider, token: &str) -> Result<Person, Status> {
        let IdentityProvider { issuer, client, groups } = provider.clone();
        let provider = Provider { issuer, client, groups };
        let mut known = self.0.lock().await;
        match provider.keys().await {
            Ok(keys) => *known = Some((provider.issuer.clone(), keys)),
            Err(error) => tracing::warn!(%error, "cannot reload the identity provider's keys"),
        }
        let Some((_, keys)) = known.as_ref().filter(|(issuer, _)| *issuer == provider.issuer) else {
            return Err(Status::unavailable(format!(
                "cannot fetch the keys of {}; try again later",
                provider.issuer
            )));
        };
        token::read(token, keys, &provider).map_err(|error| Status::permission_denied(error.to_string()))
    }

    /// Whether the provider answers now.
    pub(super) async fn is_reachable(&self, provider: &IdentityProvider) -> bool {
        let IdentityProvider { issuer, client, groups } = provider.clone();
        Provider { issuer, client, groups }.keys().await.is_ok()
    }
}
