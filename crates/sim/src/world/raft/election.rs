//! Elections: timeouts, votes, and the beginning of a term.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{ELECTION_MS, Frame, LogEntry, Role, Timer};
use crate::world::World;

impl World {
    pub(super) fn arm_election(&mut self, member: usize) {
        let last_contact_at = self.members[member].last_contact_at;
        let (low, high) = ELECTION_MS;
        let timeout_ms =
            self.random_between(low, high, ("election", member, last_contact_at, self.members[member].term));
        self.members[member].timeout_ms = timeout_ms;
        self.start_timer(member, timeout_ms, Timer::Election);
    }

    pub(crate) fn election_due(&mut self, member: usize) {
        let coordinator = &self.members[member];
        let silent = self.now.saturating_sub(coordinator.last_contact_at) >= coordinator.timeout_ms;
        if matches!(coordinator.role, Role::Leader { .. }) {
            return;
        }
        if silent {
            self.stand_for_election(member);
        }
        self.arm_election(member);
    }

    fn stand_for_election(&mut self, member: usize) {
        let now = self.now;
        let coordinator = &mut self.members[member];
        coordinator.term += 1;
        coordinator.voted = Some(member);
        coordinator.last_contact_at = now;
        coordinator.role = Role::Candidate { votes: BTreeSet::from([member]) };
        let (term, last) = (coordinator.term, coordinator.last());
        self.note(|| format!("member {member} stands for election in term {term}"));
        for peer in self.peers(member) {
            self.send_frame(member, peer, Frame::Vote { term, last });
        }
    }

    pub(super) fn on_vote(&mut self, to: usize, from: usize, term: u64, last: (u64, usize)) {
        let coordinator = &self.members[to];
        // A member that hears from a leader ignores elections against it.
        let led = coordinator.leads() && self.now.saturating_sub(self.quorum_acked_at(to)) < ELECTION_MS.0;
        let hears = matches!(coordinator.role, Role::Follower)
            && self.now.saturating_sub(coordinator.last_contact_at) < ELECTION_MS.0
            && coordinator.log.last().is_some();
        if led || hears {
            return;
        }
        self.observe_term(to, term);
        let now = self.now;
        let coordinator = &mut self.members[to];
        let granted = term == coordinator.term
            && coordinator.voted.is_none_or(|voted| voted == from)
            && last >= coordinator.last();
        if granted {
            (coordinator.voted, coordinator.last_contact_at) = (Some(from), now);
        }
        let term = coordinator.term;
        self.send_frame(to, from, Frame::Voted { term, granted });
    }

    pub(super) fn on_voted(&mut self, to: usize, from: usize) {
        let (majority, count, now) = (self.majority(), self.members.len(), self.now);
        let coordinator = &mut self.members[to];
        let Role::Candidate { votes } = &mut coordinator.role else { return };
        votes.insert(from);
        if votes.len() < majority {
            return;
        }
        let length = coordinator.log.len();
        coordinator.role = Role::Leader {
            next: vec![length + 1; count],
            matched: vec![0; count],
            acked_at: vec![now; count],
            first: length + 1,
        };
        let term = coordinator.term;
        coordinator.log.push(Arc::new(LogEntry { term, batch: None }));
        // Commands that waited when an earlier term ended can reach the log in a later one.
        let late_batches = std::mem::take(&mut coordinator.late_batches);
        let late = late_batches.into_iter().map(|batch| Arc::new(LogEntry { term, batch: Some(batch) }));
        coordinator.log.extend(late);
        self.note(|| format!("member {to} leads in term {term}"));
        self.start_timer(to, 0, Timer::Heartbeat);
    }
}
