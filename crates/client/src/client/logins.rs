//! Logins to the console of the coordinators.

use baton_api as api;
use baton_identity::invitation::{digest_of, secret};
use baton_identity::oidc::Provider;

use super::WRITE_WITHOUT_ID;
use crate::{Client, Error, new_request_id};

impl Client {
    /// An address that logs one browser in to the console as the caller, within ten minutes.
    ///
    /// # Errors
    /// [`Error::Refused`] if the caller has no person's certificate, or the leader serves no console.
    pub async fn create_login_link(&self) -> Result<String, Error> {
        let secret = secret().map_err(|error| Error::Other(error.0))?;
        let request = api::CreateLoginLinkRequest { digest: digest_of(&secret) };
        let answer = self.ask(WRITE_WITHOUT_ID, request, rpc!(create_login_link)).await?;
        Ok(format!("{}/login?link={secret}", answer.console_url))
    }

    /// Gets a ticket for the secret of a link, or for an ID token. The other one is empty. Only coordinators may ask.
    #[doc(hidden)]
    pub async fn log_in(&self, secret: String, token: String) -> Result<String, Error> {
        let request = api::LogInRequest { request_id: new_request_id(), secret, token };
        Ok(self.with_whole_deadline().ask(WRITE_WITHOUT_ID, request, rpc!(log_in)).await?.ticket)
    }

    /// Where people log in.
    #[doc(hidden)]
    pub async fn identity_provider(&self) -> Result<Option<Provider>, Error> {
        let api::IdentityProvider { issuer, client, groups } =
            self.ask(None, api::GetProviderRequest {}, rpc!(get_provider)).await?;
        Ok((!issuer.is_empty()).then_some(Provider { issuer, client, groups }))
    }
}
