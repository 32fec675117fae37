//! What a side had when a promotion began. Until it follows the new primary, that is the only bound of its loss.
//!
//! Stored since cluster version 7: append only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::log::Stamp;
use crate::managed::history::between;
use crate::managed::state::{ManagedState, Relation};
use crate::managed::status::Role;

/// A side with this position lacked at most `loss_ms` of writes at this time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fallback {
    pub(crate) lineage: String,
    pub(crate) position: u64,
    pub(crate) loss_ms: u64,
    pub(crate) at: Stamp,
}

impl ManagedState {
    pub(crate) fn set_fallbacks(&mut self, mut fallbacks: BTreeMap<String, Fallback>) {
        self.sides.iter_mut().for_each(|(region, side)| side.fallback = fallbacks.remove(region));
    }

    /// What a side loses at most if it has kept its data, and the primary takes no write after `end`.
    pub(crate) fn fallback_loss_ms(&self, region: &str, end: Stamp) -> Option<u64> {
        let side = self
            .sides
            .get(region)
            .filter(|side| matches!(side.relation, Relation::Stale | Relation::Former))?;
        side.fallback
            .as_ref()
            .map(|fallback| fallback.loss_ms.saturating_add(between(fallback.at, end).max(1)))
    }

    /// Whether the last answer of a fallback had its data. An unfinished `follow` may have given it the primary's lineage.
    pub(crate) fn has_kept_data(&self, region: &str) -> bool {
        let known = self.sides.get(region).and_then(|side| side.fallback.as_ref().zip(side.status.as_ref()));
        known.is_some_and(|(fallback, status)| {
            (status.lineage.as_ref() == Some(&fallback.lineage) || self.has_lineage(region))
                && status.position >= Some(fallback.position)
                && status.role != Role::Primary
        })
    }
}
