//! Before cluster version 8, a promotion needed no clearance. The guard waited for a time in which the pilot could replace the run.

use super::{FINAL_POSITION_MS, Judge, PATIENCE_MS};
use crate::managed::{Relation, Task};
use crate::schedule::guard::verdict::Verdict;
use crate::services::managed::Obstacle;

impl Judge<'_> {
    pub(super) fn await_choice_by_time(&self) -> Result<(), Verdict> {
        let (service, Task { from, is_automatic, .. }, waited_ms) =
            (&self.service, self.task, self.waited_ms());
        let budget_ms = service.file.rescue.as_ref().map_or(0, |rescue| rescue.budget_ms);
        if waited_ms < budget_ms && service.awaits_rescue(self.task) {
            return Err(self.wait(budget_ms, format!("it rescues the last writes of {from}")));
        }
        self.require_last_writes()?;
        if *is_automatic
            && waited_ms < FINAL_POSITION_MS
            && let Some(other) = self.better_side()
        {
            return Err(self.wait(FINAL_POSITION_MS, format!("{other} may have more data")));
        }
        // A successor that has restarted can answer at the end of the patience.
        if *is_automatic && waited_ms < PATIENCE_MS + FINAL_POSITION_MS && self.has_primary_kept_more() {
            return Err(self.wait(PATIENCE_MS + FINAL_POSITION_MS, format!("{from} has more data")));
        }
        Ok(())
    }

    /// Whether the old primary has lost data, but less than its successor. The pilot then promotes the primary instead.
    fn has_primary_kept_more(&self) -> bool {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        service.rules.keeps_whole_losses()
            && !service.has_all_data(from)
            && service.obstacle(from).is_none()
            && service.loss_ms(from) < service.loss_ms(side)
    }

    /// A copy that has not answered since the fence, or a side that the pilot is about to choose instead.
    fn better_side(&self) -> Option<&str> {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        if service.is_primary_back(self.task) {
            return Some(from);
        }
        let sides =
            service.record.sides.iter().filter(|(region, _)| from != side && ![from, side].contains(region));
        let mut better = sides.filter(|(region, own)| match service.obstacle(region) {
            Some(Obstacle::NoAnswer) => {
                own.relation == Relation::Copy && own.failure.is_none() && service.has_keeper(region)
            }
            obstacle => obstacle.is_none() && service.rank(region) < service.rank(side),
        });
        better.next().map(|(region, _)| region.as_str())
    }
}
