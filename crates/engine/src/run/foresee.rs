//! What is known about the steps of plans that have not begun: their parameters, but no outputs and no items.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Plan;
use baton_plan::plan::{Action, Child, Step, StepIndex};
use baton_plan::reference::{Scope, Template};
use baton_plan::since::Rules;
use baton_plan::size::MAX_NAME_BYTES;

use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::plans::versions::Plans;
use crate::run::isolating;
use crate::run::scope::{self, LockScope, RunScope};
use crate::run::state::Run;
use crate::run::step::Status;

/// How many child plans one search visits. A plan can use another one many times, at each of several levels.
const MAX_VISITS: usize = 1000;

/// Is called for a step, with the values that are known in its plan.
type Visitor<'a> = &'a mut dyn FnMut(&Step, &LockScope<'_>);

/// Visits the steps that `count`, in the run's plan and in their child plans.
pub(crate) fn visit_steps(
    run: &Run,
    plans: &Plans,
    rules: Rules,
    counts: &dyn Fn(&Step) -> bool,
    visitor: Visitor<'_>,
) {
    visit_plan(
        run,
        plans,
        rules,
        (&scope::version(run, plans, 0).plan, &run.frames[0].params),
        counts,
        visitor,
    );
}

/// The same for any plan of the run, with these parameters.
pub(crate) fn visit_plan(
    run: &Run,
    plans: &Plans,
    rules: Rules,
    (plan, params): (&Plan, &BTreeMap<String, String>),
    counts: &dyn Fn(&Step) -> bool,
    visitor: Visitor<'_>,
) {
    Search { run, plans, rules, visits: 0, counts, visitor }.visit(plan, params);
}

/// The regions that a run can isolate, including those of child plans that have not begun.
pub(crate) fn isolated_regions(run: &Run, plans: &Plans, rules: Rules) -> BTreeSet<String> {
    let mut found: BTreeSet<String> = isolating::isolated_regions(run, plans).collect();
    if rules.guards_steps() && isolating::can_isolate(run, plans) {
        visit_steps(run, plans, rules, &|_| true, &mut |step, scope| {
            found.extend(name(step.isolates.0.as_deref(), scope))
        });
    }
    found
}

/// The shortest silence after which the run may isolate a region, also in child plans that have not begun. A name that is not
/// known yet can be that of any region.
pub(crate) fn earliest_isolation_ms(run: &Run, plans: &Plans, region: &str, rules: Rules) -> Option<u64> {
    let mut may_isolate = false;
    if rules.runs_whole_child_plans() && isolating::can_isolate(run, plans) {
        visit_steps(run, plans, rules, &|_| true, &mut |step, scope| {
            let isolates = step.isolates.0.as_deref();
            may_isolate |= isolates.is_some() && name(isolates, scope).is_none_or(|name| name == region);
        });
    }
    let isolates = |plan: &&Plan| may_isolate && plan.steps.iter().any(|step| can_isolate(run, plans, step));
    let all = isolating::versions(run, plans).map(|version| &version.plan);
    all.filter(isolates).filter_map(|plan| Some(plan.region_loss.0?.after_ms)).min()
}

/// The regions without which a step's child plan could not finish, if it has not begun.
pub(crate) fn needed_regions(run: &Run, plans: &Plans, index: StepIndex, rules: Rules) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    if let Action::Child(child) = &scope::work(run, plans, index).action
        && run.steps[index].status == Status::Waiting
    {
        let mode = scope::mode_setting(run, index);
        let counts = &|step: &Step| !step.optional && step.runs_in(mode, run.drill);
        let visitor =
            &mut |step: &Step, scope: &LockScope<'_>| found.extend(name(step.region.as_ref(), scope));
        Search { run, plans, rules, visits: 0, counts, visitor }
            .visit_child(child, &RunScope { run, plans, index });
    }
    found
}

fn name(text: Option<&Template>, scope: &LockScope<'_>) -> Option<String> {
    text?.render_start(scope, MAX_NAME_BYTES).ok()
}

/// Whether a step isolates a region, or carries out a plan that can.
pub(crate) fn can_isolate(run: &Run, plans: &Plans, step: &Step) -> bool {
    let mut open = vec![step];
    let mut seen = BTreeSet::new();
    while let Some(step) = open.pop() {
        if step.isolates.0.is_some() {
            return true;
        }
        if let Action::Child(child) = &step.work.action
            && seen.insert(&child.plan)
        {
            open.extend(pinned(run, plans, child).into_iter().flat_map(|plan| &plan.steps));
        }
    }
    false
}

/// The parameters for a child plan whose references have values.
pub(crate) fn known_params(child: &Child, scope: &impl Scope) -> BTreeMap<String, String> {
    let value = |(name, text): &(String, Template)| {
        Some((name.clone(), text.render_start(scope, MAX_BYTES_BEFORE_LIMITS).ok()?))
    };
    child.params.iter().filter_map(value).collect()
}

pub(crate) fn pinned<'a>(run: &Run, plans: &'a Plans, child: &Child) -> Option<&'a Plan> {
    Some(&plans.get(&child.plan)?.version(Some(*run.pins.get(&child.plan)?))?.plan)
}

/// Walks through a plan and its child plans.
struct Search<'a> {
    run: &'a Run,
    plans: &'a Plans,
    rules: Rules,
    visits: usize,
    counts: &'a dyn Fn(&Step) -> bool,
    visitor: Visitor<'a>,
}

impl Search<'_> {
    fn visit(&mut self, plan: &Plan, params: &BTreeMap<String, String>) {
        let (scope, counts) = (LockScope { run: self.run, params }, self.counts);
        for step in plan.steps.iter().filter(|step| counts(step)) {
            (self.visitor)(step, &scope);
            if let Action::Child(child) = &step.work.action {
                self.visit_child(child, &scope);
            }
        }
    }

    fn visit_child(&mut self, child: &Child, scope: &impl Scope) {
        self.visits += 1;
        let Some(plan) = pinned(self.run, self.plans, child).filter(|_| self.visits <= MAX_VISITS) else {
            return;
        };
        let given = known_params(child, scope);
        let params = self.run.params_of_child(plan, &given, self.rules).unwrap_or(given);
        self.visit(plan, &params);
    }
}

/// Whether a step of a run that waits for drills isolates a region, or is needed by one that does.
pub(crate) fn leads_to_isolation(run: &Run, plans: &Plans, index: StepIndex) -> bool {
    let isolates =
        |step: &Step| step.runs_in(scope::mode_setting(run, index), false) && can_isolate(run, plans, step);
    let is_needed = |step: StepIndex| {
        let origin = &run.steps[step].origin;
        let version = scope::version(run, plans, origin.frame);
        let mut isolations = version.plan.steps.iter().enumerate().filter(|(_, other)| isolates(other));
        isolations.any(|(isolation, _)| version.graph.is_upstream(origin.definition, isolation))
    };
    !run.precedence.awaited().is_empty()
        && (isolates(scope::step(run, plans, index)) || run.chain(index).any(is_needed))
}
