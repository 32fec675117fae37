//! Requests to the provider. HTTPS is required except on loopback, where tests run their provider.

use std::error::Error as StdError;
use std::sync::Arc;
use std::time::Duration;

use baton_transport::proxy::Proxy;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST, USER_AGENT};
use hyper::{Method, Request, Uri};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use serde::de::DeserializeOwned;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::Error;
use crate::wire::Wire;

/// What a request accepts from a server.
#[derive(Clone, Copy)]
pub struct Limits {
    pub timeout: Duration,
    pub answer_bytes: usize,
    pub requires_https: bool,
}

const PROVIDER: Limits =
    Limits { timeout: Duration::from_secs(10), answer_bytes: 1 << 20, requires_https: true };
/// How many characters of an unexpected answer are shown.
const MAX_SHOWN_CHARS: usize = 120;

/// A provider's answer.
pub struct Answer {
    pub(super) status: u16,
    pub(super) body: Bytes,
}

impl Answer {
    /// The answer, if it is JSON with these fields.
    pub fn json<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_slice(&self.body).ok()
    }

    /// Whether the error is temporary, so that a retry may succeed.
    pub(super) fn is_temporary(&self) -> bool {
        matches!(self.status, 408 | 425 | 429 | 500..)
    }

    /// Describes an unexpected answer in one sentence.
    pub fn describe_unexpected(&self, whose: &str) -> String {
        let text = String::from_utf8_lossy(&self.body);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let start: String =
            text.chars().filter(|letter| !letter.is_control()).take(MAX_SHOWN_CHARS).collect();
        format!("{whose} answered {} and `{start}`, which is not the expected answer", self.status)
    }
}

/// Reads a document.
pub(super) async fn get<T: DeserializeOwned>(address: &str) -> Result<T, Error> {
    let answer = fetch(Method::GET, address, &[], String::new(), PROVIDER).await?;
    let found = if answer.status == 200 { answer.json() } else { None };
    found.ok_or_else(|| Error(answer.describe_unexpected(address)))
}

/// Sends a form.
pub(super) async fn post(address: &str, form: &[(&str, &str)]) -> Result<Answer, Error> {
    post_within(address, &[], form, PROVIDER).await
}

/// Sends a form to any server.
pub async fn post_within(
    address: &str,
    headers: &[(&str, &str)],
    form: &[(&str, &str)],
    limits: Limits,
) -> Result<Answer, Error> {
    let fields: Vec<_> = form.iter().map(|(name, value)| format!("{name}={}", url_encode(value))).collect();
    fetch(Method::POST, address, headers, fields.join("&"), limits).await
}

/// URL-encodes a form value.
fn url_encode(value: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    value
        .bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

async fn fetch(
    method: Method,
    address: &str,
    headers: &[(&str, &str)],
    body: String,
    limits: Limits,
) -> Result<Answer, Error> {
    let failed = |why: String| Error(format!("{address} cannot be reached: {why}"));
    let asked = tokio::time::timeout(limits.timeout, exchange(method, address, headers, body, limits)).await;
    asked.map_err(|_| failed("it does not answer".into()))?.map_err(|error| failed(error.to_string()))
}

async fn exchange(
    method: Method,
    address: &str,
    headers: &[(&str, &str)],
    body: String,
    limits: Limits,
) -> Result<Answer, Box<dyn StdError + Send + Sync>> {
    let uri: Uri = address.parse().map_err(|_| "this is not a valid address")?;
    let host = uri.host().ok_or("it names no host")?.trim_matches(['[', ']']).to_owned();
    let secure = uri.scheme_str() == Some("https");
    if limits.requires_https && !secure && !["127.0.0.1", "::1", "localhost"].contains(&host.as_str()) {
        return Err("a provider must have an address that begins with https://".into());
    }
    let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
    let mut request = headers
        .iter()
        .fold(Request::builder(), |request, (name, value)| request.header(*name, *value))
        .method(method)
        .uri(uri.path_and_query().map_or("/", |path| path.as_str()))
        .header(HOST, uri.authority().map_or(host.as_str(), |authority| authority.as_str()))
        // Some web firewalls block requests without it.
        .header(USER_AGENT, concat!("baton/", env!("CARGO_PKG_VERSION")))
        .header(ACCEPT, "application/json")
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(Full::new(Bytes::from(body)))?;
    let stream = match Proxy::find(&uri)? {
        Some(proxy) => proxy.connect(&mut request).await?,
        None => TcpStream::connect((host.as_str(), port)).await?,
    };
    let stream: Wire = if secure {
        let name = ServerName::try_from(host)?;
        Box::new(TlsConnector::from(tls_config()?).connect(name, stream).await?)
    } else {
        Box::new(stream)
    };
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let response = sender.send_request(request).await?;
    let status = response.status().as_u16();
    let body = Limited::new(response.into_body(), limits.answer_bytes).collect().await?;
    Ok(Answer { status, body: body.to_bytes() })
}

/// Trusts the same authorities as this machine.
fn tls_config() -> Result<Arc<ClientConfig>, rustls::Error> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let provider = crate::credentials::crypto_provider();
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}
