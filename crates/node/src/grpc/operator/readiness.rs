//! Whether plans would work now.

use std::collections::{BTreeMap, BTreeSet};

use baton_api::{self as api, GetReadinessRequest};
use baton_engine::State;
use baton_engine::plans::PlanKind;
use baton_engine::readiness::{CheckResult, Scenario, Survey, Voter};
use baton_identity::accept::Caller;
use baton_plan::params::{is_region, site_regions, tidy_site};
use baton_plan::ready::NO_REGION;
use futures::future::join_all;
use tonic::Status;

use super::{Handled, OperatorService, format_regions, known_regions, no_plan};
use crate::clock::wall_ms;
use crate::grpc::{convert, view};
use crate::leader::readiness::{MAX_PLANS, check, voters};
use crate::leader::sides::examine_now;

impl OperatorService {
    pub(super) async fn handle_get_readiness(
        &self,
        mut request: GetReadinessRequest,
        caller: &Caller,
    ) -> Handled<api::ReadinessList> {
        let (members, voters) = (self.cluster.member_regions(), voters(&self.cluster));
        let takeover_ms = self.cluster.takeover_ms();
        request.if_lost = tidy_site(&request.if_lost);
        self.revision(request.stale).await?;
        let (surveys, losses) = self.cluster.read(|state| {
            let known = known_regions(state, &members);
            if !["", NO_REGION].contains(&request.if_lost.as_str()) {
                site_regions(&request.if_lost).try_for_each(|region| check_region(region, &known))?;
            }
            let losses = select_services(state, &request, &voters, takeover_ms);
            let name = &request.plan;
            let mut surveys = if !is_about_service(state, &request) {
                select_plans(state, &request)?
            } else if !request.params.is_empty() {
                return Err(Status::invalid_argument(format!(
                    "{name} is a service, and only a plan has parameters"
                )));
            } else if losses.is_empty() {
                return Err(Status::not_found(format!(
                    "{name} has no recovery to check; `baton service show {name}` says where it is active"
                )));
            } else {
                Vec::new()
            };
            // A plan that needs to be told which region to leave is covered by its services.
            let recoveries = || losses.iter().filter_map(|loss| loss.recovery.as_ref());
            surveys.retain(|survey| {
                survey.params.is_some() || !recoveries().any(|one| one.scenario.plan == survey.scenario.plan)
            });
            Ok::<_, Status>((surveys, losses))
        })?;
        // Parameters become arguments of commands on agents, so they need the role that may start the plan.
        for survey in surveys.iter().filter(|survey| !survey.scenario.params.is_empty()) {
            self.require_role(caller, "operator", Some(&survey.scenario.plan))?;
        }
        let all = surveys.iter().chain(losses.iter().filter_map(|loss| loss.recovery.as_ref()));
        let scenarios = Vec::from_iter(BTreeSet::from_iter(all.map(|survey| survey.scenario.clone())));
        let results = if request.stale { BTreeMap::new() } else { self.check_now(&scenarios).await? };
        let term = self.require_leader().ok();
        let has_leader = self.cluster.leader_id().is_some() && self.cluster.has_majority();
        let freshness = |scenario: &Scenario| match &term {
            _ if !request.stale => view::Freshness::Unchecked,
            _ if !has_leader => view::Freshness::Unwatched,
            term => view::Freshness::Watched(
                term.as_ref().and_then(|term| term.readiness.checked_wall_ms(scenario)),
            ),
        };
        Ok(self
            .cluster
            .read(|state| view::readiness(state, (&surveys, &losses), &results, freshness, wall_ms())))
    }

    async fn check_now(&self, scenarios: &[Scenario]) -> Result<BTreeMap<Scenario, CheckResult>, Status> {
        let term = self.require_leader()?;
        let (asked_ms, mut results) = (term.clock.now().time_ms, BTreeMap::new());
        for some in scenarios.chunks(MAX_PLANS) {
            let services: BTreeSet<String> = self.cluster.read(|state| {
                some.iter().filter_map(|one| state.owner_of_plan(&one.plan)).map(str::to_owned).collect()
            });
            join_all(services.iter().map(|name| examine_now(&term, name))).await;
            results.extend(check(&term, some.to_vec(), asked_ms).await.results);
        }
        // A leader that was replaced meanwhile has lost its agents, and the next one knows better.
        let is_over = *term.over().borrow();
        if is_over { Err(convert::not_leader(&self.cluster)) } else { Ok(results) }
    }
}

/// Refuses a misspelt region, whose loss every plan would survive.
fn check_region(if_lost: &str, regions: &BTreeSet<&str>) -> Result<(), Status> {
    if regions.contains(if_lost) {
        return Ok(());
    }
    if !is_region(if_lost) {
        return Err(Status::invalid_argument(
            "the name of a region has lower-case letters, digits and dashes",
        ));
    }
    let regions = format_regions(regions);
    Err(Status::not_found(format!(
        "region {if_lost} has never had a coordinator or an agent; the regions are {regions}"
    )))
}

/// Whether the request names a service. A plan of the same name wins.
fn is_about_service(state: &State, request: &GetReadinessRequest) -> bool {
    state.service(&request.plan).is_some()
        && !state.plans.iter().any(|(name, history)| *name == request.plan && history.version(None).is_some())
}

/// The services of a request, which has none if it is about plans and their parameters.
fn select_services(
    state: &State,
    request: &GetReadinessRequest,
    voters: &[Voter],
    takeover_ms: u64,
) -> Vec<view::ServiceLoss> {
    let wants_all = request.plan.is_empty() && request.params.is_empty();
    let is_named = is_about_service(state, request);
    let names = state.service_names().filter(|name| wants_all || is_named && *name == request.plan.as_str());
    let site = Some(request.if_lost.as_str()).filter(|site| !site.is_empty());
    let losses = names.flat_map(|name| {
        let others = view::other_losses(state, name, site, |site| {
            state.risks_of_loss(name, site, voters, takeover_ms)
        });
        view::service_losses(state, name, site).into_iter().chain(others)
    });
    losses.collect()
}

/// The plans of a request. Without a name, each plan gets those of the parameters that it has.
fn select_plans(state: &State, request: &GetReadinessRequest) -> Result<Vec<Survey>, Status> {
    let GetReadinessRequest { plan, params, if_lost, .. } = request;
    let begin = |plan: &String, params| {
        let if_lost = (!if_lost.is_empty()).then(|| if_lost.clone());
        state.begin_survey(&Scenario { plan: plan.clone(), params, if_lost }).map_err(convert::rejected)
    };
    if PlanKind::of(plan).is_internal() {
        return Err(no_plan(plan));
    }
    if !plan.is_empty() {
        return Ok(vec![begin(plan, params.clone())?]);
    }
    let mut surveys = Vec::new();
    for (name, history) in state.plans.iter().filter(|(name, _)| PlanKind::of(name) == PlanKind::Registered) {
        // The rows of a managed service answer for the loss of any region.
        let is_covered = !if_lost.is_empty()
            && if_lost != NO_REGION
            && params.is_empty()
            && state.owner_of_plan(name).is_some();
        if let Some(version) =
            history.version(None).filter(|version| version.plan.wants_readiness() && !is_covered)
        {
            let mut own = params.clone();
            own.retain(|name, _| version.plan.params.iter().any(|param| param.name == *name));
            surveys.push(begin(name, own)?);
        }
    }
    let is_used = |name: &&String| surveys.iter().any(|survey| survey.scenario.params.contains_key(*name));
    if let Some(name) = params.keys().find(|name| !is_used(name)) {
        return Err(Status::invalid_argument(format!("no plan that is checked has a parameter `{name}`")));
    }
    Ok(surveys)
}
