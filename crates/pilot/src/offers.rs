//! What a person can do with a managed service now, and whether waiting is better.

use baton_engine::managed::{FULL_SHARE, Health, Next, Share, Topology};
use baton_engine::services::Obstacle;
use baton_engine::{Stamp, State};

use crate::candidates::Takeover;
use crate::facts::Facts;
use crate::succession::{Choice, choose};
use crate::verdict::{Ruling, Why};

/// The steps that make sense for a managed service now, the least dangerous first.
pub fn offers<'a>(state: &'a State, name: &str, now: Stamp) -> Vec<Next<'a>> {
    let Some(facts) = Facts::of(state, name, now) else { return Vec::new() };
    let name = facts.service.name;
    let cancel = Vec::from_iter(crate::restart::concern_of(&facts).map(|_| Next::CancelRestart(name)));
    if facts.service.replaced_primary().is_some() {
        Vec::new()
    } else if facts.service.record.pause.is_some() {
        vec![Next::Resume(name)]
    } else if facts.service.topology == Topology::ActiveActive {
        [cancel, shifts(&facts), vec![Next::Pause(name)]].concat()
    } else if facts.has_primary() && !facts.service.file.is_watched {
        [cancel, moves(&facts), vec![Next::Pause(name)], sacrifices(&facts)].concat()
    } else {
        vec![Next::Pause(name)]
    }
}

fn shifts<'a>(facts: &Facts<'a>) -> Vec<Next<'a>> {
    let (service, mut all) = (&facts.service, Vec::new());
    for region in facts.regions().filter(|region| service.runner(region).is_some()) {
        let Share { percent: Some(percent), .. } = facts.side(region).share else { continue };
        if percent < FULL_SHARE {
            all.push(Next::Enter(service.name, region));
        }
        if percent > 0 && service.keeps_traffic(|other| other == region || facts.side(other).share.is_sick) {
            all.push(Next::Leave(service.name, region));
        }
    }
    all
}

fn moves<'a>(facts: &Facts<'a>) -> Vec<Next<'a>> {
    let service = &facts.service;
    let goals =
        facts.others().filter(|region| service.file.beside.is_none() && service.obstacle(region).is_none());
    let is_planned = facts.condition.serves() == Some(true);
    let is_refused = |region: &str| {
        let objection = service.objection(region).or(service.objection(facts.primary));
        is_planned && (objection.is_some() || service.stranding(region).is_some())
    };
    let own = goals.filter(|region| !is_refused(region)).map(|region| Next::Enter(service.name, region));
    let refuge = facts.refuge().filter(|_| !is_planned).map(|(other, region)| Next::Enter(other, region));
    own.chain(refuge).collect()
}

/// The steps that can lose data.
fn sacrifices<'a>(facts: &Facts<'a>) -> Vec<Next<'a>> {
    let service = &facts.service;
    let discarded = facts.others().filter(|region| facts.may_discard(region));
    let mut all = Vec::from_iter(discarded.map(|region| Next::Discard(service.name, region)));
    if facts.condition.serves() == Some(true) {
        return all;
    }
    for region in facts.later_primaries() {
        all.push(Next::Discard(service.name, region));
        let next = service.remedy(region, facts.obstacle_for_person(region));
        all.extend(matches!(next, Next::AcceptLoss(..)).then_some(next));
    }
    if choose(facts) == Some(Choice::Wait(Why::OldSnapshot)) {
        all.push(Next::AcceptLoss(service.name, facts.primary));
    }
    let obstructed = facts.others().filter(|region| service.obstacle(region).is_some());
    for region in obstructed.chain(facts.has_lost_data().then_some(facts.primary)) {
        let next = service.remedy(region, facts.obstacle_for_person(region));
        let is_sensible = match next {
            Next::AcceptLoss(..) => {
                facts.side(region).position().is_some() && facts.stopped_rival(region).is_none()
            }
            Next::DeclareOff(_, other) => !service.has_keeper(other),
            _ => false,
        };
        if is_sensible && !all.contains(&next) {
            all.push(next);
        }
    }
    all
}

/// Whether Baton does something that can help. A run that has failed twice in a row will hardly help at the third time.
pub(crate) fn is_helping(facts: &Facts<'_>, rulings: &[Ruling<'_>]) -> bool {
    let record = facts.service.record;
    let streak =
        record.ended.back().map(|last| facts.streak(last.task.job, &last.task.side)).unwrap_or_default();
    if matches!(streak[..], [last, before, ..] if last.has_failed() && before.has_failed()) {
        return false;
    }
    !record.tasks.is_empty()
        || record.open_restart().is_some()
            && record.health == Health::Degraded
            && crate::table::hold(facts).is_none()
        || rulings.iter().any(|ruling| match ruling.why {
            Why::Paused
            | Why::StateUnconfirmed
            | Why::AutomationOff
            | Why::PrimaryUnknown
            | Why::OldSnapshot => false,
            Why::MayReturn | Why::PromotionUnsettled => facts.side(facts.primary).failure.is_none(),
            Why::Takeover(Takeover::Obstructed(side, Obstacle::NoAnswer)) => {
                facts.side(side).failure.is_none()
            }
            Why::Takeover(Takeover::Possible(_)) => facts.may_fail_over() && facts.is_failing_over_soon(),
            _ => ruling.row.is_some(),
        })
}
