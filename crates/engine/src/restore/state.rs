//! Reconciliation after a restore: what agents must still report, and what they have reported. The *lost time* is the
//! time between the backup and the restore. Agents may have carried out steps in it that the state does not know.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::stored::{since_3, since_4, since_5};
use serde::{Deserialize, Serialize};

use crate::log::stamp::utc;
use crate::log::{AgentInstance, AttemptResult, Direction, Moment};
use crate::restore::epoch::base;
use crate::run::reason::Reason;
use crate::run::state::Run;
use crate::run::step::{Attempt, StepState};

/// What agents must report since the newest epoch began, and what they have reported.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reconciliation {
    /// The current epoch; 0 if there was no restore or forced new cluster.
    pub epoch: u64,
    /// The last token that the state knew when the lost time began.
    pub before: u64,
    /// The number of the last run that the state knew then.
    pub runs: u64,
    /// Agents known then that have not reported what their journals hold, with the ids of those journals.
    pub unreported: BTreeMap<String, String>,
    /// Journals that have been reported in this epoch.
    pub(crate) reported: BTreeSet<AgentInstance>,
    /// Regions with an agent whose actions in the lost time will never be known, and that agent.
    pub(crate) blank: BTreeMap<String, AgentInstance>,
    /// The newest attempt of the lost time at each step, by run and step. A run of `finally` may not have begun again yet.
    /// If its id does not tell which run it followed, `finally_id::plan_key` stands in its place.
    pub evidence: BTreeMap<(String, String), Evidence>,
    /// All machines may have been put back to an older copy, and nobody has said yet whether they were.
    #[serde(with = "since_3")]
    pub unconfirmed: Option<Unconfirmed>,
    /// The log index from which runs of `finally` are named after the run that they follow. It is forgotten with an
    /// epoch whose lost time came after it.
    #[serde(with = "since_3")]
    pub(crate) finally_named_from: Option<u64>,
    /// When the epoch began.
    #[serde(with = "since_4")]
    pub(crate) began: Moment,
    /// The runs that the restore has paused. Only a person continues them.
    #[serde(with = "since_5")]
    pub paused: BTreeSet<String>,
}

/// What the state knew when all coordinators started together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unconfirmed {
    /// The number of the last run.
    pub runs: u64,
    /// The last token.
    pub tokens: u64,
    /// When the log's newest entry was written, by the wall clock.
    pub since_wall_ms: i64,
}

/// An attempt of the lost time, as an agent reported it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// The attempt's token.
    pub token: u64,
    /// The agent that made it.
    pub instance: AgentInstance,
    /// The host on which it was made.
    pub host: String,
    /// The agent's journal still holds the attempt: it is under way, or its report will follow.
    pub held: bool,
    /// Its report, if that came before the step was looked at.
    pub ending: Option<AttemptResult>,
    /// Whether it was the step or its undo, if the journal says so.
    #[serde(with = "since_5")]
    pub direction: Option<Direction>,
}

impl Reconciliation {
    /// Whether this agent must report what its journal holds before it may take part.
    pub fn wants(&self, instance: &AgentInstance) -> bool {
        self.epoch > 0 && !self.reported.contains(instance)
    }

    /// Whether the token may be from the lost time, because it is newer than all that the state knew.
    pub fn may_be_lost(&self, token: u64) -> bool {
        self.epoch > 0 && token > self.before && token <= base(self.epoch)
    }

    pub(crate) fn predates_epoch(&self, run: &Run) -> bool {
        self.epoch > 0 && origin(run) <= self.runs
    }

    /// Whether reconciliation does not concern this run.
    pub(crate) fn is_irrelevant_to(&self, run: &Run) -> bool {
        !self.predates_epoch(run) && self.unreported.is_empty() && !self.is_unconfirmed(run)
    }

    /// Whether an attempt from before the restore must wait until all journals are heard. A later attempt at the same
    /// step may have followed it in the lost time.
    pub(crate) fn withholds(&self, run: &Run, attempt: &Attempt) -> bool {
        let is_unconfirmed = self.is_unconfirmed(run)
            && self.unconfirmed.as_ref().is_some_and(|unconfirmed| attempt.token <= unconfirmed.tokens);
        is_unconfirmed && !attempt.idempotent || self.misses_journals(run, attempt)
    }

    /// Whether the run was under way when all machines may have been put back.
    pub(crate) fn is_unconfirmed(&self, run: &Run) -> bool {
        self.unconfirmed.as_ref().is_some_and(|unconfirmed| origin(run) <= unconfirmed.runs)
    }

    /// What people must say about the data, if anything.
    pub fn question(&self) -> Option<String> {
        let unconfirmed = self.unconfirmed.as_ref()?;
        Some(format!(
            "all coordinators were down after {}. If any machine was restored from a backup or snapshot, coordinators and agents \
             alike, say so with `baton cluster confirm-data restored`, else `baton cluster confirm-data current`",
            utc(unconfirmed.since_wall_ms)
        ))
    }

    fn misses_journals(&self, run: &Run, attempt: &Attempt) -> bool {
        self.predates_epoch(run)
            && !self.unreported.is_empty()
            && !attempt.idempotent
            && attempt.token <= base(self.epoch)
    }

    /// Why steps are withheld.
    pub(crate) fn reason(&self) -> Reason {
        match self.unconfirmed {
            Some(_) => Reason::DataConfirmation,
            None => Reason::Journals(self.unreported.keys().cloned().collect()),
        }
    }
}

/// The number of the run with which this one began. The steps of `finally` are as old as the run that they follow.
fn origin(run: &Run) -> u64 {
    run.follows_number.unwrap_or(run.number)
}

/// Whether the step waits for journals, or for a person to confirm the data.
pub(crate) fn is_withheld(state: &StepState) -> bool {
    state.reason.as_ref().is_some_and(|reason| {
        reason.is(&Reason::DataConfirmation) || matches!(*reason.cause(), Reason::Journals(_))
    })
}
