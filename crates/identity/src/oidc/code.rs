//! The authorization code flow with PKCE (RFC 7636), for a public client.

use serde_json::Value;

use super::device::{Refusal, scopes};
use super::{Provider, http};
use crate::Error;
use crate::invitation::{digest_of, secret};

/// One login. The browser keeps it, so any coordinator can finish it.
#[derive(Debug)]
pub struct CodeFlow {
    /// The secret that binds the provider's code to this browser.
    pub verifier: String,
}

impl CodeFlow {
    /// Begins a login.
    ///
    /// # Errors
    /// If the system has no randomness.
    pub fn new() -> Result<CodeFlow, Error> {
        // One secret is shorter than the standard's 43 characters.
        Ok(CodeFlow { verifier: secret()? + &secret()? })
    }

    /// The `state` with which the provider must send the browser back.
    pub fn state(&self) -> String {
        digest_of(&format!("state {}", self.verifier))
    }

    /// The provider's page for this login. `is_minimal` does not ask for the scope `groups`.
    ///
    /// # Errors
    /// If the provider cannot be reached, or lacks this flow.
    pub async fn address(
        &self,
        provider: &Provider,
        callback: &str,
        is_minimal: bool,
    ) -> Result<String, Error> {
        let found = provider.discover().await?;
        let page =
            found.authorization_endpoint.filter(|page| page.bytes().all(|byte| byte.is_ascii_graphic()));
        let page = page.ok_or_else(|| Error(format!("{} has no login for browsers", provider.issuer)))?;
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("response_type", "code")
            .append_pair("client_id", &provider.client)
            .append_pair("redirect_uri", callback)
            .append_pair("scope", &scopes(found.scopes_supported.as_deref(), usize::from(is_minimal)))
            .append_pair("state", &self.state())
            .append_pair("code_challenge", &digest_of(&self.verifier))
            .append_pair("code_challenge_method", "S256")
            .finish();
        Ok(format!("{page}{}{query}", if page.contains('?') { '&' } else { '?' }))
    }

    /// Exchanges the provider's code for an ID token, which is not verified yet.
    ///
    /// # Errors
    /// If the provider cannot be reached, or refuses the code.
    pub async fn exchange(&self, provider: &Provider, callback: &str, code: &str) -> Result<String, Error> {
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", callback),
            ("client_id", &provider.client),
            ("code_verifier", &self.verifier),
        ];
        let answer = http::post(&provider.discover().await?.token_endpoint, &form).await?;
        if let Some(refusal) = answer.json::<Refusal>() {
            return Err(Error(format!("{} refused the login: {refusal}", provider.issuer)));
        }
        let token = answer.json::<Value>().and_then(|json| Some(json["id_token"].as_str()?.to_owned()));
        token.ok_or_else(|| {
            Error(format!("{} answered {} without an ID token", provider.issuer, answer.status))
        })
    }
}
