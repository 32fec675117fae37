//! Which side can replace a new primary that is lost before it has a copy.

use std::collections::BTreeMap;

use baton_plan::managed::Job;

use super::ManagedService;
use crate::log::Stamp;
use crate::managed::{Fallback, Relation, Role, Task};

impl ManagedService<'_> {
    /// The fallbacks of a promotion that begins now. The last position of the old primary may be unknown, so it must show that of its successor.
    pub(crate) fn fallbacks(&self, task: &Task) -> BTreeMap<String, Fallback> {
        // A person may have chosen a side whose data no other one has.
        if !self.rules.has_fallbacks() || task.acceptance.is_some() {
            return BTreeMap::new();
        }
        let fallbacks = self.record.sides.iter().filter_map(|(region, side)| {
            let is_primary = *region == task.from;
            if side.fork.is_some() || is_primary && self.record.history.cut.is_some() {
                return None;
            }
            let measured = if is_primary { &task.side } else { region };
            let status = self.record.sides.get(measured)?.status.as_ref()?;
            let fallback = Fallback {
                lineage: status.lineage.clone()?,
                position: status.position?,
                loss_ms: self.age_of_data_ms(measured)?,
                at: self.now,
            };
            Some((region.clone(), fallback))
        });
        fallbacks.collect()
    }

    /// How long ago a side last had all writes. Unlike its loss, this includes the time since the fence.
    fn age_of_data_ms(&self, region: &str) -> Option<u64> {
        match self.loss_ms(region) {
            Some(0) => return Some(0),
            Some(_) => {}
            None if self.rules.keeps_fallbacks() && self.record.has_kept_data(region) => {}
            None => return None,
        }
        let later = Stamp { time_ms: self.now.time_ms + 1, ..self.now };
        self.record.loss_ms(region, later).or_else(|| self.record.fallback_loss_ms(region, later))
    }

    /// What a side that is no copy yet would lose, if it has kept its data and that is within the objective.
    pub fn fallback_loss_ms(&self, region: &str) -> Option<u64> {
        let primary = self.primary().filter(|primary| *primary != region)?;
        let closed = self.record.sides.get(primary)?.closed;
        let loss_ms = self.record.fallback_loss_ms(region, closed.unwrap_or(self.now))?;
        // It may start as a primary, so its keeper must cover it.
        (Some(loss_ms) <= self.file.rpo_ms && !self.has_gap(region) && !self.has_gap(primary))
            .then_some(loss_ms)
    }

    /// Whether the primary is back with its data from before its promotion, as from a snapshot. It is a fallback itself then.
    pub(super) fn has_undone_promotion(&self, primary: &str) -> bool {
        self.rules.has_succession()
            && !self.record.is_promoting()
            && !self.record.has_lineage(primary)
            && self.record.has_kept_data(primary)
    }

    /// Whether a fallback should take over, and the primary's log may continue its own. Only `import` can tell whether it does.
    pub(super) fn is_rescuable_fallback(&self, region: &str) -> bool {
        self.rules.rescues_fallbacks()
            && self.needs_fallback(region)
            && self.record.has_kept_data(region)
            && !self.record.is_promoting()
            && self.record.sides[region].relation == Relation::Stale
            && self.record.sides[region].fork.is_none()
    }

    /// Whether this fallback should take over. The primary must be lost, unable to start, or without its data.
    pub fn needs_fallback(&self, region: &str) -> bool {
        let Some(primary) = self.fallback_loss_ms(region).and(self.primary()) else { return false };
        // A closed primary is opened only after an answer of its agent.
        let can_return = self.has_keeper(primary) && self.asked_agent(primary).is_some();
        let is_lost = self.record.sides[primary].closed.is_some() && !can_return;
        // The stop before a rescue does not mend a server.
        let counts = |job: Job| job != Job::Stop || !self.rules.rescues_fallbacks();
        let last =
            self.record.ended.iter().rfind(|ended| ended.task.side == primary && counts(ended.task.job));
        let runs =
            self.last_status(primary).is_some_and(|last| matches!(last.role, Role::Primary | Role::Standby));
        let is_broken =
            !runs && last.is_some_and(|last| last.task.job == Job::Start && last.failure.is_some());
        let has_lost_data = runs && !self.record.sides[primary].has_all_data && !self.record.is_promoting();
        self.may_take_over(region) && (is_lost || is_broken || has_lost_data)
    }
}
