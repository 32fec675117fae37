//! Steps that append a line (a mark) to a witness file or block until the test releases them, and functions that read
//! the marks.

use serde_json::Value;

use super::{Cluster, CommandOutput, TIMEOUT_FLAG, run_baton};

impl Cluster {
    /// A shell command that appends the direction, the step and the token to a witness.
    pub(crate) fn mark(&self, witness: &str) -> String {
        format!(r#"echo "$BATON_DIRECTION $BATON_STEP $BATON_TOKEN" >> {}"#, self.path(witness).display())
    }

    /// A shell command that blocks until the test releases this file.
    pub(crate) fn blocking_command(&self, file: &str) -> String {
        format!("while ! test -e {}; do sleep 0.2; done", self.path(file).display())
    }

    /// Creates the file, which unblocks the commands that wait for it.
    pub(crate) fn release(&self, file: &str) {
        self.write(file, "");
    }

    /// The marks in a witness without their tokens: `do a`, `undo a`.
    pub(crate) fn marks(&self, witness: &str) -> Vec<String> {
        let lines = self.witness(witness);
        lines.iter().map(|line| line.rsplit_once(' ').expect("a mark").0.to_owned()).collect()
    }

    /// The tokens of the marks in a witness.
    pub(crate) fn tokens(&self, witness: &str) -> Vec<u64> {
        let token =
            |line: &String| line.rsplit(' ').next().and_then(|one| one.parse().ok()).expect("a token");
        self.witness(witness).iter().map(token).collect()
    }

    /// Waits until the witness contains this mark.
    pub(crate) fn wait_for_mark(&self, witness: &str, mark: &str) {
        self.wait_until(&format!("{mark} in {witness}"), || {
            self.marks(witness).iter().any(|one| one == mark)
        });
    }

    /// Kills the leader, waits for the next one and brings the old one back.
    pub(crate) fn replace_leader(&mut self) {
        let leader = self.leader();
        self.kill_server(leader);
        self.leader_other_than(leader);
        self.start_server(leader);
        self.wait_until_ready();
    }

    /// Waits until a coordinator has applied all that the leader has.
    pub(crate) fn wait_until_caught_up(&self, id: u64) {
        self.wait_until(&format!("coordinator {id} to catch up"), || {
            let status = self.baton(&["cluster", "status", "-o", "json"]).json();
            let members = status["members"].as_array().cloned().unwrap_or_default();
            let applied = |id: &Value| members.iter().find(|member| member["id"] == *id)?["applied"].as_u64();
            applied(&status["leader"]).is_some_and(|all| applied(&id.into()) == Some(all))
        });
    }

    /// Runs a `baton` command as this operator with these roles.
    pub(crate) fn baton_as(&self, operator: &str, roles: &str, arguments: &[&str]) -> CommandOutput {
        let servers = self.servers();
        let variables = [("BATON_SERVERS", &*servers), ("BATON_OPERATOR", operator), ("BATON_ROLES", roles)];
        run_baton(arguments, &variables)
    }

    /// The JSON of `run show`; `None` if it fails or takes more than a second.
    pub(crate) fn try_show(&self, run: &str) -> Option<Value> {
        let output = self.baton(&["run", "show", run, "-o", "json", "--timeout", "1s"]);
        (output.code == 0).then(|| output.json())
    }

    /// Starts a run, waits for its end, which must have this exit code, and returns it.
    pub(crate) fn run_to_end(&self, plan: &str, code: i32) -> Value {
        self.baton(&["run", "start", plan, "--wait", TIMEOUT_FLAG, "-o", "json"]).with_code(code).json()
    }

    /// The kinds of a run's events, in order.
    pub(crate) fn event_kinds(&self, run: &str) -> Vec<String> {
        let events = self.json(&["run", "events", run, TIMEOUT_FLAG]);
        let events = events["events"].as_array().expect("events");
        events.iter().map(|event| event["kind"].as_str().expect("a kind").to_owned()).collect()
    }
}

/// One line of a plan: a step in west.
pub(crate) fn step(name: &str, fields: &str) -> String {
    format!("    - {{name: {name}, region: west, {fields}}}\n")
}

/// One line of a plan: a step that must not be repeated.
pub(crate) fn once(name: &str, needs: &str, region: &str, command: &str) -> String {
    format!(
        "    - {{name: {name}, needs: [{needs}], region: {region}, idempotent: false, command: '{command}'}}\n"
    )
}

/// Each step of a run with its status: `a succeeded`.
pub(crate) fn statuses(shown: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    let steps = shown["steps"].as_array().expect("steps");
    steps.iter().map(|step| format!("{} {}", text(&step["step"]), text(&step["status"]))).collect()
}

/// How many attempts a step has had.
pub(crate) fn attempts(step: &Value) -> usize {
    step["attempts"].as_array().expect("attempts").len()
}

/// A string field of a JSON object; empty if it is missing.
pub(crate) fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_default()
}

/// The index of a mark. Asserts that it occurs exactly once.
#[track_caller]
pub(crate) fn place(marks: &[String], mark: &str) -> usize {
    let places: Vec<_> = (0..marks.len()).filter(|at| marks[*at] == mark).collect();
    assert_eq!(places.len(), 1, "{mark} in {marks:?}");
    places[0]
}

/// The text must contain all of these parts.
#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing in {text}");
    }
}
