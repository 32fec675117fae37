//! What Baton does next. For the service, the first row that applies decides. For each other side, so does the first of its rows.
//!
//! A row returns `None` if it does not apply, and no orders if it waits.

use std::collections::BTreeSet;

use baton_engine::managed::{Commits, Order, Role, Standing, Task};
use baton_lease::{Health as Ports, Progress};
use baton_plan::managed::Job;

use crate::facts::{Facts, MINUTE_MS};

/// A person or a unit that restarts a server gets this time, and so does a host that shuts down.
const RESTART_GRACE_MS: u64 = 500;
/// After a boot, an agent may join this much later than its keeper.
const BOOT_GRACE_MS: u64 = 3000;
/// A copy gets this time to connect to a writer that serves.
const RECONNECT_MS: u64 = 8000;
/// Commits stop waiting for a copy that has been away for this long, if another one follows.
const AWAY_MS: u64 = 3000;
/// A copy may need this long for its recovery.
const RECOVERY_MS: u64 = 10 * MINUTE_MS;

pub(crate) type Orders = Option<Vec<Order>>;

/// One row of the table.
#[derive(Clone, Copy)]
pub struct Row {
    /// What it does.
    pub name: &'static str,
    pub(crate) rule: Rule,
}

#[derive(Clone, Copy)]
pub(crate) enum Rule {
    Service(fn(&Facts<'_>) -> Orders),
    Side(fn(&Facts<'_>, &str) -> Orders),
}

/// The table.
pub const ROWS: [Row; 16] = [
    Row { name: "find the first writer", rule: Rule::Service(find_writer) },
    Row { name: "choose a better successor", rule: Rule::Service(change_successor) },
    Row { name: "wait for a move", rule: Rule::Service(await_move) },
    Row { name: "close a writer that has lost data", rule: Rule::Service(close_damaged_writer) },
    Row { name: "stay beside another service", rule: Rule::Service(stay_beside) },
    Row { name: "bring the writer back", rule: Rule::Service(restore_writer) },
    Row { name: "wait for a writer that starts", rule: Rule::Service(await_writer) },
    Row { name: "commit alone", rule: Rule::Service(commit_alone) },
    Row { name: "fail over", rule: Rule::Service(fail_over) },
    Row { name: "route clients", rule: Rule::Service(route) },
    Row { name: "commit together", rule: Rule::Service(commit_together) },
    Row { name: "close a second primary", rule: Rule::Side(close_primary) },
    Row { name: "stop a second primary", rule: Rule::Side(stop_primary) },
    Row { name: "start a copy", rule: Rule::Side(start_copy) },
    Row { name: "let a side follow", rule: Rule::Side(follow) },
    Row { name: "open a copy", rule: Rule::Side(open_copy) },
];

pub(crate) fn orders(rows: &[Row], facts: &Facts<'_>) -> Vec<Order> {
    // The state may be an old copy, or the service is almost gone.
    if facts.state.reconciliation.unconfirmed.is_some() || facts.service.is_being_deleted() {
        return Vec::new();
    }
    let of_service =
        rows.iter().find_map(|row| if let Rule::Service(rule) = row.rule { rule(facts) } else { None });
    let mut orders = of_service.unwrap_or_default();
    let is_taken = |region: &str| {
        facts.moving().is_some_and(|task| task.side == region)
            || orders.contains(&Order::Run(Job::Move, region.into()))
    };
    let sides = Vec::from_iter(
        facts
            .others()
            .filter(|region| !facts.writer.is_empty() && !facts.lacks_permit() && !is_taken(region)),
    );
    for region in sides {
        let own = rows
            .iter()
            .find_map(|row| if let Rule::Side(rule) = row.rule { rule(facts, region) } else { None });
        orders.extend(own.into_iter().flatten());
    }
    // A pause leaves only the closing of a second primary. `automation off` leaves all but runs.
    orders.retain(|order| match order {
        Order::Close(region) if region != facts.writer => true,
        _ if order.starts_run() && facts.state.automations.off().is_some() => false,
        _ => facts.service.record.pause.is_none(),
    });
    orders
}

fn when(condition: bool, order: Order) -> Orders {
    condition.then(|| vec![order])
}

/// Starts a run, or waits until it is due.
fn run(facts: &Facts<'_>, job: Job, region: &str) -> Orders {
    Some(Vec::from_iter(facts.is_due(job, region).then(|| Order::Run(job, region.into()))))
}

/// With data, the first writer is the holder of the permit, or else the only primary. Without, any side that runs will do.
fn find_writer(facts: &Facts<'_>) -> Orders {
    if !facts.writer.is_empty() {
        return None;
    }
    let service = &facts.service;
    let primaries = Vec::from_iter(facts.regions().filter(|region| facts.is(region, Role::Primary)));
    let is_known =
        |region: &str| service.role(region).is_some() || !facts.has_data() && !service.has_agent(region);
    let found =
        match &primaries[..] {
            _ if facts.has_data() && !facts.lacks_permit() => {
                primaries.iter().copied().find(|region| facts.holds_permit(region))
            }
            _ if !facts.regions().all(is_known) => None,
            [only] if facts.is_new() => Some(*only),
            _ if facts.has_data() => None,
            _ => primaries.first().copied().or(facts.beside()).or(facts
                .regions()
                .find(|region| service.has_agent(region) && service.may_take_over(region))),
        };
    Some(Vec::from_iter(found.map(|region| Order::Adopt(region.into()))))
}

/// Positions are final only after the fence. The run waits a moment for this row.
fn change_successor(facts: &Facts<'_>) -> Orders {
    let task = facts
        .moving()
        .filter(|task| task.is_automatic && task.from == facts.writer && task.side != task.from)?;
    let is_fenced = matches!(facts.ports(facts.writer), Ports::Closed | Ports::RunOut);
    let is_measured = facts.service.role(&task.side).is_some() && !facts.holds_permit(&task.side);
    let better = facts.successor().filter(|side| *side != task.side && *side != facts.writer)?;
    when(is_fenced && is_measured, Order::Run(Job::Move, better.into()))
}

/// Only a planned move depends on the old writer, so only that one can be stuck there.
fn await_move(facts: &Facts<'_>) -> Orders {
    let task = facts.moving()?;
    let is_stuck = !task.is_automatic
        && task.from == facts.writer
        && (facts.ports(facts.writer) == Ports::RunOut
            || facts.is_overdue() && facts.side(facts.writer).is_changing());
    Some(is_stuck.then(|| fail_over(facts)).flatten().unwrap_or_default())
}

/// Its commits would begin a history that the copy does not share.
fn close_damaged_writer(facts: &Facts<'_>) -> Orders {
    let is_damaged = facts.is(facts.writer, Role::Primary) && !facts.service.is_whole(facts.writer);
    when(is_damaged && facts.holds_permit(facts.writer), Order::Close(facts.writer.into()))
}

fn stay_beside(facts: &Facts<'_>) -> Orders {
    let goal =
        facts.beside().filter(|goal| *goal != facts.writer && facts.service.obstacle(goal).is_none())?;
    when(facts.is_due(Job::Move, goal), Order::Run(Job::Move, goal.into()))
}

/// Starts the writer, promotes it if it comes up as a standby, and gives it the permit. It has all data, so this loses nothing.
fn restore_writer(facts: &Facts<'_>) -> Orders {
    let (service, writer) = (&facts.service, facts.writer);
    let can_open = service
        .lease_of(writer)
        .is_some_and(|(lease, side)| !matches!(lease.handover(side), Progress::Blocked(_)));
    if !facts.answers(writer)
        || facts.has_had_its_chance() && fail_over(facts).is_some() && !facts.is(writer, Role::Primary)
    {
        return None;
    }
    match service.role(writer)? {
        Role::Stopped if facts.age_ms(writer) < RESTART_GRACE_MS => Some(Vec::new()),
        Role::Stopped => run(facts, Job::Start, writer),
        Role::Standby if service.is_whole(writer) && can_open => run(facts, Job::Move, writer),
        Role::Primary if service.is_whole(writer) && can_open => {
            when(!facts.holds_permit(writer), Order::Open(writer.into()))
        }
        _ => None,
    }
}

/// The writer's host answers, and its server is starting, or `status` is about to tell.
fn await_writer(facts: &Facts<'_>) -> Orders {
    let (service, writer) = (&facts.service, facts.writer);
    // A writer that is closed for good needs a keeper that is gone, or a person.
    let is_stuck = facts.is_running(writer) && !facts.holds_permit(writer) && !service.record.is_promoting();
    let may_return = facts.answers(writer) && !is_stuck && !facts.has_had_its_chance();
    // A writer that has just come back may still have all data, however long it was away.
    let is_back = service.has_keeper(writer)
        && service.role(writer).is_none()
        && facts.side(writer).failure.is_none()
        && facts.now_ms < facts.ports_since_ms() + BOOT_GRACE_MS;
    (facts.is_down() && facts.ports(writer) != Ports::RunOut && (may_return || is_back)).then(Vec::new)
}

/// The engine first records that the copy is no successor any more.
fn commit_alone(facts: &Facts<'_>) -> Orders {
    if facts.is_sound() && facts.commits() == Some(Commits::Blocked) {
        synchronize(facts, BTreeSet::new())
    } else {
        None
    }
}

fn synchronize(facts: &Facts<'_>, copies: BTreeSet<String>) -> Orders {
    Some(Vec::from_iter(facts.is_due(Job::Synchronize, facts.writer).then_some(Order::Await(copies))))
}

/// The run checks the loss again after the fence.
fn fail_over(facts: &Facts<'_>) -> Orders {
    let is_plainly_down = facts.is(facts.writer, Role::Stopped)
        || facts.is(facts.writer, Role::Standby)
        || if facts.has_data() { !facts.holds_permit(facts.writer) } else { !facts.answers(facts.writer) }
        || facts.ports(facts.writer) == Ports::RunOut;
    let may_move = facts.service.file.is_automatic
        && facts.missing_need().is_none()
        && (is_plainly_down || !facts.is_flapping());
    let successor = facts.successor().filter(|_| facts.is_down() && may_move)?;
    let is_due = facts.is_due(Job::Move, successor) || facts.moving().is_some();
    when(is_due, Order::Run(Job::Move, successor.into()))
}

fn route(facts: &Facts<'_>) -> Orders {
    let is_needed = facts.is_sound() && facts.service.record.routed.as_deref() != Some(facts.writer);
    when(is_needed && facts.is_due(Job::Route, facts.writer), Order::Run(Job::Route, facts.writer.into()))
}

/// Commits wait for the copies that follow. One that is gone would keep a failover from proving that it loses nothing.
fn commit_together(facts: &Facts<'_>) -> Orders {
    let (service, awaited) = (&facts.service, facts.awaited());
    let is_fit = |region: &&str| {
        let (side, writer) = (facts.side(region), facts.side(facts.writer));
        if awaited.is_some_and(|awaited| awaited.contains(*region)) {
            // The copy may have lost its connection only because the writer has died.
            let since_ms = if service.role(region).is_some() {
                side.since_ms
            } else {
                side.answered_ms.max(side.changed_ms)
            };
            return service.follows(region) || writer.asked_ms < since_ms + AWAY_MS;
        }
        service.follows(region)
            && side.asked_ms > writer.changed_ms
            && service.loss_ms(region).is_some_and(|ms| ms <= 2 * service.file.interval_ms)
    };
    let fit = || {
        facts
            .others()
            .filter(|region| service.may_take_over(region))
            .filter(is_fit)
            .map(str::to_owned)
            .collect()
    };
    let copies: BTreeSet<String> = facts.is_sound().then(fit)?;
    let is_needed = facts.commits()? == Commits::Alone || awaited.is_some_and(|awaited| *awaited != copies);
    if is_needed && !copies.is_empty() { synchronize(facts, copies) } else { None }
}

fn close_primary(facts: &Facts<'_>, region: &str) -> Orders {
    let may_write = facts.is(region, Role::Primary) || facts.side(region).standing == Standing::Diverged;
    when(may_write && facts.has_data() && facts.service.is_open(region), Order::Close(region.into()))
}

/// Without data, the old side serves until the new one does, and clients are routed there.
fn stop_primary(facts: &Facts<'_>, region: &str) -> Orders {
    let is_routed = !facts.service.file.has_plan(Job::Route)
        || facts.service.record.routed.as_deref() == Some(facts.writer);
    let side = facts.side(region);
    let hangs = side.failure.is_some()
        && side.is_current()
        && side.status.as_ref().is_some_and(|last| last.role == Role::Primary);
    let is_needed =
        (facts.is(region, Role::Primary) || hangs) && (facts.has_data() || facts.is_sound() && is_routed);
    if is_needed { run(facts, Job::Stop, region) } else { None }
}

/// It does not wait for a writer, because the copy may have to take over.
fn start_copy(facts: &Facts<'_>, region: &str) -> Orders {
    let side = facts.side(region);
    let was_copy = side.standing == Standing::Copy
        || side.standing == Standing::Stale && facts.service.record.has_lineage(region);
    let is_broken = side.position().is_none()
        || facts.has_just_failed(Job::Start, region)
        || facts.streak(Job::Start, region).len() >= 3;
    if !facts.is(region, Role::Stopped)
        || !was_copy
        || facts.service.record.is_promoting() && side.standing != Standing::Copy
        || is_broken && facts.is_sound()
    {
        return None;
    }
    // A start closes the copy with a new permit. Waiting could not end that one, if its holder is gone and never confirms it.
    match facts.holds_permit(facts.writer) && facts.service.is_witness(region) {
        true if facts.ports(facts.writer) == Ports::RunOut => Some(vec![Order::Close(facts.writer.into())]),
        false if facts.age_ms(region) >= RESTART_GRACE_MS => run(facts, Job::Start, region),
        _ => Some(Vec::new()),
    }
}

fn follow(facts: &Facts<'_>, region: &str) -> Orders {
    let (service, side) = (&facts.service, facts.side(region));
    // These may hang: the start of a former writer or of a damaged copy, and a copy whose source has gone away.
    let is_obsolete = |task: &Task| match task.job {
        _ if task.side != region => false,
        Job::Start => task.from == region || facts.now_ms >= task.began_ms + RECOVERY_MS,
        Job::Follow => task.began_ms < facts.side(facts.writer).restarted_ms,
        _ => false,
    };
    if let Some((run, _)) = service.record.tasks.iter().find(|(_, task)| is_obsolete(task)) {
        return when(facts.state.goes_on(run) && facts.is_sound(), Order::Cancel(run.clone()));
    }
    let may_connect =
        service.record.has_lineage(region) && matches!(side.standing, Standing::Copy | Standing::Stale);
    let patience_ms = match service.role(region)? {
        Role::Starting => RECOVERY_MS,
        Role::Standby if may_connect => RECONNECT_MS,
        _ => 0,
    };
    // Only time in which the writer was seen to serve counts. It may have died together with the copy's connection.
    let writer = facts.side(facts.writer);
    let has_waited = writer.asked_ms >= side.since_ms.max(writer.since_ms) + patience_ms;
    // Whatever keeps clients from the writer can keep the copy from it too, and that copy may have to take over.
    let is_successor = facts.fails_clients() && service.obstacle(region).is_none();
    // Of the copies that could take over, one at a time is changed.
    let is_copy =
        |region: &str| service.record.sides.get(region).is_some_and(|side| side.standing == Standing::Copy);
    let is_next = is_copy(region)
        && service.record.tasks.values().any(|task| task.job == Job::Follow && is_copy(&task.side));
    let is_allowed = !side.has_own_commits() && !is_successor && !is_next;
    let is_needed =
        facts.has_data() && facts.is_sound() && !service.follows(region) && service.has_keeper(region);
    if is_needed && has_waited && is_allowed { run(facts, Job::Follow, region) } else { None }
}

fn open_copy(facts: &Facts<'_>, region: &str) -> Orders {
    let is_needed = facts.service.follows(region)
        && !facts.service.is_open(region)
        && !facts.is_busy(region, Job::Follow);
    when(
        is_needed && facts.holds_permit(facts.writer) && facts.moving().is_none(),
        Order::Open(region.into()),
    )
}
