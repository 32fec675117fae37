//! `http`: one request. If it could not be sent, nothing happened. If it was sent and the server did not answer, the
//! outcome is unknown.

mod kept;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use baton_drivers::net::tls::{self, Tls};
use baton_drivers::net::{Stream, connect_tcp};
use baton_plan::reserved;
use baton_transport::proxy::Proxy;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{CONTENT_TYPE, HOST, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER, USER_AGENT};
use hyper::{Method, Request, Response, Uri};
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

pub(super) use self::kept::Kept;
use super::call::{NativeCall, block_on};
use super::canary::RequestError;
use super::result::{ActionOutput, ActionResult, write_outputs};

/// Bytes read of an answer's body at most.
const MAX_BODY: usize = 1 << 20;

/// The parameters in the plan.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Http {
    url: String,
    #[serde(default = "get")]
    method: String,
    #[serde(default)]
    headers: BTreeMap<String, Option<String>>,
    body: Option<String>,
    json: Option<Value>,
    /// Coordinators apply this key and remove it. One of an older release passes it on.
    #[serde(rename = "escape")]
    _escape: Option<String>,
    expect: Option<Vec<u16>>,
    #[serde(default)]
    already: Vec<u16>,
    #[serde(default)]
    no_effect: Vec<u16>,
    #[serde(default = "not_found")]
    absent: Vec<u16>,
    #[serde(default, rename = "where")]
    must_hold: BTreeMap<String, String>,
    #[serde(default)]
    outputs: BTreeMap<String, String>,
    idempotency_key: Option<String>,
    token_header: Option<String>,
    #[serde(default)]
    may_fail: bool,
    #[serde(default = "default_timeout")]
    timeout: u64,
    #[serde(default)]
    tls: Tls,
}

fn get() -> String {
    "GET".to_owned()
}

fn not_found() -> Vec<u16> {
    vec![404]
}

fn default_timeout() -> u64 {
    30_000
}

/// Sends the request and interprets the answer.
pub(super) fn perform(params: Http, call: &NativeCall) -> ActionResult {
    let answer = block_on(request(&params, call));
    if params.may_fail && !call.is_question { ignore_failure(answer) } else { answer }
}

/// For `mayFail`: the request counts as done, whatever its result. The output `delivered` tells whether it succeeded.
fn ignore_failure(answer: ActionResult) -> ActionResult {
    let (mut success, arrived) = match answer {
        ActionResult::Done(success) => (success, true),
        ActionResult::NotStarted(why) => return ActionResult::NotStarted(why),
        failure => {
            (ActionOutput { outputs: Vec::new(), text: format!("{}\n", failure.into_reason()) }, false)
        }
    };
    success.outputs.push(("delivered".into(), arrived.to_string()));
    ActionResult::Done(success)
}

async fn request(params: &Http, call: &NativeCall) -> Result<ActionResult, ActionResult> {
    let nothing = ActionResult::NothingHappened;
    let uri = params.uri().map_err(nothing)?;
    let mut request = params.build_request(&uri, call).map_err(nothing)?;
    let deadline = Instant::now() + Duration::from_millis(params.timeout);
    let connected = timeout_at(deadline, connect(&uri, &params.tls, &mut request)).await;
    let late = |_| {
        ActionResult::TimedOutWithoutEffect(format!(
            "no connection to {} within {}ms",
            params.url, params.timeout
        ))
    };
    let mut sender = connected.map_err(late)?.map_err(|error| nothing(error.into_reason()))?;
    if call.only_connects {
        return Ok(ActionResult::done([]));
    }
    call.check_may_act()?;
    let sent = format!("the request was sent to {}", params.url);
    let answer = async {
        let response = sender.send_request(request).await.map_err(|error| describe_error(&error))?;
        params.read(response).await
    };
    match timeout_at(deadline, answer).await {
        Ok(Ok(response)) => {
            let result = params.interpret(&response, call.is_question);
            let has_failed = !params.may_fail && !matches!(result, ActionResult::Done(_));
            if let Some(seconds) = response.retry_after_s().filter(|_| has_failed) {
                // Without this output, the usual backoff applies.
                let _ = write_outputs(
                    &call.attempt.output(),
                    &[(reserved::RETRY_AFTER.into(), seconds.to_string())],
                );
            }
            Ok(result)
        }
        Ok(Err(why)) => Err(ActionResult::Unknown(format!("{sent}, and {why}"))),
        Err(_) => {
            Err(ActionResult::TimedOut(format!("{sent}, and no answer came within {}ms", params.timeout)))
        }
    }
}

/// Whether an encoded value becomes `.` or `..` on a server that decodes a path before it resolves it.
fn hides_dot_segment(segment: &str) -> bool {
    let decoded = segment.replace("%2E", ".").replace("%2F", "/").replace("%5C", "/");
    decoded != segment && decoded.split('/').any(|part| matches!(part, "." | ".."))
}

/// hyper's message and that of its cause.
fn describe_error(error: &hyper::Error) -> String {
    let cause = std::error::Error::source(error).map(|cause| format!(": {cause}"));
    format!("the connection broke ({error}{})", cause.unwrap_or_default())
}

/// Connects, and sends no request yet.
async fn connect(
    uri: &Uri,
    tls: &Tls,
    request: &mut Request<Full<Bytes>>,
) -> Result<SendRequest<Full<Bytes>>, RequestError> {
    use RequestError::{Refused, Unserved};
    let host =
        uri.host().ok_or_else(|| Refused("the address names no host".into()))?.trim_matches(['[', ']']);
    let is_tls = match uri.scheme_str() {
        Some("https") => true,
        Some("http") => false,
        _ => return Err(Refused("the address is neither http nor https".into())),
    };
    let port = uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
    let mut stream: Stream = match Proxy::find(uri).map_err(Refused)? {
        Some(proxy) => Box::new(proxy.connect(request).await.map_err(Unserved)?),
        None => connect_tcp(host, port)
            .await
            .map_err(|error| Unserved(format!("{host}:{port} cannot be reached: {error}")))?,
    };
    if is_tls {
        stream = tls::connect(tls, host, stream).await.map_err(Refused)?;
    }
    let (sender, connection) =
        http1::handshake(TokioIo::new(stream)).await.map_err(|error| Unserved(error.to_string()))?;
    // If the connection breaks, the request fails too, so this result is not needed.
    tokio::spawn(connection);
    Ok(sender)
}

/// An answer that was read completely.
struct ReceivedResponse {
    status: u16,
    headers: HeaderMap,
    body: String,
    json: Option<Value>,
}

impl Http {
    fn uri(&self) -> Result<Uri, String> {
        let url = self.url.trim_start_matches('\u{feff}').trim();
        url.parse().map_err(|error| format!("`{}`: {error}", self.url))
    }

    fn build_request(&self, uri: &Uri, call: &NativeCall) -> Result<Request<Full<Bytes>>, String> {
        let method = Method::from_bytes(self.method.as_bytes()).map_err(|error| error.to_string())?;
        if uri.path().split('/').any(hides_dot_segment) {
            return Err(format!(
                "a value in {} has the segment `.` or `..`, which would change the path; nothing was sent",
                self.url
            ));
        }
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        let body = match (&self.body, &self.json) {
            (Some(body), _) => body.clone(),
            (None, Some(json)) => fit_pager_summary(json.clone()).to_string(),
            (None, None) => String::new(),
        };
        let request = Request::builder().method(method).uri(path).body(Full::from(body));
        let mut request = request.map_err(|error| error.to_string())?;
        *request.headers_mut() = self.build_headers(uri, call)?;
        Ok(request)
    }

    fn build_headers(&self, uri: &Uri, call: &NativeCall) -> Result<HeaderMap, String> {
        let host = uri.authority().map_or("", |authority| {
            let whole = authority.as_str();
            whole.rsplit_once('@').map_or(whole, |(_, host)| host)
        });
        let mut headers = HeaderMap::new();
        let mut put = |name: &str, value: &str| {
            let cannot = |error: String| format!("the header `{name}` cannot be sent: {error}");
            let named = HeaderName::from_bytes(name.as_bytes()).map_err(|error| cannot(error.to_string()))?;
            let value = HeaderValue::from_str(value).map_err(|error| cannot(error.to_string()))?;
            headers.insert(named, value);
            Ok::<_, String>(())
        };
        put(HOST.as_str(), host)?;
        put(USER_AGENT.as_str(), concat!("baton/", env!("CARGO_PKG_VERSION")))?;
        if self.json.is_some() {
            put(CONTENT_TYPE.as_str(), "application/json")?;
        }
        if let (Some(name), Some(id)) = (&self.idempotency_key, &call.request_id) {
            put(name, id)?;
        }
        if let Some(name) = &self.token_header {
            put(name, &call.token.to_string())?;
        }
        let mut given = self.headers.iter().filter_map(|(name, value)| Some((name, value.as_ref()?)));
        given.try_for_each(|(name, value)| put(name, value))?;
        Ok(headers)
    }

    async fn read(&self, response: Response<Incoming>) -> Result<ReceivedResponse, String> {
        let (head, body) = response.into_parts();
        let read = Limited::new(body, MAX_BODY).collect().await;
        let wants_body = !self.must_hold.is_empty() || !self.outputs.is_empty();
        let body = match read {
            Ok(body) => String::from_utf8_lossy(&body.to_bytes()).into_owned(),
            Err(error) if wants_body => {
                return Err(format!("its answer could not be read completely: {error}"));
            }
            // The status alone tells the outcome.
            Err(_) => String::new(),
        };
        let json = serde_json::from_str(&body).ok();
        Ok(ReceivedResponse { status: head.status.as_u16(), headers: head.headers, body, json })
    }

    fn interpret(&self, response: &ReceivedResponse, is_question: bool) -> ActionResult {
        let status = response.status;
        let is_expected = match &self.expect {
            Some(expected) => expected.contains(&status),
            None => (200..300).contains(&status),
        };
        let describe = || format!("{} answered {status}{}", self.url, excerpt(&response.body));
        if self.already.contains(&status) {
            let mut output = self.to_output(response);
            output.outputs.push(("already".into(), "true".into()));
            return ActionResult::Done(output);
        }
        match is_expected {
            true => match self.find_mismatch(response) {
                None => ActionResult::Done(self.to_output(response)),
                Some(why) => ActionResult::Failed(format!("{}, and {why}", describe())),
            },
            false if is_question && self.absent.contains(&status) => ActionResult::Failed(describe()),
            false if is_question => ActionResult::Unknown(describe()),
            false if self.no_effect.contains(&status) => ActionResult::NothingHappened(describe()),
            false if leaves_outcome_unknown(status) => ActionResult::Unknown(describe()),
            false => ActionResult::Failed(describe()),
        }
    }

    /// Describes the first value in the answer's JSON that is not as `where` requires.
    fn find_mismatch(&self, response: &ReceivedResponse) -> Option<String> {
        self.must_hold.iter().find_map(|(pointer, wanted)| {
            let found = response.value_at(pointer);
            (found.as_deref() != Some(wanted)).then(|| match found {
                Some(found) => format!("`{pointer}` is `{found}`, not `{wanted}`"),
                None => format!("there is no `{pointer}` in it"),
            })
        })
    }

    fn to_output(&self, response: &ReceivedResponse) -> ActionOutput {
        let mut outputs = vec![("status".to_owned(), response.status.to_string())];
        for (name, from) in &self.outputs {
            let value = match from.strip_prefix("header:") {
                Some(header) => {
                    response.headers.get(header).and_then(|value| value.to_str().ok()).map(str::to_owned)
                }
                None => response.value_at(from),
            };
            outputs.extend(value.map(|value| (name.clone(), value)));
        }
        ActionOutput { outputs, text: response.body.clone() }
    }
}

/// Whether a status leaves the outcome open. Gateways send 502 to 504, and Cloudflare 520 to 524, when the server
/// behind them stops answering. 302 and 303 only point to the place of the result.
fn leaves_outcome_unknown(status: u16) -> bool {
    matches!(status, 302 | 303 | 502..=504 | 520..=524)
}

impl ReceivedResponse {
    /// The header `Retry-After`, which is a number of seconds or a date.
    fn retry_after_s(&self) -> Option<u64> {
        let text = self.headers.get(RETRY_AFTER)?.to_str().ok()?;
        let until_date = || httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok();
        text.parse().ok().or_else(|| Some(until_date()?.as_secs() + 1))
    }

    /// The value at a JSON pointer: a string without quotes, anything else as JSON.
    fn value_at(&self, pointer: &str) -> Option<String> {
        self.json.as_ref()?.pointer(pointer).map(|value| match value {
            Value::String(text) => text.clone(),
            other => other.to_string(),
        })
    }
}

/// Shortens the summary of an event for PagerDuty, which would refuse the whole event.
fn fit_pager_summary(mut json: Value) -> Value {
    const MAX_CHARS: usize = 1024;
    if json["event_action"] == "trigger"
        && let Some(Value::String(summary)) = json.pointer_mut("/payload/summary")
        && summary.chars().count() > MAX_CHARS
    {
        *summary = summary.chars().take(MAX_CHARS - 1).chain(['…']).collect();
    }
    json
}

/// The first 200 characters of a body, for an error message.
fn excerpt(body: &str) -> String {
    let short: String = body.trim().chars().take(200).collect();
    if short.is_empty() { String::new() } else { format!(": {short}") }
}
