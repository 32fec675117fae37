//! Checks before traffic moves, and backups made by any tool.

use std::fs;

use baton_api::Outcome;

use crate::assert_report::AssertReport;
use crate::bench::Bench;
use crate::targets::http;
use crate::targets::server::{Server, find_program, free_port};

/// The parameters of a step that differ from the usual ones.
type Params = &'static [(&'static str, &'static str)];

#[tokio::test(flavor = "multi_thread")]
async fn the_newest_backup_is_judged_by_age_size_and_checksum() {
    let bench = Bench::start().await;
    let dir = bench.path("backups");
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("shop-1.dump"), "orders\n").unwrap();
    let sum = "e0b76fb167c6043a5c34670ba649de9824468e2b9459ff2405a429533241dc2c";
    fs::write(dir.join("shop-1.dump.sha256"), format!("{sum}  shop-1.dump\n")).unwrap();
    fs::write(dir.join("shop-1.dump.sha512"), "0\n").unwrap();
    let dir = dir.display().to_string();
    let table: [(Params, i32, &str); 6] = [
        (&[], 0, ""),
        (&[("checksum", "none")], 0, ""),
        (&[("checksum", "none"), ("min-size", "8")], 5, "it has less than 8 bytes\n"),
        (&[("name", "mail-*")], 3, "there is no backup mail-*"),
        (&[("checksum", "md5")], 6, "there is no checksum"),
        (&[("checksum", "sha512")], 6, "its checksum is wrong\n"),
    ];
    for (with, code, output) in table {
        let with = [&[("dir", dir.as_str())][..], with].concat();
        let report = bench.step("backup-verify", &with).run().await;
        assert_eq!(report.exit_code, Some(code), "{report:?}");
        report.assert_stderr_has(output);
        assert!(code != 0 || report.outputs["bytes"] == "7", "{report:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn free_capacity_is_compared_with_what_is_needed() {
    let bench = Bench::start().await;
    let table = [
        ("echo 12.5", Outcome::Succeeded, Some("2.5")),
        ("echo 9", Outcome::Failed, Some("-1")),
        ("echo none", Outcome::Failed, None),
        ("echo 12; exit 1", Outcome::Failed, None),
    ];
    for (script, outcome, spare) in table {
        let command = format!("sh,-c,{script}");
        let with = [("command", command.as_str()), ("needed", "10")];
        let report = bench.step("capacity-check", &with).run().await;
        assert_eq!(report.outcome(), outcome, "{script}: {report:?}");
        assert_eq!(report.outputs.get("spare").map(String::as_str), spare, "{script}: {report:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_galera_node_that_was_bootstrapped_alone_has_no_position() {
    let bench = Bench::start().await;
    for (status, size, has_position) in
        [("Primary", 2, true), ("non-Primary", 1, true), ("Primary", 1, false)]
    {
        let values = format!(
            "local_state_comment Synced last_committed 7 cluster_status {status} cluster_size {size}"
        );
        let lag = bench
            .step("galera-lag", &[("host", "h")])
            .with_stub("mysql", &format!(r"printf 'wsrep_%s\t%s\n' {values}"));
        assert_eq!(lag.run().await.outputs.contains_key("position"), has_position, "{values}");
    }
}

/// The tool makes a backup, and its answer is lost.
#[tokio::test(flavor = "multi_thread")]
async fn a_backup_whose_answer_is_lost_is_found_again() {
    let bench = Bench::start().await;
    let answers = r#"case $2 in
  start) echo "$3" > "$D/backup"; echo made >> "$D/made"; exit 1 ;;
  find) ! grep -qx "$3" "$D/backup" 2>/dev/null || echo b-1 ;;
  state) [ -e "$D/asked-state" ] && echo done || echo "running 40%"; touch "$D/asked-state" ;;
  delete) rm -f "$D/backup" ;;
esac"#;
    let program = ("program", "backup-tool,vol-1");
    let start = bench.step("backup-start", &[program]).with_stub("backup-tool", answers);
    start.run().await.assert_outcome(Outcome::Failed);
    start.run().await.assert_success().assert_output("id", "b-1");
    assert_eq!(bench.lines("made"), ["made"], "there is one backup");
    let with = [program, ("id", "b-1"), ("poll", "0")];
    bench.step("backup-wait", &with).with_stub("backup-tool", answers).run().await.assert_success();
    start.undo().await.assert_success();
    assert!(!bench.path("backup").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_is_given_to_sendmail_and_never_blocks() {
    let bench = Bench::start().await;
    let answers = r#"cat > "$D/mail"; exit ${REFUSES:-0}"#;
    // Mail servers refuse lines of more than 998 characters.
    let message = format!("{}\nmoved", "all orders ".repeat(200));
    let with = [("to", "ops@shop.test,me@shop.test"), ("from", "baton@shop.test"), ("message", &message)];
    let mut mail = bench.step("notify-mail", &with).with_stub("sendmail", answers);
    assert_eq!(mail.run().await.outputs["delivered"], "true");
    assert_eq!(bench.lines("asked"), ["sendmail -i -f baton@shop.test -- ops@shop.test me@shop.test"]);
    let lines = bench.lines("mail");
    assert!(
        lines.contains(&"Subject: [plan run-1]".into()) && lines.ends_with(&["moved".into()]),
        "{lines:?}"
    );
    assert!(lines.iter().all(|line| line.len() <= 998), "{lines:?}");
    assert_eq!(lines.concat().matches("all orders ").count(), 200);
    mail.environment.insert("REFUSES".into(), "1".into());
    mail.run().await.assert_success().assert_output("delivered", "false");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_system_is_mounted_and_takes_writes() {
    let bench = Bench::start().await;
    let folder = bench.path_text("");
    let table = [
        ("/dev/shm", ".", Outcome::Succeeded, ""),
        ("/dev/shm", "nowhere", Outcome::Failed, "No such file or directory"),
        (folder.as_str(), ".", Outcome::Failed, "nothing is mounted at"),
        // It takes no new files.
        ("/proc", ".", Outcome::Failed, "/proc/./.baton-"),
    ];
    for (mount, folder, outcome, output) in table {
        let with = [("mount", mount), ("folder", folder)];
        let report = bench.step("filesystem-writable", &with).with_path().query().await;
        assert_eq!(report.outcome(), outcome, "{mount}/{folder}: {report:?}");
        assert!(report.stderr.contains(output), "{mount}/{folder}: {report:?}");
    }
    let left = fs::read_dir("/dev/shm").unwrap().flatten();
    assert!(!left.into_iter().any(|file| file.file_name().to_string_lossy().starts_with(".baton-")));
}

#[tokio::test(flavor = "multi_thread")]
async fn members_of_a_redis_cluster_are_counted() {
    let bench = Bench::start().await;
    let Some(redis) = find_program("redis-server", &["/usr/bin/redis-server"]) else { return };
    let (port, bus) = (free_port().to_string(), free_port().to_string());
    let mut server = std::process::Command::new(redis);
    server.args(["--bind", "127.0.0.1", "--port", &port, "--cluster-port", &bus, "--cluster-enabled", "yes"]);
    server.args(["--save", "", "--requirepass", "hush"]).current_dir(bench.path(""));
    let _server = Server::start(&mut server);
    let (member, password) = (format!("127.0.0.1:{port}"), bench.secret("hush"));
    let members = |count| {
        let with = [("kind", "redis"), ("member", &member), ("count", count), ("password", &password)];
        bench.step("members-joined", &with).with_path()
    };
    // Without its slots the cluster is not whole.
    let alone = loop {
        let report = members("1").query().await;
        if report.outcome() != Outcome::Unknown {
            break report;
        }
    };
    alone.assert_stderr_has("1 of 1 members have joined; its state is fail");
    let slots = format!("REDISCLI_AUTH=hush redis-cli -p {port} cluster addslotsrange 0 16383");
    assert!(std::process::Command::new("sh").args(["-c", &slots]).status().unwrap().success());
    while members("1").query().await.outcome() != Outcome::Succeeded {}
    members("2").query().await.assert_stderr_has("1 of 2 members have joined; its state is ok");
}

/// The answers are those of the products' documentation.
#[tokio::test(flavor = "multi_thread")]
async fn members_of_hazelcast_and_infinispan_are_counted() {
    let bench = Bench::start().await;
    let hazelcast = r#"{"nodeState":"ACTIVE","clusterState":"ACTIVE","clusterSafe":true,"migrationQueueSize":0,"clusterSize":2}"#;
    let infinispan = r#"{
    "cluster_health":{
        "cluster_name":"ISPN",
        "health_status":"HEALTHY",
        "number_of_nodes":2,
        "node_names":["NodeA-36229", "NodeB-28703"]
    },
    "cache_health":[{"status":"HEALTHY", "cache_name":"mycache"}]
}"#;
    for (kind, answer) in [("hazelcast", hazelcast), ("infinispan", infinispan)] {
        let mock = http::MockServer::start(&[&http::answer("200 OK", answer)]);
        let member = mock.address.trim_start_matches("http://");
        for (count, outcome) in [("2", Outcome::Succeeded), ("3", Outcome::Failed)] {
            let with = [("kind", kind), ("member", member), ("count", count)];
            let report = bench.step("members-joined", &with).with_path().query().await;
            assert_eq!(report.outcome(), outcome, "{kind}, {count}: {report:?}");
        }
    }
}
