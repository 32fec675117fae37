//! The law `harmless`: Baton does not isolate a region by itself if people have only restarted its agents.

use crate::script::ScriptAction;
use crate::world::World;

/// Checks the law when a run isolates a region.
pub(crate) fn check(world: &mut World, run: &str) {
    let is_harmless =
        |act: &ScriptAction| matches!(act, ScriptAction::Operator(_) | ScriptAction::StopAgent { .. });
    let only_restarts = world.script.entries.iter().all(|entry| is_harmless(&entry.act));
    let state = &world.applied_log.state;
    let by_itself = state.runs.get(run).is_some_and(|run| {
        if state.rules().guards_steps() { run.guard.confirmed_at().is_none() } else { run.unattended }
    });
    if only_restarts && by_itself {
        let what = format!("{run} isolates a region in which only agents were restarted");
        world.record_violation("harmless", what);
    }
}
