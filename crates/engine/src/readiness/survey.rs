//! Begins the check of a scenario: finds its parameters, and the region that is assumed to be lost.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::params::site_regions;
use baton_plan::plan::{ParamKind, Plan};
use baton_plan::ready::NO_REGION;
use baton_plan::since;

use crate::log::Rejection;
use crate::plans::kind::PlanKind;
use crate::plans::param_flags::param_flags;
use crate::readiness::scenario::{Scenario, Survey};
use crate::readiness::scope::CheckScope;
use crate::readiness_results::Problem;
use crate::state::State;

impl State {
    /// The parameters and the lost regions of a scenario, without anything about its steps.
    ///
    /// # Errors
    /// If there is no such plan, or a value of the scenario is invalid.
    pub fn begin_survey(&self, scenario: &Scenario) -> Result<Survey, Rejection> {
        let name = &scenario.plan;
        let version = self.newest_version(name);
        let missing =
            || Rejection::NotFound(format!("there is no plan `{name}`; `baton plan list` shows them"));
        let version = Arc::clone(version.ok_or_else(missing)?);
        let plan = &version.plan;
        let mut given = plan.ready.0.as_ref().map(|ready| ready.params.clone()).unwrap_or_default();
        given.extend(scenario.params.clone());
        if !scenario.params.is_empty() {
            plan.known_params(&given).map_err(|problems| Rejection::Invalid(problems.join("\n")))?;
        }
        let mut unchecked = Vec::new();
        if !self.rules().checks_readiness() {
            let what =
                format!("checks need cluster version {}: upgrade all coordinators first", since::READINESS);
            unchecked.push(Problem::new(what, "baton cluster upgrade finalize"));
        }
        let lost = scenario.if_lost.as_deref().filter(|region| *region != NO_REGION);
        let completed = self.with_service_params(plan, &given, lost);
        let unregistered =
            self.require_services(plan).err().map(|why| Problem::new(why.to_string(), "baton service list"));
        let params = plan.resolve_params(&completed, self.rules().version());
        if let (Err(problems), None) = (&params, &unregistered) {
            unchecked.push(Problem::new(problems.join("; "), format!("baton plan show {name}")));
        }
        let params = params.ok();
        let if_lost = scenario.if_lost.clone().or_else(|| self.assumed_loss(plan, params.as_ref()?));
        let if_lost = if_lost.filter(|region| region != NO_REGION);
        Ok(Survey {
            scenario: scenario.clone(),

            lost: self
                .lost
                .keys()
                .cloned()
                .chain(if_lost.iter().flat_map(|site| site_regions(site)).map(str::to_owned))
                .collect(),
            takeover_ms: 0,

            plans: self.plan_revisions(name),
            services: self.service_revisions(plan),
            flags: param_flags(if lost.is_some() { &completed } else { &given }),
            children_with_data: Vec::new(),
            checks: Vec::new(),
            memory: Vec::new(),
            problems: Vec::from_iter(unregistered),
            waits: Vec::new(),
            coverage: BTreeMap::new(),
            guessed: Default::default(),
            stopped: Default::default(),
            measured: Vec::new(),
            is_passing: false,
            warnings: Vec::new(),
            version: Arc::clone(&version),
            params,
            if_lost,
            unchecked,
        })
    }

    /// The newest version and the number of runs of a plan, its child plans and their `finally`.
    pub(super) fn plan_revisions(&self, plan: &str) -> BTreeMap<String, (u32, u64)> {
        let plans = self.with_descendants([&plan.to_owned()]).into_keys();
        let revision = |name: String| {
            Some((name.clone(), (self.newest_version(&name)?.version, self.plans[&name].runs)))
        };
        plans.flat_map(|name| [PlanKind::Finally.plan(&name), name]).filter_map(revision).collect()
    }

    /// The region whose loss a plan is written for.
    fn assumed_loss(&self, plan: &Plan, params: &BTreeMap<String, String>) -> Option<String> {
        if let Some(region) = plan.ready.0.as_ref().and_then(|ready| ready.if_lost.clone()) {
            return Some(region);
        }
        let scope = CheckScope { plan: &plan.name, params, item: None };
        let isolated = plan.steps.iter().find_map(|step| scope.render_if_known(step.isolates.0.as_deref()?));
        let is_typed =
            plan.params.iter().any(|param| param.name == "from" && param.kind == ParamKind::Region);
        let from = params.get("from").filter(|from| is_typed || self.served().any(|region| region == *from));
        let home = || plan.data.0.iter().find_map(|data| Some(self.dataset(&data.name)?.1.home.clone()));
        isolated.or_else(|| from.cloned()).or_else(home)
    }
}
