//! `haproxy` against a real HAProxy, on its Unix socket and over TCP.

use std::os::unix::net::UnixStream;
use std::process::Command;
use std::{io, thread};

use baton_api::Outcome;
use serde_json::{Value, json};

use super::server::{Server, find_program, free_port, listen};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for};

pub(crate) struct Proxy {
    _server: Server,
    pub(crate) socket: String,
    pub(super) port: u16,
    /// The address for clients. The live server echoes what they send.
    pub(crate) entry: u16,
}

/// One backend with a server that lives, one that is dead and one that is disabled.
pub(crate) async fn start(bench: &Bench) -> Option<Proxy> {
    let haproxy = find_program("haproxy", &["/usr/sbin/haproxy"])?;
    let (port, dead, entry) = (free_port(), free_port(), free_port());
    let alive = listen(|stream| drop(thread::spawn(move || io::copy(&mut &stream, &mut &stream)))).port();
    let socket = bench.path_text("haproxy.sock");
    let config = format!(
        "global\n  stats socket {socket} level admin\n  stats socket ipv4@127.0.0.1:{port} level admin\n\
         defaults\n  mode tcp\n  timeout connect 1s\n  timeout client 60s\n  timeout server 60s\n\
         listen app\n  bind 127.0.0.1:{entry}\n  server one 127.0.0.1:{alive} check inter 50ms rise 1 fall 1\n\
         \x20 server two 127.0.0.1:{dead} check inter 50ms rise 1 fall 1\n  server three 127.0.0.1:{alive} disabled\n"
    );
    bench.write("haproxy.cfg", &config);
    let server = Server::start(Command::new(haproxy).arg("-db").arg("-f").arg(bench.path("haproxy.cfg")));
    wait_for("HAProxy answers", || UnixStream::connect(&socket).ok()).await;
    Some(Proxy { _server: server, socket, port, entry })
}

pub(super) fn params(proxy: &Proxy, servers: &[&str], state: &str) -> Value {
    json!({"socket": proxy.socket, "servers": servers, "state": state})
}

#[tokio::test(flavor = "multi_thread")]
async fn servers_are_drained_and_taken_back_in() {
    let bench = Bench::start().await;
    let Some(proxy) = start(&bench).await else { return };
    for (state, also) in [("drain", "up"), ("maint", "maint"), ("ready", "up"), ("ready", "ready")] {
        let set = bench.run_native("haproxy", params(&proxy, &["app/one"], state)).await;
        set.assert_success().assert_output("servers", "app/one");
        for state in [state, also] {
            let is_so = bench.probe_native("haproxy", params(&proxy, &["app/one"], state)).await;
            assert_eq!(is_so.outcome(), Outcome::Succeeded, "{state}: {is_so:?}");
        }
    }
    let over_tcp = json!({
        "socket": format!("127.0.0.1:{}", proxy.port), "servers": ["app/one", "app/three"], "state": "ready",
        "cutSessions": true,
    });
    bench.run_native("haproxy", over_tcp).await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_text_is_read_and_not_the_exit_code() {
    let bench = Bench::start().await;
    let Some(proxy) = start(&bench).await else { return };
    let table = [
        (params(&proxy, &["app/nine"], "drain"), "app has no server nine"),
        (params(&proxy, &["shop/one"], "drain"), "HAProxy says: Can't find backend."),
        (json!({"socket": "/nonexistent.sock", "servers": ["app/one"], "state": "drain"}), "No such file"),
        (params(&proxy, &["app/one;disable frontend app"], "drain"), "cannot be the name of a server"),
    ];
    for (asked, reason) in table {
        bench.run_native("haproxy", asked).await.assert_failure(75).assert_reason_has(reason);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_question_checks_whether_servers_are_up() {
    let bench = Bench::start().await;
    let Some(proxy) = start(&bench).await else { return };
    let ask = async |servers: &[&str], state: &str| {
        bench.probe_native("haproxy", params(&proxy, servers, state)).await
    };
    // It is down once its checks have said so.
    loop {
        let report = ask(&["app/two"], "down").await;
        match report.outcome() {
            Outcome::Succeeded => break,
            other => assert_eq!(other, Outcome::Failed, "{report:?}"),
        }
    }
    ask(&["app/one"], "up").await.assert_success();
    ask(&["app/one", "app/two"], "up").await.assert_outcome(Outcome::Failed);
    ask(&["app/three"], "maint").await.assert_success();
    ask(&["app/nine"], "up").await.assert_outcome(Outcome::Unknown);
}
