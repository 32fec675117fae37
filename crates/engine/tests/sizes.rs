//! Steps and runs whose references come to very much text.

use std::collections::BTreeMap;

use baton_engine::command::{AgentInstance, AttemptResult, Join, Mode, Request};
use baton_engine::leader::session::Dispatcher;
use baton_engine::run::Run;
use baton_engine::step::{Outcome, Status};
use baton_engine::{Batch, Command, Reply, Stamp, State};
use baton_plan::since::SIZE_LIMITS;

/// A state, and one beside it that measures its runs anew for each command.
struct Cluster {
    state: State,
    anew: State,
    index: u64,
}

impl Cluster {
    fn new(version: u32) -> Cluster {
        let mut cluster = Cluster { state: State::new(version), anew: State::new(version), index: 0 };
        let (region, host, boot, labels) = ("east".into(), "h".into(), "b".into(), BTreeMap::new());
        cluster.apply(Command::BeginTerm { node: 1 }).unwrap();
        cluster
            .apply(Command::JoinAgent(Join { instance: agent(), region, host, boot, slots: 1024, labels }))
            .unwrap();
        cluster
    }

    fn apply(&mut self, command: Command) -> Reply {
        self.index += 1;
        let batch =
            Batch { stamp: Stamp { time_ms: self.index, wall_ms: 0 }, term: 1, commands: vec![command] };
        self.anew.rebuild_indexes();
        let mut replies = self.state.apply(self.index, &batch);
        assert_eq!(self.anew.apply(self.index, &batch), replies);
        replies.remove(0)
    }

    /// Registers a plan whose parameter `p` has 64 KiB, and whose `list` has so many items.
    fn register(&mut self, name: &str, items: usize, rest: &str) {
        let (p, list) =
            ("x".repeat(64 << 10), Vec::from_iter((0..items).map(|item| item.to_string())).join(","));
        let source = format!(
            "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec:\n  params:\n    p: {{type: string, \
             default: {p}}}\n    list: {{type: list, default: '{list}'}}\n{rest}"
        );
        let plan = Box::new(baton_plan::check(&source).unwrap().plan);
        self.apply(Command::RegisterPlan { request: Request::new(name, "ana"), plan, source }).unwrap();
    }

    fn start(&mut self, items: usize, rest: &str) -> Reply {
        self.register("large", items, rest);
        self.apply(Command::StartRun {
            request: Request::new("start", "ana"),
            plan: "large".into(),
            version: None,
            params: BTreeMap::new(),
            mode: Mode::Graceful,
            drill: false,
            queue: false,
            salt: Default::default(),
            not_before_wall_ms: Default::default(),
            disturbances: Default::default(),
        })
    }

    /// Lets the attempts that are under way succeed.
    fn report(&mut self, ending: impl Fn(&str) -> AttemptResult) {
        for effect in self.state.effects_for("east", |_, _| false) {
            let key = effect.key().clone();
            let ending = AttemptResult { outcome: Some(Outcome::Succeeded), ..ending(&key.step) };
            self.apply(Command::Report { instance: agent(), key, ending }).unwrap();
        }
    }

    fn run(&self) -> &Run {
        assert!(self.state == self.anew, "the size of a run depends on what a member remembers");
        &self.state.runs["large-1"]
    }

    #[track_caller]
    fn assert_failed(&self, index: usize, why: &str) {
        let step = &self.run().steps[index];
        let reason = step.reason_text().unwrap_or_default();
        assert!(step.status == Status::Failed && reason.contains(why), "{:?}: {reason:.300}", step.status);
    }
}

fn agent() -> AgentInstance {
    AgentInstance { agent: "east".into(), incarnation: "1".into() }
}

fn output(length: usize) -> AttemptResult {
    AttemptResult { outputs: [("k".into(), "y".repeat(length))].into(), ..AttemptResult::default() }
}

const EACH: &str = "forEach: {items: '${params.list}'}";
const WORK: &str = "region: east, idempotent: true, command: [a]";

fn approval(repeats: usize, more: &str) -> String {
    format!(
        "  steps:\n    - {{name: a, approval: {{message: '{}'}}, {more}}}\n",
        "${params.p}".repeat(repeats)
    )
}

#[test]
fn a_run_that_is_known_to_be_too_large_is_refused() {
    let noop = "  steps:\n    - {name: a, noop: {}}\n";
    for (items, rest, why) in [
        (1, approval(257, ""), "step `a`: with the values of all references, its texts would come to 17 MiB"),
        (1000, approval(2, EACH), "step `a`: the texts of the run would come to more than 64 MiB"),
        (1, format!("  locks: ['${{params.p}}']\n{noop}"), "64 KiB, and 1 KiB is the most"),
        (
            1,
            format!("    q: {{type: string, default: '{}'}}\n{noop}", "${params.p}".repeat(5000)),
            "at most 64 KiB",
        ),
    ] {
        let mut cluster = Cluster::new(SIZE_LIMITS);
        let refusal = cluster.start(items, &rest).unwrap_err().to_string();
        assert!(refusal.contains(why) && cluster.state.runs.is_empty(), "{refusal}");
    }
}

#[test]
fn a_step_fails_if_outputs_make_it_too_large() {
    let text = "${steps.a.outputs.k}".repeat(2000);
    for (keys, why) in [
        (format!("approval: {{message: '{text}'}}"), "16 MiB is the most"),
        (format!("region: east, idempotent: true, command: [echo, '{text}']"), "16 MiB is the most"),
        (format!("{WORK}, locks: ['${{steps.a.outputs.k}}']"), "1 KiB is the most"),
    ] {
        let mut cluster = Cluster::new(SIZE_LIMITS);
        cluster
            .start(
                1,
                &format!("  steps:\n    - {{name: a, {WORK}}}\n    - {{name: b, needs: [a], {keys}}}\n"),
            )
            .unwrap();
        cluster.report(|_| output(16_000));
        cluster.assert_failed(1, why);
    }
}

#[test]
fn steps_fail_once_their_run_is_full() {
    let mut cluster = Cluster::new(SIZE_LIMITS);
    let ask = format!("needs: [a], {EACH}, approval: {{message: '{}'}}", "${steps.a.outputs.k}".repeat(100));
    cluster
        .start(
            30,
            &format!("  steps:\n    - {{name: a, {WORK}}}\n    - {{name: b, onFailure: continue, {ask}}}\n"),
        )
        .unwrap();
    cluster.report(|_| output(16_000));
    assert_eq!(cluster.run().steps_in(Status::AwaitingApproval).count(), 20);
    cluster.assert_failed(31, "more than 64 MiB");
}

#[test]
fn child_plans_count_with_their_parameters_and_outputs() {
    let (noop, call) = ("  steps:\n    - {name: a, wait: 1h}\n", "plan: {name: child}");
    let mut cluster = Cluster::new(SIZE_LIMITS);
    cluster.register("child", 1, &format!("    q: {{type: string, default: '${{params.p}}'}}\n{noop}"));
    cluster
        .start(600, &format!("  steps:\n    - {{name: a, onFailure: continue, {EACH}, {call}}}\n"))
        .unwrap();
    cluster.assert_failed(600, "more than 64 MiB");

    let mut cluster = Cluster::new(SIZE_LIMITS);
    let outputs = format!("  outputs: {{k: '{}'}}\n", "${params.p}".repeat(300));
    cluster.register("child", 1, &format!("{outputs}  steps:\n    - {{name: a, noop: {{}}}}\n"));
    cluster.start(1, &format!("  steps:\n    - {{name: a, {call}}}\n")).unwrap();
    cluster.assert_failed(0, "the outputs of its plan would come to 19 MiB");
}

#[test]
fn the_outputs_of_a_fan_out_are_measured_before_they_are_joined() {
    let mut cluster = Cluster::new(SIZE_LIMITS);
    cluster.start(210, &format!("  steps:\n    - {{name: a, {EACH}, {WORK}}}\n")).unwrap();
    let own_keys = |step: &str| (0..64).map(|key| (format!("{step}{key}"), "\"".to_owned())).collect();
    cluster.report(|step| AttemptResult { outputs: own_keys(step), ..AttemptResult::default() });
    cluster.assert_failed(0, &format!("come to {} bytes", 210 * 64 * (1 + 3 * 210 + 2)));
}

#[test]
fn printed_text_does_not_use_up_the_room_of_steps() {
    let mut cluster = Cluster::new(SIZE_LIMITS);
    cluster
        .start(
            70,
            &format!("  steps:\n    - {{name: a, {EACH}, {WORK}}}\n    - {{name: b, needs: [a], {WORK}}}\n"),
        )
        .unwrap();
    cluster.report(|_| AttemptResult { stdout: "y".repeat(1 << 20), ..AttemptResult::default() });
    let steps = &cluster.run().steps;
    assert_eq!(
        steps.iter().filter_map(|step| step.attempt()).filter(|one| !one.stdout.is_empty()).count(),
        32
    );
    assert_eq!(steps[1].status, Status::Running);
}

#[test]
fn older_versions_fail_only_what_no_snapshot_could_hold() {
    let mut cluster = Cluster::new(SIZE_LIMITS - 1);
    cluster.start(1, &approval(600, "")).unwrap();
    assert_eq!(cluster.run().steps[0].status, Status::AwaitingApproval);
    for version in 1..SIZE_LIMITS {
        let mut cluster = Cluster::new(version);
        cluster.start(1, &approval(5000, "")).unwrap();
        cluster.assert_failed(0, "313 MiB, and 192 MiB is the most");
    }
}

#[test]
fn an_agent_gets_large_assignments_a_few_at_a_time() {
    let mut cluster = Cluster::new(SIZE_LIMITS);
    cluster.start(100, &format!("  steps:\n    - {{name: a, {EACH}, {WORK}}}\n")).unwrap();
    let mut dispatcher = Dispatcher::new(SIZE_LIMITS);
    let mut counts = Vec::new();
    while counts.is_empty() || dispatcher.is_full() {
        counts.push(dispatcher.next_effects(&cluster.state, &agent()).unwrap().len());
    }
    assert_eq!(counts, [16, 16, 16, 16, 16, 16, 4]);
}
