//! The rows for the service as a whole: they find a primary, bring it back, or replace it.

use std::collections::BTreeSet;

use baton_engine::managed::{Clearance, Commits, EntryPoint, Order, Role, Succession};
use baton_plan::managed::Job;

use super::{RESTART_GRACE_MS, run};
use crate::candidates::Takeover;
use crate::facts::Facts;
use crate::succession::{Choice, choose};
use crate::verdict::Verdict::{self, Pass, Wait};
use crate::verdict::Why;

/// Commits stop waiting for a copy that has been away for this long, if another one follows.
const AWAY_MS: u64 = 3000;

pub(super) fn find_primary<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    if facts.has_primary() {
        return Pass;
    }
    match first_primary(facts) {
        Some(region) => Verdict::act(Order::Adopt(region.into()), Why::PrimaryFound(region)),
        None => Wait(Why::PrimaryUnknown),
    }
}

/// With data, that is the holder of the permit, or else the only primary. Without, any side that runs will do.
fn first_primary<'a>(facts: &Facts<'a>) -> Option<&'a str> {
    let service = &facts.service;
    let primaries = Vec::from_iter(facts.regions().filter(|region| facts.is(region, Role::Primary)));
    let is_known =
        |region: &str| service.role(region).is_some() || !facts.has_data() && !service.has_agent(region);
    let can_start = |region: &&str| service.has_agent(region) && service.may_take_over(region);
    match primaries[..] {
        _ if facts.has_data() && !facts.lacks_permit() => {
            primaries.iter().copied().find(|region| facts.holds_permit(region))
        }
        _ if !facts.regions().all(is_known) => None,
        [only] if facts.is_new() => Some(only),
        _ if facts.has_data() => None,
        [first, ..] => facts.beside().filter(|region| primaries.contains(region)).or(Some(first)),
        [] => facts.beside().or(facts.regions().find(can_start)),
    }
}

/// Carries out the choice while a move is under way.
pub(super) fn continue_move<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some(((run, task), choice)) = facts.state.managed_move(facts.service.name).zip(choose(facts)) else {
        return Pass;
    };
    let primary = facts.primary;
    let clearance = match choice {
        Choice::Promote(side) if side == task.side && task.is_automatic => Clearance::Granted,
        Choice::Promote(side)
            if side == primary && facts.is(side, Role::Primary) && facts.service.has_all_data(side) =>
        {
            return Verdict::Act(vec![Order::Cancel(run.into()), Order::Open(side.into())], Why::PrimaryBack);
        }
        Choice::Promote(side) => return move_to(side),
        Choice::Ask => Clearance::Denied,
        Choice::Wait(_) | Choice::Rescue(_) => Clearance::Pending,
    };
    let is_choosing = matches!(facts.state.succession(facts.service.name), Succession::Choosing { .. });
    if is_choosing && facts.state.steered_move(facts.service.name).is_some() && clearance != task.clearance {
        Verdict::act(Order::Clear(clearance), Why::Moving(run))
    } else {
        Wait(Why::Moving(run))
    }
}

fn move_to(side: &str) -> Verdict<'_> {
    Verdict::act(Order::Run(Job::Move, side.into()), Why::Takeover(Takeover::Possible(side)))
}

/// `status` then shows whether the side was promoted. If it was not, the former primary or another copy takes its place.
pub(super) fn end_promotion<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some((run, task)) = facts.state.managed_move(facts.service.name) else { return Pass };
    let has_other =
        || facts.has_returned(task) || facts.others().any(|region| facts.service.could_step_in(region));
    if facts.is_promotion_stuck() && facts.service.file.is_automatic && has_other() {
        Verdict::act(Order::Cancel(run.into()), Why::Moving(run))
    } else {
        Pass
    }
}

/// Only the log of a server at rest has an end that a rescue can reach.
pub(super) fn stop_fenced_primary<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let (service, primary) = (&facts.service, facts.primary);
    let Some((id, failover)) = facts.failover().filter(|(_, task)| service.needs_stop(task)) else {
        return Pass;
    };
    let side = facts.side(primary);
    let may_stay = failover.may_yield
        && side.failure.is_none()
        && (!side.is_current() || side.asked_ms <= failover.began_ms);
    if may_stay || !matches!(choose(facts), Some(Choice::Rescue(_) | Choice::Wait(_))) {
        return Pass;
    }
    let mut tasks = service.record.tasks.iter();
    match tasks.find(|(id, task)| task.job == Job::Start && task.side == primary && facts.state.goes_on(id)) {
        Some((start, _)) => Verdict::act(Order::Cancel(start.clone()), Why::Moving(id)),
        None => run(facts, Job::Stop, primary, Why::Moving(id)),
    }
}

/// Any other side would show clients older data than they have written. The permit ends, so that a primary that returns stays closed.
pub(super) fn await_person<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    match facts.later_primary().map(Why::LaterPrimary) {
        Some(why) if facts.holds_permit(facts.primary) => {
            Verdict::act(Order::Close(facts.primary.into()), why)
        }
        Some(why) => Wait(why),
        None => Pass,
    }
}

/// Its commits would begin a history that the copy does not share.
pub(super) fn close_damaged_primary<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let is_damaged = facts.is(facts.primary, Role::Primary) && !facts.service.has_all_data(facts.primary);
    if is_damaged && facts.holds_permit(facts.primary) {
        Verdict::act(Order::Close(facts.primary.into()), Why::LostData)
    } else {
        Pass
    }
}

pub(super) fn stay_beside<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let can_move = |goal: &str| facts.service.obstacle(goal).is_none() && facts.is_due(Job::Move, goal);
    match facts.beside() {
        Some(goal) if goal != facts.primary && can_move(goal) => {
            run(facts, Job::Move, goal, Why::ApartFrom(goal))
        }
        _ => Pass,
    }
}

/// Starts the primary, and gives it the permit if it has all data that Baton has seen. In a cluster, `start` also replaces a leader that is fenced.
pub(super) fn restore_primary<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let primary = facts.primary;
    match facts.service.role(primary) {
        _ if !facts.answers(primary) => Pass,
        Some(Role::Primary) if facts.should_primary_stay() && !facts.holds_permit(primary) => {
            Verdict::act(Order::Open(primary.into()), Why::Closed)
        }
        Some(Role::Primary)
            if facts.service.needs_start(primary)
                && facts.canary.outage().is_some()
                && !facts.is_overdue() =>
        {
            run(facts, Job::Start, primary, Why::MayReturn)
        }
        Some(Role::Stopped) if facts.is_restart_budget_spent() && facts.successor().is_some() => Pass,
        Some(Role::Stopped) if facts.age_ms(primary) < RESTART_GRACE_MS => Wait(Why::Stopped),
        Some(Role::Stopped) => run(facts, Job::Start, primary, Why::Stopped),
        _ => Pass,
    }
}

/// Carries out the choice while no move is under way.
pub(super) fn begin_move<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    match choose(facts).filter(|_| facts.moving().is_none()) {
        Some(Choice::Promote(side)) if side == facts.primary && facts.service.has_all_data(side) => {
            run(facts, Job::Move, side, Why::Standby)
        }
        Some(Choice::Promote(side)) if facts.is_due(Job::Move, side) => move_to(side),
        Some(Choice::Wait(why)) => Wait(why),
        _ => Pass,
    }
}

/// The engine first records that the copy is no successor any more.
pub(super) fn commit_alone<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    if facts.is_sound() && facts.commits() == Some(Commits::Blocked) {
        synchronize(facts, BTreeSet::new(), Why::CommitsBlocked)
    } else {
        Pass
    }
}

fn synchronize<'a>(facts: &Facts<'_>, copies: BTreeSet<String>, why: Why<'a>) -> Verdict<'a> {
    if facts.is_due(Job::Synchronize, facts.primary) {
        Verdict::act(Order::Await(copies), why)
    } else {
        Wait(why)
    }
}

pub(super) fn route<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    // Only a look before the change shows for how long clients remember the earlier target.
    let is_seen = facts.service.file.locate.is_none()
        || facts.service.record.entry_points.contains_key(&EntryPoint::Route);
    let is_needed = facts.is_sound() && !facts.is_routed() && is_seen;
    // A run for an earlier primary would lead clients back there, or hang until its side needs the next one.
    let obsolete =
        facts.service.record.tasks.iter().filter(|(id, task)| {
            task.job == Job::Route && task.side != facts.primary && facts.state.goes_on(id)
        });
    let mut orders = Vec::from_iter(obsolete.map(|(id, _)| Order::Cancel(id.clone())));
    if is_needed && facts.is_due(Job::Route, facts.primary) {
        orders.push(Order::Run(Job::Route, facts.primary.into()));
    }
    if orders.is_empty() { Pass } else { Verdict::Act(orders, Why::Unrouted) }
}

/// Commits wait for the copies that follow. One that is gone would keep a failover from proving that it loses nothing.
/// They stop waiting for a copy before a restart takes it away.
pub(super) fn commit_together<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some(commits) = facts.commits().filter(|_| facts.is_sound()) else { return Pass };
    let copies =
        BTreeSet::from_iter(facts.others().filter(|region| can_confirm(facts, region)).map(str::to_owned));
    let is_needed = commits == Commits::Alone || facts.awaited().is_some_and(|awaited| *awaited != copies);
    let must_release = facts.service.file.may_commit_alone()
        && facts
            .others()
            .any(|region| facts.awaits(region) && facts.state.is_leaving(&facts.service, region));
    if is_needed && !copies.is_empty() || must_release {
        synchronize(facts, copies, Why::CopiesChanged)
    } else {
        Pass
    }
}

fn can_confirm(facts: &Facts<'_>, region: &str) -> bool {
    let (service, side, primary) = (&facts.service, facts.side(region), facts.side(facts.primary));
    if !service.may_take_over(region) || facts.state.is_leaving(service, region) {
        return false;
    }
    if facts.awaited().is_some_and(|awaited| awaited.contains(region)) {
        // The copy may have lost its connection only because the primary has died.
        let since_ms = if service.role(region).is_some() {
            side.since_ms
        } else {
            side.answered_ms.max(side.changed_ms)
        };
        return service.follows(region) || primary.asked_ms < since_ms + AWAY_MS;
    }
    let has_caught_up = service.loss_ms(region).is_some_and(|ms| ms <= 2 * service.file.interval_ms);
    service.follows(region) && side.asked_ms > primary.changed_ms && has_caught_up
}
