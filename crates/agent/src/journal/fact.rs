//! Stored: append-only (see CONTRIBUTING). The lines of the journal, and what they say together. Pure.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::attempt::{Key, Outcome, Report, StepOfRun};

/// One line of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fact {
    /// The attempt may act from here on.
    Started(Started),
    /// The attempt ended. The agent repeats the report until it is acknowledged.
    Finished(Report),
    /// The attempt never started and never will, because the leader's permission came too late.
    Abandoned { key: Key, reason: String },
    /// The cluster has committed the report, so the agent may forget the attempt.
    Acknowledged { token: u64 },
    /// The newest acknowledged token of a step. Only compaction writes this line.
    Remembered { run: String, step: String, token: u64 },
    /// The owner of the journal. This variant and those after it are written from cluster version 2 on.
    Belongs(Owner),
    /// The agent asks the leader whether the attempt may act. If no later line of the same boot is about the attempt,
    /// it never acted.
    Asked { key: Key, boot: String },
    /// Whether the attempt is an undo. Written before its start, from cluster version 5 on.
    Directed { token: u64, is_undo: bool },
}

impl Fact {
    /// The attempt, if the line has its whole key.
    pub(crate) fn key(&self) -> Option<&Key> {
        match self {
            Fact::Started(started) => Some(&started.key),
            Fact::Finished(report) => Some(&report.key),
            Fact::Abandoned { key, .. } | Fact::Asked { key, .. } => Some(key),
            Fact::Acknowledged { .. }
            | Fact::Remembered { .. }
            | Fact::Belongs(_)
            | Fact::Directed { .. } => None,
        }
    }

    /// The oldest version of the format that has the line.
    pub(super) fn version(&self) -> u16 {
        match self {
            Fact::Directed { .. } => 3,
            Fact::Belongs(_) | Fact::Asked { .. } => 2,
            _ => 1,
        }
    }
}

/// The cluster and the agent that a journal belongs to. Its content means nothing to others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// The cluster's id.
    pub cluster: String,
    /// The agent's name.
    pub agent: String,
}

/// The start of an attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Started {
    pub key: Key,
    pub idempotent: bool,
    /// Distinguishes a repeated assignment from a different one with the same token.
    pub action_hash: u64,
    pub boot: String,
}

/// An attempt that is journaled and not acknowledged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Open {
    /// The agent asked to begin, in this boot. If the boot is still the same, the attempt has not started.
    Asked(Key, String),
    Started(Started),
    Finished(Report),
}

impl Open {
    pub fn key(&self) -> &Key {
        match self {
            Open::Asked(key, _) => key,
            Open::Started(started) => &started.key,
            Open::Finished(report) => &report.key,
        }
    }

    /// Whether the attempt may have acted.
    pub fn has_started(&self) -> bool {
        !matches!(self, Open::Asked(..))
    }
}

/// The state that all lines together describe.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Facts {
    /// Missing until a cluster of version 2 accepts the agent. The journal then belongs to that cluster.
    pub owner: Option<Owner>,
    /// By token.
    pub open: BTreeMap<u64, Open>,
    pub newest: Newest,
}

impl Facts {
    /// Applies the next line.
    pub fn absorb(&mut self, fact: Fact) {
        match fact {
            Fact::Started(started) => self.hold(Open::Started(started)),
            Fact::Finished(report) => self.hold(Open::Finished(report)),
            Fact::Abandoned { key, reason } => {
                self.hold(Open::Finished(Report::bare(key, Outcome::NotStarted, reason)))
            }
            Fact::Acknowledged { token } => {
                if let Some(open) = self.open.remove(&token).filter(Open::has_started) {
                    self.newest.raise(open.key());
                }
            }
            Fact::Remembered { run, step, token } => self.newest.raise(&Key { run, step, attempt: 0, token }),
            Fact::Belongs(owner) => self.owner = Some(owner),
            Fact::Asked { key, boot } => self.hold(Open::Asked(key, boot)),
            Fact::Directed { token, is_undo } => self.newest.note_direction(token, is_undo),
        }
    }

    fn hold(&mut self, open: Open) {
        self.open.insert(open.key().token, open);
    }

    /// The newest token in the journal; zero if there is none.
    pub fn newest_token(&self) -> u64 {
        let open = self.open.keys().next_back().copied();
        open.max(self.newest.by_age.last().map(|(token, _)| *token)).unwrap_or(0)
    }

    /// The smallest list of lines that describes this state.
    pub fn lines(&self) -> Vec<Fact> {
        let remembered = self.newest.keys();
        let remembered = remembered.map(|Key { run, step, token, .. }| Fact::Remembered { run, step, token });
        let owner = self.owner.iter().cloned().map(Fact::Belongs);
        let open = self.open.values().map(|open| match open {
            Open::Asked(key, boot) => Fact::Asked { key: key.clone(), boot: boot.clone() },
            Open::Started(started) => Fact::Started(started.clone()),
            Open::Finished(report) => Fact::Finished(report.clone()),
        });
        let directed = self.newest.is_undo.iter().map(|(&token, &is_undo)| Fact::Directed { token, is_undo });
        owner.chain(remembered).chain(directed).chain(open).collect()
    }
}

impl FromIterator<Fact> for Facts {
    fn from_iter<I: IntoIterator<Item = Fact>>(lines: I) -> Facts {
        let mut facts = Facts::default();
        lines.into_iter().for_each(|fact| facts.absorb(fact));
        facts
    }
}

/// The newest token of each step. It is kept after the acknowledgement, so that an old assignment that arrives late is
/// recognised.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Newest {
    of_step: HashMap<Arc<StepOfRun>, u64>,
    /// The same entries, oldest grant first: the order in which they are forgotten.
    by_age: BTreeSet<(u64, Arc<StepOfRun>)>,
    /// By token, for the newest attempts at steps that have an undo.
    pub(crate) is_undo: BTreeMap<u64, bool>,
}

impl Newest {
    /// How many steps are remembered. Above that, the oldest grants are forgotten.
    const MAX_STEPS: usize = 4096;

    pub fn of(&self, key: &Key) -> Option<u64> {
        self.of_step.get(&key.step_of_run()).copied()
    }

    /// All entries, oldest grant first. The attempts' numbers are not remembered and are 0.
    pub fn keys(&self) -> impl Iterator<Item = Key> + '_ {
        self.by_age.iter().map(|(token, step)| {
            let (run, step) = StepOfRun::clone(step);
            Key { run, step, attempt: 0, token: *token }
        })
    }

    pub(crate) fn note_direction(&mut self, token: u64, is_undo: bool) {
        self.is_undo.insert(token, is_undo);
        if self.is_undo.len() > Self::MAX_STEPS {
            self.is_undo.pop_first();
        }
    }

    pub fn raise(&mut self, key: &Key) {
        let step = Arc::new(key.step_of_run());
        match self.of_step.get(&step) {
            Some(known) if *known >= key.token => return,
            Some(known) => drop(self.by_age.remove(&(*known, Arc::clone(&step)))),
            None => {}
        }
        self.by_age.insert((key.token, Arc::clone(&step)));
        self.of_step.insert(step, key.token);
        if self.of_step.len() > Self::MAX_STEPS
            && let Some((_, oldest)) = self.by_age.pop_first()
        {
            self.of_step.remove(&oldest);
        }
    }
}

/// FNV-1a, 64 bits. Detects accidental changes, not deliberate ones.
pub(crate) fn hash(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}
