//! Answers the other keepers, and keeps two keepers with the same journal from both being open.

use baton_lease::{Doubt, Gate, HEARD_TIMEOUT_MS, Keeper, Permit, Report};

use super::Side;
use crate::keeper::now_ms;
use crate::keeper::origin::renounced;

/// After a restart, the requests of the earlier process may arrive for this long.
const COPY_MS: u64 = 8000;

impl Side {
    /// Whether this request may come from a clone of another keeper.
    pub(in crate::keeper) fn doubt(&self, asking: &Report) -> Option<Doubt> {
        self.processes.doubt(asking).or_else(|| asking.doubt(&self.heard(), now_ms() - self.started_ms))
    }

    /// The last requests of the other keepers, each with its age.
    pub(super) fn heard(&self) -> Vec<(u64, &Report)> {
        self.requests.values().map(|(at_ms, report)| (now_ms() - at_ms, report)).collect()
    }

    /// Answers another keeper, or one that asks whether it is a copy of this one.
    pub(in crate::keeper) fn answer(&mut self, asking: Report) -> Option<Permit> {
        let Some(permit) = self.keeper.answer(&asking, now_ms()) else {
            return self.keeper.answer_copy(&asking);
        };
        self.processes.note(&asking);
        self.requests.insert(asking.status.keeper.region.clone(), (now_ms(), asking));
        Some(permit)
    }

    /// Notes that a source has refused it. If that goes on, the other process has its place.
    pub(in crate::keeper) fn note_contest(&mut self) -> anyhow::Result<()> {
        let earlier = self.contested_ms.filter(|(_, last_ms)| now_ms() < last_ms + HEARD_TIMEOUT_MS);
        let since_ms = earlier.map_or(now_ms(), |(since_ms, _)| since_ms);
        self.contested_ms = Some((since_ms, now_ms()));
        if now_ms() < since_ms + COPY_MS {
            return Ok(());
        }
        self.give_way("another keeper runs with the same journal")
    }

    /// Becomes another keeper, because one with the same journal has its place.
    pub(super) fn give_way(&mut self, why: &str) -> anyhow::Result<()> {
        self.set((Gate::Closed, None))?;
        self.store(renounced(&self.service, &self.journal, why)?)?;
        self.contested_ms = None;
        let mut id = self.keeper.id().clone();
        id.journal.clone_from(&self.journal.id);
        self.keeper = Keeper::start(id, self.journal.permit.clone(), now_ms());
        Ok(())
    }
}
