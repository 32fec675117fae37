//! `postgres` through PgBouncer, which gives each transaction another server connection; and procedures, which commit before
//! they fail.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::thread;

use baton_api::Outcome;
use serde_json::{Value, json};

use super::postgres::{Database, as_user, start, user};
use super::server::{Server, find_program, free_port, listen};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for};

struct Pooler {
    _server: Server,
    _folder: tempfile::TempDir,
    port: u16,
}

/// One server connection, which all share.
async fn pool(database: &Database) -> Option<Pooler> {
    let pgbouncer = find_program("pgbouncer", &["/usr/sbin/pgbouncer"])?;
    let folder = tempfile::tempdir().unwrap();
    fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let (port, config) = (free_port(), folder.path().join("pgbouncer.ini"));
    let settings = format!(
        "[databases]\npostgres = host=127.0.0.1 port={} user=boss password='open sesame'\n\
         [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n\
         pool_mode = transaction\ndefault_pool_size = 1\n",
        database.port
    );
    fs::write(&config, settings).unwrap();
    let server = Server::start(as_user(pgbouncer, user()?).arg(&config));
    wait_for("PgBouncer listens", || TcpStream::connect(("127.0.0.1", port)).ok()).await;
    Some(Pooler { _server: server, _folder: folder, port })
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_left_behind_on_a_pooled_connection() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let Some(pooler) = pool(&database).await else { return };
    let pooled = |more: Value| database.params_at(pooler.port, more);
    let made = "CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE TABLE said (mood mood);
        CREATE PROCEDURE say(what text) LANGUAGE plpgsql AS $$ BEGIN INSERT INTO said VALUES (what::mood); COMMIT; END $$";
    let asked = [
        json!({"sql": made, "timeout": 10_000}),
        json!({"sql": "INSERT INTO said VALUES ($1) RETURNING mood::text", "args": ["glad"], "timeout": 10_000}),
        json!({"sql": "INSERT INTO said VALUES ($1) RETURNING mood::text", "args": ["sad"], "timeout": 10_000}),
        json!({"sql": "INSERT INTO said VALUES ($1)", "args": ["neither"], "timeout": 10_000}),
        json!({"sql": "CALL say($1)", "args": ["glad"], "timeout": 10_000}),
        json!({"sql": "VACUUM said", "timeout": 10_000}),
        json!({"sql": "INSERT INTO said VALUES ($1) RETURNING mood::text", "args": ["glad"], "timeout": 10_000}),
    ];
    for (index, asked) in asked.into_iter().enumerate() {
        let outcome = if index == 3 { Outcome::Failed } else { Outcome::Succeeded };
        bench.run_native("postgres", pooled(asked)).await.assert_outcome(outcome);
    }
    // The state in which another client finds the connection.
    let sql = "SELECT current_setting('statement_timeout') AS timeout, current_setting('client_connection_check_interval') AS
        interval, (SELECT count(*) FROM pg_prepared_statements) AS prepared, (SELECT count(*) FROM said) AS said";
    let found = bench.run_native("postgres", pooled(json!({"sql": format!("COMMIT; {sql}")}))).await;
    let outputs = ["timeout", "interval", "prepared", "said"].map(|name| found.outputs[name].as_str());
    assert_eq!(outputs, ["0", "0", "0", "4"], "{found:?}");
    // The pooler forwards the timeout.
    let slow = bench
        .run_native("postgres", pooled(json!({"sql": "CALL say(pg_sleep(600)::text)", "timeout": 200})))
        .await;
    slow.assert_outcome(Outcome::Unknown);
    let runs = json!({"sql": "SELECT count(*) = 0 FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'CALL%'"});
    while bench.run_native("postgres", database.params(runs.clone())).await.outputs["_column_"] != "t" {}
}

/// A proxy that gives one of the limits an unknown name, as on platforms that lack it.
fn start_proxy_without_check(port: u16) -> u16 {
    let relay = listen(move |near| {
        let far = TcpStream::connect(("127.0.0.1", port)).unwrap();
        let (mut near_up, mut far_up) = (near.try_clone().unwrap(), far.try_clone().unwrap());
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(length @ 1..) = near_up.read(&mut bytes) {
                let name = b"client_connection_check";
                if let Some(at) = bytes[..length].windows(name.len()).position(|found| found == name) {
                    bytes[at] = b'x';
                }
                let _ = far_up.write_all(&bytes[..length]);
            }
        });
        thread::spawn(move || std::io::copy(&mut &far, &mut &near));
    });
    relay.port()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_limit_that_the_server_refuses_is_left_out() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let port = start_proxy_without_check(database.port);
    for sql in ["CREATE TABLE t (a int)", "VACUUM t", "DO $$ BEGIN COMMIT; END $$"] {
        bench.run_native("postgres", database.params_at(port, json!({"sql": sql}))).await.assert_success();
    }
}

/// Each `CALL pay()` commits a payment and then fails in a different way. None of these may count as "nothing
/// happened".
#[tokio::test(flavor = "multi_thread")]
async fn a_procedure_that_commits_and_fails_leaves_a_doubt() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let pooler = pool(&database).await;
    let made = "CREATE TABLE payments (id int);
        CREATE PROCEDURE pay(state text) LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO payments VALUES (1);
            COMMIT;
            RAISE 'no' USING ERRCODE = state;
        END $$";
    bench.run_native("postgres", database.params(json!({"sql": made}))).await.assert_success();
    let ports = [Some(database.port), pooler.as_ref().map(|pooler| pooler.port)];
    let mut payments = 0;
    for port in ports.into_iter().flatten() {
        for state in ["40001", "40P01", "42P01", "25006", "23505"] {
            for asked in [
                json!({"sql": format!("CALL pay('{state}')")}),
                json!({"sql": "CALL pay($1)", "args": [state]}),
                json!({"sql": format!("DO $$ BEGIN CALL pay('{state}'); END $$")}),
            ] {
                payments += 1;
                let report = bench.run_native("postgres", database.params_at(port, asked)).await;
                report.assert_exit(Outcome::Unknown, None);
            }
        }
    }
    let count = bench
        .run_native("postgres", database.params(json!({"sql": "SELECT count(*) AS n FROM payments"})))
        .await;
    assert_eq!(count.outputs["n"], payments.to_string());
}
