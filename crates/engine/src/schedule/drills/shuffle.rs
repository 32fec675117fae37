//! A shuffled drill executes one step at a time, in an unusual order that `needs` allows.

use baton_plan::automation::Shuffle;
use baton_plan::plan::StepIndex;

use crate::log::{Direction, chain};
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// The step of a shuffled drill that begins next, once no other is under way. A step keeps its turn between attempts.
    pub(crate) fn next_in_shuffle(&self) -> Option<StepIndex> {
        let shuffle = self.run.disturbances.shuffle?;
        let counts = |index: &StepIndex| self.run.is_of_plan(self.plans, *index);
        let is_under_way = |index: StepIndex| {
            let state = &self.run.steps[index];
            state.direction == Direction::Do && !state.done && !self.is_group(index)
        };
        if self.run.open.iter().copied().filter(counts).any(is_under_way) {
            return None;
        }
        let place = |index: StepIndex| match shuffle {
            // The hash mixes its last bytes poorly, so the seed comes after the name.
            Shuffle::Seed(seed) => chain::digest(&(&self.step(index).name, self.run.item(index), seed)),
            _ => index as u64,
        };
        let order = |index: &StepIndex| {
            let mut path = Vec::from_iter(self.run.chain(*index).map(place));
            path.reverse();
            (self.is_lasting(*index), path)
        };
        // A step that waits for a lock of its own run would wait for ever.
        let can_begin = |index: &StepIndex| {
            self.is_going_forward(*index) && !self.available().is_blocked_by_itself(*index)
        };
        self.run.runnable.iter().map(|(_, index)| *index).filter(counts).filter(can_begin).max_by_key(order)
    }

    /// Whether the step begins only when it is [next](Self::next_in_shuffle).
    pub(crate) fn is_shuffled(&self, index: StepIndex) -> bool {
        self.run.disturbances.shuffle.is_some()
            && self.run.is_of_plan(self.plans, index)
            && !self.is_lasting(index)
    }
}
