//! What Baton does next for an active-active service. The first row that applies to a side decides.

use baton_engine::managed::{FULL_SHARE, Order, Overload, Role};
use baton_plan::managed::Job;

use super::side::{Side, sides};
use crate::facts::Facts;
use crate::table::{Row, Rule};
use crate::verdict::{Verdict, Why};

/// The shares of a side that returns. Each but the last is watched for this long.
const STAGES: [u8; 3] = [10, 50, FULL_SHARE];
const STAGE_MS: u64 = 20_000;

/// The table for active-active services.
pub const TRAFFIC_ROWS: [Row; 7] = [
    Row { name: "judge the sides", rule: Rule::Service(judge) },
    Row { name: "judge an overload", rule: Rule::Service(judge_overload) },
    Row { name: "return a side at once", rule: Rule::Service(rescue) },
    Row { name: "drain a sick side", rule: Rule::Service(drain) },
    Row { name: "return a side in stages", rule: Rule::Service(advance) },
    Row { name: "correct a balancer", rule: Rule::Service(correct) },
    Row { name: "continue a restart", rule: Rule::Service(crate::restart::row) },
];

/// Gives a share to the first side that needs one.
fn first<'a>(facts: &Facts<'_>, why: Why<'a>, share: impl Fn(Side<'_>) -> Option<u8>) -> Verdict<'a> {
    let mut needed = sides(facts).filter_map(|side| Some((side.region, share(side)?)));
    match needed.find(|(region, _)| facts.service.runner(region).is_some()) {
        Some((region, percent)) => Verdict::act(Order::Share(region.into(), percent), why),
        None => Verdict::Pass,
    }
}

fn judge<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let changed = sides(facts).filter(|side| side.symptom().is_some() != side.share.is_sick);
    let orders = Vec::from_iter(
        changed.map(|side| Order::Judge(side.region.into(), side.symptom().map(|why| why.to_string()))),
    );
    if orders.is_empty() { Verdict::Pass } else { Verdict::Act(orders, Why::SymptomsChanged) }
}

/// A real overload ends when the drained side is back.
fn judge_overload<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let order = sides(facts).find_map(|side| {
        let (is_real, then) = (side.has_relieved_others()?, side.share.overload?);
        Some(Order::Remember(side.region.into(), is_real.then_some(Overload { is_suspected: false, ..then })))
    });
    order.map_or(Verdict::Pass, |order| Verdict::act(order, Why::SymptomsChanged))
}

/// No side with a full share serves, so clients cannot wait for a probation. If all those are down, a sick side is better than none.
fn rescue<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let is_needed = sides(facts).all(|side| {
        !side.is_full() || side.is_sick() || side.role == Some(Role::Stopped) || side.is_manual()
    });
    let is_down = sides(facts).all(|side| !side.is_full() || side.is_down());
    let spare = sides(facts).filter(|side| side.is_spare() && facts.service.runner(side.region).is_some());
    let best = spare.filter(|side| is_down || side.is_healthy()).min_by_key(|side| side.share.is_sick);
    let Some(side) = best.filter(|_| is_needed) else { return Verdict::Pass };
    let suspicion = side.suspect_overload().map(|then| Order::Remember(side.region.into(), Some(then)));
    let orders = [Order::Share(side.region.into(), FULL_SHARE)].into_iter().chain(suspicion);
    Verdict::Act(orders.collect(), Why::NoSideServes)
}

fn drain<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let is_needed = |side: Side<'_>| {
        side.share.is_in() == Some(true) && side.is_sick() && side.has_relief() && side.overload().is_none()
    };
    first(facts, Why::Sick, |side| (facts.service.file.is_automatic && is_needed(side)).then_some(0))
}

/// A stage counts from the first answer after its run. Errors that are too few for a drain still hold it.
fn advance<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    first(facts, Why::StagePassed, |side| {
        let (percent, record) = (side.share.percent.filter(|_| side.may_return())?, facts.side(side.region));
        let has_waited = match percent {
            0 => side.judged_for_ms() >= side.probation_ms(),
            _ => side.judged_for_ms() >= STAGE_MS && record.answered_ms >= record.since_ms + STAGE_MS,
        };
        let is_settled = record.is_current()
            && !side.exceeds_limit()
            && side.slowness_ms(usize::MAX).is_none()
            && !side.is_withheld()
            && !facts.is_busy(side.region, Job::Admit);
        STAGES.into_iter().find(|stage| *stage > percent).filter(|_| has_waited && is_settled)
    })
}

/// A balancer was unreachable or was reloaded, or a command has failed.
fn correct<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    first(facts, Why::Drifted, |side| {
        let percent = side.share.percent.filter(|_| side.has_drifted())?;
        let is_allowed = match percent {
            0 => {
                facts.is_due(Job::Drain, side.region)
                    && facts.service.keeps_traffic(|other| other == side.region)
            }
            _ => facts.is_due(Job::Admit, side.region) && !side.is_manual(),
        };
        is_allowed.then_some(percent)
    })
}
