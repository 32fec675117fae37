//! What steps write, read from the agents that did them.

use crate::support::marks::text;
use crate::support::{Cluster, REGIONS};

#[test]
fn output_is_read_while_a_step_runs_and_afterwards_without_secrets() {
    let cluster = Cluster::start(&REGIONS, "");
    let (secret, hold) = (cluster.write("secret", "correct horse"), cluster.blocking_command("end"));
    let script = format!("echo begins; echo key is $KEY >&2; {hold}; echo ends");
    let spec = format!(
        "  steps:\n    - {{name: restore, region: west, idempotent: true, command: {{run: '{script}', secrets: {{KEY: 'file:{secret}'}}}}}}\n"
    );
    let run = cluster.run_plan("shop", &spec);
    let logs = |more: &[&str]| cluster.baton(&[&["run", "logs", &run, "restore"], more].concat());
    cluster.wait_until("the first lines", || logs(&[]).stdout.contains("begins"));
    cluster.wait_until("the other stream", || logs(&[]).stderr.contains("key is ***"));
    cluster.release("end");
    let whole = logs(&["--follow"]).success();
    assert_eq!(whole.stdout, "begins\nends\n");
    let read = logs(&["--attempt", "1", "-o", "json"]).success().json();
    let lines: Vec<_> =
        read["lines"].as_array().expect("lines").iter().map(|line| text(line, "text")).collect();
    assert_eq!(lines, ["begins", "key is ***", "ends"]);
    logs(&["--attempt", "2"]).fails_with(7, "no attempt 2");
}

#[test]
fn without_its_agent_the_last_lines_are_left() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let spec = "  steps:\n    - {name: a, region: west, idempotent: true, command: 'seq 3000'}\n";
    let run = cluster.run_plan("shop", spec);
    cluster.wait_for_run(&run, "succeeded");
    let all = cluster.baton(&["run", "logs", &run, "a"]).success();
    assert_eq!(all.stdout.lines().count(), 3000);
    cluster.lose_host("west-1");
    cluster.wait_until("the agent to be missed", || {
        let left = cluster.baton(&["run", "logs", &run, "a"]).success();
        let (lines, reply) = (left.stdout.lines().count(), left.stderr.contains("west-1 does not answer"));
        reply && lines < 3000 && left.stdout.ends_with("3000\n")
    });
}
