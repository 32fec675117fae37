//! Cluster version 7 records only poolers, and only this much of them.
//!
//! Stored since cluster version 7: append only.

use serde::{Deserialize, Serialize};

use super::{Observation, Standing, Target};

/// The state of one pooler. A hold is known by the time at which its move began.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum PoolerState {
    /// It sends its clients to the side in this region.
    Pointed(String),
    /// Some of its transactions have not ended.
    Draining(u64),
    /// Its clients wait, and it has no connection to the primary.
    Held(u64),
    /// Why it is out of line. It then holds nothing up.
    Failed(String),
}

impl From<&Observation> for PoolerState {
    fn from(seen: &Observation) -> PoolerState {
        match (&seen.standing, seen.side()) {
            (Standing::Obedient, Some(region)) => PoolerState::Pointed(region.to_owned()),
            (Standing::Draining(id), _) => PoolerState::Draining(*id),
            (Standing::Held(id), _) => PoolerState::Held(*id),
            (standing, _) => PoolerState::Failed(standing.flaw().unwrap_or_default().to_owned()),
        }
    }
}

impl From<&PoolerState> for Observation {
    fn from(state: &PoolerState) -> Observation {
        let (target, standing) = match state.clone() {
            PoolerState::Pointed(region) => (Target::Side(region), Standing::Obedient),
            PoolerState::Draining(id) => (Target::Unknown, Standing::Draining(id)),
            PoolerState::Held(id) => (Target::Unknown, Standing::Held(id)),
            PoolerState::Failed(why) => (Target::Unknown, Standing::Unobserved(why)),
        };
        Observation { target, standing, ..Observation::default() }
    }
}
