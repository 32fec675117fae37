//! Plays one script, or the scripts of many seeds.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::laws::Violation;
use crate::marks::Marks;
use crate::sabotage::Sabotage;
use crate::script::{Script, generate};
use crate::totals::Totals;
use crate::world::World;

/// The result of one script.
#[derive(Debug, Clone)]
pub struct ScheduleResult {
    /// The law that was broken, if one was.
    pub violation: Option<Violation>,
    /// The rows of the matrix that it produced.
    pub marks: Marks,
    /// Its totals.
    pub totals: Totals,
    /// The trace; empty unless it was asked for.
    pub trace: Vec<String>,
}

impl ScheduleResult {
    /// The result of a world that has stopped.
    pub(crate) fn from_world(world: &mut World) -> ScheduleResult {
        let (totals, trace) = (Totals { schedules: 1, ..world.totals.clone() }, world.take_trace());
        ScheduleResult { violation: world.violation.clone(), marks: world.marks.clone(), totals, trace }
    }
}

/// Plays a script to its end.
pub fn play(script: &Script, sabotage: Option<Sabotage>, traced: bool) -> ScheduleResult {
    let mut world = World::new(script.clone(), sabotage, traced, None);
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| world.play())) {
        let what = panic.downcast_ref::<String>().cloned();
        let what = what.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        let what = what.unwrap_or_else(|| "it panicked".into());
        world.violation = Some(Violation { law: "the engine's own", what, at_ms: world.now });
    }
    ScheduleResult::from_world(&mut world)
}

/// The result of many seeds.
#[derive(Debug, Clone, Default)]
pub struct Summary {
    /// The rows of the matrix that they produced.
    pub marks: Marks,
    /// Their totals.
    pub totals: Totals,
    /// The seeds that broke a law.
    pub violations: Vec<(u64, Violation)>,
}

/// Plays the scripts of these seeds, and stops when `max_violations` of them have broken a law.
pub fn play_range(seeds: Range<u64>, sabotage: Option<Sabotage>, max_violations: usize) -> Summary {
    let mut summary = Summary::default();
    for seed in seeds {
        let played = play(&generate(seed), sabotage, false);
        summary.marks.add(&played.marks);
        summary.totals.add(&played.totals);
        if let Some(violation) = played.violation {
            summary.violations.push((seed, violation));
            if summary.violations.len() >= max_violations {
                break;
            }
        }
    }
    summary
}
