//! When `examine` is asked, and what people learn of its findings.

use std::collections::BTreeSet;

use baton_engine::managed::Examination;
use baton_engine::{Stamp, State};
use baton_plan::finding::{FindingKind, RIVAL};
use baton_plan::managed::{Managed, Verb};
use baton_plan::plan::{Action, Probe};

use crate::concern::{Concern, PATIENCE_MS, concern};
use crate::facts::{Facts, MINUTE_MS};
use crate::problems::show;

/// The sides are examined once none of them has changed for this long.
const SETTLE_MS: u64 = 2000;
/// A side with a problem is examined more often, because a person waits for the effect of a repair.
const RECHECK_MS: u64 = 3000;
/// Even then, `examine` rests for this many times as long as it has run.
const REST_FACTOR: u64 = 10;
/// The usual time of `examine`, whose findings wait for it.
const PREPARE_TIMEOUT_MS: u64 = 30_000;

/// The sides whose `examine` should be asked now. In an outage, the findings from before it count.
pub fn due_examinations<'a>(state: &'a State, name: &str, now: Stamp) -> Vec<&'a str> {
    let Some(facts) = Facts::of(state, name, now) else { return Vec::new() };
    examinable(&facts).filter(|region| is_due(&facts, region)).collect()
}

/// The sides that could be examined now, whether that is due or not.
pub fn possible_examinations<'a>(state: &'a State, name: &str, now: Stamp) -> Vec<&'a str> {
    Facts::of(state, name, now).map(|facts| examinable(&facts).collect()).unwrap_or_default()
}

/// The command `prepare`, which is a part of each examination. That of a driver refuses only what the health shows anyway.
pub fn own_prepare(file: &Managed) -> Option<Probe> {
    file.driver.as_ref().filter(|driver| driver.name.is_none())?;
    let step = file.plans.iter().flat_map(|plan| &plan.steps).find(|step| step.name == Verb::Check.step())?;
    let Action::Command(command) = &step.work.action else { return None };
    let mut probe = file.status.clone();
    (probe.command, probe.timeout_ms) = (command.clone(), step.work.timeout_ms.min(PREPARE_TIMEOUT_MS));
    Some(probe)
}

fn examinable<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a str> {
    let file = facts.service.file;
    let has_verb =
        file.examine.is_some() || facts.state.rules().stores_drivers() && own_prepare(file).is_some();
    let is_calm = has_verb && facts.service.record.pause.is_none() && facts.is_sound();
    facts.regions().filter(move |region| is_calm && can_examine(facts, region))
}

/// The spare of a service without data is examined while it is stopped, too.
fn is_examined(facts: &Facts<'_>, region: &str) -> bool {
    facts.is_running(region) || !facts.has_data() && facts.service.role(region).is_some()
}

fn can_examine(facts: &Facts<'_>, region: &str) -> bool {
    let service = &facts.service;
    // Only its keeper can say which ports are protected.
    let misses_keeper = service
        .lease_of(region)
        .is_some_and(|(lease, side)| lease.keeper(side).is_none() && !lease.is_vacant(side));
    is_examined(facts, region)
        && service.takes_clients(region)
        && !service.is_released(region)
        && !misses_keeper
}

fn is_due(facts: &Facts<'_>, region: &str) -> bool {
    let (service, Examination { asked_ms, answered_ms, failure, gap_ms, .. }) =
        (&facts.service, &facts.side(region).examination);
    if let Some(task) = facts.moving() {
        return *asked_ms <= task.began_ms && service.objection(region).is_some();
    }
    let changed_ms =
        service.record.sides.values().map(|side| side.changed_ms.max(side.since_ms)).max().unwrap_or(0);
    let has_problem = failure.is_some() || service.findings(region).any(|one| one.kind.degrades());
    // A pooler that has gone may only be restarting, and a new one may get its first session later. So the rest grows slowly.
    let calm_ms = if has_problem { 0 } else { gap_ms.map_or(MINUTE_MS, |ms| answered_ms.saturating_sub(ms)) };
    let rest_ms = calm_ms.max(answered_ms.saturating_sub(*asked_ms) * REST_FACTOR);
    let has_news = *asked_ms <= changed_ms && facts.now_ms >= changed_ms + SETTLE_MS;
    let is_awaited = service.record.open_restart().is_some_and(|restart| *asked_ms <= restart.since_ms);
    has_news
        || is_awaited
        || *asked_ms == 0
        || facts.now_ms >= answered_ms + rest_ms.clamp(RECHECK_MS, MINUTE_MS)
}

/// The findings that make a service `degraded`, and an `examine` that keeps failing.
pub(crate) fn concerns(facts: &Facts<'_>) -> Vec<Concern> {
    let (name, mut all) = (facts.service.name, Vec::new());
    for region in facts.regions().filter(|region| is_examined(facts, region)) {
        let found = facts.service.findings(region).filter(|finding| finding.kind.degrades()).map(|finding| {
            let effect = if finding.kind == FindingKind::Unfit { " could not take over" } else { "" };
            // Another tool promotes a replica without a fence.
            (finding.name == RIVAL, format!("{name} in {region}{effect}: {}", finding.advice()))
        });
        let Examination { failure, answered_ms, .. } = &facts.side(region).examination;
        let lasting = failure.iter().filter(|failure| *answered_ms >= failure.since_ms + PATIENCE_MS);
        let failures =
            lasting.map(|failure| (false, format!("`examine` of {name} fails in {region}: {}", failure.why)));
        all.extend(found.chain(failures).map(|(needs_person, text)| Concern {
            region: Some(region.to_owned()),
            ..concern(needs_person, text, show(facts))
        }));
    }
    all
}

/// The findings that leave the health as it is.
pub fn notes(state: &State, name: &str) -> BTreeSet<String> {
    let Some(service) = state.managed(name, state.stamp) else { return BTreeSet::new() };
    let of_side = |region: &str| {
        Vec::from_iter(service.findings(region).filter_map(|finding| match finding.kind {
            FindingKind::Volatile => Some(format!("{name}: {}", finding.advice())),
            FindingKind::Note if finding.name != baton_plan::finding::NOT_EXAMINED => {
                Some(format!("{name} in {region}: {}", finding.text))
            }
            _ => None,
        }))
    };
    service.file.sides.iter().flat_map(|side| of_side(&side.region)).collect()
}
