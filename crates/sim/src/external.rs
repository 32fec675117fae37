//! The world around real coordinators and agents, for `sim/whole`. Machines, supervisors, the target, people, faults
//! and laws are simulated as usual. The caller carries out the orders of this world, and reports what the real
//! processes did.

use std::sync::Arc;

use baton_agent::Recovered;
use baton_agent::journal::Fact;
use baton_agent::ledger::{AttemptFiles, Decision};
use baton_engine::{Answer, Batch, Rejection, State};

use crate::laws::{self, Violation};
use crate::marks::Mark;
use crate::range::ScheduleResult;
use crate::script::Script;
use crate::world::{LogEntry, World};

pub use crate::world::{Order, Site};

/// The simulated world around real processes.
pub struct ExternalWorld(World);

impl ExternalWorld {
    /// The world of a script at its start.
    pub fn new(script: Script, traced: bool) -> ExternalWorld {
        ExternalWorld(World::new(script, None, traced, Some(Vec::new())))
    }

    /// Plays the world up to this time, milliseconds.
    pub fn advance(&mut self, to_ms: u64) {
        self.0.play_until(to_ms);
    }

    /// Returns and clears the orders that must be carried out now, in this order.
    pub fn take_orders(&mut self) -> Vec<Order> {
        self.0.orders.replace(Vec::new()).unwrap_or_default()
    }

    /// Whether the time of faults is over.
    pub fn is_calm(&self) -> bool {
        self.0.is_calm()
    }

    /// Whether all runs have ended, or a law is broken.
    pub fn is_over(&self) -> bool {
        self.0.is_over()
    }

    /// Adds a line to the trace.
    pub fn note(&mut self, line: impl FnOnce() -> String) {
        self.0.note(line);
    }

    /// Records that a law is broken.
    pub fn record_violation(&mut self, law: &'static str, what: String) {
        self.0.record_violation(law, what);
    }

    /// The name, region and slots of the agent in a place.
    pub fn agent(&self, place: usize) -> (String, String, u32) {
        let place = &self.0.places[place];
        (place.name.clone(), place.region.clone(), place.slots)
    }

    /// The region of a coordinator.
    pub fn region(&self, member: usize) -> String {
        self.0.members[member].region.clone()
    }

    /// Finishes the schedule and returns its result.
    pub fn conclude(&mut self) -> ScheduleResult {
        self.0.conclude();
        ScheduleResult::from_world(&mut self.0)
    }

    /// The first law that was broken.
    pub fn violation(&self) -> Option<&Violation> {
        self.0.violation.as_ref()
    }

    /// Checks an entry that a coordinator has applied, and the state that it has after it.
    pub fn record_applied(&mut self, member: usize, index: u64, batch: Option<&Batch>, state: &State) {
        // The entry with index 0 initializes the cluster and does not change the state.
        let Some(position) = usize::try_from(index).ok().and_then(|index| index.checked_sub(1)) else {
            return;
        };
        match self.0.applied_log.entries.get(position) {
            Some(known) if known.batch.as_ref() != batch => {
                let what =
                    format!("coordinator {} applied another entry {index} than others did", member + 1);
                return self.0.record_violation("one log", what);
            }
            Some(_) => {}
            None if position > self.0.applied_log.entries.len() => {
                let what = format!("entry {index} was applied before the one before it");
                return self.0.record_violation("one log", what);
            }
            None => self.commit_next_entry(member, index, batch),
        }
        if self.0.applied_log.entries.len() == position + 1 && !self.leads_to(state) {
            let what = format!(
                "coordinator {} holds another state after entry {index} than the log leads to",
                member + 1
            );
            self.0.record_violation("replay", what);
        }
    }

    /// Whether the log leads to this state. Runs at rest may be missing from it, because they can be archived.
    fn leads_to(&self, state: &State) -> bool {
        let mut expected = self.0.applied_log.state.clone();
        let apart: Vec<_> =
            expected.runs.values().filter(|run| !state.runs.contains_key(&run.id)).cloned().collect();
        let at_rest = apart.iter().all(|run| expected.is_at_rest(run));
        apart.iter().filter(|_| at_rest).for_each(|run| expected.take_out(run));
        expected == *state
    }

    /// Applies the next entry of the log.
    fn commit_next_entry(&mut self, member: usize, index: u64, batch: Option<&Batch>) {
        let (before, term) = (self.0.applied_log.state.leader, batch.map_or(0, |batch| batch.term));
        let leader = self.0.current_leader();
        self.0.commit_entry(member, index as usize, Arc::new(LogEntry { term, batch: batch.cloned() }));
        if self.0.applied_log.state.leader != before {
            self.0.record_new_leader(leader);
        }
    }

    /// The journal and identity that the agent of a place finds when it starts.
    pub fn recover_journal(&self, place: usize) -> Recovered {
        let host = &self.0.places[place];
        Recovered {
            incarnation: host.incarnation().unwrap_or_default().to_owned(),
            facts: self.0.journal_facts(place),
            place: host.host.clone(),
            boot: self.0.boot_id(place),
        }
    }

    /// The boot clock of a place, nanoseconds.
    pub fn boottime_ns(&self, place: usize) -> u64 {
        self.0.boot_ns(place)
    }

    /// Stores the lease for the supervisors of a place.
    pub fn keep_lease(&mut self, place: usize, until_ns: u64) {
        self.0.store_lease(place, until_ns);
    }

    /// What an agent can see of an attempt. It asks when it starts.
    pub fn inspect_attempt(&mut self, place: usize, token: u64) -> AttemptFiles {
        self.0.inspect_recovered_attempt(place, token)
    }

    /// Carries out a decision of the agent on its machine.
    pub fn perform(&mut self, place: usize, decision: Decision) {
        self.0.note(|| format!("place {place}: {decision:?}"));
        if let Decision::Journal { facts, .. } = &decision {
            self.0.law_state.record_finished(facts, self.0.applied_log.state.leader.term);
        }
        self.0.perform(place, decision);
    }

    /// Writes facts to the journal without a sync that anything waits for.
    pub fn journal_lazily(&mut self, place: usize, facts: Vec<Fact>) {
        self.0.write_journal(place, facts, None);
    }

    /// Deletes the folder of an attempt whose report was acknowledged.
    pub fn forget(&mut self, place: usize, token: u64) {
        let folder = self.0.places[place].disk.folders.remove(&token);
        if let Some(assignment) = folder.and_then(|folder| folder.assignment).filter(|one| !one.probe) {
            laws::acknowledged::check_report(&mut self.0, place, &assignment.key);
        }
    }

    /// Gives a client the cluster's answer.
    pub fn deliver_answer(&mut self, client: usize, reply: Result<Answer, Rejection>) {
        let attempt = self.0.clients[client].attempt;
        self.0.receive_answer(client, attempt, reply);
    }

    /// Makes a client repeat a request that was not answered in time.
    pub fn retry_request(&mut self, client: usize) {
        self.0.retry_request(client);
    }
}

impl World {
    /// Notes that another coordinator has begun to lead.
    fn record_new_leader(&mut self, before: Option<usize>) {
        let running = self.applied_log.state.active.len();
        self.totals.terms += 1;
        self.totals.takeovers += running as u64;
        let leader = self.current_leader();
        self.note(|| format!("coordinator {leader:?} has begun to lead after {before:?}"));
        self.mark_lost_leader_region(running);
        let Some(before) = before.filter(|before| Some(*before) != leader) else { return };
        if self.is_member_frozen(before) {
            self.hit(Mark::Z05);
        } else if (0..self.members.len()).any(|other| self.links.is_cut_between(other, before)) {
            self.hit(Mark::P04);
        }
    }
}
