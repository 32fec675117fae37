//! Upgrades from the earlier program that `BATON_RELEASE` names. `scripts/check-release` runs these tests.

use serde_json::Value;

use crate::disaster::restore_and_start;
use crate::support::marks::{step, text};
use crate::support::{BATON, Cluster, WEST};

/// Fields whose values may change: texts for people, and the position in the log at which an answer was read.
const CHANGING_FIELDS: [&str; 3] = ["reason", "text", "revision"];

/// A cluster that the release has founded and used.
struct Upgrade {
    cluster: Cluster,
    release: String,
    /// Commands about ended runs, and the release's answers.
    answers: Vec<(String, Value)>,
    /// A run that waits for an approval.
    waiting: String,
}

impl Upgrade {
    fn start() -> Upgrade {
        let release = std::env::var("BATON_RELEASE").expect("BATON_RELEASE names an earlier program");
        // The data then consists of a snapshot and a log.
        let cluster = Cluster::start_with_program(&release, &WEST, "snapshot_after = 10\n");
        let undo = "undo: {idempotent: true, command: 'true'}";
        let first = step("a", &format!("idempotent: false, command: 'echo k=v | tee $BATON_OUTPUT', {undo}"));
        let mut answers = Vec::new();
        for (plan, policy, command, code) in
            [("succeeds", "stop", "true", 0), ("fails", "stop", "exit 3", 8), ("undoes", "undo", "exit 3", 9)]
        {
            let second = step("b", &format!("needs: [a], idempotent: true, command: '{command}'"));
            cluster.plan(plan, &format!("  onFailure: {policy}\n  steps:\n{first}{second}"));
            let ended = cluster.run_to_end(plan, code);
            let run = text(&ended, "run");
            for line in [format!("run show {run}"), format!("run events {run}"), format!("plan get {plan}")] {
                answers.push((line.clone(), ask(&cluster, &line)));
            }
        }
        let act =
            step("act", &format!("needs: [ask], idempotent: false, command: '{}'", cluster.mark("act")));
        let spec =
            format!("  locks: [shop]\n  steps:\n    - {{name: ask, approval: {{message: Go}}}}\n{act}");
        let waiting = cluster.run_plan("asks", &spec);
        cluster.wait_for_step(&waiting, "ask", "awaiting_approval");
        Upgrade { cluster, release, answers, waiting }
    }

    /// Asserts that the commands of both programs get the release's answers, and that the waiting run holds its lock.
    fn assert_data_kept(&mut self) {
        for program in [self.release.as_str(), BATON] {
            self.cluster.use_program(program);
            for (line, before) in &self.answers {
                assert_fields_kept(before, &ask(&self.cluster, line), &format!("{program} {line}: "));
            }
            self.cluster.baton(&["run", "start", "asks"]).fails_with(7, &self.waiting);
        }
    }

    /// Restarts a coordinator with this program, and makes it the leader.
    fn replace_server(&mut self, id: u64, program: &str) {
        let cluster = &mut self.cluster;
        cluster.use_program(program);
        cluster.stop_server(id);
        cluster.start_server(id);
        cluster.wait_until("it to lead", || {
            cluster.baton(&["cluster", "transfer-leader", "--to", &id.to_string()]);
            cluster.leader() == id
        });
    }

    /// Finalizes the upgrade. The release's commands then finish the waiting run, and start another.
    fn finish(mut self) {
        let finalize = ["cluster", "upgrade", "finalize"];
        self.cluster.wait_until("the upgrade to be finalized", || self.cluster.baton(&finalize).code == 0);
        let status = ask(&self.cluster, "cluster upgrade status");
        assert_eq!(status["cluster_version"], baton_plan::stored::NEWEST, "{status}");
        self.assert_data_kept();
        self.cluster.use_program(&self.release);
        self.cluster.baton(&["run", "approve", &self.waiting, "ask"]).success();
        self.cluster.wait_for_run(&self.waiting, "succeeded");
        assert_eq!(self.cluster.marks("act"), ["do act"]);
        self.cluster.run_to_end("undoes", 9);
    }
}

fn ask(cluster: &Cluster, line: &str) -> Value {
    cluster.json(&Vec::from_iter(line.split(' ')))
}

/// Objects may gain fields. Everything else must be equal.
fn assert_fields_kept(before: &Value, now: &Value, path: &str) {
    match (before, now) {
        (Value::Object(before), Value::Object(now)) => {
            for (field, before) in before {
                let now = now.get(field).unwrap_or_else(|| panic!("{path}.{field} is missing"));
                if !CHANGING_FIELDS.contains(&field.as_str()) {
                    assert_fields_kept(before, now, &format!("{path}.{field}"));
                }
            }
        }
        (Value::Array(before), Value::Array(now)) if before.len() == now.len() => {
            for (index, (before, now)) in before.iter().zip(now).enumerate() {
                assert_fields_kept(before, now, &format!("{path}[{index}]"));
            }
        }
        _ => assert_eq!(before, now, "{path}"),
    }
}

#[test]
#[ignore = "part of `scripts/check-release`"]
fn a_rolling_upgrade_repeats_no_step_and_can_be_reverted_until_it_is_finalized() {
    let mut upgrade = Upgrade::start();
    let run = upgrade.cluster.start_classes_and_wait();
    let release = upgrade.release.clone();
    for (id, program) in [(1, BATON), (2, BATON), (1, release.as_str()), (3, BATON)] {
        upgrade.replace_server(id, program);
        upgrade.assert_data_kept();
    }
    upgrade.cluster.baton(&["cluster", "upgrade", "finalize"]).with_code(7);
    upgrade.replace_server(1, BATON);
    upgrade.cluster.restart_agent("west-1", &[]);
    upgrade.cluster.release("go");
    upgrade.cluster.assert_classes_succeeded(&run);
    assert_eq!(upgrade.cluster.class_attempts(&run), [1; 4]);
    upgrade.finish();
}

#[test]
#[ignore = "part of `scripts/check-release`"]
fn the_data_of_killed_coordinators_is_read_and_the_old_agent_keeps_working() {
    let mut upgrade = Upgrade::start();
    (1..=3).for_each(|id| upgrade.cluster.kill_server(id));
    upgrade.cluster.use_program(BATON);
    (1..=3).for_each(|id| upgrade.cluster.start_server(id));
    upgrade.cluster.wait_until_ready();
    upgrade.assert_data_kept();
    upgrade.finish();
}

#[test]
#[ignore = "part of `scripts/check-release`"]
fn a_backup_of_the_release_is_restored() {
    let mut upgrade = Upgrade::start();
    let backup = upgrade.cluster.file("backup");
    upgrade.cluster.baton(&["cluster", "backup", &backup]).success();
    (1..=3).for_each(|id| upgrade.cluster.kill_server(id));
    upgrade.cluster.use_program(BATON);
    restore_and_start(&mut upgrade.cluster, &backup, "restored");
    upgrade.assert_data_kept();
    upgrade.finish();
}
