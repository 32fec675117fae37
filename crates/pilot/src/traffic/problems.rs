//! What is wrong with an active-active service, and whether that needs a person.

use baton_engine::managed::{FULL_SHARE, Next, Role, Topology, Traffic};
use baton_engine::readiness::Problem;
use baton_engine::services::Obstacle;
use baton_engine::{Stamp, State};
use baton_plan::duration;
use baton_plan::managed::Job;
use baton_plan::params::is_in_site;

use super::side::{Side, Symptom, sides};
use crate::concern::{Concern, PATIENCE_MS, concern, format_outage};
use crate::facts::Facts;
use crate::problems::risks::{unattended, warnings};
use crate::problems::show;
use crate::problems::verbs::{keeps_failing, last_failure, status_failure};

/// A side that was drained this often within an hour calls a person, once.
const MAX_DRAINS: usize = 3;

/// Whether some clients are served. `None` if Baton cannot tell.
pub(crate) fn serves(facts: &Facts<'_>) -> Option<bool> {
    let serves = |side: Side<'_>| match side.symptom() {
        Some(Symptom::Stopped | Symptom::Canary(_)) => Some(false),
        Some(Symptom::Errors { errors, requests }) if errors * 10 >= requests * 9 => Some(false),
        _ => match side.traffic {
            Some(traffic) => Some(side.role == Some(Role::Primary) && has_share(traffic)),
            None if side.share.is_in() == Some(false) => Some(false),
            // The canary passes no balancer, so it cannot show that an `admit` has worked.
            None if side.last_traffic().is_some_and(|last| !has_share(last)) => None,
            None => facts.canary.succeeds_on(side.region).then_some(true),
        },
    };
    let all = Vec::from_iter(sides(facts).map(serves));
    let is_served = all.contains(&Some(true));
    (is_served || !all.contains(&None)).then_some(is_served)
}

fn has_share(traffic: &Traffic) -> bool {
    traffic.shares.iter().any(|share| *share > 0)
}

/// Why no side serves.
pub(crate) fn cause(facts: &Facts<'_>) -> String {
    let describe = |side: Side<'_>| match side.symptom() {
        Some(symptom) => format!("in {}, {symptom}", side.region),
        None => format!("{} gets no traffic", side.region),
    };
    Vec::from_iter(sides(facts).map(describe)).join("; ")
}

/// Why the service could not spare a side. All of them should be healthy and have their full share, except for `drained`.
pub(crate) fn shortfall(facts: &Facts<'_>, drained: Option<&str>) -> Option<String> {
    sides(facts).find_map(|side| {
        let Side { region, .. } = side;
        let is_set = facts.side(region).is_current() && side.traffic.is_some() && !side.has_drifted();
        let warning = facts.service.last_status(region).and_then(|status| status.warning.as_ref());
        Some(match side.symptom() {
            _ if !is_set => format!("the balancers have not shown the share of {region}"),
            _ if let Some(warning) = warning => format!("`status` warns: {warning}"),
            _ if !facts.service.has_agent(region) => facts.service.describe(region, Obstacle::NoAgent),
            _ if drained == Some(region) => return None,
            Some(symptom) => format!("in {region}, {symptom}"),
            None if side.is_full() && side.is_healthy() => return None,
            None => format!("{region} has {} % of its share", side.share.percent.unwrap_or(0)),
        })
    })
}

/// The most urgent first.
pub(crate) fn find(facts: &Facts<'_>) -> Vec<Concern> {
    let (name, mut all) = (facts.service.name, Vec::new());
    if serves(facts) == Some(false) {
        let down_ms =
            facts.service.record.down_since.map_or(0, |since| facts.now_ms.saturating_sub(since.time_ms));
        let text = format_outage(name, true, &cause(facts));
        all.push(concern(down_ms.min(facts.needs_served_for_ms()) >= PATIENCE_MS, text, remedy(facts)));
    }
    all.extend(crate::restart::concern_of(facts));
    for find in [share, commands] {
        all.extend(
            sides(facts).filter_map(|side| Some(Concern { region: Some(side.region.into()), ..find(side)? })),
        );
    }
    all.extend(warnings(facts));
    let unexplained = facts.canary.on(|region| facts.canary.failure_on(region).is_none());
    let judged_ms = sides(facts).map(|side| side.share.judged_ms).max().unwrap_or(0);
    all.extend(
        unexplained.concerns(judged_ms, facts.now_ms).into_iter().chain(facts.canary.absence(facts.state)),
    );
    all.extend(unattended(facts));
    all
}

/// The step that moves traffic to or from a side. It needs an agent, so that comes first.
fn shift<'a>(Side { facts, region, .. }: Side<'a>, step: fn(&'a str, &'a str) -> Next<'a>) -> Next<'a> {
    match facts.service.runner(region) {
        Some(_) => step(facts.service.name, region),
        None => facts.service.remedy(region, Obstacle::NoAgent),
    }
}

fn admit(side: Side<'_>) -> Next<'_> {
    shift(side, Next::Enter)
}

/// The command that helps if no side can take over the traffic of a sick one.
fn remedy<'a>(facts: &'a Facts<'a>) -> Next<'a> {
    let mut held = sides(facts).filter(|side| side.share.drained_by.is_some() || side.is_manual());
    held.find(|side| side.is_healthy()).map_or_else(|| show(facts), admit)
}

/// A side that is sick, or lacks its full share.
fn share(side: Side<'_>) -> Option<Concern> {
    let Side { facts, region, share, .. } = side;
    let name = facts.service.name;
    Some(match (share.percent?, side.symptom().filter(|_| share.is_sick)) {
        (_, symptom) if let Some(person) = &share.drained_by => {
            let text = format!("{person} has drained {name} in {region}, so it stays out");
            match symptom {
                Some(symptom) => concern(false, format!("{text}. It is sick: {symptom}"), show(facts)),
                None => concern(false, text, admit(side)),
            }
        }
        _ if side.is_manual() => concern(
            false,
            format!("{name} in {region} was taken out at a balancer, so it stays out"),
            admit(side),
        ),
        (0, symptom) if side.is_withheld() || share.drains_ms.is_empty() => {
            let why = symptom.map(|symptom| format!(": {symptom}")).unwrap_or_default();
            concern(false, format!("{name} in {region} is out for maintenance{why}"), show(facts))
        }
        (0, symptom) => {
            let (drains, probation) = (side.drains(), duration::describe(side.probation_ms()));
            let often = if drains > 1 {
                format!(", for the {} time within an hour", ordinal(drains))
            } else {
                String::new()
            };
            let why = symptom.map_or_else(|| share.symptom.clone(), |symptom| symptom.to_string());
            let verb = if side.last_traffic().is_some_and(has_share) { "is draining" } else { "has drained" };
            let text = format!(
                "Baton {verb} {name} in {region}{often}: {why}. It returns after {probation} without a fault"
            );
            concern(drains == MAX_DRAINS, text, show(facts))
        }
        (_, Some(symptom)) => {
            let (text, is_late) = (
                format!("{name} is sick in {region}: {symptom}"),
                side.is_sick() && side.judged_for_ms().min(facts.needs_served_for_ms()) >= PATIENCE_MS,
            );
            match side.has_relief() {
                true if let Some(then) = side.overload() => {
                    let harm = match then.errors * 100 / then.requests.max(1) {
                        0 => "they were slow".to_owned(),
                        percent => format!("{percent} % of all requests failed"),
                    };
                    let text = format!(
                        "{text}. Baton leaves it in, because the other sides could not carry this load: {harm} after its last drain. Repair it, or give them room and drain it yourself"
                    );
                    concern(!then.is_suspected, text, shift(side, Next::Leave))
                }
                true => {
                    let asks = side.is_sick() && !facts.service.file.is_automatic;
                    // Baton's own drain may only just have become possible.
                    let is_settled = |other: &str| other == region || facts.age_ms(other) >= PATIENCE_MS;
                    concern(
                        asks || is_late && facts.regions().all(is_settled),
                        text,
                        shift(side, Next::Leave),
                    )
                }
                false => concern(
                    is_late,
                    format!("{text}. Baton leaves it in, because no other side is known to do better"),
                    remedy(facts),
                ),
            }
        }
        _ if side.is_full() => {
            let least = side.traffic?.shares.first().filter(|least| **least < FULL_SHARE)?;
            concern(
                false,
                format!("{name} has only {least} % of its share in {region}, and Baton corrects that"),
                show(facts),
            )
        }
        _ if side.role == Some(Role::Starting) => concern(
            false,
            format!("{name} returns to {region} once its servers pass their health checks"),
            show(facts),
        ),
        (percent, None) => concern(
            false,
            format!("{name} is returning to {region}, which has {percent} % of its share"),
            show(facts),
        ),
    })
}

fn ordinal(number: usize) -> &'static str {
    ["second", "third"].get(number - 2).unwrap_or(&"fourth")
}

/// A side whose commands fail, or cannot run.
fn commands(side: Side<'_>) -> Option<Concern> {
    let (Side { facts, region, .. }, service) = (side, &side.facts.service);
    let job = if side.share.is_in() == Some(false) { Job::Drain } else { Job::Admit };
    if let Some(found) = status_failure(facts, region) {
        Some(found)
    } else if let Some(why) = last_failure(facts, job, region)
        .filter(|_| side.has_drifted() || side.traffic.is_none() || !facts.side(region).is_current())
    {
        Some(concern(keeps_failing(facts, job, region), why, show(facts)))
    } else if !service.has_agent(region) {
        let own = facts.side(region);
        let is_blind = !facts.regions().any(|region| service.has_agent(region))
            && facts.now_ms >= own.heard_ms() + PATIENCE_MS;
        let failure = own.failure.as_ref().map(|failure| format!(", and `status` fails: {}", failure.why));
        Some(concern(
            is_blind,
            service.describe(region, Obstacle::NoAgent) + &failure.unwrap_or_default(),
            service.remedy(region, Obstacle::NoAgent),
        ))
    } else if side.lacks_latency() {
        let text = format!(
            "Baton cannot check `max-latency` of {} in {region}: it needs a duration such as 300ms, the output `latency` of `status`, and cluster version 7",
            service.name
        );
        Some(concern(false, text, Next::Apply))
    } else {
        side.traffic.is_none().then(|| {
            concern(false, format!("`status` of {} has not answered in {region}", service.name), show(facts))
        })
    }
}

/// What would keep an active-active service from serving without a site. `None` for other services.
pub fn risks_of_draining(state: &State, name: &str, site: &str, now: Stamp) -> Option<Vec<Problem>> {
    let facts =
        Facts::of(state, name, now).filter(|facts| facts.service.topology == Topology::ActiveActive)?;
    let is_left = |side: Side<'_>| {
        !is_in_site(site, side.region)
            && facts.service.has_agent(side.region)
            && (side.is_healthy() && facts.service.takes_traffic(side.region) || side.may_return())
    };
    let alone = (!sides(&facts).any(is_left)).then(|| {
        Problem::new(
            format!("{name} has no side outside {site} that is healthy, takes traffic, and has an agent"),
            remedy(&facts).to_string(),
        )
    });
    let paused = facts
        .service
        .record
        .pause
        .as_ref()
        .map(|_| Problem::new(format!("{name} is paused"), Next::Resume(name).to_string()));
    let others = unattended(&facts).into_iter().map(|one| Problem::new(one.question.text, one.question.next));
    Some(alone.into_iter().chain(paused).chain(others).collect())
}
