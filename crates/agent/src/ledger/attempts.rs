//! The attempts that an agent knows. There may be thousands, so attempts that wait, attempts with a slot and attempts
//! of one step are indexed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

use super::Decision;
use super::stage::{Stage, action_hash};
use crate::attempt::{Action, Assignment, Key, StepOfRun};
use crate::journal::{Open, Started};

/// One attempt. Only [`Attempts::set_stage`] changes its stage, and with it the index.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) key: Key,
    pub(super) probe: bool,
    pub(super) idempotent: bool,
    pub(super) action_hash: Option<u64>,
    pub(super) journaled: bool,
    /// The boot in which the agent journaled that it asks to begin.
    pub(super) asked_in: Option<String>,
    /// Why the outcome is unknown. Set if the cluster knows that the attempt began, and the journal cannot prove that it
    /// never started.
    pub(super) forgotten: Option<&'static str>,
    /// Whether the attempt may have a directory. A step that does nothing never has one.
    pub(super) has_folder: bool,
    pub(super) stop: Option<String>,
    /// The outputs with which its process became ready, if its step has `lasts`.
    pub(super) ready: Option<BTreeMap<String, String>>,
    /// The agent ends the attempt after this many milliseconds without contact.
    pub(super) ends_unheard_ms: Option<u64>,
    pub(super) asked_ns: u64,
    stage: Stage,
}

/// All attempts, by token.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    by_token: BTreeMap<u64, Attempt>,
    by_step: BTreeMap<StepOfRun, BTreeSet<u64>>,
    index: Index,
    /// The number of attempts that were visited. Tests check it.
    #[cfg(test)]
    pub(super) visits: std::cell::Cell<usize>,
}

/// Waiting attempts and taken slots.
#[derive(Debug, Default)]
struct Index {
    /// Waiting attempts that need no slot.
    waiting: BTreeSet<u64>,
    waiting_for_slot: BTreeSet<u64>,
    slots_taken: usize,
}

impl Attempts {
    /// Adds an attempt. No other has the same token.
    pub(super) fn insert(&mut self, attempt: Attempt) {
        let token = attempt.key.token;
        self.by_step.entry(attempt.key.step_of_run()).or_default().insert(token);
        self.index.add(&attempt);
        self.by_token.insert(token, attempt);
    }

    /// Removes an attempt.
    pub(super) fn remove(&mut self, token: u64) -> Option<Attempt> {
        let attempt = self.by_token.remove(&token)?;
        self.index.remove(&attempt);
        let step = attempt.key.step_of_run();
        if let Some(tokens) = self.by_step.get_mut(&step) {
            tokens.remove(&token);
            if tokens.is_empty() {
                self.by_step.remove(&step);
            }
        }
        Some(attempt)
    }

    pub(super) fn get(&self, token: u64) -> Option<&Attempt> {
        self.count_visit();
        self.by_token.get(&token)
    }

    pub(super) fn get_mut(&mut self, token: u64) -> Option<&mut Attempt> {
        self.count_visit();
        self.by_token.get_mut(&token)
    }

    /// Changes the stage of an attempt.
    pub(super) fn set_stage(&mut self, token: u64, stage: Stage) {
        self.count_visit();
        if let Some(attempt) = self.by_token.get_mut(&token) {
            self.index.remove(attempt);
            attempt.has_folder |= matches!(stage, Stage::Running { .. });
            attempt.stage = stage;
            self.index.add(attempt);
        }
    }

    /// All attempts, oldest grant first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Attempt> {
        self.by_token.values().inspect(|_| self.count_visit())
    }

    /// The tokens of all attempts.
    pub(super) fn tokens(&self) -> Vec<u64> {
        self.by_token.keys().copied().collect()
    }

    /// The tokens of waiting attempts that need no slot, oldest grant first.
    pub(super) fn waiting(&self) -> Vec<u64> {
        self.index.waiting.iter().copied().collect()
    }

    /// The oldest waiting attempt that needs a slot and has a token larger than `after`.
    pub(super) fn waiting_for_slot(&self, after: u64) -> Option<u64> {
        self.index.waiting_for_slot.range((Excluded(after), Unbounded)).next().copied()
    }

    /// The number of slots in use.
    pub(super) fn slots_taken(&self) -> usize {
        self.index.slots_taken
    }

    /// The attempts of the same step, oldest grant first.
    pub(super) fn of_step(&self, key: &Key) -> impl Iterator<Item = &Attempt> {
        let tokens = self.by_step.get(&key.step_of_run()).into_iter().flatten();
        tokens.filter_map(|token| self.get(*token))
    }

    /// Earlier attempts of the same step.
    pub(super) fn older(&self, key: &Key) -> impl Iterator<Item = &Attempt> {
        let token = key.token;
        self.of_step(key).filter(move |attempt| !attempt.probe && attempt.key.token < token)
    }

    fn count_visit(&self) {
        #[cfg(test)]
        self.visits.set(self.visits.get() + 1);
    }
}

impl Index {
    fn add(&mut self, attempt: &Attempt) {
        if let Stage::Waiting(assignment) = &attempt.stage {
            let needs_slot = !attempt.probe && assignment.action != Action::Noop;
            let waiting = if needs_slot { &mut self.waiting_for_slot } else { &mut self.waiting };
            waiting.insert(attempt.key.token);
        }
        self.slots_taken += usize::from(attempt.holds_slot());
    }

    fn remove(&mut self, attempt: &Attempt) {
        self.waiting.remove(&attempt.key.token);
        self.waiting_for_slot.remove(&attempt.key.token);
        self.slots_taken -= usize::from(attempt.holds_slot());
    }
}

impl Attempt {
    /// An attempt of which only the key and the stage are known. It may have a directory.
    pub(super) fn new(key: Key, stage: Stage) -> Attempt {
        Attempt {
            key,
            probe: false,
            idempotent: false,
            action_hash: None,
            journaled: false,
            asked_in: None,
            forgotten: None,
            has_folder: true,
            stop: None,
            ready: None,
            ends_unheard_ms: None,
            asked_ns: 0,
            stage,
        }
    }

    /// Restores an attempt from the journal.
    pub(super) fn from_journal(open: Open) -> Attempt {
        let attempt = match open {
            Open::Asked(key, boot) => Attempt { asked_in: Some(boot), ..Attempt::new(key, Stage::Asked) },
            Open::Started(Started { key, idempotent, action_hash, boot }) => {
                let running = Attempt::new(key, Stage::Running { boot });
                Attempt { idempotent, action_hash: Some(action_hash), ..running }
            }
            Open::Finished(report) => Attempt::new(report.key.clone(), Stage::Finished(report)),
        };
        Attempt { journaled: true, ..attempt }
    }

    /// Creates an attempt that the leader assigned.
    pub(super) fn from_assignment(assignment: Assignment) -> Attempt {
        Attempt {
            probe: assignment.probe,
            idempotent: assignment.idempotent,
            action_hash: Some(action_hash(&assignment)),
            has_folder: false,
            ends_unheard_ms: assignment.ends_unheard_ms(),
            ..Attempt::new(assignment.key.clone(), Stage::Waiting(assignment))
        }
    }

    pub(super) fn is_running(&self) -> bool {
        matches!(self.stage, Stage::Running { .. })
    }

    /// The current stage.
    pub(super) fn stage(&self) -> &Stage {
        &self.stage
    }

    fn holds_slot(&self) -> bool {
        !self.probe && self.stage.holds_slot()
    }

    /// Handles a repeated assignment: the leader has changed, or an answer was lost.
    pub(super) fn handle_repeated_assignment(&mut self, new: Assignment, now_ns: u64) -> Option<Decision> {
        if self.action_hash.is_some_and(|hash| hash != action_hash(&new)) {
            let reason = "the same token was already assigned here for something else".into();
            return Some(Decision::Refuse { key: new.key, reason });
        }
        let decision = match &self.stage {
            Stage::Asking(assignment) => Decision::AskBegin(assignment.key.clone()),
            Stage::Finished(report) => Decision::Report(report.clone()),
            _ => return None,
        };
        self.asked_ns = now_ns;
        Some(decision)
    }
}
