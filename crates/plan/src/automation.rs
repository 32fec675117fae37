//! What Baton does without being asked: triggers start plans, and notifications tell people.
//!
//! The order of the variants and fields is the format on disk: only append.

pub(crate) mod about;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use about::About;

use crate::canary::Canary;
use crate::dataset::Dataset;
use crate::matcher::Matcher;
use crate::plan::{Plan, RegionLoss};
pub use crate::schedule::Schedule;
use crate::schedule::{Hours, TimeZone, format_minute};
use crate::service::Service;
use crate::signal_value::SignalValue;
use crate::since;
use crate::stored::Since;

/// A checked file that describes something that happens by itself.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Automation {
    /// Starts a plan.
    Trigger(Trigger),
    /// Tells people.
    Notification(Notification),
    /// Carries out a plan as a drill.
    Drill(Drill),
    /// Measures the copies of some data. Since cluster version 3.
    Dataset(Dataset),
    /// Keeps track of the regions in which something is active. Since cluster version 4.
    Service(Service),
}

/// The kind of such a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Kind {
    /// [`Trigger`].
    Trigger,
    /// [`Notification`].
    Notification,
    /// [`Drill`].
    Drill,
    /// [`Dataset`].
    Dataset,
    /// [`Service`].
    Service,
}

impl Kind {
    /// The command that manages files of this kind.
    pub fn command(self) -> &'static str {
        if self == Kind::Dataset { "data" } else { self.word() }
    }

    /// The word in sentences.
    pub fn word(self) -> &'static str {
        match self {
            Kind::Trigger => "trigger",
            Kind::Notification => "notification",
            Kind::Drill => "drill",
            Kind::Dataset => "dataset",
            Kind::Service => "service",
        }
    }
}

impl Automation {
    /// The kind.
    pub fn kind(&self) -> Kind {
        match self {
            Automation::Trigger(_) => Kind::Trigger,
            Automation::Notification(_) => Kind::Notification,
            Automation::Drill(_) => Kind::Drill,
            Automation::Dataset(_) => Kind::Dataset,
            Automation::Service(_) => Kind::Service,
        }
    }

    /// Its name, owner and description.
    pub fn about(&self) -> &About {
        match self {
            Automation::Trigger(trigger) => &trigger.about,
            Automation::Notification(notification) => &notification.about,
            Automation::Drill(drill) => &drill.about,
            Automation::Dataset(dataset) => &dataset.about,
            Automation::Service(service) => &service.about,
        }
    }

    /// Whether it is a dataset, or reports on datasets.
    pub fn concerns_data(&self) -> bool {
        match self {
            Automation::Notification(notification) => {
                notification.on.contains(&NotificationEvent::CopyBehind)
            }
            other => other.kind() == Kind::Dataset,
        }
    }

    /// Whether it is a service, or reports on services.
    pub fn concerns_services(&self) -> bool {
        match self {
            Automation::Notification(notification) => {
                notification.on.contains(&NotificationEvent::ServiceDrift)
            }
            other => other.kind() == Kind::Service,
        }
    }

    /// Whether it is a trigger with matchers.
    pub fn has_matchers(&self) -> bool {
        let Automation::Trigger(trigger) = self else { return false };
        matches!(&trigger.when, When::Signal { matchers, .. } if !matchers.0.is_empty())
    }

    /// The condition, if it is a trigger that watches a service.
    pub fn service_condition(&self) -> Option<&ServiceCondition> {
        match self {
            Automation::Trigger(Trigger { when: When::Service(condition), .. }) => Some(condition),
            _ => None,
        }
    }

    /// The region whose return a trigger waits for.
    pub fn awaited_return(&self) -> Option<&str> {
        match self {
            Automation::Trigger(Trigger { when: When::Returned { region, .. }, .. }) => Some(region),
            _ => None,
        }
    }
}

/// Starts a plan when something happens.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Trigger {
    /// Its name, owner and description.
    pub about: About,
    /// What must happen.
    pub when: When,
    /// What follows.
    pub then: Then,
    /// Limits on its automatic starts.
    pub hold: TriggerLimits,
}

impl When {
    /// When the region counts as silent for the trigger, if it waits for that.
    pub fn region_loss(&self) -> Option<RegionLoss> {
        match self {
            When::Region { silent_ms, agree, witnesses, .. } => {
                Some(RegionLoss { after_ms: *silent_ms, agree: *agree, witnesses: *witnesses })
            }
            _ => None,
        }
    }
}

/// What a trigger waits for.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum When {
    /// A region is silent.
    Region {
        /// The region.
        region: String,
        /// How long the region must have been silent, in milliseconds.
        silent_ms: u64,
        /// The number of other regions whose coordinators must have failed to reach it.
        agree: u32,
        /// See [`RegionLoss::witnesses`].
        witnesses: Since<3, Option<u32>>,
    },
    /// A signal with these labels arrives.
    Signal {
        /// The labels that it must have, with their values.
        labels: BTreeMap<String, String>,
        /// Further conditions on its labels.
        #[serde(default)]
        matchers: Since<4, Vec<Matcher>>,
    },
    /// A probe is true in several regions.
    Probe {
        /// The regions whose agents run the probe. Empty: all that have agents when the watch begins.
        from: Vec<String>,
        /// The number of regions in which the probe must be true.
        agree: u32,
        /// The plan that runs the probe, with one step for each region.
        plan: Box<Plan>,
    },
    /// A region that was isolated or declared lost is reachable again. Since cluster version 3.
    Returned {
        /// The region.
        region: String,
        /// How long it must have been reachable, in milliseconds.
        after_ms: u64,
    },
    /// A side of a service is down, or has returned. Since cluster version 5.
    Service(ServiceCondition),
}

/// The state of a side of a service that a trigger waits for.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ServiceCondition {
    /// The name of the service.
    pub service: String,
    /// What must have happened to one of its sides.
    pub event: ServiceEvent,
    /// How long that must have lasted, in milliseconds.
    pub after_ms: u64,
}

/// Something that happens to a side of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ServiceEvent {
    /// The check denies a side that was active.
    Down,
    /// A side that Baton left without stopping it on its host answers again, while another side serves.
    Returned,
}

/// What a trigger starts.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Then {
    /// The plan's name.
    pub plan: String,
    /// Its parameters.
    pub params: BTreeMap<String, SignalValue>,
    /// Whether the old side is shut down gracefully; otherwise it is treated as gone.
    pub graceful: bool,
    /// Whether a person is asked.
    pub start: Start,
}

/// How a trigger starts its plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Start {
    /// It only records that it would have started it.
    Watch,
    /// The run begins once a person agrees.
    Ask,
    /// The run begins at once.
    Run,
}

impl Start {
    /// The words in files.
    pub const WORDS: [(&str, Start); 3] = [("watch", Start::Watch), ("ask", Start::Ask), ("run", Start::Run)];

    /// The word in files.
    pub fn word(self) -> &'static str {
        Start::WORDS.into_iter().find(|(_, start)| *start == self).map_or("", |(word, _)| word)
    }
}

/// Limits on what a trigger may start. They do not apply to runs that people start.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TriggerLimits {
    /// The minimum time between the starts of two of its runs, in milliseconds.
    pub after_ms: u64,
    /// How many runs it may start in 24 hours.
    pub per_day: u32,
    /// How many of its runs may be under way at the same time.
    pub at_once: u32,
    /// It starts nothing while more than this percentage of the regions is silent, because the observers may be cut off.
    pub unless_silent_percent: u32,
    /// `after_ms` counts only from runs in which these parameters had the same values. Empty: from all runs.
    pub per: Since<3, Vec<String>>,
}

impl Default for TriggerLimits {
    fn default() -> TriggerLimits {
        Self { after_ms: 3_600_000, per_day: 3, at_once: 1, unless_silent_percent: 50, per: Since::default() }
    }
}

impl Trigger {
    /// The parameters that it gives its plan for a signal with these labels.
    ///
    /// # Errors
    /// The name of a label that the signal lacks.
    pub fn params(&self, labels: &BTreeMap<String, String>) -> Result<BTreeMap<String, String>, String> {
        let params = self.then.params.iter();
        params.map(|(param, value)| Ok((param.clone(), value.render(labels)?))).collect()
    }
}

impl TriggerLimits {
    /// Whether `after_ms` applies between two runs with these parameters. Nothing is known of the parameters
    /// of runs from before cluster version 3, so they always count.
    pub fn counts(&self, earlier: &BTreeMap<String, String>, later: &BTreeMap<String, String>) -> bool {
        earlier.is_empty() || self.per.0.iter().all(|name| earlier.get(name) == later.get(name))
    }
}

/// Tells people what happens to runs.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Notification {
    /// Its name, owner and description.
    pub about: About,
    /// The events that it reports.
    pub on: Vec<NotificationEvent>,
    /// The plans that it reports on; `*` matches any text. Empty means all plans.
    pub plans: Vec<String>,
    /// The plan that sends it, which has one step.
    pub plan: Box<Plan>,
}

/// Carries out a plan as a drill, on a schedule or when a person asks, and judges it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Drill {
    /// Its name, owner and description.
    pub about: About,
    /// The name of the plan that is drilled.
    pub target: String,
    /// Whether the old side is shut down gracefully; otherwise it is treated as gone.
    pub graceful: bool,
    /// When it begins by itself.
    pub schedule: Option<Schedule>,
    /// A signal with these labels stops it. Empty: none does.
    pub stop_when: BTreeMap<String, String>,
    /// Whether it checks that the system is steady before and after.
    pub is_steady: bool,
    /// The plan that carries it out: the steady state, the plan that is drilled, and the steady state again.
    pub plan: Box<Plan>,
    /// The time zone of `schedule` and `between`.
    pub time_zone: Since<3, TimeZone>,
    /// The hours in which it may start.
    pub between: Since<3, Option<Hours>>,
    /// The pause between two checks of the steady state during the drill, in milliseconds. `None`: there are none.
    pub check_interval_ms: Since<3, Option<u64>>,
    /// The plan that a trigger must start during the drill.
    pub expected_plan: Since<3, Option<String>>,
    /// Whether what it did is undone when it ends.
    #[serde(default)]
    pub undoes_afterwards: Since<4, bool>,
    /// The dates in its time zone on which the schedule starts nothing, as `2027-12-24`.
    #[serde(default)]
    pub except: Since<4, BTreeSet<String>>,
    /// The order in which it executes one step at a time.
    #[serde(default)]
    pub shuffle: Since<4, Option<Shuffle>>,
    /// The requests that show what clients see during it.
    #[serde(default)]
    pub canary: Since<6, Option<Box<Canary>>>,
}

/// The order of a drill that executes one step at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Shuffle {
    /// From the end of the file.
    Reverse,
    /// Each run gets a seed of its own.
    Random,
    /// The same seed gives the same order.
    Seed(u64),
}

impl std::str::FromStr for Shuffle {
    type Err = String;

    fn from_str(text: &str) -> Result<Shuffle, String> {
        match text {
            "reverse" => Ok(Shuffle::Reverse),
            "random" => Ok(Shuffle::Random),
            _ => text
                .parse()
                .map(Shuffle::Seed)
                .map_err(|_| "write `reverse`, `random` or a seed such as 7".into()),
        }
    }
}

impl std::fmt::Display for Shuffle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Shuffle::Reverse => f.write_str("reverse"),
            Shuffle::Random => f.write_str("random"),
            Shuffle::Seed(seed) => seed.fmt(f),
        }
    }
}

impl Drill {
    /// The step of [`Drill::plan`] that runs the drilled plan.
    pub const PLAN_STEP: &str = "drill";
    /// The step that checks the steady state again and again.
    pub const DURING_STEP: &str = "steady-during";
    /// The step that waits for the start of the expected run.
    pub const EXPECT_STEP: &str = "expect";
    /// The step that waits for the end of the expected run.
    pub const RECOVERY_STEP: &str = "recovery";
    /// The step that waits for the first success of the canary.
    pub const CANARY_BEFORE_STEP: &str = "canary-before";
    /// The step that waits until the canary succeeds again, and judges its requests.
    pub const CANARY_AFTER_STEP: &str = "canary-after";

    /// The oldest cluster version that can run the drill.
    pub fn needs_version(&self) -> u32 {
        if self.shuffle.0.is_some() {
            return since::DISTURBANCES;
        }
        if self.undoes_afterwards.0 || !self.except.0.is_empty() {
            return since::RESTORING_DRILLS;
        }
        let is_new = self.schedule.as_ref().is_some_and(|schedule| schedule.monthly.0.is_some())
            || self.time_zone.0 != TimeZone::default()
            || self.between.0.is_some()
            || self.check_interval_ms.0.is_some()
            || self.expected_plan.0.is_some()
            || !self.plan.params.is_empty();
        if is_new { since::DRILL_CHECKS } else { since::AUTOMATIONS }
    }

    /// Its next scheduled start after this time, in milliseconds since 1970.
    pub fn next_start_ms(&self, wall_ms: i64) -> Option<i64> {
        let schedule = self.schedule.as_ref()?;
        let mut start_ms = schedule.after_in(&self.time_zone.0, wall_ms);
        while self.is_excepted(start_ms) {
            start_ms = schedule.after_in(&self.time_zone.0, start_ms);
        }
        Some(start_ms)
    }

    /// Whether `except` has the date of this time.
    pub fn is_excepted(&self, wall_ms: i64) -> bool {
        self.time_zone.0.date_at(wall_ms).is_some_and(|date| self.except.0.contains(&date.to_string()))
    }

    /// Whether `between` allows a start at this time.
    pub fn may_start_at(&self, wall_ms: i64) -> bool {
        self.between.0.is_none_or(|hours| hours.contains(self.time_zone.0.minute_at(wall_ms)))
    }

    /// When it starts, in words.
    pub fn format_start(&self) -> String {
        let zone = self.time_zone.0.name();
        match (&self.schedule, self.between.0) {
            (None, None) => "on demand".to_owned(),
            (None, Some(hours)) => format!("on demand {hours} {zone}"),
            (Some(schedule), None) => {
                format!("{} at {} {zone}", schedule.format_days(), format_minute(schedule.minute))
            }
            (Some(schedule), Some(hours)) => {
                format!("{} {} {zone}", schedule.format_days(), Hours { from: schedule.minute, ..hours })
            }
        }
    }

    /// Whether a signal with these labels stops it.
    pub fn is_stopped_by(&self, labels: &BTreeMap<String, String>) -> bool {
        !self.stop_when.is_empty()
            && self.stop_when.iter().all(|(label, value)| labels.get(label) == Some(value))
    }
}

/// An event that a notification can report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum NotificationEvent {
    /// A run is blocked until a person decides.
    NeedsPerson,
    /// The outcome of a step is unknown.
    InDoubt,
    /// A run has failed.
    Failed,
    /// A run has succeeded.
    Succeeded,
    /// What a run did is undone.
    Undone,
    /// Another leader continues a run.
    Takeover,
    /// A region does not answer.
    RegionSilent,
    /// A trigger was held back.
    Held,
    /// A trigger would have started a plan, and only records it.
    Watched,
    /// A recovery will probably take longer than its objective.
    ObjectiveAtRisk,
    /// A recovery is not over within its objective.
    ObjectiveMissed,
    /// A check has found that a plan would not work now.
    NotReady,
    /// A copy of a dataset is too far behind, or could not take over. Since cluster version 3.
    CopyBehind,
    /// A region that was silent or isolated is heard again. Since cluster version 4.
    RegionReturned,
    /// A service may be active, or inactive, in a region although no run has changed it. Since cluster version 4.
    ServiceDrift,
    /// All services that the loss of a region has stopped serve again. Since cluster version 5.
    ServicesRecovered,
}

impl NotificationEvent {
    /// The words in files up to cluster version 3.
    pub const WORDS: [(&str, NotificationEvent); 13] = [
        ("needs_person", NotificationEvent::NeedsPerson),
        ("in_doubt", NotificationEvent::InDoubt),
        ("failed", NotificationEvent::Failed),
        ("succeeded", NotificationEvent::Succeeded),
        ("undone", NotificationEvent::Undone),
        ("takeover", NotificationEvent::Takeover),
        ("region_silent", NotificationEvent::RegionSilent),
        ("held", NotificationEvent::Held),
        ("watched", NotificationEvent::Watched),
        ("objective_at_risk", NotificationEvent::ObjectiveAtRisk),
        ("objective_missed", NotificationEvent::ObjectiveMissed),
        ("not_ready", NotificationEvent::NotReady),
        ("copy_behind", NotificationEvent::CopyBehind),
    ];

    /// Every event, with its word in files.
    pub fn keywords() -> impl Iterator<Item = (&'static str, NotificationEvent)> {
        let later = [
            ("region_returned", Self::RegionReturned),
            ("service_drift", Self::ServiceDrift),
            ("services_recovered", Self::ServicesRecovered),
        ];
        Self::WORDS.into_iter().chain(later)
    }

    /// The word in files.
    pub fn word(self) -> &'static str {
        Self::keywords().find(|(_, event)| *event == self).map_or("", |(word, _)| word)
    }
}

impl Notification {
    /// Whether it reports on this plan.
    pub fn concerns(&self, plan: &str) -> bool {
        self.plans.is_empty() || self.plans.iter().any(|pattern| matches(pattern, plan))
    }
}

/// Whether a text fits a pattern, in which `*` stands for any text.
fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let first = parts.next().unwrap_or_default();
    let Some(mut rest) = text.strip_prefix(first) else { return false };
    let parts: Vec<_> = parts.collect();
    let Some((last, middle)) = parts.split_last() else { return rest.is_empty() };
    for part in middle {
        let Some((_, after)) = rest.split_once(part) else { return false };
        rest = after;
    }
    rest.ends_with(last)
}

#[doc(hidden)]
#[deprecated(note = "use `NotificationEvent`")]
pub type Occasion = NotificationEvent;
#[doc(hidden)]
#[deprecated(note = "use `TriggerLimits`")]
pub type Hold = TriggerLimits;

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_star_stands_for_any_text() {
        for (pattern, fits, other) in [
            ("shop", "shop", "shops"),
            ("shop-*", "shop-db", "shop"),
            ("*-db", "shop-db", "shop-db-2"),
            ("s*p-*b", "shop-dbb", "shop-d"),
            ("*", "", "\0"),
        ] {
            assert!(matches(pattern, fits), "{pattern} {fits}");
            assert_eq!(matches(pattern, other), pattern == "*", "{pattern} {other}");
        }
    }
}
