//! Errors as `application/problem+json` (RFC 9457), each with the command that helps.

use baton_client::Error;
use http::header::{ALLOW, CONTENT_TYPE, LOCATION, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderName, HeaderValue, Method, Response, StatusCode};
use schemars::JsonSchema;
use serde::Serialize;

pub(crate) const MEDIA_TYPE: &str = "application/problem+json";

/// The cluster's messages name the flags of commands. These are the fields with the same meaning.
const FIELD_NAMES: [(&str, &str); 5] = [
    ("`--param ", "`params."),
    ("`--queue`", "`queue`"),
    ("`--new-regions`", "`new_regions`"),
    ("`--operator`", "`operator`"),
    ("`--role`", "`roles`"),
];

/// Why a request was not carried out.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Problem {
    /// The HTTP status.
    status: u16,
    /// The name of the HTTP status.
    title: &'static str,
    /// As in the errors of `baton -o json`: `usage`, `invalid_plan`, `not_found`, `refused`, `no_quorum` or `error`. A
    /// redirect has `not_leader`.
    code: &'static str,
    /// What happened, for people.
    pub detail: String,
    /// The command that shows what to do; `None` if `detail` says it all.
    command: Option<String>,
    /// Set if the write may have happened. Repeat the request with this `Idempotency-Key`: it takes effect at most once.
    #[serde(skip_serializing_if = "Option::is_none")]
    idempotency_key: Option<Box<str>>,
    #[serde(skip)]
    header: Option<Box<(HeaderName, String)>>,
}

impl Problem {
    fn new(status: StatusCode, code: &'static str, detail: impl Into<String>) -> Self {
        let (status, title) = (status.as_u16(), status.canonical_reason().unwrap_or_default());
        let detail = detail.into();
        Self { status, title, code, detail, command: None, idempotency_key: None, header: None }
    }

    fn with_header(self, name: HeaderName, value: impl Into<String>) -> Self {
        Self { header: Some(Box::new((name, value.into()))), ..self }
    }

    /// The same problem with this command, unless it has one. No command helps with a malformed request.
    pub(crate) fn with_default_command(self, command: impl Into<String>) -> Self {
        let command = (self.status != StatusCode::BAD_REQUEST).then(|| command.into());
        Self { command: self.command.or(command), ..self }
    }

    /// The sender has not shown the key of a console.
    pub fn without_key() -> Self {
        let detail = "send the key from the address that the console printed, as `Authorization: Bearer KEY`";
        let problem = Self::new(StatusCode::UNAUTHORIZED, "refused", detail);
        problem.with_header(WWW_AUTHENTICATE, "Bearer").with_default_command("baton console")
    }

    /// The sender has not shown a certificate.
    pub fn without_certificate() -> Self {
        let detail = "this cluster requires a client certificate; send cert.pem and key.pem of your login";
        Self::new(StatusCode::FORBIDDEN, "refused", detail).with_default_command("baton login INVITATION")
    }

    pub(crate) fn forbidden(detail: String) -> Self {
        Self::new(StatusCode::FORBIDDEN, "refused", detail).with_default_command("baton access list")
    }

    /// Not 409, because the header's standard tells clients to repeat a request after that status.
    pub(crate) fn reused_key() -> Self {
        let detail = "this `Idempotency-Key` was used for a different request; repeat that request unchanged, or use a new key";
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "refused", detail).with_default_command("baton run list")
    }

    pub(crate) fn cross_site() -> Self {
        let detail = "web pages may not use this interface; send the request from a server, without `Origin`";
        Self::new(StatusCode::FORBIDDEN, "refused", detail)
    }

    pub(crate) fn usage(status: StatusCode, detail: impl Into<String>) -> Self {
        Self::new(status, "usage", detail)
    }

    pub(crate) fn malformed(detail: impl Into<String>) -> Self {
        Self::usage(StatusCode::BAD_REQUEST, detail.into() + "; /api/v1/openapi.json describes each request")
    }

    pub(crate) fn wrong_method(allowed: &[Method]) -> Self {
        let allowed = allowed.iter().map(Method::as_str).collect::<Vec<_>>().join(", ");
        Self::usage(StatusCode::METHOD_NOT_ALLOWED, format!("this path allows only {allowed}"))
            .with_header(ALLOW, allowed)
    }

    pub(crate) fn redirect(url: &str) -> Self {
        let detail =
            format!("another coordinator leads; send the same request to {url}, as `curl --location` does");
        Self::new(StatusCode::TEMPORARY_REDIRECT, "not_leader", detail)
            .with_header(LOCATION, url)
            .with_default_command("baton cluster status")
    }

    /// The problem as a response.
    pub fn into_response(mut self) -> Response<String> {
        let header = self.header.take();
        let mut response = Response::new(serde_json::to_string(&self).unwrap_or_default() + "\n");
        *response.status_mut() = StatusCode::from_u16(self.status).unwrap_or_default();
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
        headers.extend(header.and_then(|header| Some((header.0, HeaderValue::try_from(header.1).ok()?))));
        response
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let detail =
            FIELD_NAMES.iter().fold(error.to_string(), |text, (flag, field)| text.replace(flag, field));
        match error {
            Error::NotFound(_) => Self::new(StatusCode::NOT_FOUND, "not_found", detail),
            Error::Refused(_) => Self::new(StatusCode::CONFLICT, "refused", detail),
            Error::Usage(_) => Self::usage(StatusCode::UNPROCESSABLE_ENTITY, detail),
            Error::InvalidPlan(_) => Self::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid_plan", detail),
            Error::Other(_) => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "error", detail)
                .with_default_command("baton cluster status"),
            Error::NoQuorum(failure) => {
                let idempotency_key = failure.request_id.filter(|_| failure.may_be_written).map(Into::into);
                Self { idempotency_key, ..Self::new(StatusCode::SERVICE_UNAVAILABLE, "no_quorum", detail) }
                    .with_header(RETRY_AFTER, "1")
                    .with_default_command("baton cluster status")
            }
        }
    }
}
