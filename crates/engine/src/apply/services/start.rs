//! What services mean for the start of a run: its defaults, and whether it is refused or asks.

use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::params::{is_in_site, site_regions};
use baton_plan::service::{ServiceDefault, ServiceDefaults};

use crate::log::Rejection;
use crate::plans::kind::PlanKind;
use crate::run::finally_id;
use crate::run::intent::can_change_services;
use crate::run::state::Run;
use crate::services::direction::Requested;
use crate::services::intent::{Intent, Planned};
use crate::services::usage::ServiceUse;
use crate::state::State;

/// The parameter that names the region which a plan leaves.
pub(crate) const FROM: &str = "from";
/// The parameter that names the region which a plan enters.
pub(crate) const TO: &str = "to";

impl State {
    /// The defaults that a plan and its child plans take from services.
    pub fn service_defaults(&self, plan: &Plan, lost: Option<&str>) -> ServiceDefaults {
        let names = self.plan_and_children(plan).into_iter().flat_map(Plan::services_in_defaults);
        names.map(|name| (name.to_owned(), self.defaults_of(plan, name, lost))).collect()
    }

    /// The defaults that a plan takes from one service. Among several standbys, a loss or a managed service chooses one.
    pub(crate) fn defaults_of(
        &self,
        plan: &Plan,
        name: &str,
        lost: Option<&str>,
    ) -> BTreeMap<String, String> {
        let mut defaults = self.services.defaults(name, lost);
        if !defaults.contains_key(ServiceDefault::STANDBY) {
            let successor = match self.records().managed(name) {
                Some(service) => {
                    let left =
                        service.likely_successor(|region| lost.is_some_and(|site| is_in_site(site, region)));
                    // Without such a side, a check must still be able to say why the move would fail.
                    let mut others = service.file.sides.iter().map(|side| side.region.as_str());
                    left.or_else(|| others.find(|region| service.primary() != Some(region)))
                        .map(str::to_owned)
                }
                None => lost.and_then(|_| self.choose_successor(plan, name, lost)),
            };
            defaults.extend(successor.map(|region| (ServiceDefault::STANDBY.to_owned(), region)));
        }
        defaults
    }

    /// Gives a trigger's plan the successor that the trigger does not name, and that its service cannot supply.
    pub(crate) fn add_successors(
        &self,
        plan: &Plan,
        params: &mut BTreeMap<String, String>,
        lost: Option<&str>,
    ) {
        let changed = Vec::from_iter(plan.changed_services());
        for param in &plan.params {
            let service = match (param.service_default(), &changed[..]) {
                (Some(default), _) if default.side == ServiceDefault::STANDBY => default.service,
                (None, [only]) if param.name == TO && param.default.is_none() => only,
                _ => continue,
            };
            let has_default = param.default.is_some()
                && self.service_defaults(plan, lost)[service].contains_key(ServiceDefault::STANDBY);
            if !params.contains_key(&param.name) && !has_default {
                params.extend(
                    self.choose_successor(plan, service, lost).map(|region| (param.name.clone(), region)),
                );
            }
        }
    }

    /// The side that loses least, if the plan moves the only writer of a service with data.
    fn choose_successor(&self, plan: &Plan, name: &str, lost: Option<&str>) -> Option<String> {
        let (service, _) = self.service(name)?;
        let steps = self.plan_and_children(plan).into_iter().flat_map(|plan| &plan.steps);
        let mut changes = steps.flat_map(|step| step.activity_changes());
        if !self.rules().guards_losses()
            || service.at_most != Some(1)
            || service.data.is_empty()
            || !changes.any(|change| change.activates && change.service == name)
        {
            return None;
        }
        let from = self.services.defaults(name, lost).remove(ServiceDefault::ACTIVE)?;
        self.records().best_successor(name, &from, lost.unwrap_or_default()).cloned()
    }

    pub(crate) fn plan_and_children<'a>(&'a self, plan: &'a Plan) -> Vec<&'a Plan> {
        if self.services.by_name().is_empty() || plan.children().next().is_none() {
            return vec![plan];
        }
        let pins = self.pin_child_plans(plan).ok();
        let children =
            pins.into_iter().flatten().filter_map(|(name, _)| Some(&self.newest_version(&name)?.plan));
        children.chain([plan]).collect()
    }

    /// Adds the values that services supply. A plan that changes a service gets a `lost` region as `from`, and its successor as `to`.
    pub(crate) fn with_service_params(
        &self,
        plan: &Plan,
        given: &BTreeMap<String, String>,
        lost: Option<&str>,
    ) -> BTreeMap<String, String> {
        let mut params = plan.with_service_defaults(given, &self.service_defaults(plan, lost));
        let changes_service =
            || self.plan_and_children(plan).iter().any(|plan| !plan.changed_services().is_empty());
        if let Some(lost) = lost.and_then(|site| site_regions(site).next())
            && plan.params.iter().any(|param| param.name == FROM)
            && changes_service()
        {
            params.entry(FROM.to_owned()).or_insert_with(|| lost.to_owned());
        }
        if lost.is_some() {
            self.add_successors(plan, &mut params, lost);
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

    /// What a new run takes from services.
    pub(crate) fn service_use(
        &self,
        run: &Run,
        given: &BTreeMap<String, String>,
        lost: Option<&str>,
    ) -> ServiceUse {
        let defaults = self.service_defaults(&self.version_of(run).plan, lost);
        let is_judged =
            self.rules().judges_serving() && (!defaults.is_empty() || can_change_services(run, &self.plans));
        let followed = finally_id::followed(&run.id).and_then(|id| self.runs.get(id));
        let entry = followed.map_or(run.started.index, |followed| followed.started.index);
        ServiceUse::new(
            defaults,
            is_judged.then(|| Requested { given: given.clone(), lost: lost.map(str::to_owned), entry }),
        )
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
        if is_delayed || run.drill || run.kind() != PlanKind::Registered {
            return Ok(());
        }
        let Some(name) = records.find_unchanged(&intent, "") else { return Ok(()) };
        let active = Vec::from_iter(records.active(name));
        Err(Rejection::Refused(format!(
            "{name} is already active in {} only, so plan `{}` would change nothing; if the record is wrong, correct it with \
             `service set`",
            active.join(", "),
            run.plan
        )))
    }
}
