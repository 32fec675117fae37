//! One step of a plan: where, when and how often it does its work.

use serde::{Deserialize, Serialize};

use super::action::Action;
use super::command::Command;
use super::param::ParamKind;
use super::work::Work;
use crate::expression::Expression;
use crate::ready::ReadyCheck;
use crate::reference::{Reference, Template};
use crate::stored::{Since, since_5};

/// The position of a step in [`Plan::steps`](super::Plan::steps).
pub type StepIndex = usize;

/// One step of the plan.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Step {
    /// Its name, unique in the plan.
    pub name: String,
    /// A description for people.
    pub description: Option<String>,
    /// Who is responsible for it.
    pub owner: Option<String>,
    /// The steps that must be done before it, in the order of the file.
    pub needs: Vec<StepIndex>,
    /// Its region. A step that an agent performs always has one.
    pub region: Option<Template>,
    /// Whether agents in other regions may perform it after its own region was declared lost.
    pub elsewhere: bool,
    /// What it does, and how its outcome is decided.
    pub work: Work,
    /// How to undo it. Boxed, because most steps have no undo and a plan may have thousands of steps.
    pub undo: Option<Box<Work>>,
    /// The condition for running it. If it is false, the step is skipped.
    pub when: Option<Expression>,
    /// Whether the run continues, with an exception, if the step fails or cannot be reached.
    pub optional: bool,
    /// The usual duration of one attempt, in milliseconds, for the critical path.
    pub estimate_ms: Option<u64>,
    /// What happens to the run if the step fails.
    pub on_failure: OnFailure,
    /// The resources that it uses while an attempt is running or in doubt.
    pub draws: Vec<Draw>,
    /// The names of the locks that it holds from its start until its end.
    pub locks: Vec<Template>,
    /// The list for whose items it is repeated.
    pub for_each: Option<ForEach>,
    /// The modes in which it runs; empty means all of them.
    pub modes: Vec<Setting>,
    /// What it does differently in some modes.
    pub variants: Vec<Variant>,
    /// The parameters of its step template, with their values. In the template's own fields, `work` and `undo`,
    /// `params` means these. In all other fields (`when`, `region`, `locks`, `for_each` and the values of these
    /// bindings) it means the plan's parameters.
    pub with: Vec<Binding>,
    /// The step template that it uses.
    pub uses: Option<Uses>,
    /// The region that can act no more once the step has succeeded and its probe has confirmed it.
    pub isolates: Since<2, Option<Box<Template>>>,
    /// The agents that may do it; `None` means all of its region.
    pub agents: Since<2, Option<Box<AgentChoice>>>,
    /// The time for all attempts together, pauses included, in milliseconds.
    pub deadline_ms: Since<2, Option<u64>>,
    /// The plan itself says `elsewhere: true`: agents of other regions may do it while its own region is only silent.
    pub moves_on_silence: Since<2, bool>,
    /// `isolates` means that every machine of the region is off, and not only that this plan's targets are safe from it.
    #[serde(default)]
    pub stops_machines: Since<3, bool>,
    /// It only stops something on its agent's host, so it has nothing to do in a region that is isolated or lost.
    #[serde(default)]
    pub only_stops: Since<3, bool>,
    /// Its own check of readiness, which replaces that of its step template. In it, `params` means the plan's parameters.
    #[serde(default)]
    pub ready: Since<3, Option<Box<ReadyCheck>>>,
    /// How long its process may keep running after it has said that it is ready, in milliseconds.
    #[serde(default)]
    pub lasts_ms: Since<3, Option<u64>>,
    /// The services that it activates or deactivates.
    #[serde(default)]
    pub service_changes: Since<4, Vec<ServiceChange>>,
}

/// `activates`, `deactivates`, `revoke` or `follows` of a step.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ServiceChange {
    /// The name of the service.
    pub service: String,
    /// The region in which the service changes.
    pub region: Template,
    /// Whether the service is active there after the step.
    pub activates: bool,
    /// What it does to the service's lease.
    #[serde(default, with = "since_5")]
    pub lease: Option<LeaseChange>,
}

/// What a step does to the lease of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum LeaseChange {
    /// It ends the permit of the side. Its action is the manual fence that is needed if that is impossible.
    Revoke,
    /// It makes the side a copy of the active one.
    Follows,
}

impl ServiceChange {
    /// Its key in a plan file.
    pub fn key(&self) -> &'static str {
        match self.lease {
            Some(LeaseChange::Revoke) => "revoke",
            Some(LeaseChange::Follows) => "follows",
            None if self.activates => "activates",
            None => "deactivates",
        }
    }
}

impl Step {
    /// The changes that start or stop a side.
    pub fn activity_changes(&self) -> impl Iterator<Item = &ServiceChange> {
        self.service_changes.0.iter().filter(|change| change.lease != Some(LeaseChange::Follows))
    }

    /// Its `revoke` or its `follows`.
    pub fn lease_change(&self, kind: LeaseChange) -> Option<&ServiceChange> {
        self.service_changes.0.iter().find(|change| change.lease == Some(kind))
    }

    /// The key in a plan file of its action, or of the action of a variant.
    pub fn action_word(&self, action: &Action) -> &'static str {
        let revoke = self.lease_change(LeaseChange::Revoke).filter(|_| *action == self.work.action);
        revoke.map_or(action.word(), ServiceChange::key)
    }

    /// Whether its `modes` include a run in this mode. `[graceful, ungraceful]` names every real run, so it keeps the
    /// step out of drills.
    pub fn runs_in(&self, mode: Setting, drill: bool) -> bool {
        let has = |setting| self.modes.contains(&setting);
        let only_real = has(Setting::Graceful) && has(Setting::Ungraceful);
        self.modes.is_empty() || (drill && has(Setting::Drill)) || (has(mode) && !(drill && only_real))
    }

    /// What it does instead of its own work in this mode. In a drill, `drill` takes precedence.
    pub fn variant_in(&self, mode: Setting, drill: bool) -> Option<&Variant> {
        let find = |setting| self.variants.iter().find(|variant| variant.setting == setting);
        find(Setting::Drill).filter(|_| drill).or_else(|| find(mode))
    }

    /// Whether a drill does something else in its place, and so does not practise it.
    pub fn has_stand_in(&self) -> bool {
        self.variants
            .iter()
            .any(|variant| variant.setting == Setting::Drill && variant.work.action != self.work.action)
    }

    /// Whether its `inMode.drill` repeats its own work, and so says that a drill is meant to do that.
    pub fn is_drilled_as_written(&self) -> bool {
        let is_same = |variant: &Variant| variant.work == self.work && variant.optional == self.optional;
        self.variants.iter().any(|variant| variant.setting == Setting::Drill && is_same(variant))
    }

    /// Whether it is called `promote` or `promote-…`, or uses a template that promotes. The engine asks this, so another
    /// answer needs a cluster version.
    pub fn promotes(&self) -> bool {
        self.name.split('-').next() == Some("promote")
            || self.uses.as_ref().is_some_and(|uses| {
                let is_failover = uses.name.ends_with("-failover") && !uses.name.contains("-test-");
                uses.name.split('-').any(|word| word == "promote") || uses.version == 0 && is_failover
            })
    }

    /// Where its secrets come from: in any variant, its probes and its undo.
    pub fn secret_sources(&self) -> Vec<&Template> {
        self.commands().flat_map(Command::secret_sources).collect()
    }
}

/// Which agents of its region may do a step.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AgentChoice {
    /// Those with all of these labels.
    Labels(Vec<(String, Template)>),
    /// The one with this name.
    Name(Template),
}

/// A mode that `modes` and `inMode` of a step can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Setting {
    /// Both sides still answer.
    Graceful,
    /// The old side may be gone.
    Ungraceful,
    /// An exercise, in either mode.
    Drill,
}

impl Setting {
    /// The name in a plan file.
    pub fn word(self) -> &'static str {
        match self {
            Setting::Graceful => "graceful",
            Setting::Ungraceful => "ungraceful",
            Setting::Drill => "drill",
        }
    }
}

/// What a step does differently in one mode. In a drill, `drill` takes precedence over the mode.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Variant {
    /// The mode.
    pub setting: Setting,
    /// The complete work in this mode. `Noop` means that the step is done at once, without an agent, even if it has a
    /// region: that region may be gone.
    pub work: Work,
    /// Whether the step is optional in this mode.
    pub optional: bool,
}

/// The use of a resource by a step.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Draw {
    /// The name of the resource, which the plan declares.
    pub resource: String,
    /// The number of units.
    pub units: u32,
}

/// Repeats a step for each item of a list.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ForEach {
    /// The list.
    pub items: Items,
    /// How many items may run at the same time.
    pub parallel: Option<u32>,
    /// How many items must succeed; `None` means all of them.
    pub at_least: Option<u32>,
    /// Leaves out the items for which it is false.
    pub when: Since<2, Option<Expression>>,
}

/// The items of a fan-out.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Items {
    /// A list in the plan.
    List(Vec<Template>),
    /// A text that becomes a list when its references are filled in: a JSON array of scalars, or items between commas
    /// or line ends.
    Text(Template),
}

impl Items {
    /// The items, or the one text that has them.
    pub(crate) fn texts(&self) -> &[Template] {
        match self {
            Items::List(items) => items,
            Items::Text(text) => std::slice::from_ref(text),
        }
    }
}

/// A step template's parameter with its value.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Binding {
    /// The name.
    pub name: String,
    /// Its type.
    pub kind: ParamKind,
    /// The value. References in it are those of the plan.
    pub value: Template,
}

/// Replaces the step template's parameters in a text by their values. `None` if the result would be too large.
pub(crate) fn substitute_params(text: &Template, with: &[Binding]) -> Option<Template> {
    let value =
        |name: &str| with.iter().find(|binding| binding.name == name).map(|binding| binding.value.clone());
    text.replace_references(|reference| match reference {
        Reference::Param(name) => value(name),
        _ => None,
    })
}

/// The step template that a step uses.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Uses {
    /// Its name.
    pub name: String,
    /// The version that was found when the plan was checked; 0 for a built-in template.
    pub version: u32,
}

/// What happens to the run if a step fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OnFailure {
    /// Nothing new starts. When the running steps have ended, the run has failed.
    Stop,
    /// Nothing new starts until an operator decides.
    Pause,
    /// Steps that do not need this one continue. Then the run has failed.
    Continue,
    /// Everything that was done is undone in reverse order. Then the run is undone.
    Undo,
    /// Only what was done for this step alone is undone. The other steps continue. Then the run has failed.
    UndoBranch,
}

impl OnFailure {
    /// The name in a plan file. The undo of a branch is written as `{undo: branch}` there.
    pub fn word(self) -> &'static str {
        match self {
            OnFailure::Stop => "stop",
            OnFailure::Pause => "pause",
            OnFailure::Continue => "continue",
            OnFailure::Undo => "undo",
            OnFailure::UndoBranch => "undo branch",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_acts_as_in_a_real_run_unless_the_plan_gives_drills_something_else() {
        let source = "apiVersion: baton/v1\nkind: Plan\nmetadata: {name: p}\nspec:\n  steps:
    - {name: plain, region: w, idempotent: true, command: [a]}
    - {name: shorter, region: w, idempotent: true, command: [a], inMode: {drill: {timeout: 1s}}}
    - {name: replaced, region: w, idempotent: true, command: [a], inMode: {drill: {noop: {}}}}
    - {name: left-out, region: w, idempotent: true, command: [a], modes: [graceful, ungraceful]}
    - {name: declared, region: w, idempotent: true, command: [a], modes: [graceful, drill]}
";
        let real_steps = |source: &str| -> Vec<String> {
            let plan = crate::check(source).unwrap().plan;
            plan.real_steps_in_drill(Setting::Graceful).map(|step| step.name.clone()).collect()
        };
        assert_eq!(real_steps(source), ["plain", "shorter"]);
        assert_eq!(real_steps(&format!("{source}  drills: as-written\n")), [""; 0]);
    }
}
