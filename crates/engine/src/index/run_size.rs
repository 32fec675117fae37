//! The size of a run, kept up to date so that a command does not measure all of its steps.
//!
//! Derived: a function of the run alone, so a member that has just read the run from disk gets the same number.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;
use baton_plan::{since, size};

use crate::state::{Plans, Run, RunScope, StepState};

#[derive(Debug, Clone, Default)]
pub(crate) struct RunSize {
    bytes: usize,
    /// How many events, frames and planned steps are counted. These never change.
    events: usize,
    frames: usize,
    planned: usize,
    /// What each step held when it was counted.
    held: Vec<usize>,
    changed: BTreeSet<StepIndex>,
}

impl RunSize {
    /// Notes that a step may hold something else now.
    pub(crate) fn mark(&mut self, index: StepIndex) {
        if index < self.held.len() {
            self.changed.insert(index);
        }
    }

    /// The bytes of the run's timeline, its parameters, and what its steps hold. From [`since::SIZE_LIMITS`] on, also
    /// those of the steps' own texts, which are built whenever a step is checked, sent or shown.
    pub(crate) fn measure(&mut self, run: &Run, plans: &Plans, cluster_version: u32) -> usize {
        let events = run.timeline[self.events..].iter().map(|entry| size::of(&entry.event));
        let frames = run.frames[self.frames..].iter().map(|frame| size::of(&frame.params));
        self.bytes += events.chain(frames).sum::<usize>();
        (self.events, self.frames) = (run.timeline.len(), run.frames.len());
        let added = self.held.len()..run.steps.len();
        self.held.resize(run.steps.len(), 0);
        for index in std::mem::take(&mut self.changed).into_iter().chain(added) {
            let now = held_bytes(&run.steps[index]);
            self.bytes = self.bytes + now - std::mem::replace(&mut self.held[index], now);
        }
        if cluster_version >= since::SIZE_LIMITS {
            // A run from before the limits can have steps of any size.
            let planned = |index| RunScope { run, plans, index }.planned_size().min(size::MAX_RUN_BYTES);
            self.bytes += (self.planned..run.steps.len()).map(planned).sum::<usize>();
            self.planned = run.steps.len();
        }
        self.bytes
    }
}

fn held_bytes(state: &StepState) -> usize {
    let printed = state.attempts.iter().map(|attempt| attempt.stdout.len() + attempt.stderr.len());
    size::of(&(&state.reason, &*state.outputs, &*state.locks)) + printed.sum::<usize>()
}
