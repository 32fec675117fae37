//! `POST /signals/…`: alerts and events of other systems, over plain HTTP on the coordinators' own port.
//!
//! A sender gets 200 once the signals are in the log, and 503 if it should send them again. Each signal has an id that
//! its sender made, so a repeat counts once.

mod alertmanager;
mod cloudevents;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use baton_api::SendSignalRequest;
use baton_api::operator_client::OperatorClient;
use baton_identity::accept::Caller;
use baton_transport::connect::{Connect, endpoint};
use futures::stream::{self, StreamExt};
use http_body_util::{BodyExt, Full, Limited};
use tokio::time::{Instant, sleep};
use tonic::body::Body;
use tonic::codegen::http::header::{ALLOW, CONTENT_TYPE};
use tonic::codegen::http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode};
use tonic::codegen::{BoxFuture, Bytes, Service};
use tonic::server::NamedService;
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::access::claims::caller_of;
use crate::blocking::in_place;
use crate::grpc::operator::OperatorService;
use crate::locks::lock;

/// The largest body, bytes. Alertmanager sends all alerts of a group at once, and does not resend a body that is too large.
const MAX_BODY_BYTES: usize = 32 << 20;
/// Once it is parsed, an object takes some 700 bytes, however short its text is.
const MAX_BRACKETS: usize = 250_000;
const MAX_COMMAS: usize = 1_000_000;
/// How much of a larger body is read, bytes. A sender that is cut off while it sends never sees the answer.
const MAX_DISCARDED_BYTES: usize = 64 << 20;
/// How many signals of one message are on their way into the log at a time. As many fit into one entry.
const MAX_IN_FLIGHT: usize = 512;
/// How long the leader may take to answer, and how long a signal waits for one.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a signal is repeated that no leader has taken.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The connections of one message, by address.
type Leaders = Mutex<BTreeMap<String, Channel>>;

/// The service for `/signals/…`.
#[derive(Clone)]
pub(crate) struct SignalService {
    pub(crate) operator: Arc<OperatorService>,
    pub(crate) connect: Arc<dyn Connect>,
}

impl NamedService for SignalService {
    const NAME: &'static str = "signals";
}

/// A signal, or why it cannot be read.
type ParsedSignal = Result<SendSignalRequest, String>;

/// A refusal: a status code and a sentence.
type Refusal = (StatusCode, String);

fn bad_request(text: impl Into<String>) -> Refusal {
    (StatusCode::BAD_REQUEST, text.into())
}

impl Service<Request<Body>> for SignalService {
    type Response = Response<Body>;
    type Error = !;
    type Future = BoxFuture<Self::Response, Self::Error>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), !>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let service = self.clone();
        Box::pin(async move {
            if request.method() == Method::OPTIONS {
                return Ok(allow_webhook(request.headers()));
            }
            // The body is empty, because some senders would parse it as a reply event.
            Ok(service.answer(request).await.map_or_else(refusal_response, |()| Response::new(Body::empty())))
        })
    }
}

fn refusal_response((status, why): Refusal) -> Response<Body> {
    let mut response = Response::new(Body::new(Full::from(why + "\n")));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response
}

/// The answer to a sender that asks whether it may send, as the webhooks of CloudEvents do.
fn allow_webhook(request: &HeaderMap) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    let headers = response.headers_mut();
    headers.insert(ALLOW, HeaderValue::from_static("OPTIONS, POST"));
    if let Some(origin) = request.get("webhook-request-origin") {
        headers.insert("webhook-allowed-origin", origin.clone());
        headers.insert("webhook-allowed-rate", HeaderValue::from_static("*"));
    }
    response
}

impl SignalService {
    async fn answer(&self, request: Request<Body>) -> Result<(), Refusal> {
        let (head, body) = request.into_parts();
        if let Some(refused) = head.extensions.get::<Status>() {
            return Err((StatusCode::FORBIDDEN, refused.message().to_owned()));
        }
        baton_http::check_origin(&head).map_err(|problem| (StatusCode::FORBIDDEN, problem.detail))?;
        let read = match head.uri.path() {
            "/signals/alertmanager" => alertmanager::read,
            "/signals/cloudevents" => cloudevents::read,
            other => {
                let text =
                    format!("there is no {other}; send to /signals/alertmanager or /signals/cloudevents");
                return Err((StatusCode::NOT_FOUND, text));
            }
        };
        if head.method != Method::POST {
            return Err((StatusCode::METHOD_NOT_ALLOWED, "signals are sent with POST".into()));
        }
        let caller = caller_of(&head.extensions);
        let body = read_body(body).await?;
        let signals = in_place(move || {
            // Only one message at a time takes that memory.
            static PARSING: Mutex<()> = Mutex::new(());
            check_values(&body)?;
            let _turn = lock(&PARSING);
            read(&head.headers, &body).map_err(bad_request)
        })?;
        let (count, at_once) = (signals.len(), if has_repeats(&signals) { 1 } else { MAX_IN_FLIGHT });
        let leaders = Leaders::default();
        let recorded = stream::iter(signals).map(|signal| async {
            match signal {
                Ok(signal) => self.record(signal, &caller, &leaders).await.map_err(refusal),
                Err(why) => Err(bad_request(why)),
            }
        });
        let mut recorded = recorded.buffered(at_once).enumerate();
        let mut bad = Vec::new();
        while let Some((at, result)) = recorded.next().await {
            match result {
                Err((StatusCode::BAD_REQUEST, why)) => bad.push((at + 1, why)),
                other => other?,
            }
        }
        describe_refused(count, &bad).map_or(Ok(()), |text| {
            tracing::warn!("{text}");
            Err(bad_request(text))
        })
    }

    /// Writes a signal into the log, also if the leader changes meanwhile.
    async fn record(
        &self,
        mut signal: SendSignalRequest,
        caller: &Caller,
        leaders: &Leaders,
    ) -> Result<(), Status> {
        self.operator.scope_signal(&mut signal, caller);
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            match self.send_to_leader(&signal, caller, leaders).await {
                Err(status) if lacks_leader(&status) && Instant::now() < deadline => {
                    sleep(RETRY_INTERVAL).await
                }
                result => return result,
            }
        }
    }

    /// Handles a signal here, or passes it on to the coordinator that leads.
    async fn send_to_leader(
        &self,
        signal: &SendSignalRequest,
        caller: &Caller,
        leaders: &Leaders,
    ) -> Result<(), Status> {
        let mut leadership = self.operator.cluster.leadership();
        leadership.mark_unchanged();
        let Err(refused) = self.operator.commit_signal(signal.clone(), caller).await else {
            return Ok(());
        };
        let named =
            refused.metadata().get(baton_api::LEADER_METADATA).and_then(|leader| leader.to_str().ok());
        let Some(leader) = named.map(str::to_owned) else { return Err(refused) };
        let endpoint = endpoint(&leader).map_err(Status::unavailable)?.timeout(LEADER_TIMEOUT);
        let channel =
            lock(leaders).entry(leader).or_insert_with(|| self.connect.connect_lazy(&endpoint)).clone();
        let mut operator = OperatorClient::new(channel);
        tokio::select! {
            answer = operator.send_signal(signal.clone()) => answer.map(drop),
            // A leader that hangs is replaced long before its answer is given up.
            _ = leadership.changed() => Err(Status::unavailable("the leader has changed; try again")),
        }
    }
}

/// Whether a signal failed because its leader is gone, or there is none yet.
fn lacks_leader(status: &Status) -> bool {
    matches!(status.code(), Code::FailedPrecondition | Code::Unavailable | Code::Cancelled | Code::Unknown)
}

async fn read_body(mut body: Body) -> Result<Bytes, Refusal> {
    let error = match Limited::new(&mut body, MAX_BODY_BYTES).collect().await {
        Ok(whole) => return Ok(whole.to_bytes()),
        Err(error) => error,
    };
    let mut rest = Limited::new(body, MAX_DISCARDED_BYTES);
    while let Some(Ok(_)) = rest.frame().await {}
    let text = format!("the body cannot be read, or is over {MAX_BODY_BYTES} bytes: {error}");
    Err((StatusCode::PAYLOAD_TOO_LARGE, text))
}

fn check_values(body: &[u8]) -> Result<(), Refusal> {
    let count = |marks: &[u8]| body.iter().filter(|byte| marks.contains(byte)).count();
    if count(b"{[") > MAX_BRACKETS || count(b",") > MAX_COMMAS {
        let text = format!(
            "the body has over {MAX_BRACKETS} opening brackets or {MAX_COMMAS} commas; send fewer signals at once, or less data in each"
        );
        return Err((StatusCode::PAYLOAD_TOO_LARGE, text));
    }
    Ok(())
}

/// The error text for a message with invalid signals. The valid ones are recorded.
fn describe_refused(count: usize, bad: &[(usize, String)]) -> Option<String> {
    let (at, why) = bad.first()?;
    Some(match (count, bad.len()) {
        (1, _) => why.clone(),
        (_, 1) => format!("signal {at} of {count} is refused, and the others are recorded: {why}"),
        (_, refused) => format!(
            "{refused} of {count} signals are refused, and the others are recorded; signal {at}: {why}"
        ),
    })
}

/// Whether two signals have the same labels. The later one may be the end of the earlier one, so their order counts.
fn has_repeats(signals: &[ParsedSignal]) -> bool {
    let mut alerts: Vec<BTreeMap<_, _>> =
        signals.iter().flatten().map(|signal| signal.labels.iter().collect()).collect();
    alerts.sort_unstable();
    alerts.windows(2).any(|pair| pair[0] == pair[1])
}

/// The answer for a signal that is not in the log. Only one that is wrong itself must not be sent again.
fn refusal(status: Status) -> Refusal {
    let code = match status.code() {
        Code::InvalidArgument | Code::Aborted | Code::PermissionDenied => StatusCode::BAD_REQUEST,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };
    (code, status.message().to_owned())
}
