//! Keeps a run within its size.

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;
use baton_plan::size;

use crate::log::Direction;
use crate::plans::size_limits::SizeLimits;
use crate::plans::versions::Plans;
use crate::run::index::run_size::RunSize;
use crate::run::scope::RunScope;
use crate::run::state::Run;
use crate::run::step::StepState;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Returns the size of a step's texts, unless they are too large. Nothing may build them before this check.
    pub(super) fn check_step_size(&self, index: StepIndex) -> Result<usize, String> {
        RunScope { run: self.run, plans: self.plans, index }.check_size(self.rules)
    }

    /// Requires that the run can keep so many more bytes for a step. An undo always has room.
    ///
    /// Call it only for a step that would begin or end now. Members differ in how often they look at one that waits.
    pub(super) fn require_room(&mut self, index: StepIndex, bytes: usize) -> Result<(), String> {
        if self.direction(index) == Direction::Undo {
            return Ok(());
        }
        SizeLimits::of(self.rules).check_run(self.run_size().saturating_add(bytes))
    }

    /// What new steps of these sizes add to the run. Stops counting once they cannot fit.
    pub(super) fn planned_bytes(&self, mut sizes: impl Iterator<Item = usize>) -> usize {
        if !self.rules.limits_sizes() {
            return 0;
        }
        let add =
            |sum: usize, bytes| Some(sum.saturating_add(bytes)).filter(|sum| *sum <= SizeLimits::NEWEST.run);
        sizes.try_fold(0, add).unwrap_or(usize::MAX)
    }

    /// Whether the run keeps the end of what an attempt has printed. That must not use up the room of steps.
    pub(crate) fn keeps_printed_text(&mut self) -> bool {
        !self.rules.limits_sizes() || self.run_size() < SizeLimits::NEWEST.run / 2
    }

    fn run_size(&mut self) -> usize {
        let mut size: RunSize = self.run.dirty_steps.size().map(std::mem::take).unwrap_or_default();
        let bytes = size.measure(self.run, self.plans, self.rules);
        if let Some(kept) = self.run.dirty_steps.size() {
            *kept = size;
        }
        bytes
    }
}

impl RunSize {
    /// The bytes of the run's timeline, its parameters, and what its steps hold. From [`since::SIZE_LIMITS`] on, also
    /// those of the steps' own texts, which are built whenever a step is checked, sent or shown.
    fn measure(&mut self, run: &Run, plans: &Plans, rules: Rules) -> usize {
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
        if rules.limits_sizes() {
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
