//! Arbitrary outputs of `status`, from the sides of two managed services in turn: the pilot decides, and the engine keeps its laws.
#![no_main]

use std::sync::LazyLock;

use baton_engine::command::{AgentInstance, Join, Request};
use baton_engine::managed::{Status, Topology};
use baton_engine::{Batch, Command, Stamp, State, invariants};
use libfuzzer_sys::fuzz_target;

const REGIONS: [&str; 2] = ["east", "west"];
const SERVICES: [(&str, &str); 2] = [
    ("db", "with: {port: 1}, commands: {status: a, start: b, stop: c, promote: d, follow: e}"),
    ("web", "commands: {status: a, drain: b, admit: c}"),
];

static REGISTERED: LazyLock<State> = LazyLock::new(|| {
    let mut state = State::new(baton_plan::stored::NEWEST);
    let commands =
        [Command::BeginTerm { node: 1 }].into_iter().chain(REGIONS.map(join)).chain(SERVICES.map(register));
    commands.for_each(|command| assert!(apply(&mut state, command)));
    state
});

fuzz_target!(|text: &str| {
    let mut state = REGISTERED.clone();
    for (answer, region) in text.split("\n\n").zip(REGIONS.into_iter().cycle()) {
        let outputs = answer.lines().filter_map(|line| line.split_once('='));
        let outputs = outputs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        for (name, answer) in [
            ("db", Status::parse(&outputs, Topology::Replicated)),
            ("web", Status::parse(&outputs, Topology::ActiveActive)),
        ] {
            let asked = next_stamp(&state);
            apply(
                &mut state,
                Command::RecordStatus { service: name.into(), region: region.into(), asked, answer },
            );
            let orders = baton_pilot::decide(&state, name, asked).expect("a service").orders;
            let generation = state.service(name).expect("a service").1.generation;
            apply(
                &mut state,
                Command::Steer { service: name.into(), generation, orders, salt: String::new() },
            );
        }
        invariants::check(&state).unwrap_or_else(|violation| panic!("{violation}"));
    }
});

fn next_stamp(state: &State) -> Stamp {
    Stamp { time_ms: state.stamp.time_ms + 500, wall_ms: state.stamp.wall_ms + 500 }
}

/// False if the command is refused.
fn apply(state: &mut State, command: Command) -> bool {
    let batch = Batch { stamp: next_stamp(state), term: 1, commands: vec![command] };
    state.apply(batch.stamp.time_ms, &batch)[0].is_ok()
}

fn join(region: &str) -> Command {
    Command::JoinAgent(Join {
        instance: AgentInstance { agent: region.into(), incarnation: "1".into() },
        region: region.into(),
        host: region.into(),
        boot: "b".into(),
        slots: 4,
        labels: Default::default(),
    })
}

fn register((name, keys): (&str, &str)) -> Command {
    let sides = "[{region: east, agent: east, host: 10.0.0.1}, {region: west, agent: west, host: 10.0.0.2}]";
    let source = format!(
        "{{apiVersion: baton/v1, kind: Service, metadata: {{name: {name}}}, spec: {{sides: {sides}, failover: automatic, {keys}}}}}"
    );
    let automation = baton_plan::check_automation(&source, baton_plan::builtin()).expect("a service").into();
    Command::RegisterAutomation { request: Request::new(name, "ana"), automation, source }
}
