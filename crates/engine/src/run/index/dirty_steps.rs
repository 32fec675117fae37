//! The steps and plans of a run that must be checked when the run settles.
//!
//! Thousands of steps can be under way, wait for a slot or be undone, but a command is about one of them. If each command
//! checked all steps, the cost of a run would grow with the square of its size.
//!
//! Derived: neither stored nor compared. After a state was read from disk, every step is checked once. The results are
//! the same: the simulator's law `replay` compares both.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::StepIndex;

use crate::run::index::queue::{Queue, Rank, Shortage};
use crate::run::index::run_size::RunSize;
use crate::run::step::{Status, StepState};

/// What to check; `None` means everything.
#[derive(Debug, Clone, Default)]
pub struct DirtySteps(Option<Box<StepSets>>);

#[derive(Debug, Clone, Default)]
struct StepSets {
    /// Open steps that can change without a command about them.
    open: BTreeSet<StepIndex>,
    /// Runnable steps.
    runnable: Queue,
    /// Steps that must be undone, the last one first.
    undoing: Queue,
    /// Open steps with an attempt.
    attempted: BTreeSet<StepIndex>,
    /// Steps in doubt, and steps whose undo failed.
    doubtful: BTreeSet<StepIndex>,
    /// Frames that may have ended.
    frames: BTreeSet<usize>,
    /// When the timeouts of frames expire, in cluster time; 0 if that was not computed yet.
    timeouts: BTreeSet<(u64, usize)>,
    /// By fan-out: an item before which all items are settled.
    settled_before: BTreeMap<StepIndex, StepIndex>,
    /// Cache of the regions in which the run has no step.
    foreign: BTreeSet<String>,
    size: RunSize,
}

/// The order of undos.
pub(crate) fn undo_rank(index: StepIndex) -> Rank {
    (Reverse(index as u64), index)
}

impl DirtySteps {
    /// Makes every step be checked again.
    pub fn forget(&mut self) {
        self.0 = None;
    }

    /// How many steps the run checks when it settles next. `open` and `runnable` are the run's own sets.
    pub fn count(&self, open: &BTreeSet<StepIndex>, runnable: &BTreeSet<Rank>) -> usize {
        match &self.0 {
            None => open.len() + runnable.len(),
            Some(known) => {
                let blocked = known.runnable.blocked().count() + known.undoing.blocked().count();
                self.open(open).count() + known.runnable.due().count() + known.undoing.due().count() + blocked
            }
        }
    }

    /// How many checks have found a runnable step or an undo blocked.
    pub fn futile_checks(&self) -> usize {
        self.0.as_ref().map_or(0, |known| known.runnable.futile_checks + known.undoing.futile_checks)
    }

    pub(crate) fn is_known(&self) -> bool {
        self.0.is_some()
    }

    /// Starts to keep track of a run with these steps, sets of steps and number of frames. Everything is checked once.
    pub(crate) fn new(
        steps: &[StepState],
        open: &BTreeSet<StepIndex>,
        runnable: &BTreeSet<Rank>,
        undoing: &BTreeSet<StepIndex>,
        frames: usize,
    ) -> DirtySteps {
        let doubtful = |index: &StepIndex| is_doubtful(steps[*index].status);
        DirtySteps(Some(Box::new(StepSets {
            open: open.clone(),
            runnable: Queue::of(runnable.iter().copied()),
            undoing: Queue::of(undoing.iter().copied().map(undo_rank)),
            attempted: open.iter().copied().filter(|index| steps[*index].current().is_some()).collect(),
            doubtful: open.union(undoing).copied().filter(doubtful).collect(),
            frames: (0..frames).collect(),
            timeouts: (0..frames).map(|frame| (0, frame)).collect(),
            ..StepSets::default()
        })))
    }

    /// Notes that a step of a frame was changed. `is_undone` is whether it must be undone.
    pub(crate) fn mark(&mut self, index: StepIndex, frame: usize, is_undone: bool) {
        if let Some(known) = &mut self.0 {
            known.open.insert(index);
            known.runnable.unblock(index);
            known.frames.insert(frame);
            known.size.mark(index);
            if is_undone {
                known.undoing.add(undo_rank(index));
            }
        }
    }

    /// Notes the new status of a step.
    pub(crate) fn mark_status(&mut self, index: StepIndex, state: &StepState) {
        let Some(known) = &mut self.0 else { return };
        let status = state.status;
        if is_doubtful(status) {
            known.doubtful.insert(index);
        } else {
            known.doubtful.remove(&index);
        }
        if status.is_open() && state.current().is_some() {
            known.attempted.insert(index);
        } else {
            known.attempted.remove(&index);
        }
        if !status.is_settled()
            && let Some(before) =
                state.origin.parent.and_then(|fan_out| known.settled_before.get_mut(&fan_out))
        {
            *before = index.min(*before);
        }
    }

    /// Notes that an open step can only be changed by a command about it.
    pub(crate) fn clear(&mut self, index: StepIndex) {
        if let Some(known) = &mut self.0 {
            known.open.remove(&index);
        }
    }

    /// The first open step to check, starting with `index`.
    pub(crate) fn next_open(&self, index: StepIndex) -> Option<StepIndex> {
        self.0.as_ref()?.open.range(index..).next().copied()
    }

    /// Notes that a step has an attempt.
    pub(crate) fn mark_attempted(&mut self, index: StepIndex) {
        if let Some(known) = &mut self.0 {
            known.attempted.insert(index);
        }
    }

    /// Open steps with an attempt, and perhaps others, out of all `open` steps of the run.
    pub(crate) fn attempted<'a>(&'a self, open: &'a BTreeSet<StepIndex>) -> &'a BTreeSet<StepIndex> {
        self.0.as_ref().map_or(open, |known| &known.attempted)
    }

    /// The runnable steps; `None` while everything must be checked.
    pub(crate) fn runnable_queue(&mut self) -> Option<&mut Queue> {
        self.0.as_mut().map(|known| &mut known.runnable)
    }

    /// What is known of the run's size; `None` while everything must be checked.
    pub(crate) fn size(&mut self) -> Option<&mut RunSize> {
        self.0.as_mut().map(|known| &mut known.size)
    }

    /// The steps to be undone; `None` while everything must be checked.
    pub(crate) fn undo_queue(&mut self) -> Option<&mut Queue> {
        self.0.as_mut().map(|known| &mut known.undoing)
    }

    /// The next runnable step to check after `last`.
    pub(crate) fn next_runnable(
        &self,
        last: Option<Rank>,
        is_over: impl Fn(&Shortage) -> bool,
    ) -> Option<Rank> {
        self.0.as_ref()?.runnable.next(last, is_over)
    }

    /// The next step to undo after `last`.
    pub(crate) fn next_undo(&self, last: Option<Rank>, is_over: impl Fn(&Shortage) -> bool) -> Option<Rank> {
        self.0.as_ref()?.undoing.next(last, is_over)
    }

    /// What blocks runnable steps, each with the first of them.
    pub(crate) fn blocked(&self) -> impl Iterator<Item = (&Shortage, Rank)> {
        self.0.iter().flat_map(|known| known.runnable.blocked())
    }

    /// What blocks undos.
    pub(crate) fn blocked_undos(&self) -> impl Iterator<Item = &Shortage> {
        self.0.iter().flat_map(|known| known.undoing.blocked()).map(|(shortage, _)| shortage)
    }

    /// Runnable steps to check, out of all `runnable` steps of the run.
    pub(crate) fn runnable<'a>(
        &'a self,
        runnable: &'a BTreeSet<Rank>,
    ) -> Box<dyn Iterator<Item = StepIndex> + 'a> {
        match &self.0 {
            None => Box::new(runnable.iter().map(|(_, index)| *index)),
            Some(known) => Box::new(known.runnable.due()),
        }
    }

    /// The same, with those that wait for the value of an expression.
    pub(crate) fn without_value<'a>(
        &'a self,
        runnable: &'a BTreeSet<Rank>,
    ) -> impl Iterator<Item = StepIndex> + 'a {
        self.runnable(runnable).chain(self.0.iter().flat_map(|known| known.runnable.without_value()))
    }

    /// Open steps to check, out of all `open` steps of the run.
    pub(crate) fn open<'a>(&'a self, open: &'a BTreeSet<StepIndex>) -> impl Iterator<Item = StepIndex> + 'a {
        let known = self.0.as_ref().map_or(open, |known| &known.open);
        known.iter().copied().filter(|index| open.contains(index))
    }

    /// Steps in doubt, and steps whose undo failed.
    pub(crate) fn doubtful(&self) -> impl Iterator<Item = StepIndex> {
        self.0.iter().flat_map(|known| &known.doubtful).copied()
    }

    /// Notes that a frame may have ended.
    pub(crate) fn mark_frame(&mut self, frame: usize) {
        if let Some(known) = &mut self.0 {
            known.frames.insert(frame);
        }
    }

    /// Takes the last frame before `end` that may have ended. The run's own frame always may.
    pub(crate) fn take_frame(&mut self, end: usize) -> Option<usize> {
        let known = self.0.as_mut()?;
        let frame = known.frames.range(..end).next_back().copied().or((end > 0).then_some(0))?;
        known.frames.remove(&frame);
        Some(frame)
    }

    /// Notes when the timeout of a frame expires.
    pub(crate) fn set_timeout(&mut self, until_ms: u64, frame: usize) {
        if let Some(known) = &mut self.0 {
            known.timeouts.insert((until_ms, frame));
        }
    }

    /// Removes and returns the earliest timeout with its frame. The time is 0 if it was not computed yet.
    pub(crate) fn take_timeout(&mut self) -> Option<(u64, usize)> {
        self.0.as_mut()?.timeouts.pop_first()
    }

    /// Whether the run has nothing to do in a region.
    pub(crate) fn is_foreign(&self, region: &str) -> bool {
        self.0.as_ref().is_some_and(|known| known.foreign.contains(region))
    }

    /// Notes that the run has nothing to do in a region.
    pub(crate) fn mark_foreign(&mut self, region: &str) {
        if let Some(known) = &mut self.0 {
            known.foreign.insert(region.to_owned());
        }
    }

    /// Notes that a step was added, or that the region of one may be known only now.
    pub(crate) fn mark_regions(&mut self) {
        if let Some(known) = &mut self.0 {
            known.foreign.clear();
        }
    }

    /// An item of the fan-out before which all items are settled.
    pub(crate) fn settled_before(&self, fan_out: StepIndex) -> StepIndex {
        self.0.as_ref().and_then(|known| known.settled_before.get(&fan_out).copied()).unwrap_or_default()
    }

    /// Notes an item before which all items are settled.
    pub(crate) fn set_settled_before(&mut self, fan_out: StepIndex, item: StepIndex) {
        if let Some(known) = &mut self.0 {
            known.settled_before.insert(fan_out, item);
        }
    }
}

fn is_doubtful(status: Status) -> bool {
    matches!(status, Status::InDoubt | Status::UndoFailed)
}
