//! Chooses the script to play: that of a seed, adapted to real processes, or one from a file.

use baton_plan::stored::{FIRST, NEWEST};
use baton_sim::script::{At, Entry, Op, ScriptAction, Trigger, Who};
use baton_sim::{Script, generate_in};

/// The script that the command line asks for; `None` if it asks for many. May draw only the script's own random
/// numbers.
pub(crate) fn from_arguments(arguments: impl Iterator<Item = String>) -> Option<Script> {
    let arguments: Vec<String> = arguments.collect();
    let after = |name: &str| {
        let pairs = arguments.iter().zip(arguments.iter().skip(1));
        let joined = arguments.iter().find_map(|one| one.strip_prefix(name)?.strip_prefix('='));
        joined.or_else(|| pairs.clone().find(|(one, _)| *one == name).map(|(_, value)| value.as_str()))
    };
    if let Some(seed) = after("--seed") {
        return Some(from_seed(seed.parse().ok()?));
    }
    std::fs::read_to_string(after("--script")?).ok()?.parse().ok()
}

/// The script of a seed, adapted to real processes.
pub(crate) fn from_seed(seed: u64) -> Script {
    // Real coordinators begin in the first version, and their first leader raises it with a command.
    let mut script = generate_in(NEWEST, seed);
    script.world.cluster_version = FIRST;
    script.entries.retain(|entry| !is_unsupported(&entry.act));
    for Entry { at, .. } in &mut script.entries {
        if let At::Nth(trigger, _) = at {
            *trigger = nearest_observable(*trigger);
        }
    }
    script
}

/// Whether this cannot be done here: the wall clock is the simulation's, the disks of coordinators are their own, and these
/// clients neither ask probes nor send alerts.
fn is_unsupported(act: &ScriptAction) -> bool {
    let affects_all_disks =
        matches!(act, ScriptAction::CopyDisk { who: Who::All } | ScriptAction::PutBack { who: Who::All, .. });
    let needs_other_client = matches!(
        act,
        ScriptAction::Alert { .. } | ScriptAction::Operator(Op::Ask { .. } | Op::Automate { .. })
    );
    affects_all_disks || needs_other_client || matches!(act, ScriptAction::WallJump { .. })
}

/// Points inside real processes cannot be observed. Each is replaced by the nearest one that can.
fn nearest_observable(trigger: Trigger) -> Trigger {
    match trigger {
        Trigger::Proposed | Trigger::Assigned => Trigger::Granted,
        Trigger::Reported => Trigger::Finished,
        other => other,
    }
}
