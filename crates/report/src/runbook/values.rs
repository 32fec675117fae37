//! The values of a plan's references on paper. What only a run knows becomes a shell variable.

use std::collections::BTreeMap;

use baton_plan::dataset::Dataset;
use baton_plan::expression::{Description, Expression, Facts, StepFacts};
use baton_plan::plan::{Plan, Setting, Step, Work};
use baton_plan::reference::{RunField, Scope, Template};

use super::shell::variable;

/// The registered datasets of a plan, by name.
pub type Datasets = BTreeMap<String, Dataset>;

/// A plan with the parameters and the mode for which its runbook is written.
#[derive(Clone, Copy)]
pub(super) struct Scenario<'a> {
    pub(super) plan: &'a Plan,
    /// The parameters that have a value.
    pub(super) params: &'a BTreeMap<String, String>,
    pub(super) datasets: &'a Datasets,
    pub(super) mode: Setting,
    pub(super) drill: bool,
}

impl Scenario<'_> {
    /// The work of a step and whether it is optional; `None` if a run would leave the step out.
    pub(super) fn work<'a>(&self, step: &'a Step) -> Option<(&'a Work, bool)> {
        let variant = step.variant_in(self.mode, self.drill);
        let isolates_in_drill = self.drill
            && step.isolates.0.is_some()
            && variant.is_none_or(|variant| variant.setting != Setting::Drill);
        let is_false =
            step.when.as_ref().is_some_and(|when| self.describe(when) == Description::Decided(false));
        (step.runs_in(self.mode, self.drill) && !isolates_in_drill && !is_false)
            .then(|| variant.map_or((&step.work, step.optional), |variant| (&variant.work, variant.optional)))
    }

    /// A condition in words, or its result if the parameters and the mode decide it.
    pub(super) fn describe(&self, condition: &Expression) -> Description {
        let other_modes = self.plan.steps.iter().filter(|step| !step.runs_in(self.mode, self.drill));
        let skipped = StepFacts { status: "skipped".to_owned(), ..StepFacts::default() };
        let params = self.plan.params.iter().filter_map(|param| {
            Some((param.name.clone(), (param.kind, self.params.get(&param.name)?.clone())))
        });
        let run = [("mode", self.mode.word().to_owned()), ("drill", self.drill.to_string())];
        let facts = Facts {
            params: params.collect(),
            run: run.map(|(name, value)| (name.to_owned(), value)).into(),
            objectives: self.plan.objectives(),
            steps: other_modes.map(|step| (step.name.clone(), skipped.clone())).collect(),
            ..Facts::default()
        };
        condition.describe(&facts)
    }

    /// The text with its references filled in.
    pub(super) fn fill(&self, text: &Template) -> String {
        text.render(self).unwrap_or_else(|_| text.to_string())
    }

    /// The same for the action, probe and undo of a step, which see the parameters of its step template.
    pub(super) fn fill_in(&self, step: &Step, text: &Template) -> String {
        let bindings = step.with.iter().map(|binding| (binding.name.clone(), self.fill(&binding.value)));
        let mut params = self.params.clone();
        params.extend(bindings);
        Scenario { params: &params, ..*self }.fill(text)
    }
}

impl Scope for Scenario<'_> {
    fn param(&self, name: &str) -> Option<String> {
        Some(self.params.get(name).cloned().unwrap_or_else(|| variable(&param_variable(name))))
    }

    fn run(&self, field: RunField) -> String {
        match field {
            RunField::Mode => self.mode.word().to_owned(),
            RunField::Drill => self.drill.to_string(),
            RunField::Plan => self.plan.name.clone(),
            RunField::Id => variable("BATON_RUN"),
            RunField::Operator => variable("USER"),
            RunField::Status | RunField::Reason | RunField::Failed => {
                variable(&format!("BATON_RUN_{}", upper_case(field.name())))
            }
        }
    }

    fn output(&self, step: &str, key: &str) -> Option<String> {
        let source = self.plan.steps.iter().find(|source| source.name == step);
        let is_left_out = source.is_some_and(|source| self.work(source).is_none());
        (!is_left_out).then(|| variable(&output_variable(step, key)))
    }

    fn item(&self) -> Option<String> {
        Some(variable("BATON_ITEM"))
    }
}

/// The environment variable in which steps get a parameter.
pub(super) fn param_variable(name: &str) -> String {
    format!("BATON_PARAM_{}", upper_case(name))
}

/// The environment variable in which steps get an output of another step.
pub(super) fn output_variable(step: &str, key: &str) -> String {
    format!("BATON_OUTPUT_{}_{}", upper_case(step), upper_case(key))
}

fn upper_case(name: &str) -> String {
    name.to_ascii_uppercase().replace('-', "_")
}
