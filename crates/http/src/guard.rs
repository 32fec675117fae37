//! Refuses requests before they reach the cluster: those of other web sites, and those beyond a limit.

use std::error::Error;
use std::net::IpAddr;
use std::time::Duration;

use http::header::{CONTENT_TYPE, HOST, ORIGIN};
use http::request::Parts;
use http::uri::Authority;
use http::{HeaderMap, StatusCode};
use http_body::Body;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use tokio::time::timeout;

use crate::problem::Problem;

/// The longest name of an operator or a role, and the longest idempotency key.
pub const MAX_NAME_CHARS: usize = 200;
/// The query of a redirected write begins with this, because a redirect cannot add a header.
pub(crate) const KEY_QUERY: &str = "idempotency_key=";
/// How long a body may take to arrive.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// How much of a body that is too large is still read. A sender that is cut off while it sends never sees the answer.
const MAX_DISCARDED_BYTES: usize = 32 << 20;

/// Refuses what a page of another site makes a browser send. Browsers put `Origin` on every such POST, and programs send
/// none. A host name is not trusted even if it matches, because whoever owns a name can point it at this address.
///
/// # Errors
/// If the request comes from a web page of another site.
pub fn check_origin(head: &Parts) -> Result<(), Problem> {
    let Some(origin) = head.headers.get(ORIGIN) else { return Ok(()) };
    let host = head.headers.get(HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
    let is_own = |own: &Authority| {
        let is_address = own.host().trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        (is_address || own.host() == "localhost")
            && ["http", "https"].iter().any(|scheme| *origin == format!("{scheme}://{own}"))
    };
    match host.as_ref().or(head.uri.authority()).is_some_and(is_own) {
        true => Ok(()),
        false => Err(Problem::cross_site()),
    }
}

/// Reads the body of a POST. An empty one counts as `{}`.
pub(crate) async fn read_json<B>(head: &Parts, mut body: B, max_bytes: usize) -> Result<Vec<u8>, Problem>
where
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin,
{
    let read = async {
        match Limited::new(&mut body, max_bytes).collect().await.map(|whole| Vec::from(whole.to_bytes())) {
            Ok(bytes) => return Ok(bytes),
            Err(error) if error.is::<LengthLimitError>() => {}
            Err(error) => return Err(Problem::malformed(format!("the body cannot be read: {error}"))),
        }
        let mut rest = Limited::new(&mut body, MAX_DISCARDED_BYTES);
        while rest.frame().await.is_some_and(|frame| frame.is_ok()) {}
        let detail = format!("the body is larger than {} MiB", max_bytes >> 20);
        Err(Problem::usage(StatusCode::PAYLOAD_TOO_LARGE, detail))
    };
    let bytes = timeout(BODY_TIMEOUT, read).await.map_err(|_| {
        let detail = format!("the body did not arrive within {} s", BODY_TIMEOUT.as_secs());
        Problem::usage(StatusCode::REQUEST_TIMEOUT, detail)
    })??;
    // A form cannot send this type, and a script of another site needs a permission that it never gets.
    let media_type = head.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    if !bytes.is_empty()
        && !media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case("application/json"))
    {
        let detail = "the body must be JSON, with the header `Content-Type: application/json`";
        return Err(Problem::usage(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail));
    }
    if head.uri.query().is_some_and(|query| !query.is_empty()) && redirected_key(head).is_none() {
        return Err(Problem::malformed("a POST has no query parameters; put the fields into the JSON body"));
    }
    // Some editors and PowerShell begin a file with a byte-order mark.
    match bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes).trim_ascii_start() {
        [] => Ok(b"{}".to_vec()),
        json @ [b'{', ..] => Ok(json.to_vec()),
        _ => Err(Problem::malformed("the body must be a JSON object in UTF-8")),
    }
}

/// The request ID that a coordinator has put into the address of a redirect.
pub(crate) fn redirected_key(head: &Parts) -> Option<&str> {
    let key = head.uri.query()?.strip_prefix(KEY_QUERY)?;
    let is_hex = key.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_hex && (1..=MAX_NAME_CHARS).contains(&key.len())).then_some(key)
}

/// The request ID that the sender has chosen.
pub(crate) fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, Problem> {
    let Some(key) = headers.get("idempotency-key") else { return Ok(None) };
    if headers.get_all("idempotency-key").iter().any(|other| other != key) {
        return Err(Problem::malformed("`Idempotency-Key` is given twice"));
    }
    // The header's standard writes the key in quotes.
    match key.to_str().map(|key| key.strip_prefix('"').and_then(|key| key.strip_suffix('"')).unwrap_or(key)) {
        Ok(key) if !key.trim().is_empty() && key.len() <= MAX_NAME_CHARS && !key.contains('\t') => {
            Ok(Some(key.to_owned()))
        }
        _ => Err(Problem::malformed(format!(
            "`Idempotency-Key` must have 1 to {MAX_NAME_CHARS} printable ASCII characters"
        ))),
    }
}
