//! The parts of commands that concern drills.

use baton_plan::automation::Shuffle;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumString};

/// The ways in which Baton makes a drill harder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Disturbances {
    /// The order in which the drill executes one step at a time.
    pub shuffle: Option<Shuffle>,
    /// The step of the drilled plan during which the leader is removed, and how.
    pub leader_loss: Option<(String, LeaderFault)>,
}

impl Disturbances {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        *self == Disturbances::default()
    }
}

/// How a drill removes the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, Display, EnumString)]
#[strum(serialize_all = "snake_case")]
#[non_exhaustive]
pub enum LeaderFault {
    /// It hands over.
    Transfer,
    /// It stops for some seconds and then continues.
    Freeze,
    /// It dies without any preparation.
    Kill,
    /// For some seconds, only clients and agents reach it.
    Partition,
}

/// The result of a leader drill, as each of its runs keeps it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderDrill {
    /// Whether the whole drill passed; `None` if it was inconclusive.
    pub passed: Option<bool>,
    /// What the whole drill found, for people.
    pub reason: String,
    /// For how long no step of this run could be granted; `None` if the leader stayed.
    pub gap_ms: Option<u64>,
}
