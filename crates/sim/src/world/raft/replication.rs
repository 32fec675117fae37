//! Replicates entries from the leader to the others, and commits them.

use std::sync::Arc;

use baton_engine::Batch;

use super::{Append, Appended, Frame, HEARTBEAT_MS, LogEntry, Role, Timer};
use crate::script::Trigger;
use crate::world::World;

/// After this time without a quorum, the leader stops sending, as openraft does, milliseconds. Others can be elected,
/// and the old leader continues until it hears of them.
const QUORUM_LOSS_MS: u64 = 3000;

impl World {
    pub(crate) fn heartbeat(&mut self, member: usize) {
        if !self.members[member].leads() {
            return;
        }
        let silent = self.now.saturating_sub(self.quorum_acked_at(member)) > QUORUM_LOSS_MS;
        if !silent || self.now % QUORUM_LOSS_MS < HEARTBEAT_MS {
            self.replicate(member);
        }
        self.start_timer(member, HEARTBEAT_MS, Timer::Heartbeat);
    }

    /// The latest time at which a quorum certainly still followed this leader.
    pub(crate) fn quorum_acked_at(&self, member: usize) -> u64 {
        let Role::Leader { acked_at, .. } = &self.members[member].role else { return 0 };
        self.reached_by_majority(acked_at, member, self.now)
    }

    /// The highest of these values that a majority has reached, with `own` in the leader's place.
    fn reached_by_majority<T: Copy + Ord>(&self, values: &[T], leader: usize, own: T) -> T {
        let mut values = values.to_vec();
        values[leader] = own;
        values.sort_unstable();
        values[self.members.len() - self.majority()]
    }

    pub(crate) fn replicate(&mut self, member: usize) {
        for peer in self.peers(member) {
            let coordinator = &self.members[member];
            let Role::Leader { next, .. } = &coordinator.role else { return };
            let before = next[peer] - 1;
            let append = Append {
                term: coordinator.term,
                before,
                before_term: coordinator.term_at(before),
                entries: coordinator.log[before..].to_vec(),
                commit: coordinator.commit,
                sent_at: self.now,
            };
            self.send_frame(member, peer, Frame::Append(append));
        }
    }

    pub(super) fn on_append(&mut self, to: usize, from: usize, append: Append) {
        let Append { term, before, before_term, entries, commit, sent_at } = append;
        if term >= self.members[to].term {
            self.observe_term(to, term);
            self.members[to].last_contact_at = self.now;
            self.members[to].role = Role::Follower;
        }
        let coordinator = &mut self.members[to];
        let own_term = coordinator.term;
        let fits =
            term == own_term && before <= coordinator.log.len() && coordinator.term_at(before) == before_term;
        let matched = fits.then(|| {
            for (position, entry) in entries.iter().enumerate() {
                let index = before + position + 1;
                if index <= coordinator.log.len() && coordinator.term_at(index) != entry.term {
                    assert!(index > coordinator.commit, "a committed entry is never taken back");
                    coordinator.log.truncate(index - 1);
                }
                if index > coordinator.log.len() {
                    coordinator.log.push(Arc::clone(entry));
                }
            }
            before + entries.len()
        });
        let length = coordinator.log.len();
        if let Some(matched) = matched {
            self.advance(to, commit.min(matched));
        }
        self.send_frame(to, from, Frame::Appended(Appended { term: own_term, matched, length, sent_at }));
    }

    pub(super) fn on_appended(&mut self, to: usize, from: usize, appended: Appended) {
        let Appended { term, matched, length, sent_at } = appended;
        self.observe_term(to, term);
        let Role::Leader { next, matched: known, acked_at, .. } = &mut self.members[to].role else { return };
        match matched {
            Some(matched) => {
                known[from] = known[from].max(matched);
                next[from] = known[from] + 1;
                acked_at[from] = acked_at[from].max(sent_at);
            }
            None => next[from] = (next[from] - 1).min(length + 1).max(known[from] + 1).max(1),
        }
        let coordinator = &self.members[to];
        let Role::Leader { matched, .. } = &coordinator.role else { return };
        let most = self.reached_by_majority(matched, to, coordinator.log.len());
        if most > 0 && coordinator.term_at(most) == coordinator.term {
            self.advance(to, most);
        }
    }

    /// Appends a batch to the leader's log, and returns its index.
    pub(crate) fn append(&mut self, member: usize, batch: Batch) -> usize {
        let coordinator = &mut self.members[member];
        let term = coordinator.term;
        coordinator.log.push(Arc::new(LogEntry { term, batch: Some(batch) }));
        let index = coordinator.log.len();
        self.fire_trigger(Trigger::Proposed, None);
        // Sometimes the entry is sent only with the next heartbeat. The leader may be dead by then.
        if self.chance.percent(75, ("replicate", member, term, index)) {
            self.replicate(member);
        }
        index
    }

    /// Applies everything up to this index at a member, because it is committed.
    fn advance(&mut self, member: usize, commit: usize) {
        let before = self.members[member].commit;
        if commit <= before {
            return;
        }
        for index in before + 1..=commit {
            let entry = Arc::clone(&self.members[member].log[index - 1]);
            match self.applied_log.entries.get(index - 1) {
                Some(known) => assert!(Arc::ptr_eq(known, &entry), "two members committed different entries"),
                None => self.commit_entry(member, index, entry),
            }
        }
        let coordinator = &mut self.members[member];
        (coordinator.commit, coordinator.applied_at) = (commit, self.now);
        if let Role::Leader { first, .. } = coordinator.role
            && before < first
            && first <= commit
        {
            // All earlier entries are applied, so the leader can begin its term.
            self.start_term(member);
        }
        self.answer_applied(member);
    }

    pub(crate) fn commit_entry(&mut self, member: usize, index: usize, entry: Arc<LogEntry>) {
        for (other, coordinator) in self.members.iter_mut().enumerate() {
            // A leader that does not know this entry yet must continue with the state that it knows.
            if let Some(leader_term) = coordinator.leader_term.as_mut().filter(|_| other != member)
                && leader_term.stale_state.is_none()
            {
                leader_term.stale_state = Some(self.applied_log.state.clone());
            }
        }
        let version = self.applied_log.state.rules().version();
        let replies = entry.batch.as_ref().map(|batch| self.applied_log.state.apply(index as u64, batch));
        if self.applied_log.state.rules().version() != version {
            self.totals.upgraded_runs += self.applied_log.state.active.len() as u64;
        }
        self.applied_log.entries.push(Arc::clone(&entry));
        self.applied_log.replies.push(replies.unwrap_or_default());
        if let Some(batch) = &entry.batch {
            self.totals.commands += batch.commands.len() as u64;
            crate::laws::after_apply(self, index, batch);
        }
    }
}
