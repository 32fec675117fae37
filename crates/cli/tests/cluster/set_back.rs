//! The matrix, row C07: one coordinator comes back with an old copy of its data, and all are restarted. Whoever knows how far
//! it had got says so, and the newest log leads.

use std::path::PathBuf;

use baton_storage::peer_memory::StoredPeerMemory;
use baton_storage::slots::SlotFile;

use crate::support::{Cluster, STABLE_LEADER, copy_folder};

/// A cluster in which only the leader and `back` have the newest runs, and whose members have all died since. The data of
/// `back` is older than these runs.
struct Outage {
    cluster: Cluster,
    leader: u64,
    back: u64,
    third: u64,
    runs: Vec<String>,
}

fn cause_outage() -> Outage {
    let mut cluster = Cluster::start(&[], STABLE_LEADER);
    let plan = cluster.plan("kept", "  steps:\n    - {name: a, noop: {}}\n");
    let leader = cluster.leader();
    let (back, third) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let old = cluster.path("old");
    cluster.kill_server(back);
    let data = cluster.data_dir(&back.to_string());
    copy_folder(&data, &old);
    cluster.start_server(back);
    cluster.wait_until_caught_up(back);
    cluster.kill_server(third);
    let runs = (0..4).map(|_| cluster.run_to_end(&plan, 0)["run"].as_str().expect("its id").to_owned());
    let runs = runs.collect();
    assert_eq!(cluster.leader(), leader);
    wait_for_peer_memory(&cluster, leader);
    [leader, back].into_iter().for_each(|id| cluster.kill_server(id));
    std::fs::remove_dir_all(&data).expect("its data");
    copy_folder(&old, &data);
    Outage { cluster, leader, back, third, runs }
}

/// Waits until the leader has stored how far the other members' logs reach. It does so with a short delay.
fn wait_for_peer_memory(cluster: &Cluster, leader: u64) {
    let status = cluster.baton(&["cluster", "status", "-o", "json"]).json();
    let members = status["members"].as_array().expect("the members");
    let newest = members.iter().filter_map(|member| member["applied"].as_u64()).max().expect("an entry");
    let file = cluster.data_dir(&leader.to_string()).join("remembered");
    cluster.wait_until("the leader to remember how far the others are", || {
        let read = SlotFile::<StoredPeerMemory>::open(&file);
        read.is_ok_and(|(_, known)| known.reached.iter().any(|(_, reach)| reach.index >= newest))
    });
}

fn assert_succeeded(cluster: &Cluster, runs: &[String]) {
    runs.iter().for_each(|run| drop(cluster.wait_for_run(run, "succeeded")));
}

#[test]
fn c07_one_is_set_back_and_all_start_at_once_and_nothing_is_lost() {
    let Outage { mut cluster, leader, back, third, runs } = cause_outage();
    [back, third, leader].into_iter().for_each(|id| cluster.start_server(id));
    assert_eq!(cluster.wait_for_server_exit(back), 1);
    assert_succeeded(&cluster, &runs);
    let output = cluster.log(&format!("server-{back}"));
    assert!(output.contains("remembers that this data reached") && output.contains("keep it"), "{output}");
    assert_eq!(cluster.leader(), leader, "only this one has all of the log");
}

/// Nobody who is there can know; the one who does must not give up the only copy when it comes.
#[test]
fn c07_the_newest_log_comes_too_late_and_is_kept() {
    let Outage { mut cluster, leader, back, third, runs } = cause_outage();
    [back, third].into_iter().for_each(|id| cluster.start_server(id));
    cluster.wait_until_ready();
    cluster.baton(&["run", "show", &runs[0]]).with_code(4);
    cluster.start_server(leader);
    let told = cluster.wait_for("the warning", || {
        let status = cluster.baton(&["cluster", "status", "-o", "json"]).json();
        let warnings = status["warnings"].as_array()?.iter().filter_map(|warning| warning.as_str());
        warnings.map(str::to_owned).find(|warning| warning.contains("IT MAY BE THE ONLY COPY"))
    });
    assert!(told.starts_with(&format!("coordinator {leader} in ")), "{told}");
    (1..=3).for_each(|id| cluster.kill_server(id));
    let (from, new): (_, PathBuf) = (cluster.data_dir(&leader.to_string()), cluster.path("new"));
    let (from, new_text) = (from.display().to_string(), new.display().to_string());
    let address = cluster.address(leader).to_owned();
    let (id, region) = (leader.to_string(), ["east", "west", "north"][leader as usize - 1]);
    let target = ["--data-dir", &new_text, "--id", &id, "--region", region, "--address", &address];
    cluster.baton(&[&["cluster", "restore", "--from-data-dir", &from][..], &target].concat()).success();
    cluster.start_server_alone(leader, &new);
    cluster.wait_until_ready();
    assert_succeeded(&cluster, &runs);
}
