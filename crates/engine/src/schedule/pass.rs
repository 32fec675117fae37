//! One pass over a run's steps: the open ones, the runnable ones and those to be undone, as they were when the pass began.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;

/// The steps that became one of these during a pass. The next pass checks them.
#[derive(Debug, Default)]
pub(crate) struct Pass {
    opened: BTreeSet<StepIndex>,
    closed: BTreeSet<StepIndex>,
    became_runnable: BTreeSet<StepIndex>,
    to_undo: BTreeSet<StepIndex>,
    /// Steps of this run take no slot yet, so that all waiting runs get their turn: see `wake_where_slots_are_free`.
    pub(crate) yields: bool,
}

impl Pass {
    /// Begins a pass over the open steps.
    pub(super) fn begin_open(&mut self) {
        self.opened.clear();
        self.closed.clear();
    }

    /// Begins a pass over the runnable steps.
    pub(super) fn begin_runnable(&mut self) {
        self.became_runnable.clear();
    }

    /// Begins a pass over the steps to be undone.
    pub(super) fn begin_undos(&mut self) {
        self.to_undo.clear();
    }

    /// A step has become open.
    pub(super) fn mark_opened(&mut self, index: StepIndex) {
        if !self.closed.remove(&index) {
            self.opened.insert(index);
        }
    }

    /// A step is no longer open.
    pub(super) fn mark_closed(&mut self, index: StepIndex) {
        if !self.opened.remove(&index) {
            self.closed.insert(index);
        }
    }

    /// A step has become runnable.
    pub(super) fn mark_runnable(&mut self, index: StepIndex) {
        self.became_runnable.insert(index);
    }

    /// A step must be undone.
    pub(super) fn mark_to_undo(&mut self, index: StepIndex) {
        self.to_undo.insert(index);
    }

    /// Whether a step was open when the pass began; `is_open` is whether it is now.
    pub(super) fn was_open(&self, index: StepIndex, is_open: bool) -> bool {
        is_open && !self.opened.contains(&index) || self.closed.contains(&index)
    }

    /// Whether a runnable step was so when the pass began.
    pub(crate) fn was_runnable(&self, index: StepIndex) -> bool {
        !self.became_runnable.contains(&index)
    }

    /// Whether a step that must be undone was so when the pass began.
    pub(crate) fn was_to_undo(&self, index: StepIndex) -> bool {
        !self.to_undo.contains(&index)
    }
}
