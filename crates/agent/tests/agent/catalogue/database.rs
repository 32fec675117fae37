//! A PostgreSQL failover by the catalogue alone: two real servers and a real pgBackRest repository.

use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;

use baton_api::Outcome;
use rustix::fs::{FlockOperation, flock};
use rustix::process::{Pid, Signal, kill_process};

use super::{DONE_ONCE, Step};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_until};
use crate::targets::postgres::{BIN, as_user, user};
use crate::targets::server::{find_program, free_port};

/// Two data directories, the second a standby of the first.
struct Pair {
    folder: tempfile::TempDir,
    user: (u32, u32),
    ports: [u16; 2],
}

impl Pair {
    /// `None` where a package is missing.
    fn start() -> Option<Pair> {
        find_program("postgresql-15", &[&format!("{BIN}/initdb")])?;
        find_program("pgbackrest", &["/usr/bin/pgbackrest"])?;
        let user = user()?;
        let folder = tempfile::tempdir().unwrap();
        chown(folder.path(), Some(user.0), Some(user.1)).unwrap();
        let pair = Pair { folder, user, ports: [free_port(), free_port()] };
        pair.run(
            "initdb",
            &["--no-sync", "--wal-segsize=1", "-k", "-U", "postgres", "-A", "trust", "-D", &pair.data(0)],
        );
        pair.configure(0);
        for name in ["repo", "log", "lock", "spool"] {
            pair.make(name);
        }
        pair.control("start", 0);
        // A third of the files is quicker to back up and to restore.
        pair.sql(0, "UPDATE pg_database SET datistemplate = false");
        pair.sql(0, "DROP DATABASE template0");
        pair.sql(0, "DROP DATABASE template1");
        pair.backrest(0, &["stanza-create"]);
        pair.sql(0, "SELECT pg_create_physical_replication_slot('b')");
        let (standby, source) = (pair.data(1), pair.source(0));
        pair.run(
            "pg_basebackup",
            &["-D", &standby, "-R", "-S", "b", "-d", &source, "--no-sync", "-c", "fast"],
        );
        pair.configure(1);
        Some(pair)
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    fn data(&self, which: usize) -> String {
        self.path(["a", "b"][which])
    }

    fn make(&self, name: &str) {
        fs::create_dir(self.path(name)).unwrap();
        chown(self.path(name), Some(self.user.0), Some(self.user.1)).unwrap();
    }

    fn write(&self, path: &Path, text: &str) {
        fs::write(path, text).unwrap();
        chown(path, Some(self.user.0), Some(self.user.1)).unwrap();
    }

    /// Writes the settings of a server and its pgBackRest configuration.
    fn configure(&self, which: usize) {
        let (port, name, folder) =
            (self.ports[which], ["region-a", "region-b"][which], self.folder.path().display());
        let settings = format!(
            "listen_addresses = '127.0.0.1'\nport = {port}\nunix_socket_directories = '{folder}'\ncluster_name = '{name}'\n\
             wal_log_hints = on\narchive_mode = on\nfsync = off\nhot_standby = on\nwal_retrieve_retry_interval = 500ms\n\
             archive_command = 'pgbackrest --config={} --stanza=shop archive-push %p'\n",
            self.path(&format!("{name}.conf"))
        );
        self.write(&Path::new(&self.data(which)).join("postgresql.conf"), &settings);
        let backrest = format!(
            "[global]\nrepo1-path={folder}/repo\nrepo1-retention-full=2\nlog-path={folder}/log\nlock-path={folder}/lock\n\
             spool-path={folder}/spool\nstart-fast=y\ncompress-type=none\nrepo1-bundle=y\nlog-level-console=warn\n\
             [shop]\npg1-path={}\npg1-port={port}\npg1-socket-path={folder}\n",
            self.data(which)
        );
        self.write(Path::new(&self.path(&format!("{name}.conf"))), &backrest);
    }

    fn conf(&self, which: usize) -> String {
        self.path(["region-a.conf", "region-b.conf"][which])
    }

    fn source(&self, which: usize) -> String {
        format!("host=127.0.0.1 port={} user=postgres dbname=postgres", self.ports[which])
    }

    fn run(&self, program: &str, arguments: &[&str]) -> String {
        let path = match program {
            "pgbackrest" => PathBuf::from("/usr/bin/pgbackrest"),
            other => Path::new(BIN).join(other),
        };
        let mut command: Command = as_user(path, self.user);
        // A started server keeps its stdout and stderr open, so they are files.
        let output = self.folder.path().join("said");
        let file = fs::File::create(&output).unwrap();
        fs::set_permissions(&output, fs::Permissions::from_mode(0o666)).unwrap();
        let ended = command.args(arguments).stdout(file.try_clone().unwrap()).stderr(file).status().unwrap();
        let output = fs::read_to_string(output).unwrap();
        assert!(ended.success(), "{program} {arguments:?}: {output}");
        output
    }

    fn backrest(&self, which: usize, command: &[&str]) -> String {
        let config = format!("--config={}", self.conf(which));
        self.run("pgbackrest", &[&[config.as_str(), "--stanza=shop"][..], command].concat())
    }

    fn sql(&self, which: usize, sql: &str) -> String {
        self.run("psql", &["-X", "-At", "-d", &self.source(which), "-c", sql]).trim().to_owned()
    }

    fn step(&self, bench: &Bench, name: &str, which: usize, more: &[(&str, &str)]) -> Step {
        let port = self.ports[which].to_string();
        bench.step(name, &[&[("host", "127.0.0.1"), ("port", port.as_str())][..], more].concat())
    }

    /// Starts a server, or restarts it.
    fn control(&self, command: &str, which: usize) {
        let log = self.path(["log/a.log", "log/b.log"][which]);
        self.run("pg_ctl", &[command, "-w", "-D", &self.data(which), "-l", &log]);
    }

    async fn wait_for_streaming(&self, bench: &Bench, primary: usize, standby: &str) {
        let streaming = self.step(bench, "postgres-wait-streaming", primary, &[("standby", standby)]);
        streaming.run().await.assert_success();
    }
}

/// A process that is frozen until this is dropped.
struct Frozen(Pid);

impl Pair {
    /// Freezes the server process whose title contains this text.
    fn freeze(&self, which: usize, title: &str) -> Frozen {
        let postmaster = fs::read_to_string(format!("{}/postmaster.pid", self.data(which))).unwrap();
        let postmaster = postmaster.lines().next().unwrap();
        let found = Command::new("pgrep").args(["-P", postmaster, "-f", title]).output().unwrap();
        let pid = Pid::from_raw(String::from_utf8(found.stdout).unwrap().trim().parse().unwrap()).unwrap();
        let _ = kill_process(pid, Signal::STOP);
        Frozen(pid)
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        let _ = kill_process(self.0, Signal::CONT);
    }
}

impl Drop for Pair {
    fn drop(&mut self) {
        for which in 0..2 {
            let mut stop = as_user(Path::new(BIN).join("pg_ctl"), self.user);
            let _ = stop.args(["stop", "-m", "immediate", "-D", &self.data(which)]).output();
        }
    }
}

/// Checks a promotion that outlasts the server's wait: it returns `f`, but still completes. Returns the frozen
/// checkpointer.
async fn assert_slow_promotion_completes(bench: &Bench, pair: &Pair) -> Frozen {
    let checkpointer = pair.freeze(1, "checkpointer");
    let startup = pair.freeze(1, "startup");
    let promote = pair.step(bench, "postgres-promote", 1, &[("wait", "1")]);
    promote.run().await.assert_outcome(Outcome::Unknown).assert_reason_has("has not finished");
    promote.probe().await.assert_outcome(Outcome::Unknown);
    drop(startup);
    while promote.probe().await.outcome() != Outcome::Succeeded {}
    checkpointer
}

/// A session that could still write is ended, and the next one reads only.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn writes_are_stopped_and_allowed_again() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    let stop = pair.step(&bench, "postgres-stop-writes", 0, &[("database", "postgres")]);
    let is_read_only = || pair.sql(0, "SHOW default_transaction_read_only");
    stop.probe().await.assert_outcome(Outcome::Failed);
    for _ in 0..2 {
        stop.run().await.assert_success();
        stop.probe().await.assert_success();
        assert_eq!(is_read_only(), "on");
    }
    let undone = stop.undo().await;
    assert_eq!((undone.outcome(), is_read_only().as_str()), (Outcome::Succeeded, "off"), "{undone:?}");
    // Nothing is replicated into it.
    let conflicts = pair.step(&bench, "postgres-conflicts", 0, &[("database", "postgres")]).run().await;
    conflicts.assert_outcome(Outcome::Failed);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn a_directory_is_restored_to_a_position() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    pair.backrest(0, &["--type=full", "backup"]);
    let (config, data) = (pair.conf(0), pair.path("c"));
    let with = [("stanza", "shop"), ("config", config.as_str()), ("data", data.as_str())];
    let aimless = bench.step("pgbackrest-restore", &[&with[..], &[("type", "lsn")]].concat()).run().await;
    assert_eq!(aimless.exit_code, Some(38), "{aimless:?}");
    let position = pair.sql(0, "SELECT pg_current_wal_lsn()");
    let to = |kind, target| [("type", kind), ("target", target), ("target-action", "promote")];
    let more = [&with[..], &to("lsn", &position), &[("processes", "2")]].concat();
    bench.step("pgbackrest-restore", &more).run().await.assert_success();
    let settings = fs::read_to_string(format!("{data}/postgresql.auto.conf")).unwrap();
    assert!(settings.contains(&format!("recovery_target_lsn = '{position}'")), "{settings}");

    // A restore point that is older than the newest backup is reached from the backup before it. What fenced the directory is gone then.
    let first = pair.backrest(0, &["info"]);
    let first = first.split("full backup: ").nth(1).unwrap().lines().next().unwrap();
    pair.sql(0, "SELECT pg_create_restore_point('before')");
    pair.backrest(0, &["--type=full", "backup"]);
    fs::write(format!("{data}/standby.signal"), "").unwrap();
    let more = [&with[..], &to("name", "before"), &[("set", first)]].concat();
    bench.step("pgbackrest-restore", &more).run().await.assert_success();
    assert!(!Path::new(&data).join("standby.signal").exists());
    pair.write(&Path::new(&data).join("postgresql.auto.conf"), &{
        let settings = fs::read_to_string(format!("{data}/postgresql.auto.conf")).unwrap();
        format!("{settings}\nport = {}\narchive_mode = off\n", free_port())
    });
    pair.run("pg_ctl", &["start", "-w", "-D", &data, "-l", &pair.path("log/c.log")]);
    // The server counts as started once it serves reads, which is before it has reached the restore point.
    let read_log = || fs::read_to_string(pair.path("log/c.log")).unwrap();
    wait_until("the recovery stops", || read_log().contains("recovery stopping")).await;
    pair.run("pg_ctl", &["stop", "-w", "-D", &data]);
    let log = read_log();
    assert!(log.contains("recovery stopping at restore point \"before\""), "{log}");
}

/// Starting the old primary after that does not create a second primary.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn a_restore_without_a_repository_leaves_the_fence() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    let data = pair.data(0);
    for name in ["postgres-fence", "postgres-stop"] {
        bench.step(name, &[("data", &data)]).ready().await.assert_success();
        bench.step(name, &[("data", "/")]).ready().await.assert_stderr_has("/ does not belong to the user");
    }
    pair.step(&bench, "postgres-rehearse", 0, &[]).ready().await.assert_success();
    bench.step("postgres-fence", &[("data", &data)]).run().await.assert_success();
    fs::rename(pair.path("repo"), pair.path("away")).unwrap();
    let with = [("stanza", "shop"), ("config", &pair.conf(0)), ("data", &data)];
    bench.step("pgbackrest-restore", &with).run().await.assert_failure(75);
    pair.control("start", 0);
    assert_eq!(pair.sql(0, "SELECT pg_is_in_recovery()"), "t");
}

/// One server replicates from one of its databases into another.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn a_conflict_stops_replication_until_it_is_solved() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    let (a, log) = (pair.data(0), pair.path("log/a.log"));
    pair.run("pg_ctl", &["restart", "-w", "-D", &a, "-l", &log, "-o", "-c wal_level=logical"]);
    let copy = pair.source(0).replace("dbname=postgres", "dbname=copy");
    let in_copy = |sql: &str| pair.run("psql", &["-X", "-At", "-d", &copy, "-c", sql]).trim().to_owned();
    pair.sql(0, "CREATE DATABASE copy TEMPLATE postgres");
    pair.sql(0, "CREATE TABLE orders (id int PRIMARY KEY)");
    in_copy("CREATE TABLE orders (id int PRIMARY KEY)");
    pair.sql(0, "CREATE PUBLICATION shop FOR TABLE orders");
    pair.sql(0, "SELECT pg_create_logical_replication_slot('copy', 'pgoutput')");
    let from = pair.source(0);
    in_copy(&format!(
        "CREATE SUBSCRIPTION copy CONNECTION '{from}' PUBLICATION shop WITH (create_slot = false, copy_data = false)"
    ));
    let ask =
        |errors| pair.step(&bench, "postgres-conflicts", 0, &[("database", "copy"), ("errors", errors)]);
    while ask("0").run().await.outcome() != Outcome::Succeeded {}

    in_copy("INSERT INTO orders VALUES (1)");
    pair.sql(0, "INSERT INTO orders VALUES (1), (2)");
    let counted = "SELECT apply_error_count > 0 FROM pg_stat_subscription_stats";
    wait_until("a conflict", || in_copy(counted) == "t").await;
    ask("0").run().await.assert_outcome(Outcome::Failed);
    in_copy("DELETE FROM orders");
    wait_until("the other row", || in_copy("SELECT count(*) FROM orders") == "2").await;
    let solved = ask("0").run().await;
    assert_eq!(solved.outcome(), Outcome::Failed, "it was counted: {solved:?}");
    ask("100").run().await.assert_success();
}

/// A server that was restored to a moment has that in its settings, and a standby with them promotes itself.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn a_fenced_server_follows_the_new_primary_and_does_not_promote_itself() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    let (a, b) = (pair.data(0), pair.data(1));
    pair.control("start", 1);
    pair.sql(0, "ALTER SYSTEM SET recovery_target_time = '2020-01-01 00:00:00+00'");
    pair.sql(0, "ALTER SYSTEM SET recovery_target_action = 'promote'");
    pair.sql(0, &format!("ALTER SYSTEM SET primary_conninfo = '{}'", pair.source(1)));
    pair.wait_for_streaming(&bench, 0, "region-b").await;
    bench.step("postgres-fence", &[("data", &a), ("mode", "fast")]).run().await.assert_success();
    pair.run("pg_ctl", &["promote", "-w", "-D", &b]);
    pair.sql(1, "CREATE TABLE orders AS SELECT 1 AS id");
    pair.control("start", 0);
    let follows = "SELECT pg_is_in_recovery() AND to_regclass('orders') IS NOT NULL";
    wait_until("the old primary follows", || pair.sql(0, follows) == "t").await;
}

/// Debian keeps the settings outside of the data directory. The server crashed with a write of its own, so it recovers first.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn a_cluster_of_debian_is_rewound_and_started() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    let Some(create) = find_program("postgresql-common", &["/usr/bin/pg_createcluster"]) else { return };
    let (a, b) = (pair.data(0), pair.data(1));
    pair.control("start", 1);
    pair.wait_for_streaming(&bench, 0, "region-b").await;
    pair.run("pg_ctl", &["promote", "-w", "-D", &b]);
    pair.sql(0, "CREATE TABLE lost AS SELECT 1 AS id");
    bench.step("postgres-fence", &[("data", &a)]).run().await.assert_success();

    let settings = pair.path("etc");
    let (port, log) = (pair.ports[0].to_string(), pair.path("log/a.log"));
    let mut create = Command::new(create);
    create.env("PG_CLUSTER_CONF_ROOT", &settings).args(["15", "main", "-d", &a, "-p", &port, "-l", &log]);
    let created = create.output().unwrap();
    assert!(created.status.success(), "{created:?}");
    assert!(!Path::new(&a).join("postgresql.conf").exists());

    let get = format!("pgbackrest --config={} --stanza=shop archive-get %f \"%p\"", pair.conf(0));
    let with = [("data", a.as_str()), ("source", &pair.source(1)), ("restore-command", &get)];
    let of_debian = |step: Step| step.with_variable("PG_CLUSTER_CONF_ROOT", &settings);
    let rewind = of_debian(bench.step("postgres-rewind", &with));
    let start = of_debian(bench.step("postgres-start-standby", &[("data", &a)]));
    rewind.run().await.assert_success();
    let again = rewind.run().await;
    assert_eq!(again.exit_code, Some(75), "it is ready to be started: {again:?}");
    start.run().await.assert_success();
    assert_eq!(pair.sql(0, "SELECT pg_is_in_recovery(), to_regclass('lost') IS NULL"), "t|t");
    assert!(pair.sql(0, "SHOW config_file").starts_with(&settings));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn a_database_is_failed_over_and_the_old_side_rebuilt_twice() {
    let bench = Bench::start().await;
    let Some(pair) = Pair::start() else { return };
    let (a, b) = (pair.data(0), pair.data(1));

    // The standby is started, twice to the same effect, and streams.
    let start = bench.step("postgres-start-standby", &[("data", &b), ("log", &pair.path("log/b.log"))]);
    start.assert_outcomes(&DONE_ONCE).await;
    pair.wait_for_streaming(&bench, 0, "region-b").await;
    let check = bench.step("pgbackrest-check", &[("stanza", "shop"), ("config", &pair.conf(0))]);
    check.run().await.assert_success();
    pair.step(&bench, "postgres-verify-write", 0, &[]).run().await.assert_success();
    let lag = pair.step(&bench, "postgres-lag", 1, &[]).run().await;
    lag.assert_success();
    assert!(lag.outputs["seconds"].parse::<f64>().unwrap() < 3600.0, "{lag:?}");
    assert!(lag.outputs["replayed"].contains('/'), "{lag:?}");
    pair.step(&bench, "postgres-lag", 0, &[]).run().await.assert_success().assert_output("seconds", "0");
    let lineage = lag.outputs["lineage"].clone();
    let home = pair.step(&bench, "postgres-lag", 0, &[("standby", &lag.outputs["home_standby"])]).run().await;
    home.assert_success().assert_output("home_lineage", &lineage);
    assert!(
        home.outputs["home_position"].parse::<u64>().unwrap() >= lag.outputs["position"].parse().unwrap(),
        "{home:?}"
    );

    pair.backrest(0, &["--type=full", "backup"]);

    // After its restart, the standby starts from a position before its last commit, and has replayed no commit since.
    pair.sql(0, "CHECKPOINT");
    let end = pair.sql(0, "SELECT pg_current_wal_lsn()");
    let replayed = format!("SELECT pg_last_wal_replay_lsn() >= '{end}'");
    wait_until("the standby has replayed it", || pair.sql(1, &replayed) == "t").await;
    pair.sql(1, "CHECKPOINT");

    // The old primary is fenced: stopped, and marked.
    bench.step("postgres-fence", &[("data", &a)]).assert_outcomes(&DONE_ONCE).await;

    pair.control("restart", 1);
    let lag = pair.step(&bench, "postgres-lag", 1, &[]).run().await;
    lag.assert_success();
    assert!(lag.outputs["seconds"].parse::<f64>().unwrap() > 0.0, "unknown is not zero: {lag:?}");
    lag.assert_output("lineage", &lineage);
    let fence = bench.step("postgres-fence", &[("data", &a)]).run().await;
    fence.assert_output("final_lineage", &lineage);
    assert!(fence.outputs.get("final_position").is_none_or(String::is_empty), "it was aborted: {fence:?}");

    // Repeated requests cause only one promotion.
    let promote = pair.step(&bench, "postgres-promote", 1, &[]);
    promote.probe().await.assert_outcome(Outcome::Failed);
    let checkpointer = assert_slow_promotion_completes(&bench, &pair).await;
    promote.run().await.assert_success().assert_output("already", "true");
    promote.run().await.assert_success().assert_output("already", "true");
    promote.probe().await.assert_success();
    let with = [("stanza", "shop"), ("config", &pair.conf(1)), ("type", "full")];
    let backup = bench.step("pgbackrest-backup", &with);
    // It reads the old timeline out of the control file before the checkpoint, and finds the new one in the log.
    let (early, ()) = tokio::join!(backup.run(), async {
        let asks = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pg_backup_start(%' AND pid <> pg_backend_pid()";
        wait_until("a backup that waits for a checkpoint", || pair.sql(1, asks) == "1").await;
        drop(checkpointer);
    });
    early.assert_failure(58);
    backup.probe().await.assert_outcome(Outcome::Failed);
    pair.step(&bench, "postgres-checkpoint", 1, &[]).run().await.assert_success();
    let written = pair.step(&bench, "postgres-verify-write", 1, &[]).run().await;
    written.assert_success();
    assert_eq!(written.outputs["timeline"], "2", "one promotion, one timeline");

    // The run makes one backup. The undo removes it and can be repeated, and then the backup can be made again.
    let backups = || pair.backrest(1, &["info", "--output=json"]).matches("\"run-id\":\"run-1\"").count();
    for _ in 0..2 {
        let made = backup.run().await;
        made.assert_success();
        backup.probe().await.assert_success();
        let info = pair.backrest(1, &["info", "--output=json"]);
        assert!(info.contains(&format!("\"label\":\"{}\"", made.outputs["label"])), "{made:?}: {info}");
        assert_eq!(backups(), 1);
        for _ in 0..2 {
            backup.undo().await.assert_success();
            assert_eq!(backups(), 0);
        }
        backup.probe().await.assert_outcome(Outcome::Failed);
    }
    backup.run().await.assert_success();
    backup.probe().await.assert_success();

    // The old primary comes back: rewound.
    pair.sql(1, "SELECT pg_create_physical_replication_slot('a')");
    let source = pair.source(1);
    let get = format!("pgbackrest --config={} --stanza=shop archive-get %f \"%p\"", pair.conf(0));
    let with =
        [("data", a.as_str()), ("source", source.as_str()), ("slot", "a"), ("restore-command", get.as_str())];
    bench.step("postgres-rewind", &with).run().await.assert_success();
    let start = bench.step("postgres-start-standby", &[("data", &a), ("log", &pair.path("log/a.log"))]);
    start.run().await.assert_success();
    pair.wait_for_streaming(&bench, 1, "region-a").await;
    assert_eq!(pair.sql(0, "SELECT pg_is_in_recovery(), count(*) FROM baton_writes"), "t|1");
    bench.step("postgres-rewind", &with).run().await.assert_failure(75);

    // And once more, restored from the backup: refused while it runs, then done, and done again.
    pair.make("settings");
    let kept = PathBuf::from(pair.path("settings")).join("postgresql.conf");
    pair.write(&kept, &fs::read_to_string(format!("{a}/postgresql.conf")).unwrap());
    let (config, settings) = (pair.conf(0), pair.path("settings"));
    let with = [
        ("stanza", "shop"),
        ("config", config.as_str()),
        ("data", a.as_str()),
        ("source", source.as_str()),
        ("slot", "a"),
        ("conf", settings.as_str()),
    ];
    let restore = bench.step("pgbackrest-restore", &with);
    restore.run().await.assert_failure(38);
    assert!(Path::new(&a).join("standby.signal").exists(), "a standby that runs stays one");
    start.undo().await.assert_success();
    restore.run().await.assert_success();
    fs::remove_file(format!("{a}/global/pg_control")).unwrap();
    restore.run().await.assert_success();
    start.run().await.assert_success();
    pair.wait_for_streaming(&bench, 1, "region-a").await;
    assert_eq!(pair.sql(0, "SELECT pg_is_in_recovery(), count(*) FROM baton_writes"), "t|1");

    // The undo leaves a later nightly backup alone, and keeps this run's backup if a later one depends on it.
    let whole = || pair.backrest(1, &["info", "--output=json"]).matches("\"label\":").count();
    pair.backrest(1, &["--type=full", "backup"]);
    let before = whole();
    let undone = backup.undo().await;
    assert_eq!((undone.outcome(), backups(), whole()), (Outcome::Succeeded, 0, before - 1), "{undone:?}");
    backup.run().await.assert_success();
    pair.backrest(1, &["--type=incr", "backup"]);
    let before = whole();
    let refused = backup.undo().await;
    assert_eq!((refused.outcome(), backups(), whole()), (Outcome::Failed, 1, before), "{refused:?}");
    refused.assert_stderr_has("another backup builds upon");
    backup.probe().await.assert_success();

    // A backup that another process's lock prevents did not happen.
    let lock = PathBuf::from(pair.path("lock")).join("shop-backup.lock");
    pair.write(&lock, "");
    let held = fs::File::options().write(true).open(&lock).unwrap();
    flock(&held, FlockOperation::NonBlockingLockExclusive).unwrap();
    backup.run().await.assert_failure(50);
    drop(held);
}
