//! The agent's decisions, pure. Events go in: what the journal holds, what an attempt's directory shows, what the
//! leader sends, and the time. Decisions come out, and `agent.rs` carries them out.
//!
//! `answers` decides how attempts begin, `endings` how they end, and `journal_proof` what a journal can prove. `matrix.txt`
//! shows every case as a script.

mod answers;
mod attempts;
mod endings;
mod interface;
mod journal_proof;
mod stage;

#[cfg(test)]
mod many_tests;
#[cfg(test)]
mod tests;

use baton_storage::sabotage::{self, Bug};

use crate::attempt::{ASKS_TO_BEGIN, Action, Assignment, Cause, JOURNALS_DIRECTION, Key, Outcome, Report};
use crate::journal::{Fact, Facts, Newest, Owner, Started};
use attempts::{Attempt, Attempts};
use stage::{Stage, action_hash};

pub use interface::{AttemptFiles, Decision, Event};

/// Nanoseconds after which the agent repeats a question or a report that has no answer.
const ASK_AGAIN_NS: u64 = 3_000_000_000;

/// The state of the ledger: all attempts that this agent must remember.
#[derive(Debug, Default)]
pub struct Ledger {
    slots: u32,
    boot: String,
    lease_until_ns: u64,
    attempts: Attempts,
    newest: Newest,
    owner: Option<Owner>,
    /// Whether to journal that the agent asks to begin. Only in a cluster of version 2, where no agent of the first
    /// release reads the journal.
    notes_asking: bool,
    /// The time of the event that is being handled, and what has been decided about it so far.
    now_ns: u64,
    decisions: Vec<Decision>,
}

impl Ledger {
    /// Restores the ledger from the journal. `boot` is the current boot.
    pub fn restore(facts: Facts, slots: u32, boot: &str) -> Ledger {
        let mut attempts = Attempts::default();
        let Facts { owner, open, newest } = facts;
        open.into_values().for_each(|open| attempts.insert(Attempt::from_journal(open)));
        Ledger { slots, boot: boot.to_owned(), attempts, newest, owner, ..Ledger::default() }
    }

    /// Attempts that started and whose end is unknown: after a restart, their directories must be inspected.
    pub fn unsettled(&self) -> Vec<u64> {
        let attempts = self.attempts.all().filter(|attempt| attempt.is_running());
        attempts.map(|attempt| attempt.key.token).collect()
    }

    /// Takes from its stored assignment when an attempt that an earlier agent started is ended without contact.
    pub fn restore_limit(&mut self, assignment: &Assignment) {
        if let Some(attempt) = self.attempts.get_mut(assignment.key.token) {
            attempt.ends_unheard_ms = assignment.ends_unheard_ms();
        }
    }

    /// Journaled attempts without an acknowledgement, for Hello.
    pub fn held(&self) -> Vec<Key> {
        // This includes an attempt whose line is not synced yet: it will start unless the leader stops it.
        let attempts = self.attempts.all().filter(|attempt| attempt.journaled);
        attempts.map(|attempt| attempt.key.clone()).collect()
    }

    /// Handles an event at `now_ns` of the boot clock, and returns what to do.
    pub fn apply(&mut self, event: Event, now_ns: u64) -> Vec<Decision> {
        self.now_ns = now_ns;
        match event {
            Event::Connected => self.handle_connected(),
            Event::AskedToRecount => {
                let (held, over) = (self.held(), self.newest.keys().collect());
                self.decisions.push(Decision::Recount { held, over, is_undo: self.newest.is_undo.clone() });
            }
            Event::Disconnected => self.drop_waiting(),
            Event::Unheard { for_ms } => self.end_without_contact(for_ms),
            Event::Renewed { until_ns } => self.handle_renewal(until_ns),
            Event::Belongs(owner) => self.record_owner(owner),
            Event::Assigned(assignment) => self.handle_assignment(assignment),
            Event::AssignedAsBegun(assignment) => self.handle_begun_assignment(assignment),
            Event::BeginAnswered { key, .. } | Event::Stop { key, .. } | Event::Acknowledged(key)
                if self.has_other_attempt(&key) => {}
            Event::BeginAnswered { key, begun, reason } => self.handle_begin_answer(&key, begun, reason),
            Event::Stop { key, reason } => self.stop(key, reason),
            Event::Acknowledged(key) => self.handle_acknowledgement(&key),
            Event::Durable(token) => self.handle_durable(token),
            Event::Inspected { token, seen } => self.handle_inspection(token, seen),
            Event::Ready { token, outputs } => self.handle_ready(token, outputs),
            Event::Ended(report) => self.conclude(report),
        }
        self.start_waiting();
        std::mem::take(&mut self.decisions)
    }

    /// Starts every attempt that can start, oldest grant first.
    fn start_waiting(&mut self) {
        if !self.has_lease() {
            return;
        }
        for token in self.attempts.waiting() {
            self.proceed_unless_older_runs(token);
        }
        let mut last = 0;
        while self.has_free_slot()
            && let Some(token) = self.attempts.waiting_for_slot(last)
        {
            self.proceed_unless_older_runs(token);
            last = token;
        }
    }

    fn proceed_unless_older_runs(&mut self, token: u64) {
        let Some(attempt) = self.attempts.get(token) else { return };
        if let Stage::Waiting(assignment) = attempt.stage()
            && !self.is_older_attempt_running(&attempt.key)
        {
            self.proceed(assignment.clone());
        }
    }

    /// Moves a waiting attempt to its next stage, once nothing blocks it.
    fn proceed(&mut self, assignment: Assignment) {
        let key = assignment.key.clone();
        let Some(attempt) = self.attempts.get_mut(key.token) else { return };
        attempt.asked_ns = self.now_ns;
        if attempt.probe {
            self.attempts.set_stage(key.token, Stage::Running { boot: self.boot.clone() });
            self.decisions.push(Decision::Start(assignment));
        } else if (!attempt.idempotent || assignment.environment.contains_key(ASKS_TO_BEGIN))
            && !sabotage::planted(Bug::SkipBeginGate)
        {
            if !assignment.idempotent {
                self.journal_begin_request(&key);
            }
            self.attempts.set_stage(key.token, Stage::Asking(assignment));
            self.decisions.push(Decision::AskBegin(key));
        } else if assignment.action == Action::Noop {
            // Repeating a step that does nothing is harmless, so its report need not be journaled.
            self.conclude(Report::noop(key));
        } else {
            self.start(assignment);
        }
    }

    /// Journals that the attempt may act. Its supervisor starts once that is durable.
    fn start(&mut self, assignment: Assignment) {
        let token = assignment.key.token;
        let Some(attempt) = self.attempts.get_mut(token) else { return };
        attempt.journaled = true;
        let started = Fact::Started(Started {
            key: assignment.key.clone(),
            idempotent: assignment.idempotent,
            action_hash: attempt.action_hash.unwrap_or_else(|| action_hash(&assignment)),
            boot: self.boot.clone(),
        });
        if let Some(direction) = assignment.environment.get(JOURNALS_DIRECTION) {
            let is_undo = direction == "undo";
            self.newest.note_direction(token, is_undo);
            self.decisions.push(Decision::Note(Fact::Directed { token, is_undo }));
        }
        let mut facts = vec![started];
        let stage = if assignment.action == Action::Noop {
            // The step does nothing, so both lines may become durable together.
            let report = Report::noop(assignment.key);
            facts.push(Fact::Finished(report.clone()));
            Stage::Concluding(report)
        } else {
            Stage::Starting(assignment)
        };
        self.attempts.set_stage(token, stage);
        self.decisions.push(Decision::Journal { token, facts });
    }

    /// Ends an attempt. Journals the end if the start was journaled, otherwise reports at once.
    fn conclude(&mut self, mut report: Report) {
        let token = report.key.token;
        let Some(attempt) = self.attempts.get_mut(token) else { return };
        if matches!(attempt.stage(), Stage::Concluding(_) | Stage::Finished(_)) {
            return;
        }
        report.probe = attempt.probe;
        if report.probe && report.outcome == Outcome::NotStarted {
            report = Report { outcome: Outcome::Unknown, ..report }.with_cause(Cause::Other);
        }
        if let Some(why) = attempt.forgotten.filter(|_| report.outcome == Outcome::Unknown) {
            report.reason = why.into();
        }
        if attempt.journaled {
            let facts = vec![Fact::Finished(report.clone())];
            self.attempts.set_stage(token, Stage::Concluding(report));
            self.decisions.push(Decision::Journal { token, facts });
        } else {
            attempt.asked_ns = self.now_ns;
            self.attempts.set_stage(token, Stage::Finished(report.clone()));
            self.decisions.push(Decision::Report(report));
        }
    }

    /// Whether the token belongs to another attempt here. A leader's message counts only for the attempt that this
    /// agent was assigned.
    fn has_other_attempt(&self, key: &Key) -> bool {
        self.attempts.get(key.token).is_some_and(|attempt| attempt.key != *key)
    }

    fn has_lease(&self) -> bool {
        self.now_ns < self.lease_until_ns
    }

    fn has_free_slot(&self) -> bool {
        self.attempts.slots_taken() < self.slots as usize
    }

    fn is_older_attempt_running(&self, key: &Key) -> bool {
        let mut older = self.attempts.older(key);
        older.any(|attempt| matches!(attempt.stage(), Stage::Starting(_) | Stage::Running { .. }))
    }
}
