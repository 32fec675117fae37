//! Faults that last for a while, and their ends.

use std::collections::BTreeMap;

use super::links::Link;
use super::{ScheduledEvent, World};
use crate::marks::Mark;

/// What can be frozen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Frozen {
    Member(usize),
    Machine(usize),
    Agent(usize),
    Attempt(usize, u64),
}

/// How many freezes hold each of them.
pub(crate) type Freezes = BTreeMap<Frozen, u32>;

/// The end of a fault.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FaultEnd {
    Thaw(Frozen),
    Reconnect(Link),
    StartMember(usize),
    StartAgent(usize),
    Boot(usize),
    RemoveCopy(usize),
}

impl World {
    pub(crate) fn is_member_frozen(&self, member: usize) -> bool {
        self.is_process_frozen(Frozen::Member(member))
    }

    pub(crate) fn is_process_frozen(&self, target: Frozen) -> bool {
        self.frozen.contains_key(&target)
    }

    /// The frozen process that would have to act for this event to happen.
    pub(super) fn frozen_owner(&self, scheduled: &ScheduledEvent) -> Option<Frozen> {
        if self.frozen.is_empty() {
            return None;
        }
        let of_place = |place: usize| Frozen::Machine(self.places[place].machine);
        let target = match scheduled {
            ScheduledEvent::Raft { to: member, .. }
            | ScheduledEvent::Member { member, .. }
            | ScheduledEvent::Up { member, .. } => [Some(Frozen::Member(*member)), None],
            ScheduledEvent::Down { place, .. } | ScheduledEvent::Agent { place, .. } => {
                [Some(Frozen::Agent(*place)), Some(of_place(*place))]
            }
            ScheduledEvent::Attempt { place, token, .. } | ScheduledEvent::Child { place, token, .. } => {
                [Some(Frozen::Attempt(*place, *token)), Some(of_place(*place))]
            }
            _ => [None, None],
        };
        target.into_iter().flatten().find(|one| self.frozen.contains_key(one))
    }

    pub(crate) fn freeze(&mut self, target: Frozen, ms: u64) {
        self.note(|| format!("{target:?} freezes for {ms} ms"));
        let count = self.frozen.entry(target).or_default();
        *count += 1;
        if *count == 1 {
            self.order_freeze(target, true);
        }
        self.note_freeze(target);
        self.end_fault_after(ms, FaultEnd::Thaw(target));
    }

    fn thaw(&mut self, target: Frozen) {
        let Some(count) = self.frozen.get_mut(&target) else { return };
        *count -= 1;
        if *count > 0 {
            return;
        }
        self.frozen.remove(&target);
        self.order_freeze(target, false);
        self.note(|| format!("{target:?} thaws"));
        if let Frozen::Member(member) = target
            && self.members[member].leads()
            && self.current_leader().is_some_and(|acting| acting != member)
        {
            self.hit(Mark::Z05);
        }
        for scheduled in self.stalled.remove(&target).unwrap_or_default() {
            self.schedule_at(self.now, scheduled);
        }
    }

    pub(super) fn end_fault_after(&mut self, ms: u64, fault_end: FaultEnd) {
        self.schedule_after(ms, ScheduledEvent::EndFault(fault_end));
    }

    pub(super) fn end_fault(&mut self, fault_end: FaultEnd) {
        match fault_end {
            FaultEnd::Thaw(target) => self.thaw(target),
            FaultEnd::Reconnect(line) => self.mend(line),
            FaultEnd::StartMember(member) => self.start_member(member),
            FaultEnd::StartAgent(place) => self.start_agent(place),
            FaultEnd::Boot(machine) => self.boot(machine),
            FaultEnd::RemoveCopy(place) => self.remove_copy(place),
        }
    }

    /// Ends all faults at once.
    pub(crate) fn end_all_faults(&mut self) {
        let frozen: Vec<Frozen> = self.frozen.keys().copied().collect();
        for target in frozen {
            self.frozen.insert(target, 1);
            self.thaw(target);
        }
        self.restore_all_links();
        (0..self.members.len()).for_each(|member| self.start_member(member));
        for place in 0..self.places.len() {
            if self.places[place].is_copy {
                self.remove_copy(place);
            }
        }
        (0..self.machines.len()).for_each(|machine| self.boot(machine));
        (0..self.places.len()).for_each(|place| self.start_agent(place));
    }
}
