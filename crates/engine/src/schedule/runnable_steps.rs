//! Grants the steps that are runnable.

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;

use crate::log::{Event, RunStatus};
use crate::run::foresee::leads_to_isolation;
use crate::run::index::queue::{Lack, Rank, Shortage};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Grants runnable steps, the longest path to the end first. True if one lacks something that others can release.
    pub(super) fn grant_runnable_steps(&mut self) -> bool {
        self.pass.begin_runnable();
        let now_ms = self.now_ms();
        if let Some(queue) = self.run.dirty_steps.runnable_queue() {
            queue.wake(now_ms);
        }
        let mut is_blocked = false;
        let mut last = None;
        let next_in_shuffle = self.next_in_shuffle();
        while self.begins_steps()
            && let Some(rank) = self.run.dirty_steps.next_runnable(last, |shortage| self.is_over(shortage))
        {
            last = Some(rank);
            is_blocked |= self.pass.was_runnable(rank.1) && self.try_to_grant(rank, next_in_shuffle);
        }
        let begins = self.begins_steps();
        if begins
            && let Some(alarm_ms) = self.run.dirty_steps.runnable_queue().and_then(|queue| queue.next_alarm())
        {
            self.alarm_at(alarm_ms);
        }
        // Steps that were passed over still wait.
        let is_checked = |first: Rank| begins || last.is_some_and(|last| first <= last);
        let mut blocked = self.run.dirty_steps.blocked();
        is_blocked || blocked.any(|(shortage, first)| is_scarcity(shortage, self.rules) && is_checked(first))
    }

    /// Whether steps that a shortage blocks must be checked again. A run that yields to others takes no free slot.
    pub(super) fn is_over(&self, shortage: &Shortage) -> bool {
        let available = self.available();
        let is_served = |region: &str| available.agent_for(region, 0).is_some();
        let yields = self.pass.yields && shortage.lacks == Lack::Slot;
        !(yields && shortage.region.as_deref().is_some_and(is_served)) && available.is_over(shortage)
    }

    fn begins_steps(&self) -> bool {
        self.run.status == RunStatus::Running && (!self.run.queued || self.may_go_ahead())
    }

    /// Only an isolation can go ahead of the locks of its run.
    pub(super) fn awaits_locks(&self, index: StepIndex) -> bool {
        self.run.queued && !leads_to_isolation(self.run, self.plans, index)
    }

    /// Tries to grant a step. True if it lacks something that others can release.
    fn try_to_grant(&mut self, rank: Rank, next_in_shuffle: Option<StepIndex>) -> bool {
        let index = rank.1;
        if self.run.steps[index].status != Status::Waiting
            || !self.is_going_forward(index)
            || self.awaits_locks(index)
        {
            return false;
        }
        let before_ms = self.run.alarm_ms.take();
        let has_turn = next_in_shuffle == Some(index) || !self.is_shuffled(index);
        let blocker = match self.missing_approval(index) {
            Some(approval) => self.await_approval(index, approval),
            None if has_turn => self.grant(index).err(),
            None => Some(Blocker::Shuffle),
        };
        let is_blocked = blocker.as_ref().is_some_and(|blocker| self.note_blocker(index, blocker));
        let until_ms = self.run.alarm_ms;
        if let Some(alarm_ms) = before_ms {
            self.alarm_at(alarm_ms);
        }
        // An optional step may have been given up.
        if self.run.runnable.contains(&rank)
            && let Some(shortage) = blocker.and_then(|blocker| self.shortage(index, &blocker))
            && let Some(queue) = self.run.dirty_steps.runnable_queue()
        {
            queue.block(rank, shortage, until_ms);
        }
        is_blocked
    }

    /// Notes whether a run that does nothing waits only for what it holds itself. Then only a person can help it.
    pub(super) fn note_own_blocker(&mut self) {
        if !self.rules.takes_turns() {
            return;
        }
        let available = self.available();
        let could_begin = |index: &StepIndex| {
            let frame = self.run.steps[*index].origin.frame;
            self.run.frames[frame].heading == Heading::Through && !self.run.steps[*index].cannot_begin
        };
        let mut runnable = self.run.runnable.iter().map(|(_, index)| *index).filter(could_begin).peekable();
        let blocks_itself = !self.run.is_working()
            && runnable.peek().is_some()
            && runnable.all(|index| available.is_blocked_by_itself(index));
        if self.run.blocks_itself != blocks_itself {
            (self.run.blocks_itself, self.run.changed) = (blocks_itself, self.at.index);
        }
    }

    /// What blocks a step, if another check would find the same until that is over.
    pub(crate) fn shortage(&self, index: StepIndex, blocker: &Blocker) -> Option<Shortage> {
        let step = self.step(index);
        let state = &self.run.steps[index];
        // A silence, a restore or another agent may decide otherwise at any time.
        let may_change = step.isolates.0.is_some()
            || step.moves_on_silence.0
            || step.agents.0.is_some()
            || self.run.disturbances.shuffle.is_some()
            || !self.reconciliation.is_irrelevant_to(self.run);
        let lacks = blocker.lacks().filter(|_| !may_change)?;
        // Otherwise it is a gate, or an item that waits for the values of those before it.
        let waits_for_own_value = state.when.is_none() && self.has_condition(index);
        let is_exact = match lacks {
            Lack::Time => true,
            Lack::Value => waits_for_own_value || !self.has_item_limit(index),
            _ if self.rules.takes_turns() => true,
            Lack::Room(_) => true,
            Lack::Limit { .. } => !self.has_item_limit(index),
            Lack::Slot | Lack::Agent(_) => {
                !self.has_item_limit(index) && step.draws.is_empty() && !self.available().is_limited(index)
            }
            Lack::Units { .. } | Lack::Lock(_) => false,
        };
        is_exact.then(|| Shortage { region: state.region.clone(), lacks })
    }

    /// Whether an expression decides if the step, or the item, is done at all.
    pub(super) fn has_condition(&self, index: StepIndex) -> bool {
        scope::condition(self.run, self.plans, index, self.rules).is_some()
    }

    /// Whether the fan-out of an item limits how many are under way.
    fn has_item_limit(&self, index: StepIndex) -> bool {
        let is_item = self.run.steps[index].origin.item.is_some();
        is_item && self.step(index).for_each.as_ref().is_some_and(|each| each.parallel.is_some())
    }

    /// Records why a step does not begin. True if it would help if others released something.
    pub(super) fn note_blocker(&mut self, index: StepIndex, blocker: &Blocker) -> bool {
        if let Blocker::Until(until_ms) = blocker {
            // The step already has the reason of its backoff, which says more.
            self.alarm_at(*until_ms);
            return false;
        }
        let waits_for_turn = self.rules.takes_turns() && blocker.is_contention();
        if !blocker.is_absence() && self.run.steps[index].absence.is_some() {
            self.state(index).absence = None;
        }
        let reason = match blocker {
            Blocker::NoAgent(missing) => self.wait_for_agent(index, missing.clone()),
            _ if waits_for_turn => Reason::Turn,
            _ => blocker.reason(),
        };
        let cannot_begin = blocker.is_absence()
            || matches!(blocker, Blocker::Guard(_))
            || blocker.is_caused_by_own_run() && !waits_for_turn;
        if self.run.steps[index].cannot_begin != cannot_begin {
            self.state(index).cannot_begin = cannot_begin;
        }
        let is_notable =
            matches!(blocker, Blocker::NoAgent(_) | Blocker::Held { .. } | Blocker::Reconciling(_));
        if self.update_reason(index, reason) && is_notable {
            let reason = if waits_for_turn { blocker.reason().to_string() } else { self.reason_text(index) };
            self.record(Event::StepHeldUp {
                step: self.name(index),
                reason,
                direction: self.direction(index),
            });
        }
        if blocker.is_absence() {
            self.give_up_optional(index);
        }
        blocker.is_scarcity() || self.rules.takes_turns() && blocker.is_caused_by_own_run()
    }
}

/// Whether other runs can release what is lacking. A step at a limit of its own run may also lack something that others
/// hold. Whether the run is woken must not depend on which of the two was noticed first.
pub(super) fn is_scarcity(shortage: &Shortage, rules: Rules) -> bool {
    match shortage.lacks {
        Lack::Slot | Lack::Agent(_) | Lack::Units { .. } | Lack::Lock(_) => true,
        Lack::Limit { .. } | Lack::Room(_) => rules.takes_turns(),
        Lack::Time | Lack::Value => false,
    }
}
