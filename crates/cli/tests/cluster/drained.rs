//! Agents leave on purpose: nothing that they do is cut off, and nobody waits for them afterwards.

use rustix::process::Signal;

use crate::support::marks::text;
use crate::support::{Cluster, SHORT_LEASES};

const AGENTS: [(&str, &str); 2] = [("west-1", "west"), ("west-2", "west")];

/// Starts two steps that are not idempotent, and returns the run and the agent of the first step. That step runs until
/// the test releases `witness.go`.
fn start_two_steps(cluster: &Cluster) -> (String, String) {
    let witness = cluster.file("witness");
    let spec = format!(
        "  steps:\n    - name: first\n      region: west\n      idempotent: false\n      command: |\n        \
         echo ran >> {witness}; while ! test -e {witness}.go; do sleep 0.05; done\n    \
         - {{name: second, needs: [first], region: west, idempotent: false, command: 'true'}}\n"
    );
    let run = cluster.run_plan("two", &spec);
    cluster.wait_for_witness("witness");
    let agent = agent_of(cluster, &run, "first");
    (run, agent)
}

fn agent_of(cluster: &Cluster, run: &str, step: &str) -> String {
    cluster.step(run, step)["attempts"][0]["agent"].as_str().expect("an agent").to_owned()
}

fn is_drained(cluster: &Cluster, agent: &str) -> bool {
    let list = cluster.json(&["agent", "list"]);
    let agents = list["agents"].as_array().expect("agents");
    agents.iter().any(|one| one["name"] == agent && one["drained"] == true)
}

#[test]
fn a_drained_agent_ends_its_step_and_gets_no_other_until_it_is_started_again() {
    let mut cluster = Cluster::start(&AGENTS, "");
    let (run, first) = start_two_steps(&cluster);
    cluster.baton(&["agent", "drain", &first, "--reason", "a new kernel"]).success();
    cluster.baton(&["agent", "drain", &first, "--wait", "--wait-timeout", "100ms"]).with_code(10);
    cluster.release("witness.go");
    cluster.baton(&["agent", "drain", &first, "--wait"]).success();
    cluster.wait_for_run(&run, "succeeded");
    assert_ne!(agent_of(&cluster, &run, "second"), first);
    assert!(is_drained(&cluster, &first));
    cluster.restart_agent(&first, &[]);
    cluster.wait_until("the drain to end", || !is_drained(&cluster, &first));
}

/// As a container does it: what the agent leaves running would end with it.
#[test]
fn an_agent_that_is_asked_to_end_waits_for_its_steps() {
    let mut cluster = Cluster::start(&AGENTS, "");
    for (name, _) in AGENTS {
        cluster.restart_agent(name, &["--drain", "10m"]);
    }
    cluster.wait_until_ready();
    let (run, first) = start_two_steps(&cluster);
    cluster.signal_agent(&first, Signal::TERM);
    cluster.wait_until("the agent to leave", || is_drained(&cluster, &first));
    cluster.kill_server(cluster.leader());
    cluster.release("witness.go");
    cluster.wait_for_agent_exit(&first);
    cluster.wait_for_run(&run, "succeeded");
    assert_eq!(cluster.witness("witness").len(), 1);
    assert_ne!(agent_of(&cluster, &run, "second"), first);
}

#[test]
fn a_removed_agent_is_forgotten_with_what_it_was_doing() {
    let mut cluster = Cluster::start(&AGENTS, SHORT_LEASES);
    let (run, first) = start_two_steps(&cluster);
    cluster.baton(&["agent", "remove", &first]).fails_with(7, "is live");
    cluster.lose_host(&first);
    cluster.wait_for_step(&run, "first", "in_doubt");
    cluster.baton(&["agent", "remove", &first]).fails_with(7, &format!("{run}/first"));
    cluster.baton(&["agent", "remove", &first, "--reason", "its disk is broken"]).success();
    assert!(!cluster.baton(&["agent", "list", "-o", "name"]).success().stdout.contains(&first));
    let step = cluster.wait_for_step(&run, "first", "in_doubt");
    assert!(text(&step, "reason").contains("was removed"), "{step}");
}
