//! The rows for each side other than the primary: they close it, stop it, or make it a copy.

use baton_engine::managed::{Member, Order, Relation, Role, Task};
use baton_engine::services::Obstacle;
use baton_lease::Ports;
use baton_plan::managed::Job;

use super::{RESTART_GRACE_MS, run};
use crate::entry_points::has_clients;
use crate::facts::{Facts, MINUTE_MS};
use crate::verdict::Verdict::{self, Pass, Wait};
use crate::verdict::Why;

/// A copy gets this time to connect to a primary that serves.
const RECONNECT_MS: u64 = 8000;
/// A copy may need this long for its recovery.
const RECOVERY_MS: u64 = 10 * MINUTE_MS;
/// A copy that stops after each of these starts is rebuilt.
const MAX_STARTS: usize = 3;

pub(super) fn close_primary<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    let may_write = facts.is(region, Role::Primary) || facts.side(region).relation == Relation::Diverged;
    if may_write && facts.has_data() && facts.service.is_open(region) {
        Verdict::act(Order::Close(region.into()), Why::SecondPrimary)
    } else {
        Pass
    }
}

/// Without data, the old side serves until the new one does, and no entry point sends it clients.
pub(super) fn stop_primary<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    // A slow stop would keep this side from taking over.
    let is_in_the_way = |(id, task): &(&String, &Task)| {
        task.job == Job::Stop && task.side == region && !task.is_for_restart && facts.state.goes_on(id)
    };
    if !facts.has_data()
        && facts.condition.serves() == Some(false)
        && let Some((id, _)) = facts.service.record.tasks.iter().find(is_in_the_way)
    {
        return Verdict::act(Order::Cancel(id.clone()), Why::Obsolete(id));
    }
    let side = facts.side(region);
    let was_primary = side.status.as_ref().is_some_and(|last| last.role == Role::Primary);
    let hangs = was_primary && side.failure.is_some() && side.is_current();
    let is_surplus = facts.has_data()
        || !facts.service.file.has_running_spares
            && facts.is_sound()
            && !facts.service.is_alias(region)
            && !has_clients(facts, region);
    let runs = facts.is(region, Role::Primary) || !facts.has_data() && facts.is(region, Role::Starting);
    if is_surplus && (runs || hangs) { run(facts, Job::Stop, region, Why::SecondPrimary) } else { Pass }
}

/// Until the permit has ended, each new leader must assume a further renewal, and so a larger loss of a fallback.
/// A witness cannot start before, and waiting could not end the new permit that its start needs.
pub(super) fn close_lost_primary<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    let is_awaited = facts.ports(facts.primary) == Ports::RunOut
        && (facts.service.needs_fallback(region) && facts.may_fail_over()
            || is_stopped_copy(facts, region) && is_witness(facts, region));
    if is_awaited { Verdict::act(Order::Close(facts.primary.into()), Why::LostPrimary) } else { Pass }
}

fn is_stopped_copy(facts: &Facts<'_>, region: &str) -> bool {
    let record = facts.service.record;
    let was_copy = match facts.side(region).relation {
        Relation::Copy => true,
        Relation::Stale => record.has_lineage(region) && !record.is_promoting(),
        _ => false,
    };
    was_copy && facts.is(region, Role::Stopped)
}

fn is_witness(facts: &Facts<'_>, region: &str) -> bool {
    facts.holds_permit(facts.primary) && facts.service.is_witness(region)
}

pub(super) fn prepare_fallback<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    if !facts.service.needs_fallback(region) {
        return Pass;
    }
    match cancel_obsolete(facts, region) {
        Some(verdict) => verdict,
        None if facts.is(region, Role::Stopped) => run(facts, Job::Start, region, Why::Fallback),
        None => Pass,
    }
}

/// It starts a spare that should run, too. It does not wait for a primary, because the copy may have to take over.
pub(super) fn start_copy<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    let is_stopped_spare = facts.service.file.has_running_spares && facts.is(region, Role::Stopped);
    if !is_stopped_copy(facts, region) && !is_stopped_spare {
        return Pass;
    }
    let is_broken = facts.side(region).position().is_none()
        || facts.has_just_failed(Job::Start, region)
        || facts.streak(Job::Start, region).len() >= MAX_STARTS;
    if is_broken && facts.has_data() && facts.is_sound() {
        Pass
    } else if is_witness(facts, region) {
        Wait(Why::Witness)
    } else if facts.age_ms(region) < RESTART_GRACE_MS {
        Wait(Why::Stopped)
    } else {
        run(facts, Job::Start, region, Why::Stopped)
    }
}

pub(super) fn follow<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    let service = &facts.service;
    // A run that hangs must not hide a side from the comparison with a primary that has lost data, or cannot start.
    if !facts.is_sound() && !facts.has_lost_data() && !facts.has_just_failed(Job::Start, facts.primary) {
        return Pass;
    }
    if let Some(verdict) = cancel_obsolete(facts, region) {
        return verdict;
    }
    let is_needed = facts.has_data() && !service.follows(region) && has_had_time_to_connect(facts, region);
    if is_needed && facts.is_sound() && may_change(facts, region) {
        run(facts, Job::Follow, region, Why::NotFollowing)
    } else if service.needs_start(region) && facts.is_sound() && facts.is_due(Job::Start, region) {
        run(facts, Job::Start, region, Why::NotFollowing)
    } else {
        Pass
    }
}

/// Cancels a run that may hang on this side, or the `follow` of a run that has given it up.
fn cancel_obsolete<'a>(facts: &Facts<'a>, region: &str) -> Option<Verdict<'a>> {
    let cancel = |id: &'a str| Verdict::act(Order::Cancel(id.into()), Why::Obsolete(id));
    let mut tasks = facts.service.record.tasks.iter();
    if let Some((id, _)) = tasks.find(|(_, task)| task.side == region && is_obsolete(facts, task)) {
        return Some(if facts.state.goes_on(id) { cancel(id) } else { Pass });
    }
    let (run, _) = facts.state.abandoned_follow(&facts.service, region)?;
    may_hang(facts, region, run.started.stamp.time_ms).then(|| cancel(&run.id))
}

/// These may hang: the start of a former primary or of a damaged copy, and a copy whose source has gone away.
fn is_obsolete(facts: &Facts<'_>, task: &Task) -> bool {
    let side = facts.side(&task.side);
    match task.job {
        Job::Start if side.is_stuck() => true,
        Job::Start if task.from == task.side => facts.is_sound(),
        Job::Start => side.progress.is_none() && facts.now_ms >= task.began_ms + RECOVERY_MS,
        Job::Follow => may_hang(facts, &task.side, task.began_ms),
        _ => false,
    }
}

/// Whether a `follow` that began at this time stands still, or has lost its source since.
fn may_hang(facts: &Facts<'_>, region: &str, began_ms: u64) -> bool {
    facts.side(region).is_stuck()
        || began_ms < facts.side(facts.primary).restarted_ms
        || facts.service.needs_fallback(region)
}

/// Only time in which the primary was seen to serve counts. It may have died together with the copy's connection.
fn has_had_time_to_connect(facts: &Facts<'_>, region: &str) -> bool {
    let (side, primary) = (facts.side(region), facts.side(facts.primary));
    let may_connect =
        facts.service.record.has_lineage(region) && matches!(side.relation, Relation::Copy | Relation::Stale);
    let is_recovering = |member: &Member| member.role == Ok(Role::Starting);
    let leaderless =
        facts.service.record.cluster(region).filter(|own| !own.members.iter().any(is_recovering));
    let patience_ms = match facts.service.role(region) {
        None => return false,
        Some(Role::Starting) => leaderless.map_or(RECOVERY_MS, |cluster| cluster.healing_ms.min(RECOVERY_MS)),
        Some(Role::Standby) if may_connect => RECONNECT_MS + facts.service.healing_ms(region).unwrap_or(0),
        Some(_) => 0,
    };
    primary.asked_ms >= side.since_ms.max(primary.since_ms) + patience_ms
}

fn may_change(facts: &Facts<'_>, region: &str) -> bool {
    let (service, record) = (&facts.service, facts.service.record);
    // Whatever keeps clients from the primary can keep the copy from it too, and that copy may have to take over.
    let may_be_rescued =
        |obstacle| matches!(obstacle, Obstacle::Loss(Some(_))) && service.loss_after_rescue_ms().is_some();
    let is_successor = facts.fails_clients() && service.obstacle(region).is_none_or(may_be_rescued);
    // Of the copies that could take over, one at a time is changed.
    let is_copy = |region: &str| record.sides.get(region).is_some_and(|side| side.relation == Relation::Copy);
    let is_queued =
        is_copy(region) && record.tasks.values().any(|task| task.job == Job::Follow && is_copy(&task.side));
    service.has_keeper(region) && !facts.side(region).has_own_commits() && !is_successor && !is_queued
}

pub(super) fn open_copy<'a>(facts: &Facts<'a>, region: &str) -> Verdict<'a> {
    let is_needed = facts.service.follows(region)
        && !facts.service.is_open(region)
        && !facts.is_busy(region, Job::Follow);
    let is_settled = facts.holds_permit(facts.primary) && facts.moving().is_none();
    if is_needed && is_settled { Verdict::act(Order::Open(region.into()), Why::Closed) } else { Pass }
}
