//! The record of a watched service: what Baton would have done, and what really happened.
//!
//! Stored since cluster version 8: append only.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::clients::{RenewalGap, Unmeasured};
use crate::log::Stamp;

const MAX_EPISODES: usize = 100;
/// Clients are served again within this time of Baton's first action.
const REPAIR_MS: i64 = 5000;

/// It outlasts a change of `failover`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Watch {
    /// The log entry that has registered the present file. It is a part of the name of its lease.
    pub(crate) epoch: u64,
    /// When Baton first watched.
    pub since_wall_ms: i64,
    /// The times in which it has managed the service instead.
    unwatched: Unmeasured,
    blind: Unmeasured,
    /// Oldest first.
    pub episodes: VecDeque<Episode>,
    /// How many episodes have made room for newer ones.
    pub dropped: u64,
    dropped_harm: Harm,
}

/// What Baton would have done to a primary that went on serving.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Harm {
    /// How often the lease would have fenced it.
    pub fences: u64,
    /// How often Baton would have begun to replace it.
    pub failovers: u64,
    /// The longest time without a renewal in those fences.
    pub gap_ms: u64,
}

/// A time in which Baton would have acted on a side, or in which another tool has replaced the primary.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Episode {
    /// Its region.
    pub side: String,
    /// It was the primary at the beginning.
    pub is_primary: bool,
    /// When Baton noticed it.
    pub began: Stamp,
    /// What Baton noticed.
    pub cause: String,
    /// Baton's first action, and its wall time. Nobody knows what would have followed.
    pub action: Option<(Action, i64)>,
    /// The longest time in which its lease had run out.
    pub fence: Option<Fence>,
    /// This side and the primary have both taken writes.
    pub has_two_primaries: bool,
    /// How it has really ended, and the wall time.
    pub end: Option<(Outcome, i64)>,
}

/// What Baton would have done.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Action {
    /// Started the server.
    Start,
    /// Fenced the primary, and promoted a side.
    Promote {
        /// Its region. It can be that of the primary.
        side: String,
        /// The loss that Baton would have announced, if it knows it.
        loss_ms: Option<u64>,
    },
    /// Closed its port.
    Close,
    /// Made it a replica of the primary.
    Follow,
    /// Let commits go on without a replica.
    CommitAlone,
    /// Called a person with this text.
    Ask(String),
}

/// A time in which the keeper would have closed the port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Fence {
    /// When the lease ran out.
    pub began_wall_ms: i64,
    /// The length of the lease.
    pub lease_ms: u64,
    /// The time until the next renewal, once the keeper has reported it.
    pub lasted_ms: Option<u64>,
}

/// What has really become of the side of an episode.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Outcome {
    /// It is still the primary, its server has run all the time, and Baton's action would have shortened no outage.
    Stayed,
    /// It is the primary again after a restart.
    Restarted,
    /// This side has become the primary.
    Replaced(String),
    /// It follows the primary.
    Follows,
    /// It has become the primary.
    Promoted,
    /// The file has changed before the end.
    Unseen,
    /// It serves again without a restart, after an outage that Baton's action would have shortened.
    Recovered,
    /// It is the primary again, with data that may lack what it had.
    Reset,
}

/// What the pilot has noticed about a watched service.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum WatchNews {
    /// It replaces the episode with the same side and beginning.
    Episode(Box<Episode>),
    /// Whether Baton could not decide anything from now on.
    Blind(bool),
}

impl Episode {
    /// The time from the last renewal to the next, if the lease would have fenced a primary that went on serving.
    pub fn needless_gap_ms(&self) -> Option<u64> {
        let (Some(fence), Some((Outcome::Stayed, ended_ms))) = (self.fence, &self.end) else { return None };
        Some(fence.lease_ms + fence.lasted_ms.unwrap_or(ended_ms.abs_diff(fence.began_wall_ms)))
    }

    /// Whether it has a moment in common with the time between these wall times.
    pub fn overlaps(&self, from_ms: i64, until_ms: i64) -> bool {
        self.began.wall_ms <= until_ms && self.end.as_ref().is_none_or(|(_, ended_ms)| from_ms <= *ended_ms)
    }

    /// Whether Baton's action would have shortened an outage that has lasted until this wall time.
    pub fn would_shorten(&self, until_ms: i64) -> bool {
        self.action
            .as_ref()
            .is_some_and(|(action, at_ms)| !matches!(action, Action::Ask(_)) && at_ms + REPAIR_MS < until_ms)
    }

    /// What Baton would have done to clients in it.
    pub fn harm(&self) -> Harm {
        let is_needless = matches!(
            (&self.action, &self.end),
            (Some((Action::Promote { .. }, _)), Some((Outcome::Stayed, _)))
        );
        let gap_ms = self.needless_gap_ms();
        Harm { fences: gap_ms.is_some().into(), failovers: is_needless.into(), gap_ms: gap_ms.unwrap_or(0) }
    }
}

impl Harm {
    fn plus(self, other: Harm) -> Harm {
        Harm {
            fences: self.fences + other.fences,
            failovers: self.failovers + other.failovers,
            gap_ms: self.gap_ms.max(other.gap_ms),
        }
    }

    /// The shortest lease that would have avoided all fences, if there were any, and a file can have it.
    pub fn covering_ms(self) -> Option<u64> {
        RenewalGap { lasted_ms: self.gap_ms, ended_wall_ms: 0 }.covering_ms().filter(|_| self.fences > 0)
    }
}

impl Watch {
    /// The episode of a side that has not ended.
    pub fn open_episode(&self, side: &str) -> Option<&Episode> {
        self.episodes.iter().rfind(|episode| episode.side == side && episode.end.is_none())
    }

    /// That of all episodes, including the dropped ones.
    pub fn harm(&self) -> Harm {
        self.episodes.iter().map(Episode::harm).fold(self.dropped_harm, Harm::plus)
    }

    /// When Baton took charge, unless it watches now.
    pub fn until_wall_ms(&self) -> Option<i64> {
        self.unwatched.since_ms
    }

    /// For how long Baton has watched between two wall times.
    pub fn watched_ms(&self, from_ms: i64, until_ms: i64) -> u64 {
        let from_ms = from_ms.max(self.since_wall_ms);
        u64::try_from(until_ms - from_ms)
            .unwrap_or(0)
            .saturating_sub(self.unwatched.length_ms(from_ms, until_ms))
    }

    /// For how much of that time it could not have decided anything.
    pub fn blind_ms(&self, from_ms: i64, until_ms: i64) -> u64 {
        self.blind.length_ms(from_ms.max(self.since_wall_ms), until_ms)
    }

    /// Whether it cannot decide anything now.
    pub fn is_blind(&self) -> bool {
        self.blind.since_ms.is_some()
    }

    /// Follows a new file. Baton is blind until it has found the primary again.
    pub(crate) fn register(&mut self, is_watched: bool, epoch: u64, now: Stamp) {
        if self.epoch == 0 {
            self.since_wall_ms = now.wall_ms;
        }
        self.epoch = epoch;
        self.unwatched.note(is_watched, now.wall_ms);
        self.blind.note(!is_watched, now.wall_ms);
        for episode in &mut self.episodes {
            episode.end.get_or_insert((Outcome::Unseen, now.wall_ms));
        }
    }

    pub(crate) fn note(&mut self, news: &WatchNews, now: Stamp) {
        match news {
            WatchNews::Blind(is_blind) => self.blind.note(!is_blind, now.wall_ms),
            WatchNews::Episode(new) => self.insert(Episode::clone(new)),
        }
    }

    /// Notes a time without a quorum.
    pub(crate) fn note_unrecorded(&mut self, from_ms: i64, until_ms: i64) {
        if !self.is_blind() {
            self.blind.note(false, from_ms);
            self.blind.note(true, until_ms);
        }
    }

    /// A replica that keeps stopping must not push the episodes of the primary out.
    fn insert(&mut self, new: Episode) {
        self.episodes.retain(|own| (&own.side, own.began) != (&new.side, new.began));
        self.episodes
            .insert(self.episodes.partition_point(|own| own.began.wall_ms <= new.began.wall_ms), new);
        let ended = self.episodes.iter().enumerate().filter(|(_, own)| own.end.is_some());
        let is_kept = |own: &Episode| own.is_primary || own.has_two_primaries;
        let oldest = ended.min_by_key(|(place, own)| (is_kept(own) || *place >= MAX_EPISODES / 2, *place));
        if let Some((place, _)) = oldest.filter(|_| self.episodes.len() > MAX_EPISODES)
            && let Some(dropped) = self.episodes.remove(place)
        {
            (self.dropped, self.dropped_harm) = (self.dropped + 1, self.dropped_harm.plus(dropped.harm()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(wall_ms: i64) -> Stamp {
        Stamp { time_ms: wall_ms.unsigned_abs(), wall_ms }
    }

    fn episode(began_ms: i64, lapse_ms: Option<u64>) -> Episode {
        Episode {
            side: "east".into(),
            is_primary: lapse_ms.is_some(),
            began: at(began_ms),
            cause: String::new(),
            action: None,
            fence: lapse_ms.map(|ms| Fence { began_wall_ms: began_ms, lease_ms: 5000, lasted_ms: Some(ms) }),
            has_two_primaries: false,
            end: Some((if lapse_ms.is_some() { Outcome::Stayed } else { Outcome::Follows }, began_ms + 1)),
        }
    }

    #[test]
    fn the_harm_of_dropped_episodes_still_counts() {
        let mut watch = Watch::default();
        (0..250).for_each(|number| watch.insert(episode(number, Some(if number == 3 { 4500 } else { 100 }))));
        assert_eq!((watch.episodes.len(), watch.dropped), (MAX_EPISODES, 150));
        assert_eq!((watch.harm().fences, watch.harm().covering_ms()), (250, Some(10_000)));
    }

    #[test]
    fn only_a_repair_that_begins_well_before_the_end_shortens_an_outage() {
        let after = |action| Episode { action: Some((action, 6000)), ..episode(0, None) };
        assert_eq!(
            [7400, 25_000].map(|until_ms| after(Action::Start).would_shorten(until_ms)),
            [false, true]
        );
        assert!(!after(Action::Ask(String::new())).would_shorten(25_000));
    }

    #[test]
    fn old_episodes_of_replicas_are_dropped_first() {
        let mut watch = Watch::default();
        (0..500).for_each(|number| watch.insert(episode(number, (number < 5).then_some(100))));
        assert_eq!(watch.episodes.iter().filter(|one| one.is_primary).count(), 5);
        assert_eq!(watch.episodes.back().map(|one| one.began), Some(at(499)));
    }

    #[test]
    fn the_time_in_charge_is_neither_watched_nor_blind() {
        let mut watch = Watch::default();
        watch.register(true, 1, at(1000));
        watch.note(&WatchNews::Blind(false), at(3000));
        watch.note_unrecorded(5000, 9000);
        watch.register(false, 2, at(10_000));
        assert_eq!(watch.until_wall_ms(), Some(10_000));
        watch.register(true, 3, at(50_000));
        assert_eq!((watch.watched_ms(0, 51_000), watch.blind_ms(0, 51_000)), (10_000, 7000));
    }
}
