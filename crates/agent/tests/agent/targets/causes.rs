//! A command and a native action that end for the same cause are treated alike: as a step that must not happen twice, as
//! an idempotent step, and as a probe.

use std::io::{self, Read, Write};
use std::net::TcpStream;

use baton_api::{Assignment, Cause, Outcome, Report};
use baton_plan::native::NOTHING_HAPPENED;
use serde_json::json;

use super::http::answer;
use super::server::{free_port, listen};
use crate::bench::{Bench, find_supervisors, wait_until};

const KINDS: [&str; 4] = ["http", "postgres", "dns", "haproxy"];

/// For a target that never answers. A mock has this long for the login before the request.
const SHORT_TIMEOUT_MS: u64 = 2000;
const LONG_TIMEOUT_MS: u64 = 60_000;

/// What a target does with the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Target {
    RefusesConnection,
    NeverAnswers,
    Closes,
    AnswersWithError,
}

/// The parts of a report by which the engine decides.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Meaning {
    outcome: Outcome,
    cause: Cause,
    had_no_effect: bool,
}

impl Meaning {
    fn of(report: &Report) -> Meaning {
        let timed_out = report.cause() == Cause::TimedOut;
        assert_eq!(report.reason.starts_with("timed out"), timed_out, "for cluster version 3: {report:?}");
        assert!(report.outputs.is_empty(), "{report:?}");
        // A probe has no effect anyway.
        let had_no_effect = !report.probe && report.exit_code == Some(NOTHING_HAPPENED);
        Meaning { outcome: report.outcome(), cause: report.cause(), had_no_effect }
    }
}

/// Runs an action as a step that must not happen twice, as an idempotent step, and as a probe.
async fn meanings(bench: &Bench, action: impl Fn(u64, bool) -> Assignment) -> [Meaning; 3] {
    let run = async |idempotent, probe| {
        let assignment = Assignment { idempotent, probe, ..action(bench.leader.next_token(), probe) };
        Meaning::of(&bench.execute(assignment).await)
    };
    tokio::join!(run(false, false), run(true, false), run(true, true)).into()
}

/// A command that ends as it would with this target.
fn command(bench: &Bench, token: u64, target: Target) -> Assignment {
    match target {
        Target::RefusesConnection => bench.script(token, "exit 75"),
        Target::NeverAnswers => Assignment { timeout_ms: 100, ..bench.script(token, "sleep 1000") },
        Target::Closes => bench.script(token, "kill -9 $$"),
        Target::AnswersWithError => bench.script(token, "exit 2"),
    }
}

fn native(bench: &Bench, token: u64, kind: &str, port: u16, timeout: u64) -> Assignment {
    let address = format!("127.0.0.1:{port}");
    let mut params = match kind {
        "http" => json!({"url": format!("http://{address}")}),
        "postgres" => {
            json!({"host": "127.0.0.1", "port": port.to_string(), "user": "u", "sql": "SELECT f()"})
        }
        "dns" => json!({"server": address, "zone": "test", "name": "a.test", "to": ["127.0.0.2"]}),
        _ => json!({"socket": address, "servers": ["app/a"], "state": "drain"}),
    };
    params["timeout"] = json!(timeout);
    bench.native(token, kind, params)
}

/// Starts a target for one action, and returns its port. `asks` says that the action is a probe.
fn start(kind: &'static str, target: Target, asks: bool) -> u16 {
    if target == Target::RefusesConnection {
        return free_port();
    }
    listen(move |mut stream| _ = serve(&mut stream, kind, target, asks)).port()
}

fn serve(stream: &mut TcpStream, kind: &str, target: Target, asks: bool) -> io::Result<()> {
    const READY: &[u8] = b"Z\0\0\0\x05I";
    let mut request = receive(stream, kind)?;
    if kind == "postgres" {
        stream.write_all(&[b"R\0\0\0\x08\0\0\0\0", READY].concat())?;
        receive(stream, kind)?; // BEGIN
        stream.write_all(READY)?;
        request = receive(stream, kind)?;
    }
    // `haproxy` asks for the state before it sets it.
    if kind == "haproxy" && request.starts_with(b"show") && !asks {
        return stream.write_all(
            b"# srv_name srv_op_state srv_admin_state srv_uweight srv_iweight srv_check_state\na 2 0 1 1 0\n",
        );
    }
    match (target, kind) {
        (Target::NeverAnswers, _) => io::copy(stream, &mut io::sink()).map(drop),
        // HAProxy reports success by closing the connection, so only a reset is a break.
        (Target::Closes, "haproxy") => {
            Ok(rustix::net::sockopt::set_socket_linger(stream, Some(std::time::Duration::ZERO))?)
        }
        (Target::Closes | Target::RefusesConnection, _) => Ok(()),
        (Target::AnswersWithError, "http") => stream.write_all(answer("500 Oops", "").as_bytes()),
        (Target::AnswersWithError, "postgres") => {
            stream.write_all(&[b"E\0\0\0\x17SERROR\0C22012\0Mno\0\0", READY].concat())
        }
        // A header with the id of the request and REFUSED.
        (Target::AnswersWithError, "dns") => {
            stream.write_all(&[&[0, 12], &request[2..4], &[0x80, 5], &[0; 8]].concat())
        }
        (Target::AnswersWithError, _) => stream.write_all(b"Permission denied\n"),
    }
}

/// Reads one message. Each is small, and only `haproxy` sends it in two writes.
fn receive(stream: &mut TcpStream, kind: &str) -> io::Result<Vec<u8>> {
    let (mut message, mut bytes) = (Vec::new(), [0; 4096]);
    loop {
        let length = stream.read(&mut bytes)?;
        if length == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        message.extend(&bytes[..length]);
        if kind != "haproxy" || message.ends_with(b"\n") {
            return Ok(message);
        }
    }
}

async fn assert_alike(target: Target, outcomes: [Outcome; 3], cause: Cause) {
    let bench = Bench::start().await;
    let timeout = if target == Target::NeverAnswers { SHORT_TIMEOUT_MS } else { LONG_TIMEOUT_MS };
    let of_command = meanings(&bench, |token, _| command(&bench, token, target)).await;
    assert_eq!(of_command.each_ref().map(|one| (one.outcome, one.cause)), outcomes.map(|one| (one, cause)));
    for kind in KINDS {
        let mut expected = of_command.clone();
        let [once, idempotent, _] = &mut expected;
        // The manual names two differences. Only a request that is not idempotent is lost without a response.
        if target == Target::Closes {
            idempotent.outcome = Outcome::Failed;
        }
        // A name server applies all of an update or nothing.
        if (target, kind) == (Target::AnswersWithError, "dns") {
            (once.had_no_effect, idempotent.had_no_effect) = (true, true);
        }
        let action = |token, asks| native(&bench, token, kind, start(kind, target, asks), timeout);
        assert_eq!(meanings(&bench, action).await, expected, "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_target_that_never_answers_is_a_timeout() {
    let outcomes = [Outcome::Unknown, Outcome::Failed, Outcome::Unknown];
    assert_alike(Target::NeverAnswers, outcomes, Cause::TimedOut).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_connection_has_no_effect() {
    let outcomes = [Outcome::Failed, Outcome::Failed, Outcome::Unknown];
    assert_alike(Target::RefusesConnection, outcomes, Cause::Other).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_closes_after_the_request_is_a_loss() {
    assert_alike(Target::Closes, [Outcome::Unknown; 3], Cause::Other).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_fails_a_step_and_does_not_answer_a_probe() {
    let outcomes = [Outcome::Failed, Outcome::Failed, Outcome::Unknown];
    assert_alike(Target::AnswersWithError, outcomes, Cause::Other).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timeout_before_the_request_has_no_effect() {
    let bench = Bench::start().await;
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    let port = address.port().to_string();
    let table = [
        ("http", json!({"url": format!("https://{address}"), "timeout": 100})),
        (
            "postgres",
            json!({"host": "127.0.0.1", "port": port, "user": "u", "sql": "SELECT 1", "connectTimeout": 100}),
        ),
        ("haproxy", json!({"socket": address, "servers": ["app/a"], "state": "drain", "timeout": 100})),
    ];
    for (kind, params) in table {
        let expected = Meaning { outcome: Outcome::Failed, cause: Cause::TimedOut, had_no_effect: true };
        assert_eq!(Meaning::of(&bench.run_native(kind, params).await), expected, "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_exit_record_and_the_journal_keep_the_cause() {
    let mut bench = Bench::start().await;
    bench.leader.script(|script| script.acknowledges = false);
    bench.leader.assign(Assignment { timeout_ms: 3000, ..bench.script(7, "touch $D/runs; sleep 1000") });
    bench.wait_for_file("runs").await;
    bench.kill_agent();
    wait_until("the supervisor ends", || find_supervisors(&bench.data_dir()).is_empty()).await;
    bench.start_agent_and_wait().await;
    assert_eq!(bench.leader.report(7).await.cause(), Cause::TimedOut);
    bench.kill_agent();
    std::fs::remove_dir_all(bench.attempt(7)).unwrap();
    bench.leader.script(|script| script.reports.clear());
    bench.start_agent_and_wait().await;
    assert_eq!(bench.leader.report(7).await.cause(), Cause::TimedOut);
}
