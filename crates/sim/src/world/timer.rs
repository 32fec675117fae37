//! The timers of a member.

use baton_engine::Command;
use baton_engine::regions::ASKED_EVERY_MS;

use super::proposal::Caller;
use super::{ScheduledEvent, World};

/// What a member does when a timer fires.
#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "few wait at once")]
pub(crate) enum Timer {
    Election,
    Heartbeat,
    /// The member polls the others.
    Poll,
    Leader,
    /// The wait for a quorum ends for the entry with this index.
    ProposalTimeout(usize),
    /// The wait for an answer from a welcomed agent ends.
    HelloTimeout(u64),
    BeginTerm,
    Propose(Command, Caller),
}

impl World {
    /// Starts a timer that fires only if the member has not restarted meanwhile.
    pub(crate) fn start_timer(&mut self, member: usize, ms: u64, timer: Timer) {
        let generation = self.members[member].generation;
        self.schedule_after(ms, ScheduledEvent::Member { member, generation, timer });
    }

    pub(crate) fn on_timer(&mut self, member: usize, generation: u64, timer: Timer) {
        if !self.members[member].up || self.members[member].generation != generation {
            return;
        }
        match timer {
            Timer::Election => self.election_due(member),
            Timer::Poll => {
                self.poll_members(member);
                self.start_timer(member, ASKED_EVERY_MS, Timer::Poll);
            }
            Timer::Heartbeat => self.heartbeat(member),
            Timer::Leader => self.run_leader(member),
            Timer::ProposalTimeout(index) => self.time_out_proposal(member, index),
            Timer::HelloTimeout(session) => self.handle_hello_timeout(member, session),
            Timer::BeginTerm => self.propose_begin_term(member),
            Timer::Propose(command, caller) => self.propose(member, command, caller),
        }
    }
}
