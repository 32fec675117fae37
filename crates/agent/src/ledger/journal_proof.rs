//! What a journal can prove. A host may be restored from an older copy of itself, so an attempt that is missing in the
//! journal may have run. Therefore an agent journals that it asks to begin. An attempt with this line and no later one
//! never started.
//!
//! Nothing waits for the sync of this line: if the agent dies, the kernel still writes it, and after a reboot it proves
//! nothing.

use super::attempts::Attempt;
use super::stage::{Stage, stopped_before_start};
use super::{Decision, Ledger};
use crate::attempt::{Assignment, Key, Outcome, Report};
use crate::journal::{Fact, Owner};

const OLDER_JOURNAL_REASON: &str = "its agent came back with an older journal";
pub(super) const HOST_RESTARTED_REASON: &str =
    "the host restarted, and it is unknown whether the attempt had started";

impl Ledger {
    /// Records that the journal belongs to this cluster.
    pub(super) fn record_owner(&mut self, owner: Owner) {
        self.notes_asking = true;
        if self.owner.as_ref() != Some(&owner) {
            self.decisions.push(Decision::Note(Fact::Belongs(owner.clone())));
            self.owner = Some(owner);
        }
    }

    /// Journals that the agent asks to begin, once per boot.
    pub(super) fn journal_begin_request(&mut self, key: &Key) {
        if !self.notes_asking {
            return;
        }
        if let Some(attempt) = self.attempts.get_mut(key.token)
            && attempt.asked_in.as_ref() != Some(&self.boot)
        {
            attempt.asked_in = Some(self.boot.clone());
            self.decisions.push(Decision::Note(Fact::Asked { key: key.clone(), boot: self.boot.clone() }));
        }
    }

    /// Handles a repeated assignment for which an earlier agent has asked to begin.
    pub(super) fn resume(&mut self, new: Assignment) {
        let asked = self.attempts.remove(new.key.token);
        let mut attempt = Attempt::from_assignment(new);
        (attempt.journaled, attempt.asked_in) = (true, asked.and_then(|asked| asked.asked_in));
        self.attempts.insert(attempt);
    }

    /// Handles an attempt that has begun, according to the cluster, and that must not run twice.
    pub(super) fn handle_begun_assignment(&mut self, new: Assignment) {
        match self.attempts.get(new.key.token) {
            Some(known) if *known.stage() == Stage::Asked && known.asked_in.as_ref() != Some(&self.boot) => {
                self.end_forgotten(new.key, HOST_RESTARTED_REASON);
            }
            None if self.newest_acted_on(&new.key).is_none() => {
                self.end_forgotten(new.key, OLDER_JOURNAL_REASON)
            }
            _ => self.handle_assignment(new),
        }
    }

    /// Reports an unknown outcome for an attempt that the ledger does not hold, and holds it until that is acknowledged.
    pub(super) fn report_unknown(&mut self, key: Key, reason: &str) {
        let report = Report::bare(key.clone(), Outcome::Unknown, reason);
        let mut attempt = Attempt::new(key, Stage::Finished(report.clone()));
        attempt.asked_ns = self.now_ns;
        self.attempts.insert(attempt);
        self.decisions.push(Decision::Report(report));
    }

    /// Ends what may be left of an attempt that the journal has lost, and reports an unknown outcome.
    pub(super) fn end_forgotten(&mut self, key: Key, why: &'static str) {
        let journaled = self.attempts.remove(key.token).is_some_and(|known| known.journaled);
        let mut attempt = Attempt::new(key.clone(), Stage::Running { boot: self.boot.clone() });
        (attempt.journaled, attempt.forgotten) = (journaled, Some(why));
        self.attempts.insert(attempt);
        self.decisions.push(Decision::EndOrphans(key));
    }

    /// Stops an attempt for which an earlier agent has asked to begin.
    pub(super) fn stop_asked(&mut self, key: Key, reason: &str) {
        let asked_in = self.attempts.get(key.token).and_then(|asked| asked.asked_in.as_ref());
        let report = match asked_in == Some(&self.boot) {
            true => stopped_before_start(key, reason),
            false => Report::bare(key, Outcome::Unknown, HOST_RESTARTED_REASON),
        };
        self.conclude(report);
    }
}
