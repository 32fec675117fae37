//! What the templates for Patroni refuse. `cluster/scenarios/patroni` has them move a real database.

use std::fs;

use baton_api::Outcome;

use crate::assert_report::AssertReport;
use crate::bench::Bench;
use crate::targets::http::{MockServer, answer};
use crate::targets::server::find_program;

fn json_answer(body: &str) -> String {
    answer("200 OK", body)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_is_demoted_only_if_another_one_can_lead() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let own = MockServer::start(&[
        &json_answer(r#"{"state": "running", "role": "master"}"#),
        &json_answer("{}"),
        // The configuration is in force, and PostgreSQL still the old one.
        &json_answer(r#"{"state": "running", "role": "master", "xlog": {"location": 9}}"#),
        &json_answer(
            r#"{"state": "running", "role": "standby_leader", "xlog": {"received_location": 8, "replayed_location": 7}}"#,
        ),
        &json_answer(
            r#"{"state": "running", "role": "standby_leader", "xlog": {"received_location": 8, "replayed_location": 9}}"#,
        ),
    ]);
    let key = bench.secret("Basic x");
    for (state, outcome) in [("stopped", Outcome::Failed), ("running", Outcome::Succeeded)] {
        let other = MockServer::start(&[&json_answer(&format!(
            r#"{{"state": "{state}", "role": "standby_leader"}}"#
        ))]);
        let with = [("url", own.address.as_str()), ("leader", &other.address), ("authorization", &key)];
        let report = bench.step("patroni-demote", &with).with_path().run().await;
        report.assert_outcome(outcome);
        if outcome == Outcome::Failed {
            report.assert_failure(75);
            assert!(own.requests().is_empty(), "nothing was demoted: {report:?}");
        } else {
            report.assert_output("position", "9");
        }
    }
    let change = &own.requests()[1];
    assert!(change.starts_with("PATCH /config HTTP/1.1\r\n"), "{change}");
    assert!(change.contains("Authorization: Basic x\r\n"), "{change}");
    assert!(change.ends_with(r#"{"standby_cluster": {"host": "127.0.0.1", "port": 5432}}"#), "{change}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_demotion_is_not_undone_once_the_other_cluster_leads() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let [standby, primary] =
        ["replayed_location", "location"].map(|key| json_answer(&format!(r#"{{"xlog": {{"{key}": 9}}}}"#)));
    let own = MockServer::start(&[&json_answer("{}"), &standby, &primary]);
    let follows = r#"{"standby_cluster": {"host": "pg.east.shop"}}"#;
    for (config, outcome) in [("{}", Outcome::Failed), (follows, Outcome::Succeeded)] {
        let other = MockServer::start(&[&json_answer(config)]);
        let with = [("url", own.address.as_str()), ("leader", &other.address)];
        bench.step("patroni-demote", &with).with_path().undo().await.assert_outcome(outcome);
    }
    assert_eq!(own.requests().len(), 3, "one change, and questions until it shows");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_is_promoted_once_it_has_everything() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let standby = |replayed| {
        let body = format!(r#"{{"role": "standby_leader", "xlog": {{"replayed_location": {replayed}}}}}"#);
        json_answer(&body)
    };
    let primary = json_answer(r#"{"role": "primary", "xlog": {"location": 9}}"#);
    let own = MockServer::start(&[&standby(7), &standby(8), &json_answer("{}"), &standby(8), &primary]);
    let with = [("url", own.address.as_str()), ("position", "8")];
    bench.step("patroni-promote", &with).with_path().run().await.assert_success();
    let asked: Vec<_> =
        own.requests().iter().map(|request| request.split(' ').next().unwrap().to_owned()).collect();
    assert_eq!(asked, ["GET", "GET", "PATCH", "GET", "GET"]);
    assert!(own.requests()[2].ends_with(r#"{"standby_cluster": null}"#));

    let own = MockServer::start(&[&standby(7), &json_answer("{}"), &json_answer("{}"), &primary]);
    let with = [("url", own.address.as_str()), ("position", "lost")];
    bench.step("patroni-promote", &with).with_path().run().await.assert_success();
    let change = &own.requests()[2];
    let change: serde_json::Value = serde_json::from_str(change.split("\r\n\r\n").nth(1).unwrap()).unwrap();
    let alone = serde_json::json!({"parameters": {"synchronous_standby_names": ""}});
    assert_eq!(change, serde_json::json!({"standby_cluster": null, "postgresql": alone}));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_less_wal_than_another_member_is_not_promoted() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let at = |received| {
        json_answer(&format!(r#"{{"xlog": {{"received_location": {received}, "replayed_location": 7}}}}"#))
    };
    let member = MockServer::start(&[&at(10)]);
    let cluster = json_answer(&format!(r#"{{"members": [{{"api_url": "{}/patroni"}}]}}"#, member.address));
    let own = MockServer::start(&[&at(9), &cluster, &at(9)]);
    let with = [("url", own.address.as_str()), ("position", "lost")];
    bench.step("patroni-promote", &with).with_path().run().await.assert_failure(75);
    assert!(own.requests().iter().all(|request| request.starts_with("GET")), "{:?}", own.requests());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_primary_is_not_demoted_onto_another_one_with_its_timeline_number() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let primary = json_answer(r#"{"state": "running", "xlog": {"location": 9}, "timeline": 2}"#);
    let [own, other] = [(); 2].map(|()| MockServer::start(&[&primary]));
    let with = [("url", own.address.as_str()), ("leader", &other.address)];
    bench.step("patroni-demote", &with).with_path().run().await.assert_failure(75);
    assert_eq!(own.requests().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_in_maintenance_mode_is_not_changed() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let paused = json_answer(
        r#"{"state": "running", "role": "standby_leader", "xlog": {"replayed_location": 9}, "pause": true}"#,
    );
    let own = MockServer::start(&[&paused]);
    let url = own.address.as_str();
    bench
        .step("patroni-promote", &[("url", url), ("position", "lost")])
        .with_path()
        .run()
        .await
        .assert_failure(75);
    bench.step("patroni-demote", &[("url", url), ("leader", url)]).with_path().run().await.assert_failure(75);
    assert!(own.requests().iter().all(|request| request.starts_with("GET")), "{:?}", own.requests());
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_data_of_a_standby_are_thrown_away() {
    let Some(_) = find_program("curl", &["/usr/bin/curl"]) else { return };
    let bench = Bench::start().await;
    let [data, saved, log] = ["database", "database.20261226", "log"].map(|name| bench.path(name));
    for folder in [&data, &saved, &log] {
        fs::create_dir(folder).unwrap();
    }
    std::os::unix::fs::symlink(&log, data.join("pg_wal")).unwrap();
    let segment = log.join("000000010000000000000001");
    fs::write(&segment, "").unwrap();
    let standby = r#"{"standby_cluster": {"host": "pg.west.shop", "create_replica_methods": ["copy"]}}"#;
    for (config, outcome) in [("{}", Outcome::Failed), (standby, Outcome::Succeeded)] {
        // After a restart of the host, another process has this pid.
        fs::write(data.join("postmaster.pid"), format!("{}\n", std::process::id())).unwrap();
        fs::write(data.join("PG_VERSION"), "15").unwrap();
        let copied = json_answer(r#"{"state": "running", "xlog": {"replayed_location": 9}}"#);
        let own = MockServer::start(&[&json_answer(config), &copied]);
        let with = [("url", own.address.as_str()), ("data", data.to_str().unwrap())];
        let copy = "mkdir $D/database && touch $D/database/PG_VERSION";
        bench.step("patroni-rebuild", &with).with_stub("sleep", copy).run().await.assert_outcome(outcome);
        assert_eq!(data.join("postmaster.pid").exists(), outcome == Outcome::Failed);
        assert_eq!(segment.exists(), outcome == Outcome::Failed);
        assert!(saved.exists());
    }
}
