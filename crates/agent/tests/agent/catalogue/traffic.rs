//! Shifts of traffic and their health checks, with a real HAProxy and a real Prometheus.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use baton_api::Outcome;

use super::Step;
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for};
use crate::targets::http::{MockServer, answer};
use crate::targets::server::{Server, find_program, free_port};

/// An HAProxy whose backend `app` has the servers east and west, with the default weight. West answers with 500.
struct Balancer {
    _server: Server,
    socket: String,
    entry: u16,
}

impl Balancer {
    async fn start(bench: &Bench, algorithm: &str) -> Option<Balancer> {
        let haproxy = find_program("haproxy", &["/usr/sbin/haproxy"])?;
        find_program("socat", &["/usr/bin/socat"])?;
        let [admin, entry, east, west] = [(); 4].map(|()| free_port());
        let config = format!(
            "global\n  stats socket ipv4@127.0.0.1:{admin} level admin\ndefaults\n  mode http\n\
             listen app\n  bind 127.0.0.1:{entry}\n  balance {algorithm}\n\
             \x20 server east 127.0.0.1:{east}\n  server west 127.0.0.1:{west}\n\
             frontend east\n  bind 127.0.0.1:{east}\n  http-request return status 200\n\
             frontend west\n  bind 127.0.0.1:{west}\n  http-request return status 500\n"
        );
        let file = format!("haproxy-{admin}.cfg");
        bench.write(&file, &config);
        let server = Server::start(Command::new(haproxy).arg("-db").arg("-f").arg(bench.path(&file)));
        let socket = format!("127.0.0.1:{admin}");
        wait_for("HAProxy answers", || TcpStream::connect(&socket).ok()).await;
        Some(Balancer { _server: server, socket, entry })
    }

    /// The weights of east and west, or `drained`.
    fn weights(&self) -> String {
        let answer = exchange(&self.socket, "show servers state app\n");
        let rows = answer.lines().skip(2).map(|line| line.split(' ').collect::<Vec<_>>());
        let rows = rows.filter(|row| row.len() > 7).map(|row| if row[6] == "0" { row[7] } else { "drained" });
        rows.collect::<Vec<_>>().join(" ")
    }
}

fn exchange(address: &str, request: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

fn shift(bench: &Bench, balancers: &str, server: &str, before: &str, percent: &str) -> Step {
    let with = [("balancers", balancers), ("server", server), ("before", before), ("percent", percent)];
    bench.step("haproxy-shift", &with).with_path()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_server_is_drained_only_on_purpose() {
    let bench = Bench::start().await;
    let Some(balancer) = Balancer::start(&bench, "roundrobin").await else { return };
    let drain = |server, last| {
        bench.step("haproxy-drain", &[("socket", &balancer.socket), ("server", server), ("last", last)])
    };
    let (east, west) = (drain("app/east", "false"), drain("app/west", "false"));
    exchange(&balancer.socket, "set weight app/west 0\n");
    east.run().await.assert_failure(75).assert_reason_has("no server of app would take traffic");
    exchange(&balancer.socket, "set weight app/west 1\n");
    east.run().await.assert_success();
    west.run().await.assert_failure(75).assert_reason_has("`last: true`");
    assert_eq!(balancer.weights(), "drained 1");
    drain("app/west", "true").run().await.assert_success();
    // A server that takes no traffic is not the last one that does.
    east.run().await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn traffic_moves_in_stages_on_all_balancers_and_back() {
    let bench = Bench::start().await;
    let Some(one) = Balancer::start(&bench, "roundrobin").await else { return };
    let Some(two) = Balancer::start(&bench, "leastconn").await else { return };
    let both = format!("{},{}", one.socket, two.socket);
    let (half, none) =
        (shift(&bench, &both, "app/east", "100", "50"), shift(&bench, &both, "app/east", "50", "0"));
    for (step, weights) in [(&half, "50 100"), (&half, "50 100"), (&none, "drained 1")] {
        step.run().await.assert_success();
        assert_eq!([one.weights(), two.weights()], [weights; 2]);
    }
    half.run().await.assert_failure(75).assert_stderr_has("drained already");
    let last = shift(&bench, &both, "app/west", "100", "0");
    last.run().await.assert_failure(75).assert_stderr_has("the last server");
    for (step, weights) in [(&none, "50 100"), (&half, "1 1")] {
        step.undo().await.assert_success();
        assert_eq!([one.weights(), two.weights()], [weights; 2]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_agent_moves_a_server_and_refuses_a_region() {
    let bench = Bench::start().await;
    let Some(balancer) = Balancer::start(&bench, "roundrobin").await else { return };
    let half = shift(&bench, &balancer.socket, "app/east", "100", "50")
        .with_stub("sh", r#"unset BATON_PROGRAM; exec /bin/sh "$@""#);
    half.ready().await.assert_success();
    assert_eq!(balancer.weights(), "1 1");
    half.run().await.assert_success();
    assert_eq!(balancer.weights(), "50 100");
    let mut region = half.with_variable("BATON_PARAM_REGIONS", "east,west");
    region.values.insert("regions".into(), "east,west".into());
    region.run().await.assert_failure(75).assert_stderr_has("upgrade this agent");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stage_that_one_balancer_does_not_take_changes_none() {
    let bench = Bench::start().await;
    let Some(one) = Balancer::start(&bench, "roundrobin").await else { return };
    let Some(fixed) = Balancer::start(&bench, "static-rr").await else { return };
    let gone = format!("127.0.0.1:{}", free_port());
    for (other, reason) in [(&fixed.socket, "static"), (&gone, "does not answer")] {
        let half = shift(&bench, &format!("{},{other}", one.socket), "app/east", "100", "50");
        half.run().await.assert_failure(75).assert_stderr_has(reason);
        assert_eq!(one.weights(), "1 1");
    }
    let mut at_once = shift(&bench, &format!("{gone},{}", one.socket), "app/east", "100", "0");
    at_once.values.insert("all".into(), "false".into());
    at_once.run().await.assert_success();
    assert_eq!(one.weights(), "drained 1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_is_down_or_answers_with_errors_is_sick() {
    let bench = Bench::start().await;
    let Some(balancer) = Balancer::start(&bench, "roundrobin").await else { return };
    // Customers come while the step pauses between two looks.
    let customers = format!(
        "for _ in 1 2 3 4; do printf 'GET / HTTP/1.0\\r\\n\\r\\n' | socat -,ignoreeof TCP:127.0.0.1:{}; done >/dev/null",
        balancer.entry
    );
    let watch = |choice| {
        let with = [("balancers", balancer.socket.as_str()), ("backend", "app"), ("seconds", "1"), choice];
        bench.step("haproxy-watch", &with).with_stub("sleep", &customers)
    };
    watch(("except", "east"))
        .run()
        .await
        .assert_failure(1)
        .assert_stderr_has("west had 2 errors in 2 requests");
    watch(("except", "west")).ready().await.assert_success();
    watch(("except", "west")).run().await.assert_success();
    watch(("only", "north")).run().await.assert_failure(1).assert_stderr_has("there is no server north");
    exchange(&balancer.socket, "set server app/east health down\n");
    watch(("only", "east")).run().await.assert_failure(1).assert_stderr_has("east is not up");
    exchange(&balancer.socket, "set server app/east state drain\n");
    watch(("except", "west"))
        .run()
        .await
        .assert_failure(1)
        .assert_stderr_has("no other server takes traffic");
}

#[tokio::test(flavor = "multi_thread")]
async fn prometheus_gets_a_query_as_text_and_an_empty_result_is_no_yes() {
    const TWO: &str = r#"vector(1) or label_replace(vector(5), "a", "b", "", "")"#;
    let bench = Bench::start().await;
    let Some(program) = find_program("prometheus", &["/usr/bin/prometheus"]) else { return };
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let address = format!("127.0.0.1:{}", free_port());
    bench.write("prometheus.yaml", "{}");
    let flags = ["--config.file=prometheus.yaml", "--web.listen-address", &address];
    let _server = Server::start(Command::new(program).args(flags).current_dir(bench.path("")));
    let is_ready = || exchange(&address, "GET /-/ready HTTP/1.0\r\n\r\n").contains(" 200 ").then_some(());
    wait_for("Prometheus is ready", || TcpStream::connect(&address).ok().and_then(|_| is_ready())).await;
    let url = format!("http://{address}/");
    let step = |name, query, more: &[(&str, &str)]| {
        bench.step(name, &[&[("url", url.as_str()), ("query", query)], more].concat()).with_path()
    };

    let odd = r#"label_replace(vector(1 + 2 % 5), "a", "&query=7#{$(x)}[1] \"value\":[1,\"9\"] é", "", "")"#;
    for (query, value) in [(odd, "3"), ("0.5\n* 3", "1.5")] {
        step("prometheus-query", query, &[]).run().await.assert_success().assert_output("value", value);
    }
    step("prometheus-query", odd, &[]).ready().await.assert_success();
    step("prometheus-query", "sum(", &[]).ready().await.assert_outcome(Outcome::Failed);
    step("prometheus-wait", "sum(", &[]).ready().await.assert_failure(1).assert_stderr_has("parse error");
    for (query, reason) in [
        ("missing", "empty"),
        (TWO, "2 series"),
        ("0/0", "NaN"),
        ("up[1m]", "no number"),
        ("sum(", "parse error"),
    ] {
        step("prometheus-query", query, &[]).run().await.assert_failure(1).assert_stderr_has(reason);
    }
    for (query, limits, outcome) in [
        (odd, &[("min", "3"), ("max", "3")][..], Outcome::Succeeded),
        ("vector(0) < 0.01", &[], Outcome::Succeeded),
        ("vector(1) < 0.01", &[], Outcome::Failed),
        ("1 < bool 0.01", &[], Outcome::Failed),
        ("(vector(1) < bool 0.01)", &[], Outcome::Failed),
        ("sum(vector(7) < bool 5) == 0", &[], Outcome::Succeeded),
        ("missing", &[("max", "1")], Outcome::Failed),
        ("0/0", &[("max", "1")], Outcome::Failed),
        (TWO, &[("max", "2")], Outcome::Failed),
        ("sum(", &[], Outcome::Unknown),
    ] {
        assert_eq!(step("prometheus-wait", query, limits).query().await.outcome(), outcome, "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partial_answer_of_prometheus_is_no_number_and_no_yes() {
    let bench = Bench::start().await;
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    for (more, is_partial) in [
        (r#""warnings": ["remote_read: connection refused"]"#, true),
        (r#""warnings": ["PromQL info: \"a\" is no counter", "store east is down"]"#, true),
        (r#""isPartial": true"#, true),
        (r#""warnings": ["PromQL info: \"a\" is no counter"], "isPartial": false"#, false),
    ] {
        let body = format!(r#"{{"data": {{"resultType": "scalar", "result": [1, "100"]}}, {more}}}"#);
        let mock = MockServer::start(&[&answer("200 OK", &body)]);
        let step =
            |name, param| bench.step(name, &[("url", &mock.address), ("query", "a"), param]).with_path();
        let tenant = ("tenant", "shop");
        for report in
            [step("prometheus-query", tenant).run().await, step("prometheus-wait", tenant).query().await]
        {
            assert_eq!(report.outcome() != Outcome::Succeeded, is_partial, "{more}: {report:?}");
        }
        let allowed = step("prometheus-query", ("allow-partial", "true")).run().await;
        allowed.assert_output("value", "100").assert_output("partial", &is_partial.to_string());
        let requests = mock.requests();
        assert!(requests[..2].iter().all(|request| request.contains("X-Scope-OrgID:shop\r\n")));
        assert!(!requests[2].contains("X-Scope-OrgID"));
    }
}

#[test]
fn after_a_partial_peak_the_kit_takes_the_higher_rate() {
    // One server in west, at a balancer whose highest rate is 1000.
    let state = format!(
        "app,BACKEND{}1000{}\n1 app 1 west 127.0.0.1 2 0 100 100 0 0 0 0 0",
        ",".repeat(34),
        ",".repeat(10)
    );
    let script =
        format!("kubectl() {{ echo 1; }}; socat() {{ echo '{state}'; }}; . ../kits/active-active/grow.sh");
    for (peak, partial, replicas) in [("200", "false", 2), ("200", "true", 10), ("3000", "true", 30)] {
        let mut size = Command::new("sh");
        size.args(["-feuc", &script, "size", peak, "default", "app", "east,west", partial]);
        size.envs([("BATON_REGION", "west"), ("BATON_OUTPUT", "/dev/stdout"), ("BATON_PARAM_WORKLOAD", "w")]);
        size.envs([("BATON_PARAM_BALANCERS", "/b"), ("BATON_PARAM_PER_REPLICA", "100")]);
        let ended =
            size.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../plan/catalogue")).output().unwrap();
        let outputs = String::from_utf8_lossy(&ended.stdout);
        assert!(outputs.ends_with(&format!("replicas={replicas}\n")), "{ended:?}");
        assert_eq!(outputs.contains("warning="), partial == "true");
    }
}
