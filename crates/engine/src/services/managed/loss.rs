//! How much a move would lose, and so which side is the better successor.

use std::cmp::Reverse;

use baton_lease::MARGIN_MS;
use baton_plan::managed::Job;

use super::{ManagedService, Obstacle};
use crate::log::Stamp;
use crate::managed::{Rescuable, Role, Task, UNFLUSHED_MS, between};

impl<'a> ManagedService<'a> {
    /// The time of writes that a move to this side would lose at most, if the primary were fenced now.
    pub fn loss_ms(&self, region: &str) -> Option<u64> {
        self.loss_without_ms(region, |_| false)
    }

    /// The same if the sides in some regions could not be asked after the fence.
    pub(crate) fn loss_without_ms(&self, region: &str, is_lost: impl Fn(&str) -> bool) -> Option<u64> {
        let primary = self.primary()?;
        if primary != region && self.incompleteness(primary, region).is_some() {
            return None;
        }
        if self.needs_fallback(region) {
            let loss_ms = self.fallback_loss_ms(region).filter(|_| self.record.has_kept_data(region))?;
            return Some(self.rescued_loss_ms(primary, region).map_or(loss_ms, |ms| ms.min(loss_ms)));
        }
        if primary != region && self.has_all_commits(region, is_lost) {
            return Some(0);
        }
        let closed = self.record.sides.get(primary)?.closed.filter(|_| !self.has_gap(primary));
        if primary == region && self.has_undone_promotion(primary) {
            return self.record.fallback_loss_ms(primary, closed.unwrap_or(self.now));
        }
        // The former primary may have taken writes while this one was an idle copy.
        if self.record.is_promoting() && self.rules.keeps_whole_losses() {
            return self.record.loss_ms(region, closed.unwrap_or(self.now));
        }
        self.ends_of_writes(primary).filter_map(|end| self.record.loss_ms(region, end)).min()
    }

    /// The loss of a fallback by its position, once its log has reached the primary's lineage.
    fn rescued_loss_ms(&self, primary: &str, region: &str) -> Option<u64> {
        let is_comparable = self.is_rescuable_fallback(region) && self.record.has_lineage(region);
        let position = self.record.sides[region].position().filter(|_| is_comparable)?;
        self.ends_of_writes(primary).filter_map(|end| self.record.history.loss_ms(position, end)).min()
    }

    /// The times after which the primary has taken no write, if it is fenced now.
    fn ends_of_writes(&self, primary: &str) -> impl Iterator<Item = Stamp> {
        let own = &self.record.sides[primary];
        let closed = own.closed.filter(|_| !self.has_gap(primary));
        let stopped = self
            .record
            .history
            .last_seen()
            .filter(|_| self.role(primary) == Some(Role::Stopped) && self.has_all_data(primary));
        // An answer from after the fence stays true, even if its side is lost later.
        let is_final = self.rules.has_succession()
            && own.failure.is_none()
            && closed.is_some_and(|closed| own.asked_ms > closed.time_ms);
        let idle = own.idle.filter(|_| is_final || self.role(primary).is_some());
        [closed.or(stopped).unwrap_or(self.now)].into_iter().chain(idle)
    }

    /// The time of writes that a crash loses at most, if the server acknowledges them before it flushes them.
    pub(super) fn unflushed_ms(&self) -> u64 {
        self.file.interval_ms + UNFLUSHED_MS
    }

    /// How many of its last writes a side has found in its files, if it has restarted as the primary.
    pub fn restored_writes(&self, region: &str) -> Rescuable {
        let status = self.record.sides.get(region).and_then(|side| side.status.as_ref());
        status.map_or(Rescuable::All, |status| status.restored_writes(self.rules))
    }

    /// The loss that a promotion announces. A primary that has restarted may lack writes that no `status` has shown.
    pub fn promotion_loss_ms(&self, region: &str) -> Option<u64> {
        let unseen_ms = match self.restored_writes(region) {
            Rescuable::All => 0,
            Rescuable::None if self.primary() == Some(region) => {
                let end = self.record.down_since.unwrap_or(self.now);
                self.record.served.map_or(0, |served| between(served, end)).max(self.unflushed_ms())
            }
            Rescuable::Most | Rescuable::None => self.unflushed_ms(),
        };
        Some(self.loss_ms(region)?.max(unseen_ms))
    }

    /// Whether a copy could take over within the objective if the open promotion of another one had no effect.
    pub fn could_step_in(&self, region: &str) -> bool {
        let Some(former) = self.record.former_primary().filter(|former| *former != region) else {
            return false;
        };
        let closed = self.record.sides.get(former).and_then(|side| side.closed);
        let loss_ms = closed.and_then(|closed| self.record.loss_ms(region, closed));
        matches!(self.obstacle(region), None | Some(Obstacle::Loss(_)))
            && loss_ms.is_some_and(|ms| Some(ms) <= self.file.rpo_ms)
            && self.incompleteness(former, region).is_none()
    }

    /// Whether commits wait for this copy, or for another one in its place.
    pub fn is_awaited(&self, region: &str) -> bool {
        let history = &self.record.history;
        history.awaited().is_some_and(|awaited| awaited.contains(region))
            && self.record.intact_position(region) >= history.confirmed_by([region].into_iter())
            && !self.lacks_acknowledged_write()
            && self.primary().is_some_and(|primary| self.incompleteness(primary, region).is_none())
    }

    /// All awaited copies have been asked at this time or later.
    fn awaited_asked_ms(&self) -> u64 {
        let awaited = self.record.history.awaited().into_iter().flatten();
        awaited.filter_map(|region| Some(self.record.sides.get(region)?.asked_ms)).min().unwrap_or(0)
    }

    /// Whether the primary has acknowledged a write, and all awaited copies have been found without it since.
    fn lacks_acknowledged_write(&self) -> bool {
        self.record.history.overdue_since_ms().is_some_and(|due_ms| self.awaited_asked_ms() > due_ms)
    }

    /// Whether an acknowledged write that began at this time would test the claim that commits wait for a copy.
    /// That is so only if the copies should have shown a position by now, so a true claim adds nothing to the log.
    pub fn would_test_claim(&self, sent_ms: u64) -> bool {
        let history = &self.record.history;
        if !self.rules.checks_claims() || self.lacks_acknowledged_write() {
            return false;
        }
        let expected_ms = self.awaited_asked_ms().max(sent_ms.saturating_sub(2 * self.file.interval_ms));
        let awaits_answers = history.overdue_since_ms().is_some_and(|due_ms| due_ms >= expected_ms);
        !awaits_answers && history.unconfirmed_before(sent_ms.min(expected_ms)).is_some()
    }

    /// Any awaited copy may be the only one with a commit, so each must answer. Their positions are comparable only after the fence.
    pub(super) fn has_all_commits(&self, region: &str, is_lost: impl Fn(&str) -> bool) -> bool {
        let Some(awaited) = self.record.history.awaited() else { return false };
        let awaited = awaited.iter().map(String::as_str);
        let closed = self.primary().and_then(|primary| self.record.sides.get(primary)?.closed);
        // An answer from after the fence stays true, even if its side is lost later.
        let is_final = |other: &str| {
            let side = self.record.sides.get(other).filter(|side| side.failure.is_none());
            side.zip(closed).is_some_and(|(side, closed)| side.asked_ms > closed.time_ms + MARGIN_MS)
        };
        let answers = |other: &str| {
            self.record.intact_position(other).is_some()
                && (other == region || is_final(other) || self.role(other).is_some() && !is_lost(other))
        };
        awaited.clone().all(answers)
            && match closed.is_some() {
                true => {
                    self.record.intact_position(region) >= self.record.history.confirmed_by(awaited)
                        && self.record.history.overdue_since_ms().is_none()
                }
                false => self.is_awaited(region),
            }
    }

    /// Whether the primary that a failover leaves runs again with all data, and could be opened.
    pub fn is_primary_back(&self, Task { job, from, side, may_yield, began_ms, .. }: &Task) -> bool {
        let is_failover = *may_yield && *job == Job::Move && from != side;
        let is_running = matches!(self.role(from), Some(Role::Primary | Role::Standby));
        let is_usable = self.has_agent(from) && self.has_keeper(from) && self.can_open(from);
        let has_answered = self.record.sides.get(from).is_some_and(|own| own.asked_ms > *began_ms);
        is_failover && is_running && is_usable && has_answered && self.has_all_data(from)
    }

    /// The better successor has the lower rank: it is not unfit, loses less, has more data, or comes earlier in the file.
    pub fn rank(&self, region: &str) -> impl Ord + use<> {
        let place = self.file.sides.iter().position(|side| side.region == region);
        let is_last_resort = self.is_unfit(region) && self.obstacle(region).is_none();
        (
            is_last_resort,
            self.loss_ms(region).unwrap_or(u64::MAX),
            Reverse(if self.needs_fallback(region) {
                self.record.sides[region].position()
            } else {
                self.record.intact_position(region)
            }),
            place,
        )
    }

    /// The side that would probably take over if these regions were lost. Positions change all the time, so they do not count.
    pub fn likely_successor(&self, is_lost: impl Fn(&str) -> bool) -> Option<&'a str> {
        let sides = self.file.sides.iter().filter(|side| side.may_take_over).map(|side| side.region.as_str());
        let left = sides.filter(|region| self.primary() != Some(region) && !is_lost(region));
        left.min_by_key(|region| {
            (
                self.obstacle(region).is_some(),
                self.is_unfit(region),
                !self.is_witness(region),
                !self.follows(region),
            )
        })
    }
}
