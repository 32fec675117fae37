//! What is known about the steps of plans that have not begun: their parameters, but no outputs and no items.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Plan;
use baton_plan::plan::{Action, Child, Step, StepIndex};
use baton_plan::reference::{Scope, Template};
use baton_plan::since::Rules;
use baton_plan::size::MAX_NAME_BYTES;

use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::plans::versions::Plans;
use crate::regions::isolating;
use crate::run::scope::{self, LockScope, RunScope};
use crate::run::state::Run;
use crate::run::step::Status;

/// How many child plans one search visits. A plan can use another one many times, at each of several levels.
const MAX_VISITS: usize = 1000;

/// The regions that a run can isolate, including those of child plans that have not begun.
pub(crate) fn isolated_regions(run: &Run, plans: &Plans, rules: Rules) -> BTreeSet<String> {
    let mut search = Search::new(run, plans, rules);
    if rules.guards_steps() && isolating::can_isolate(run, plans) {
        search.visit(&scope::version(run, plans, 0).plan, &run.frames[0].params, &|_| true, |step| {
            step.isolates.0.as_deref()
        });
    }
    search.found.extend(isolating::isolated_regions(run, plans));
    search.found
}

/// The regions without which a step's child plan could not finish, if it has not begun.
pub(crate) fn needed_regions(run: &Run, plans: &Plans, index: StepIndex, rules: Rules) -> BTreeSet<String> {
    let mut search = Search::new(run, plans, rules);
    if let Action::Child(child) = &scope::work(run, plans, index).action
        && run.steps[index].status == Status::Waiting
    {
        let mode = scope::mode_setting(run, index);
        let is_needed = |step: &Step| !step.optional && step.runs_in(mode, run.drill);
        search.visit_child(child, &RunScope { run, plans, index }, &is_needed, |step| step.region.as_ref());
    }
    search.found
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

fn pinned<'a>(run: &Run, plans: &'a Plans, child: &Child) -> Option<&'a Plan> {
    Some(&plans.get(&child.plan)?.version(Some(*run.pins.get(&child.plan)?))?.plan)
}

/// Collects one name from each step of a plan and of its child plans.
struct Search<'a> {
    run: &'a Run,
    plans: &'a Plans,
    rules: Rules,
    visits: usize,
    found: BTreeSet<String>,
}

impl<'a> Search<'a> {
    fn new(run: &'a Run, plans: &'a Plans, rules: Rules) -> Search<'a> {
        Search { run, plans, rules, visits: 0, found: BTreeSet::new() }
    }

    fn visit(
        &mut self,
        plan: &Plan,
        params: &BTreeMap<String, String>,
        counts: &dyn Fn(&Step) -> bool,
        name: fn(&Step) -> Option<&Template>,
    ) {
        let scope = LockScope { run: self.run, params };
        for step in plan.steps.iter().filter(|step| counts(step)) {
            self.found.extend(name(step).and_then(|name| name.render_start(&scope, MAX_NAME_BYTES).ok()));
            if let Action::Child(child) = &step.work.action {
                self.visit_child(child, &scope, counts, name);
            }
        }
    }

    fn visit_child(
        &mut self,
        child: &Child,
        scope: &impl Scope,
        counts: &dyn Fn(&Step) -> bool,
        name: fn(&Step) -> Option<&Template>,
    ) {
        self.visits += 1;
        let Some(plan) = pinned(self.run, self.plans, child).filter(|_| self.visits <= MAX_VISITS) else {
            return;
        };
        let value = |(name, text): &(String, Template)| {
            Some((name.clone(), text.render_start(scope, MAX_BYTES_BEFORE_LIMITS).ok()?))
        };
        let given: BTreeMap<_, _> = child.params.iter().filter_map(value).collect();
        let params = plan.resolve_params(&given, self.rules.version()).unwrap_or(given);
        self.visit(plan, &params, counts, name);
    }
}
