//! Failovers that automatically turn the old region off once it is silent. One plan for each region that can be lost.

use super::{WorkloadContext, plan};

const MOVES: [(&str, &str); 3] = [("east", "west"), ("west", "north"), ("north", "east")];

/// The old side is stopped by its own agent, or turned off; only then is the new one promoted.
pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let command = |what: &str, class: &str, busy_ms, region: &str| {
        let more: &[&str] = if region.is_empty() { &[] } else { &["--subject", region] };
        world.command(what, class, busy_ms, more)
    };
    let probed = |name: &str, needs: &str, region: &str, busy_ms| {
        let (late, probe) = (command("late", "P", busy_ms, ""), command("probe", "P", 0, ""));
        format!(
            "{{name: {name}, needs: [{needs}], region: {region}, idempotent: false, command: {late}, \
             probe: {{command: {probe}, timeout: 5s}}}}"
        )
    };
    let moves = MOVES.iter().map(|(from, to)| {
        let (off, is_off) = (command("turn-off", "I", 0, from), command("is-off", "I", 0, from));
        let steps = [
            probed("drain", "", from, 500),
            probed("stop", "drain", from, 700),
            format!(
                "{{name: turn-off, region: {to}, isolates: {from}, modes: [ungraceful], idempotent: true, timeout: 12s, \
                 command: {off}, probe: {{command: {is_off}, timeout: 2s}}}}"
            ),
            probed("promote", "stop, turn-off", to, 300),
        ];
        let spec = "  onFailure: pause\n  regionLoss: {after: 2s, agree: 2}\n";
        plan(&format!("isolation-{from}"), spec, &steps)
    });
    moves.collect()
}
