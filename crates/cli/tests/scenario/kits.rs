//! One setup for each kit, from `cluster/scenarios/kits`. `scripts/soak kits` plays them all.

use std::path::Path;
use std::process::Command;

use crate::skip::skip;

fn play(script: &str, setup: &str, programs: &[&str]) {
    if let Some(missing) = programs.iter().chain(&["/usr/bin/python3"]).find(|path| !Path::new(path).exists())
    {
        return skip(&format!("{missing} is not installed"));
    }
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster/scenarios/kits").join(script);
    let output = Command::new(script)
        .arg(setup)
        .env("BATON", env!("CARGO_BIN_EXE_baton"))
        .output()
        .expect("the script runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn a_synchronous_pair_fails_over_and_moves_back() {
    if !rustix::process::geteuid().is_root() {
        return skip("only root can start servers as the user postgres");
    }
    play("postgres", "synchronous_crash", &["/usr/lib/postgresql/15/bin/initdb"]);
}

#[test]
fn a_region_with_two_servers_leaves_and_returns() {
    play("haproxy", "maintenance", &["/usr/sbin/haproxy", "/usr/bin/socat"]);
}

#[test]
fn a_lease_leaves_one_writer_in_a_redis_pair() {
    if !rustix::process::geteuid().is_root() {
        return skip("only root can change nftables");
    }
    play("../redis/try", "", &["/usr/bin/redis-server", "/usr/sbin/nft"]);
}

#[test]
fn a_mysql_pair_moves_without_losing_rows() {
    play("../mysql/try", "", &["/opt/mysql/bin/mysqld"]);
}
