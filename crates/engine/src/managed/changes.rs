//! All changes to the record of a managed service.

use baton_plan::managed::{Managed, Verb};

use crate::log::Stamp;
use crate::managed::history::History;
use crate::managed::orders::{Health, Report};
use crate::managed::state::{EndedTask, ManagedState, Promotion, SideState, Standing, Task};
use crate::managed::status::{Commits, Role, Status};

/// A `promote` that has succeeded may take this long to show.
const PROMOTION_DELAY_MS: u64 = 10_000;
/// A server may have taken writes between two answers that lie further apart.
const MAX_GAP_MS: u64 = 5000;
const MAX_ENDED: usize = 24;

impl ManagedState {
    /// Follows a new file. Its verbs may differ, so all sides are asked again, and failed runs get another chance.
    pub(crate) fn register(&mut self, file: &Managed, now_ms: u64) {
        self.sides.retain(|region, _| file.side(region).is_some());
        // A side that joins later may follow a server that has left.
        let standing = if self.writer.is_some() { Standing::Former } else { Standing::Stale };
        for side in &file.sides {
            self.sides
                .entry(side.region.clone())
                .or_insert(SideState { standing, ..SideState::default() })
                .changed_ms = now_ms;
        }
        self.ended.retain(|ended| ended.failure.is_none());
    }

    /// Forgets all that a backup cannot know.
    pub(crate) fn doubt(&mut self, now_ms: u64) {
        let ManagedState { sides, tasks, pause, .. } = std::mem::take(self);
        let unknown = SideState { changed_ms: now_ms, ..SideState::default() };
        let sides = sides.into_keys().map(|region| (region, unknown.clone())).collect();
        *self = ManagedState { sides, tasks, pause, ..ManagedState::default() };
    }

    /// Takes the first writer, or the next one of a service without data.
    pub(crate) fn set_writer(&mut self, region: &str) {
        let status =
            self.sides.get(region).filter(|side| side.is_current()).and_then(|side| side.status.as_ref());
        (self.writer, self.history) = (Some(region.to_owned()), History::of(status));
    }

    /// Takes the first writer of a service. The other sides are checked before they follow, unless `is_known` vouches for them.
    pub(crate) fn adopt(&mut self, region: &str, is_known: impl Fn(&SideState) -> bool, now_ms: u64) {
        self.set_writer(region);
        self.note_change(region, now_ms);
        for (_, side) in self.sides.iter_mut().filter(|(other, side)| *other != region && !is_known(side)) {
            side.standing = Standing::Unchecked;
        }
    }

    /// Compares the lineage of each unchecked side with the writer's, once both are known.
    fn check_sides(&mut self) {
        let Some(lineage) = &self.history.lineage else { return };
        for side in self.sides.values_mut().filter(|side| side.standing == Standing::Unchecked) {
            let Some(status) = &side.status else { continue };
            let has_other_data = status.lineage.as_ref().is_some_and(|own| own != lineage) && !status.follows;
            side.standing = if has_other_data { Standing::Diverged } else { Standing::Stale };
        }
    }

    /// Takes the answer of `status`, unless the side has changed since it was asked.
    pub(crate) fn note_status(
        &mut self,
        region: &str,
        answer: Result<Status, String>,
        is_open: bool,
        asked: Stamp,
        now: Stamp,
    ) {
        let Some(side) = self.sides.get_mut(region) else { return };
        if asked.time_ms <= side.changed_ms.max(side.asked_ms) || side.is_hidden() {
            return;
        }
        let was_current = side.is_current();
        let was_heard = side.failure.is_none() && asked.time_ms < side.answered_ms + MAX_GAP_MS;
        (side.asked_ms, side.answered_ms) = (asked.time_ms, now.time_ms);
        let status = match answer {
            Ok(status) => status,
            Err(why) => {
                side.failure =
                    Some((why, side.failure.as_ref().map_or(now.time_ms, |(_, since_ms)| *since_ms)));
                return;
            }
        };
        let is_same = |old: &Status| (old.role, old.follows) == (status.role, status.follows);
        if !was_current || side.failure.is_some() || !side.status.as_ref().is_some_and(is_same) {
            side.since_ms = now.time_ms;
        }
        if side.status.as_ref().is_some_and(|old| old.role != status.role) {
            side.restarted_ms = now.time_ms;
        }
        let activity = |status: &Status| status.committed.or(status.position);
        if side.status.as_ref().is_some_and(|old| activity(old) < activity(&status)) {
            side.committed_ms = now.time_ms;
        }
        let has_written = status.position > self.history.newest();
        side.idle = (status.role != Role::Primary)
            .then(|| side.idle.filter(|_| was_heard && !has_written).unwrap_or(now));
        (side.status, side.failure) = (Some(status.clone()), None);
        if let Some(traffic) = &status.traffic {
            side.share.note(traffic);
            if status.role == Role::Primary
                && side.share.is_in() == Some(true)
                && traffic.errors < traffic.requests.max(1)
            {
                self.served = Some(asked);
            }
        }
        if self.writer.as_deref() == Some(region) {
            self.settle_promotion(region, &status, asked.time_ms);
            if status.role == Role::Primary && (is_open || status.position.is_none()) {
                self.served = Some(asked);
            }
            self.note_writer(region, &status, asked, now);
        }
        self.check_sides();
        if self.writer.as_deref().is_some_and(|writer| writer != region) {
            self.note_other(region, &status, is_open, now.time_ms);
        }
    }

    /// `status` is the probe of a promotion. It begins a new lineage, or proves that the former writer still counts.
    fn settle_promotion(&mut self, region: &str, status: &Status, asked_ms: u64) {
        let Some(promotion) = self.promotion.clone() else { return };
        if !promotion.lineage.as_ref().is_none_or(|lineage| status.is_related_to(lineage)) {
            return;
        }
        let is_unchanged = status.role == Role::Standby
            || status.role == Role::Stopped && status.position <= promotion.position;
        let has_data = status.position >= Some(self.history.kept_by(promotion.position.unwrap_or(0)));
        if has_data && (status.role == Role::Primary || status.lineage != promotion.lineage) {
            self.begin_lineage(region, promotion.is_accepted);
        } else if is_unchanged && promotion.succeeded_ms.is_none_or(|ms| asked_ms > ms + PROMOTION_DELAY_MS) {
            (self.writer, self.promotion) = (Some(promotion.former_writer), None);
        }
    }

    /// Makes a side the writer with the data of its last answer.
    pub(crate) fn begin_lineage(&mut self, region: &str, is_accepted: bool) {
        let history = History::of(self.sides.get(region).and_then(|side| side.status.as_ref()));
        // In the same lineage, only `follow` can tell whether another side is ahead.
        let standing =
            if history.lineage == self.history.lineage { Standing::Former } else { Standing::Stale };
        for (other, side) in &mut self.sides {
            if other == region {
                (side.standing, side.may_discard, side.fork) = (Standing::Stale, false, None);
            } else {
                // Nobody can have accepted the loss of commits that no answer has shown.
                side.may_discard |= is_accepted && side.standing != Standing::Unchecked;
                if !matches!(side.standing, Standing::Diverged | Standing::Unchecked) {
                    side.standing = standing;
                }
            }
            side.is_whole = other == region;
        }
        (self.writer, self.promotion, self.history) = (Some(region.to_owned()), None, history);
    }

    fn note_writer(&mut self, region: &str, status: &Status, asked: Stamp, now: Stamp) {
        self.history.lineage = self.history.lineage.take().or(status.lineage.clone());
        let position = status.position.filter(|_| self.has_lineage(region) && self.promotion.is_none());
        let is_behind = position.is_some_and(|position| position < self.history.floor(asked.time_ms));
        let Some(side) = self.sides.get_mut(region) else { return };
        if is_behind && status.role == Role::Primary {
            side.fork = side.fork.or(position);
        }
        side.is_whole = position.is_some() && !is_behind && side.fork.is_none();
        let Some(position) = position.filter(|_| side.is_whole) else { return };
        self.history.note_writer(position, asked, now);
        if status.role == Role::Primary {
            let waits = matches!(status.commits, Some(Commits::Synchronous | Commits::Blocked))
                && !side.attempts.values().any(|verb| *verb == Verb::Synchronize);
            let others = || self.sides.keys().filter(|other| *other != region).cloned().collect();
            self.history
                .note_awaited(waits.then(|| (position, status.awaits.clone().unwrap_or_else(others))));
        }
    }

    fn note_other(&mut self, region: &str, status: &Status, is_open: bool, now_ms: u64) {
        let has_lineage = self.has_lineage(region);
        // During a promotion, a copy may see the new lineage before Baton does.
        let has_left = !has_lineage && status.lineage.is_some() && self.promotion.is_none();
        // One that has less than before has lost data, and has not taken writes of its own.
        let may_have_written = is_open && status.position >= Some(self.history.shown(region));
        let Some(side) = self.sides.get_mut(region) else { return };
        let standing = match (side.standing, status.role) {
            (_, Role::Primary) if is_open => Standing::Diverged,
            (kept @ (Standing::Diverged | Standing::Unchecked), _) => kept,
            (_, Role::Primary) => Standing::Former,
            (Standing::Copy, _) if has_left && may_have_written => Standing::Diverged,
            (Standing::Copy, _) if has_left => Standing::Stale,
            (Standing::Stale, Role::Standby) if has_lineage && status.follows && self.promotion.is_none() => {
                Standing::Copy
            }
            (standing, _) => standing,
        };
        // A consent covers only the commits that a person could know of.
        side.may_discard &= standing == side.standing || standing == Standing::Former;
        side.standing = standing;
        if let Some(position) = status.position.filter(|_| has_lineage && standing == Standing::Copy) {
            self.history.note_copy(region, position, now_ms);
        }
    }

    /// Lets only later answers of a side decide.
    pub(crate) fn note_change(&mut self, region: &str, now_ms: u64) {
        if let Some(side) = self.sides.get_mut(region) {
            side.changed_ms = now_ms;
        }
    }

    pub(crate) fn note_boot(&mut self, region: &str, now_ms: u64) {
        self.sides.get_mut(region).into_iter().for_each(|side| side.restarted_ms = now_ms);
        self.end_attempts(|own, _| own == region, false, now_ms);
    }

    /// Notes that `follow` has found commits that it may not discard.
    pub(crate) fn note_own_commits(&mut self, region: &str) {
        self.sides.get_mut(region).into_iter().for_each(|side| side.standing = Standing::Diverged);
    }

    /// Notes that an attempt may act from now on.
    pub(crate) fn begin_attempt(&mut self, region: &str, token: u64, verb: Verb) {
        self.sides.get_mut(region).into_iter().for_each(|side| _ = side.attempts.insert(token, verb));
        match verb {
            // The record must be gone before commits stop waiting.
            Verb::Synchronize => self.history.note_awaited(None),
            Verb::Route => self.routed = None,
            _ => {}
        }
    }

    /// Makes a side the writer, because its promotion may act from now on.
    pub(crate) fn begin_promotion(&mut self, region: &str, is_accepted: bool) {
        let Some(side) = self.sides.get_mut(region) else { return };
        side.is_whole = false;
        let (lineage, position) =
            side.status.clone().map(|status| (status.lineage, status.position)).unwrap_or_default();
        let writer = self.writer.replace(region.to_owned()).unwrap_or_else(|| region.to_owned());
        let former_writer = self.promotion.take().map_or(writer, |earlier| earlier.former_writer);
        self.promotion =
            Some(Promotion { former_writer, lineage, position, succeeded_ms: None, is_accepted });
        self.history.note_awaited(None);
    }

    /// Notes that attempts have provably ended. `is_over` gets the region and the token of each.
    pub(crate) fn end_attempts(
        &mut self,
        is_over: impl Fn(&str, u64) -> bool,
        has_succeeded: bool,
        now_ms: u64,
    ) {
        for (region, side) in &mut self.sides {
            for (_, verb) in side.attempts.extract_if(.., |token, _| is_over(region, *token)) {
                if verb != Verb::Route {
                    side.changed_ms = now_ms;
                }
                match verb {
                    Verb::Route => self.routed = has_succeeded.then(|| region.clone()),
                    Verb::Follow if has_succeeded && side.standing != Standing::Copy => {
                        (side.standing, side.may_discard, side.fork) = (Standing::Stale, false, None);
                    }
                    Verb::Promote if has_succeeded => {
                        self.promotion.iter_mut().for_each(|promotion| promotion.succeeded_ms = Some(now_ms));
                    }
                    _ => {}
                }
            }
        }
    }

    pub(crate) fn begin_task(&mut self, run: &str, task: Task) {
        self.tasks.insert(run.to_owned(), task);
    }

    pub(crate) fn announce_loss(&mut self, run: &str, loss_ms: Option<u64>) {
        self.tasks.get_mut(run).into_iter().for_each(|task| task.loss_ms = Some(loss_ms));
    }

    pub(crate) fn end_task(&mut self, run: &str, failure: Option<String>, now_ms: u64) {
        let Some(task) = self.tasks.remove(run) else { return };
        if task.share.is_some() {
            self.note_change(&task.side, now_ms);
        }
        self.ended.push_back(EndedTask { run: run.to_owned(), task, ended_ms: now_ms, failure });
        if self.ended.len() > MAX_ENDED {
            self.ended.pop_front();
        }
    }

    /// Notes when the lease has closed each side, as long as the wall time of that is known.
    pub(crate) fn note_closing(&mut self, closed_ms: impl Fn(&str) -> Option<u64>, now: Stamp) {
        for (region, side) in &mut self.sides {
            let time_ms = closed_ms(region);
            if side.closed.map(|closed| closed.time_ms) != time_ms {
                side.closed = time_ms.map(|time_ms| Stamp {
                    time_ms,
                    wall_ms: now.wall_ms.saturating_sub_unsigned(now.time_ms.saturating_sub(time_ms)),
                });
            }
        }
    }

    /// Servers may have been changed during a pause, so it ends with new answers.
    pub(crate) fn set_pause(&mut self, pause: Option<(String, String)>, now_ms: u64) {
        if pause.is_none() && self.pause.is_some() {
            self.sides.values_mut().for_each(|side| side.changed_ms = now_ms);
            self.ended.retain(|ended| ended.failure.is_none());
        }
        self.pause = pause;
    }

    pub(crate) fn allow_discard(&mut self, region: &str) {
        self.sides.get_mut(region).into_iter().for_each(|side| side.may_discard = true);
        self.ended.retain(|ended| ended.task.side != region);
    }

    pub(crate) fn note_report(&mut self, report: &Report, now: Stamp) {
        self.down_since = match report.health {
            Health::Down => self.down_since.or(Some(now)),
            Health::Unknown => self.down_since,
            _ => None,
        };
        if !self.remembers_pages(now.time_ms) {
            self.paged.clear();
        }
        if report.page.is_some() {
            self.asked_until_ms = u64::MAX;
        } else if self.is_asking && !report.is_asking {
            self.asked_until_ms = now.time_ms;
        }
        self.paged.extend(report.page.iter().map(|page| (page.next.clone(), report.health.serves())));
        (self.health, self.is_asking) = (report.health, report.is_asking);
    }
}
