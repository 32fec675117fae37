//! Actions that the leader wants run outside of any run.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read;
use std::net::TcpListener;
use std::sync::atomic::{AtomicU64, Ordering};

use baton_api::{Action, Native, Outcome, Query, QueryAnswer, action, to_agent};

use crate::bench::{Bench, command, is_alive, kill, wait_for, wait_until};

/// Sends the query until the agent has started it. A query is lost with its session.
async fn query(bench: &Bench, action: action::Action, purpose: &str, timeout_ms: u64) -> QueryAnswer {
    static QUESTIONS: AtomicU64 = AtomicU64::new(1);
    let environment = BTreeMap::from([("BATON_QUERY".to_owned(), purpose.to_owned())]);
    let query = Query { question: 0, action: Some(Action { action: Some(action) }), environment, timeout_ms };
    wait_until("the agent has a lease", || bench.data_dir().join("lease").exists()).await;
    loop {
        let question = QUESTIONS.fetch_add(1, Ordering::Relaxed);
        let sessions = bench.leader.script(|script| script.hellos.len());
        bench.leader.send(to_agent::Message::Query(Query { question, ..query.clone() }));
        let answered_or_lost = || {
            bench.leader.script(|script| {
                let answer = script.query_answers.remove(&question);
                (answer.is_some() || script.hellos.len() > sessions).then_some(answer)
            })
        };
        let answer = wait_for("an answer or a new session", answered_or_lost).await;
        if let Some(answer) = answer.filter(|answer| answer.outcome() != Outcome::NotStarted) {
            return answer;
        }
    }
}

fn shell(script: &str) -> action::Action {
    command(&["sh", "-c", script], &[])
}

#[tokio::test]
async fn a_query_has_outputs_secrets_and_a_timeout_and_leaves_nothing() {
    let bench = Bench::start().await;
    let answer = query(&bench, shell("echo lag=7 >$BATON_OUTPUT"), "perform", 60_000).await;
    assert_eq!(answer.outcome(), Outcome::Succeeded);
    assert_eq!(answer.outputs, BTreeMap::from([("lag".to_owned(), "7".to_owned())]));

    let refused =
        command(&["sh", "-c", "echo $KEY is refused >&2; exit 4"], &[("KEY", &bench.secret("open-sesame"))]);
    let answer = query(&bench, refused, "ask", 60_000).await;
    assert_eq!((answer.exit_code, answer.message.as_str()), (Some(4), "*** is refused"));

    let answer = query(&bench, shell("sleep 600"), "ask", 100).await;
    assert_eq!((answer.outcome(), answer.message.as_str()), (Outcome::Unknown, "timed out after 100 ms"));

    // A query of a lost session may still be running.
    let left = || fs::read_dir(bench.data_dir().join("queries")).unwrap().count();
    wait_until("nothing is left of the queries", || left() == 0).await;
    assert!(bench.leader.script(|script| script.reports.is_empty()));
}

#[tokio::test]
async fn a_query_that_only_connects_sends_no_request() {
    let bench = Bench::start().await;
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let asked = format!(r#"{{"url": "http://{}/promote", "method": "POST"}}"#, server.local_addr().unwrap());
    let http = action::Action::Native(Native { kind: "http".into(), asked });
    assert_eq!(query(&bench, http, "connect", 60_000).await.outcome(), Outcome::Succeeded);
    let mut received = String::new();
    server.accept().unwrap().0.read_to_string(&mut received).unwrap();
    assert_eq!(received, "");
}

#[tokio::test]
async fn a_native_query_sends_its_request_although_the_lease_has_run_out() {
    let bench = Bench::start_with_short_lease().await;
    wait_until("the agent has a lease", || bench.data_dir().join("lease").exists()).await;
    bench.leader.let_lease_expire().await;
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let asked = format!(r#"{{"url": "http://{}/health"}}"#, server.local_addr().unwrap());
    let http = action::Action::Native(Native { kind: "http".into(), asked });
    let first_request = tokio::task::spawn_blocking(move || {
        let mut start = [0; 11];
        server.accept().unwrap().0.read_exact(&mut start).map(|()| start).ok()
    });
    let request = async { assert_eq!(first_request.await.unwrap(), Some(*b"GET /health")) };
    tokio::join!(query(&bench, http, "ask", 60_000), request);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_output_of_a_query_does_not_pile_up_in_its_supervisor() {
    let bench = Bench::start().await;
    let script =
        r#"head -c 128M /dev/zero; awk '/VmHWM/ { print "kib=" $2 }' /proc/$PPID/status >> "$BATON_OUTPUT""#;
    let answer = query(&bench, shell(script), "ask", 60_000).await;
    assert!(answer.outputs["kib"].parse::<u32>().unwrap() < 64 << 10, "{:?}", answer.outputs);
}

#[tokio::test]
async fn a_supervisor_takes_further_queries_unless_it_was_killed_or_a_process_is_left() {
    let bench = Bench::start().await;
    let supervisor_of = async |script: &str| {
        let answer =
            query(&bench, shell(&format!("echo pid=$PPID >$BATON_OUTPUT; {script}")), "perform", 60_000)
                .await;
        assert_eq!(answer.outcome(), Outcome::Succeeded, "{}", answer.message);
        answer.outputs["pid"].parse::<i32>().unwrap()
    };
    let pids = [supervisor_of("").await, supervisor_of("").await, supervisor_of("").await];
    let first = pids[2];
    // Only a query that is lost with its session can keep one busy.
    let sessions = bench.leader.script(|script| script.hellos.len());
    assert!(BTreeSet::from(pids).len() <= sessions.min(2), "{pids:?} in {sessions} sessions");

    kill(first);
    let second = supervisor_of("sleep 600 >/dev/null 2>&1 & echo $! > $BATON_AGENT_HOME/left").await;
    assert_ne!(second, first);
    assert_ne!(supervisor_of("").await, second);
    let left = fs::read_to_string(bench.data_dir().join("left")).unwrap().trim().parse().unwrap();
    assert!(is_alive(left));
    kill(left);
}
