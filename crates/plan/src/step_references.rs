//! Finds the steps and outputs to which a plan refers, also from `finally` to the run that has ended.

use std::collections::BTreeSet;

use crate::expression::Expression;
use crate::plan::{Plan, Step, Work};
use crate::reference::Template;

impl Plan {
    /// Whether one of its steps may ask about a step with this name. A condition that only has the name in it counts, so
    /// that none has to be parsed here.
    pub fn may_refer_to(&self, name: &str) -> bool {
        self.steps.iter().any(|step| {
            texts(step)
                .flat_map(Template::references)
                .any(|asked| asked.output().is_some_and(|(step, _)| step == name))
                || conditions(step).any(|condition| condition.source().contains(name))
        })
    }

    #[doc(hidden)]
    #[deprecated(note = "use `may_refer_to`")]
    pub fn may_ask_about(&self, name: &str) -> bool {
        self.may_refer_to(name)
    }

    /// The names of all outputs to which the plan refers.
    pub fn referenced_outputs(&self) -> BTreeSet<String> {
        let of_plan = self.outputs.0.iter().map(|(_, value)| value);
        let asked = self.steps.iter().flat_map(texts).chain(of_plan).flat_map(Template::references);
        asked.filter_map(|asked| Some(asked.output()?.1.to_owned())).collect()
    }

    #[doc(hidden)]
    #[deprecated(note = "use `referenced_outputs`")]
    pub fn outputs_asked(&self) -> BTreeSet<String> {
        self.referenced_outputs()
    }
}

fn texts(step: &Step) -> impl Iterator<Item = &Template> {
    let items = step.for_each.iter().flat_map(|for_each| for_each.items.texts());
    let around = step.region.iter().chain(&step.locks).chain(items);
    let bound = step.with.iter().map(|binding| &binding.value);
    step.works().flat_map(Work::texts).chain(around).chain(bound).chain(step.work.action.child_values())
}

pub(crate) fn conditions(step: &Step) -> impl Iterator<Item = &Expression> {
    let of_items = step.for_each.as_ref().and_then(|for_each| for_each.when.0.as_ref());
    step.when.iter().chain(step.work.action.gate()).chain(of_items).chain(&step.work.success)
}
