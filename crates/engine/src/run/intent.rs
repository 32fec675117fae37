//! The changes of services that a run, or one of its plans, is expected to make.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Plan;
use baton_plan::automation::Kind;
use baton_plan::plan::{Action, Step};
use baton_plan::since::Rules;

use crate::plans::kind::PlanKind;
use crate::plans::versions::Plans;
use crate::run::state::Run;
use crate::run::{foresee, isolating, scope};
use crate::services::intent::Intent;
use crate::services::standing::Records;
use crate::services::state::{Move, Services};

/// Whether any plan of the run changes a service.
pub(crate) fn can_change_services(run: &Run, plans: &Plans) -> bool {
    isolating::versions(run, plans).any(|version| !version.changing.is_empty())
}

/// The services that the plans of the run change.
pub(crate) fn changed_services<'a>(run: &'a Run, plans: &'a Plans) -> BTreeSet<&'a str> {
    let versions = isolating::versions(run, plans).filter(|version| !version.changing.is_empty());
    versions.flat_map(|version| version.plan.changed_services()).collect()
}

/// The newest other run that has changed a service of this one after a log entry.
pub(crate) fn later_move<'a>(
    run: &Run,
    plans: &Plans,
    services: &'a Services,
    index: u64,
) -> Option<&'a Move> {
    let moves = changed_services(run, plans)
        .into_iter()
        .filter_map(|name| services.by_name().get(name)?.last_move.as_ref());
    moves.filter(|last| last.index > index && last.run != run.id).max_by_key(|last| last.index)
}

impl Intent {
    /// The intent of the `finally` of a frame's plan.
    pub(crate) fn of_finally(run: &Run, plans: &Plans, rules: Rules, frame: usize) -> Intent {
        let Some(finally) = &scope::version(run, plans, frame).plan.finally.0 else {
            return Intent::default();
        };
        Intent::of_plan(run, plans, rules, (finally, &run.frames[frame].params), |_| true)
    }

    /// The intent of a whole run in its mode.
    pub(crate) fn of_run(run: &Run, plans: &Plans, rules: Rules) -> Intent {
        Intent::of_plan(
            run,
            plans,
            rules,
            (&scope::version(run, plans, 0).plan, &run.frames[0].params),
            |_| true,
        )
    }

    /// The intent of the steps that `count` in one plan of a run, and in its child plans.
    pub(crate) fn of_plan(
        run: &Run,
        plans: &Plans,
        rules: Rules,
        plan: (&Plan, &BTreeMap<String, String>),
        counts: fn(&Step) -> bool,
    ) -> Intent {
        let mut intent = Intent::default();
        let mode = scope::setting(run.mode);
        let acts = |step: &Step| {
            counts(step)
                && step.runs_in(mode, run.drill)
                && step.variant_in(mode, run.drill).is_none_or(|variant| variant.work.action != Action::Noop)
                && !(rules.judges_serving() && run.drill && step.has_stand_in())
        };
        if can_change_services(run, plans) {
            foresee::visit_plan(run, plans, rules, plan, &acts, &mut |step, scope| intent.add(step, scope));
        }
        intent.isolations.retain(|_| !run.drill);
        intent
    }
}

/// Whether any step of the run's plans activates a service, whatever its mode and condition. A plan and its `finally` count as one.
pub(crate) fn can_activate(run: &Run, plans: &Plans, service: &str) -> bool {
    let newest = |name: &str| Some(&plans.get(name)?.version(None)?.plan);
    let mut open = Vec::from_iter(isolating::versions(run, plans).map(|version| &version.plan));
    open.extend(PlanKind::Finally.file(&run.plan).and_then(newest));
    let mut seen = BTreeSet::from_iter(open.iter().map(|plan| &plan.name));
    while let Some(plan) = open.pop() {
        let mut changes =
            plan.sections().flat_map(|section| &section.steps).flat_map(|step| &step.service_changes.0);
        if changes.any(|change| change.activates && change.service == service) {
            return true;
        }
        open.extend(
            plan.sections()
                .flat_map(Plan::children)
                .filter(|name| seen.insert(name))
                .filter_map(|name| newest(name)),
        );
    }
    false
}

/// The service and the region, if a trigger has started the run for a side that was down and now serves, and no person has confirmed it.
pub(crate) fn recovered_side<'a>(run: &'a Run, records: &Records<'a>) -> Option<(&'a str, &'a str)> {
    if run.guard.confirmed_at().is_some() {
        return None;
    }
    let trigger = run.trigger()?;
    let service = &records.automations.get(Kind::Trigger, trigger)?.automation.service_condition()?.service;
    let region = run.services.lost_region()?;
    (records.serving(service).any(|other| other == region)
        && records.down_since_ms(service, region).is_none())
    .then_some((service, region))
}
