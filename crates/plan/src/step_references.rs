//! Finds the steps and outputs to which a plan refers, also from `finally` to the run that has ended.

use std::collections::BTreeSet;

use crate::expression::Expression;
use crate::plan::{Plan, Step};
use crate::reference::{Reference, Template};
use crate::since::Rules;
use crate::stored::NEWEST;

impl Plan {
    /// Whether one of its steps may refer to a step with this name. This never parses a condition.
    pub fn may_refer_to(&self, name: &str, cluster_version: u32) -> bool {
        let rules = Rules::of(cluster_version);
        let in_text =
            |text: &Template| text.references().filter_map(Reference::output).any(|(step, _)| step == name);
        let in_condition = |condition: &Expression| {
            let parsed = condition.reads(&["steps", name]).filter(|_| rules.parses_conditions());
            parsed.unwrap_or_else(|| condition.source().contains(name))
        };
        self.steps.iter().any(|step| {
            if !rules.has_complete_finally() {
                return legacy::texts(step).any(in_text) || legacy::conditions(step).any(in_condition);
            }
            step.texts().any(in_text) || step.conditions().any(in_condition)
        })
    }

    #[doc(hidden)]
    #[deprecated(note = "use `may_refer_to`")]
    pub fn may_ask_about(&self, name: &str) -> bool {
        self.may_refer_to(name, NEWEST)
    }

    /// The names of all outputs to which the plan refers.
    pub fn referenced_outputs(&self) -> BTreeSet<String> {
        let of_plan = self.outputs.0.iter().map(|(_, value)| value);
        let asked = self.all_steps().flat_map(Step::texts).chain(of_plan).flat_map(Template::references);
        asked.filter_map(|asked| Some(asked.output()?.1.to_owned())).collect()
    }

    #[doc(hidden)]
    #[deprecated(note = "use `referenced_outputs`")]
    pub fn outputs_asked(&self) -> BTreeSet<String> {
        self.referenced_outputs()
    }
}

/// The parts of a step that cluster version 2 searches.
mod legacy {
    use super::{Expression, Step, Template};
    use crate::plan::StepPart;

    pub(super) fn texts(step: &Step) -> impl Iterator<Item = &Template> {
        let items = step.for_each.iter().flat_map(|for_each| for_each.items.texts());
        let around = step.region.iter().chain(&step.locks).chain(items);
        step.parts()
            .flat_map(StepPart::texts)
            .chain(around)
            .chain(step.with.iter().map(|binding| &binding.value))
    }

    pub(super) fn conditions(step: &Step) -> impl Iterator<Item = &Expression> {
        step.outer_conditions().chain(step.work.action.gate()).chain(&step.work.success)
    }
}

#[cfg(test)]
mod tests {
    const PLAN: &str = "
apiVersion: baton/v1
kind: Plan
metadata: {name: shop}
spec:
  defaults: {region: west}
  steps:
    - {name: one, idempotent: true, command: x}
    - {name: two, idempotent: true, command: x}
    - {name: three, idempotent: true, command: x}
    - {name: other, idempotent: true, command: x}
  finally:
    - {name: named, agent: '${steps.one.outputs.host}', idempotent: true, command: x}
    - {name: labeled, agents: {rack: '${steps.two.outputs.rack}'}, idempotent: true, command: x}
    - {name: fence, isolates: '${steps.three.outputs.region}', idempotent: true, command: x, probe: {command: x}}
    - {name: back, idempotent: true, command: x, undo: {command: x, idempotent: true, success: 'steps.other.status == \"failed\"'}}
";

    #[test]
    fn all_references_of_finally_count_from_version_3_on() {
        let finally = crate::check(PLAN).unwrap().plan.finally.0.unwrap();
        for name in ["one", "two", "three", "other"] {
            assert_eq!([2, 3].map(|version| finally.may_refer_to(name, version)), [false, true], "{name}");
        }
        assert_eq!(Vec::from_iter(finally.referenced_outputs()), ["host", "rack", "region"]);
    }
}
