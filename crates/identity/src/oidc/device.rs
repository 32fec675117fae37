//! The device flow (RFC 8628): a person opens an address in any browser, and types a code.

use std::fmt;
use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;

use super::code::CodeFlow;
use super::http::{self, Answer};
use super::{Discovery, Provider};
use crate::Error;
use crate::invitation::digest_of;

/// The polling interval, if the provider sets none.
const POLL_INTERVAL_S: u64 = 5;
/// How many polls in a row may fail for technical reasons, such as a gateway that restarts.
const MAX_FAILED_POLLS: u32 = 5;
/// The scopes to request, if the provider supports them.
const SCOPES: [&str; 4] = ["openid", "profile", "email", "groups"];

/// What the person has to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Prompt {
    /// The address to open.
    pub address: String,
    /// The code to type there.
    pub code: String,
}

#[derive(Deserialize)]
struct DeviceAuthorization {
    device_code: String,
    user_code: String,
    // Google's name is older than the standard.
    #[serde(alias = "verification_url")]
    verification_uri: String,
    interval: Option<u64>,
}

/// The provider's error response.
#[derive(Debug, Deserialize)]
pub(super) struct Refusal {
    error: String,
    error_description: Option<String>,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.error_description {
            // Entra writes several lines.
            Some(why) => {
                write!(f, "{} ({})", why.split_whitespace().collect::<Vec<_>>().join(" "), self.error)
            }
            None => f.write_str(&self.error),
        }
    }
}

/// What to do after polling a pending login.
#[derive(Debug, PartialEq)]
enum PollResult {
    /// The person has logged in, and this is the ID token.
    LoggedIn(String),
    /// The person is not ready yet.
    Wait,
    /// The person is not ready yet, and the provider asks for slower polling.
    SlowDown,
    /// The response contains nothing about the login.
    TemporaryError(String),
    /// The provider has refused the login.
    Refused(String),
}

/// Lets a person log in, and returns the ID token. `ask` tells the person what to do.
///
/// # Errors
/// If the provider cannot be reached, or the person declines or takes too long.
pub async fn login(provider: &Provider, ask: impl FnOnce(Prompt)) -> Result<String, Error> {
    let found = provider.discover().await?;
    // Keycloak demands PKCE here too, once the client has it for the console. Other providers ignore it.
    let CodeFlow { verifier } = CodeFlow::new()?;
    let begun = begin(provider, &found, &digest_of(&verifier)).await?;
    ask(Prompt { address: begun.verification_uri, code: begun.user_code });
    let mut pause_s = begun.interval.unwrap_or(POLL_INTERVAL_S);
    let form = [
        ("grant_type", "urn:ietf:params:oauth:grant-type:device_code"),
        ("device_code", begun.device_code.as_str()),
        ("client_id", provider.client.as_str()),
        ("code_verifier", verifier.as_str()),
    ];
    let mut failed_polls = 0;
    loop {
        match parse_poll(http::post(&found.token_endpoint, &form).await) {
            PollResult::LoggedIn(token) => return Ok(token),
            PollResult::Wait => failed_polls = 0,
            PollResult::SlowDown => (failed_polls, pause_s) = (0, pause_s + POLL_INTERVAL_S),
            PollResult::TemporaryError(why) if failed_polls == MAX_FAILED_POLLS => {
                return Err(Error(format!("{why}; try `baton login` again later")));
            }
            PollResult::TemporaryError(_) => failed_polls += 1,
            PollResult::Refused(why) => {
                return Err(Error(format!("{} refused the login: {why}", provider.issuer)));
            }
        }
        tokio::time::sleep(Duration::from_secs(pause_s << failed_polls)).await;
    }
}

async fn begin(
    provider: &Provider,
    found: &Discovery,
    challenge: &str,
) -> Result<DeviceAuthorization, Error> {
    let Provider { issuer, client, .. } = provider;
    let address = found.device_authorization_endpoint.as_deref().ok_or_else(|| {
        Error(format!("{issuer} has no device flow; an administrator can use `baton access invite`"))
    })?;
    let begin = async |scope: &str| {
        let pkce = [("code_challenge", challenge), ("code_challenge_method", "S256")];
        http::post(address, &[[("client_id", client.as_str()), ("scope", scope)], pkce].concat()).await
    };
    let supported = found.scopes_supported.as_deref();
    let mut answer = begin(&scopes(supported, 0)).await?;
    // A provider may support a scope and still deny it to this client.
    for denials in 1..SCOPES.len() {
        if answer.json::<Refusal>().is_some_and(|refusal| refusal.error == "invalid_scope") {
            answer = begin(&scopes(supported, denials)).await?;
        }
    }
    if let Some(refusal) = answer.json::<Refusal>() {
        return Err(Error(format!("{issuer} does not let client `{client}` begin a login: {refusal}")));
    }
    answer.json().ok_or_else(|| Error(answer.describe_unexpected(address)))
}

/// The scopes to request. A provider that lists none may support all of them. Each denial drops the last one.
pub(super) fn scopes(supported: Option<&[String]>, denials: usize) -> String {
    let is_known = |scope: &&str| supported.is_none_or(|known| known.iter().any(|known| known == scope));
    let others = SCOPES[1..].iter().copied().take(SCOPES.len().saturating_sub(1 + denials)).filter(is_known);
    SCOPES[..1].iter().copied().chain(others).collect::<Vec<_>>().join(" ")
}

fn parse_poll(asked: Result<Answer, Error>) -> PollResult {
    #[derive(Deserialize)]
    struct Token {
        id_token: String,
    }
    let answer = match asked {
        Ok(answer) => answer,
        Err(error) => return PollResult::TemporaryError(error.0),
    };
    if let Some(Token { id_token }) = answer.json() {
        return PollResult::LoggedIn(id_token);
    }
    let unexpected = || PollResult::TemporaryError(answer.describe_unexpected("the identity provider"));
    match answer.json::<Refusal>() {
        Some(refusal) if refusal.error == "authorization_pending" => PollResult::Wait,
        Some(refusal) if refusal.error == "slow_down" => PollResult::SlowDown,
        _ if answer.is_temporary() => unexpected(),
        Some(refusal) => PollResult::Refused(refusal.to_string()),
        None if answer.json::<Value>().is_some() => PollResult::Refused("it sent no ID token".to_owned()),
        None => unexpected(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(status: u16, text: &str) -> PollResult {
        parse_poll(Ok(Answer { status, body: text.to_owned().into() }))
    }

    #[test]
    fn only_scopes_that_the_provider_knows_are_asked_for() {
        let all =
            |known: &[&str]| scopes(Some(&known.iter().map(|one| (*one).to_owned()).collect::<Vec<_>>()), 0);
        assert_eq!(
            [0, 1, 9].map(|denials| scopes(None, denials)),
            ["openid profile email groups", "openid profile email", "openid"]
        );
        // As Entra has them.
        assert_eq!(all(&["openid", "profile", "email", "offline_access"]), "openid profile email");
        assert_eq!(all(&["offline_access"]), "openid");
    }

    #[test]
    fn a_login_goes_on_until_the_provider_says_something_about_it() {
        for (status, text, result) in [
            (200, r#"{"id_token": "t", "token_type": "Bearer"}"#, PollResult::LoggedIn("t".into())),
            (400, r#"{"error": "authorization_pending"}"#, PollResult::Wait),
            (428, r#"{"error": "authorization_pending", "error_description": "x"}"#, PollResult::Wait),
            (403, r#"{"error": "slow_down"}"#, PollResult::SlowDown),
        ] {
            assert_eq!(after(status, text), result);
        }
        let passing = [
            (502, "<html>Bad Gateway</html>"),
            (200, "<html>Sign in to the Wi-Fi</html>"),
            (429, r#"{"error": "temporarily_unavailable"}"#),
            (503, r#"{"error": "server_error"}"#),
            (500, ""),
        ];
        for (status, text) in passing {
            assert!(matches!(after(status, text), PollResult::TemporaryError(_)), "{status} {text}");
        }
        assert!(matches!(parse_poll(Err(Error("unreachable".into()))), PollResult::TemporaryError(_)));
    }

    #[test]
    fn a_refusal_is_told_in_the_words_of_the_provider() {
        let refused = |text| match after(400, text) {
            PollResult::Refused(why) => why,
            other => panic!("{other:?}"),
        };
        assert_eq!(
            refused(r#"{"error": "access_denied", "error_description": "The end user denied it."}"#),
            "The end user denied it. (access_denied)"
        );
        let lines = r#"{"error": "invalid_grant", "error_description": "AADSTS7000: no.\r\nTrace ID: 1"}"#;
        assert_eq!(refused(lines), "AADSTS7000: no. Trace ID: 1 (invalid_grant)");
        assert_eq!(refused(r#"{"error": "expired_token"}"#), "expired_token");
        assert_eq!(refused(r#"{"access_token": "t"}"#), "it sent no ID token");
    }
}
