//! The size of a run, kept up to date so that a command does not measure all of its steps.
//!
//! Derived: a function of the run alone, so a member that has just read the run from disk gets the same number.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;

#[derive(Debug, Clone, Default)]
pub(crate) struct RunSize {
    pub(crate) bytes: usize,
    /// How many events, frames and planned steps are counted. These never change.
    pub(crate) events: usize,
    pub(crate) frames: usize,
    pub(crate) planned: usize,
    /// What each step held when it was counted.
    pub(crate) held: Vec<usize>,
    pub(crate) changed: BTreeSet<StepIndex>,
}

impl RunSize {
    /// Notes that a step may hold something else now.
    pub(crate) fn mark(&mut self, index: StepIndex) {
        if index < self.held.len() {
            self.changed.insert(index);
        }
    }
}
