//! Finds the steps and outputs to which a plan refers, also from `finally` to the run that has ended.

use std::collections::BTreeSet;

use crate::expression::Expression;
use crate::plan::{AgentChoice, Plan, Step, Work};
use crate::reference::Template;
use crate::since;
use crate::stored::NEWEST;

impl Plan {
    /// Whether one of its steps may ask about a step with this name. A condition that only has the name in it counts, so
    /// that none has to be parsed here.
    pub fn may_refer_to(&self, name: &str, cluster_version: u32) -> bool {
        let is_complete = cluster_version >= since::COMPLETE_FINALLY;
        self.steps.iter().any(|step| {
            let works = step.works().filter(|_| is_complete);
            let of_works = works.flat_map(|work| work.action.gate().into_iter().chain(&work.success));
            texts(step)
                .chain(placement_texts(step).filter(|_| is_complete))
                .flat_map(Template::references)
                .any(|asked| asked.output().is_some_and(|(step, _)| step == name))
                || conditions(step).chain(of_works).any(|condition| condition.source().contains(name))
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
        let of_steps = self.steps.iter().flat_map(|step| texts(step).chain(placement_texts(step)));
        let asked = of_steps.chain(of_plan).flat_map(Template::references);
        asked.filter_map(|asked| Some(asked.output()?.1.to_owned())).collect()
    }

    #[doc(hidden)]
    #[deprecated(note = "use `referenced_outputs`")]
    pub fn outputs_asked(&self) -> BTreeSet<String> {
        self.referenced_outputs()
    }
}

/// The texts that a run fills in, without [`placement_texts`]. A run never fills in `ready`.
fn texts(step: &Step) -> impl Iterator<Item = &Template> {
    let items = step.for_each.iter().flat_map(|for_each| for_each.items.texts());
    let around = step.region.iter().chain(&step.locks).chain(items);
    let bound = step.with.iter().map(|binding| &binding.value);
    step.works().flat_map(Work::texts).chain(around).chain(bound).chain(step.work.action.child_values())
}

/// The texts of `isolates`, `agent` and `agents`.
pub(crate) fn placement_texts(step: &Step) -> impl Iterator<Item = &Template> {
    let of_agents: Vec<&Template> = match step.agents.0.as_deref() {
        Some(AgentChoice::Labels(labels)) => labels.iter().map(|(_, value)| value).collect(),
        Some(AgentChoice::Name(name)) => vec![name],
        None => Vec::new(),
    };
    step.isolates.0.as_deref().into_iter().chain(of_agents)
}

pub(crate) fn conditions(step: &Step) -> impl Iterator<Item = &Expression> {
    let of_items = step.for_each.as_ref().and_then(|for_each| for_each.when.0.as_ref());
    step.when.iter().chain(step.work.action.gate()).chain(of_items).chain(&step.work.success)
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
