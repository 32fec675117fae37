//! HAProxy, name servers (Knot DNS, BIND), and notifications.

use std::io::{Read, Write};

use baton_api::Outcome;
use serde_json::json;

use super::{DONE_ONCE, Part, REPLACED_AND_PUT_BACK};
use crate::assert_report::AssertReport;
use crate::bench::Bench;
use crate::targets::server::find_program;
use crate::targets::{dns, haproxy, http};

#[tokio::test(flavor = "multi_thread")]
async fn a_server_is_taken_out_of_haproxy_and_back_in() {
    let bench = Bench::start().await;
    let Some(proxy) = haproxy::start(&bench).await else { return };
    let with = [("socket", proxy.socket.as_str()), ("server", "app/one")];
    for name in ["haproxy-drain", "haproxy-maint", "haproxy-ready"] {
        let own = if name == "haproxy-drain" { &[("last", "true")][..] } else { &[] };
        let step = bench.step(name, &[&with[..], own].concat());
        let mut course = DONE_ONCE.to_vec();
        course.extend([(Part::Undo, Outcome::Succeeded), (Part::Probe, Outcome::Failed)]);
        if name == "haproxy-ready" {
            course[0] = (Part::Probe, Outcome::Succeeded);
            course.push((Part::Do, Outcome::Succeeded));
        }
        step.assert_outcomes(&course).await;
    }
    bench.step("haproxy-wait-up", &with).run().await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_is_idle_once_its_last_client_has_left() {
    let bench = Bench::start().await;
    let Some(_) = find_program("socat", &["/usr/bin/socat"]) else { return };
    let Some(proxy) = haproxy::start(&bench).await else { return };
    let with = [("socket", proxy.socket.as_str()), ("server", "app/one")];
    // Sessions that began before go on.
    let mut client = std::net::TcpStream::connect(("127.0.0.1", proxy.entry)).unwrap();
    client.write_all(b"x").unwrap();
    client.read_exact(&mut [0]).unwrap();
    bench.step("haproxy-drain", &[with[0], with[1], ("last", "true")]).run().await.assert_success();
    let idle = bench.step("haproxy-wait-idle", &with).with_path();
    let busy = idle.query().await;
    busy.assert_outcome(Outcome::Failed);
    assert_eq!(busy.stderr, "app/one has 1 sessions\n");
    drop(client);
    idle.run().await.assert_success();
    let with = [("socket", proxy.socket.as_str()), ("server", "app/nine")];
    bench.step("haproxy-wait-idle", &with).with_path().query().await.assert_outcome(Outcome::Unknown);
}

/// A further attempt finds its own weight, and takes the configured one for the one before.
#[tokio::test(flavor = "multi_thread")]
async fn a_server_gets_another_weight_and_its_own_back() {
    let bench = Bench::start().await;
    let Some(_) = find_program("socat", &["/usr/bin/socat"]) else { return };
    let Some(proxy) = haproxy::start(&bench).await else { return };
    let with = [("socket", proxy.socket.as_str()), ("weights", "app/one=40,app/two=60")];
    let mut weight = bench.step("haproxy-weight", &with).with_path();
    weight.probe().await.assert_outcome(Outcome::Failed);
    for attempt in ["1", "2"] {
        weight.environment.insert("BATON_ATTEMPT".into(), attempt.into());
        weight.run().await.assert_success().assert_output("before", "app/one=1,app/two=1");
    }
    weight.probe().await.assert_success();
    weight.undo().await.assert_success();
    weight.probe().await.assert_outcome(Outcome::Failed);
    weight.ready().await.assert_success();
    weight.values.insert("weights".into(), "app/nine=1".into());
    weight.ready().await.assert_failure(1).assert_stderr_has("No such server");
    weight.run().await.assert_stderr_has("No such server");
}

#[tokio::test(flavor = "multi_thread")]
async fn weighted_records_are_replaced_only_if_they_are_what_is_expected() {
    let bench = Bench::start().await;
    let Some(_) = find_program("bind9-dnsutils", &["/usr/bin/nsupdate"]) else { return };
    let key = bench.secret(dns::KEY);
    for zone in dns::zones(&bench).await {
        let with = [
            ("server", zone.address.as_str()),
            ("zone", "shop.test"),
            ("name", "_shop._tcp.shop.test"),
            ("from", "10 100 443 east.shop.test."),
            ("to", "10 90 443 east.shop.test., 10 10 443 west.shop.test."),
            ("key-name", "coordinator"),
            ("key", key.as_str()),
        ];
        bench.step("dns-weight", &with).with_path().assert_outcomes(&REPLACED_AND_PUT_BACK).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn addresses_are_shifted_and_shifted_back() {
    let bench = Bench::start().await;
    let key = bench.secret(dns::KEY);
    for zone in dns::zones(&bench).await {
        println!("against {}", zone.by);
        let place = [("server", zone.address.as_str()), ("zone", "shop.test"), ("name", "app.shop.test")];
        let moved =
            [("from", "127.0.1.30"), ("to", "127.0.2.30"), ("key-name", "coordinator"), ("key", &key)];
        let shift = bench.step("dns-shift", &[&place[..], &moved[..]].concat());
        let verify = |to: &'static str| bench.step("dns-verify", &[&place[..], &[("to", to)]].concat());
        shift.probe().await.assert_outcome(Outcome::Failed);
        shift.run().await.assert_success();
        shift.probe().await.assert_success();
        verify("127.0.2.30").run().await.assert_success();
        shift.undo().await.assert_success();
        verify("127.0.1.30").run().await.assert_success();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_incident_is_updated_and_teams_gets_a_card() {
    let bench = Bench::start().await;
    let mock = http::MockServer::start(&[&http::answer("201 Created", r#"{"id": "p31zjtct2jer"}"#)]);
    let url = ("url", mock.address.as_str());
    let opened = bench.step("notify-status-page", &[url, ("message", "lost")]).run().await;
    let incident = opened.outputs["incident"].as_str();
    let with = [url, ("message", "moved"), ("incident", incident)];
    assert_eq!(bench.step("notify-status-page-update", &with).run().await.outputs["delivered"], "true");
    let updated = mock.requests().pop().unwrap();
    assert!(updated.starts_with("PATCH /p31zjtct2jer HTTP/1.1\r\n"), "{updated}");
    bench.step("notify-teams", &[url, ("message", "moved")]).run().await.assert_output("delivered", "true");
    let card = mock.requests().pop().unwrap();
    let card: serde_json::Value = serde_json::from_str(card.split("\r\n\r\n").nth(1).unwrap()).unwrap();
    assert_eq!(card["attachments"][0]["contentType"], "application/vnd.microsoft.card.adaptive");
    assert_eq!(card["attachments"][0]["content"]["body"][0]["text"], "[plan run-1] moved");
}

/// A notification succeeds whether or not its receiver listens.
#[tokio::test(flavor = "multi_thread")]
async fn a_notification_never_blocks() {
    let bench = Bench::start().await;
    let mock = http::MockServer::start(&[&http::answer("200 OK", "ok")]);
    let key = bench.secret("Bearer hush");
    let nobody = format!("http://127.0.0.1:{}", crate::targets::server::free_port());
    let table = [
        ("notify-webhook", json!({"run": "run-1", "plan": "plan", "mode": "mode", "message": "moved"})),
        ("notify-chat", json!({"text": "[plan run-1] moved"})),
        (
            "notify-status-page",
            json!({"incident": {"name": "plan run-1", "status": "identified", "body": "moved"}}),
        ),
        ("notify-status-page-update", json!({"incident": {"status": "resolved", "body": "moved"}})),
    ];
    for (name, body) in table {
        let own = if name.ends_with("update") { &[("incident", "p31zjtct2jer")][..] } else { &[] };
        let with = [("message", "moved"), ("authorization", key.as_str()), ("url", mock.address.as_str())];
        let told = bench.step(name, &[&with[..], own].concat()).run().await;
        told.assert_success().assert_output("delivered", "true");
        let asked = mock.requests().pop().unwrap();
        assert!(asked.ends_with(&body.to_string()), "{asked}");
        assert!(asked.contains("authorization: Bearer hush\r\n"), "{asked}");
        let with = [("message", "moved"), ("url", nobody.as_str())];
        let lost = bench.step(name, &[&with[..], own].concat()).run().await;
        lost.assert_success().assert_output("delivered", "false");
    }
}
