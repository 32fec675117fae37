//! `postgres` against a real PostgreSQL 15.

use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::unix::fs::chown;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use baton_api::Outcome;
use serde_json::{Value, json};

use super::merge_params;
use super::server::{Server, find_program, free_port, listen};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for, write_with_mode};

pub(crate) const BIN: &str = "/usr/lib/postgresql/15/bin";

pub(super) struct Database {
    _server: Server,
    _folder: tempfile::TempDir,
    pub(super) port: u16,
}

/// The user that a server may run as: PostgreSQL refuses root.
pub(crate) fn user() -> Option<(u32, u32)> {
    if !rustix::process::geteuid().is_root() {
        return Some((rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw()));
    }
    let users = fs::read_to_string("/etc/passwd").unwrap();
    let Some(line) = users.lines().find(|line| line.starts_with("postgres:")) else {
        crate::skip::skip("PostgreSQL does not run as root, and there is no user postgres");
        return None;
    };
    let field = |index| line.split(':').nth(index).unwrap().parse().unwrap();
    Some((field(2), field(3)))
}

pub(crate) fn as_user(program: PathBuf, (user, group): (u32, u32)) -> Command {
    use std::os::unix::process::CommandExt;
    let mut command = Command::new(program);
    command.current_dir("/").stdin(Stdio::null());
    if rustix::process::geteuid().is_root() {
        command.uid(user).gid(group);
    }
    command
}

pub(super) async fn start(bench: &Bench, tls: bool) -> Option<Database> {
    let initdb = find_program("postgresql-15", &[&format!("{BIN}/initdb")])?;
    let user = user()?;
    // Not below the bench's folder, whose owner alone may enter it.
    let folder = tempfile::tempdir().unwrap();
    chown(folder.path(), Some(user.0), Some(user.1)).unwrap();
    let data = folder.path().join("data");
    write_with_mode(&folder.path().join("password"), "open sesame", 0o644);
    let mut command = as_user(initdb, user);
    let command = command.args(["--no-sync", "-U", "boss", "-A", "scram-sha-256", "--pwfile"]);
    let made = command.arg(folder.path().join("password")).arg("-D").arg(&data).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    if tls {
        certify(bench, &data, user);
    }
    let port = free_port();
    let mut command = as_user(Path::new(BIN).join("postgres"), user);
    let command = command.arg("-D").arg(&data).args(["-c", "listen_addresses=127.0.0.1", "-c", "fsync=off"]);
    let command = command.arg("-c").arg(format!("port={port}"));
    let command = command.arg("-c").arg(format!("unix_socket_directories={}", folder.path().display()));
    let server = Server::start(command.arg("-c").arg(format!("ssl={}", if tls { "on" } else { "off" })));
    let database = Database { _server: server, _folder: folder, port };
    wait_for("PostgreSQL listens", || TcpStream::connect(("127.0.0.1", port)).ok()).await;
    let there = database.params(json!({"sql": "SELECT true"}));
    while !tls && bench.probe_native("postgres", there.clone()).await.outcome() != Outcome::Succeeded {}
    Some(database)
}

fn certify(bench: &Bench, data: &Path, user: (u32, u32)) {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    bench.write("ca.pem", &made.cert.pem());
    for (name, text) in [("server.crt", made.cert.pem()), ("server.key", made.signing_key.serialize_pem())] {
        let path = data.join(name);
        write_with_mode(&path, &text, 0o600);
        chown(&path, Some(user.0), Some(user.1)).unwrap();
    }
}

impl Database {
    pub(super) fn params(&self, more: Value) -> Value {
        self.params_at(self.port, more)
    }

    /// The parameters for reaching it through a proxy on this port.
    pub(super) fn params_at(&self, port: u16, more: Value) -> Value {
        let login = json!({
            "host": "127.0.0.1", "port": port.to_string(), "database": "postgres", "user": "boss",
            "password": "open sesame",
        });
        merge_params(login, more)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_row_becomes_outputs() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let sql = "CREATE TABLE orders (id int PRIMARY KEY, at pg_lsn); INSERT INTO orders VALUES (1, '0/30'), (2, '0/40')";
    let made = bench.run_native("postgres", database.params(json!({"sql": sql}))).await;
    made.assert_success().assert_output("rows", "2");
    let sql = "SELECT id, at, 1.50::numeric AS price, NULL AS none FROM orders ORDER BY id DESC";
    let text = bench.run_native("postgres", database.params(json!({"sql": sql}))).await;
    let outputs: Vec<_> =
        ["id", "at", "price", "rows"].iter().map(|key| text.outputs[*key].as_str()).collect();
    assert_eq!(outputs, ["2", "0/40", "1.50", "2"], "{text:?}");
    assert!(!text.outputs.contains_key("none"));
    // The same with values, which are never pasted into the text.
    let sql = "UPDATE orders SET at = $2 WHERE id = $1 RETURNING id, at, id > 1 AS late, $3::text AS said";
    let args = json!(["1", "0/50", "'; DROP TABLE orders; --"]);
    let set = bench.run_native("postgres", database.params(json!({"sql": sql, "args": args}))).await;
    let outputs: Vec<_> =
        ["id", "at", "late", "said", "rows"].iter().map(|key| set.outputs[*key].as_str()).collect();
    assert_eq!(outputs, ["1", "0/50", "f", "'; DROP TABLE orders; --", "1"], "{set:?}");
    // What cannot be shown is refused before it happens.
    let asked = json!({"sql": "DELETE FROM orders RETURNING id::numeric AS n, $1::text", "args": ["x"]});
    bench
        .run_native("postgres", database.params(asked))
        .await
        .assert_failure(75)
        .assert_reason_has("`n::text`");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_end_has_its_meaning() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let asked = |sql: &str| database.params(json!({"sql": sql}));
    let nobody =
        json!({"host": "127.0.0.1", "port": free_port().to_string(), "user": "boss", "sql": "SELECT 1"});
    let raise = |state: &str| asked(&format!("DO $$ BEGIN RAISE 'no' USING ERRCODE = '{state}'; END $$"));
    let wrong_password = merge_params(asked("SELECT 1"), json!({"password": "let me in"}));
    let again = merge_params(asked("CREATE ROLE boss"), json!({"already": ["42710"]}));
    let known = merge_params(raise("40P01"), json!({"noEffect": ["40P01"]}));
    let promoted = merge_params(asked("SELECT pg_promote(false)"), json!({"expect": "t"}));
    let value = merge_params(asked("SELECT false"), json!({"expect": "t"}));
    let table = [
        (nobody, Outcome::Failed, Some(75), "Connection refused"),
        (wrong_password, Outcome::Failed, Some(75), "password authentication failed"),
        (asked("SELECT nonsense"), Outcome::Failed, Some(75), "does not exist (SQLSTATE 42703)"),
        // The code that raises it may have had effects outside the database.
        (raise("40001"), Outcome::Failed, Some(1), "(SQLSTATE 40001)"),
        (known, Outcome::Failed, Some(75), "(SQLSTATE 40P01)"),
        (raise("23505"), Outcome::Failed, Some(1), "(SQLSTATE 23505)"),
        (asked("SELECT pg_terminate_backend(pg_backend_pid())"), Outcome::Unknown, None, "(SQLSTATE 57P01)"),
        (again, Outcome::Succeeded, Some(0), ""),
        (promoted, Outcome::Failed, Some(1), "recovery is not in progress (SQLSTATE 55000)"),
        (value, Outcome::Failed, Some(1), "the SQL answered `f`, not `t`"),
        // An earlier statement has stayed.
        (asked("BEGIN; CREATE TABLE t (); COMMIT; SELECT nonsense"), Outcome::Unknown, None, "42703"),
        (asked("INSERT INTO nowhere VALUES (1)"), Outcome::Failed, Some(75), "(SQLSTATE 42P01)"),
        (asked("CALL nobody()"), Outcome::Failed, Some(75), "(SQLSTATE 42883)"),
    ];
    for (asked, outcome, code, reason) in table {
        bench.run_native("postgres", asked).await.assert_exit(outcome, code).assert_reason_has(reason);
    }
    let slow = merge_params(asked("SELECT pg_sleep(60)"), json!({"timeout": 200}));
    let report = bench.run_native("postgres", slow).await;
    report.assert_outcome(Outcome::Unknown);
    assert_eq!(report.cause(), baton_api::Cause::TimedOut);
    assert!(report.reason.contains("statement timeout"), "the server itself ended it: {report:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_question_is_answered_by_the_first_column() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let table = [
        ("SELECT NOT pg_is_in_recovery()", Outcome::Succeeded),
        ("SELECT pg_is_in_recovery()", Outcome::Failed),
        ("SELECT true WHERE false", Outcome::Failed),
        ("SELECT nonsense", Outcome::Unknown),
        ("SELECT 1 / 0 = 1", Outcome::Unknown),
    ];
    for (sql, outcome) in table {
        let asked = database.params(json!({"sql": sql}));
        bench.probe_native("postgres", asked).await.assert_outcome(outcome);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_ends_only_by_its_cancellation_is_no_success() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    // The checkpointer publishes the setting, and has read it after a checkpoint.
    for sql in
        ["ALTER SYSTEM SET synchronous_standby_names = 'gone'", "SELECT pg_reload_conf()", "CHECKPOINT"]
    {
        bench.run_native("postgres", database.params(json!({"sql": sql}))).await.assert_success();
    }
    let write = database.params(json!({"sql": "CREATE TABLE orders ()", "timeout": 1000}));
    bench.run_native("postgres", write).await.assert_outcome(Outcome::Unknown);
}

/// The SQL arrives, is carried out and committed, and the answer does not come.
#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_is_lost_leaves_the_outcome_unknown() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, false).await else { return };
    let made = json!({"sql": "CREATE TABLE effects (token bigint)"});
    bench.run_native("postgres", database.params(made)).await.assert_success();
    let relay = listen(move |mut near| {
        let mut far = TcpStream::connect(("127.0.0.1", database.port)).unwrap();
        let (mut near_up, mut far_up) = (near.try_clone().unwrap(), far.try_clone().unwrap());
        thread::spawn(move || std::io::copy(&mut near_up, &mut far_up));
        thread::spawn(move || {
            let mut answer = [0; 4096];
            while let Ok(length @ 1..) = far.read(&mut answer) {
                if answer[..length].windows(6).any(|bytes| bytes == b"COMMIT") {
                    let _ = near.shutdown(Shutdown::Both);
                    return;
                }
                let _ = near.write_all(&answer[..length]);
            }
        });
    });
    let asked = database.params_at(relay.port(), json!({"sql": "INSERT INTO effects VALUES (2)"}));
    bench.run_native("postgres", asked).await.assert_exit(Outcome::Unknown, None);
    let probe =
        database.params(json!({"sql": "SELECT count(*) = 1 FROM effects WHERE token = $1", "args": ["2"]}));
    bench.probe_native("postgres", probe).await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_is_demanded_where_it_is_asked_for() {
    let bench = Bench::start().await;
    let Some(database) = start(&bench, true).await else { return };
    let sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
    let ca = bench.path_text("ca.pem");
    let asked = database.params(json!({"host": "localhost", "sql": sql, "tls": {"ca": ca}}));
    // The first answer says that the server is still starting.
    let report = loop {
        let report = bench.run_native("postgres", asked.clone()).await;
        if !report.reason.contains("starting up") {
            break report;
        }
    };
    report.assert_success().assert_output("ssl", "t");
    let stranger = database.params(json!({"host": "localhost", "sql": sql, "tls": {}}));
    bench.run_native("postgres", stranger).await.assert_failure(75);
}
