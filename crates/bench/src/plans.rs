//! The plans that are measured.

/// The number of steps in a chain, and in a wide plan.
pub(crate) const STEPS: usize = 10;

/// Steps run in these regions in turn. A step without a region would need no agent.
pub(crate) const REGIONS: [&str; 3] = ["east", "west", "north"];

/// A kind of plan.
#[derive(Clone, Copy)]
pub(crate) struct Kind {
    pub(crate) name: &'static str,
    pub(crate) idempotent: bool,
    action: &'static str,
    /// No step waits for another.
    pub(crate) wide: bool,
}

impl Kind {
    pub(crate) fn starts_processes(&self) -> bool {
        self.action != NOOP
    }

    /// The name of the row for the rate of steps with this many concurrent runs.
    pub(crate) fn rate_label(&self, runs: usize) -> String {
        format!("steps, {}, {}", self.name, crate::report::format_count(runs, "run"))
    }
}

const NOOP: &str = "noop: {}";
const PROCESS: &str = "command: [\"true\"]";

pub(crate) const KINDS: [Kind; 4] = [
    Kind { name: "idempotent noop, chain", idempotent: true, action: NOOP, wide: false },
    Kind { name: "not idempotent noop, chain", idempotent: false, action: NOOP, wide: false },
    Kind { name: "idempotent noop, wide", idempotent: true, action: NOOP, wide: true },
    Kind { name: "not idempotent process, chain", idempotent: false, action: PROCESS, wide: false },
];

/// A plan with this many steps.
pub(crate) fn plan(name: &str, steps: usize, kind: &Kind) -> String {
    plan_in(name, steps, kind, &REGIONS)
}

fn plan_in(name: &str, steps: usize, kind: &Kind, regions: &[&str]) -> String {
    let mut text = header(name);
    for step in 0..steps {
        let needs = if step == 0 || kind.wide { String::new() } else { format!(", needs: [s{}]", step - 1) };
        let region = regions[step % regions.len()];
        text.push_str(&format!(
            "    - {{name: s{step}, region: {region}, idempotent: {}, {}{needs}}}\n",
            kind.idempotent, kind.action
        ));
    }
    text
}

/// The beginning of a plan, up to its steps.
pub(crate) fn header(name: &str) -> String {
    format!(
        "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}, owner: bench, description: A load.}}\n\
         spec:\n  onFailure: pause\n  steps:\n"
    )
}

/// A chain of idempotent no-ops.
pub(crate) fn long_chain(name: &str, steps: usize) -> String {
    plan(name, steps, &KINDS[0])
}

/// A chain of idempotent no-ops, in these regions in turn.
pub(crate) fn chain_in(name: &str, steps: usize, regions: &[&str]) -> String {
    plan_in(name, steps, &KINDS[0], regions)
}

/// Idempotent no-ops that all run in parallel.
pub(crate) fn wide(name: &str, steps: usize) -> String {
    plan(name, steps, &KINDS[2])
}
