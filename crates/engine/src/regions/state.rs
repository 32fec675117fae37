//! Which regions the coordinators hear. It is replicated, so that every leader continues the count.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use baton_plan::plan::RegionLoss;
use baton_plan::since::Rules;
use baton_plan::stored::{since_2, since_3, since_4, since_5, since_8};
use serde::{Deserialize, Serialize};

use crate::legacy::Recorded;
use crate::log::{ContactUpdate, Moment, SilentCoordinators};
use crate::regions::caveat::Caveat;
use crate::regions::objection::CaveatCause;

/// How often coordinators ask each other whether they are there. A region may have been alive for this long after its last answer.
pub const ASKED_EVERY_MS: u64 = 500;

/// What coordinators say about one region.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    /// Other regions whose coordinators hear it.
    pub heard_by: BTreeSet<String>,
    /// Other regions whose coordinators have asked it without an answer, each since which cluster time.
    pub unanswered: BTreeMap<String, u64>,
    /// Nobody has heard it for long enough that people were notified.
    pub(crate) is_silent: bool,
    /// While nobody hears it: when it answered anybody last, by the wall clock. Unlike a silence, which starts again with
    /// each leader, this tells when the region was lost.
    pub(crate) last_answer_wall_ms: Option<i64>,
    /// The coordinators there that fell silent with it.
    #[serde(with = "since_3")]
    pub coordinators: SilentCoordinators,
    /// Why the region might not be lost although it is silent.
    #[serde(with = "since_3")]
    pub caveat: Option<Caveat>,
    /// How many machines fell silent there.
    #[serde(with = "since_3")]
    pub machines: u32,
    /// `last_answer_wall_ms` in cluster time.
    #[serde(with = "since_4")]
    pub(crate) last_answer_ms: Option<u64>,
}

impl Contact {
    /// Notes who hears the region now, and for how long it has not answered the others.
    pub(crate) fn observe(&mut self, at: Moment, led_since_ms: u64, update: &ContactUpdate, rules: Rules) {
        self.heard_by.clone_from(&update.heard_by);
        self.coordinators = update.coordinators;
        let known = std::mem::take(&mut self.unanswered);
        let unanswered = update.unanswered_ms.iter().map(|(observer, unanswered_ms)| {
            let new_ms = at.stamp.time_ms.saturating_sub(*unanswered_ms).max(led_since_ms);
            (observer.clone(), known.get(observer).copied().unwrap_or(new_ms))
        });
        self.unanswered = unanswered.collect();
        let shortest_ms = update.unanswered_ms.values().min().copied();
        let last_answer = shortest_ms.and_then(|ms| at.stamp.wall_ms.checked_sub_unsigned(ms));
        self.last_answer_wall_ms =
            if self.heard_by.is_empty() { self.last_answer_wall_ms.or(last_answer) } else { None };
        let last_answer_ms = shortest_ms.map(|ms| at.stamp.time_ms.saturating_sub(ms));
        let is_kept = self.heard_by.is_empty() && rules.compares_positions();
        self.last_answer_ms = self.last_answer_ms.or(last_answer_ms).filter(|_| is_kept);
    }

    /// The cluster time from which it counts as silent, if nobody hears it until then.
    pub fn silent_from(&self, region_loss: RegionLoss) -> Option<u64> {
        let since_ms = self.silent_since(region_loss.agree)?;
        let caveat_until_ms = self.caveat_for(region_loss.witnesses.0).map_or(0, |caveat| caveat.until_ms);
        Some(since_ms.saturating_add(region_loss.after_ms).max(caveat_until_ms))
    }

    /// Why the region might not be lost. `witnesses` is how many machines must have fallen silent.
    pub(super) fn caveat_for(&self, witnesses: Option<u32>) -> Option<Caveat> {
        let (Some(witnesses), machines) = (witnesses, self.machines) else { return self.caveat.clone() };
        match &self.caveat {
            Some(caveat) if !caveat.is_about_number => Some(caveat.clone()),
            _ if machines >= witnesses => None,
            _ => {
                let reason = Recorded::Value(CaveatCause::FewMachines(machines, witnesses));
                Some(Caveat { reason, until_ms: 0, is_about_number: true })
            }
        }
    }

    /// Since when coordinators in `agree` other regions have had no answer, while nobody hears it.
    pub fn silent_since(&self, agree: u32) -> Option<u64> {
        if !self.heard_by.is_empty() {
            return None;
        }
        let mut since: Vec<_> = self.unanswered.values().copied().collect();
        since.sort_unstable();
        since.get((agree.max(1) - 1) as usize).copied()
    }
}

/// A region in which nothing can act any more: a person declared it lost, or a step isolated it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lost {
    /// Who declared it.
    pub operator: String,
    /// Why.
    pub reason: String,
    /// When.
    pub at: Moment,
    /// The step that isolated it; `None` if a person declared it lost.
    #[serde(with = "since_2")]
    pub isolated_by: Option<Isolation>,
}

/// A region that a step has proven to be off.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Isolation {
    /// The region.
    pub region: String,
    /// The run whose step isolated it.
    pub run: String,
    /// The step.
    pub step: String,
}

/// The return of a region.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Return {
    /// The cluster time since when it has been heard; `None` while it is silent.
    pub since_ms: Option<u64>,
    /// The runs that had isolated it.
    pub runs: BTreeSet<String>,
}

/// What is known of all regions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contacts {
    /// By region.
    pub(super) by_region: BTreeMap<String, Contact>,
    /// When the present leader began. Time without a leader is no silence.
    pub(super) led_since_ms: u64,
    /// By region: the log entry in which an agent there joined last. What a probe said before is no proof any more.
    pub(super) joined: BTreeMap<String, u64>,
    /// By region and run: regions in which nothing can act any more on what the run touches, until an agent there connects.
    #[serde(with = "since_3")]
    pub(super) isolated: BTreeMap<(String, String), Lost>,
    /// Silent regions that a step was allowed to isolate, whatever came of it, until something there is heard again.
    #[serde(with = "since_3")]
    pub(super) isolating: BTreeSet<String>,
    /// Regions that were isolated or declared lost, and are not any more, until that happens to them again.
    #[serde(with = "since_3")]
    pub(super) returned: BTreeMap<String, Return>,
    /// By region: the log entry in which it was last heard after a silence.
    #[serde(with = "since_4")]
    pub(super) heard_again: BTreeMap<String, u64>,
    /// The silent regions that people were notified of, until they are heard again.
    #[serde(with = "since_4")]
    pub(super) reported_silent: BTreeSet<String>,
    /// By run of `finally`: the isolations of the plan that it follows.
    #[serde(with = "since_5")]
    pub(super) inherited: BTreeMap<String, Vec<InheritedIsolation>>,
    /// By region: the cluster time at which people were last notified of its return.
    #[serde(with = "since_8")]
    pub(super) reported_return_ms: BTreeMap<String, u64>,
    /// The region and the run of each isolation whose undo the command under way has begun.
    #[serde(skip)]
    pub(super) undone: Vec<(String, String)>,
    /// Isolations that the command under way has confirmed, and whether all machines of the region are off. No run has heard
    /// of them yet.
    #[serde(skip)]
    pub(super) confirmed: Vec<(Isolation, bool)>,
}

/// An isolation of a plan that has ended without a promotion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InheritedIsolation {
    pub(crate) region: String,
    pub(crate) step: String,
    pub(crate) has_succeeded: bool,
    /// Whether it held when the plan ended.
    pub(crate) has_held: bool,
}

impl Contacts {
    /// What coordinators say about each region.
    pub fn by_region(&self) -> &BTreeMap<String, Contact> {
        &self.by_region
    }

    /// The isolations that hold for one run, by region and run.
    pub fn isolated(&self) -> &BTreeMap<(String, String), Lost> {
        &self.isolated
    }

    pub(crate) fn isolating(&self) -> &BTreeSet<String> {
        &self.isolating
    }

    pub(crate) fn returned(&self) -> &BTreeMap<String, Return> {
        &self.returned
    }

    pub(crate) fn confirmed(&self) -> &[(Isolation, bool)] {
        &self.confirmed
    }

    pub(crate) fn inherited(&self) -> &BTreeMap<String, Vec<InheritedIsolation>> {
        &self.inherited
    }

    pub(crate) fn joined_at(&self, region: &str) -> u64 {
        self.joined.get(region).copied().unwrap_or(0)
    }

    pub(crate) fn heard_again_at(&self, region: &str) -> u64 {
        self.heard_again.get(region).copied().unwrap_or(0)
    }

    /// Whether a person has declared the region lost, and it has not come back from a silence since.
    pub(crate) fn is_still_declared(&self, region: &str, lost: &Lost) -> bool {
        lost.isolated_by.is_none() && self.heard_again.get(region).is_none_or(|index| *index < lost.at.index)
    }

    /// When people were last notified that the region answers again, in cluster time.
    pub(crate) fn reported_return_ms(&self, region: &str) -> Option<u64> {
        self.reported_return_ms.get(region).copied()
    }

    /// Whether a coordinator hears the region.
    pub(crate) fn is_heard(&self, region: &str) -> bool {
        self.by_region.get(region).is_some_and(|contact| !contact.heard_by.is_empty())
    }

    /// Why a silent region might not be lost.
    pub(crate) fn caveat(&self, region: &str, witnesses: Option<u32>) -> Option<Caveat> {
        self.by_region.get(region)?.caveat_for(witnesses)
    }

    /// The cluster time from which a region counts as silent.
    pub fn silent_from(&self, region: &str, region_loss: RegionLoss) -> Option<u64> {
        self.by_region.get(region)?.silent_from(region_loss)
    }
}

/// Lost regions by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostRegions(pub(super) BTreeMap<String, Lost>);

impl Deref for LostRegions {
    type Target = BTreeMap<String, Lost>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_plan::stored::Since;

    fn contact(unanswered: &[(&str, u64)], heard_by: &[&str]) -> Contact {
        Contact {
            heard_by: heard_by.iter().map(ToString::to_string).collect(),
            unanswered: unanswered.iter().map(|(region, ms)| ((*region).to_owned(), *ms)).collect(),
            ..Contact::default()
        }
    }

    #[test]
    fn a_region_is_silent_once_enough_others_have_had_no_answer_for_long_enough() {
        let loss = RegionLoss { after_ms: 10, agree: 2, witnesses: Since(None) };
        assert_eq!(contact(&[("north", 5)], &[]).silent_from(loss), None);
        assert_eq!(contact(&[("north", 5), ("west", 7)], &[]).silent_from(loss), Some(17));
        assert_eq!(contact(&[("north", 5), ("west", 7), ("south", 1)], &[]).silent_from(loss), Some(15));
    }

    #[test]
    fn one_region_that_hears_it_outweighs_all_others() {
        let loss = RegionLoss { after_ms: 0, agree: 1, witnesses: Since(None) };
        assert_eq!(contact(&[("north", 5), ("west", 7)], &["south"]).silent_from(loss), None);
    }
}
