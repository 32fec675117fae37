//! What services mean for readiness: the recoveries that are checked, their limits, and how long a result stays valid.

use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::automation::Kind;
use baton_plan::managed::Job;
use baton_plan::params::site_regions;
use baton_plan::ready::DEFAULT_INTERVAL_MS;

use crate::apply::services::start::FROM;
use crate::apply::start::Start;
use crate::log::{Moment, Request};
use crate::readiness::scenario::{Scenario, Survey};
use crate::readiness_results::{CheckResult, Problem, ServiceRevision};
use crate::services::intent::Intent;
use crate::services::state::Activity;
use crate::state::State;
use crate::triggers::firing::silent_region;

/// A check can take longer than two short intervals.
const MIN_LIFETIME_MS: u64 = 10_000;

impl State {
    /// Each region in which a service is active, with the recovery from its loss if there is one. A watched service has none.
    pub fn recoveries(&self, name: &str) -> Vec<(String, Option<Scenario>)> {
        let service = self.service(name).filter(|(service, _)| !service.is_watched());
        let sides = service.into_iter().flat_map(|(_, record)| &record.sides);
        let active =
            sides.filter(|(region, side)| *self.regions().activity(region, side) == Activity::Active);
        active.map(|(region, _)| (region.clone(), self.recovery_of(name, region))).collect()
    }

    /// Whether the results of a survey are recorded: it is the regular check of a plan, or the recovery of a service.
    pub fn is_checked_regularly(&self, survey: &Survey) -> bool {
        let Survey { scenario, version, services, .. } = survey;
        if scenario.is_regular() {
            return self.check_interval_ms(&version.plan).is_some();
        }
        let mut recoveries = services.keys().flat_map(|name| self.recoveries(name));
        recoveries.any(|(_, recovery)| recovery.as_ref() == Some(scenario))
    }

    /// The time between two regular checks of a plan. There are none while a service has no single region for a default.
    pub fn check_interval_ms(&self, plan: &Plan) -> Option<u64> {
        let interval_ms = plan.ready_interval_ms()?;
        let is_given =
            |name: &str| plan.ready.0.as_ref().is_some_and(|ready| ready.params.contains_key(name));
        let mut defaults = plan
            .params
            .iter()
            .filter(|param| !is_given(&param.name))
            .filter_map(|param| param.service_default());
        let lacks_value = defaults.any(|default| {
            self.service(default.service).is_some()
                && !self.defaults_of(plan, default.service, None).contains_key(default.side)
        });
        (!lacks_value).then_some(interval_ms)
    }

    /// The recorded result of a scenario, unless its plan or one of its services has changed since.
    pub fn recorded_check(&self, scenario: &Scenario) -> Option<&CheckResult> {
        self.readiness.results.get(&scenario.key()).filter(|result| self.is_current(&scenario.plan, result))
    }

    /// Whether neither the plan nor one of its services has changed since a check.
    pub fn is_current(&self, plan: &str, result: &CheckResult) -> bool {
        self.newest_version(plan).is_some_and(|newest| newest.version == result.version)
            && self.has_same_services(result)
    }

    /// The time between two checks of a plan as the recovery of a service.
    pub fn recovery_interval_ms(&self, plan: &str) -> Option<u64> {
        self.newest_version(plan)?
            .plan
            .ready
            .0
            .as_ref()
            .map_or(Some(DEFAULT_INTERVAL_MS), |ready| ready.every_ms)
    }

    /// For how long a yes holds without another check: two intervals.
    pub fn check_lifetime_ms(&self, plan: &str) -> Option<u64> {
        Some(self.recovery_interval_ms(plan)?.saturating_mul(2).max(MIN_LIFETIME_MS))
    }

    /// Whether no service has changed since a check.
    pub(crate) fn has_same_services(&self, result: &CheckResult) -> bool {
        result.services.iter().all(|(name, revision)| self.service_revision(name) == *revision)
    }

    /// The services that a plan and its child plans change or take defaults from.
    pub(super) fn service_revisions(&self, plan: &Plan) -> BTreeMap<String, ServiceRevision> {
        let plans = self.plan_and_children(plan).into_iter();
        let names = plans.flat_map(|plan| plan.services_in_defaults().chain(plan.changed_services()));
        names.map(|name| (name.to_owned(), self.service_revision(name))).collect()
    }

    fn service_revision(&self, name: &str) -> ServiceRevision {
        ServiceRevision {
            registered: self.automations.get(Kind::Service, name).map_or(0, |one| one.at.index),
            generation: self.service(name).map_or(0, |(_, record)| record.generation),
        }
    }
}

impl Survey {
    /// Adds the services that the played run leaves in too few regions. The guard lets it deactivate a silent region.
    pub(super) fn check_serving(&mut self, played: &State) {
        for (name, before) in &self.services {
            let Some((service, record)) = played.service(name) else { continue };
            let serving = played.records().serving(name).count();
            let has_changed = record.generation != before.generation;
            if let Some(least) = service.at_least.filter(|least| has_changed && serving < *least as usize) {
                let what = format!("{name} would serve in {serving} of its regions, but needs {least}");
                if serving == 0 { &mut self.problems } else { &mut self.warnings }
                    .push(Problem::new(what, format!("baton service show {name}")));
            }
        }
    }
}

impl State {
    /// The run that would take a service out of a region if that region were lost: that of a trigger for the region, or else
    /// of its `move`. Without that key, it is the first plan that can.
    pub fn recovery_of(&self, name: &str, region: &str) -> Option<Scenario> {
        self.recovery_within(name, region, region)
    }

    /// The same if the whole site of that region were lost.
    pub fn recovery_within(&self, name: &str, region: &str, site: &str) -> Option<Scenario> {
        let (service, _) = self.service(name)?;
        if let Some(managed) = &service.managed {
            let if_lost = (site != region).then(|| site.to_owned());
            return (managed.sides.len() > 1 && managed.has_plan(Job::Move))
                .then(|| Scenario { if_lost, ..Scenario::regular(&Job::Move.plan(name)) });
        }
        // A run leaves the first region of a site.
        let lost =
            Vec::from_iter([region].into_iter().chain(site_regions(site).filter(|other| *other != region)))
                .join(",");
        let has_one_side = service.at_most.is_some();
        let plans = service.move_plan.clone().map_or_else(|| self.plans_changing(name), |plan| vec![plan]);
        let labels =
            BTreeMap::from([("region".to_owned(), region.to_owned()), ("since".to_owned(), "0".to_owned())]);
        let triggers = self.automations.enabled(Kind::Trigger).filter_map(|(_, one)| one.trigger());
        let triggered = triggers.filter_map(|trigger| {
            let is_for_region = silent_region(trigger) == Some(region)
                && service.move_plan.as_ref().is_none_or(|plan| *plan == trigger.then.plan);
            let plan = &is_for_region.then(|| self.newest_version(&trigger.then.plan))??.plan;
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
            let start = Start { lost: Some(&lost), ..Start::new(&request, &plan.name, &given, "") };
            let planned =
                Intent::of_run(&self.draft_run(Moment::default(), &start)?, &self.plans, self.rules())
                    .changes;
            let changes = || planned.iter().map(|one| &one.change).filter(|change| change.service == name);
            let leaves =
                changes().any(|change| if has_one_side { change.activates } else { change.region == region });
            let stays = changes().any(|change| change.activates && change.region == region);
            (leaves && !stays).then(|| Scenario {
                plan: plan.name.clone(),
                params: self.with_service_params(plan, &given, Some(&lost)),
                if_lost: Some(site.to_owned()),
            })
        })
    }
}
