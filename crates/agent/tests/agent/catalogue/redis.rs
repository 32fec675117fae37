//! A Redis failover through real Sentinels, under a client that writes.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use baton_api::Outcome;

use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_until};
use crate::targets::server::{Server, find_program, free_port};

/// Sends one command on a connection of its own and returns the answer's last line.
fn send_command(port: u16, command: &str) -> Option<String> {
    let stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(20))).ok()?;
    let mut answers = BufReader::new(&stream);
    (&stream).write_all(format!("AUTH hush\r\n{command}\r\n").as_bytes()).ok()?;
    let mut line = || {
        let mut line = String::new();
        answers.read_line(&mut line).ok()?;
        line.ends_with('\n').then(|| line.trim().to_owned())
    };
    line()?;
    let first = line()?;
    let more = match first.as_bytes() {
        [b'*', ..] => first[1..].parse::<usize>().ok()? * 2,
        [b'$', ..] => 1,
        _ => return Some(first),
    };
    (0..more).map(|_| line()).last()?
}

/// Adds numbers to a set where the Sentinel says that the master is, until it is told to stop. Returns how many were acknowledged.
fn write_orders(sentinel: u16, stop: &AtomicBool) -> usize {
    let mut acknowledged = 0;
    while !stop.load(Ordering::Relaxed) {
        let master = send_command(sentinel, "SENTINEL get-master-addr-by-name shop")
            .and_then(|port| port.parse().ok());
        let answer = master.and_then(|port| send_command(port, &format!("SADD orders {acknowledged}")));
        acknowledged += usize::from(answer.is_some_and(|answer| answer.starts_with(':')));
    }
    acknowledged
}

#[tokio::test(flavor = "multi_thread")]
async fn a_master_moves_without_losing_a_write() {
    let Some(redis) = find_program("redis-server", &["/usr/bin/redis-server"]) else { return };
    let bench = Bench::start().await;
    let (old, new) = (free_port(), free_port());
    let sentinels = [free_port(), free_port(), free_port()];
    let mut servers = Vec::new();
    let mut start = |port: u16, settings: &str, more: &[&str]| {
        let (folder, file) = (bench.path(""), bench.path(&format!("{port}.conf")));
        let settings = format!("port {port}\nbind 127.0.0.1\ndir {}\n{settings}", folder.display());
        fs::write(&file, settings).unwrap();
        servers.push(Server::start(Command::new(&redis).arg(file).args(more)));
    };
    let password = "save \"\"\nrequirepass hush\nmasterauth hush\nrepl-diskless-sync-delay 0\n";
    start(old, password, &[]);
    start(new, &format!("{password}replicaof 127.0.0.1 {old}\n"), &[]);
    // A Sentinel looks for replicas at its start, and then only every ten seconds.
    wait_until("the master", || send_command(old, "SET first 1").is_some()).await;
    wait_until("the replica", || send_command(new, "EXISTS first").as_deref() == Some(":1")).await;
    for port in sentinels {
        let watch = format!("sentinel monitor shop 127.0.0.1 {old} 2\nsentinel auth-pass shop hush\n");
        start(port, &watch, &["--sentinel"]);
    }

    let password = bench.secret("hush");
    let listed = sentinels.map(|port| format!("127.0.0.1:{port}")).join(",");
    let to = format!("127.0.0.1:{new}");
    let with = [("sentinels", listed.as_str()), ("master", "shop"), ("to", &to), ("password", &password)];
    let failover = bench.step("redis-failover", &with).with_path();
    // The Sentinels find the replica by themselves.
    let knows_replica = |port| {
        send_command(port, "SENTINEL ckquorum shop").is_some_and(|answer| answer.starts_with("+OK 3"))
            && send_command(port, "SENTINEL replicas shop").is_some()
    };
    wait_until("a replica to be known", || sentinels.into_iter().all(knows_replica)).await;
    failover.probe().await.assert_outcome(Outcome::Failed);

    let stop = Arc::new(AtomicBool::new(false));
    let writer = thread::spawn({
        let stop = stop.clone();
        move || write_orders(sentinels[0], &stop)
    });
    let moved = loop {
        let report = failover.run().await;
        // Until a Sentinel has seen the replica's state, it refuses.
        if report.exit_code != Some(75) {
            break report;
        }
    };
    moved.assert_success();
    failover.probe().await.assert_success();
    assert!(
        send_command(old, "SET late 1").unwrap().starts_with("-READONLY"),
        "the old master takes no writes"
    );
    stop.store(true, Ordering::Relaxed);
    let acknowledged = writer.join().unwrap();
    assert_eq!(send_command(new, "SCARD orders"), Some(format!(":{acknowledged}")));

    failover.run().await.assert_success().assert_output("held", "0");
}
