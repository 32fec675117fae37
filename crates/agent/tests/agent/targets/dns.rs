//! `dns` against real name servers: Knot DNS and BIND.

use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::path::PathBuf;
use std::process::Command;

use baton_api::Outcome;
use serde_json::{Value, json};

use super::merge_params;
use super::server::{Server, find_program, free_port, listen};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for};

pub(crate) const KEY: &str = "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LTEyMzQ=";
const WRONG_KEY: &str = "d3Jvbmctd3Jvbmctd3Jvbmctd3Jvbmctd3JvbmctMTIzNA==";

pub(crate) struct Zone {
    _server: Server,
    pub(crate) address: String,
    /// The name server.
    pub(crate) by: &'static str,
}

/// The zone `shop.test`, in which `app` is 127.0.1.30; the key may change A, TXT and SRV records.
const ZONE: &str = "$ORIGIN shop.test.\n@ 60 SOA ns admin 1 60 60 600 60\n@ 60 NS ns\nns 60 A 127.0.0.1\napp 2 A 127.0.1.30\n\
    www 2 CNAME LB-East.shop.test.\n_shop._tcp 2 SRV 10 100 443 east\n";

/// The zone, served by each of the name servers that is installed.
pub(crate) async fn zones(bench: &Bench) -> Vec<Zone> {
    let mut zones = Vec::new();
    for zone in [knot(bench), bind(bench)].into_iter().flatten() {
        wait_for_zone(bench, &zone).await;
        zones.push(zone);
    }
    zones
}

fn knot(bench: &Bench) -> Option<Zone> {
    let knotd = find_program("knot", &["/usr/sbin/knotd"])?;
    let (port, folder) = prepare_zone(bench, "knot");
    let at = folder.display();
    let config = format!(
        "server:\n    rundir: \"{at}\"\n    listen: 127.0.0.1@{port}\ndatabase:\n    storage: \"{at}\"\n\
         key:\n  - id: coordinator\n    algorithm: hmac-sha256\n    secret: {KEY}\n\
         acl:\n  - id: update\n    key: coordinator\n    action: update\n    update-type: [A, TXT, SRV]\n\
         zone:\n  - domain: shop.test\n    file: \"{at}/shop.test.zone\"\n    acl: update\n"
    );
    fs::write(folder.join("knot.conf"), config).unwrap();
    let server = Server::start(Command::new(knotd).arg("-c").arg(folder.join("knot.conf")));
    Some(Zone { _server: server, address: format!("127.0.0.1:{port}"), by: "Knot" })
}

fn bind(bench: &Bench) -> Option<Zone> {
    let named = find_program("bind9", &["/usr/sbin/named"])?;
    let (port, folder) = prepare_zone(bench, "bind");
    let at = folder.display();
    let config = format!(
        "options {{\n  directory \"{at}\";\n  listen-on port {port} {{ 127.0.0.1; }};\n  listen-on-v6 {{ none; }};\n\
         \x20 pid-file none;\n  lock-file none;\n  session-keyfile none;\n  recursion no;\n  dnssec-validation no;\n}};\n\
         controls {{ }};\nkey coordinator {{ algorithm hmac-sha256; secret \"{KEY}\"; }};\n\
         zone \"shop.test\" {{\n  type primary;\n  file \"{at}/shop.test.zone\";\n\
         \x20 update-policy {{ grant coordinator zonesub A TXT SRV; }};\n}};\n"
    );
    fs::write(folder.join("named.conf"), config).unwrap();
    let server =
        Server::start(Command::new(named).args(["-g", "-n", "1", "-c"]).arg(folder.join("named.conf")));
    Some(Zone { _server: server, address: format!("127.0.0.1:{port}"), by: "BIND" })
}

/// A port, and a folder with the zone's file.
fn prepare_zone(bench: &Bench, name: &str) -> (u16, PathBuf) {
    let folder = bench.path(name);
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("shop.test.zone"), ZONE).unwrap();
    (free_port(), folder)
}

/// Waits until the zone is served. A name server listens before it has loaded its zone.
async fn wait_for_zone(bench: &Bench, zone: &Zone) {
    wait_for("a name server listens", || TcpStream::connect(&zone.address).ok()).await;
    while bench.probe_native("dns", params(&zone.address, "127.0.1.30")).await.outcome() != Outcome::Succeeded
    {
    }
}

pub(super) fn params(server: &str, to: &str) -> Value {
    json!({
        "server": server, "zone": "shop.test", "name": "app.shop.test", "to": [to], "ttl": 2,
        "tsig": {"name": "coordinator", "key": KEY},
    })
}

pub(super) fn shift(server: &str, from: &str, to: &str) -> Value {
    merge_params(params(server, to), json!({"from": [from]}))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_is_changed_once_and_only_from_the_expected_value() {
    let bench = Bench::start().await;
    for zone in zones(&bench).await {
        println!("against {}", zone.by);
        let shift = async |from, to| bench.run_native("dns", shift(&zone.address, from, to)).await;
        let (east, west, other) = ("127.0.1.30", "127.0.2.30", "127.0.9.9");
        shift(east, west).await.assert_success().assert_output("records", west);
        // An earlier attempt has made the change already.
        shift(east, west).await.assert_success().assert_output("already", "true");
        // Another client has moved the record meanwhile, so nothing is changed.
        bench.run_native("dns", params(&zone.address, other)).await.assert_success();
        let reason = "app.shop.test is 127.0.9.9, where 127.0.2.30 was expected; nothing was changed";
        assert_eq!(shift(west, east).await.assert_failure(75).reason, reason);
        bench.probe_native("dns", params(&zone.address, other)).await.assert_success();
        bench.probe_native("dns", params(&zone.address, west)).await.assert_outcome(Outcome::Failed);
    }
}

/// A name server ignores an address beside an alias, and says that all is well.
#[tokio::test(flavor = "multi_thread")]
async fn an_alias_is_not_taken_for_a_name_that_was_moved() {
    let bench = Bench::start().await;
    for zone in zones(&bench).await {
        println!("against {}", zone.by);
        let mut address = params(&zone.address, "127.0.2.30");
        address["name"] = json!("www.shop.test");
        let reason = bench.run_native("dns", address).await.assert_failure(75).reason.to_lowercase();
        assert!(reason.contains("is an alias of lb-east.shop.test."), "{reason}");
        let mut alias = params(&zone.address, "www.shop.test");
        alias["type"] = json!("CNAME");
        bench.run_native("dns", alias).await.assert_failure(75);
        // Names are compared without case.
        let question = json!({
            "server": zone.address, "zone": "shop.test", "name": "WWW.shop.test", "type": "CNAME",
            "to": ["lb-EAST.shop.test"],
        });
        bench.probe_native("dns", question).await.assert_success();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_refusal_is_a_value_and_not_a_text() {
    let bench = Bench::start().await;
    for zone in zones(&bench).await {
        println!("against {}", zone.by);
        let with = |changes: Value| merge_params(shift(&zone.address, "127.0.1.30", "127.0.2.30"), changes);
        let signed = |name: &str, key: &str| with(json!({"tsig": {"name": name, "key": key}}));
        let mut unsigned = with(json!({}));
        unsigned.as_object_mut().unwrap().remove("tsig");
        let nobody = with(json!({"server": format!("127.0.0.1:{}", free_port())}));
        let table = [
            (signed("coordinator", WRONG_KEY), "the key was not accepted"),
            (signed("stranger", KEY), "the key was not accepted"),
            (signed("coordinator", "no base64!"), "is not base64"),
            (unsigned, "refused the update"),
            (nobody.clone(), "Connection refused"),
            (with(json!({"zone": "other.test"})), "is not in the zone"),
            (with(json!({"to": ["west"]})), "not an IPv4 address"),
            (with(json!({"type": "AAAA", "to": ["::1"], "from": []})), "refused the update"),
        ];
        for (asked, reason) in table {
            bench.run_native("dns", asked).await.assert_reason_has(reason).assert_failure(75);
        }
        bench.probe_native("dns", params(&zone.address, "127.0.1.30")).await.assert_success();
        bench.probe_native("dns", nobody).await.assert_outcome(Outcome::Unknown);
    }
}

/// The update arrives and its answer is lost. The outcome is unknown until the name server is asked.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_answer_leaves_a_doubt_that_the_probe_settles() {
    let bench = Bench::start().await;
    for zone in zones(&bench).await {
        println!("against {}", zone.by);
        let lost = shift(&start_answer_dropping_relay(&zone), "127.0.1.30", "127.0.2.30");
        bench.run_native("dns", lost).await.assert_exit(Outcome::Unknown, None);
        bench.probe_native("dns", shift(&zone.address, "127.0.1.30", "127.0.2.30")).await.assert_success();
    }
}

fn start_answer_dropping_relay(zone: &Zone) -> String {
    let to = zone.address.clone();
    let relay = listen(move |mut stream| {
        let mut server = TcpStream::connect(&to).unwrap();
        let mut message = vec![0; 4096];
        let length = stream.read(&mut message).unwrap();
        server.write_all(&message[..length]).unwrap();
        let _ = server.read(&mut message);
        let _ = stream.shutdown(Shutdown::Both);
    });
    relay.to_string()
}
