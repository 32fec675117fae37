//! The cluster grows, shrinks and changes hands while it works.

use serde_json::Value;

use crate::support::{Cluster, CommandOutput, REGIONS, STABLE_LEADER};

const NOOPS: &str = "  steps:\n    - {name: a, region: west, idempotent: true, command: ['true']}\n";

/// Adds a coordinator that waits to be added, and gives it a vote.
pub(crate) fn add_voter(cluster: &Cluster, id: u64, region: &str) {
    let (id, address) = (id.to_string(), cluster.address(id).to_owned());
    let add = ["cluster", "add", "--id", &id, "--region", region, "--address", &address];
    retry_until_accepted(cluster, "it to be added", &add);
    retry_until_accepted(cluster, "it to be promoted", &["cluster", "promote", &id]);
}

/// Repeats a command that is refused until it can be done: by the contract that is exit code 7, or 5 without a leader.
fn retry_until_accepted(cluster: &Cluster, what: &str, command: &[&str]) {
    cluster.wait_until(what, || {
        let said = cluster.baton(command);
        assert!(matches!(said.code, 0 | 5 | 7), "{said:?}");
        said.code == 0
    });
}

fn roles(cluster: &Cluster) -> Vec<(u64, String)> {
    let status = cluster.json(&["cluster", "status"]);
    let members = status["members"].as_array().cloned().unwrap_or_default();
    let role = |member: &Value| {
        Some((member["id"].as_u64()?, member["role"].as_str()?.replace("leader", "follower")))
    };
    members.iter().filter_map(role).collect()
}

fn message(said: &CommandOutput) -> String {
    let error: Value = serde_json::from_str(&said.stderr).unwrap_or_else(|_| panic!("{said:?}"));
    error["error"]["message"].as_str().unwrap_or_default().to_owned()
}

#[test]
fn a_cluster_keeps_working_while_it_grows_and_all_members_are_replaced() {
    let mut cluster = Cluster::start(&REGIONS, "snapshot_after = 40\n");
    let plan = cluster.plan("noops", NOOPS);
    // Enough that the new ones are caught up by a snapshot.
    let runs: Vec<_> = (0..25).map(|_| cluster.run(&plan)).collect();
    cluster.wait_for_run(&runs[24], "succeeded");

    cluster.join_server(4, "east", 2);
    let (address, add) = (cluster.address(4).to_owned(), ["cluster", "add", "--id", "4", "--region"]);
    cluster.wait_until("it to answer", || {
        let said = cluster.baton(&[&add[..], &["east", "--address", &address, "-o", "json"]].concat());
        said.code == 0 && said.json()["role"] == "learner"
    });
    cluster.wait_until("the learner", || roles(&cluster).contains(&(4, "learner".into())));
    let wrong =
        cluster.baton(&[&add[..], &["west", "--address", &address, "-o", "json"]].concat()).with_code(7);
    assert!(message(&wrong).contains("in region east, not 4 in west"), "{wrong:?}");
    let learner = cluster.baton(&["cluster", "transfer-leader", "--to", "4", "-o", "json"]).with_code(7);
    assert!(message(&learner).contains("learner"), "{learner:?}");
    add_voter(&cluster, 4, "east");
    cluster.join_server(5, "north", 3);
    add_voter(&cluster, 5, "north");

    // The first three go, the leader among them, and the agents find those that are left.
    retry_until_accepted(&cluster, "5 to lead", &["cluster", "transfer-leader", "--to", "5"]);
    assert_eq!(cluster.leader(), 5);
    retry_until_accepted(&cluster, "1 to lead", &["cluster", "transfer-leader", "--to", "1"]);
    for id in 1..=3 {
        retry_until_accepted(&cluster, "it to be removed", &["cluster", "remove", &id.to_string()]);
        assert_eq!(cluster.wait_for_server_exit(id), 1);
        let log = cluster.log(&format!("server-{id}"));
        assert!(log.contains("has been removed from the cluster"), "{log}");
    }
    let left: Vec<_> = [4, 5].map(|id| (id, "follower".to_owned())).into();
    cluster.wait_until("the removal", || roles(&cluster) == left);
    cluster.wait_until_ready();
    assert_run_succeeds(&cluster, &plan);
    cluster.wait_for_run(&runs[0], "succeeded");

    // An id is never used again.
    let again = cluster.baton(&["cluster", "add", "--id", "2", "--region", "west", "--address", &address]);
    again.fails_with(7, "never used again");
    cluster.start_server(2);
    assert_eq!(cluster.wait_for_server_exit(2), 1);
    // A member that was started again follows the members that it knows, not those that it was started with.
    cluster.stop_server(4);
    cluster.start_server(4);
    cluster.wait_until_ready();
    assert_run_succeeds(&cluster, &plan);
}

#[test]
fn a_wiped_member_comes_back_under_a_new_id() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("noops", NOOPS);
    cluster.kill_server(2);
    cluster.wipe("2");
    cluster.start_server(2);
    assert_eq!(cluster.wait_for_server_exit(2), 1);
    assert!(cluster.log("server-2").contains("must never vote again under this id"));
    cluster.join_server(4, "west", 1);
    add_voter(&cluster, 4, "west");
    retry_until_accepted(&cluster, "2 to be removed", &["cluster", "remove", "2"]);
    // It votes: with another member down, it is needed for the majority.
    cluster.kill_server(3);
    assert_run_succeeds(&cluster, &plan);
}

#[test]
fn agents_find_a_leader_that_joined_after_they_had_connected() {
    let mut cluster = Cluster::start(&REGIONS, STABLE_LEADER);
    let plan = cluster.plan("noops", NOOPS);
    let leader = cluster.leader();
    for (id, region) in [(4, "west"), (5, "north")] {
        cluster.join_server(id, region, leader);
        add_voter(&cluster, id, region);
    }
    for id in (1..=3).filter(|id| *id != leader) {
        retry_until_accepted(&cluster, "it to be removed", &["cluster", "remove", &id.to_string()]);
    }
    assert_eq!(cluster.leader(), leader, "the agents have been connected all the time");
    // The step reaches the agent after the new addresses.
    assert_run_succeeds(&cluster, &plan);
    cluster.kill_server(leader);
    assert_run_succeeds(&cluster, &plan);
}

#[test]
fn a_member_that_has_moved_reports_it_and_is_found_again() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("noops", NOOPS);
    let moved = cluster.leader() % 3 + 1;
    cluster.stop_server(moved);
    cluster.move_server(moved, "south");
    cluster.start_server(moved);
    let title = format!("server-{moved}");
    cluster.wait_until("it to say what to do", || cluster.log(&title).contains("baton cluster add"));
    let (id, address) = (moved.to_string(), cluster.address(moved).to_owned());
    let add = format!("baton cluster add --id {id} --region south --address {address}");
    assert!(cluster.log(&title).contains(&add), "{}", cluster.log(&title));
    retry_until_accepted(&cluster, "it to be found", &add.split(' ').skip(1).collect::<Vec<_>>());
    let member = |cluster: &Cluster| {
        let status = cluster.json(&["cluster", "status"]);
        let members = status["members"].as_array().expect("members");
        members.iter().find(|member| member["id"] == moved).expect("it").clone()
    };
    cluster.wait_until("it to answer there", || member(&cluster)["reachable"] == true);
    let known = member(&cluster);
    assert_eq!((known["region"].as_str(), known["address"].as_str()), (Some("south"), Some(&*address)));
    // It votes: with another member down, it is needed for the majority.
    let other = (1..=3).find(|id| *id != moved && *id != cluster.leader()).expect("a third one");
    cluster.kill_server(other);
    assert_run_succeeds(&cluster, &plan);
}

#[test]
fn what_would_lose_the_quorum_is_refused() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let refused = |command: &[&str], code| {
        let said = cluster.baton(&[command, &["-o", "json"]].concat()).with_code(code);
        message(&said)
    };
    assert!(refused(&["cluster", "promote", "9"], 4).contains("no member 9"));
    assert!(refused(&["cluster", "remove", "9"], 4).contains("no member 9"));
    assert!(refused(&["cluster", "transfer-leader", "--to", "9"], 4).contains("no member 9"));
    let nobody = ["cluster", "add", "--id", "4", "--region", "west", "--address", "127.0.0.1:1"];
    assert!(refused(&nobody, 7).contains("start it there first"));
    let leader = cluster.leader();
    let [dead, other] = [1, 2, 3].into_iter().filter(|id| *id != leader).collect::<Vec<_>>()[..] else {
        panic!("three members");
    };
    cluster.kill_server(dead);
    cluster.leader();
    let said = cluster.baton(&["cluster", "remove", &other.to_string(), "-o", "json"]).with_code(7);
    assert!(message(&said).contains("not a majority"), "{said:?}");
    // The dead one may go: the two that are left are all that is counted.
    retry_until_accepted(&cluster, "the dead one to be removed", &["cluster", "remove", &dead.to_string()]);
    cluster.start_server(dead);
    assert_eq!(cluster.wait_for_server_exit(dead), 1);
    let plan = cluster.plan("noops", NOOPS);
    assert_run_succeeds(&cluster, &plan);
}

#[test]
fn a_learner_that_does_not_answer_gets_no_vote() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let leader = cluster.leader();
    cluster.join_server(4, "east", leader);
    let address = cluster.address(4).to_owned();
    let add = ["cluster", "add", "--id", "4", "--region", "east", "--address", &address];
    retry_until_accepted(&cluster, "it to be added", &add);
    cluster.wait_until_caught_up(4);
    cluster.kill_server(4);
    cluster.kill_server(leader % 3 + 1);
    cluster.baton(&["cluster", "promote", "4"]).fails_with(7, "it does not answer");
    cluster.plan("noops", NOOPS);
}

#[test]
fn a_new_leader_sends_a_snapshot_that_is_older_than_its_membership() {
    let mut cluster = Cluster::start(&REGIONS, "snapshot_after = 40\n");
    let plan = cluster.plan("noops", NOOPS);
    let has_snapshot = |cluster: &Cluster| {
        let files = std::fs::read_dir(cluster.data_dir("1").join("snapshots"));
        files.is_ok_and(|mut files| files.next().is_some())
    };
    while !has_snapshot(&cluster) {
        assert_run_succeeds(&cluster, &plan);
    }
    cluster.join_server(4, "east", 1);
    add_voter(&cluster, 4, "east");
    retry_until_accepted(&cluster, "4 to lead", &["cluster", "transfer-leader", "--to", "4"]);
    cluster.join_server(5, "north", 4);
    add_voter(&cluster, 5, "north");
}

#[test]
fn a_cluster_that_is_being_founded_asks_for_no_upgrade() {
    let mut cluster = Cluster::start(&[], "");
    for id in 1..=3 {
        cluster.kill_server(id);
        cluster.wipe(&id.to_string());
    }
    cluster.start_server(1);
    cluster.wait_until("it to answer", || cluster.baton(&["cluster", "status"]).code == 0);
    cluster.baton(&["agent", "drain", "east-1", "--timeout", "1s"]).with_code(5);
}

/// A new run of the plan succeeds.
#[track_caller]
fn assert_run_succeeds(cluster: &Cluster, plan: &str) {
    cluster.wait_for_run(&cluster.run(plan), "succeeded");
}
