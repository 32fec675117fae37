//! Serves HTTP/1.1 on a separate port, so that monitoring needs no access to the cluster's port.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use crate::metrics::encode_openmetrics;
use crate::{Check, Observed};

const PLAIN_TEXT: &str = "text/plain; charset=utf-8";
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
/// The maximum number of connections. Further ones wait.
const MAX_CONNECTIONS: usize = 64;
/// A connection whose request takes longer to arrive is closed.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a connection could not be accepted.
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Listens on the address and answers in the background, until the runtime ends.
///
/// # Errors
/// If the address cannot be listened on.
pub async fn serve(address: SocketAddr, observed: Arc<dyn Observed>) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind(address).await?;
    let address = listener.local_addr()?;
    tokio::spawn(accept(listener, observed));
    Ok(address)
}

async fn accept(listener: TcpListener, observed: Arc<dyn Observed>) {
    let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    while let Ok(permit) = Arc::clone(&permits).acquire_owned().await {
        match listener.accept().await {
            Ok((stream, _)) => {
                let observed = Arc::clone(&observed);
                tokio::spawn(async move {
                    serve_connection(stream, observed).await;
                    drop(permit);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "a connection for metrics cannot be accepted yet");
                tokio::time::sleep(ACCEPT_RETRY_INTERVAL).await;
            }
        }
    }
}

async fn serve_connection(stream: TcpStream, observed: Arc<dyn Observed>) {
    let service = service_fn(move |request: Request<Incoming>| {
        let answer = answer(request.method(), request.uri().path(), request.uri().query(), &*observed);
        async move { Ok::<_, !>(answer) }
    });
    let mut connection = hyper::server::conn::http1::Builder::new();
    connection.timer(TokioTimer::new()).header_read_timeout(REQUEST_TIMEOUT);
    // The client has disconnected, so the error cannot be sent.
    let _ = connection.serve_connection(TokioIo::new(stream), service).await;
}

fn answer(
    method: &Method,
    path: &str,
    query: Option<&str>,
    observed: &dyn Observed,
) -> Response<Full<Bytes>> {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return reply(StatusCode::METHOD_NOT_ALLOWED, PLAIN_TEXT, "ask with GET\n".into());
    }
    if let Some(side) = path.strip_prefix("/services/") {
        let (status, text) = match observed.is_used(side, query == Some("or-moving")) {
            Some(true) => (StatusCode::OK, "use this side\n"),
            Some(false) => (StatusCode::SERVICE_UNAVAILABLE, "do not use this side\n"),
            None => (
                StatusCode::NOT_FOUND,
                "no such side is known here; ask an agent for /services/NAME/REGION\n",
            ),
        };
        return reply(status, PLAIN_TEXT, text.into());
    }
    match path {
        "/livez" => reply(StatusCode::OK, PLAIN_TEXT, "ok\n".into()),
        "/readyz" => readiness(&observed.checks(), query.is_some_and(|query| query.starts_with("verbose"))),
        "/metrics" => match encode_openmetrics(observed.metrics()) {
            Ok(text) => reply(StatusCode::OK, OPEN_METRICS, text),
            Err(error) => reply(StatusCode::INTERNAL_SERVER_ERROR, PLAIN_TEXT, format!("{error}\n")),
        },
        _ => reply(StatusCode::NOT_FOUND, PLAIN_TEXT, "there are /metrics, /livez and /readyz\n".into()),
    }
}

/// Lists the failed checks; with `verbose`, all checks.
fn readiness(checks: &[Check], verbose: bool) -> Response<Full<Bytes>> {
    let mut text = String::new();
    for Check { name, problem } in checks {
        match problem {
            Some(problem) => text += &format!("[-] {name}: {problem}\n"),
            None if verbose => text += &format!("[+] {name}\n"),
            None => {}
        }
    }
    match checks.iter().all(|check| check.problem.is_none()) {
        true => reply(StatusCode::OK, PLAIN_TEXT, text + "ok\n"),
        false => reply(StatusCode::SERVICE_UNAVAILABLE, PLAIN_TEXT, text + "not ready\n"),
    }
}

fn reply(status: StatusCode, kind: &'static str, text: String) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::from(text));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;

    use super::*;
    use crate::Metric;

    struct Process(Option<String>);

    impl Observed for Process {
        fn metrics(&self) -> Vec<Metric> {
            vec![Metric::gauge("slots", "Slots", 4.0)]
        }

        fn checks(&self) -> Vec<Check> {
            vec![Check::new("disk", None), Check::new("leader", self.0.clone())]
        }
    }

    async fn ask(method: Method, path: &str, query: Option<&str>, problem: Option<&str>) -> (u16, String) {
        let response = answer(&method, path, query, &Process(problem.map(str::to_owned)));
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.expect("a body").to_bytes();
        (status, String::from_utf8(body.to_vec()).expect("UTF-8"))
    }

    #[tokio::test]
    async fn a_process_is_ready_when_every_check_holds() {
        let get = Method::GET;
        assert_eq!(ask(get.clone(), "/readyz", None, None).await, (200, "ok\n".into()));
        let all = ask(get.clone(), "/readyz", Some("verbose"), None).await;
        assert_eq!(all, (200, "[+] disk\n[+] leader\nok\n".into()));
        let without = ask(get.clone(), "/readyz", None, Some("nobody leads")).await;
        assert_eq!(without, (503, "[-] leader: nobody leads\nnot ready\n".into()));
        let lives = ask(get, "/livez", None, Some("nobody leads")).await;
        assert_eq!(lives, (200, "ok\n".into()), "a restart would not help");
    }

    #[tokio::test]
    async fn other_questions_are_refused() {
        assert_eq!(ask(Method::POST, "/metrics", None, None).await.0, 405);
        let (status, text) = ask(Method::GET, "/", None, None).await;
        assert_eq!((status, text.contains("/metrics")), (404, true));
        let (status, text) = ask(Method::GET, "/metrics", None, None).await;
        assert_eq!((status, text.contains("baton_slots 4.0\n")), (200, true), "{text}");
    }
}
