//! What services mean for readiness: the recoveries that are checked, their limits, and how long a result stays valid.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Plan;
use baton_plan::automation::Kind;

use crate::readiness::scenario::{Scenario, Survey};
use crate::readiness::state::{CheckResult, Problem, ServiceRevision};
use crate::services::RegionStatus;
use crate::services::state::Activity;
use crate::services::steps::Change;
use crate::state::State;

/// What the steps of a survey do to services and regions.
#[derive(Default)]
pub(super) struct Moves {
    pub(super) changes: Vec<Change>,
    pub(super) isolated: BTreeSet<String>,
}

impl State {
    /// Each region in which a service is active, with the recovery from its loss if there is one.
    pub fn recoveries(&self, name: &str) -> Vec<(String, Option<Scenario>)> {
        let sides = self.service(name).into_iter().flat_map(|(_, record)| &record.sides);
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
        let is_given =
            |name: &str| plan.ready.0.as_ref().is_some_and(|ready| ready.params.contains_key(name));
        let mut defaults = plan
            .params
            .iter()
            .filter(|param| !is_given(&param.name))
            .filter_map(|param| param.service_default());
        let lacks_value = defaults.any(|default| {
            self.service(default.service).is_some()
                && !self.defaults_of_service(default.service, None).contains_key(default.side)
        });
        plan.ready_interval_ms().filter(|_| !lacks_value)
    }

    /// The recorded result of a scenario, unless its plan or one of its services has changed since.
    pub fn recorded_check(&self, scenario: &Scenario) -> Option<&CheckResult> {
        let version = self.newest_version(&scenario.plan)?.version;
        let result = self.readiness.results.get(&scenario.key())?;
        (result.version == version && self.has_same_services(result)).then_some(result)
    }

    /// Whether no service has changed since a check.
    pub(super) fn has_same_services(&self, result: &CheckResult) -> bool {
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
    /// Adds what would stop the run at a limit of a service, or leave the service below its limit.
    pub(super) fn check_limits(&mut self, state: &State, moves: &Moves) {
        for name in BTreeSet::from_iter(moves.changes.iter().map(|change| &change.service)) {
            let Some(((service, _), status)) = state.service(name).zip(state.service_status(name)) else {
                continue;
            };
            let changes = |one: &RegionStatus, activates| {
                moves.changes.contains(&Change {
                    service: name.clone(),
                    region: one.region.clone(),
                    activates,
                })
            };
            let (activated, others): (Vec<_>, Vec<_>) =
                status.regions.iter().partition(|one| changes(one, true));
            let (deactivated, kept): (Vec<_>, Vec<_>) =
                others.into_iter().partition(|one| changes(one, false));
            let is_lost = |one: &RegionStatus| self.lost.contains(&one.region);
            let show = format!("baton service show {name}");

            let standing = kept
                .iter()
                .filter(|one| one.is_active != Some(false) && !moves.isolated.contains(&one.region));
            let (lost, standing): (Vec<&RegionStatus>, Vec<_>) = standing.partition(|one| is_lost(one));
            let most = service.at_most.filter(|_| activated.iter().any(|one| one.is_active != Some(true)));
            let exceeds = |others: usize| most.is_some_and(|most| activated.len() + others > most as usize);
            let mut findings = Vec::new();
            if let Some(one) = standing.first().filter(|_| exceeds(standing.len())) {
                let what = format!(
                    "it would wait for an override, because {name} is {} in {}",
                    one.state, one.region
                );
                findings.push((true, what));
            } else if let Some(one) = lost.first().filter(|_| exceeds(standing.len() + lost.len())) {
                let what = format!(
                    "it would wait until {} is declared lost, because no step isolates it or deactivates {name} there",
                    one.region
                );
                findings.push((false, what));
            }

            let answers = |one: &&&RegionStatus| !is_lost(one) && !one.is_silent;
            let serving = activated
                .iter()
                .chain(kept.iter().filter(|one| one.is_active == Some(true)))
                .filter(answers)
                .count();
            if let Some(least) =
                service.at_least.filter(|least| serving < *least as usize && !deactivated.is_empty())
            {
                let asks = deactivated.iter().filter(answers).any(|one| one.is_active != Some(false));
                let what = format!("{name} would serve in {serving} of its regions, but needs {least}");
                findings.push((asks || serving == 0, what));
            }
            for (is_problem, what) in findings {
                if is_problem { &mut self.problems } else { &mut self.warnings }
                    .push(Problem::new(what, &show));
            }
        }
    }
}
