//! Requests to the provider. HTTPS is required except on loopback, where tests run their provider.

use std::error::Error as StdError;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST};
use hyper::{Method, Request, Uri};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use serde::de::DeserializeOwned;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::Error;
use crate::wire::Wire;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest answer, bytes.
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// How many characters of an unexpected answer are shown.
const MAX_SHOWN_CHARS: usize = 120;

/// A provider's answer.
pub(super) struct Answer {
    pub(super) status: u16,
    pub(super) body: Bytes,
}

impl Answer {
    /// The answer, if it is JSON with these fields.
    pub(super) fn json<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_slice(&self.body).ok()
    }

    /// Whether the error is temporary, so that a retry may succeed.
    pub(super) fn is_temporary(&self) -> bool {
        matches!(self.status, 408 | 425 | 429 | 500..)
    }

    /// Describes an unexpected answer in one sentence.
    pub(super) fn describe_unexpected(&self, whose: &str) -> String {
        let text = String::from_utf8_lossy(&self.body);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let start: String =
            text.chars().filter(|letter| !letter.is_control()).take(MAX_SHOWN_CHARS).collect();
        format!("{whose} answered {} and `{start}`, which is not the expected answer", self.status)
    }
}

/// Reads a document.
pub(super) async fn get<T: DeserializeOwned>(address: &str) -> Result<T, Error> {
    let answer = fetch(Method::GET, address, String::new()).await?;
    let found = if answer.status == 200 { answer.json() } else { None };
    found.ok_or_else(|| Error(answer.describe_unexpected(address)))
}

/// Sends a form.
pub(super) async fn post(address: &str, form: &[(&str, &str)]) -> Result<Answer, Error> {
    let fields: Vec<_> = form.iter().map(|(name, value)| format!("{name}={}", url_encode(value))).collect();
    fetch(Method::POST, address, fields.join("&")).await
}

/// URL-encodes a form value.
fn url_encode(value: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    value
        .bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

async fn fetch(method: Method, address: &str, body: String) -> Result<Answer, Error> {
    let failed = |why: String| Error(format!("{address} cannot be reached: {why}"));
    let asked = tokio::time::timeout(REQUEST_TIMEOUT, exchange(method, address, body)).await;
    asked.map_err(|_| failed("it does not answer".into()))?.map_err(|error| failed(error.to_string()))
}

async fn exchange(
    method: Method,
    address: &str,
    body: String,
) -> Result<Answer, Box<dyn StdError + Send + Sync>> {
    let uri: Uri = address.parse().map_err(|_| "this is not a valid address")?;
    let host = uri.host().ok_or("it names no host")?.trim_matches(['[', ']']).to_owned();
    let secure = uri.scheme_str() == Some("https");
    if !secure && !["127.0.0.1", "::1", "localhost"].contains(&host.as_str()) {
        return Err("a provider must have an address that begins with https://".into());
    }
    let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
    let stream = TcpStream::connect((host.as_str(), port)).await?;
    let request = Request::builder()
        .method(method)
        .uri(uri.path_and_query().map_or("/", |path| path.as_str()))
        .header(HOST, uri.authority().map_or(host.as_str(), |authority| authority.as_str()))
        .header(ACCEPT, "application/json")
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(Full::new(Bytes::from(body)))?;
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
    let body = Limited::new(response.into_body(), MAX_ANSWER_BYTES).collect().await?;
    Ok(Answer { status, body: body.to_bytes() })
}

/// Trusts the same authorities as this machine.
fn tls_config() -> Result<Arc<ClientConfig>, rustls::Error> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}
