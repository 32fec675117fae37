//! Streams between agents and the leader. The leader's rules are in `baton_engine::leader`.

use std::collections::BTreeMap;

use baton_agent::attempt::{Assignment, Key, Report};
use baton_engine::command::{AttemptKey, Join};
use baton_engine::leader::leases::{Renewal, ReplacedLease};
use baton_engine::leader::session::{Dispatcher, join_command, stop_abandoned};
use baton_engine::{Command, Effect, Rejection};

use super::convert::{assignment_down, key_down, key_up, recount_up, report_up};
use super::proposal::{Caller, ProposalResult};
use super::timer::Timer;
use super::{ScheduledEvent, World};
use crate::marks::Mark;
use crate::sabotage::Sabotage;
use crate::script::Trigger;

/// How long a welcomed agent may take to answer, milliseconds.
const HELLO_TIMEOUT_MS: u64 = 3000;

/// Messages from an agent. `Recount` says what the journal holds, and what it remembers as over.
#[derive(Debug, Clone)]
pub(crate) enum Up {
    Hello { join: Join, held: Vec<Key> },
    Recount { held: Vec<Key>, over: Vec<Key>, is_undo: BTreeMap<u64, bool> },
    Renew { sequence: u64, answered: u64 },
    Begin(Key),
    Ready(Key),
    Report(Report),
    Goodbye,
    Close,
}

/// Messages from the leader.
#[derive(Debug, Clone)]
pub(crate) enum Down {
    Welcome { term: u64, recount: bool },
    Refused(String),
    Renewed(u64),
    Assign(Assignment),
    AssignBegun(Assignment),
    Stop { key: Key, reason: String },
    BeginAnswer { key: Key, begun: bool, reason: String },
    Acknowledged(Key),
    Close,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The agent was welcomed, and has not answered yet.
    Greeted,
    /// The command for the agent's join is not committed yet.
    Joining,
    Open,
}

/// The leader's end of a stream.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) place: usize,
    join: Join,
    held: Vec<Key>,
    stage: Stage,
    /// After a restore, the agent must report its attempts before it joins.
    must_recount: bool,
    waiting: Vec<Up>,
    dispatcher: Dispatcher,
}

impl World {
    pub(crate) fn send_up(&mut self, place: usize, member: usize, session: u64, message: Up) {
        let repeated = matches!(message, Up::Begin(_) | Up::Report(_));
        self.send(ScheduledEvent::Up { member, place, session, message }, repeated);
    }

    pub(crate) fn send_down(&mut self, member: usize, place: usize, session: u64, message: Down) {
        let repeated = matches!(
            message,
            Down::Assign(_) | Down::AssignBegun(_) | Down::Stop { .. } | Down::BeginAnswer { .. }
        );
        self.send(ScheduledEvent::Down { member, place, session, message }, repeated);
    }

    fn send(&mut self, scheduled: ScheduledEvent, repeatable: bool) {
        let random_key = ("stream", self.sequence);
        let (longest, reorder) = (self.script.world.delay_ms, self.script.world.reorder);
        let at = self.now + self.random_between(1, longest, random_key);
        let at = if reorder { at } else { self.links.in_order(&scheduled, at) };
        if repeatable && self.chance.percent(self.script.world.duplicates, ("twice", random_key)) {
            let later = at + self.random_between(1, 20 * longest, ("later", random_key));
            self.schedule_at(later, scheduled.clone());
        }
        self.schedule_at(at, scheduled);
    }

    pub(crate) fn arrive_up(&mut self, member: usize, place: usize, id: u64, message: Up) {
        if !self.links.is_uplink_open(place, member) {
            return self.links.hold(ScheduledEvent::Up { member, place, session: id, message });
        }
        if !self.members[member].up {
            return;
        }
        if let Up::Hello { join, held } = message {
            return self.handle_hello(member, place, id, join, held);
        }
        let Some(session) = self.session_mut(member, id) else { return };
        match session.stage {
            _ if matches!(message, Up::Close) => self.close_session(member, id),
            Stage::Greeted => {
                session.waiting.push(message);
                let has_recounted = session.waiting.iter().any(|one| matches!(one, Up::Recount { .. }));
                if has_recounted || !session.must_recount {
                    session.stage = Stage::Joining;
                    self.admit(member, id);
                }
            }
            Stage::Joining => session.waiting.push(message),
            Stage::Open => self.handle_message(member, id, message),
        }
    }

    fn handle_hello(&mut self, member: usize, place: usize, id: u64, join: Join, held: Vec<Key>) {
        let now = self.time();
        self.members[member].contacts.record_agent(&join.region, now);
        // Without a quorum, this leader would only keep the agent from finding a newer one.
        if !self.has_quorum(member) {
            return;
        }
        let Some(leader) = self.members[member].leader_term.as_mut().filter(|leader| leader.has_begun) else {
            return;
        };
        let mut others =
            leader.sessions.iter().filter(|(_, other)| other.join.instance.agent == join.instance.agent);
        let ids: Vec<u64> = others.clone().map(|(id, _)| *id).collect();
        if others.any(|(_, other)| other.join.instance != join.instance || other.join.host != join.host) {
            self.hit(Mark::A09);
            let reason = "an agent of that name is connected already".to_owned();
            return self.send_down(member, place, id, Down::Refused(reason));
        }
        ids.into_iter().for_each(|other| self.close_session(member, other));
        let recount = self.leader_state(member).reconciliation.wants(&join.instance);
        let dispatcher = Dispatcher::new(self.leader_state(member).rules().version());
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        let session = Session {
            place,
            join,
            held,
            stage: Stage::Greeted,
            must_recount: recount,
            waiting: Vec::new(),
            dispatcher,
        };
        leader.sessions.insert(id, session);
        let term = leader.term;
        self.send_down(member, place, id, Down::Welcome { term, recount });
        self.start_timer(member, HELLO_TIMEOUT_MS, Timer::HelloTimeout(id));
    }

    pub(crate) fn handle_hello_timeout(&mut self, member: usize, id: u64) {
        if self.session(member, id).is_some_and(|session| session.stage == Stage::Greeted) {
            self.close_session(member, id);
        }
    }

    /// Lets an agent join. Its lease is granted first, so that it never gets a step without one.
    fn admit(&mut self, member: usize, id: u64) {
        let now = self.time();
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        let Some(session) = leader.sessions.get(&id) else { return };
        let (join, instance) = (session.join.clone(), session.join.instance.clone());
        // The expiry of its last lease is not committed yet, so the agent must try again.
        let Some(before) = leader.leases.grant_on_connect(&instance, now) else {
            return self.close_session(member, id);
        };
        let recount = session.waiting.iter().find_map(|message| match message {
            Up::Recount { held, over, is_undo } => Some(recount_up(instance.clone(), held, over, is_undo)),
            _ => None,
        });
        let mut commands: Vec<_> =
            join_command(self.leader_state(member), join, false).into_iter().chain(recount).collect();
        match commands.pop() {
            None => self.open_session(member, id),
            // The answer to the last command covers both, because an agent that may not join has nothing to recount.
            Some(last) => {
                commands.into_iter().for_each(|first| self.propose(member, first, Caller::Nobody));
                self.propose(member, last, Caller::Join { session: id, before });
            }
        }
        self.wake(member, 0);
    }

    pub(crate) fn answer_join(
        &mut self,
        member: usize,
        id: u64,
        before: ReplacedLease,
        result: ProposalResult,
    ) {
        match result {
            ProposalResult::Done(_) => self.open_session(member, id),
            ProposalResult::Rejected(rejection) => {
                self.hit(Mark::A09);
                let Some(leader) = self.members[member].leader_term.as_mut() else { return };
                if let Some(session) = leader.sessions.remove(&id) {
                    leader.leases.undo_grant(&session.join.instance, before);
                    self.send_down(member, session.place, id, Down::Refused(rejection.to_string()));
                }
            }
            ProposalResult::NotLeader | ProposalResult::Unknown => self.close_session(member, id),
        }
    }

    fn open_session(&mut self, member: usize, id: u64) {
        let Some(session) = self.session_mut(member, id) else { return };
        session.stage = Stage::Open;
        let (waiting, held) = (std::mem::take(&mut session.waiting), session.held.clone());
        let (place, agent) = (session.place, session.join.instance.agent.clone());
        self.note(|| format!("member {member} opens session {id} with {agent} in place {place}"));
        for stop in stop_abandoned(self.leader_state(member), &agent, held.iter().map(key_up)) {
            self.send_effect(member, place, id, stop);
        }
        waiting.into_iter().for_each(|message| self.handle_message(member, id, message));
        self.wake(member, 0);
    }

    pub(crate) fn close_session(&mut self, member: usize, id: u64) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        if let Some(session) = leader.sessions.remove(&id) {
            self.send_down(member, session.place, id, Down::Close);
        }
    }

    /// Sends agents the effects that they were not sent in their current session.
    pub(crate) fn send_effects(&mut self, member: usize) {
        let Some(leader) = self.members[member].leader_term.as_ref() else { return };
        let open = leader.sessions.iter().filter(|(_, session)| session.stage == Stage::Open);
        let open: Vec<u64> = open.map(|(id, _)| *id).collect();
        open.into_iter().for_each(|id| self.send_session_effects(member, id));
    }

    fn send_session_effects(&mut self, member: usize, id: u64) {
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        let Some(session) = leader.sessions.get_mut(&id) else { return };
        let (state, place) = (leader.stale_state.as_ref().unwrap_or(&self.applied_log.state), session.place);
        let Some(effects) = session.dispatcher.next_effects(state, &session.join.instance) else {
            return self.close_session(member, id);
        };
        effects.into_iter().for_each(|effect| self.send_effect(member, place, id, effect));
    }

    fn send_effect(&mut self, member: usize, place: usize, id: u64, effect: Effect) {
        let message = match effect {
            Effect::Assign(assignment) => {
                let term = self.members[member].term;
                self.law_state.record_assignment_sent(&mut self.marks, assignment.key.token, term);
                let wrap = if assignment.begun { Down::AssignBegun } else { Down::Assign };
                wrap(assignment_down(assignment))
            }
            Effect::Stop { key, reason } => Down::Stop { key: key_down(&key), reason },
        };
        self.send_down(member, place, id, message);
    }

    /// Handles a message on an open stream.
    fn handle_message(&mut self, member: usize, id: u64, message: Up) {
        match message {
            Up::Hello { .. } | Up::Close => self.close_session(member, id),
            // It was proposed together with the join.
            Up::Recount { .. } => {}
            Up::Goodbye => {
                let instance = self.session(member, id).map(|session| session.join.instance.clone());
                self.close_session(member, id);
                let notes = self.leader_state(member).rules().doubts_silence()
                    && !self.is_sabotaged(Sabotage::ForgetGoodbyes);
                if let Some(instance) = instance.filter(|_| notes) {
                    self.propose(member, Command::StopAgent { instance }, Caller::Nobody);
                }
            }
            Up::Renew { sequence, answered } => self.handle_renewal(member, id, sequence, answered),
            Up::Begin(key) => self.handle_begin(member, id, key),
            Up::Ready(key) => {
                let Some(session) = self.session(member, id) else { return };
                let (instance, key) = (session.join.instance.clone(), key_up(&key));
                let ready = Command::Ready { instance, key, outputs: Default::default() };
                self.propose(member, ready, Caller::Nobody);
            }
            Up::Report(report) => self.handle_report(member, id, report),
        }
    }

    fn handle_renewal(&mut self, member: usize, id: u64, sequence: u64, answered: u64) {
        let (now, has_quorum) = (self.time(), self.has_quorum(member));
        let Some(leader) = self.members[member].leader_term.as_mut() else { return };
        let Some(session) = leader.sessions.get(&id) else { return };
        let (place, instance) = (session.place, session.join.instance.clone());
        let renewal = Renewal { sequence, confirmed: answered, busy: session.dispatcher.is_busy() };
        if has_quorum && leader.leases.renew(&instance, renewal, now).is_some() {
            self.send_down(member, place, id, Down::Renewed(sequence));
        }
    }

    fn handle_begin(&mut self, member: usize, id: u64, key: Key) {
        let Some(session) = self.session(member, id) else { return };
        let (instance, key) = (session.join.instance.clone(), key_up(&key));
        let command = Command::Begin { instance, key: key.clone() };
        self.propose(member, command, Caller::Begin { session: id, key });
    }

    pub(crate) fn answer_begin(&mut self, member: usize, id: u64, key: AttemptKey, result: ProposalResult) {
        let Some(place) = self.session(member, id).map(|session| session.place) else { return };
        let (begun, reason) = match result {
            ProposalResult::Done(_) => (true, String::new()),
            ProposalResult::Rejected(rejection) => (false, rejection.to_string()),
            ProposalResult::NotLeader | ProposalResult::Unknown => return,
        };
        self.send_down(member, place, id, Down::BeginAnswer { key: key_down(&key), begun, reason });
    }

    fn handle_report(&mut self, member: usize, id: u64, report: Report) {
        let Some(session) = self.session(member, id) else { return };
        let (instance, place, key) = (session.join.instance.clone(), session.place, report.key.clone());
        self.fire_trigger(Trigger::Reported, Some(place));
        self.law_state.record_report_arrived(&mut self.marks, key.token, self.members[member].term);
        if self.is_sabotaged(Sabotage::DropLateReports) && self.is_late(member, &key) {
            return;
        }
        if self.is_sabotaged(Sabotage::AcknowledgeBeforeCommit) {
            self.send_down(member, place, id, Down::Acknowledged(key.clone()));
        }
        let command = report_up(instance, report, self.script.world.cluster_version);
        self.propose(member, command, Caller::Report { session: id, key: key_up(&key) });
    }

    pub(crate) fn answer_report(&mut self, member: usize, id: u64, key: AttemptKey, result: ProposalResult) {
        if let ProposalResult::Done(_) | ProposalResult::Rejected(Rejection::NotFound(_)) = result
            && let Some(session) = self.session(member, id)
        {
            self.send_down(member, session.place, id, Down::Acknowledged(key_down(&key)));
        }
    }

    fn session(&self, member: usize, id: u64) -> Option<&Session> {
        self.members[member].leader_term.as_ref().and_then(|leader| leader.sessions.get(&id))
    }

    fn session_mut(&mut self, member: usize, id: u64) -> Option<&mut Session> {
        self.members[member].leader_term.as_mut()?.sessions.get_mut(&id)
    }

    /// Whether the attempt is not the one that its step waits for.
    fn is_late(&self, member: usize, key: &Key) -> bool {
        let state = self.leader_state(member);
        let run = state.runs.get(&key.run);
        let index = run.and_then(|run| baton_engine::scope::find(run, &state.plans, &key.step));
        let attempt = run.zip(index).and_then(|(run, index)| run.steps[index].attempt());
        attempt.is_none_or(|attempt| attempt.token != key.token || attempt.lapsed)
    }
}
