//! A checked plan, as the log stores it and the engine runs it. Only [`crate::check`] creates one, so every plan is
//! valid.
//!
//! Durations and numbers may stand for a parameter or a share: [`crate::open_number`] has their values.

pub(crate) mod action;
pub(crate) mod command;
pub(crate) mod param;
mod parts;
pub(crate) mod step;
pub(crate) mod work;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use action::{Action, Approval, Barrier, Child, Gate, Manual, TimeoutAnswer};
pub use command::{Command, Probe};
pub use param::{Param, ParamKind};
pub use parts::{Role, StepPart};
pub use step::{
    AgentChoice, Binding, Draw, ForEach, Items, LeaseChange, OnFailure, ServiceChange, Setting, Step,
    StepIndex, Uses, Variant,
};
pub use work::{Retry, Work};

use crate::ready::{DEFAULT_INTERVAL_MS, ReadySettings};
use crate::reference::Template;
use crate::rule::Rule;
use crate::since;
use crate::stored::{self, Since};

/// A checked plan with all defaults filled in.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Plan {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.owner`.
    pub owner: Option<String>,
    /// `metadata.description`.
    pub description: Option<String>,
    /// `metadata.labels`.
    pub labels: BTreeMap<String, String>,
    /// `spec.pattern`.
    pub pattern: Option<Pattern>,
    /// The recovery time objective, and the end of the recovery.
    pub recovery: RecoveryTime,
    /// Recovery point objective, in milliseconds.
    pub rpo_ms: Option<u64>,
    /// The parameters, in the order of the file.
    pub params: Vec<Param>,
    /// How many steps of a run may run at the same time.
    pub limits: Limits,
    /// Named capacities that steps use, in the order of the file.
    pub resources: Vec<Resource>,
    /// The names of the locks that a run holds from its start until its end.
    pub locks: Vec<Template>,
    /// The timeout of a run, in milliseconds.
    pub timeout_ms: Option<u64>,
    /// What happens after a run's timeout, and the default for steps.
    pub on_failure: OnFailure,
    /// The steps, in the order of the file.
    pub steps: Vec<Step>,
    /// What may be done without a person once a region is silent.
    pub region_loss: Since<2, Option<RegionLoss>>,
    /// The steps that run after a run has ended, whatever its result.
    pub finally: Since<2, Option<Box<Plan>>>,
    /// Conditions on combinations of parameters.
    pub rules: Since<2, Vec<Rule>>,
    /// Named sets of parameter values that can be chosen at the start.
    pub profiles: Since<2, BTreeMap<String, BTreeMap<String, String>>>,
    /// The values that the plan returns to its parent plan, by name.
    pub outputs: Since<2, Vec<(String, Template)>>,
    /// The newest cluster version that a value in the file needs; 0 if that is the first.
    pub needed_version: Since<2, u32>,
    /// `drills: as-written`: the plan is made for drills, so nobody is warned that its steps act.
    #[serde(default)]
    pub drills_as_written: Since<3, bool>,
    /// How its readiness is checked, if the file says so.
    #[serde(default)]
    pub ready: Since<3, Option<Box<ReadySettings>>>,
    /// The datasets that it recovers.
    #[serde(default)]
    pub data: Since<3, Vec<RecoveredData>>,
}

/// When a region counts as silent for a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RegionLoss {
    /// How long the region must have been silent, in milliseconds.
    pub after_ms: u64,
    /// The number of other regions whose coordinators must have failed to reach it.
    pub agree: u32,
    /// The number of its machines that must be silent. `None`: a coordinator, or agents on two machines.
    #[serde(default)]
    pub witnesses: Since<3, Option<u32>>,
}

/// The recovery time objective, and the end of the recovery. The first two variants have the same stored bytes as the
/// `Option<u64>` of older data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RecoveryTime {
    /// No objective. The recovery ends with the run.
    #[default]
    Open,
    /// The objective in milliseconds. The recovery ends with the run.
    Run(u64),
    /// The recovery ends with a step.
    Step {
        /// The step.
        stop: StepIndex,
        /// The objective in milliseconds, if there is one.
        rto_ms: Option<u64>,
    },
}

impl RecoveryTime {
    /// The objective, in milliseconds.
    pub fn rto_ms(self) -> Option<u64> {
        match self {
            RecoveryTime::Open => None,
            RecoveryTime::Run(rto_ms) => Some(rto_ms),
            RecoveryTime::Step { rto_ms, .. } => rto_ms,
        }
    }

    /// The step that ends the recovery; `None` means the end of the run.
    pub fn stop(self) -> Option<StepIndex> {
        match self {
            RecoveryTime::Open | RecoveryTime::Run(_) => None,
            RecoveryTime::Step { stop, .. } => Some(stop),
        }
    }
}

impl Plan {
    /// The oldest cluster version that can run the plan.
    pub fn needs_version(&self) -> u32 {
        let is_new = |step: &Step| {
            step.isolates.0.is_some()
                || step.agents.0.is_some()
                || step.works().any(Work::has_placed_commands)
        };
        let is_new =
            self.region_loss.0.is_some() || self.finally.0.is_some() || self.steps.iter().any(is_new);
        self.needed_version.0.max(if is_new { since::PLACEMENT } else { stored::FIRST })
    }

    /// Steps that a drill does as in a real run, because the plan does not say what drills do about them.
    pub fn steps_without_drill_mode(&self) -> Vec<&str> {
        let acts = |step: &&Step| step.work.action.is_performed() && !self.drills_as_written.0;
        let says = |step: &&Step| {
            let real = step.modes.contains(&Setting::Graceful) && step.modes.contains(&Setting::Ungraceful);
            step.modes.contains(&Setting::Drill)
                || real
                || step.isolates.0.is_some()
                || step.variants.iter().any(|variant| variant.setting == Setting::Drill)
        };
        self.steps.iter().filter(acts).filter(|step| !says(step)).map(|step| step.name.as_str()).collect()
    }

    /// Whether it recovers a dataset, or has a step that [promotes](Step::promotes).
    pub fn promotes(&self) -> bool {
        !self.data.0.is_empty() || self.steps.iter().any(Step::promotes)
    }

    /// The steps that act in a drill of this mode as in a real run, although the plan does not declare that. It includes
    /// child plans, and steps for which a drill changes only a setting such as the timeout.
    pub fn real_steps_in_drill(&self, mode: Setting) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(move |step| {
            matches!(step.work.action, Action::Command(_) | Action::Child(_))
                && !self.drills_as_written.0
                && step.runs_in(mode, true)
                && !step.modes.contains(&Setting::Drill)
                && !step.has_stand_in()
                && step.isolates.0.is_none()
        })
    }

    #[doc(hidden)]
    #[deprecated(note = "use `steps_without_drill_mode`")]
    pub fn unprepared_for_drills(&self) -> Vec<&str> {
        self.steps_without_drill_mode()
    }

    /// The keys that it sets, but that have no effect while it runs as a child plan.
    pub fn keys_ignored_in_child(&self) -> Vec<&'static str> {
        let keys = [
            ("objectives.rto", self.recovery.rto_ms().is_some()),
            ("clock", self.recovery.stop().is_some()),
            ("profiles", !self.profiles.0.is_empty()),
            ("ready", self.ready.0.is_some()),
        ];
        keys.into_iter().filter_map(|(key, is_set)| is_set.then_some(key)).collect()
    }

    /// Whether `baton ready` lists the plan without being given its name.
    pub fn wants_readiness(&self) -> bool {
        self.ready.0.as_ref().map_or(self.recovery.rto_ms().is_some(), |ready| ready.every_ms.is_some())
    }

    /// The time between two regular checks, in milliseconds. `None` if there are none.
    pub fn ready_interval_ms(&self) -> Option<u64> {
        match &self.ready.0 {
            Some(ready) => ready.every_ms,
            None => {
                let has_defaults = self.params.iter().all(|param| param.default.is_some());
                (self.wants_readiness() && has_defaults).then_some(DEFAULT_INTERVAL_MS)
            }
        }
    }

    /// The objectives in milliseconds, by their names in the file.
    pub fn objectives(&self) -> BTreeMap<String, u64> {
        let objectives = [("rto", self.recovery.rto_ms()), ("rpo", self.rpo_ms)];
        objectives.into_iter().filter_map(|(name, ms)| Some((name.to_owned(), ms?))).collect()
    }
}

/// A dataset that a plan recovers.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RecoveredData {
    /// The dataset's name.
    pub name: String,
    /// The step that promotes a copy; `None` means the success of the whole plan.
    pub step: Option<StepIndex>,
}

/// A named capacity. All steps in the cluster that use this name share it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Resource {
    /// Its name, unique in the plan.
    pub name: String,
    /// The number of units that can be used at the same time.
    pub capacity: u32,
}

/// The plan's recovery pattern, for people and reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Pattern {
    /// Restore from a backup into an empty region.
    BackupRestore,
    /// A small core runs in the other region.
    PilotLight,
    /// A scaled-down copy runs in the other region.
    WarmStandby,
    /// Both regions serve traffic.
    ActiveActive,
}

impl Pattern {
    /// The words in files.
    pub(crate) const WORDS: [(&str, Pattern); 4] = [
        ("backup-restore", Pattern::BackupRestore),
        ("pilot-light", Pattern::PilotLight),
        ("warm-standby", Pattern::WarmStandby),
        ("active-active", Pattern::ActiveActive),
    ];

    /// Its name in files.
    pub(crate) fn name(self) -> &'static str {
        Self::WORDS.into_iter().find(|(_, pattern)| *pattern == self).map_or("", |(word, _)| word)
    }
}

/// How many steps of a run may run at the same time. `None` means that only the agents' slots limit it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Limits {
    /// In the whole run.
    pub parallel: Option<u32>,
    /// In any one region.
    pub per_region: Option<u32>,
}

#[doc(hidden)]
#[deprecated(note = "use `TimeoutAnswer`")]
pub type Silence = TimeoutAnswer;
