//! What the answers of verbs prove about a side, about the primary, and about a promotion.

use baton_plan::finding::Finding;
use baton_plan::managed::Verb;
use baton_plan::since::Rules;

use crate::log::Stamp;
use crate::managed::history::Claim;
use crate::managed::progress::{Progress, ProgressReport};
use crate::managed::state::{ManagedState, Relation, SideState, StatusFailure};
use crate::managed::status::{Commits, Rescuable, Role, Status};

/// A `promote` that has succeeded may take this long to show.
const PROMOTION_DELAY_MS: u64 = 10_000;
/// A server may have taken writes between two answers that lie further apart.
const MAX_GAP_MS: u64 = 5000;

/// What the lease and the canary show about a side when its answer comes.
pub(crate) struct Surroundings {
    pub(crate) is_open: bool,
    pub(crate) unserved_ms: u64,
    /// A stopped server reports all of its whole writes.
    pub(crate) has_exact_end: bool,
    /// A server that is starting may take writes before its next answer.
    pub(crate) may_start_writing: bool,
}

impl StatusFailure {
    fn after(earlier: Option<&StatusFailure>, why: String, now_ms: u64) -> StatusFailure {
        StatusFailure { why, since_ms: earlier.map_or(now_ms, |failure| failure.since_ms) }
    }
}

impl SideState {
    fn note_failure(&mut self, why: String, asked: Stamp, now: Stamp) {
        self.failure = Some(StatusFailure::after(self.failure.as_ref(), why, now.time_ms));
        (self.asked_ms, self.answered_ms) = (asked.time_ms, now.time_ms);
    }

    /// Compares an answer with the one before. `newest` is the highest position that the primary has shown.
    fn note_answer(
        &mut self,
        status: &Status,
        newest: Option<u64>,
        may_start_writing: bool,
        asked: Stamp,
        now: Stamp,
        rules: Rules,
    ) {
        let old = self.status.as_ref();
        let is_same = old.is_some_and(|old| (old.role, old.follows) == (status.role, status.follows));
        if !self.is_current() || self.failure.is_some() || !is_same {
            self.since_ms = now.time_ms;
        }
        if old.is_some_and(|old| old.role != status.role) {
            self.restarted_ms = now.time_ms;
        }
        if rules.finds_gaps() && old.is_some_and(|old| old.listeners != status.listeners) {
            self.examination.gap_ms = Some(now.time_ms);
        }
        let has_committed = |old: &Status| {
            if rules.keeps_evidence() {
                status.has_committed_since(old)
            } else {
                old.activity() < status.activity()
            }
        };
        if old.is_some_and(has_committed) {
            self.committed_ms = now.time_ms;
        }
        let was_heard = self.failure.is_none() && asked.time_ms < self.answered_ms + MAX_GAP_MS;
        // Files that have lost data cannot show that the server took no write between two answers.
        let had = old.and_then(|old| old.position.or(self.position_before_start));
        let has_shrunk = rules.keeps_whole_losses() && status.role == Role::Stopped && status.position < had;
        self.position_before_start = had.filter(|_| may_start_writing && status.role == Role::Starting);
        // The last leader of a cluster has not answered, and may take writes.
        if status.role == Role::Primary || status.cluster.is_some() && status.position.is_none() {
            self.idle = None;
        } else if self.idle.is_none() || !was_heard || has_shrunk || status.position > newest {
            self.idle = Some(now);
        }
        self.unapplied_since_ms = (status.unapplied_s > 0 && rules.times_unapplied_writes())
            .then(|| self.unapplied_since_ms.unwrap_or(now.time_ms));
        if let Some(traffic) = &status.traffic {
            self.share.note(traffic, rules);
        }
        (self.status, self.failure) = (Some(status.clone()), None);
        (self.asked_ms, self.answered_ms) = (asked.time_ms, now.time_ms);
    }
}

impl ManagedState {
    /// Takes the answer of `status`, unless the side has changed since it was asked.
    pub(crate) fn note_status(
        &mut self,
        region: &str,
        answer: Result<Status, String>,
        Surroundings { is_open, unserved_ms, has_exact_end, may_start_writing }: Surroundings,
        asked: Stamp,
        now: Stamp,
        rules: Rules,
    ) {
        let Some(side) = self.sides.get_mut(region) else { return };
        if asked.time_ms <= side.changed_ms.max(side.asked_ms) || side.is_hidden() {
            return;
        }
        side.unserved_ms = unserved_ms;
        let status = match answer {
            Ok(status) => status,
            Err(why) => return side.note_failure(why, asked, now),
        };
        self.note_election(region, &status, now.time_ms);
        let Some(side) = self.sides.get_mut(region) else { return };
        side.note_answer(&status, self.history.newest(), may_start_writing, asked, now, rules);
        let is_primary = self.primary.as_deref() == Some(region);
        side.promoted_ms.take_if(|ms| *ms < asked.time_ms && (is_primary || status.role == Role::Standby));
        let has_clients = match &status.traffic {
            Some(traffic) => side.share.is_in() == Some(true) && traffic.errors < traffic.requests.max(1),
            None => is_primary && (is_open || status.position.is_none()),
        };
        if status.role == Role::Primary && has_clients {
            self.served = Some(asked);
        }
        if is_primary {
            if let Some(pause) = self.ended_pause.take_if(|_| status.lineage.is_some())
                && self.has_other_database(region)
            {
                self.pause = Some(pause);
            }
            self.settle_promotion(region, &status, asked, rules);
            // After a promotion without effect, this answer says nothing about the primary's history.
            if self.primary.as_deref() == Some(region) || !rules.keeps_whole_losses() {
                if has_exact_end {
                    self.note_cut(region, &status, asked.time_ms);
                }
                self.note_primary(region, &status, asked, now, rules);
            }
        }
        self.check_sides();
        if self.primary.as_deref().is_some_and(|primary| primary != region) {
            self.note_other(region, &status, is_open, now.time_ms);
        }
    }

    /// Findings stand until an `examine` succeeds without them.
    pub(crate) fn note_findings(
        &mut self,
        region: &str,
        answer: Result<Vec<Finding>, String>,
        asked_ms: u64,
        now_ms: u64,
        rules: Rules,
    ) {
        let Some(SideState { examination, changed_ms, .. }) = self.sides.get_mut(region) else { return };
        if asked_ms <= examination.asked_ms.max(*changed_ms) {
            return;
        }
        (examination.asked_ms, examination.answered_ms) = (asked_ms, now_ms);
        match answer {
            Ok(findings) => {
                if rules.finds_gaps() && findings.iter().any(Finding::is_gap) {
                    examination.gap_ms = Some(now_ms);
                }
                (examination.findings, examination.failure) = (findings, None);
            }
            Err(why) => {
                examination.failure = Some(StatusFailure::after(examination.failure.as_ref(), why, now_ms))
            }
        }
    }

    pub(crate) fn note_outside_promotion(&mut self, region: &str, now_ms: u64) {
        if let Some(side) = self.sides.get_mut(region) {
            side.promoted_ms.get_or_insert(now_ms);
        }
    }

    pub(crate) fn note_progress(&mut self, token: u64, report: ProgressReport, now_ms: u64) {
        if let Some(side) = self.sides.values_mut().find(|side| side.attempts.contains_key(&token)) {
            side.progress = Some(Progress::after(side.progress.take(), report, now_ms));
        }
    }

    /// Compares the lineage of each unchecked side with the primary's, once both are known.
    fn check_sides(&mut self) {
        let Some(lineage) = &self.history.lineage else { return };
        for side in self.sides.values_mut().filter(|side| side.relation == Relation::Unchecked) {
            let Some(status) = &side.status else { continue };
            let has_other_data = status.lineage.as_ref().is_some_and(|own| own != lineage) && !status.follows;
            side.relation = if has_other_data { Relation::Diverged } else { Relation::Stale };
        }
    }

    /// `status` is the probe of a promotion. It begins a new lineage, or proves that the former primary still counts.
    fn settle_promotion(&mut self, region: &str, status: &Status, asked: Stamp, rules: Rules) {
        let Some(promotion) = self.promotion.clone() else { return };
        if !promotion.lineage.as_ref().is_none_or(|lineage| status.is_related_to(lineage)) {
            return;
        }
        let is_unchanged = status.role == Role::Standby
            || status.role == Role::Stopped && status.position <= promotion.position;
        let has_data = status.position >= Some(self.history.kept_by(promotion.position.unwrap_or(0)));
        if has_data && (status.role == Role::Primary || status.lineage != promotion.lineage) {
            self.begin_lineage(region, promotion.is_accepted);
            // It may have stopped before any answer has said when it flushes its writes.
            if rules.rescues_fallbacks() {
                self.history.rescuable = Rescuable::Most;
            }
        } else if is_unchanged
            && self.sides[region].lost_actor.is_none()
            && promotion.succeeded_ms.is_none_or(|ms| asked.time_ms > ms + PROMOTION_DELAY_MS)
        {
            let is_disproved = has_data || promotion.falls_short;
            self.promotion = None;
            match self.sides.get_mut(region) {
                // An older disk has no trace of a promotion either. The side stays the primary, and has lost data.
                Some(side) if !is_disproved && rules.keeps_whole_losses() => side.idle = Some(asked),
                _ => {
                    let (primary, replaced) = promotion.replaced.map(|replaced| *replaced).unzip();
                    (self.primary, self.promotion) = (primary.or(Some(promotion.former_primary)), replaced);
                }
            }
        }
    }

    /// A primary that starts from files with less data begins another history, whatever its position is by then.
    fn note_cut(&mut self, region: &str, status: &Status, asked_ms: u64) {
        let Some(position) = status.position.filter(|_| self.has_lineage(region) && self.promotion.is_none())
        else {
            return;
        };
        let (floor, history) = (self.history.floor(asked_ms), &mut self.history);
        match self.sides.get_mut(region) {
            // A person may be moving its files.
            _ if self.pause.is_some() => history.cut = None,
            Some(side) if status.role == Role::Primary => side.fork = side.fork.or(history.cut.take()),
            _ if position >= floor => history.cut = None,
            _ if status.role == Role::Stopped && position < history.kept_by(floor) => {
                history.cut = Some(position)
            }
            _ => {}
        }
    }

    fn note_primary(&mut self, region: &str, status: &Status, asked: Stamp, now: Stamp, rules: Rules) {
        self.history.lineage = self.history.lineage.take().or(status.lineage.clone());
        let position = status.position.filter(|_| self.has_lineage(region) && self.promotion.is_none());
        let is_behind = position.is_some_and(|position| position < self.history.floor(asked.time_ms));
        let Some(side) = self.sides.get_mut(region) else { return };
        if is_behind && status.role == Role::Primary {
            side.fork = side.fork.or(position);
        }
        // Its new writes may have carried it past its old position, so nothing shows where the histories part.
        if status.is_rewritten && position.is_some() && rules.compares_logs() {
            side.fork = Some(0);
        }
        side.has_all_data = position.is_some() && !is_behind && side.fork.is_none();
        // The primary may have gone beyond its snapshot before it restarted.
        let is_newest = side.has_all_data && status.restored_writes(rules) != Rescuable::None;
        let Some(position) = position.filter(|_| is_newest) else { return };
        self.history.note_primary(position, asked, now);
        if status.role == Role::Primary {
            self.history.rescuable = status.rescuable;
            if let Some(checksum) = status.checksum.filter(|_| rules.compares_logs()) {
                self.history.checksum = Some((position, checksum));
            }
            let waits = matches!(status.commits, Some(Commits::Synchronous | Commits::Blocked))
                && !side.attempts.values().any(|verb| *verb == Verb::Synchronize);
            let others = || self.sides.keys().filter(|other| *other != region).cloned().collect();
            self.history.note_awaited(
                waits.then(|| Claim::new(position, status.awaits.clone().unwrap_or_else(others))),
            );
        }
    }

    fn note_other(&mut self, region: &str, status: &Status, is_open: bool, now_ms: u64) {
        self.history.rescue.note_copy(region, status);
        let has_lineage = self.has_lineage(region);
        // During a promotion, a copy may see the new lineage before Baton does.
        let has_left = !has_lineage && status.lineage.is_some() && self.promotion.is_none();
        // One that has less than before has lost data, and has not taken writes of its own.
        // A cluster also leaves the lineage by an election in the primary's side, so `follow` must tell.
        let may_have_written =
            is_open && status.position >= Some(self.history.shown(region)) && status.cluster.is_none();
        let Some(side) = self.sides.get_mut(region) else { return };
        let relation = match (side.relation, status.role) {
            (_, Role::Primary) if is_open => Relation::Diverged,
            (kept @ (Relation::Diverged | Relation::Unchecked), _) => kept,
            (_, Role::Primary) => Relation::Former,
            (Relation::Copy, _) if has_left && may_have_written => Relation::Diverged,
            (Relation::Copy, _) if has_left => Relation::Stale,
            (Relation::Stale, Role::Standby) if has_lineage && status.follows && self.promotion.is_none() => {
                Relation::Copy
            }
            (relation, _) => relation,
        };
        // A fallback that runs as a primary would take writes before its promotion.
        side.fallback.take_if(|_| {
            status.role == Role::Primary || relation == Relation::Copy && side.relation != relation
        });
        // A consent covers only the commits that a person could know of.
        side.may_discard &= relation == side.relation || relation == Relation::Former;
        side.relation = relation;
        if let Some(position) = status.position.filter(|_| has_lineage && relation == Relation::Copy) {
            self.history.note_copy(region, position, now_ms);
            // A copy that does not follow may have received more than it shows.
            self.history.check_claim(|copy, due_ms| {
                let side = self
                    .sides
                    .get(copy)
                    .filter(|side| side.relation == Relation::Copy && side.failure.is_none());
                side.is_some_and(|side| {
                    side.asked_ms > due_ms && side.status.as_ref().is_some_and(|status| status.follows)
                })
            });
        }
    }
}
