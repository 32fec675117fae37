//! A small Raft in place of openraft, message by message. Like the real one, it can lose a proposal, commit it without
//! an answer, or commit it under a leader that has been replaced.

mod election;
mod replication;

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_engine::Batch;
use baton_engine::leader::contact_table::ContactTable;

use super::leader_term::LeaderTerm;
use super::timer::Timer;
use super::{HEARTBEAT_MS, Order, ScheduledEvent, Site, World};
use crate::marks::Mark;

/// How long a member waits for the leader before it starts an election, shortest and longest, milliseconds.
const ELECTION_MS: (u64, u64) = (600, 1200);

/// One entry of the log; the first of each term is empty.
#[derive(Debug)]
pub(crate) struct LogEntry {
    pub(crate) term: u64,
    pub(crate) batch: Option<Batch>,
}

/// A member's role in its term.
#[derive(Debug, Default)]
pub(crate) enum Role {
    /// It accepts entries from a leader.
    #[default]
    Follower,
    /// It stands for election.
    Candidate { votes: BTreeSet<usize> },
    /// It knows how far each member has come. `first` is the index of its term's first entry.
    Leader { next: Vec<usize>, matched: Vec<usize>, acked_at: Vec<u64>, first: usize },
}

/// A coordinator.
#[derive(Default)]
pub(crate) struct Member {
    pub(crate) generation: u64,
    pub(crate) up: bool,
    pub(crate) region: String,
    pub(crate) term: u64,
    voted: Option<usize>,
    pub(crate) log: Vec<Arc<LogEntry>>,
    pub(crate) commit: usize,
    pub(crate) role: Role,
    last_contact_at: u64,
    timeout_ms: u64,
    /// When it applied the newest entry.
    pub(crate) applied_at: u64,
    pub(crate) leader_term: Option<LeaderTerm>,
    /// Batches that were still waiting when its last term ended. They can reach the log in a later term.
    pub(crate) late_batches: Vec<Batch>,
    /// The error of its wall clock, milliseconds.
    pub(crate) wall_ms: i64,
    pub(crate) started_at: u64,
    pub(crate) contacts: ContactTable,
}

/// Messages between members.
#[derive(Debug, Clone)]
pub(crate) enum Frame {
    Append(Append),
    Appended(Appended),
    Vote { term: u64, last: (u64, usize) },
    Voted { term: u64, granted: bool },
}

/// The leader's entries that follow the one with the index `before`.
#[derive(Debug, Clone)]
pub(crate) struct Append {
    term: u64,
    before: usize,
    before_term: u64,
    entries: Vec<Arc<LogEntry>>,
    commit: usize,
    sent_at: u64,
}

/// The answer to an `Append`. `matched` is `None` if the entries did not fit.
#[derive(Debug, Clone)]
pub(crate) struct Appended {
    term: u64,
    matched: Option<usize>,
    length: usize,
    sent_at: u64,
}

impl Member {
    fn last(&self) -> (u64, usize) {
        (self.log.last().map_or(0, |entry| entry.term), self.log.len())
    }

    fn term_at(&self, index: usize) -> u64 {
        if index == 0 { 0 } else { self.log[index - 1].term }
    }

    pub(crate) fn leads(&self) -> bool {
        self.up && matches!(self.role, Role::Leader { .. })
    }
}

impl World {
    pub(crate) fn add_member(&mut self, member: usize) {
        let agents = &self.script.world.agents;
        let region = agents[member % agents.len()].region.clone();
        self.members.push(Member { region, ..Member::default() });
        self.start_member(member);
    }

    pub(crate) fn start_member(&mut self, member: usize) {
        let generation = self.next_id();
        let now = self.now;
        let coordinator = &mut self.members[member];
        if coordinator.up {
            return;
        }
        (coordinator.up, coordinator.generation, coordinator.last_contact_at, coordinator.role) =
            (true, generation, now, Role::Follower);
        (coordinator.commit, coordinator.applied_at, coordinator.started_at) = (0, now, now);
        coordinator.contacts = ContactTable::new(&coordinator.region);
        self.note(|| format!("member {member} starts"));
        if !self.order(Order::Start(Site::Member(member))) {
            self.arm_election(member);
            if self.watches_regions() {
                self.start_timer(member, 1, Timer::Poll);
            }
        }
    }

    pub(crate) fn kill_member(&mut self, member: usize) {
        if !self.members[member].up {
            return;
        }
        self.note(|| format!("member {member} dies"));
        if self.members[member].leads() || self.orders.is_some() && self.current_leader() == Some(member) {
            self.totals.leader_deaths += 1;
        }
        self.order(Order::Stop(Site::Member(member)));
        self.end_term(member, "its coordinator died");
        let coordinator = &mut self.members[member];
        (coordinator.up, coordinator.role) = (false, Role::Follower);
        coordinator.late_batches.clear();
    }

    pub(super) fn peers(&self, member: usize) -> impl Iterator<Item = usize> + use<> {
        (0..self.members.len()).filter(move |peer| *peer != member)
    }

    fn majority(&self) -> usize {
        self.members.len() / 2 + 1
    }

    fn send_frame(&mut self, from: usize, to: usize, frame: Frame) {
        let random_key = ("frame", from, to, self.sequence);
        let drops = if self.is_calm() { 0 } else { self.script.world.drops };
        if self.links.is_cut_between(from, to) || self.chance.percent(drops, random_key) {
            return;
        }
        let delay = self.random_between(1, self.script.world.delay_ms, ("way", random_key));
        self.schedule_after(delay, ScheduledEvent::Raft { to, from, frame });
    }

    pub(crate) fn on_frame(&mut self, to: usize, from: usize, frame: Frame) {
        if !self.members[to].up || self.links.is_cut_between(from, to) {
            return;
        }
        match frame {
            Frame::Append(append) => self.on_append(to, from, append),
            Frame::Appended(appended) => self.on_appended(to, from, appended),
            Frame::Vote { term, last } => self.on_vote(to, from, term, last),
            Frame::Voted { term, granted } => {
                self.observe_term(to, term);
                if granted && self.members[to].term == term {
                    self.on_voted(to, from);
                }
            }
        }
    }

    fn observe_term(&mut self, member: usize, term: u64) {
        if term > self.members[member].term {
            (self.members[member].term, self.members[member].voted) = (term, None);
            self.follow(member);
        }
    }

    fn follow(&mut self, member: usize) {
        let led = self.members[member].leads();
        self.members[member].role = Role::Follower;
        if led {
            self.note(|| format!("member {member} hears of a newer term"));
            self.end_term(member, "another leader was elected");
            self.arm_election(member);
        }
    }

    /// The member that leads, as an outsider would find it: the one with the newest term.
    pub(crate) fn current_leader(&self) -> Option<usize> {
        if self.orders.is_some() {
            // Taken from the log. Real coordinators are numbered from 1.
            let known = self.applied_log.state.leader.node.checked_sub(1)?;
            return usize::try_from(known).ok().filter(|member| self.members[*member].up);
        }
        let leaders = (0..self.members.len()).filter(|member| self.members[*member].leader_term.is_some());
        leaders.max_by_key(|member| self.members[*member].term)
    }

    /// Marks the rows in which an old leader continued in a minority while another was elected.
    pub(crate) fn mark_stale_leaders(&mut self, newer: usize) {
        for member in 0..self.members.len() {
            if member != newer && self.members[member].leads() {
                let frozen = self.is_member_frozen(member);
                self.hit(if frozen { Mark::Z05 } else { Mark::P04 });
            }
        }
    }
}
