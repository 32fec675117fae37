//! Agents keep their journals across restarts, and their steps outlive them.

use crate::support::marks::{attempts, text};
use crate::support::{Cluster, REGIONS, SHORT_LEASES, kill_agent_processes};

/// Starts a run whose only step is not idempotent, takes effect, and fails when the test creates `witness.go`.
fn start_blocked_step(settings: &str) -> (Cluster, String) {
    let cluster = Cluster::start(&REGIONS, settings);
    let witness = cluster.file("witness");
    let spec = format!(
        "  steps:\n    - name: a\n      region: west\n      idempotent: false\n      command: |\n        \
         echo $BATON_TOKEN >> {witness}\n        while ! test -e {witness}.go; do sleep 0.05; done\n        \
         echo said so; echo complained >&2; echo key=value >> \"$BATON_OUTPUT\"; exit 3\n"
    );
    let run = cluster.run_plan("one", &spec);
    cluster.wait_for_witness("witness");
    (cluster, run)
}

#[test]
fn a_killed_agent_resumes_its_step_and_reports_its_true_outcome() {
    let (mut cluster, run) = start_blocked_step("");
    cluster.restart_agent("west-1", &[]);
    cluster.wait_until_ready();
    cluster.release("witness.go");
    cluster.wait_for_run(&run, "failed");
    let step = cluster.step(&run, "a");
    let attempts = step["attempts"].as_array().expect("attempts");
    assert_eq!(attempts.len(), 1, "{step}");
    assert_eq!(attempts[0]["outcome"], "failed");
    assert_eq!(attempts[0]["exit_code"], 3);
    assert_eq!(attempts[0]["stdout"], "said so\n");
    assert_eq!(attempts[0]["stderr"], "complained\n");
    assert_eq!(cluster.witness("witness").len(), 1);
}

#[test]
fn an_agent_that_is_away_longer_than_its_lease_settles_its_own_doubt() {
    let (mut cluster, run) = start_blocked_step(SHORT_LEASES);
    cluster.kill_agent("west-1");
    cluster.wait_for_step(&run, "a", "in_doubt");
    cluster.release("witness.go");
    cluster.start_agent("west-1");
    cluster.wait_for_run(&run, "failed");
    let step = cluster.step(&run, "a");
    assert_eq!(attempts(&step), 1, "{step}");
    assert_eq!(cluster.witness("witness").len(), 1);
}

#[test]
fn a_step_whose_supervisor_is_killed_is_in_doubt_and_nothing_of_it_is_left() {
    let (cluster, run) = start_blocked_step("");
    kill_agent_processes(&cluster.data_dir("west-1"));
    let step = cluster.wait_for_step(&run, "a", "in_doubt");
    assert_eq!(step["attempts"][0]["outcome"], "unknown", "{step}");
    cluster.release("witness.go");
    cluster.resolve(&run, "a", "retry", "it was killed");
    cluster.wait_for_run(&run, "failed");
    assert_eq!(cluster.witness("witness").len(), 2);
}

/// A thousand parallel steps have to fit into 1 GiB. Supervisors share all other memory.
#[test]
fn a_supervisor_has_less_than_a_megabyte_of_its_own() {
    let cluster = Cluster::start(&REGIONS, "");
    let steps = "  steps:\n    - {name: a, region: west, idempotent: true, command: 'grep ^RssAnon /proc/$PPID/status'}\n";
    let run = cluster.run_plan("one", steps);
    cluster.wait_for_run(&run, "succeeded");
    let step = cluster.step(&run, "a");
    let line = step["attempts"][0]["stdout"].as_str().unwrap();
    let kib: u32 = line.split_whitespace().nth(1).unwrap().parse().unwrap();
    assert!(kib < 1000, "{line}");
}

#[test]
fn a_lost_journal_leaves_a_doubt_and_a_swept_host() {
    let (mut cluster, run) = start_blocked_step("");
    cluster.kill_agent("west-1");
    cluster.wipe("west-1");
    cluster.start_agent("west-1");
    let step = cluster.wait_for_step(&run, "a", "in_doubt");
    assert!(text(&step, "reason").contains("journal"), "{step}");
}

#[test]
fn outputs_reach_the_steps_that_need_them() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec = concat!(
        "  params: {greeting: {type: string, default: hello}}\n  steps:\n",
        "    - {name: one, region: east, idempotent: true, command: 'echo word=$BATON_PARAM_GREETING >> $BATON_OUTPUT'}\n",
        "    - {name: two, needs: [one], region: west, idempotent: true, command: [echo, 'said ${steps.one.outputs.word}']}\n",
        "    - {name: three, needs: [one], region: north, idempotent: true, command: 'echo \"$BATON_OUTPUT_ONE_WORD $BATON_ATTEMPT $BATON_REGION\"'}\n",
    );
    let plan = cluster.plan("talk", spec);
    let shown = cluster.run_to_end(&plan, 0);
    let stdout = |step: usize| shown["steps"][step]["attempts"][0]["stdout"].clone();
    assert_eq!(shown["steps"][0]["outputs"]["word"], "hello");
    assert_eq!((stdout(1), stdout(2)), ("said hello\n".into(), "hello 1 north\n".into()));
}

#[test]
fn an_agent_runs_no_more_than_its_slots() {
    let mut cluster = Cluster::start(&[], "");
    cluster.add_agent("west-1", "west", 2);
    cluster.wait_until_ready();
    let busy = cluster.file("busy");
    let held = cluster.blocking_command("go");
    let mut spec = String::from("  steps:\n");
    for step in 0..6 {
        // Each marks itself, counts the marks, and takes its mark away.
        spec += &format!(
            "    - {{name: s{step}, region: west, idempotent: true, command: 'mkdir -p {busy}; touch {busy}/{step}; \
             ls {busy} | wc -l >> {busy}.count; {held}; sleep 0.2; rm {busy}/{step}'}}\n"
        );
    }
    let run = cluster.run_plan("busy", &spec);
    cluster.wait_until("both slots to be in use", || cluster.witness("busy.count").len() >= 2);
    cluster.release("go");
    cluster.wait_for_run(&run, "succeeded");
    let most = cluster.witness("busy.count").iter().filter_map(|line| line.trim().parse::<u32>().ok()).max();
    assert_eq!(most, Some(2));
}

#[test]
fn a_timeout_ends_the_whole_tree_and_leaves_a_doubt() {
    let cluster = Cluster::start(&REGIONS, "");
    let pid = cluster.path("pid");
    let spec = format!(
        "  steps:\n    - {{name: a, region: west, idempotent: false, timeout: 8s, command: 'sleep 600 & echo $! > {}; wait'}}\n",
        pid.display()
    );
    let run = cluster.run_plan("slow", &spec);
    let step = cluster.wait_for_step(&run, "a", "in_doubt");
    assert!(text(&step, "reason").contains("timed out"), "{step}");
    let grandchild = cluster.witness("pid")[0].clone();
    let state = std::fs::read_to_string(format!("/proc/{grandchild}/stat")).unwrap_or_default();
    assert!(state.is_empty() || state.contains(") Z "), "the grandchild lives: {state}");
}
