//! Whether a replica can get the writes that only another server's disk has, and what is left to do for that.

use baton_plan::managed::Job;

use super::ManagedService;
use crate::managed::{EndedTask, Relation, Rescuable, Role, Task, Transfer, describe_shortfall};

/// The lease of an agent outlasts its host. Without its keeper, only an answer this recent shows that the host lives.
const ALIVE_MS: u64 = 2500;
/// The pause before a transfer is repeated, while no promotion waits for it. The log of a primary that runs may have grown.
const RETRY_MS: u64 = 2000;

impl ManagedService<'_> {
    /// What a failover loses at most if the host of the primary lives. `None` if Baton would rescue nothing.
    pub fn loss_after_rescue_ms(&self) -> Option<u64> {
        self.file.rescue.as_ref().filter(|_| self.file.is_automatic)?;
        match self.record.history.rescuable {
            Rescuable::All => Some(0),
            Rescuable::Most => Some(self.unflushed_ms()),
            Rescuable::None => None,
        }
    }

    /// The transfer to a replica or a fallback, if that is possible and can help. The primary has the most log, and after it the furthest replica.
    fn possible_transfer(&self, replica: &str) -> Option<Transfer> {
        let (record, history, primary) = (self.record, &self.record.history, self.primary()?);
        self.loss_after_rescue_ms()?;
        let is_replica = |region: &str| {
            record.sides.get(region).is_some_and(|side| side.relation == Relation::Copy)
                && record.has_lineage(region)
        };
        let is_possible = (is_replica(replica) || self.is_rescuable_fallback(replica))
            && self.has_agent(replica)
            && self.incompleteness(primary, replica).is_none()
            && (record.pause.is_none() || self.rules.has_succession())
            && !record.is_promoting()
            && history.rescue.victim.is_none()
            && !history.rescue.unapplied.contains(replica)
            && !self.has_all_commits(replica, |_| false);
        let position = record.sides.get(replica)?.position().filter(|_| is_possible)?;
        let from = |region: &str, seen: u64| {
            let (from, to, lineage) = (region.to_owned(), replica.to_owned(), history.lineage.clone()?);
            Some(Transfer { from, to, lineage, position, seen, asked: self.now })
        };
        let of_primary = from(primary, history.floor(self.now.time_ms)).filter(|_| self.has_log(primary));
        if !self.rules.has_succession() || of_primary.as_ref().is_some_and(|next| !self.is_exhausted(next)) {
            return of_primary;
        }
        let others =
            record.sides.iter().filter(|(region, _)| is_replica(region) && self.is_reachable(region));
        let furthest = others.filter_map(|(region, side)| Some((side.position()?, region))).max();
        furthest
            .filter(|(seen, _)| *seen > position)
            .and_then(|(seen, region)| from(region, seen))
            .or(of_primary)
    }

    /// Whether the files of the primary can be read, and may continue the history.
    fn has_log(&self, primary: &str) -> bool {
        self.record.sides.get(primary).is_some_and(|own| {
            own.fork.is_none()
                && (self.record.has_lineage(primary) || own.position().is_none())
                && self.is_reachable(primary)
        })
    }

    fn is_reachable(&self, region: &str) -> bool {
        let has_just_answered = self.now.time_ms < self.record.sides[region].answered_ms + ALIVE_MS;
        self.has_agent(region) && (self.has_keeper(region) || has_just_answered)
    }

    /// Whether the primary has given all that it can, or another source has taken its place.
    fn is_exhausted(&self, next: &Transfer) -> bool {
        let last = self.record.history.rescue.last.as_ref();
        self.is_redundant(next)
            || last.is_some_and(|(last, _)| last.from != next.from && last.position == next.position)
    }

    /// Whether the last transfer leaves nothing to do for this one.
    fn is_redundant(&self, next: &Transfer) -> bool {
        let Some((last, result)) = &self.record.history.rescue.last else { return false };
        let source = &self.record.sides[&next.from];
        let has_reached_end = result.end.is_some_and(|end| next.position >= end);
        let has_stalled = next.position <= last.position && last.asked.time_ms >= source.since_ms;
        (&last.from, &last.to) == (&next.from, &next.to)
            && last.asked.time_ms > source.changed_ms
            && (has_reached_end || has_stalled)
    }

    /// The transfer that should begin now for a copy that is to take over.
    pub fn due_transfer(&self, copy: &str) -> Option<Transfer> {
        let next = self.possible_transfer(copy).filter(|_| self.role(copy) == Some(Role::Standby))?;
        let is_old = self
            .record
            .history
            .rescue
            .last
            .as_ref()
            .is_some_and(|(last, _)| self.now.time_ms >= last.asked.time_ms + RETRY_MS);
        (is_old || !self.is_redundant(&next)).then_some(next)
    }

    /// Whether a move has fenced the primary, and may rescue its log. A person may move to get rid of a write.
    pub fn is_rescuing(&self, Task { job, from, side, is_automatic, .. }: &Task) -> bool {
        let is_failover = *job == Job::Move && *is_automatic && from != side && self.primary() == Some(from);
        is_failover
            && self.record.sides.get(from).is_some_and(|own| own.closed.is_some())
            && self.possible_transfer(side).is_some()
    }

    /// Whether the log of the primary may still grow, and this move has not tried to stop its server.
    pub fn needs_stop(&self, failover: &Task) -> bool {
        let is_source = self.has_log(&failover.from) && self.is_rescuing(failover);
        let source = self.record.sides.get(&failover.from);
        let Some(source) = source.filter(|_| is_source) else { return false };
        let is_at_rest = source.failure.is_none()
            && !source.is_changing()
            && source.status.as_ref().is_some_and(|last| matches!(last.role, Role::Stopped | Role::Standby));
        let is_stop = |EndedTask { task, .. }: &EndedTask| {
            task.job == Job::Stop && task.side == failover.from && task.began_ms >= failover.began_ms
        };
        !is_at_rest && !self.record.ended.iter().any(is_stop)
    }

    /// Whether the promotion of a move should wait for its rescue.
    pub fn awaits_rescue(&self, failover: &Task) -> bool {
        let has_work = self.possible_transfer(&failover.side).is_some_and(|next| !self.is_redundant(&next));
        let awaits_answer = self.record.sides.get(&failover.side).is_some_and(|side| !side.is_current());
        self.is_rescuing(failover) && (has_work || awaits_answer || self.needs_stop(failover))
    }

    /// Why a move promotes its side without some writes that the host of the primary may have.
    pub(crate) fn rescue_shortfall(&self, failover: &Task) -> Option<String> {
        let lateness = || {
            self.awaits_rescue(failover)
                .then(|| describe_shortfall(&failover.from, "the time of `rescue` is over"))
        };
        self.record.rescue_shortfall().or_else(lateness)
    }
}
