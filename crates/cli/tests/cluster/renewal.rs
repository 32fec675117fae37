//! Whoever has a certificate finds the cluster after all of its coordinators were replaced.

use std::process::Command;

use crate::console::page_status;
use crate::http::Server;
use crate::support::{Cluster, run_baton};

#[test]
fn certificates_are_renewed_by_coordinators_that_came_later() {
    let mut cluster = Cluster::start_secured("", &[]);
    for name in ["backup", "daily", "monthly", "screen"] {
        cluster.invite(name, &["--program", name, "--role", "viewer"]).success();
    }
    let [backup, daily, monthly] = ["backup", "daily", "monthly"].map(|name| cluster.certs_of(name));
    let late = cluster.invitation(&["--program", "late"]);
    let mut console = Command::new(env!("CARGO_BIN_EXE_baton"));
    console.args(["console", "--certs", &cluster.certs_of("screen")]);
    let (_console, url) = Server::start(&mut console);
    let (console, key) = url.trim_start_matches("http://").split_once("/?key=").expect("a key");

    cluster.join_server(4, "south", 1);
    let new = cluster.address(4).to_owned();
    cluster.baton(&["cert", "add", "4", "--dir", &cluster.file("certs"), "--address", &new]).success();
    cluster.secure_server(4, &[]);
    let change = |arguments: &[&str]| {
        cluster.wait_until(arguments[0], || cluster.baton(&[&["cluster"], arguments].concat()).code == 0);
    };
    change(&["add", "--id", "4", "--region", "south", "--address", &new]);
    change(&["promote", "4"]);
    (1..=4).for_each(|id| cluster.wait_until_caught_up(id));
    // Both learn the members while an old coordinator is still there.
    run_baton(&["cluster", "status", "--certs", &daily], &[]).success();
    run_baton(&["cert", "renew", &monthly], &[]).success();
    cluster.wait_until("the console to learn the members", || {
        std::fs::read_to_string(cluster.certs_of("screen") + "/servers")
            .is_ok_and(|known| known.contains(&new))
    });
    for id in ["1", "2", "3"] {
        change(&["remove", id]);
    }
    (1..=3).for_each(|id| cluster.kill_server(id));

    let lost = run_baton(&["cert", "renew", &backup], &[]);
    assert!(lost.code != 0 && lost.stderr.contains("--servers"), "{lost:?}");
    run_baton(&["cert", "renew", &backup], &[("BATON_SERVERS", &new)]).success();
    run_baton(&["login", &late, "--certs", &cluster.certs_of("late"), "--servers", &new], &[]).success();
    for certs in [backup, daily, monthly, cluster.certs_of("late")] {
        run_baton(&["cert", "renew", &certs], &[]).success();
    }
    assert_eq!(page_status(console, "/cluster", key), 200);
}
