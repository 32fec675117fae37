//! What the pilot and people can ask of a managed service.
//!
//! Stored since cluster version 6: append only.

use std::collections::BTreeSet;

use baton_plan::managed::Job;
use baton_plan::since;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::managed::restart::RestartStep;
use crate::managed::share::Overload;
use crate::managed::succession::Clearance;
use crate::managed::watch::WatchNews;

/// An action of the pilot. Most name a side by its region.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Order {
    /// Takes this side as the primary of a service that has none, or of a watched one.
    Adopt(String),
    /// Gives the permit to the primary, or opens a copy for reading.
    Open(String),
    /// Lets the keeper of a side close its ports.
    Close(String),
    /// Starts a run for a side. A move replaces the one under way.
    Run(Job, String),
    /// Records how the service is.
    Report(Report),
    /// Cancels this run of the service.
    Cancel(String),
    /// Lets commits wait for any one of these copies, or for none.
    Await(BTreeSet<String>),
    /// Gives a side of an active-active service this share, in percent. The run replaces one for the same side.
    Share(String, u8),
    /// Records why such a side is sick, or that it is not.
    Judge(String, Option<String>),
    /// Continues the restart.
    Restart(RestartStep),
    /// Says whether the failover under way may promote its side. Since cluster version 8.
    Clear(Clearance),
    /// Records what the last drain of a side has done to the others. Since cluster version 8.
    Remember(String, Option<Overload>),
    /// Records news of a watched service. Since cluster version 8.
    Watch(WatchNews),
}

impl Order {
    /// Whether it can start a run.
    pub fn starts_run(&self) -> bool {
        matches!(self, Order::Run(..) | Order::Await(_) | Order::Share(..) | Order::Restart(_))
    }
}

/// How a service is, as its clients would say.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Health {
    /// It serves, and could fail over.
    Serving,
    /// It serves, but could not fail over, or some clients fail.
    Degraded,
    /// It does not serve.
    Down,
    /// A person has paused it.
    Paused,
    /// Baton cannot tell.
    #[default]
    Unknown,
}

impl Health {
    /// All values.
    pub const ALL: [Health; 5] =
        [Health::Serving, Health::Degraded, Health::Down, Health::Paused, Health::Unknown];

    pub(crate) fn serves(self) -> bool {
        !matches!(self, Health::Down | Health::Unknown)
    }

    /// The word for people and programs.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// The part of the pilot's judgement that a new leader must know.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Report {
    /// The health.
    pub health: Health,
    /// Whether the service needs a person.
    pub is_asking: bool,
    /// The question with which people are called now.
    pub page: Option<Question>,
}

/// What a service asks a person.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Question {
    /// What is wrong.
    pub text: String,
    /// The command that continues.
    pub next: String,
}

/// What a person can ask for, apart from a move.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Wish {
    /// Baton starts nothing, and the permit does not run out.
    Pause,
    /// Ends a pause.
    Resume,
    /// The next `follow` of this side may discard all of its own commits.
    Discard(String),
    /// Makes this side the primary, whatever that loses.
    AcceptLoss(String),
    /// Restarts all sides in turn, or continues a restart that has stopped.
    Restart {
        /// Each side runs `maintain`.
        maintains: bool,
    },
    /// No further side is restarted.
    CancelRestart,
}

impl Wish {
    /// The first cluster version that has it.
    pub fn version(&self) -> u32 {
        match self {
            Wish::Restart { .. } | Wish::CancelRestart => since::RESTARTS,
            _ => since::MANAGED_SERVICES,
        }
    }
}
