//! Steps that could begin, in the order in which they are checked. A step that something keeps from beginning is passed
//! over while that lasts.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use baton_plan::plan::StepIndex;

use crate::agents::missing::NoAgent;

/// The order in which steps are checked. For runnable steps it is the longest path to the end of the run, in milliseconds.
pub type Rank = (Reverse<u64>, StepIndex);

/// What keeps a step from beginning. While it lasts, another check of the step changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shortage {
    /// The region in which the step would begin, if agents do it.
    pub(crate) region: Option<String>,
    pub(crate) lacks: Lack,
}

/// What a step lacks.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lack {
    /// Only time, or a change of the step.
    Time,
    /// The value of its expression.
    Value,
    /// An agent that is live.
    Agent(NoAgent),
    /// A free slot of an agent.
    Slot,
    /// Fewer steps under way in a frame, in the step's region or in all.
    Limit { frame: usize, in_region: bool },
    /// Fewer items under way in this fan-out.
    Room(StepIndex),
    /// Units of a resource, whose capacity the plan of the frame declares.
    Units { frame: usize, resource: String, units: u32 },
    /// A lock.
    Lock(String),
}

/// Steps to check, and those that are passed over.
#[derive(Debug, Clone, Default)]
pub(crate) struct Queue {
    due: BTreeSet<Rank>,
    blocked: BTreeMap<Arc<Shortage>, BTreeSet<Rank>>,
    /// When blocked steps are checked again in any case, in cluster time.
    alarms: BTreeSet<(u64, StepIndex)>,
    by_step: BTreeMap<StepIndex, Blocked>,
    /// How many checks have found a step blocked.
    pub(super) futile_checks: usize,
}

#[derive(Debug, Clone)]
struct Blocked {
    rank: Rank,
    shortage: Arc<Shortage>,
    until_ms: Option<u64>,
}

impl Queue {
    /// A queue in which all of these are due.
    pub(crate) fn of(ranks: impl IntoIterator<Item = Rank>) -> Queue {
        Queue { due: ranks.into_iter().collect(), ..Queue::default() }
    }

    /// Queues a step to be checked.
    pub(crate) fn add(&mut self, rank: Rank) {
        self.unblock(rank.1);
        self.due.insert(rank);
    }

    pub(crate) fn remove(&mut self, rank: Rank) {
        self.unblock(rank.1);
        self.due.remove(&rank);
    }

    /// Skips a step until the shortage is over, or until `until_ms`.
    pub(crate) fn block(&mut self, rank: Rank, shortage: Shortage, until_ms: Option<u64>) {
        self.futile_checks += 1;
        self.remove(rank);
        let known = self.blocked.get_key_value(&shortage).map(|(known, _)| Arc::clone(known));
        let shortage = known.unwrap_or_else(|| Arc::new(shortage));
        self.blocked.entry(Arc::clone(&shortage)).or_default().insert(rank);
        self.alarms.extend(until_ms.map(|until_ms| (until_ms, rank.1)));
        self.by_step.insert(rank.1, Blocked { rank, shortage, until_ms });
    }

    /// Queues a blocked step to be checked again.
    pub(super) fn unblock(&mut self, index: StepIndex) {
        let Some(Blocked { rank, shortage, until_ms }) = self.by_step.remove(&index) else { return };
        self.alarms.remove(&(until_ms.unwrap_or_default(), index));
        self.due.insert(rank);
        if let Some(ranks) = self.blocked.get_mut(&shortage) {
            ranks.remove(&rank);
            if ranks.is_empty() {
                self.blocked.remove(&shortage);
            }
        }
    }

    /// Unblocks the steps whose alarm is due.
    pub(crate) fn wake(&mut self, now_ms: u64) {
        while let Some((until_ms, index)) = self.alarms.first().copied()
            && until_ms <= now_ms
        {
            self.unblock(index);
        }
    }

    /// When the next blocked step is due in any case.
    pub(crate) fn next_alarm(&self) -> Option<u64> {
        self.alarms.first().map(|(until_ms, _)| *until_ms)
    }

    /// Steps that are due.
    pub(crate) fn due(&self) -> impl Iterator<Item = StepIndex> {
        self.due.iter().map(|(_, index)| *index)
    }

    /// All shortages, each with the first step that it blocks.
    pub(crate) fn blocked(&self) -> impl Iterator<Item = (&Shortage, Rank)> {
        self.blocked.iter().filter_map(|(shortage, ranks)| Some((&**shortage, *ranks.first()?)))
    }

    /// All steps that wait for the value of an expression.
    pub(crate) fn without_value(&self) -> impl Iterator<Item = StepIndex> {
        let of_value = self.blocked.iter().filter(|(shortage, _)| shortage.lacks == Lack::Value);
        of_value.flat_map(|(_, ranks)| ranks).map(|(_, index)| *index)
    }

    /// The first step after `last` to check: one that is due, or that is blocked by something that `is_over`.
    pub(crate) fn next(&self, last: Option<Rank>, is_over: impl Fn(&Shortage) -> bool) -> Option<Rank> {
        let after = |ranks: &BTreeSet<Rank>| match last {
            None => ranks.first().copied(),
            Some(last) => ranks.range((Excluded(last), Unbounded)).next().copied(),
        };
        let free = self.blocked.iter().filter(|(shortage, _)| is_over(shortage));
        free.filter_map(|(_, ranks)| after(ranks)).chain(after(&self.due)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blocked_step_is_due_when_its_shortage_its_time_or_its_state_says_so() {
        let rank = |index: StepIndex| (Reverse(0), index);
        let shortage = || Shortage { region: None, lacks: Lack::Slot };
        let mut queue = Queue::of([rank(1), rank(2), rank(3)]);
        queue.block(rank(1), shortage(), None);
        queue.block(rank(2), shortage(), Some(5));
        assert_eq!(queue.next(None, |_| false), Some(rank(3)));
        assert_eq!(queue.next(None, |_| true), Some(rank(1)));
        assert_eq!(queue.next(Some(rank(1)), |_| true), Some(rank(2)));
        queue.wake(4);
        assert_eq!((queue.due().collect::<Vec<_>>(), queue.next_alarm()), (vec![3], Some(5)));
        queue.wake(5);
        assert_eq!((queue.due().collect::<Vec<_>>(), queue.next_alarm()), (vec![2, 3], None));
        queue.unblock(1);
        assert_eq!((queue.due().count(), queue.blocked().count()), (3, 0));
    }
}
