//! Keeps a run within its size.

use baton_plan::plan::StepIndex;
use baton_plan::since;

use crate::index::run_size::RunSize;
use crate::log::Direction;
use crate::schedule::transition::Transition;
use crate::state::RunScope;
use crate::state::size::SizeLimits;

impl Transition<'_> {
    /// Returns the size of a step's texts, unless they are too large. Nothing may build them before this check.
    pub(crate) fn check_step_size(&self, index: StepIndex) -> Result<usize, String> {
        RunScope { run: self.run, plans: self.plans, index }.check_size(self.cluster_version)
    }

    /// Requires that the run can keep so many more bytes for a step. An undo always has room.
    ///
    /// Call it only for a step that would begin or end now. Members differ in how often they look at one that waits.
    pub(crate) fn require_room(&mut self, index: StepIndex, bytes: usize) -> Result<(), String> {
        if self.direction(index) == Direction::Undo {
            return Ok(());
        }
        SizeLimits::of(self.cluster_version).check_run(self.run_size().saturating_add(bytes))
    }

    /// What new steps of these sizes add to the run. Stops counting once they cannot fit.
    pub(crate) fn planned_bytes(&self, mut sizes: impl Iterator<Item = usize>) -> usize {
        if self.cluster_version < since::SIZE_LIMITS {
            return 0;
        }
        let add =
            |sum: usize, bytes| Some(sum.saturating_add(bytes)).filter(|sum| *sum <= SizeLimits::NEWEST.run);
        sizes.try_fold(0, add).unwrap_or(usize::MAX)
    }

    /// Whether the run keeps the end of what an attempt has printed. That must not use up the room of steps.
    pub(crate) fn keeps_printed_text(&mut self) -> bool {
        self.cluster_version < since::SIZE_LIMITS || self.run_size() < SizeLimits::NEWEST.run / 2
    }

    fn run_size(&mut self) -> usize {
        let mut size: RunSize = self.run.dirty_steps.size().map(std::mem::take).unwrap_or_default();
        let bytes = size.measure(self.run, self.plans, self.cluster_version);
        if let Some(kept) = self.run.dirty_steps.size() {
            *kept = size;
        }
        bytes
    }
}
