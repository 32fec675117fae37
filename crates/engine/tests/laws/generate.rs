//! Generates a plan, and what happens while it runs.

use baton_engine::command::{Decision, Mode};
use fastrand::Rng;

/// A fence that may be out of reach, an isolation for that case, and the step that needs either.
const FAILOVER: &str = r#"
  - {name: fence, region: east, optional: true, idempotent: true, timeout: 5s, command: [fence]}
  - {name: power-off, region: west, when: '"east" in run.silent', isolates: east, idempotent: true, command: [off], probe: {command: [is-off]}}
  - {name: promote, region: west, needs: [fence, power-off, s0], idempotent: false, command: [promote], probe: {command: [did]}}"#;

#[derive(Debug)]
pub(crate) struct Case {
    /// Also decides how each attempt ends, and how each question is answered.
    pub(crate) seed: u64,
    pub(crate) spec: String,
    pub(crate) mode: Mode,
    /// The round in which east falls silent.
    pub(crate) silence: Option<u64>,
    /// East had one agent and no coordinator, so Baton asks before it isolates.
    pub(crate) is_east_small: bool,
    /// A person's decisions about the whole run, each with its round.
    pub(crate) decisions: Vec<(u64, Decision)>,
}

impl Case {
    pub(crate) fn new(seed: u64) -> Case {
        let rng = &mut Rng::with_seed(seed);
        let is_failover = rng.bool();
        let count = rng.usize(2..6);
        let mut spec =
            format!("onFailure: {}\nlocks: [shop-lock]\n", pick(rng, &["stop", "pause", "continue", "undo"]));
        spec += &format!("objectives: {{rto: {}s}}\n", rng.u32(1..8));
        spec += maybe(rng, 3, "clock: {stop: s0}\n");
        spec += maybe(rng, 4, "limits: {parallel: 2}\n");
        spec += "finally: [{name: tidy, region: north, idempotent: false, command: [tidy, '${run.status}', '${run.failed}']}]\nsteps:";
        for number in 0..count {
            spec += &format!("\n  - {}", step(rng, number));
        }
        if is_failover {
            spec += &format!("{FAILOVER}\nregionLoss: {{after: {}s, agree: 2}}", rng.u32(1..4));
        }
        let choices = [
            Decision::Cancel { undo: false },
            Decision::Cancel { undo: true },
            Decision::Escalate { step: None },
            Decision::Pause,
            Decision::Undo,
        ];
        let decision = (rng.u64(0..5), choices[rng.usize(..choices.len())].clone());
        Case {
            seed,
            spec,
            mode: if rng.bool() { Mode::Graceful } else { Mode::Ungraceful },
            silence: (is_failover && rng.u32(..4) > 0).then(|| rng.u64(0..2)),
            is_east_small: rng.u32(..3) == 0,
            decisions: Vec::from_iter((rng.u32(..3) == 0).then_some(decision)),
        }
    }
}

fn step(rng: &mut Rng, number: usize) -> String {
    let needs: Vec<_> = (0..number).filter(|_| rng.bool()).map(|need| format!("s{need}")).collect();
    let head = format!("name: s{number}, needs: [{}]", needs.join(", "));
    if rng.u32(..8) == 0 {
        return format!("{{{head}, approval: {{message: sure}}}}");
    }
    let class = [
        "idempotent: true, retry: {attempts: 2, backoff: 1s, jitter: 0}",
        "idempotent: false",
        "idempotent: false, probe: {command: [did]}",
    ];
    let extras = [
        pick(rng, &class),
        maybe(rng, 2, ", undo: {idempotent: true, command: [back]}"),
        maybe(rng, 6, ", optional: true"),
        maybe(rng, 8, ", modes: [graceful]"),
        maybe(rng, 8, r#", when: 'run["mode"] == "ungraceful"'"#),
    ];
    format!(
        "{{{head}, region: {}, command: [act], {}}}",
        pick(rng, &["west", "west", "north"]),
        extras.concat()
    )
}

/// The keys of an action, as a step, an undo or a variant has them.
pub(crate) fn work(seed: u64) -> String {
    let rng = &mut Rng::with_seed(seed);
    let actions = [
        "command: [./tool, up]",
        "command: 'psql -c select && ./tool'",
        "http: {method: POST, url: 'http://db.test/switch'}",
    ];
    let class = ["idempotent: true", "idempotent: false", "idempotent: false, probe: {command: [./did]}"];
    format!("{}, {}", pick(rng, &class), pick(rng, &actions))
}

fn pick<'a>(rng: &mut Rng, choices: &[&'a str]) -> &'a str {
    choices[rng.usize(..choices.len())]
}

fn maybe<'a>(rng: &mut Rng, one_in: u32, text: &'a str) -> &'a str {
    if rng.u32(..one_in) == 0 { text } else { "" }
}
