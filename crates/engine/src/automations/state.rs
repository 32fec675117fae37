//! Triggers, notifications and drills, what they have done, and the signals that came.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use baton_plan::Automation;
use baton_plan::automation::{Drill, Kind, Trigger, When};
use baton_plan::stored::since_3;
use baton_plan::stored::{since_4, since_5};
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::data::state::DatasetState;
use crate::log::{Moment, Signal};
use crate::plans::kind::PlanKind;
use crate::triggers::alerts::{Alerts, Labels};
use crate::triggers::held_starts::Condition;
use crate::triggers::held_starts::HeldStarts;

/// How many firings of a trigger, and how many signals, are kept.
const MAX_FIRINGS: usize = 100;
const MAX_SIGNALS: usize = 2000;

/// The name under which the silence of a region is kept among the signals.
pub(crate) const REGION_SILENT: &str = "region_silent";

/// Whether a signal with these labels lets a trigger fire.
pub(crate) fn matches_signal(when: &When, labels: &Labels) -> bool {
    let When::Signal { labels: wanted, matchers } = when else { return false };
    wanted.iter().all(|(label, value)| labels.get(label) == Some(value))
        && matchers.0.iter().all(|matcher| matcher.matches(labels))
}

/// All triggers and notifications.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Automations {
    /// Set while a person has turned off everything that starts by itself.
    pub off: Option<DisabledBy>,
    /// By kind and name.
    pub by_name: BTreeMap<(Kind, String), Arc<Registered>>,
    /// The newest signals, oldest first.
    pub signals: VecDeque<Arc<ReceivedSignal>>,
    /// When regions must be looked at again, in cluster time.
    pub(crate) alarm_ms: Option<u64>,
    /// The alerts that fire.
    #[serde(with = "since_3")]
    pub(crate) alerts: Alerts,
    /// Starts that were held back, and that are tried again.
    #[serde(with = "since_3")]
    pub(crate) held_starts: HeldStarts,
    /// The home of each dataset, and what is known of its copies.
    #[serde(with = "since_3")]
    pub datasets: BTreeMap<String, Arc<DatasetState>>,
}

/// A person's decision about automation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisabledBy {
    /// Who.
    pub operator: String,
    /// Why.
    pub reason: String,
    /// When.
    pub at: Moment,
}

/// A registered trigger or notification.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Registered {
    /// The checked file.
    pub automation: Automation,
    /// The text as written.
    pub source: String,
    /// Who registered it.
    pub operator: String,
    /// When.
    pub at: Moment,
    /// Set while a person has disabled it.
    pub disabled: Option<DisabledBy>,
    /// A trigger for a silent region has fired, and the region was not heard since.
    pub(crate) has_fired: bool,
    /// The wall time at which a drill begins next; 0 if none does. Before cluster version 4, also the watch of a trigger.
    pub due_wall_ms: i64,
    /// What it did, oldest first.
    pub firings: VecDeque<Firing>,
    /// The random request with which it was registered. It makes the requests of its steps unique among clusters.
    pub salt: String,
    /// What people were told about starts that were held back.
    #[serde(with = "since_3")]
    pub(crate) held_reports: HeldReports,
    /// When the region of a trigger was heard again last, in cluster time.
    #[serde(with = "since_3")]
    pub(crate) heard_again_ms: Option<u64>,
    /// The call for a person that follows a held start.
    #[serde(with = "since_4")]
    pub(crate) held_page: Option<HeldPage>,
    /// A person was called because its region does not answer and does not count as silent.
    #[serde(with = "since_4")]
    pub(crate) is_silence_reported: bool,
    /// The cluster time at which the watch of a trigger begins next.
    #[serde(with = "since_4")]
    pub(crate) watch_from_ms: u64,
    /// For a trigger that watches a service, by the position of a side: when the condition began on which it last fired.
    #[serde(with = "since_5")]
    pub(crate) fired_sides: BTreeMap<usize, u64>,
}

/// A call for a person, unless the start that was held back happens before.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HeldPage {
    pub(crate) condition: Condition,
    pub(crate) reason: String,
    /// When it is sent, in cluster time.
    pub(crate) due_ms: u64,
}

/// How many starts were held back within an hour.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldReports {
    /// When the hour ends, in cluster time.
    pub until_ms: u64,
    /// How many were reported singly.
    pub told: u32,
    /// How many others will be reported as one number.
    pub others: u32,
}

impl Automations {
    /// Keeps a signal for `trigger test`.
    pub(crate) fn keep(&mut self, received: ReceivedSignal) {
        self.signals.push_back(Arc::new(received));
        if self.signals.len() > MAX_SIGNALS {
            self.signals.pop_front();
        }
    }

    /// Finds an automation by kind and name.
    pub(crate) fn get(&self, kind: Kind, name: &str) -> Option<&Arc<Registered>> {
        self.by_name.get(&(kind, name.to_owned()))
    }

    /// The same, for changing it.
    pub(crate) fn get_mut(&mut self, kind: Kind, name: &str) -> Option<&mut Registered> {
        self.by_name.get_mut(&(kind, name.to_owned())).map(Arc::make_mut)
    }

    /// All of one kind that are enabled, by name.
    pub fn enabled(&self, kind: Kind) -> impl Iterator<Item = (&String, &Arc<Registered>)> {
        let of_kind =
            self.by_name.range((kind, String::new())..).take_while(move |((other, _), _)| *other == kind);
        of_kind.filter(|(_, one)| one.disabled.is_none()).map(|((_, name), one)| (name, one))
    }

    /// The enabled drills that a signal with these labels stops, by name.
    pub(crate) fn drills_stopped_by(&self, labels: &Labels) -> impl Iterator<Item = (&String, &Drill)> {
        let drills = self.enabled(Kind::Drill).filter_map(|(name, one)| Some((name, one.drill()?)));
        drills.filter(|(_, drill)| drill.is_stopped_by(labels))
    }

    /// Who turned automation off, and why. `None` while it is on.
    pub(crate) fn off_reason(&self) -> Option<String> {
        self.off.as_ref().map(|off| format!("{} turned automation off: {}", off.operator, off.reason))
    }

    /// Makes sure that the automations are looked at again at this cluster time, if there is one.
    pub(crate) fn alarm_at(&mut self, time_ms: Option<u64>) {
        self.alarm_ms = self.alarm_ms.into_iter().chain(time_ms).min();
    }

    /// The plan whose roles apply to runs of this one. For a drill, that is the drilled plan. `None` if a role for all
    /// plans is needed.
    pub fn plan_behind(&self, plan: &str) -> Option<String> {
        let kind = PlanKind::of(plan);
        let name = kind.file(plan).unwrap_or(plan);
        let kind = match kind {
            PlanKind::Registered | PlanKind::Finally => return Some(name.to_owned()),
            PlanKind::Drill => Kind::Drill,
            PlanKind::Watch => Kind::Trigger,
            PlanKind::Notification => Kind::Notification,
        };
        match &self.get(kind, name)?.automation {
            Automation::Drill(drill) => Some(drill.target.clone()),
            Automation::Trigger(trigger) => Some(trigger.then.plan.clone()),
            Automation::Notification(told) if told.plans.len() == 1 => told.plans.first().cloned(),
            Automation::Notification(_) | Automation::Dataset(_) | Automation::Service(_) => None,
        }
    }

    /// The salt that makes the idempotency keys unique for a run that this automation starts now.
    pub(crate) fn salt(&self, kind: Kind, name: &str, at: Moment) -> String {
        let own = self.get(kind, name).map_or("", |one| &one.salt);
        format!("{own}/{}", at.index)
    }
}

impl Registered {
    /// The file, if it is a trigger.
    pub(crate) fn trigger(&self) -> Option<&Trigger> {
        if let Automation::Trigger(trigger) = &self.automation { Some(trigger) } else { None }
    }

    /// The file, if it is a drill.
    pub(crate) fn drill(&self) -> Option<&Drill> {
        if let Automation::Drill(drill) = &self.automation { Some(drill) } else { None }
    }

    /// The run that it started last.
    pub(crate) fn last_run(&self) -> Option<&str> {
        self.firings.iter().rev().find_map(|firing| firing.result.run())
    }

    /// Records a firing, and drops the oldest one beyond the limit.
    pub(crate) fn note(&mut self, firing: Firing) {
        self.firings.push_back(firing);
        if self.firings.len() > MAX_FIRINGS {
            self.firings.pop_front();
        }
    }

    /// How a run that it started has ended, if it has.
    pub(crate) fn end_of(&self, run: &str) -> Option<FiringEnd> {
        self.firings.iter().find(|firing| firing.result.run() == Some(run))?.ended
    }

    /// Records a firing. Firings without a run are limited separately, so that they do not displace those with one.
    pub(crate) fn note_keeping_runs(&mut self, firing: Firing) {
        let is_run = firing.result.run().is_some();
        self.firings.push_back(firing);
        let alike = |other: &Firing| other.result.run().is_some() == is_run;
        let most = match &self.automation {
            // They show how many runs it has started in a day.
            Automation::Trigger(trigger) if is_run => MAX_FIRINGS.max(trigger.hold.per_day as usize),
            _ => MAX_FIRINGS,
        };
        if self.firings.iter().filter(|other| alike(other)).count() > most {
            let oldest = self.firings.iter().position(alike);
            oldest.and_then(|oldest| self.firings.remove(oldest));
        }
    }
}

/// What a trigger did when its condition was met.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Firing {
    /// When.
    pub at: Moment,
    /// What happened.
    pub cause: String,
    /// What followed.
    pub result: FiringResult,
    /// The parameters that the run got.
    #[serde(with = "since_3")]
    pub params: BTreeMap<String, String>,
    /// The end of the run. The run itself is archived by then.
    #[serde(with = "since_3")]
    pub ended: Option<FiringEnd>,
}

impl Firing {
    /// A firing without parameters, whose run has not ended.
    pub(crate) fn new(at: Moment, cause: String, result: FiringResult) -> Firing {
        Firing { at, cause, result, params: Default::default(), ended: Default::default() }
    }
}

/// When and how the run of a trigger ended, cluster time in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FiringEnd {
    /// It came to an end of its own.
    Done(u64),
    /// A person canceled it, or did not let it begin.
    Declined(u64),
    /// Nobody had answered its question when its reason was over.
    Withdrawn(u64),
}

impl FiringEnd {
    /// When it was.
    pub fn at_ms(self) -> u64 {
        let (FiringEnd::Done(at_ms) | FiringEnd::Declined(at_ms) | FiringEnd::Withdrawn(at_ms)) = self;
        at_ms
    }
}

/// What followed when a trigger's condition was met.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum FiringResult {
    /// It started this run.
    Started(String),
    /// This run begins once a person agrees.
    Asked(String),
    /// It only watches, and would have started its plan.
    Watched,
    /// It was held back, for this reason.
    Held(String),
}

impl FiringResult {
    /// Its name in machine-readable output.
    pub fn word(&self) -> &'static str {
        self.into()
    }

    /// The run that it started.
    pub fn run(&self) -> Option<&str> {
        match self {
            FiringResult::Started(run) | FiringResult::Asked(run) => Some(run),
            FiringResult::Watched | FiringResult::Held(_) => None,
        }
    }
}

/// A signal that came.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedSignal {
    /// When.
    pub at: Moment,
    /// The signal.
    pub signal: Signal,
}
