//! Carries out a leader's term: proposals, leases, ticks and conditions. The rules are in `baton_engine::leader`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use baton_engine::command::Subject;
use baton_engine::leader::contacts::{CHECK_INTERVAL_MS, FIRST_CHECK_MS};
use baton_engine::leader::leases::{LeaseConfig, Leases};
use baton_engine::leader::outage;
use baton_engine::{Answer, Batch, Command, Stamp, State};

use super::proposal::{Caller, ProposalResult, Question};
use super::session::{Down, Session};
use super::timer::Timer;
use super::{HEARTBEAT_MS, LEASE_MS, RENEW_MS, World};
use crate::marks::Mark;
use crate::sabotage::Sabotage;

/// How long the leader waits for a quorum before it tells the caller that the result is unknown, milliseconds.
const ANSWER_TIMEOUT_MS: u64 = 4000;
/// How long a proposal that got no quorum waits before it is repeated, milliseconds.
const RETRY_INTERVAL_MS: u64 = 50;

struct InFlightEntry {
    index: usize,
    callers: Vec<Caller>,
}

/// The state of a leader during its term.
pub(crate) struct LeaderTerm {
    pub(crate) term: u64,
    /// Its `BeginTerm` is committed.
    pub(crate) has_begun: bool,
    base_ms: u64,
    base_at: u64,
    pub(crate) leases: Leases,
    pub(crate) sessions: BTreeMap<u64, Session>,
    queue: Vec<(Command, Caller)>,
    flight: Option<InFlightEntry>,
    under_way: BTreeSet<Question>,
    ticking: bool,
    /// When it checks the contacts next; `None` while it waits for a proposal about them.
    contacts_due: Option<u64>,
    /// Whether a quorum had answered recently at the last check.
    had_quorum: bool,
    wake_at: Option<u64>,
    /// The state that this leader knows, if other members have applied newer entries.
    pub(crate) stale_state: Option<State>,
}

impl LeaderTerm {
    /// The cluster time at this simulated time.
    fn time_ms(&self, now: u64) -> u64 {
        self.base_ms + (now - self.base_at)
    }
}

impl World {
    /// The state as the leader knows it.
    pub(crate) fn leader_state(&self, member: usize) -> &State {
        let leader = self.members[member].leader_term.as_ref();
        leader.and_then(|leader| leader.stale_state.as_ref()).unwrap_or(&self.applied_log.state)
    }

    pub(crate) fn start_term(&mut self, member: usize) {
        let coordinator = &self.members[member];
        let base_ms = self.applied_log.state.stamp.time_ms + (self.now - coordinator.applied_at);
        let leader = LeaderTerm {
            term: coordinator.term,
            has_begun: false,
            base_ms,
            base_at: self.now,
            leases: Leases::new(lease_config()),
            sessions: BTreeMap::new(),
            queue: Vec::new(),
            flight: None,
            under_way: BTreeSet::new(),
            ticking: false,
            contacts_due: self.watches_regions().then_some(self.now + FIRST_CHECK_MS),
            had_quorum: true,
            wake_at: None,
            stale_state: None,
        };
        self.members[member].leader_term = Some(leader);
        self.propose_begin_term(member);
    }

    pub(crate) fn propose_begin_term(&mut self, member: usize) {
        self.propose(member, Command::BeginTerm { node: member as u64 }, Caller::BeginTerm);
        let running = self.members.iter().filter(|member| member.up);
        let uptimes: Vec<_> =
            running.map(|member| Duration::from_millis(self.now - member.started_at)).collect();
        if let Some(command) = outage::detect(&self.applied_log.state, self.wall_ms(member), &uptimes) {
            self.propose(member, command, Caller::Nobody);
        }
    }

    fn wall_ms(&self, member: usize) -> i64 {
        1_700_000_000_000 + self.now as i64 + self.members[member].wall_ms
    }

    /// Ends a leader's term. Callers that still wait get no answer.
    pub(crate) fn end_term(&mut self, member: usize, why: &str) {
        let Some(mut leader) = self.members[member].leader_term.take() else { return };
        self.note(|| format!("member {member} ends its term {}: {why}", leader.term));
        if leader.flight.is_some() && leader.has_begun {
            self.hit(Mark::M02);
        }
        for (id, session) in std::mem::take(&mut leader.sessions) {
            self.send_down(member, session.place, id, Down::Close);
        }
        let stamp = self.stamp_of(member, &leader);
        let commands: Vec<Command> = leader.queue.into_iter().map(|(command, _)| command).collect();
        if !commands.is_empty() && self.chance.percent(50, ("late", member, leader.term)) {
            self.members[member].late_batches.push(Batch { stamp, term: leader.term, commands });
        }
    }

    fn stamp_of(&self, member: usize, leader: &LeaderTerm) -> Stamp {
        Stamp { time_ms: leader.time_ms(self.now), wall_ms: self.wall_ms(member) }
    }

    /// Proposes a command. This is the only way into the log.
    pub(crate) fn propose(&mut self, member: usize, command: Command, caller: Caller) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        leader.queue.push((command, caller));
        self.wake(member, 0);
    }

    /// Makes the leader check its duties after this delay, unless it will do so earlier.
    pub(crate) fn wake(&mut self, member: usize, ms: u64) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if leader.wake_at.is_some_and(|at| at >= self.now && at <= self.now + ms) {
            return;
        }
        leader.wake_at = Some(self.now + ms);
        self.start_timer(member, ms, Timer::Leader);
    }

    pub(crate) fn run_leader(&mut self, member: usize) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        leader.wake_at = None;
        if leader.has_begun {
            self.expire_leases(member);
            self.propose_tick(member);
            self.evaluate(member);
            self.check_contacts(member);
            self.send_effects(member);
        }
        self.write(member);
        self.schedule_wake(member);
    }

    fn schedule_wake(&mut self, member: usize) {
        let Some(leader) = self.members[member].leader_term.as_ref().filter(|leader| leader.has_begun) else {
            return;
        };
        let lease_end = leader.leases.next_end(self.time()).as_millis() as u64;
        let lease = if leader.had_quorum { lease_end } else { self.now + 100 };
        let deadline = self.leader_state(member).next_deadline_ms().filter(|_| !leader.ticking);
        let deadline = deadline.map(|time_ms| leader.base_at + time_ms.saturating_sub(leader.base_ms));
        let next = deadline.into_iter().chain(leader.contacts_due).fold(lease, u64::min);
        self.wake(member, next.saturating_sub(self.now).max(1));
    }

    fn expire_leases(&mut self, member: usize) {
        let (now, has_quorum) = (self.time(), self.has_quorum(member));
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        leader.had_quorum = has_quorum;
        for instance in leader.leases.take_expired(now, has_quorum) {
            self.note(|| format!("the lease of {} ran out at member {member}", instance.agent));
            let command = Command::ExpireAgent { instance: instance.clone() };
            self.propose(member, command, Caller::Expire(instance));
        }
    }

    fn propose_tick(&mut self, member: usize) {
        let deadline = self.leader_state(member).next_deadline_ms();
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if !leader.ticking && deadline.is_some_and(|deadline| deadline <= leader.time_ms(self.now)) {
            leader.ticking = true;
            self.propose(member, Command::Tick, Caller::Tick);
        }
    }

    fn check_contacts(&mut self, member: usize) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if leader.contacts_due.take_if(|due| *due <= self.now).is_some() {
            let time_ms = leader.time_ms(self.now);
            match self.contact_command(member, time_ms) {
                Some(command) => self.propose(member, command, Caller::Contacts),
                None => self.deliver_result(member, Caller::Contacts, ProposalResult::Done(Answer::Done)),
            }
        }
    }

    fn evaluate(&mut self, member: usize) {
        let rules = self.leader_state(member).rules();
        for one in self.leader_state(member).evaluations() {
            let question = (one.run.clone(), one.step.clone(), one.subject);
            let Some(leader) = self.members[member].leader_term.as_mut() else { return };
            if leader.under_way.insert(question.clone()) {
                let result = self.law_state.evaluate_cached(&one);
                let command = match result {
                    Ok(false) if one.subject == Subject::Gate => one.answer(rules),
                    result => {
                        Command::Evaluate { run: one.run, step: one.step, subject: one.subject, result }
                    }
                };
                self.start_timer(member, 1, Timer::Propose(command, Caller::Evaluate(question)));
            }
        }
    }

    /// Writes one entry at a time. Meanwhile, commands collect for the next one.
    fn write(&mut self, member: usize) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if leader.flight.is_some() || leader.queue.is_empty() {
            return;
        }
        let (commands, callers): (Vec<_>, Vec<_>) = std::mem::take(&mut leader.queue).into_iter().unzip();
        let Some(leader) = self.members[member].leader_term.as_ref() else { return };
        let batch = Batch { stamp: self.stamp_of(member, leader), term: leader.term, commands };
        let index = self.append(member, batch);
        if let Some(leader) = self.members[member].leader_term.as_mut() {
            leader.flight = Some(InFlightEntry { index, callers });
        }
        self.start_timer(member, ANSWER_TIMEOUT_MS, Timer::ProposalTimeout(index));
    }

    pub(crate) fn time_out_proposal(&mut self, member: usize, index: usize) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        let Some(flight) = leader.flight.take_if(|flight| flight.index == index) else { return };
        for caller in flight.callers {
            self.deliver_result(member, caller, ProposalResult::Unknown);
        }
        self.wake(member, 0);
    }

    /// Answers the callers whose entry has been applied at this member.
    pub(crate) fn answer_applied(&mut self, member: usize) {
        let commit = self.members[member].commit;
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if let Some(flight) = leader.flight.take_if(|flight| flight.index <= commit) {
            let replies = self.applied_log.replies[flight.index - 1].clone();
            for (caller, reply) in flight.callers.into_iter().zip(replies) {
                self.deliver_result(member, caller, reply.into());
            }
        }
        self.wake(member, 0);
    }

    fn deliver_result(&mut self, member: usize, caller: Caller, result: ProposalResult) {
        match (caller, self.members[member].leader_term.as_mut()) {
            (Caller::Client { client, attempt }, _) => self.answer_client(client, attempt, result),
            (Caller::Nobody, _) | (_, None) => {}
            (Caller::BeginTerm, _) => match result {
                ProposalResult::Done(_) => self.begin_leading(member),
                ProposalResult::Rejected(_) => self.end_term(member, "it is refused"),
                // The answer may have been lost although the entry was committed.
                ProposalResult::NotLeader if self.has_term_begun(member) => self.begin_leading(member),
                _ => self.start_timer(member, RETRY_INTERVAL_MS, Timer::BeginTerm),
            },
            (Caller::Join { session, before }, _) => self.answer_join(member, session, before, result),
            (Caller::Begin { session, key }, _) => self.answer_begin(member, session, key, result),
            (Caller::Report { session, key }, _) => self.answer_report(member, session, key, result),
            (Caller::Expire(instance), _) if matches!(result, ProposalResult::Unknown) => {
                let command = Command::ExpireAgent { instance: instance.clone() };
                let again = Timer::Propose(command, Caller::Expire(instance));
                self.start_timer(member, RETRY_INTERVAL_MS, again);
            }
            (Caller::Expire(instance), Some(leader)) => leader.leases.finish_expiry(&instance),
            (Caller::Tick, Some(leader)) => leader.ticking = false,
            (Caller::Contacts, Some(leader)) => leader.contacts_due = Some(self.now + CHECK_INTERVAL_MS),
            (Caller::Evaluate(question), Some(leader)) => drop(leader.under_way.remove(&question)),
        }
    }

    fn has_term_begun(&self, member: usize) -> bool {
        let (term, known) = (self.members[member].term, &self.applied_log.state.leader);
        known.term == term && known.node == member as u64
    }

    fn begin_leading(&mut self, member: usize) {
        let (now, running) = (self.time(), self.leader_state(member).active.len());
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if leader.has_begun {
            return;
        }
        leader.has_begun = true;
        leader.leases.inherit(leader.stale_state.as_ref().unwrap_or(&self.applied_log.state), now);
        let term = leader.term;
        self.note(|| format!("member {member} begins term {term}"));
        self.totals.terms += 1;
        self.totals.takeovers += running as u64;
        self.mark_stale_leaders(member);
        self.mark_lost_leader_region(running);
        self.wake(member, 0);
    }

    /// Whether the leader may promise a lease: a quorum has followed it within the margin of leases.
    pub(crate) fn has_quorum(&self, member: usize) -> bool {
        self.is_sabotaged(Sabotage::RenewWithoutQuorum)
            || Duration::from_millis(self.now - self.quorum_acked_at(member)) <= lease_config().margin
    }
}

fn lease_config() -> LeaseConfig {
    LeaseConfig::new(LEASE_MS, RENEW_MS, HEARTBEAT_MS)
}
