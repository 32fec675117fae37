//! `kill -9` in the middle of a native action: the target has acted, and its answer is on the way.

use baton_api::{Assignment, Outcome};
use serde_json::{Value, json};

use super::holding_proxy::HoldingProxy;
use super::{dns, haproxy, postgres};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, find_processes, kill};

/// An action that passes through the proxy, and a way to ask the target whether it happened exactly once.
struct Case {
    kind: &'static str,
    wire: HoldingProxy,
    asked: Value,
    question: Value,
    /// It lives as long as this.
    _target: Box<dyn std::any::Any>,
}

async fn cases(bench: &Bench) -> Vec<Case> {
    let mut cases = Vec::new();
    if let Some(database) = postgres::start(bench, false).await {
        let made = database.params(json!({"sql": "CREATE TABLE effects ()"}));
        bench.run_native("postgres", made).await.assert_success();
        let is_commit = |request: &[u8]| request.windows(6).any(|words| words == b"COMMIT");
        let wire = HoldingProxy::to(format!("127.0.0.1:{}", database.port), is_commit);
        let mut asked = database.params(json!({"sql": "INSERT INTO effects DEFAULT VALUES"}));
        asked["port"] = json!(wire.address.port().to_string());
        let question = database.params(json!({"sql": "SELECT count(*) = 1 FROM effects"}));
        cases.push(Case { kind: "postgres", wire, asked, question, _target: Box::new(database) });
    }
    for zone in dns::zones(bench).await {
        // The opcode follows the length and the id. 5 is an update.
        let is_update = |request: &[u8]| request.get(4).is_some_and(|flags| flags >> 3 & 0xf == 5);
        let wire = HoldingProxy::to(zone.address.clone(), is_update);
        let mut asked = dns::shift(&wire.address.to_string(), "127.0.1.30", "127.0.2.30");
        asked["timeout"] = json!(60_000);
        let question = dns::params(&zone.address, "127.0.2.30");
        cases.push(Case { kind: "dns", wire, asked, question, _target: Box::new(zone) });
    }
    if let Some(proxy) = haproxy::start(bench).await {
        let is_set = |request: &[u8]| request.starts_with(b"set server");
        let wire = HoldingProxy::to(format!("127.0.0.1:{}", proxy.port), is_set);
        let mut asked = haproxy::params(&proxy, &["app/one"], "drain");
        let question = asked.clone();
        asked["socket"] = json!(wire.address.to_string());
        asked["timeout"] = json!(60_000);
        cases.push(Case { kind: "haproxy", wire, asked, question, _target: Box::new(proxy) });
    }
    cases
}

impl Case {
    fn assignment(&self, bench: &Bench, token: u64) -> Assignment {
        bench.native(token, self.kind, self.asked.clone())
    }

    async fn assert_happened(&self, bench: &Bench) {
        let answer = bench.probe_native(self.kind, self.question.clone()).await;
        assert_eq!(answer.outcome(), Outcome::Succeeded, "{}: {answer:?}", self.kind);
    }
}

/// The action continues under its supervisor, and the restarted agent reports its real outcome.
#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_is_killed_learns_the_true_end() {
    let mut bench = Bench::start().await;
    for (token, case) in (1..).zip(cases(&bench).await) {
        bench.leader.assign(case.assignment(&bench, token));
        case.wire.wait_for_held_answer().await;
        bench.restart_agent().await;
        // The leader sends what it believes to be under way.
        bench.leader.assign(case.assignment(&bench, token));
        case.wire.release();
        let report = bench.leader.report(token).await;
        assert_eq!(report.outcome(), Outcome::Succeeded, "{}: {report:?}", case.kind);
        case.assert_happened(&bench).await;
    }
}

/// If all processes of the agent are killed, the answer is lost. The outcome is unknown, never a failure, and a probe
/// asks the target.
#[tokio::test(flavor = "multi_thread")]
async fn a_host_that_dies_leaves_a_doubt_that_the_target_settles() {
    let mut bench = Bench::start().await;
    for (token, case) in (1..).zip(cases(&bench).await) {
        bench.leader.assign(case.assignment(&bench, token));
        case.wire.wait_for_held_answer().await;
        bench.kill_agent();
        let all = find_processes(&bench.data_dir());
        all.iter().copied().for_each(kill);
        bench.wait_for_exit(&all).await;
        bench.start_agent_and_wait().await;
        let report = bench.execute(case.assignment(&bench, token)).await;
        println!("against {}", case.kind);
        report.assert_exit(Outcome::Unknown, None);
        case.assert_happened(&bench).await;
    }
}
