//! The positions that the primary has had, and so what a copy would lose.
//!
//! Stored since cluster version 6: append only.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::stored::{since_7, since_8};
use serde::{Deserialize, Serialize};

use crate::log::Stamp;
use crate::managed::members::Ancestor;
use crate::managed::rescue::Rescue;
use crate::managed::status::{Rescuable, Status};

const MAX_MARKS: usize = 32;
/// A server that acknowledges writes before it flushes them does that within this time.
pub(crate) const UNFLUSHED_MS: u64 = 1000;

/// What is known of the primary's lineage.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    pub(crate) lineage: Option<String>,
    /// Oldest first.
    marks: Vec<Mark>,
    /// The highest position that a copy has shown, or the primary at its beginning.
    copied: u64,
    /// Since when Baton has known that position.
    copied_ms: u64,
    /// The highest position that each copy has shown, by region.
    shown: BTreeMap<String, u64>,
    synchronous: Option<Claim>,
    /// By the last answer in which the primary had that role.
    #[serde(with = "since_7")]
    pub(crate) rescuable: Rescuable,
    #[serde(with = "since_7")]
    pub(crate) rescue: Rescue,
    /// The position of the stopped primary, while its files lack data that it had. A start may carry it past its old position at once.
    #[serde(with = "since_7")]
    pub(crate) cut: Option<u64>,
    /// The last position of the primary that came with a checksum, and that checksum.
    #[serde(with = "since_8")]
    pub(crate) checksum: Option<(u64, u64)>,
    /// The lineages before the elections within the primary's side. Their positions count up to their ends.
    #[serde(with = "since_8")]
    pub(crate) ancestors: Vec<Ancestor>,
    /// How many of these elections have discarded writes that a copy had.
    #[serde(with = "since_8")]
    pub(crate) lossy_elections: u32,
}

/// By the primary's `status`, each commit after a position has waited for one of these copies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Claim {
    from: u64,
    copies: BTreeSet<String>,
    #[serde(with = "since_7")]
    due: Option<Due>,
    /// All copies have answered with less.
    #[serde(with = "since_7")]
    is_false: bool,
}

/// The primary had acknowledged a later commit at this time, so one of the copies must have had the position since.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Due {
    position: u64,
    since_ms: u64,
}

impl Claim {
    pub(super) fn new(from: u64, copies: BTreeSet<String>) -> Claim {
        Claim { from, copies, due: None, is_false: false }
    }
}

/// The primary had this position at least from `first` to `last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Mark {
    position: u64,
    /// When the first such answer came.
    first: Stamp,
    /// When the last such question was sent.
    last: Stamp,
}

/// Cluster time misses the time in which all coordinators were down, so the wall clock counts if it says more.
pub(crate) fn between(from: Stamp, to: Stamp) -> u64 {
    match to.time_ms.saturating_sub(from.time_ms) {
        0 => 0,
        ms => ms.max(to.wall_ms.saturating_sub(from.wall_ms).try_into().unwrap_or(0)),
    }
}

impl History {
    /// The history of a new primary whose last answer was this one.
    pub(super) fn of(status: Option<&Status>) -> History {
        let (lineage, position) =
            status.map(|status| (status.lineage.clone(), status.position)).unwrap_or_default();
        History { lineage, copied: position.unwrap_or(0), ..History::default() }
    }

    /// Goes on in another lineage, if that descends from the present one. The writes after their fork are gone.
    pub(super) fn continue_in(&mut self, lineage: Option<&String>, newest_first: &[Ancestor]) {
        let Some(count) = newest_first.iter().position(|one| Some(&one.lineage) == self.lineage.as_ref())
        else {
            return;
        };
        let (fork, known) = (newest_first[count].end, std::mem::take(&mut self.ancestors));
        let counts = |(index, one): &(usize, &Ancestor)| *index <= count || known.contains(one);
        self.ancestors = newest_first.iter().enumerate().filter(counts).map(|(_, one)| one.clone()).collect();
        self.lossy_elections += u32::from(self.copied > fork);
        self.marks.retain(|mark| mark.position <= fork);
        self.shown
            .values_mut()
            .chain([&mut self.copied])
            .for_each(|position| *position = fork.min(*position));
        (self.lineage, self.cut, self.checksum) = (lineage.cloned(), None, None);
    }

    /// The least position that a primary with all of its data reports, if it is asked at this time.
    pub(crate) fn floor(&self, asked_ms: u64) -> u64 {
        self.marks.last().map_or(0, |mark| mark.position).max(if self.copied_ms < asked_ms {
            self.copied
        } else {
            0
        })
    }

    pub(super) fn note_copy(&mut self, region: &str, position: u64, now_ms: u64) {
        self.shown.insert(region.to_owned(), position.max(self.shown(region)));
        if position > self.copied {
            (self.copied, self.copied_ms) = (position, now_ms);
        }
    }

    pub(super) fn note_primary(&mut self, position: u64, asked: Stamp, now: Stamp) {
        match self.marks.last_mut() {
            Some(mark) if mark.position == position => mark.last = asked,
            _ => self.marks.push(Mark { position, first: now, last: asked }),
        }
        // Old marks may lie far apart, because a gap overstates a loss only by a part of it.
        if self.marks.len() > MAX_MARKS {
            let cost = |index: &usize| {
                let (before, after) =
                    (self.marks[index - 1].last.time_ms, self.marks[index + 1].last.time_ms);
                after.saturating_sub(before) * 1000 / (now.time_ms.saturating_sub(after) + 1)
            };
            let cheapest = (1..self.marks.len() - 1).min_by_key(cost);
            self.marks.remove(cheapest.unwrap_or(0));
        }
    }

    pub(super) fn newest(&self) -> Option<u64> {
        self.marks.last().map(|mark| mark.position)
    }

    /// When the primary was last asked, and had all of its data.
    pub(crate) fn last_seen(&self) -> Option<Stamp> {
        self.marks.last().map(|mark| mark.last)
    }

    /// A position that a copy at this one keeps through its promotion, which may drop an incomplete write.
    pub(super) fn kept_by(&self, position: u64) -> u64 {
        self.marks
            .iter()
            .rev()
            .filter(|mark| mark.position <= position)
            .nth(1)
            .map_or(0, |mark| mark.position)
    }

    pub(super) fn shown(&self, region: &str) -> u64 {
        self.shown.get(region).copied().unwrap_or(0)
    }

    /// Notes the copies for which commits wait from this position on. Other copies begin another record.
    pub(super) fn note_awaited(&mut self, awaited: Option<Claim>) {
        if self.synchronous.as_ref().map(|claim| &claim.copies) != awaited.as_ref().map(|claim| &claim.copies)
        {
            self.synchronous = awaited;
        }
    }

    pub(crate) fn awaited(&self) -> Option<&BTreeSet<String>> {
        self.synchronous.as_ref().filter(|claim| !claim.is_false).map(|claim| &claim.copies)
    }

    pub(super) fn has_false_claim(&self) -> bool {
        self.synchronous.as_ref().is_some_and(|claim| claim.is_false)
    }

    /// The position that the primary had shown before this time, if the claim does not demand it of a copy yet.
    pub(crate) fn unconfirmed_before(&self, time_ms: u64) -> Option<u64> {
        let confirmed = self.confirmed_by(self.awaited()?.iter().map(String::as_str))?;
        let mark = self.marks.iter().rfind(|mark| mark.first.time_ms < time_ms)?;
        let due = self.synchronous.as_ref()?.due.map_or(0, |due| due.position);
        (mark.position > confirmed.max(due)).then_some(mark.position)
    }

    /// Notes that the primary has acknowledged a write that began after this time.
    pub(crate) fn note_acknowledged(&mut self, sent_ms: u64, now_ms: u64) {
        if let Some(position) = self.unconfirmed_before(sent_ms)
            && let Some(claim) = &mut self.synchronous
        {
            claim.due = Some(Due { position, since_ms: now_ms });
        }
    }

    /// Since when one of the awaited copies should have had a position that none of them has shown.
    pub(crate) fn overdue_since_ms(&self) -> Option<u64> {
        let claim = self.synchronous.as_ref()?;
        let due = claim.due?;
        claim.copies.iter().all(|region| self.shown(region) < due.position).then_some(due.since_ms)
    }

    /// Refutes the claim if all of its copies still lack the position. `followed_after` gets a region and a time.
    pub(super) fn check_claim(&mut self, followed_after: impl Fn(&str, u64) -> bool) {
        if let Some(due_ms) = self.overdue_since_ms()
            && let Some(claim) = &mut self.synchronous
        {
            claim.is_false |= claim.copies.iter().all(|region| followed_after(region, due_ms));
        }
    }

    /// A person may have corrected the server, so its next claim is checked anew.
    pub(super) fn forget_false_claim(&mut self) {
        self.synchronous.take_if(|claim| claim.is_false);
    }

    /// The position that includes every commit which these copies have confirmed, as far as they have shown.
    pub(crate) fn confirmed_by<'a>(&self, copies: impl Iterator<Item = &'a str>) -> Option<u64> {
        let from = self.synchronous.as_ref()?.from;
        Some(copies.map(|region| self.shown(region)).fold(from, u64::max))
    }

    /// For how long the primary had been known to have more than this position at that time.
    pub(super) fn behind_ms(&self, position: u64, asked_ms: u64) -> u64 {
        let next = self.marks.iter().find(|mark| mark.position > position);
        next.map_or(0, |mark| asked_ms.saturating_sub(mark.first.time_ms))
    }

    /// The time of writes that a side at this position lacks at most, if the primary takes none after `end`.
    pub(crate) fn loss_ms(&self, position: u64, end: Stamp) -> Option<u64> {
        let seen_ms = self.seen_loss_ms(position, end)?;
        let Some(gap) = self.rescue.gap else { return Some(seen_ms) };
        // The writes beyond the valid log came after the last lower position.
        let unseen_ms = self.seen_loss_ms(position.min(gap.saturating_sub(1)), end).unwrap_or(0);
        Some(seen_ms.max(unseen_ms).saturating_add(UNFLUSHED_MS))
    }

    fn seen_loss_ms(&self, position: u64, end: Stamp) -> Option<u64> {
        let (had, newest) = (self.marks.iter().rfind(|mark| mark.position <= position)?, self.marks.last()?);
        let is_idle = newest.last.time_ms >= end.time_ms && newest.first.time_ms < end.time_ms;
        let loss_ms = between(had.last, if is_idle { newest.first } else { end });
        // A copy has shown writes that this side lacks.
        Some(loss_ms.max(u64::from(position < self.copied)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Stamp {
        Stamp { time_ms: seconds * 1000, wall_ms: (seconds * 1000).cast_signed() }
    }

    fn history(marks: impl IntoIterator<Item = (u64, u64)>) -> History {
        let mut history = History::default();
        marks
            .into_iter()
            .for_each(|(seconds, position)| history.note_primary(position, at(seconds), at(seconds)));
        history
    }

    #[test]
    fn a_loss_counts_from_the_newest_position_that_the_copy_has() {
        let history = history([(10, 100), (12, 120), (14, 140)]);
        let losses = [99, 100, 139, 500].map(|position| history.loss_ms(position, at(20)));
        assert_eq!(losses, [None, Some(10_000), Some(8000), Some(6000)]);
    }

    #[test]
    fn a_replica_is_behind_only_if_it_lacks_what_the_primary_had_shown_before() {
        let history = history([(10, 100), (12, 120), (14, 140)]);
        assert_eq!(
            [99, 100, 120, 140].map(|position| history.behind_ms(position, 13_000)),
            [3000, 1000, 0, 0]
        );
    }

    #[test]
    fn an_election_keeps_the_positions_up_to_its_fork() {
        let mut history = History { lineage: Some("a".into()), ..history([(10, 100), (12, 120), (14, 140)]) };
        history.note_copy("west", 140, 0);
        let ancestors =
            [("b", 150), ("a", 125), ("older", 50)].map(|(name, end)| Ancestor { lineage: name.into(), end });
        history.continue_in(Some(&"foreign".into()), &ancestors[2..]);
        assert_eq!((history.floor(1), history.lossy_elections), (140, 0));
        history.continue_in(Some(&"c".into()), &ancestors);
        assert_eq!(
            (history.floor(1), history.lossy_elections, &history.ancestors[..]),
            (125, 1, &ancestors[..2])
        );
    }

    #[test]
    fn time_without_writes_is_no_loss() {
        let history = history([(10, 100), (12, 120), (500, 120)]);
        assert_eq!([100, 120].map(|position| history.loss_ms(position, at(499))), [Some(2000), Some(0)]);
        assert_eq!(history.loss_ms(100, at(501)), Some(491_000), "the primary was not seen after its fence");
    }

    #[test]
    fn time_that_no_coordinator_has_counted_is_a_loss() {
        let end = Stamp { time_ms: 11_000, wall_ms: 300_000 };
        assert_eq!(history([(10, 100)]).loss_ms(100, end), Some(290_000));
    }

    #[test]
    fn a_day_of_marks_never_understates_a_loss_and_at_most_doubles_it() {
        let history = history((0..43_200).map(|number| (number * 2, number)));
        assert_eq!(history.marks.len(), MAX_MARKS);
        for behind in [1, 5, 14, 100, 5000, 43_000] {
            let loss_ms = history.loss_ms(43_199 - behind, at(86_398)).unwrap();
            assert!((behind * 2000..=behind * 4000).contains(&loss_ms), "{behind}: {loss_ms}");
        }
    }
}
