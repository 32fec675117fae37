//! The results of checks of readiness, with what depends on the time at which they are read.

use std::collections::BTreeMap;

use baton_api as api;
use baton_engine::State;
use baton_engine::data::{CopyProblem, DataLoss, DataRisk};
use baton_engine::managed::Health;
use baton_engine::readiness::{CheckResult, Problem, Scenario, Survey};
use baton_engine::retention::DAY_MS;
use baton_plan::params::is_in_site;
use baton_plan::ready::NO_REGION;

use crate::clock::wall_ms;

const MAX_BACKUP_AGE_DAYS: u64 = 1;
const MAX_SUCCESS_AGE_DAYS: u64 = 90;
const MAX_VERSION_AGE_DAYS: u64 = 365;

/// A service with a site that it could lose, and the recovery from that. Without a site, it is active nowhere.
pub(crate) struct ServiceLoss {
    service: String,
    region: Option<String>,
    pub(crate) recovery: Option<Survey>,
    /// What could stop it, if it needs no recovery because its primary is elsewhere or all sides serve.
    risks: Option<Vec<Problem>>,
}

/// The losses of the regions in which a service is active, or of those in this site.
pub(crate) fn service_losses(state: &State, name: &str, site: Option<&str>) -> Vec<ServiceLoss> {
    let loss = |region, recovery| ServiceLoss { service: name.to_owned(), region, recovery, risks: None };
    if let Some(primary) =
        state.managed(name, state.stamp).filter(|one| one.file.is_watched).and_then(|one| one.primary())
    {
        let what = format!("Baton only watches {name}, and would not fail it over");
        let problem = Problem {
            step: None,
            region: None,
            agent: None,
            what,
            next: format!("baton report watch {name}"),
        };
        let is_lost = site.is_none_or(|site| is_in_site(site, primary));
        return Vec::from_iter(
            is_lost
                .then(|| ServiceLoss { risks: Some(vec![problem]), ..loss(Some(primary.to_owned()), None) }),
        );
    }
    let recoveries = state.recoveries(name);
    if recoveries.is_empty() {
        return vec![loss(None, None)];
    }
    let losses =
        recoveries.into_iter().filter(|(region, _)| site.is_none_or(|site| is_in_site(site, region)));
    let losses = losses.map(|(region, recovery)| {
        let lost = site.unwrap_or(&region);
        if let Some(risks) = baton_pilot::risks_of_draining(state, name, lost, state.stamp_at(wall_ms())) {
            return ServiceLoss { risks: Some(risks), ..loss(Some(lost.to_owned()), None) };
        }
        let recovery = site.map_or(recovery, |site| state.recovery_within(name, &region, site));
        loss(
            Some(site.map_or(region, str::to_owned)),
            recovery.and_then(|scenario| state.begin_survey(&scenario).ok()),
        )
    });
    losses.collect()
}

/// The losses that leave a managed service its primary: those of its other sides, or that of this site.
pub(crate) fn other_losses(
    state: &State,
    name: &str,
    site: Option<&str>,
    risks: impl Fn(&str) -> Vec<Problem>,
) -> Vec<ServiceLoss> {
    let now = state.stamp_at(wall_ms());
    let Some((service, writer)) =
        state.managed(name, now).and_then(|service| service.primary().map(|writer| (service, writer)))
    else {
        return Vec::new();
    };
    let decision = baton_pilot::decide(state, name, now)
        .filter(|one| matches!(one.health, Health::Down | Health::Unknown));
    let outage = decision.and_then(|decision| decision.problems.into_iter().next());
    let sites = site.map_or_else(
        || service.file.sides.iter().map(|side| side.region.as_str()).collect(),
        |site| vec![site],
    );
    let losses =
        sites.into_iter().filter(|site| *site != NO_REGION && !is_in_site(site, writer)).map(|site| {
            ServiceLoss {
                service: name.to_owned(),
                region: Some(site.to_owned()),
                recovery: None,
                risks: Some(outage.iter().cloned().chain(risks(site)).collect()),
            }
        });
    losses.collect()
}

impl ServiceLoss {
    /// `result` has the result for a survey.
    fn view(
        &self,
        state: &State,
        result: impl Fn(&Survey) -> CheckResult,
        now_wall_ms: i64,
    ) -> api::PlanReadiness {
        let ServiceLoss { service, region, recovery, risks } = self;
        if let Some(risks) = risks {
            let writer = state.managed(service, state.stamp).and_then(|service| service.primary());
            return api::PlanReadiness {
                if_lost: region.clone().unwrap_or_default(),
                ready: Some(risks.is_empty()),
                loss: Vec::from_iter(
                    writer.and_then(|writer| state.managed_loss(service, writer, now_wall_ms)).map(loss),
                ),
                problems: risks.iter().cloned().map(problem).collect(),
                checked_at_ms: now_wall_ms,
                ..api::PlanReadiness::default()
            };
        }
        let missing = state.missing_parts(service).into_iter().map(problem);
        if let Some(survey) = recovery {
            let mut view = plan(state, survey, result(survey), now_wall_ms);
            view.warnings.extend(missing);
            return view;
        }
        let obstacle = match region {
            Some(region) => {
                Some(Problem::new(format!("no plan would move {service} out of {region}"), "baton plan new"))
            }
            None => baton_pilot::decide(state, service, state.stamp_at(now_wall_ms))
                .and_then(|decision| decision.problems.into_iter().next()),
        };
        api::PlanReadiness {
            if_lost: region.clone().unwrap_or_default(),
            ready: Some(false),
            problems: missing.chain(obstacle.map(problem)).collect(),
            ..api::PlanReadiness::default()
        }
    }
}

/// The recorded readiness of a service for the loss of each active region.
pub(super) fn recoveries(
    state: &State,
    name: &str,
    now_wall_ms: i64,
) -> BTreeMap<String, api::PlanReadiness> {
    let view = |loss: ServiceLoss| {
        let view = loss.view(state, |survey| recorded(state, survey), now_wall_ms);
        Some((loss.region?, view))
    };
    service_losses(state, name, None).into_iter().filter_map(view).collect()
}

/// What a request knows about the age of a recorded result.
pub(crate) enum Freshness {
    /// It has asked for a check, and has got none.
    Unchecked,
    /// A leader withdraws old results. If this member leads, it last confirmed the result at this time.
    Watched(Option<i64>),
    /// There is no leader, so the result may be as old as its record.
    Unwatched,
}

/// The plans and the services, worst first. One without a new result is shown with its recorded one.
pub(crate) fn readiness(
    state: &State,
    (surveys, losses): (&[Survey], &[ServiceLoss]),
    results: &BTreeMap<Scenario, CheckResult>,
    freshness: impl Fn(&Scenario) -> Freshness,
    now_wall_ms: i64,
) -> api::ReadinessList {
    let result = |survey: &Survey| {
        let new = results.get(&survey.scenario).cloned();
        new.unwrap_or_else(|| aged(state, survey, &freshness(&survey.scenario), now_wall_ms))
    };
    let rank = |plan: &api::PlanReadiness| {
        (plan.ready != Some(false), plan.ready.is_some(), plan.warnings.is_empty())
    };
    let mut plans: Vec<_> =
        surveys.iter().map(|survey| plan(state, survey, result(survey), now_wall_ms)).collect();
    plans.sort_by_key(rank);
    let service = |loss: &ServiceLoss| {
        let recovery = loss.view(state, result, now_wall_ms);
        let after_rescue =
            state.managed(&loss.service, state.stamp).and_then(|service| service.loss_after_rescue_ms());
        let server_loss_ms = after_rescue.min(recovery.loss.first().and_then(|of_host| of_host.ms));
        api::ServiceReadiness { service: loss.service.clone(), recovery: Some(recovery), server_loss_ms }
    };
    let mut services: Vec<_> = losses.iter().map(service).collect();
    services.sort_by_key(|service| service.recovery.as_ref().map(rank));
    let warnings = backup_warning(state, now_wall_ms).map(problem).into_iter().collect();
    api::ReadinessList { plans, warnings, services }
}

fn plan(state: &State, survey: &Survey, mut result: CheckResult, now_wall_ms: i64) -> api::PlanReadiness {
    let DataRisk { losses, problems } = survey.data_risk(state, &result.children_with_data, now_wall_ms);
    // What could not be checked follows the obstacles.
    let unchecked = if result.ready.is_none() { std::mem::take(&mut result.problems) } else { Vec::new() };
    // The measurements are newer than the check, and the verdict must not contradict them.
    for CopyProblem { what, next } in problems {
        if !result.problems.iter().chain(&unchecked).any(|known| known.what == what) {
            result.problems.push(Problem::new(what, next));
            result.ready = Some(false);
        }
    }
    result.problems.extend(unchecked);
    let warnings = result.warnings.into_iter().chain(age_warnings(state, survey, now_wall_ms));
    api::PlanReadiness {
        plan: survey.scenario.plan.clone(),
        if_lost: result.if_lost.unwrap_or_default(),
        ready: result.ready,
        p50_ms: result.takes.map(|takes| takes.p50_ms),
        p90_ms: result.takes.map(|takes| takes.p90_ms),
        objective_ms: survey.version.plan.recovery.rto_ms(),
        loss: losses.into_iter().map(loss).collect(),
        problems: result.problems.into_iter().map(problem).collect(),
        warnings: warnings.map(problem).collect(),
        checked_at_ms: result.wall_ms,
        checked_in_depth: result.checked_in_depth,
        checked_in_part: result.checked_in_part,
        waits: result.waits.into_iter().map(problem).collect(),
    }
}

fn pause(state: &State, scenario: &Scenario) -> Option<Problem> {
    let run = state.run_that_pauses_check(&scenario.plan)?;
    Some(Problem::new(
        format!("no check is made while run {run} executes steps"),
        format!("baton run show {run}"),
    ))
}

/// The recorded result, as far as it can still be relied on.
fn aged(state: &State, survey: &Survey, freshness: &Freshness, now_wall_ms: i64) -> CheckResult {
    let (result, scenario) = (recorded(state, survey), &survey.scenario);
    let expires = |lifetime_ms| result.wall_ms.saturating_add_unsigned(lifetime_ms) < now_wall_ms;
    match freshness {
        _ if result.wall_ms == 0 => result,
        Freshness::Unchecked => result.outdated(
            pause(state, scenario)
                .unwrap_or_else(|| Problem::new("a run has interrupted the check", scenario.command())),
        ),
        Freshness::Watched(wall_ms) => {
            CheckResult { wall_ms: result.wall_ms.max(wall_ms.unwrap_or(0)), ..result }
        }
        Freshness::Unwatched if state.check_lifetime_ms(&scenario.plan).is_some_and(expires) => {
            result.outdated(Problem::too_old(&scenario.key()))
        }
        Freshness::Unwatched => result,
    }
}

fn recorded(state: &State, survey: &Survey) -> CheckResult {
    let scenario = &survey.scenario;
    let regular =
        || state.recorded_check(&Scenario::regular(&scenario.plan)).filter(|_| scenario.params.is_empty());
    let known =
        state.recorded_check(scenario).or_else(regular).filter(|known| known.if_lost == survey.if_lost);
    known.cloned().unwrap_or_else(|| {
        let unchecked = || Problem::new("it has not been checked yet", scenario.command());
        let problems =
            vec![pause(state, scenario).or_else(|| survey.obstacle().cloned()).unwrap_or_else(unchecked)];
        CheckResult { if_lost: survey.if_lost.clone(), problems, ..CheckResult::default() }
    })
}

/// The age in whole days, if it is more than the limit.
fn days_beyond(wall_ms: i64, now_wall_ms: i64, max_days: u64) -> Option<u64> {
    let age_ms = u64::try_from(now_wall_ms.saturating_sub(wall_ms)).ok()?;
    (age_ms > max_days * DAY_MS).then_some(age_ms / DAY_MS)
}

fn age_warnings(state: &State, survey: &Survey, now_wall_ms: i64) -> impl Iterator<Item = Problem> {
    let name = &survey.scenario.plan;
    let has_empty_drill =
        state.owner_of_plan(name).is_some() && !super::run::checks_sides(&survey.version.plan);
    let success = match state.readiness.plans.get(name).and_then(|successes| successes.last()) {
        _ if has_empty_drill => None,
        None => Some("it has never succeeded, not even as a drill".to_owned()),
        Some(_) if !state.is_proven(name) && !state.is_rehearsed(name) => Some(format!(
            "version {} is not proven: only earlier versions of it or of its child plans have succeeded",
            survey.version.version
        )),
        Some(last) => days_beyond(last.wall_ms, now_wall_ms, MAX_SUCCESS_AGE_DAYS)
            .map(|days| format!("it last succeeded {days} days ago")),
    };
    let review = days_beyond(survey.version.registered.stamp.wall_ms, now_wall_ms, MAX_VERSION_AGE_DAYS)
        .map(|days| format!("it was last changed {days} days ago and needs a review"))
        .map(|what| Problem::new(what, format!("baton plan get {name}")));
    success.map(|what| Problem::new(what, survey.drill_command())).into_iter().chain(review)
}

fn backup_warning(state: &State, now_wall_ms: i64) -> Option<Problem> {
    let what = match state.readiness.backup_wall_ms {
        0 => "the cluster has never been backed up".to_owned(),
        wall_ms => match days_beyond(wall_ms, now_wall_ms, MAX_BACKUP_AGE_DAYS)? {
            1 => "the last backup of the cluster is more than a day old".to_owned(),
            days => format!("the last backup of the cluster is {days} days old"),
        },
    };
    Some(Problem::new(what, "baton cluster backup baton.backup"))
}

pub(super) fn loss(DataLoss { data, copy, ms, objective_ms }: DataLoss) -> api::DataLoss {
    api::DataLoss { data, copy, ms, objective_ms }
}

pub(super) fn problem(Problem { step, region, agent, what, next }: Problem) -> api::ReadinessProblem {
    let [step, region, agent] = [step, region, agent].map(Option::unwrap_or_default);
    api::ReadinessProblem { step, region, agent, what, next }
}
