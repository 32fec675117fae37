//! Triggers, notifications and drills, what they have done, and the signals that came.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use baton_plan::Automation;
use baton_plan::automation::{Drill, Kind, Trigger, When};
use baton_plan::dataset::Dataset;
use baton_plan::service::Service;
use baton_plan::stored::{since_6, since_7};
use serde::{Deserialize, Serialize};

use crate::log::{Moment, Signal};
use crate::plans::kind::PlanKind;
use crate::triggers::alerts::Labels;
use crate::triggers::bursts::Bursts;
use crate::triggers::state::TriggerState;

/// How many signals are kept, and how many pages.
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
    off: Option<DisabledBy>,
    /// By kind and name.
    by_name: BTreeMap<(Kind, String), Arc<Registered>>,
    /// The newest signals, oldest first.
    signals: VecDeque<Arc<ReceivedSignal>>,
    /// When regions must be looked at again, in cluster time.
    alarm_ms: Option<u64>,
    /// Those that were pruned while they were disabled. They return disabled.
    #[serde(with = "since_6")]
    pruned: BTreeMap<(Kind, String), DisabledBy>,
    /// The newest messages about trouble, oldest first.
    #[serde(with = "since_6")]
    pages: Arc<VecDeque<Arc<SentPage>>>,
    #[serde(with = "since_6")]
    pub(crate) bursts: Bursts,
}

/// A message with which Baton has told people about trouble.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SentPage {
    /// When, Unix milliseconds.
    pub wall_ms: i64,
    /// Its event and its reason.
    pub text: String,
    /// The notifications that got it.
    pub notifications: Vec<String>,
    /// The names of the runs, plans, services, triggers and datasets that it is about. A page about a region has none.
    #[serde(with = "since_7")]
    pub subjects: Vec<String>,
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
    /// What it has done, and what it does next.
    pub state: TriggerState,
}

impl Automations {
    /// Keeps a signal for `trigger test`.
    pub(crate) fn keep(&mut self, received: ReceivedSignal) {
        self.signals.push_back(Arc::new(received));
        if self.signals.len() > MAX_SIGNALS {
            self.signals.pop_front();
        }
    }

    /// Keeps a page for reports.
    pub(crate) fn keep_page(&mut self, page: SentPage) {
        let pages = Arc::make_mut(&mut self.pages);
        pages.push_back(Arc::new(page));
        if pages.len() > MAX_SIGNALS {
            pages.pop_front();
        }
    }

    /// The newest pages, oldest first.
    pub fn pages(&self) -> &VecDeque<Arc<SentPage>> {
        &self.pages
    }

    /// Finds an automation by kind and name.
    pub(crate) fn get(&self, kind: Kind, name: &str) -> Option<&Arc<Registered>> {
        self.by_name.get(&(kind, name.to_owned()))
    }

    /// All of them, by kind and name.
    pub fn by_name(&self) -> &BTreeMap<(Kind, String), Arc<Registered>> {
        &self.by_name
    }

    /// The newest signals, oldest first.
    pub fn signals(&self) -> &VecDeque<Arc<ReceivedSignal>> {
        &self.signals
    }

    /// Who has turned off everything that starts by itself.
    pub fn off(&self) -> Option<&DisabledBy> {
        self.off.as_ref()
    }

    pub(crate) fn alarm_ms(&self) -> Option<u64> {
        self.alarm_ms
    }

    /// The file of a dataset.
    pub(crate) fn dataset(&self, name: &str) -> Option<&Dataset> {
        if let Automation::Dataset(dataset) = &self.get(Kind::Dataset, name)?.automation {
            Some(dataset)
        } else {
            None
        }
    }

    /// The files of all services.
    pub fn services(&self) -> impl Iterator<Item = &Service> {
        self.by_name.range((Kind::Service, String::new())..).map_while(|(_, one)| match &one.automation {
            Automation::Service(service) => Some(service),
            _ => None,
        })
    }

    pub(crate) fn add(&mut self, one: Arc<Registered>) {
        self.by_name.insert((one.automation.kind(), one.automation.about().name.clone()), one);
    }

    /// Takes one of another register, if that has it.
    pub(crate) fn copy_from(&mut self, other: &Automations, kind: Kind, name: &str) {
        other.get(kind, name).into_iter().for_each(|one| self.add(Arc::clone(one)));
    }

    pub(crate) fn delete(&mut self, kind: Kind, name: &str) {
        self.by_name.remove(&(kind, name.to_owned()));
    }

    /// Disables the next one that is registered under this name.
    pub(crate) fn keep_disabled(&mut self, kind: Kind, name: &str, disabled: DisabledBy) {
        self.pruned.insert((kind, name.to_owned()), disabled);
    }

    /// Takes back what [`Self::keep_disabled`] has kept.
    pub(crate) fn take_disabled(&mut self, kind: Kind, name: &str) -> Option<DisabledBy> {
        self.pruned.remove(&(kind, name.to_owned()))
    }

    /// Disables one, or enables it with `None`.
    pub(crate) fn switch(&mut self, kind: Kind, name: &str, disabled: Option<DisabledBy>) {
        if let Some(one) = self.by_name.get_mut(&(kind, name.to_owned())) {
            // The same decision also holds its earlier names.
            if disabled.is_none() {
                self.pruned.retain(|(of, _), by| *of != kind || one.disabled.as_ref() != Some(by));
            }
            Arc::make_mut(one).disabled = disabled;
        }
    }

    pub(crate) fn switch_all(&mut self, off: Option<DisabledBy>) {
        self.off = off;
    }

    /// The state of a trigger or a drill, for changing it.
    pub(crate) fn state_mut(&mut self, kind: Kind, name: &str) -> Option<&mut TriggerState> {
        Some(&mut Arc::make_mut(self.by_name.get_mut(&(kind, name.to_owned()))?).state)
    }

    /// Lets the triggers for the return of a region fire again.
    pub(crate) fn forget_return(&mut self, region: &str) {
        for one in self.by_name.values_mut() {
            if one.state.has_fired() && one.automation.awaited_return() == Some(region) {
                Arc::make_mut(one).state.set_fired(false);
            }
        }
    }

    pub(crate) fn reset_alarm(&mut self, time_ms: Option<u64>) {
        self.alarm_ms = time_ms;
    }

    /// All of one kind, by name.
    pub(crate) fn of_kind(&self, kind: Kind) -> impl Iterator<Item = (&String, &Arc<Registered>)> {
        let all =
            self.by_name.range((kind, String::new())..).take_while(move |((other, _), _)| *other == kind);
        all.map(|((_, name), one)| (name, one))
    }

    /// Those of them that are enabled.
    pub fn enabled(&self, kind: Kind) -> impl Iterator<Item = (&String, &Arc<Registered>)> {
        self.of_kind(kind).filter(|(_, one)| one.disabled.is_none())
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
        let own = self.get(kind, name).map_or("", |one| one.state.salt());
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
}

/// A signal that came.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedSignal {
    /// When.
    pub at: Moment,
    /// The signal.
    pub signal: Signal,
}
