//! An agent's process: the real ledger, and a simulated process that carries out its decisions.

use std::collections::BTreeSet;

use baton_agent::attempt::{Assignment, Key};
use baton_agent::journal::{Fact, Facts, Open, Owner};
use baton_agent::lease::Renewals;
use baton_agent::ledger::{Decision, Event, Ledger};
use baton_engine::command::{AgentInstance, Join};

use super::session::{Down, Up};
use super::{LEASE_MS, Order, RENEW_MS, ScheduledEvent, Site, World};
use crate::marks::Mark;
use crate::sabotage::Sabotage;
use crate::script::Trigger;

/// Pause between two searches for the leader, milliseconds.
const SEEK_INTERVAL_MS: u64 = 250;
/// Pause after a refusal, milliseconds.
const REFUSAL_BACKOFF_MS: u64 = 2000;

/// Events inside an agent's process.
#[derive(Debug, Clone)]
pub(crate) enum AgentEvent {
    /// Continues the search with this number; ignored once another search has begun.
    Seek(u64),
    Renew(u64),
    Synced,
    Launch(Assignment),
    Inspect(u64),
    /// The process of a step with `lasts` is ready.
    Ready(u64),
    PreventStart(Key),
    EndOrphans(Key),
}

/// The stream to a leader.
struct Stream {
    id: u64,
    member: usize,
    renewals: Renewals,
}

/// A running agent.
pub(crate) struct Process {
    pub(crate) generation: u64,
    pub(crate) ledger: Ledger,
    pub(crate) incarnation: String,
    /// Journal entries that are not durable yet, each with the token that waits for them.
    unsynced: Vec<(Vec<Fact>, Option<u64>)>,
    /// How many of them the current sync covers.
    syncing: usize,
    stream: Option<Stream>,
    /// How often it has lost its leader and begun a new search.
    searches: u64,
    asked: BTreeSet<u64>,
    highest_term: u64,
    not_before: u64,
    pub(crate) frozen_begin: bool,
}

impl World {
    /// Starts the agent of a place, unless it runs already or its machine is off.
    pub(crate) fn start_agent(&mut self, place: usize) {
        let host = &self.places[place];
        if host.process.is_some() || host.removed || !self.machines[host.machine].up {
            return;
        }
        let journal = self.recover(place);
        if journal.facts.open.values().any(|open| matches!(open, Open::Finished(_))) {
            self.hit(Mark::A07);
        }
        let generation = self.next_id();
        let ledger = Ledger::restore(journal.facts, self.places[place].slots, &self.boot_id(place));
        let unsettled = ledger.unsettled();
        self.note(|| {
            format!("agent in place {place} starts as {} and looks at {unsettled:?}", journal.incarnation)
        });
        self.places[place].process = Some(Process {
            generation,
            ledger,
            incarnation: journal.incarnation,
            unsynced: Vec::new(),
            syncing: 0,
            stream: None,
            searches: 0,
            asked: BTreeSet::new(),
            highest_term: 0,
            not_before: 0,
            frozen_begin: false,
        });
        if self.order(Order::Start(Site::Place(place))) {
            return;
        }
        for token in unsettled {
            let seen = self.inspect_recovered_attempt(place, token);
            self.apply_event(place, Event::Inspected { token, seen });
        }
        self.schedule_agent_event(place, 1, AgentEvent::Seek(0));
    }

    /// The agent tells the leader that it is being stopped.
    pub(crate) fn say_goodbye(&mut self, place: usize) {
        let stream = self.places[place].process.as_mut().and_then(|process| process.stream.take());
        if let Some(stream) = stream {
            self.send_up(place, stream.member, stream.id, Up::Goodbye);
        }
    }

    /// Ends the agent's process. After a power cut, everything that was not synced is lost.
    pub(crate) fn stop_agent(&mut self, place: usize, power_cut: bool) {
        let Some(process) = self.places[place].process.take() else { return };
        self.note(|| format!("agent in place {place} dies"));
        let lines = ("lines", place, process.generation);
        let survive =
            if power_cut { 0 } else { self.random_between(0, process.unsynced.len() as u64, lines) };
        let unsynced: Vec<Fact> =
            process.unsynced.into_iter().take(survive as usize).flat_map(|(facts, _)| facts).collect();
        self.make_durable(place, unsynced);
        if !power_cut {
            // If an agent dies, its supervisors sync the exit records that they had only told it about.
            let folders = self.places[place].disk.folders.values_mut();
            folders.for_each(|folder| folder.exit_unsynced = false);
        }
        self.order(Order::Stop(Site::Place(place)));
        if let Some(stream) = process.stream {
            self.send_up(place, stream.member, stream.id, Up::Close);
        }
    }

    fn make_durable(&mut self, place: usize, facts: Vec<Fact>) {
        if let Some(journal) = &mut self.places[place].disk.journal {
            facts.into_iter().for_each(|fact| journal.facts.absorb(fact));
        }
    }

    pub(crate) fn schedule_agent_event(&mut self, place: usize, ms: u64, what: AgentEvent) {
        if let Some(generation) = self.places[place].process.as_ref().map(|process| process.generation) {
            self.schedule_after(ms, ScheduledEvent::Agent { place, generation, what });
        }
    }

    pub(super) fn handle_agent_event(&mut self, place: usize, generation: u64, what: AgentEvent) {
        if self.places[place].process.as_ref().is_none_or(|process| process.generation != generation) {
            return;
        }
        match what {
            AgentEvent::Seek(search) => self.seek(place, search),
            AgentEvent::Renew(session) => self.renew(place, session),
            AgentEvent::Synced => self.finish_sync(place),
            AgentEvent::Launch(assignment) => self.launch(place, assignment),
            AgentEvent::Inspect(token) => {
                let seen = self.places[place].attempt_files(token);
                self.apply_event(place, Event::Inspected { token, seen });
            }
            AgentEvent::Ready(token) => {
                self.apply_event(place, Event::Ready { token, outputs: Default::default() })
            }
            AgentEvent::PreventStart(key) => {
                self.prevent_start(place, key, "its supervisor ended before the action started")
            }
            AgentEvent::EndOrphans(key) => self.sweep(place, key),
        }
    }

    fn process(&mut self, place: usize) -> Option<&mut Process> {
        self.places[place].process.as_mut()
    }

    fn seek(&mut self, place: usize, search: u64) {
        let now = self.now;
        let Some(process) = self.process(place) else { return };
        if process.stream.is_some() || process.searches != search {
            return;
        }
        let (waits, held) = (process.not_before > now, process.ledger.held());
        if !waits {
            let join = self.join_of(place);
            for member in 0..self.members.len() {
                let session = self.next_id();
                if let Some(process) = self.process(place) {
                    process.asked.insert(session);
                }
                let hello = Up::Hello { join: join.clone(), held: held.clone() };
                self.send_up(place, member, session, hello);
            }
        }
        self.schedule_agent_event(place, SEEK_INTERVAL_MS, AgentEvent::Seek(search));
    }

    fn join_of(&self, place: usize) -> Join {
        let host = &self.places[place];
        let incarnation = host.incarnation().unwrap_or_default().to_owned();
        Join {
            instance: AgentInstance { agent: host.name.clone(), incarnation },
            region: host.region.clone(),
            host: host.host.clone(),
            boot: self.boot_id(place),
            slots: host.slots,
            labels: Default::default(),
        }
    }

    pub(super) fn arrive_down(&mut self, member: usize, place: usize, id: u64, message: Down) {
        if !self.links.is_downlink_open(place, member) {
            return self.links.hold(ScheduledEvent::Down { member, place, session: id, message });
        }
        let now_ns = self.boot_ns(place);
        let Some(process) = self.process(place) else { return };
        let own = process.stream.as_mut().filter(|stream| stream.id == id);
        let own = own.map(|stream| stream.renewals.record_message(now_ns)).is_some();
        match message {
            Down::Welcome { term, recount } => self.handle_welcome(member, place, id, term, recount),
            Down::Refused(reason) => self.handle_refusal(place, id, own, reason),
            _ if !own => {}
            Down::Close => self.lose_stream(place),
            Down::Renewed(sequence) => {
                let answered = process.stream.as_mut().and_then(|one| one.renewals.record_answer(sequence));
                if let Some(until_ns) = answered {
                    self.extend_lease(place, until_ns);
                }
            }
            Down::Assign(assignment) => {
                self.fire_trigger(Trigger::Assigned, Some(place));
                self.law_state.record_delivered(assignment.key.token);
                self.apply_event(place, Event::Assigned(assignment));
            }
            Down::AssignBegun(assignment) => {
                self.law_state.record_delivered(assignment.key.token);
                self.apply_event(place, Event::AssignedAsBegun(assignment));
            }
            Down::Stop { key, reason } => self.apply_event(place, Event::Stop { key, reason }),
            Down::BeginAnswer { key, begun, reason } => {
                if !begun && process.frozen_begin {
                    self.hit(Mark::Z01);
                }
                self.apply_event(place, Event::BeginAnswered { key, begun, reason });
            }
            Down::Acknowledged(key) => {
                crate::laws::acknowledged::check_report(self, place, &key);
                self.apply_event(place, Event::Acknowledged(key));
            }
        }
    }

    fn handle_welcome(&mut self, member: usize, place: usize, id: u64, term: u64, recount: bool) {
        let now_ns = self.boot_ns(place);
        let Some(process) = self.process(place) else { return };
        if process.stream.is_some() || !process.asked.remove(&id) || term < process.highest_term {
            return self.send_up(place, member, id, Up::Close);
        }
        process.highest_term = term;
        process.asked.clear();
        process.stream = Some(Stream { id, member, renewals: Renewals::new(LEASE_MS, now_ns) });
        if self.applied_log.state.rules().names_journal_owners() {
            let owner = Owner { cluster: "the cluster".into(), agent: self.places[place].name.clone() };
            self.apply_event(place, Event::Belongs(owner));
        }
        if recount {
            self.apply_event(place, Event::AskedToRecount);
        }
        self.apply_event(place, Event::Connected);
        self.renew(place, id);
    }

    fn handle_refusal(&mut self, place: usize, id: u64, own: bool, reason: String) {
        let not_before = self.now + REFUSAL_BACKOFF_MS;
        let Some(process) = self.process(place) else { return };
        if own || process.asked.contains(&id) {
            process.not_before = not_before;
            self.note(|| format!("agent in place {place} is refused: {reason}"));
            if own {
                self.lose_stream(place);
            }
        }
    }

    /// Whether an agent wants to join and the leader refuses it.
    pub(crate) fn is_somebody_refused(&self) -> bool {
        if self.orders.is_some() {
            let mut running =
                self.places.iter().filter_map(|place| Some((&place.name, place.incarnation()?)));
            return running.any(|(agent, incarnation)| !self.has_joined(agent, incarnation));
        }
        let lately = self.now.saturating_sub(REFUSAL_BACKOFF_MS);
        let processes = self.places.iter().filter_map(|place| place.process.as_ref());
        processes.filter(|process| process.stream.is_none()).any(|process| process.not_before > lately)
    }

    /// Whether the cluster knows the agent with this journal.
    fn has_joined(&self, agent: &str, incarnation: &str) -> bool {
        let known = self.applied_log.state.agents.by_name.get(agent);
        known.is_some_and(|agent| agent.live && agent.join.instance.incarnation == incarnation)
    }

    fn lose_stream(&mut self, place: usize) {
        if let Some(process) = self.process(place)
            && process.stream.take().is_some()
        {
            process.searches += 1;
            let search = process.searches;
            self.apply_event(place, Event::Disconnected);
            self.schedule_agent_event(place, SEEK_INTERVAL_MS / 2, AgentEvent::Seek(search));
        }
    }

    fn renew(&mut self, place: usize, session: u64) {
        let now_ns = self.boot_ns(place);
        let Some(process) = self.process(place) else { return };
        let Some(stream) = process.stream.as_mut().filter(|stream| stream.id == session) else { return };
        let member = stream.member;
        if stream.renewals.silent_ns(now_ns) > 2 * RENEW_MS * 1_000_000 {
            self.send_up(place, member, session, Up::Close);
            return self.lose_stream(place);
        }
        let (sequence, answered) = stream.renewals.send(now_ns);
        self.send_up(place, member, session, Up::Renew { sequence, answered });
        if self.is_sabotaged(Sabotage::LeaseBySending) {
            self.extend_lease(place, now_ns + LEASE_MS * 1_000_000);
        }
        self.schedule_agent_event(place, RENEW_MS, AgentEvent::Renew(session));
    }

    fn extend_lease(&mut self, place: usize, until_ns: u64) {
        self.store_lease(place, until_ns);
        self.apply_event(place, Event::Renewed { until_ns });
    }

    /// Tells the ledger about an event, and carries out its decisions.
    pub(crate) fn apply_event(&mut self, place: usize, event: Event) {
        let now_ns = self.boot_ns(place);
        let event_text = self.trace.is_some().then(|| format!("{event:?}"));
        if self.orders.is_some() {
            self.order(Order::NotifyAgent(place, event));
            return;
        }
        let Some(process) = self.places[place].process.as_mut() else { return };
        let decisions = process.ledger.apply(event, now_ns);
        if let Some(event_text) = event_text {
            self.note(|| format!("place {place}: {event_text} -> {decisions:?}"));
        }
        decisions.into_iter().for_each(|decision| self.perform(place, decision));
    }

    pub(crate) fn perform(&mut self, place: usize, decision: Decision) {
        match decision {
            Decision::AskBegin(key) if self.is_sabotaged(Sabotage::SkipBegin) => {
                let reason = String::new();
                self.apply_event(place, Event::BeginAnswered { key, begun: true, reason });
            }
            Decision::AskBegin(key) => self.send_to_leader(place, Up::Begin(key)),
            Decision::Journal { token, facts } => self.write_journal(place, facts, Some(token)),
            Decision::Note(fact) => self.write_journal(place, vec![fact], None),
            Decision::Forget { token, journaled, has_folder } => {
                if journaled {
                    self.write_journal(place, vec![Fact::Acknowledged { token }], None);
                }
                let removed = self.places[place].disk.folders.remove(&token);
                assert!(has_folder || removed.is_none(), "the folder of token {token} would have been left");
            }
            Decision::Start(assignment) => {
                let ms = self.random_between(1, 4, ("launch", place, assignment.key.token));
                self.schedule_agent_event(place, ms, AgentEvent::Launch(assignment));
            }
            Decision::Adopt(key) => self.adopt(place, key.token),
            Decision::End { token, reason } => self.request_stop(place, token, reason),
            Decision::PreventStart(key) => self.schedule_agent_event(place, 2, AgentEvent::PreventStart(key)),
            Decision::EndOrphans(key) => self.schedule_agent_event(place, 3, AgentEvent::EndOrphans(key)),
            Decision::Report(report) => self.send_to_leader(place, Up::Report(report)),
            Decision::Recount { held, over, is_undo } => {
                self.send_to_leader(place, Up::Recount { held, over, is_undo })
            }
            Decision::Ready { key, .. } => self.send_to_leader(place, Up::Ready(key)),
            Decision::Refuse { .. } => {}
        }
    }

    fn send_to_leader(&mut self, place: usize, message: Up) {
        let Some(process) = self.process(place) else { return };
        let Some((member, id)) = process.stream.as_ref().map(|stream| (stream.member, stream.id)) else {
            return;
        };
        self.send_up(place, member, id, message);
    }

    pub(crate) fn write_journal(&mut self, place: usize, facts: Vec<Fact>, token: Option<u64>) {
        let starts = matches!(facts.first(), Some(Fact::Started(_)));
        if starts {
            self.fire_trigger(Trigger::Starting, Some(place));
        }
        let froze = self.places[place].process.as_ref().is_some_and(|process| process.frozen_begin);
        if froze && matches!(facts.first(), Some(Fact::Abandoned { .. })) {
            self.hit(Mark::Z02);
        }
        let early = starts && self.is_sabotaged(Sabotage::ActBeforeDurable);
        let Some(process) = self.process(place) else { return };
        process.unsynced.push((facts, token.filter(|_| !early)));
        self.sync(place);
        if let Some(token) = token.filter(|_| early) {
            self.apply_event(place, Event::Durable(token));
        }
    }

    /// Starts a sync if something waits for one. It covers all entries that are waiting.
    fn sync(&mut self, place: usize) {
        let (longest, random_key) = (self.script.world.sync_ms, self.sequence);
        let Some(process) = self.process(place) else { return };
        let wanted = process.unsynced.iter().any(|(_, token)| token.is_some()) || process.unsynced.len() > 8;
        if process.syncing == 0 && wanted {
            process.syncing = process.unsynced.len();
            let ms = self.random_between(1, longest, ("sync", place, random_key));
            self.schedule_agent_event(place, ms, AgentEvent::Synced);
        }
    }

    fn finish_sync(&mut self, place: usize) {
        let Some(process) = self.process(place) else { return };
        let unsynced: Vec<_> = process.unsynced.drain(..process.syncing).collect();
        process.syncing = 0;
        for (facts, token) in unsynced {
            let point = match facts.last() {
                Some(Fact::Started(_)) => Some(Trigger::Started),
                Some(Fact::Finished(_)) => Some(Trigger::Finished),
                _ => None,
            };
            self.make_durable(place, facts);
            if let Some(point) = point {
                self.fire_trigger(point, Some(place));
            }
            if let Some(token) = token {
                self.apply_event(place, Event::Durable(token));
            }
        }
        self.sync(place);
    }

    /// How many attempts the agent still has to report.
    pub(crate) fn unreported_count(&self, place: usize) -> usize {
        let Some(process) = &self.places[place].process else { return 0 };
        if self.orders.is_none() {
            return process.ledger.held().len();
        }
        // The ledger of a real agent cannot be read here, but its journal can, with entries that are not durable yet.
        let mut facts = self.journal_facts(place);
        let waiting = process.unsynced.iter().flat_map(|(facts, _)| facts.iter().cloned());
        waiting.for_each(|fact| facts.absorb(fact));
        facts.open.len()
    }

    pub(crate) fn journal_facts(&self, place: usize) -> Facts {
        self.places[place].disk.journal.as_ref().map(|journal| journal.facts.clone()).unwrap_or_default()
    }
}
