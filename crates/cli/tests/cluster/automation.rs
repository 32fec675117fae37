//! What happens by itself: triggers, signals and notifications.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::Value;

use crate::support::marks::{assert_contains, text};
use crate::support::{Cluster, REGIONS};

/// Registers a trigger or a notification from its `spec`.
fn register(cluster: &Cluster, kind: &str, name: &str, spec: &str) {
    let title = if kind == "trigger" { "Trigger" } else { "Notification" };
    let head = format!("apiVersion: baton/v1\nkind: {title}\nmetadata: {{name: {name}, owner: sre}}");
    cluster.register(kind, name, &format!("{head}\nspec: {spec}\n"));
}

/// A plan with one step that leaves a mark in `moved`.
fn register_shop(cluster: &Cluster) {
    let spec = format!(
        "  params: {{from: {{type: region}}, to: {{type: region, default: west}}}}\n  locks: [shop]\n  steps:\n    - \
         {{name: move, region: \"${{params.to}}\", idempotent: false, command: '{}'}}\n",
        cluster.mark("moved")
    );
    cluster.plan("shop", &spec);
}

/// Sends a plain HTTP request and returns the response. Retries on 503, which is the answer during an election.
fn send_request(
    cluster: &Cluster,
    address: &str,
    method: &str,
    path: &str,
    headers: &str,
    body: &str,
) -> String {
    cluster.wait_for("an answer other than 503", || {
        let answer = send_request_once(address, method, path, headers, body);
        (!answer.starts_with("HTTP/1.1 503")).then_some(answer)
    })
}

fn send_request_once(address: &str, method: &str, path: &str, headers: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("a coordinator");
    let length = body.len();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: {address}\r\n{headers}Content-Length: {length}\r\nConnection: close\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).expect("the request");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("the answer");
    answer
}

/// Posts a body, and returns the status code.
fn post(cluster: &Cluster, address: &str, path: &str, body: &str) -> String {
    let answer = send_request(cluster, address, "POST", path, "Content-Type: application/json\r\n", body);
    answer.split(' ').nth(1).unwrap_or_default().to_owned()
}

fn firings(cluster: &Cluster, trigger: &str) -> Vec<Value> {
    let shown = cluster.json(&["trigger", "show", trigger]);
    shown["firings"].as_array().expect("firings").clone()
}

#[test]
fn an_alert_starts_a_plan_once_despite_several_senders_and_repeats() {
    let cluster = Cluster::start(&REGIONS, "");
    register_shop(&cluster);
    let spec = r#"{when: {signal: {alertname: EastDown}}, hold: {after: 1s},
        then: {plan: shop, params: {from: "${signal.region}"}, start: run}}"#;
    register(&cluster, "trigger", "down", spec);
    let alert = r#"{"version": "4", "alerts": [{"status": "firing", "startsAt": "2026-01-01T00:00:00Z",
        "labels": {"alertname": "EastDown", "region": "east"}, "fingerprint": "c0ffee"}]}"#;
    let from_a_page = "Origin: https://other.test\r\nContent-Type: text/plain\r\n";
    let answer =
        send_request(&cluster, cluster.address(1), "POST", "/signals/alertmanager", from_a_page, alert);
    assert!(answer.starts_with("HTTP/1.1 403"), "{answer}");
    // Two Alertmanagers send it to different coordinators, of which one leads at most.
    for id in [1, 2, 3, 1] {
        let status = post(&cluster, cluster.address(id), "/signals/alertmanager", alert);
        assert_eq!(status, "200", "coordinator {id}");
    }
    cluster.wait_for_run("shop-1", "succeeded");
    assert_eq!(cluster.witness("moved").len(), 1);
    assert_eq!(firings(&cluster, "down").len(), 1);
    assert_eq!(cluster.show("shop-1")["params"]["from"], "east");
    assert_eq!(post(&cluster, cluster.address(1), "/signals/alertmanager", "{"), "400");
    assert_eq!(post(&cluster, cluster.address(1), "/signals/nagios", alert), "404");
    let large = " ".repeat(40 << 20);
    assert_eq!(post(&cluster, cluster.address(1), "/signals/alertmanager", &large), "413");
    let nested = format!(r#"{{"id":"1","source":"s","type":"t","data":[{}1]}}"#, "{},".repeat(250_000));
    assert_eq!(post(&cluster, cluster.address(1), "/signals/cloudevents", &nested), "413");

    cluster.baton(&["automation", "off", "--reason", "we move house"]).success();
    let send = ["signal", "send", "EastDown", "--label", "region=east"];
    let told = cluster.baton(&send).success();
    assert!(told.stdout.contains("we move house"), "{told:?}");
    cluster.baton(&["automation", "on"]).success();
    let file = cluster.file("down.yaml");
    let test = cluster.json(&["trigger", "test", &file]);
    assert_eq!(test["firings"].as_array().map(Vec::len), Some(2), "{test:#}");
    assert_eq!(cluster.witness("moved").len(), 1, "a test starts nothing");
}

#[test]
fn a_drill_passes_if_it_makes_way_for_the_recovery_that_it_expects() {
    let cluster = Cluster::start(&REGIONS, "");
    cluster.plan(
        "cut",
        "  locks: [shop]\n  steps: [{name: cut, noop: {}}]\n  finally: [{name: tell, noop: {}}]\n",
    );
    cluster.plan("shop", "  locks: [shop]\n  steps: [{name: move, noop: {}}]\n");
    register(
        &cluster,
        "trigger",
        "down",
        "{when: {signal: {alertname: Down}}, then: {plan: shop, start: run}}",
    );
    let spec = "{plan: cut, objectives: {rto: 2h}, expect: {run: shop, within: 1h}}";
    let drill =
        format!("apiVersion: baton/v1\nkind: Drill\nmetadata: {{name: it, owner: sre}}\nspec: {spec}\n");
    cluster.register("drill", "it", &drill);
    let verdict_after = |arguments: &[&str]| {
        let run = cluster.run_with("drill:it", &["--drill"]);
        cluster.wait_for_step(&run, "drill", "succeeded");
        cluster.baton(arguments).success();
        cluster.wait_for_run(&run, "undone");
        cluster.json(&["drill", "report", &run])["verdict"].clone()
    };
    assert_eq!(verdict_after(&["drill", "stop", "it"]), "stopped");
    assert_eq!(verdict_after(&["signal", "send", "Down"]), "passed");

    let lists_drill = |command: &[&str]| {
        let list = cluster.json(command);
        list["plans"].as_array().expect("plans").iter().any(|one| one["plan"] == "drill:it")
    };
    assert!(lists_drill(&["plan", "list"]), "released programs find a drill's plan there");
    assert!(!lists_drill(&["ready"]));
}

#[test]
fn a_signal_is_accepted_with_extra_data_and_in_every_format() {
    let cluster = Cluster::start(&REGIONS, "");
    register_shop(&cluster);
    let spec = r#"{when: {signal: {alertname: EastDown}}, then: {plan: shop, params: {from: "${signal.region}"}, start: run}}"#;
    register(&cluster, "trigger", "down", spec);
    let alert = |number: usize, labels: &str| {
        format!(
            r#"{{"status": "firing", "startsAt": "2026-01-01T00:00:00Z", "labels": {{{labels}}}, "fingerprint": "{number}",
                "annotations": {{"description": "{}"}}}}"#,
            "long ".repeat(1000)
        )
    };
    let mut alerts: Vec<_> =
        (0..400).map(|number| alert(number, &format!(r#""host": "{number}""#))).collect();
    alerts[200] = alert(200, r#""alertname": "EastDown", "region": "east""#);
    let group = |alerts: &[String]| format!(r#"{{"version": "4", "alerts": [{}]}}"#, alerts.join(","));
    let (leader, path) = (cluster.leader(), "/signals/alertmanager");
    let follower = cluster.address(1 + leader % 3);
    assert_eq!(post(&cluster, follower, path, &group(&alerts)), "200", "over a mebibyte");
    cluster.wait_for_run("shop-1", "succeeded");

    let two = [alert(500, r#""alertname": 7"#), alert(501, r#""alertname": "EastDown", "region": "north""#)];
    let answer = send_request(&cluster, follower, "POST", path, "", &group(&two));
    assert_contains(&answer, &["400", "signal 1 of 2 is refused, and the others are recorded"]);
    cluster.wait_until("the good alert to be heard", || firings(&cluster, "down").len() == 2);

    let path = "/signals/cloudevents";
    let may =
        send_request(&cluster, follower, "OPTIONS", path, "WebHook-Request-Origin: events.example\r\n", "");
    assert!(may.starts_with("HTTP/1.1 200"), "{may}");
    assert!(may.contains("webhook-allowed-origin: events.example\r\n"), "{may}");
    register(&cluster, "trigger", "event", &spec.replace("alertname: EastDown", "site: east one"));
    let event = "ce-specversion: 1.0\r\nce-id: 1\r\nce-source: /x\r\nce-type: down\r\nce-site: east%20one\r\nce-region: east\r\n";
    let answer = send_request(&cluster, follower, "POST", path, event, "");
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    assert!(answer.ends_with("\r\n\r\n"), "nothing that is no event: {answer}");
    assert_eq!(firings(&cluster, "event").len(), 1);
}

#[test]
fn a_lost_region_starts_the_recovery_though_the_leader_was_in_it() {
    let mut cluster = Cluster::start(&REGIONS, crate::support::SHORT_LEASES);
    register_shop(&cluster);
    let spec = "{when: {region: east, silent: 1s}, then: {plan: shop, params: {from: east}, start: run}}";
    register(&cluster, "trigger", "east-lost", spec);
    let told = cluster.file("told");
    let spec = format!(
        "{{on: [region_silent, succeeded], command: 'echo \"$BATON_PARAM_EVENT $BATON_PARAM_RUN $BATON_PARAM_REGION\" >> {told}'}}"
    );
    register(&cluster, "notification", "oncall", &spec);
    cluster.wait_until("coordinator 1 to lead", || {
        cluster.baton(&["cluster", "transfer-leader", "--to", "1"]);
        cluster.leader() == 1
    });
    cluster.kill_server(1);
    cluster.lose_host("east-1");
    cluster.wait_until("the plan to be started", || cluster.witness("moved").len() == 1);
    cluster.wait_for_run("shop-1", "succeeded");
    assert_eq!(text(&cluster.show("shop-1"), "operator"), "trigger east-lost");
    cluster.wait_until("people to be told", || cluster.witness("told").len() == 2);
    let mut lines = cluster.witness("told");
    lines.sort();
    assert_eq!(lines, ["region_silent  east", "succeeded shop-1 "]);
    let listed = cluster.baton(&["run", "list", "-o", "name"]).success().stdout;
    assert_eq!(listed, "shop-1\n", "messages are no runs to people");
}
