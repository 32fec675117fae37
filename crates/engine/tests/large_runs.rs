//! Runs of thousands of steps: a command about one of them looks at a few, and what comes of it is what would come of
//! looking at all.

use std::collections::{BTreeMap, BTreeSet};

use baton_engine::command::{AgentInstance, AttemptResult, Join, Mode, Request};
use baton_engine::step::Outcome;
use baton_engine::{Batch, Command, Effect, Stamp, State};

const REGIONS: [&str; 3] = ["east", "west", "north"];

/// The comparison takes quadratic time, so only `scripts/soak` uses many steps.
fn step_count() -> usize {
    crate::scaled(80, 400)
}

/// A state, and one beside it that looks at everything each time.
#[derive(Default)]
struct Two {
    state: State,
    anew: State,
    index: u64,
    /// What every step leaves behind.
    outputs: BTreeMap<String, String>,
    /// How many steps were to be looked at, in all.
    looked_at: usize,
    /// The most checks that have found a step of the first run blocked.
    futile_checks: usize,
}

impl Two {
    /// Two clusters of this version.
    fn in_version(version: u32) -> Two {
        Two { state: State::new(version), anew: State::new(version), ..Two::default() }
    }

    fn apply(&mut self, command: Command) {
        self.index += 1;
        let stamp = Stamp { time_ms: self.index, wall_ms: 0 };
        let batch = Batch { stamp, term: 1, commands: vec![command] };
        self.anew.rebuild_indexes();
        let replies = self.state.apply(self.index, &batch);
        assert!(replies.iter().all(Result::is_ok), "{replies:?}");
        assert_eq!(self.anew.apply(self.index, &batch), replies);
    }

    /// A cluster with an agent of so many slots in each region, and a run of this plan.
    fn starting(spec: &str, slots: u32) -> Two {
        Two::default().start(spec, slots)
    }

    fn start(mut self, spec: &str, slots: u32) -> Two {
        self.apply(Command::BeginTerm { node: 1 });
        for region in REGIONS {
            let (instance, host, boot) = (instance(region), "h".into(), "b".into());
            let (region, labels) = (region.into(), BTreeMap::new());
            self.apply(Command::JoinAgent(Join { instance, region, host, boot, slots, labels }));
        }
        let plan = Box::new(baton_plan::check(spec).expect("a plan").plan);
        self.apply(Command::RegisterPlan { request: Request::new("1", "ana"), plan, source: spec.into() });
        self.start_run("2");
        self
    }

    fn start_run(&mut self, request: &str) {
        self.apply(Command::StartRun {
            request: Request::new(request, "ana"),
            plan: "large".into(),
            version: None,
            params: BTreeMap::new(),
            mode: Mode::Graceful,
            drill: false,
            queue: false,
            salt: Default::default(),
            not_before_wall_ms: Default::default(),
            disturbances: Default::default(),
        });
    }

    /// Lets every step succeed, except `last`. The most steps that were to be looked at in between.
    fn carry_out(&mut self) -> usize {
        let (mut most, mut told) = (0, BTreeSet::new());
        loop {
            let effects = |region: &&'static str| {
                let effects = self.state.effects_for(region, |token, _| told.contains(&token));
                effects.into_iter().map(|effect| (*region, effect)).collect::<Vec<_>>()
            };
            let effects: Vec<_> = REGIONS.iter().flat_map(effects).collect();
            if effects.is_empty() {
                assert_eq!(self.state, self.anew);
                return most;
            }
            for (region, effect) in effects {
                let Effect::Assign(assigned) = effect else { panic!("nothing is stopped") };
                told.insert(assigned.key.token);
                let fails = assigned.key.step == "last";
                let outcome = Some(if fails { Outcome::Failed } else { Outcome::Succeeded });
                let outputs = self.outputs.clone();
                let ending = AttemptResult { outcome, outputs, ..AttemptResult::default() };
                self.apply(Command::Report { instance: instance(region), key: assigned.key, ending });
                let run = &self.state.runs["large-1"];
                let count = run.dirty_steps.count(&run.open, &run.runnable);
                (most, self.looked_at) = (most.max(count), self.looked_at + count);
                self.futile_checks = self.futile_checks.max(run.dirty_steps.futile_checks());
            }
        }
    }
}

fn instance(agent: &str) -> AgentInstance {
    AgentInstance { agent: agent.into(), incarnation: "1".into() }
}

fn plan(limits: &str, action: &str) -> String {
    let mut text = format!(
        "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: large, owner: me, description: Many steps.}}\n\
         spec:\n  onFailure: pause\n{limits}  steps:\n"
    );
    for step in 0..step_count() {
        let region = REGIONS[step % REGIONS.len()];
        text += &format!("    - {{name: s{step}, region: {region}, idempotent: true, {action}}}\n");
    }
    text
}

#[test]
fn steps_under_way_are_left_alone() {
    let mut two = Two::starting(&plan("", "noop: {}"), 4);
    assert_eq!(two.state.runs["large-1"].open.len(), step_count());
    assert!(two.carry_out() <= 3);
    assert_eq!(two.state.runs["large-1"].status.word(), "succeeded");
}

#[test]
fn steps_that_wait_for_a_slot_are_passed_over_until_there_is_one() {
    let mut two = Two::starting(&plan("", "command: [\"true\"]"), 4);
    assert_eq!(two.state.runs["large-1"].runnable.len(), step_count() - 12);
    assert!(two.carry_out() <= 6);
    assert_eq!(two.state.runs["large-1"].status.word(), "succeeded");
}

#[test]
fn a_run_that_shares_slots_with_another_does_not_check_all_of_its_steps_at_each_turn() {
    let mut two = Two::starting(&plan("", "command: [\"true\"]"), 4);
    two.start_run("3");
    two.carry_out();
    assert!(two.state.runs.values().all(|run| run.status.word() == "succeeded"));
    assert!((1..=2 * step_count()).contains(&two.futile_checks), "{}", two.futile_checks);
}

#[test]
fn steps_that_wait_for_the_plans_limit_are_passed_over_until_there_is_room() {
    let mut two = Two::starting(&plan("  limits: {parallel: 5}\n", "command: [\"true\"]"), 4);
    assert_eq!(two.state.runs["large-1"].open.len(), 5);
    assert!(two.carry_out() <= 6);
    assert_eq!(two.state.runs["large-1"].status.word(), "succeeded");
}

/// Plans in which very many steps wait for something, each with the cluster versions in which a command looks at a few.
fn crowds() -> Vec<(&'static str, String, Vec<u32>)> {
    let items: Vec<_> = (0..step_count()).map(|item| item.to_string()).collect();
    let items = items.join(", ");
    let spec = |keys: &str, step: &str| {
        format!(
            "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: large, owner: me}}\nspec:\n{keys}  steps:\n    - {step}\n"
        )
    };
    let item = "region: east, idempotent: true, command: ['true']";
    let each = format!("forEach: {{items: [{items}]");
    let draws = plan("  resources: {io: 5}\n", "draws: {io: 1}, command: [\"true\"]");
    let limited = spec("", &format!("{{name: all, {item}, {each}, parallel: 3}}}}"));
    let pauses = plan("", "command: [\"true\"], deadline: 1h, retry: {attempts: 2, backoff: 1m}");
    vec![
        ("a fan-out", spec("", &format!("{{name: all, {item}, {each}}}}}")), vec![1, 2, 3, 4]),
        ("a limited fan-out", limited, vec![1, 2, 3, 4]),
        ("a resource", draws, vec![3, 4]),
        ("a lock", plan("", "locks: [zone], noop: {}"), vec![3, 4]),
        ("a pause", pauses, vec![1, 2, 3, 4]),
    ]
}

#[test]
fn a_command_visits_few_of_many_waiting_steps() {
    for (what, spec, versions) in crowds() {
        for version in versions {
            let mut two = Two::in_version(version).start(&spec, 4);
            let most = two.carry_out();
            assert!(most <= 12, "{what}, version {version}: {most} steps");
            let run = &two.state.runs["large-1"];
            assert_eq!(run.status.word(), "succeeded", "{what}, version {version}: {:?}", run.reason);
        }
    }
}

#[test]
fn an_undo_visits_few_of_many_steps_per_command() {
    let undo = "command: [\"true\"], undo: {idempotent: true, command: [back]}";
    let mut spec = plan("", undo).replace("onFailure: pause", "onFailure: undo");
    let needs: Vec<_> = (0..step_count()).map(|step| format!("s{step}")).collect();
    spec += &format!(
        "    - {{name: last, needs: [{}], region: east, idempotent: true, command: [\"false\"]}}\n",
        needs.join(", ")
    );
    for version in 1..=4 {
        let mut two = Two::in_version(version).start(&spec, 4);
        let most = two.carry_out();
        let run = &two.state.runs["large-1"];
        assert_eq!(run.status.word(), "undone", "version {version}: {:?}", run.reason);
        // All of them are looked at once, when the undo begins.
        assert!(most <= step_count() + 2, "version {version}: {most} steps");
        assert!(two.looked_at <= 12 * step_count(), "version {version}: {} steps in all", two.looked_at);
    }
}

#[test]
fn the_total_output_of_a_fan_out_is_bounded() {
    let spec = |items: usize| {
        let items: Vec<_> = (0..items).map(|item| item.to_string()).collect();
        let each = format!("forEach: {{items: [{}]}}", items.join(", "));
        let steps =
            format!("    - {{name: each, region: east, idempotent: true, command: [\"true\"], {each}}}\n");
        format!(
            "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: large, owner: me}}\nspec:\n  onFailure: pause\n  steps:\n{steps}"
        )
    };
    for (items, status) in [(8, "succeeded"), (9, "failed")] {
        let mut two = Two::starting(&spec(items), 16);
        two.apply(Command::RaiseVersion { to: 2 });
        two.outputs = BTreeMap::from([("report".to_owned(), "x".repeat((1 << 20) - 16))]);
        two.carry_out();
        let fan_out = &two.state.runs["large-1"].steps[0];
        assert_eq!(fan_out.status.word(), status, "{:?}", fan_out.reason);
    }
}
