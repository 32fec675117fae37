//! Steps that must not be repeated and have a probe. Each takes effect halfway through, so that a crash can come before
//! or after the effect.

use super::{WorkloadContext, plan};

/// A chain with a fork.
pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let step = |name: &str, needs: &str, region: &str, busy_ms: u64| {
        let (command, probe) =
            (world.command("late", "P", busy_ms, &[]), world.command("probe", "P", 0, &[]));
        format!(
            "{{name: {name}, needs: [{needs}], region: {region}, idempotent: false, command: {command}, \
             probe: {{command: {probe}, timeout: 10s}}}}"
        )
    };
    let steps = [
        step("prepare", "", "north", 200),
        step("promote", "prepare", "west", 400),
        step("demote", "prepare", "east", 300),
        step("announce", "promote, demote", "west", 100),
    ];
    vec![plan("probed", "  onFailure: pause\n", &steps)]
}
