//! Decides which steps of an earlier run say something about the next one. Every forecast uses this rule.

use std::collections::BTreeMap;

use baton_engine::command::Mode;
use baton_engine::forecast::kind;
use baton_plan::Plan;
use baton_plan::plan::{Action, Step};

/// What a run does: its plans, in one mode.
#[derive(Debug)]
pub struct Workload<'a> {
    plan: &'a str,
    /// By the names of the plan and of the step.
    steps: BTreeMap<(&'a str, &'a str), &'a Step>,
    mode: Mode,
    drill: bool,
}

impl<'a> Workload<'a> {
    /// A run of a plan with these versions of its child plans.
    pub fn new(
        plan: &'a Plan,
        children: impl IntoIterator<Item = &'a Plan>,
        mode: Mode,
        drill: bool,
    ) -> Self {
        let steps = |plan: &'a Plan| plan.steps.iter().map(|step| ((&*plan.name, &*step.name), step));
        Workload {
            plan: &plan.name,
            steps: children.into_iter().chain([plan]).flat_map(steps).collect(),
            mode,
            drill,
        }
    }

    /// Whether both runs do the same in the step with this name, such as `db[west]/promote`.
    pub fn has_same_step(&self, other: &Workload<'_>, name: &str) -> bool {
        let name = kind(name);
        self.definition(&name).zip(other.definition(&name)).is_some_and(|(own, others)| {
            (&own.work, &own.variants) == (&others.work, &others.variants)
                && (own.variants.is_empty() || (self.mode, self.drill) == (other.mode, other.drill))
        })
    }

    fn definition(&self, name: &str) -> Option<&'a Step> {
        let find = |plan: &str, part: &str| self.steps.get(&(plan, part.split('[').next()?)).copied();
        let mut parts = name.split('/');
        let outermost = find(self.plan, parts.next()?)?;
        parts.try_fold(outermost, |step, part| match &step.work.action {
            Action::Child(child) => find(&child.plan, part),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(name: &str, steps: &str) -> Plan {
        let source = format!(
            "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: {name}}}, spec: {{steps: [{steps}]}}}}"
        );
        baton_plan::check(&source).unwrap().plan
    }

    #[test]
    fn a_step_that_has_changed_or_was_replaced_in_a_drill_says_nothing() {
        let replaced = "{name: a, region: w, idempotent: true, command: [a], inMode: {drill: {noop: {}}}}";
        let parent = plan("p", &format!("{replaced}, {{name: db, plan: db}}"));
        let [old, new] =
            ["1s", "1h"].map(|time| plan("db", &format!("{{name: b, wait: 1s}}, {{name: c, wait: {time}}}")));
        let earlier = Workload::new(&parent, [&old], Mode::Ungraceful, true);
        let same = |child, drill| {
            let next = Workload::new(&parent, [child], Mode::Ungraceful, drill);
            ["a[1]", "db[x/y]/b", "db/c", "gone"].map(|name| earlier.has_same_step(&next, name))
        };
        assert_eq!(same(&old, true), [true, true, true, false]);
        assert_eq!(same(&new, false), [false, true, false, false]);
    }
}
