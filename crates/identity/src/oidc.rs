//! Login at an identity provider, by OpenID Connect. [`device`] is the person's side: it works over SSH, because the browser
//! may be on any machine. [`code`] is the login to the console. [`token`] is the coordinator's side.

pub mod code;
pub mod device;
#[doc(hidden)]
pub mod http;
pub mod token;
mod verifier;

use serde::Deserialize;

use crate::Error;

/// What a cluster knows about its provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Provider {
    /// The provider's address, as its tokens name it.
    pub issuer: String,
    /// The client id of this cluster at the provider.
    pub client: String,
    /// The claim that lists a person's groups.
    pub groups: String,
}

/// The endpoints in a provider's discovery document.
#[derive(Debug, Clone, Deserialize)]
struct Discovery {
    issuer: String,
    jwks_uri: String,
    authorization_endpoint: Option<String>,
    device_authorization_endpoint: Option<String>,
    token_endpoint: String,
    scopes_supported: Option<Vec<String>>,
}

impl Provider {
    async fn discover(&self) -> Result<Discovery, Error> {
        let address = format!("{}/.well-known/openid-configuration", self.issuer.trim_end_matches('/'));
        let found: Discovery = http::get(&address).await?;
        if found.issuer != self.issuer {
            return Err(Error(format!("{} calls itself {}; use that name", self.issuer, found.issuer)));
        }
        Ok(found)
    }

    /// The keys with which the provider signs, as it publishes them.
    ///
    /// # Errors
    /// If it cannot be reached.
    pub async fn keys(&self) -> Result<token::Keys, Error> {
        http::get(&self.discover().await?.jwks_uri).await
    }
}
