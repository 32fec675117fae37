//! The rows for the service as a whole: they find a writer, bring it back, or replace it.

use std::collections::BTreeSet;

use baton_engine::managed::{Commits, Order, Relation, Rescuable, Role};
use baton_lease::Ports;
use baton_plan::managed::Job;

use super::{RESTART_GRACE_MS, run};
use crate::facts::Facts;
use crate::takeover::Takeover;
use crate::verdict::Verdict::{self, Pass, Wait};
use crate::verdict::Why;

/// After a boot, an agent may join this much later than its keeper.
const BOOT_GRACE_MS: u64 = 3000;
/// Commits stop waiting for a copy that has been away for this long, if another one follows.
const AWAY_MS: u64 = 3000;

pub(super) fn find_writer<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    if facts.has_writer() {
        return Pass;
    }
    match first_writer(facts) {
        Some(region) => Verdict::act(Order::Adopt(region.into()), Why::WriterFound(region)),
        None => Wait(Why::WriterUnknown),
    }
}

/// With data, that is the holder of the permit, or else the only primary. Without, any side that runs will do.
fn first_writer<'a>(facts: &Facts<'a>) -> Option<&'a str> {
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
        [first, ..] => Some(first),
        [] => facts.beside().or(facts.regions().find(can_start)),
    }
}

/// More data wins. The run waits a moment for this row.
pub(super) fn keep_writer<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some((run, task)) = facts.failover() else { return Pass };
    // Baton would leave a standby again that has had its chance.
    let would_stay = facts.is(facts.writer, Role::Primary) || !facts.has_had_its_chance();
    if facts.service.is_writer_back(task) && would_stay && !facts.keeps_crashing() {
        Verdict::act(Order::Cancel(run.into()), Why::WriterBack)
    } else {
        Pass
    }
}

/// Positions are final only after the fence. The run waits a moment for this row.
pub(super) fn change_successor<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some((_, task)) = facts.failover() else { return Pass };
    let is_fenced = matches!(facts.ports(facts.writer), Ports::Closed | Ports::RunOut);
    let is_measured = facts.service.role(&task.side).is_some() && !facts.holds_permit(&task.side);
    match facts.takeover() {
        _ if !is_fenced || !is_measured => Pass,
        Takeover::Possible(better) if better != task.side => move_to(facts, better),
        _ => Pass,
    }
}

/// `status` then shows whether the side was promoted. If it was not, the row `fail over` prefers the other copy.
pub(super) fn end_promotion<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some((run, _)) = facts.state.managed_move(facts.service.name) else { return Pass };
    let has_other = || facts.others().any(|region| facts.service.could_step_in(region));
    if facts.is_promotion_stuck() && facts.service.file.is_automatic && has_other() {
        Verdict::act(Order::Cancel(run.into()), Why::Moving(run))
    } else {
        Pass
    }
}

/// Only the log of a server at rest has an end that a rescue can reach.
pub(super) fn stop_writer<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let (service, writer) = (&facts.service, facts.writer);
    let Some((id, failover)) = facts.failover().filter(|(_, task)| service.needs_stop(task)) else {
        return Pass;
    };
    let side = facts.side(writer);
    // Its next answer may show that it can stay the writer.
    if failover.may_yield
        && side.failure.is_none()
        && (!side.is_current() || side.asked_ms <= failover.began_ms)
    {
        return Pass;
    }
    let mut tasks = service.record.tasks.iter();
    match tasks.find(|(id, task)| task.job == Job::Start && task.side == writer && facts.state.goes_on(id)) {
        Some((start, _)) => Verdict::act(Order::Cancel(start.clone()), Why::Moving(id)),
        None => run(facts, Job::Stop, writer, Why::Moving(id)),
    }
}

/// A writer that has just died still counts as heard, and only a person could take the permit back from it.
fn move_to<'a>(facts: &Facts<'a>, side: &'a str) -> Verdict<'a> {
    let is_newer = |other: &str| facts.side(other).asked_ms > facts.side(side).answered_ms;
    if side == facts.writer && facts.others().any(is_newer) {
        return Wait(Why::MayReturn);
    }
    Verdict::act(Order::Run(Job::Move, side.into()), Why::Takeover(Takeover::Possible(side)))
}

/// Only a planned move depends on the old writer, so only that one can be stuck there.
pub(super) fn await_move<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some((run, task)) = facts.state.managed_move(facts.service.name) else { return Pass };
    let is_lost = facts.ports(facts.writer) == Ports::RunOut;
    let hangs = || facts.is_overdue() && facts.side(facts.writer).is_changing();
    let is_stuck = !task.is_automatic && task.from == facts.writer && (is_lost || hangs());
    if is_stuck && let Some(side) = due_successor(facts) {
        move_to(facts, side)
    } else {
        Wait(Why::Moving(run))
    }
}

/// Its commits would begin a history that the copy does not share.
pub(super) fn close_damaged_writer<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let is_damaged = facts.is(facts.writer, Role::Primary) && !facts.service.is_whole(facts.writer);
    if is_damaged && facts.holds_permit(facts.writer) {
        Verdict::act(Order::Close(facts.writer.into()), Why::LostData)
    } else {
        Pass
    }
}

pub(super) fn stay_beside<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let can_move = |goal: &str| facts.service.obstacle(goal).is_none() && facts.is_due(Job::Move, goal);
    match facts.beside() {
        Some(goal) if goal != facts.writer && can_move(goal) => {
            run(facts, Job::Move, goal, Why::ApartFrom(goal))
        }
        _ => Pass,
    }
}

/// Starts the writer, promotes it if it comes up as a standby, and gives it the permit. It has all data that Baton has seen.
pub(super) fn restore_writer<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let (service, writer) = (&facts.service, facts.writer);
    let may_open = service.is_whole(writer) && service.can_open(writer);
    match service.role(writer) {
        _ if !facts.answers(writer) => Pass,
        Some(Role::Primary) if may_open && !facts.holds_permit(writer) => {
            Verdict::act(Order::Open(writer.into()), Why::Closed)
        }
        Some(Role::Primary | Role::Starting) | None => Pass,
        _ if facts.has_had_its_chance() && due_successor(facts).is_some() => Pass,
        Some(Role::Stopped) if facts.age_ms(writer) < RESTART_GRACE_MS => Wait(Why::Stopped),
        Some(Role::Stopped) => run(facts, Job::Start, writer, Why::Stopped),
        Some(Role::Standby) if may_open => promote_again(facts),
        Some(Role::Standby) => Pass,
    }
}

/// A copy may have more than the writer's snapshot, and would lose that. Baton does without its answer only within the objective.
fn promote_again<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let (service, writer, own) = (&facts.service, facts.writer, facts.side(facts.writer));
    let may_have_more = |region: &str| {
        let side = facts.side(region);
        let has_no_more = match service.role(region).filter(|_| side.asked_ms >= own.since_ms) {
            None | Some(Role::Starting) => false,
            Some(_) => side.position() <= own.position(),
        };
        // A `follow` replaces the copy's data, and may wait for this promotion.
        side.relation == Relation::Copy && !side.is_hidden() && !has_no_more
    };
    let is_doubtful = service.restored_writes(writer) == Rescuable::None && facts.others().any(may_have_more);
    if is_doubtful && facts.age_ms(writer) < BOOT_GRACE_MS {
        Wait(Why::Standby)
    } else if is_doubtful && service.promotion_loss_ms(writer) > service.file.rpo_ms {
        Pass
    } else {
        run(facts, Job::Move, writer, Why::Standby)
    }
}

/// The writer's host answers, and its server is starting, or `status` is about to tell.
pub(super) fn await_writer<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let (service, writer) = (&facts.service, facts.writer);
    if !facts.condition.needs_successor() || facts.ports(writer) == Ports::RunOut {
        return Pass;
    }
    // A writer that is closed for good needs a keeper that is gone, or a person.
    let is_stuck = facts.is_running(writer) && !facts.holds_permit(writer) && !service.record.is_promoting();
    let may_return = facts.answers(writer) && !is_stuck && !facts.has_had_its_chance();
    // A writer that has just come back may still have all data, however long it was away.
    let has_booted = service.has_keeper(writer) && facts.now_ms < facts.ports_since_ms() + BOOT_GRACE_MS;
    let is_back = has_booted && service.role(writer).is_none() && facts.side(writer).failure.is_none();
    if may_return || is_back { Wait(Why::MayReturn) } else { Pass }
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
    if facts.is_due(Job::Synchronize, facts.writer) {
        Verdict::act(Order::Await(copies), why)
    } else {
        Wait(why)
    }
}

/// The run checks the loss again after the fence.
pub(super) fn fail_over<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    due_successor(facts).map_or(Pass, |side| move_to(facts, side))
}

/// The side to which Baton may move now without a person.
fn due_successor<'a>(facts: &Facts<'a>) -> Option<&'a str> {
    if !facts.condition.needs_successor() || !facts.may_fail_over() {
        return None;
    }
    match facts.takeover() {
        Takeover::Possible(side) if facts.is_due(Job::Move, side) || facts.moving().is_some() => Some(side),
        _ => None,
    }
}

pub(super) fn route<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let is_needed = facts.is_sound() && !facts.is_routed();
    if is_needed && facts.is_due(Job::Route, facts.writer) {
        run(facts, Job::Route, facts.writer, Why::Unrouted)
    } else {
        Pass
    }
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
    let (service, side, writer) = (&facts.service, facts.side(region), facts.side(facts.writer));
    if !service.may_take_over(region) || facts.state.is_leaving(service, region) {
        return false;
    }
    if facts.awaited().is_some_and(|awaited| awaited.contains(region)) {
        // The copy may have lost its connection only because the writer has died.
        let since_ms = if service.role(region).is_some() {
            side.since_ms
        } else {
            side.answered_ms.max(side.changed_ms)
        };
        return service.follows(region) || writer.asked_ms < since_ms + AWAY_MS;
    }
    let has_caught_up = service.loss_ms(region).is_some_and(|ms| ms <= 2 * service.file.interval_ms);
    service.follows(region) && side.asked_ms > writer.changed_ms && has_caught_up
}
