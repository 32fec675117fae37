//! What coordinators and agents tell monitoring.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::net::TcpStream;

use crate::generated::{assert_current, project};
use crate::support::{Cluster, SHORT_LEASES};

/// The status and the text of an answer; none while nobody listens.
fn http_get(address: &str, path: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(address).ok()?;
    write!(stream, "GET {path} HTTP/1.0\r\n\r\n").ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?.parse().ok()?;
    Some((status, body.to_owned()))
}

pub(crate) fn metrics(address: &str) -> String {
    http_get(address, "/metrics").map(|(_, text)| text).unwrap_or_default()
}

/// Every word in a text that looks like one of our metrics.
fn metric_names(text: &str) -> BTreeSet<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words.filter(|word| word.starts_with("baton_")).collect()
}

fn file(name: &str) -> String {
    std::fs::read_to_string(project().join("cluster").join(name)).expect("a file of the project")
}

#[test]
fn metrics_follow_the_cluster_and_have_the_names_in_docs_and_alerts() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let (server, agent) = (cluster.observe_server(1), cluster.observe_agent("w1"));
    cluster.wait_until_ready();
    let says = |line: &str| {
        let line = format!("\n{line}\n");
        cluster.wait_until(&line, || metrics(&server).contains(&line));
    };
    says("baton_has_leader 1.0");
    says("baton_agents{region=\"east\",status=\"live\"} 1.0");
    says("baton_slots_free{region=\"west\"} 4.0");
    says("baton_runs_awaiting_people 0.0");
    let run = cluster.run_plan("ask", "  steps: [{name: agree, approval: {message: \"Go on?\"}}]\n");
    says("baton_runs{status=\"running\"} 1.0");
    says("baton_runs_awaiting_people 1.0");
    cluster.baton(&["run", "approve", &run, "agree"]).success();
    says("baton_runs_awaiting_people 0.0");

    cluster.wait_until("the agent's lease", || metrics(&agent).contains("\nbaton_agent_has_lease 1.0\n"));
    // Some speak of certificates, and of plans with objectives that have succeeded.
    let plan = cluster.plan("fast", "  objectives: {rto: 1m}\n  steps: [{name: rest, wait: 1ms}]\n");
    cluster.run_to_end(&plan, 0);
    cluster.baton(&["ready", "--strict"]).success();
    says("baton_plan_ready{plan=\"fast\"} 1.0");
    cluster.make_certificates();
    cluster.secure_server(1, &["--plain", "accept"]);
    cluster.wait_until("the expiry of a certificate", || {
        metrics(&server).contains("\nbaton_certificate_expiry")
    });
    let told = [metrics(&server), metrics(&agent)].concat();
    let alerts = file("monitoring/alerts.yaml");
    assert_eq!(Vec::from_iter(metric_names(&alerts).difference(&metric_names(&told))), Vec::<&&str>::new());
    assert_current("cluster/docs/reference/metrics.md", &describe_metrics(&told));
}

/// The reference, with the help text of each metric. The page itself keeps the order and the labels, because a metric
/// without values shows no labels.
fn describe_metrics(told: &str) -> String {
    let helps = told.lines().filter_map(|line| line.strip_prefix("# HELP ")?.split_once(' '));
    let mut helps = BTreeMap::from_iter(helps.map(|(name, help)| {
        let unit = if told.contains(&format!("# TYPE {name} counter")) { "_total" } else { "" };
        (format!("{name}{unit}"), help.trim_end_matches('.'))
    }));
    let old = file("docs/reference/metrics.md");
    let mut page = "# Metrics\n\nThe meanings on this page are generated from the program. \
                    [Monitoring](../operate/monitoring.md) says how to collect these metrics.\n\n\
                    | Metric | Meaning |\n|---|---|\n"
        .to_owned();
    for metric in old.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next()) {
        let help = metric.split('{').next().and_then(|name| helps.remove(name));
        page += &format!("| `{metric}` | {} |\n", help.unwrap_or_else(|| panic!("{metric} does not exist")));
    }
    page.extend(helps.iter().map(|(name, help)| format!("| `{name}` | {help} |\n")));
    page
}

#[test]
fn a_message_that_a_template_cannot_deliver_fails_and_has_a_metric() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let server = cluster.observe_server(1);
    cluster.wait_until_ready();
    let [closed] = cluster.free_addresses();
    let receivers = [
        ("chat", format!("url: 'http://{server}/no-such-hook'")),
        ("mail", format!("smtp: 'smtp://{closed}', from: a@shop.test, to: b@shop.test")),
    ];
    for (name, with) in &receivers {
        let action = format!("uses: notify-{name}, with: {{message: done, {with}}}");
        let spec = format!("{{on: [succeeded], retry: {{attempts: 2, backoff: 1ms}}, {action}}}");
        let file =
            format!("apiVersion: baton/v1\nkind: Notification\nmetadata: {{name: {name}}}\nspec: {spec}\n");
        cluster.register("notification", name, &file);
    }
    cluster.run_plan("rest", "  steps: [{name: rest, wait: 1ms}]\n");
    for (name, _) in receivers {
        let line = format!("\nbaton_notification_failed_timestamp_seconds{{plan=\"notification:{name}\"}} 1");
        cluster.wait_until(&line, || metrics(&server).contains(&line));
    }
}

#[test]
fn an_agent_reports_when_its_certificate_expires() {
    let mut cluster = Cluster::start_secured("", &[]);
    cluster.add_agent("w1", "west", 4);
    cluster.invite_agent("w1", "west");
    cluster.wait_until_ready();
    let agent = cluster.observe_agent("w1");
    cluster.wait_until("the expiry", || {
        metrics(&agent).contains("\nbaton_certificate_expiry_timestamp_seconds ")
    });
}

#[test]
fn a_region_whose_agents_are_all_drained_has_no_live_agent() {
    let mut cluster = Cluster::start(&[("w1", "west"), ("w2", "west")], "");
    let server = cluster.observe_server(1);
    cluster.wait_until_ready();
    for (change, agent, live) in [("drain", "w1", 1), ("drain", "w2", 0), ("resume", "w1", 1)] {
        cluster.baton(&["agent", change, agent]).success();
        for (status, count) in [("live", live), ("drained", 2 - live)] {
            let line = format!("\nbaton_agents{{region=\"west\",status=\"{status}\"}} {count}.0\n");
            cluster.wait_until(&line, || metrics(&server).contains(&line));
        }
        let warnings = || cluster.json(&["cluster", "status"])["warnings"].to_string();
        cluster.wait_until("the warning", || warnings().contains("no step can run in west") == (live == 0));
    }
}

/// `promtool` runs the tests; here it is only seen that there is one for each alert, in which it fires.
#[test]
fn every_alert_has_a_test_and_a_runbook_entry_and_names_its_address() {
    let (alerts, tests) = (file("monitoring/alerts.yaml"), file("monitoring/alerts.test.yaml"));
    let runbooks = file("runbooks/alerts.md");
    let mut entries: BTreeSet<_> = runbooks.lines().filter_map(|line| line.strip_prefix("## ")).collect();
    let address = r#"runbook_url: '{{ query "baton:runbooks" | first | label "address" }}"#;
    for alert in alerts.split("- alert: ").skip(1) {
        let name = alert.lines().next().expect("its name");
        assert!(alert.contains(&format!("{address}#{}'", name.to_lowercase())), "{name} needs a runbook_url");
        assert!(entries.remove(name), "{name} needs an entry in runbooks/alerts.md");
        let fires = format!("alertname: {name}\n        exp_alerts:");
        assert!(tests.contains(&fires), "{name} needs a test in which it fires");
    }
    assert_eq!(entries, BTreeSet::new(), "runbooks/alerts.md has entries for alerts that do not exist");
}

#[test]
fn a_coordinator_without_a_majority_lives_and_is_not_ready() {
    let mut cluster = Cluster::start(&[("e1", "east")], SHORT_LEASES);
    let (server, agent) = (cluster.observe_server(1), cluster.observe_agent("e1"));
    let is_ready = |address: &str| http_get(address, "/readyz").is_some_and(|(status, _)| status == 200);
    cluster.wait_until("both ready", || is_ready(&server) && is_ready(&agent));
    cluster.kill_server(2);
    cluster.kill_server(3);
    cluster.wait_until("it to miss the others", || {
        http_get(&server, "/readyz")
            .is_some_and(|(status, text)| status == 503 && text.contains("[-] leader: "))
    });
    cluster.wait_until("the lease to end", || {
        http_get(&agent, "/readyz").is_some_and(|(status, _)| status == 503)
    });
    assert_eq!(http_get(&server, "/livez"), Some((200, "ok\n".into())));
    cluster.start_server(2);
    cluster.wait_until("both ready again", || is_ready(&server) && is_ready(&agent));
}
