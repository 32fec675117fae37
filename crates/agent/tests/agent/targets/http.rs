//! `http` against a server that does as the test says.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex, mpsc};

use baton_api::{Assignment, Outcome, Report, Wait, action};
use serde_json::json;

use super::server::{free_port, listen};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, action_of, wait_until};
use crate::offline::rerun_offline;

/// A server that answers every request with the next of these texts (the last one again and again) and keeps what
/// was asked. An empty text closes the connection.
pub(crate) struct MockServer {
    pub(crate) address: String,
    asked: Arc<Mutex<Vec<String>>>,
}

impl MockServer {
    pub(crate) fn start(answers: &[&str]) -> MockServer {
        let asked = Arc::new(Mutex::new(Vec::new()));
        let mut answers: Vec<String> = answers.iter().map(|answer| (*answer).to_owned()).collect();
        let heard = asked.clone();
        let address = listen(move |mut stream| {
            let answer = if answers.len() > 1 { answers.remove(0) } else { answers[0].clone() };
            let request = read(&mut stream);
            heard.lock().unwrap().push(request);
            let _ = stream.write_all(answer.as_bytes());
        });
        MockServer { address: format!("http://{address}"), asked }
    }

    pub(crate) fn requests(&self) -> Vec<String> {
        self.asked.lock().unwrap().clone()
    }
}

/// A whole request: its head, and as much of a body as it announces.
fn read(stream: &mut impl Read) -> String {
    let mut request = Vec::new();
    let mut byte = [0];
    let complete = |request: &[u8]| {
        let text = String::from_utf8_lossy(request).to_lowercase();
        let (head, body) = text.split_once("\r\n\r\n")?;
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        (body.len() >= length.unwrap_or(0)).then_some(())
    };
    while complete(&request).is_none() && stream.read(&mut byte).unwrap_or(0) > 0 {
        request.push(byte[0]);
    }
    String::from_utf8(request).unwrap()
}

pub(crate) fn answer(status: &str, body: &str) -> String {
    format!(
        "HTTP/1.1 {status}\r\nETag: \"v7\"\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_carries_the_key_and_the_token_and_leaves_outputs() {
    let bench = Bench::start().await;
    let mock = MockServer::start(&[&answer("201 Created", r#"{"id": "db-7", "size": {"gb": 12}}"#)]);
    let params = json!({
        "url": format!("{}/databases?x=1", mock.address), "method": "POST",
        "headers": {"X-Reason": "failover"}, "json": {"region": "west", "gb": 12},
        "idempotencyKey": "Idempotency-Key", "tokenHeader": "X-Fencing-Token",
        "outputs": {"id": "/id", "gb": "/size/gb", "etag": "header:etag", "none": "/none"},
    });
    let report = bench.execute(bench.native(7, "http", params)).await;
    report.assert_exit(Outcome::Succeeded, Some(0));
    let outputs: Vec<_> = report.outputs.iter().map(|(key, value)| format!("{key}={value}")).collect();
    assert_eq!(outputs, ["etag=\"v7\"", "gb=12", "id=db-7", "status=201"]);
    assert!(report.stdout.contains("db-7"));
    let asked = mock.requests().remove(0).to_lowercase();
    assert!(asked.starts_with("post /databases?x=1 http/1.1\r\n"), "{asked}");
    for line in [
        "idempotency-key: request-7",
        "x-fencing-token: 7",
        "x-reason: failover",
        "content-type: application/json",
    ] {
        assert!(asked.contains(&format!("{line}\r\n")), "{line} in {asked}");
    }
    assert!(asked.ends_with(r#"{"gb":12,"region":"west"}"#), "{asked}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_passes_on_when_to_try_again() {
    let bench = Bench::start().await;
    let ask = async |status: &str, value: &str| {
        let mock = MockServer::start(&[&answer(&format!("{status}\r\nRetry-After: {value}"), "")]);
        let report = bench.run_native("http", json!({"url": mock.address})).await;
        report.outputs.get("baton_retry_after").map(|seconds| seconds.parse::<u64>().unwrap())
    };
    assert_eq!(ask("429 Slow", "30").await, Some(30));
    assert!(ask("503 Busy", "Fri, 01 Jan 2100 00:00:00 GMT").await > Some(86_400));
    assert_eq!(ask("429 Slow", "soon").await, None);
    assert_eq!(ask("202 Accepted", "30").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_answer_has_its_meaning() {
    let bench = Bench::start().await;
    let refused = format!("http://127.0.0.1:{}", free_port());
    let mock = |status: &str| MockServer::start(&[&answer(status, "sorry")]);
    let servers = ["500 Oops", "503 Busy", "409 Conflict", "200 OK", "504 Late", "303 See"].map(mock);
    let broken = MockServer::start(&[""]);
    let [oops, busy, conflict, fine, late, see] = servers.map(|server| server.address);
    let asked = |url: &str| json!({"url": url, "method": "PUT", "noEffect": [503], "already": [409]});
    let whole = |url: &str| json!({"url": url, "method": "PUT", "where": {"/state": "done"}});
    let table = [
        (asked(&refused), Outcome::Failed, Some(75), "cannot be reached: Connection refused"),
        (asked(&oops), Outcome::Failed, Some(1), "answered 500: sorry"),
        (asked(&busy), Outcome::Failed, Some(75), "answered 503: sorry"),
        (asked(&conflict), Outcome::Succeeded, Some(0), ""),
        (asked(&broken.address), Outcome::Unknown, None, "the request was sent to"),
        (whole(&fine), Outcome::Failed, Some(1), "and there is no `/state` in it"),
        (json!({"url": "gopher://x"}), Outcome::Failed, Some(75), "neither http nor https"),
        // A proxy in front of the server does not know what the server did.
        (asked(&late), Outcome::Unknown, None, "answered 504: sorry"),
        (asked(&see), Outcome::Unknown, None, "answered 303: sorry"),
        (json!({"url": refused, "colour": 1}), Outcome::Failed, Some(75), "unknown field `colour`"),
    ];
    for (asked, outcome, code, reason) in table {
        let is_conflict = asked["url"] == conflict;
        let report = bench.run_native("http", asked).await;
        report.assert_exit(outcome, code).assert_reason_has(reason);
        if is_conflict {
            report.assert_output("already", "true");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_that_does_not_come_leaves_the_outcome_unknown_but_may_be_asked_for_again() {
    let bench = Bench::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let asked = json!({"url": url, "method": "POST", "timeout": 3000});
    let once = bench.run_native("http", asked.clone()).await;
    once.assert_exit(Outcome::Unknown, None);
    assert!(once.reason.ends_with("no answer came within 3000ms"), "{once:?}");
    let again = bench.execute(Assignment { idempotent: true, ..bench.native(2, "http", asked) }).await;
    again.assert_exit(Outcome::Failed, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_question_is_answered_with_yes_no_or_cannot_tell() {
    let bench = Bench::start().await;
    let table = [
        ("200 OK", r#"{"state": "done"}"#, Outcome::Succeeded),
        ("200 OK", r#"{"state": "busy"}"#, Outcome::Failed),
        ("404 Not Found", "", Outcome::Failed),
        ("500 Oops", "", Outcome::Unknown),
    ];
    for (status, body, outcome) in table {
        let mock = MockServer::start(&[&answer(status, body)]);
        let asked = json!({"url": mock.address, "where": {"/state": "done"}});
        bench.probe_native("http", asked).await.assert_outcome(outcome);
    }
    let nobody = json!({"url": format!("http://127.0.0.1:{}", free_port())});
    let report = bench.probe_native("http", nobody).await;
    assert_eq!(report.outcome(), Outcome::Unknown, "nobody who could tell");
}

/// A wait holds only when the answer has been yes without a break.
#[tokio::test(flavor = "multi_thread")]
async fn a_wait_wants_the_answer_to_be_stable() {
    let bench = Bench::start().await;
    let (yes, no) = (answer("200 OK", ""), answer("503 Busy", ""));
    let mock = MockServer::start(&[&no, &yes, &no, &yes]);
    let asked = bench.native(7, "http", json!({"url": mock.address}));
    let Some(action::Action::Native(native)) = asked.action.clone().and_then(|action| action.action) else {
        panic!("{asked:?}")
    };
    let wait = Wait { interval_ms: 1, stable_ms: 200, native: Some(native), ..Wait::default() };
    let action = Some(action_of(action::Action::Wait(wait)));
    bench.execute(Assignment { action, idempotent: true, ..asked }).await.assert_success();
    assert!(mock.requests().len() >= 5, "once was not enough: {}", mock.requests().len());
}

/// The agent dies while the request is under way; its successor has the answer, and nothing was sent twice.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_outlives_its_agent() {
    let mut bench = Bench::start().await;
    let (go, gone) = mpsc::channel::<()>();
    let asked = Arc::new(Mutex::new(Vec::new()));
    let heard = asked.clone();
    let address = listen(move |mut stream| {
        heard.lock().unwrap().push(read(&mut stream));
        let _ = gone.recv();
        let _ = stream.write_all(answer("200 OK", "{}").as_bytes());
    });
    let url = format!("http://{address}");
    bench.leader.assign(bench.native(7, "http", json!({"url": url, "method": "POST"})));
    wait_until("the request", || asked.lock().unwrap().len() == 1).await;
    assert_eq!(bench.restart_agent().await.held.len(), 1);
    go.send(()).unwrap();
    bench.leader.report(7).await.assert_success();
    assert_eq!(asked.lock().unwrap().len(), 1);
}

mod tls {
    use std::sync::Arc;

    use rustls::pki_types::PrivatePkcs8KeyDer;
    use rustls::{ServerConfig, ServerConnection, StreamOwned};

    use super::*;

    /// A server with a self-signed certificate, which it writes into the test's folder. It begins the handshake when
    /// the test says so.
    fn start(bench: &Bench) -> (u16, mpsc::Sender<()>, Arc<Mutex<Vec<String>>>) {
        let made =
            rcgen::generate_simple_self_signed(["localhost".to_owned(), "chat.test".to_owned()]).unwrap();
        bench.write("ca.pem", &made.cert.pem());
        let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
        #[expect(deprecated, reason = "post-quantum key exchange needs a second crypto library")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config =
            ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let config = config.with_no_client_auth().with_single_cert(vec![made.cert.der().clone()], key.into());
        let config = Arc::new(config.unwrap());
        let (go, gone) = mpsc::channel();
        let asked = Arc::new(Mutex::new(Vec::new()));
        let heard = asked.clone();
        let address = listen(move |stream| {
            let _ = gone.recv();
            let server = ServerConnection::new(config.clone()).unwrap();
            let mut stream = StreamOwned::new(server, stream);
            let request = read(&mut stream);
            if !request.is_empty() {
                heard.lock().unwrap().push(request);
            }
            let _ = stream.write_all(answer("200 OK", "{}").as_bytes());
        });
        (address.port(), go, asked)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_server_is_verified_with_a_private_authority() {
        let bench = Bench::start().await;
        let (port, go, asked) = start(&bench);
        (0..2).for_each(|_| go.send(()).unwrap());
        let url = format!("https://localhost:{port}/");
        let stranger = bench.run_native("http", json!({"url": url})).await;
        stranger.assert_failure(75).assert_reason_has("TLS handshake with localhost");
        assert!(asked.lock().unwrap().is_empty());
        let ca = bench.path_text("ca.pem");
        bench.run_native("http", json!({"url": url, "tls": {"ca": ca}})).await.assert_success();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_proxy_opens_a_tunnel_and_keeps_its_password() {
        if rerun_offline() {
            return;
        }
        let bench = Bench::start().await;
        let (port, go, asked) = start(&bench);
        go.send(()).unwrap();
        let proxy = listen(move |mut client| {
            let head = read(&mut client);
            if !head.starts_with("CONNECT chat.test:443 ") || !head.contains("Basic YTpi") {
                return client.write_all(answer("407 Who", "").as_bytes()).unwrap();
            }
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
            let server = std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
            std::thread::scope(|scope| {
                scope.spawn(|| std::io::copy(&mut &client, &mut &server));
                scope.spawn(|| std::io::copy(&mut &server, &mut &client));
            });
        });
        let params = json!({"url": "https://chat.test/hook", "tls": {"ca": bench.path_text("ca.pem")}});
        let refused = run_with(&bench, &params, "BATON_PROXY", &format!("http://{proxy}")).await;
        refused.assert_failure(75).assert_reason_has("proxy authorization required");
        run_with(&bench, &params, "BATON_PROXY", &format!("http://a:b@{proxy}")).await.assert_success();
        let request = asked.lock().unwrap().remove(0);
        assert!(request.starts_with("GET /hook ") && !request.contains("YTpi"), "{request}");
    }

    /// Z02, for an action that has to connect first: the last check of the lease comes right before the request.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_that_runs_out_while_connecting_means_that_nothing_is_sent() {
        let bench = Bench::start_with_short_lease().await;
        let (port, go, asked) = start(&bench);
        let ca = bench.path_text("ca.pem");
        let url = format!("https://localhost:{port}/");
        let params = json!({"url": url, "method": "POST", "tls": {"ca": ca}});
        bench.leader.assign(bench.native(7, "http", params));
        bench.wait_for_file("data/attempts/7/executing").await;
        bench.leader.let_lease_expire().await;
        go.send(()).unwrap();
        let report = bench.leader.report(7).await;
        report.assert_outcome(Outcome::NotStarted);
        assert_eq!(report.reason, "the agent's lease ran out before anything was sent");
        assert!(asked.lock().unwrap().is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_would_leave_its_segment_is_not_sent() {
    let bench = Bench::start().await;
    let mock = MockServer::start(&[&answer("200 OK", "")]);
    let get = |path: &str| bench.run_native("http", json!({"url": format!("{}{path}", mock.address)}));
    for path in ["/a/%2E%2E/z", "/a/%2E", "/a/.%2E?q", "/a/..%2Fb/z", "/a/b%5C../z"] {
        get(path).await.assert_failure(75).assert_reason_has("nothing was sent");
    }
    get("/a/../v%2E/group%2Fproject?q=/%2E%2E").await.assert_success();
    assert_eq!(mock.requests().len(), 1);
}

async fn run_with(bench: &Bench, params: &serde_json::Value, variable: &str, value: &str) -> Report {
    let mut assignment = bench.native(bench.leader.next_token(), "http", params.clone());
    assignment.environment.insert(variable.into(), value.into());
    bench.execute(assignment).await
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_variable_of_baton_chooses_a_proxy() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let proxy = MockServer::start(&[&answer("200 OK", "")]);
    let (params, address) =
        (json!({"url": "http://chat.test/hook?a=1"}), proxy.address.replace("//", "//a:b@"));
    run_with(&bench, &params, "http_proxy", &address).await.assert_failure(75);
    run_with(&bench, &params, "BATON_PROXY", &address).await.assert_success();
    let request = proxy.requests().concat();
    assert!(
        request.starts_with("GET http://chat.test/hook?a=1 ") && request.contains("Basic YTpi"),
        "{request}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_url_is_in_no_report() {
    let bench = Bench::start().await;
    let mock = MockServer::start(&[&answer("404 Gone", "Cannot GET /hooks/made-up-word")]);
    let url = bench.secret(&format!("\u{feff}{}/hooks/made-up-word \r\n", mock.address));
    let report = bench.run_native("http", json!({"url": {"secret": url}})).await;
    report.assert_failure(1).assert_reason_has("answered 404");
    assert!(mock.requests()[0].starts_with("GET /hooks/made-up-word HTTP"));
    assert!(!format!("{report:?}").contains("made-up-word"), "{report:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_summary_that_pagerduty_would_refuse_is_shortened() {
    let bench = Bench::start().await;
    let mock = MockServer::start(&[&answer("202 Accepted", "")]);
    for (action, given, kept) in [("trigger", 1024, 1024), ("trigger", 1025, 1023), ("other", 1025, 1025)] {
        let event = json!({"event_action": action, "payload": {"summary": "é".repeat(given)}});
        bench
            .run_native("http", json!({"url": mock.address, "method": "POST", "json": event}))
            .await
            .assert_success();
        assert_eq!(mock.requests().pop().unwrap().matches('é').count(), kept);
    }
}
