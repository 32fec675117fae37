//! The values of references before a run exists.

use std::collections::BTreeMap;

use baton_plan::plan::Step;
use baton_plan::reference::{RunField, Scope, Template};
use baton_plan::size::MAX_STEP_BYTES;

/// Stands for a value that only a run has, such as an output. It is a character for private use.
pub(crate) const UNKNOWN: &str = "\u{f8fe}";

pub(crate) fn is_known(text: &str) -> bool {
    !text.contains(UNKNOWN)
}

/// The parameters of a plan or a step template, and the item of a fan-out.
#[derive(Clone, Copy)]
pub(crate) struct CheckScope<'a> {
    /// The name of the plan that would be started.
    pub(crate) plan: &'a str,
    pub(crate) params: &'a BTreeMap<String, String>,
    pub(crate) item: Option<&'a str>,
}

impl CheckScope<'_> {
    /// The text, with [`UNKNOWN`] for each value that is not known. A text that no step may have is not known either.
    pub(crate) fn render(&self, text: &Template) -> String {
        let text = text.render_start(self, MAX_STEP_BYTES).ok().filter(|text| text.len() <= MAX_STEP_BYTES);
        text.unwrap_or_else(|| UNKNOWN.to_owned())
    }

    /// The text, if all of it is known.
    pub(super) fn render_if_known(&self, text: &Template) -> Option<String> {
        Some(self.render(text)).filter(|text| is_known(text))
    }

    /// The parameters of the step's template, or else those of this scope.
    pub(super) fn params_of(&self, step: &Step) -> BTreeMap<String, String> {
        match step.uses {
            Some(_) => {
                step.with.iter().map(|binding| (binding.name.clone(), self.render(&binding.value))).collect()
            }
            None => self.params.clone(),
        }
    }
}

impl Scope for CheckScope<'_> {
    fn param(&self, name: &str) -> Option<String> {
        self.params.get(name).cloned()
    }

    fn run(&self, field: RunField) -> String {
        match field {
            RunField::Mode => "ungraceful",
            RunField::Drill => "false",
            RunField::Plan => self.plan,
            _ => UNKNOWN,
        }
        .to_owned()
    }

    fn output(&self, _step: &str, _key: &str) -> Option<String> {
        Some(UNKNOWN.to_owned())
    }

    fn item(&self) -> Option<String> {
        self.item.map(str::to_owned)
    }
}
