//! What services mean for the start of a run: its defaults, and whether it is refused or asks.

use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::automation::Kind;
use baton_plan::service::ServiceDefaults;

use crate::log::{Moment, Rejection, Request};
use crate::plans::kind::PlanKind;
use crate::plans::versions::Plans;
use crate::readiness::scenario::Scenario;
use crate::run::start::Start;
use crate::run::state::Run;
use crate::services::direction::Requested;
use crate::services::intent::{Intent, Planned};
use crate::services::state::{Move, Services};
use crate::services::steps::{can_change_services, changed_services};
use crate::state::State;
use crate::triggers::fire::silent_region;

/// The parameter that names the region which a plan leaves.
const FROM: &str = "from";

impl State {
    /// The defaults that a plan and its child plans take from services.
    pub fn service_defaults(&self, plan: &Plan, lost: Option<&str>) -> ServiceDefaults {
        let names = self.plan_and_children(plan).into_iter().flat_map(Plan::services_in_defaults);
        names.map(|name| (name.to_owned(), self.services.defaults(name, lost))).collect()
    }

    pub(crate) fn plan_and_children<'a>(&'a self, plan: &'a Plan) -> Vec<&'a Plan> {
        let pins = if self.services.by_name.is_empty() { None } else { self.pin_child_plans(plan).ok() };
        let children =
            pins.into_iter().flatten().filter_map(|(name, _)| Some(&self.newest_version(&name)?.plan));
        children.chain([plan]).collect()
    }

    /// Adds the values that services supply. A plan that changes a service gets a `lost` region as `from`.
    pub(crate) fn with_service_params(
        &self,
        plan: &Plan,
        given: &BTreeMap<String, String>,
        lost: Option<&str>,
    ) -> BTreeMap<String, String> {
        let mut params = plan.with_service_defaults(given, &self.service_defaults(plan, lost));
        let changes_service =
            || self.plan_and_children(plan).iter().any(|plan| !plan.changed_services().is_empty());
        if let Some(lost) =
            lost.filter(|_| plan.params.iter().any(|param| param.name == FROM) && changes_service())
        {
            params.entry(FROM.to_owned()).or_insert_with(|| lost.to_owned());
        }
        params
    }

    /// Refuses a plan that takes a default from a service, or changes one, that is not registered.
    pub(crate) fn require_services(&self, plan: &Plan) -> Result<(), Rejection> {
        for plan in self.plan_and_children(plan) {
            let mut names = plan.services_in_defaults().chain(plan.changed_services());
            if let Some(name) = names.find(|name| self.service(name).is_none()) {
                return Err(Rejection::NotFound(format!(
                    "plan `{}` needs service `{name}`, which is not registered; register it with `baton service register FILE`",
                    plan.name
                )));
            }
        }
        Ok(())
    }

    /// The request of a run, if its plans use services.
    pub(crate) fn requested(
        &self,
        run: &Run,
        given: &BTreeMap<String, String>,
        lost: Option<&str>,
    ) -> Option<Box<Requested>> {
        let uses_services = || !run.service_defaults.is_empty() || can_change_services(run, &self.plans);
        (self.rules().judges_serving() && uses_services())
            .then(|| Box::new(Requested { given: given.clone(), lost: lost.map(str::to_owned) }))
    }

    /// Refuses a run that names a region which its service lacks, that activates a lost one, or that would begin now and change nothing.
    pub(crate) fn require_service_work(&self, run: &Run, is_delayed: bool) -> Result<(), Rejection> {
        let intent = Intent::of_run(run, &self.plans, self.rules());
        for Planned { change, has_condition, .. } in &intent.changes {
            if !has_condition && !change.region.is_empty() {
                self.require_side(&change.service, &change.region)?;
                if change.activates
                    && !is_delayed
                    && self.lost.get(&change.region).is_some_and(|lost| lost.isolated_by.is_none())
                {
                    return Err(Rejection::Refused(format!(
                        "plan `{}` would activate {} in {region}, which was declared lost; choose another region, or run \
                         `baton region restore {region} --reason \"…\"` first",
                        run.plan,
                        change.service,
                        region = change.region
                    )));
                }
            }
        }
        let records = self.records();
        let begins_now = !is_delayed && !run.drill && run.kind() == PlanKind::Registered;
        let Some(name) = records.find_unchanged(&intent, "").filter(|_| begins_now) else { return Ok(()) };
        let active = Vec::from_iter(records.active(name));
        Err(Rejection::Refused(format!(
            "{name} is already active in {} only, so plan `{}` would change nothing; if the record is wrong, correct it with \
             `service set`",
            active.join(", "),
            run.plan
        )))
    }

    /// The run that would take a service out of a region if that region were lost: that of a trigger for the region, or else
    /// of the first plan that can.
    pub fn recovery_of(&self, name: &str, region: &str) -> Option<Scenario> {
        let has_one_side = self.service(name)?.0.at_most.is_some();
        let plans = self.plans_changing(name);
        let labels =
            BTreeMap::from([("region".to_owned(), region.to_owned()), ("since".to_owned(), "0".to_owned())]);
        let triggers = self.automations.enabled(Kind::Trigger).filter_map(|(_, one)| one.trigger());
        let triggered = triggers.filter_map(|trigger| {
            let is_for_region = silent_region(trigger) == Some(region);
            let plan = &self.newest_version(&trigger.then.plan).filter(|_| is_for_region)?.plan;
            let is_related = plans.contains(&plan.name) || plan.children().next().is_some();
            Some((plan, trigger.params(&labels).ok().filter(|_| is_related)?))
        });
        let by_people = plans.iter().filter_map(|plan| {
            let plan = &self.newest_version(plan)?.plan;
            let mut params = plan.ready.0.as_ref().map(|ready| ready.params.clone()).unwrap_or_default();
            params.remove(FROM);
            Some((plan, params))
        });
        let request = Request::new("", "");
        triggered.chain(by_people).find_map(|(plan, given)| {
            let start = Start { lost: Some(region), ..Start::new(&request, &plan.name, &given, "") };
            let planned =
                Intent::of_run(&self.draft_run(Moment::default(), &start)?, &self.plans, self.rules())
                    .changes;
            let changes = || planned.iter().map(|one| &one.change).filter(|change| change.service == name);
            let leaves =
                changes().any(|change| if has_one_side { change.activates } else { change.region == region });
            let stays = changes().any(|change| change.activates && change.region == region);
            (leaves && !stays).then(|| Scenario {
                plan: plan.name.clone(),
                params: self.with_service_params(plan, &given, Some(region)),
                if_lost: Some(region.to_owned()),
            })
        })
    }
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
        .filter_map(|name| services.by_name.get(name)?.last_move.as_ref());
    moves.filter(|last| last.index > index && last.run != run.id).max_by_key(|last| last.index)
}
