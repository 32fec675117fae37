//! The law of readiness, for generated plans and clusters. If the check says yes and every action works, the run with that region
//! lost succeeds in the time of the forecast, and asks only what its plan asks. If the check says no, it does not.
//!
//! The run takes place in the whole state, and shares no code with the simulation.

use std::collections::BTreeMap;

use baton_engine::command::{
    AgentChange, AttemptResult, Choice, ContactUpdate, Decision, SilentCoordinators,
};
use baton_engine::effect::Effect;
use baton_engine::readiness::Scenario;
use baton_engine::run::Status as RunStatus;
use baton_engine::step::{Outcome, ProbeAnswer, Status};
use baton_engine::{Command, scope};
use baton_plan::plan::Action;
use baton_plan::stored::NEWEST;
use fastrand::Rng;

use super::Cluster;

const CASES: u64 = 300;
/// How long every action and every person takes. It is also the estimate of every step.
const ROUND_MS: u64 = 5000;
const MAX_ROUNDS: u32 = 200;

fn pick<'a>(random: &mut Rng, choices: &[&'a str]) -> &'a str {
    choices[random.usize(..choices.len())]
}

fn generate_plan(random: &mut Rng) -> String {
    let isolates = random.u8(..3) > 0;
    let mut steps = Vec::new();
    if isolates {
        steps.push(
            "region: west, isolates: east, idempotent: true, command: [a], probe: {command: [a]}".to_owned(),
        );
    }
    for _ in 0..random.usize(1..5) {
        let work = match random.u8(..10) {
            0 => "approval: {message: go}".to_owned(),
            1 => format!(
                "gate: '{}'",
                pick(random, &["params.to == \"west\"", "params.to == \"west\"", "params.to == \"east\""])
            ),
            _ => {
                let place = pick(random, &["west", "west", "west", "west", "west", "east", "east", "south"]);
                let more = pick(
                    random,
                    &[
                        "",
                        "",
                        "",
                        "optional: true,",
                        "elsewhere: false,",
                        "elsewhere: true,",
                        "locks: [db],",
                        "draws: {io: 2},",
                        "agent: west-2,",
                    ],
                );
                let service = if place == "west" { pick(random, &["", "", "activates: shop,"]) } else { "" };
                format!("region: {place}, {more} {service} idempotent: true, command: [a]")
            }
        };
        steps.push(work);
    }
    let step = |(number, work): (usize, &String)| {
        let needs = if number > 0 && random.u8(..4) > 0 { format!("s{}", number - 1) } else { String::new() };
        // Otherwise it would be a race whether the isolation comes first.
        let needs = if isolates && work.contains("activates") { "s0".to_owned() } else { needs };
        format!("{{name: s{number}, needs: [{needs}], estimate: 5s, {work}}}")
    };
    let steps = Vec::from_iter(steps.iter().enumerate().map(step)).join(", ");
    let loss = if isolates || random.bool() { "regionLoss: {after: 20s}," } else { "" };
    let lock = pick(random, &["", "", "locks: [zone],"]);
    format!(
        " {{ready: {{ifLost: east}}, params: {{to: {{type: region, default: west}}}}, resources: {{io: 4}}, {loss} {lock} steps: [{steps}]}}"
    )
}

/// A cluster with the plan, and whether a trigger starts it.
fn generate_cluster(seed: u64) -> (Cluster, String, bool) {
    let (mut random, mut cluster) = (Rng::with_seed(seed), Cluster::new(NEWEST));
    cluster.register_service("regions: [east, west], active: [east], limits: {atMost: 1}");
    let spec = generate_plan(&mut random);
    cluster.register("shop", &spec);
    let (request, reason) = (cluster.request(), "why".to_owned());
    match random.u8(..10) {
        0 => {
            cluster.apply(Command::SetCapacity { request, resource: "io".into(), capacity: Some(1), reason })
        }
        1 => cluster.apply(Command::ChangeAgent {
            request,
            agent: "west-2".into(),
            change: AgentChange::Drain,
            reason,
        }),
        2 => {
            cluster
                .register("other", " {locks: [db, zone], steps: [{name: a, manual: wait, timeout: 100h}]}");
            cluster.start("other").unwrap();
        }
        3 => cluster.voters[0].region = "north".into(),
        _ => {}
    }
    let is_triggered = random.u8(..3) == 0;
    if is_triggered {
        cluster.register_trigger("run");
    }
    (cluster, spec, is_triggered)
}

impl Cluster {
    fn lose_east(&mut self) {
        self.apply(Command::ExpireAgent {
            instance: self.state.agents.by_name["east-1"].join.instance.clone(),
        });
        let update = ContactUpdate {
            unanswered_ms: BTreeMap::from([("west".into(), 0), ("north".into(), 0)]),
            coordinators: SilentCoordinators {
                stopped: 0,
                vanished: u32::from(self.voters[0].region == "east"),
            },
            ..ContactUpdate::default()
        };
        self.apply(Command::ObserveRegions { seen: BTreeMap::from([("east".into(), update)]) });
    }

    /// What agents and the leader do at once. Returns what they report after a round.
    fn work(&mut self) -> Vec<Command> {
        loop {
            let mut at_once = Vec::from_iter(self.state.evaluations().into_iter().map(|one| {
                let result = one.expression.evaluate(&one.facts);
                Command::Evaluate { run: one.run, step: one.step, subject: one.subject, result }
            }));
            let mut later = Vec::new();
            for (name, agent) in &self.state.agents.by_name {
                for effect in self.state.effects_for(name, |_, _| false) {
                    let (Effect::Assign(one), instance) = (effect, agent.join.instance.clone()) else {
                        continue;
                    };
                    if one.probe {
                        let (answer, reason) = (ProbeAnswer::Happened, String::new());
                        at_once.push(Command::AnswerProbe { instance, key: one.key, answer, reason });
                    } else {
                        let ending =
                            AttemptResult { outcome: Some(Outcome::Succeeded), ..AttemptResult::default() };
                        later.push(Command::Report { instance, key: one.key, ending });
                    }
                }
            }
            if at_once.is_empty() {
                return later;
            }
            at_once.into_iter().for_each(|command| self.apply(command));
        }
    }

    /// The recovery time, if the run succeeds and people only give the approvals of its plan.
    fn recover(&mut self, is_triggered: bool) -> Option<u64> {
        self.lose_east();
        if !is_triggered {
            self.start("shop").ok()?;
        }
        for _ in 0..MAX_ROUNDS {
            let mut due = self.work();
            if let Some(run) = self.state.runs.get("shop-1") {
                if run.status.has_ended() {
                    return (run.status == RunStatus::Succeeded)
                        .then(|| run.recovery(&self.state.plans, self.time_ms).elapsed_ms);
                }
                let asking: Vec<_> = (0..run.steps.len())
                    .filter(|index| run.steps[*index].status == Status::AwaitingApproval)
                    .collect();
                let is_planned = |index: &usize| {
                    matches!(scope::work(run, &self.state.plans, *index).action, Action::Approval(_))
                };
                if !asking.iter().all(is_planned) || asking.is_empty() && run.needs_operator() {
                    return None;
                }
                for index in asking {
                    let decision = Decision::Step { step: format!("s{index}"), choice: Choice::Approve };
                    let request = baton_engine::command::Request::new(&format!("approve-{index}"), "ben");
                    due.push(Command::Decide {
                        request,
                        run: run.id.clone(),
                        decision,
                        reason: "go".into(),
                        question: None,
                    });
                }
            }
            self.time_ms += ROUND_MS;
            due.into_iter().chain([Command::Tick]).for_each(|command| self.apply(command));
        }
        None
    }
}

#[test]
fn the_run_goes_as_the_check_says() {
    let (mut yes, mut no) = (0, 0);
    for seed in 0..CASES {
        let (mut cluster, spec, is_triggered) = generate_cluster(seed);
        let result = cluster.check(&Scenario::regular("shop"));
        let took_ms = cluster.recover(is_triggered);
        let case = format!("seed {seed}: {spec}\ntook {took_ms:?}\n{result:#?}");
        assert_eq!(result.ready, Some(took_ms.is_some()), "{case}");
        if let Some((took_ms, takes)) = took_ms.zip(result.takes) {
            // The forecast scatters around the estimates.
            assert!(took_ms.abs_diff(takes.p50_ms) <= took_ms / 4 + 100, "{case}");
        }
        *if took_ms.is_some() { &mut yes } else { &mut no } += 1;
    }
    assert!(yes > CASES / 5 && no > CASES / 5, "{yes} plans were ready, and {no} were not");
}
