//! Takeovers: when a process dies, a follower or another agent continues, and no step that is not idempotent is
//! repeated.

use rustix::process::Signal;

use crate::support::marks::{assert_contains, attempts, once, text};
use crate::support::{Cluster, REGIONS, SHORT_LEASES, STABLE_LEADER};

/// Starts four chains of five steps that are not idempotent; each appends a line to a file of its chain. No chain
/// ends before the test releases `go`.
fn start_chains(cluster: &Cluster) -> String {
    let mut spec = String::from("  onFailure: stop\n  steps:\n");
    for chain in 0..4 {
        let witness = cluster.file(&format!("chain-{chain}"));
        let command = format!("echo \"$BATON_STEP $BATON_TOKEN\" >> {witness}; sleep 0.2");
        let held = format!("{command}; {}", cluster.blocking_command("go"));
        for link in 0..5 {
            let needs = if link == 0 { String::new() } else { format!("c{chain}-{}", link - 1) };
            let region = ["east", "west", "north"][(chain + link) % 3];
            spec +=
                &once(&format!("c{chain}-{link}"), &needs, region, if link == 3 { &held } else { &command });
        }
    }
    cluster.run_plan("chains", &spec)
}

/// Each chain's steps stand in its file once, in order, and their tokens rise.
fn assert_once_and_in_order(cluster: &Cluster) {
    for chain in 0..4 {
        let witness = format!("chain-{chain}");
        let expected: Vec<_> = (0..5).map(|link| format!("c{chain}-{link}")).collect();
        assert_eq!(cluster.marks(&witness), expected);
        let tokens = cluster.tokens(&witness);
        assert!(tokens.is_sorted(), "{tokens:?}");
    }
}

#[test]
fn leaders_killed_in_the_middle_of_chains_repeat_nothing() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let run = start_chains(&cluster);
    for chain in 0..2 {
        cluster.wait_for_witness(&format!("chain-{chain}"));
        cluster.replace_leader();
    }
    cluster.release("go");
    let shown = cluster.wait_for_run(&run, "succeeded");
    assert_once_and_in_order(&cluster);
    assert!(shown["takeovers"].as_u64().is_some_and(|takeovers| takeovers >= 1), "{shown}");
    for step in shown["steps"].as_array().expect("steps") {
        assert_eq!(attempts(step), 1, "{step}");
    }
}

#[test]
fn followers_see_that_a_killed_leader_has_ended_with_and_without_certificates() {
    let mut secured = Cluster::start_secured(STABLE_LEADER, &[]);
    for cluster in [&mut Cluster::start(&[], STABLE_LEADER), &mut secured] {
        let run = cluster.run_plan("before", "  steps:\n    - {name: a, wait: 1s}\n");
        cluster.wait_for_run(&run, "succeeded");
        let old = cluster.leader();
        cluster.kill_server(old);
        let log = cluster.log(&format!("server-{}", cluster.leader_other_than(old)));
        assert_contains(&log, &["the leader's process has ended", "a majority has lost the leader"]);
    }
}

#[test]
fn a_frozen_leader_wakes_up_and_changes_nothing() {
    let cluster = Cluster::start(&REGIONS, "");
    let run = start_chains(&cluster);
    cluster.wait_for_witness("chain-0");
    let leader = cluster.leader();
    cluster.signal_server(leader, Signal::STOP);
    cluster.release("go");
    let others: Vec<_> =
        (1..=3).filter(|id| *id != leader).map(|id| cluster.address(id).to_owned()).collect();
    cluster.wait_until("the run to end without the frozen leader", || {
        let shown = cluster.baton_at(&others.join(","), &["run", "show", &run, "-o", "json"]);
        shown.code == 0 && shown.json()["status"] == "succeeded"
    });
    cluster.signal_server(leader, Signal::CONT);
    // The deposed leader answers nothing of its own: what it says is what the cluster says.
    cluster.wait_until("the old leader to know the run's end", || {
        let shown = cluster.baton_at(cluster.address(leader), &["run", "show", &run, "-o", "json"]);
        shown.code == 0 && shown.json()["status"] == "succeeded"
    });
    assert_once_and_in_order(&cluster);
}

#[test]
fn a_leader_that_is_shut_down_hands_over() {
    let mut cluster = Cluster::start(&REGIONS, STABLE_LEADER);
    let run = start_chains(&cluster);
    cluster.wait_for_witness("chain-0");
    let leader = cluster.leader();
    cluster.stop_server(leader);
    cluster.release("go");
    cluster.wait_for_run(&run, "succeeded");
    assert_once_and_in_order(&cluster);
    assert!(cluster.log(&format!("server-{leader}")).contains("handing over"), "it did not hand over");
}

/// Runs this step, and kills its agent together with the agent's processes.
fn lose_agent_during(step: &str) -> (Cluster, String) {
    let mut cluster = Cluster::start(&[("west-1", "west")], SHORT_LEASES);
    let witness = cluster.path("witness");
    let spec = format!(
        "  steps:\n    - {{name: a, region: west, {step}, command: 'echo $BATON_TOKEN >> {0}; test -e {0}.go || sleep 600'}}\n",
        witness.display()
    );
    let run = cluster.run_plan("one", &spec);
    cluster.wait_for_witness("witness");
    cluster.lose_host("west-1");
    cluster.release("witness.go");
    cluster.wipe("west-1");
    cluster.add_agent("west-2", "west", 4);
    (cluster, run)
}

#[test]
fn an_idempotent_step_of_a_lost_agent_moves_to_another() {
    let (cluster, run) = lose_agent_during("idempotent: true");
    cluster.wait_for_run(&run, "succeeded");
    let step = cluster.step(&run, "a");
    let agents: Vec<_> =
        step["attempts"].as_array().expect("attempts").iter().map(|one| one["agent"].clone()).collect();
    assert_eq!(agents, ["west-1", "west-2"]);
    assert_eq!(cluster.witness("witness").len(), 2);
}

#[test]
fn a_step_with_neither_is_in_doubt_until_a_person_decides() {
    let (cluster, run) = lose_agent_during("idempotent: false");
    let step = cluster.wait_for_step(&run, "a", "in_doubt");
    assert!(text(&step, "reason").contains("west-1"), "{step}");
    cluster.baton(&["run", "wait", &run]).with_code(6);
    cluster.baton(&["run", "resolve", &run, "a", "--as", "succeeded"]).with_code(2);
    cluster.resolve(&run, "a", "succeeded", "I looked");
    cluster.wait_for_run(&run, "succeeded");
    assert_eq!(cluster.witness("witness").len(), 1, "it was never attempted again");
}

#[test]
fn a_step_with_a_probe_that_happened_succeeds() {
    let (cluster, run) = lose_agent_during("idempotent: false, probe: {command: 'exit 0'}");
    cluster.wait_for_run(&run, "succeeded");
    assert_eq!(cluster.witness("witness").len(), 1);
    assert_eq!(attempts(&cluster.step(&run, "a")), 1);
}

#[test]
fn did_not_happen_is_no_proof_while_the_agent_is_only_silent() {
    let (mut cluster, run) = lose_agent_during("idempotent: false, probe: {command: 'exit 1'}");
    cluster.wait_until("the probe's answer", || {
        let step = cluster.step(&run, "a");
        step["status"] == "in_doubt" && text(&step, "reason").contains("did not happen")
    });
    // The host comes back without its data: what ran there has been ended, and now the answer counts.
    cluster.start_agent("west-1");
    cluster.wait_for_run(&run, "succeeded");
    assert_eq!(cluster.witness("witness").len(), 2);
}
