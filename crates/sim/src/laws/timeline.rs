//! P8, INV8: the timeline's chain verifies, its events are never edited, and no step changes without an event.

use baton_engine::event::{Event, TimelineEntry};
use baton_engine::run::Run;
use baton_engine::step::{Status, StepState};

use super::{given_up, happened, no_doubt};
use crate::marks::Mark;
use crate::world::World;

/// The timeline and the step statuses of a run at the previous check.
#[derive(Default)]
pub(crate) struct RunCheckpoint {
    length: usize,
    last: Option<TimelineEntry>,
    statuses: Vec<Status>,
}

pub(super) fn check(world: &mut World, index: u64) {
    let state = &world.applied_log.state;
    let touched = state.runs.values().filter(|run| {
        let checkpoint = world.law_state.runs.get(&run.id);
        checkpoint.is_none_or(|checkpoint| checkpoint.length != run.timeline.len())
            || run.changed == index
            || run.steps.iter().any(|step| step.changed == index)
    });
    let touched: Vec<_> = touched.cloned().collect();
    for run in touched {
        let checkpoint = world.law_state.runs.remove(&run.id).unwrap_or_default();
        if let Err(broken) = check_new_entries(world, &run, &checkpoint) {
            world.record_violation("timeline", broken);
        }
        if let Err(broken) = check_statuses(world, &run, &checkpoint) {
            world.record_violation("happened", broken);
        }
        let escalated = |record: &TimelineEntry| matches!(record.event, Event::Escalated { .. });
        let is_due =
            |(before, step): (&Status, &StepState)| *before == Status::Skipped && step.status != *before;
        let new = &run.timeline[checkpoint.length..];
        if new.iter().any(escalated) && checkpoint.statuses.iter().zip(&run.steps).any(is_due) {
            world.hit(Mark::NewMode);
        }
        let doubts = new.iter().filter(|record| matches!(record.event, Event::StepInDoubt { .. }));
        world.totals.doubts += doubts.count() as u64;
        let (length, last) = (run.timeline.len(), run.timeline.last().cloned());
        let statuses = run.steps.iter().map(|step| step.status).collect();
        world.law_state.runs.insert(run.id.clone(), RunCheckpoint { length, last, statuses });
    }
}

fn check_new_entries(world: &World, run: &Run, checkpoint: &RunCheckpoint) -> Result<(), String> {
    let before = checkpoint.length.checked_sub(1).and_then(|last| run.timeline.get(last));
    if before != checkpoint.last.as_ref() {
        return Err(format!("{}: what stood in the timeline was changed", run.id));
    }
    let mut link = checkpoint.last.as_ref().map_or(0, |record| record.digest);
    for (position, record) in run.timeline.iter().enumerate().skip(checkpoint.length) {
        // Later cluster versions store no links.
        if record.digest != 0 {
            link = TimelineEntry::link(link, record.sequence, &record.at, &record.event);
        }
        if (record.digest != 0 && record.digest != link) || record.sequence != position as u64 + 1 {
            return Err(format!("{}: the timeline breaks at {}", run.id, record.sequence));
        }
        no_doubt::check(world, &record.event)?;
        given_up::check(world, run, record)?;
    }
    let silent = run.timeline.len() == checkpoint.length;
    let changed =
        checkpoint.statuses.iter().zip(&run.steps).position(|(before, step)| *before != step.status);
    match changed.filter(|_| silent) {
        Some(index) => Err(format!(
            "{}: step {index} went from {:?} to {:?} without a line",
            run.id, checkpoint.statuses[index], run.steps[index].status
        )),
        None => Ok(()),
    }
}

fn check_statuses(world: &World, run: &Run, checkpoint: &RunCheckpoint) -> Result<(), String> {
    let fresh = |index: &usize| checkpoint.statuses.get(*index) != Some(&run.steps[*index].status);
    (0..run.steps.len()).filter(fresh).try_for_each(|index| happened::check(world, run, index))
}
