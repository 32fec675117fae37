//! The one function that chooses the next primary. It has all the patience of a failover.

use baton_engine::managed::{Relation, Rescuable, Role, Succession, Task, Transfer};
use baton_engine::services::Obstacle;
use baton_engine::{Stamp, State};
use baton_lease::Ports;
use baton_plan::managed::Job;

use crate::candidates::Takeover;
use crate::facts::Facts;
use crate::table::hold;
use crate::verdict::Why;

/// After a boot, an agent may join this much later than its keeper, and a replica later than its primary.
const BOOT_MS: u64 = 3000;
/// After the fence, each side whose host is heard gets this time to answer.
const ANSWER_MS: u64 = 2000;
/// After the fence, the side of the run gets this time to qualify, if no other one does.
const QUALIFY_MS: u64 = 10_000;

/// What to do about a primary that does not serve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Choice<'a> {
    Wait(Why<'a>),
    /// This replica first gets the log that it lacks.
    Rescue(&'a str),
    /// This side is the next primary. It can be the old one.
    Promote(&'a str),
    /// No side may take over without a person.
    Ask,
}

/// `None` if the primary needs no successor.
pub(crate) fn choose<'a>(facts: &Facts<'a>) -> Option<Choice<'a>> {
    let Some((run, task)) = facts.state.managed_move(facts.service.name) else {
        return facts.condition.needs_successor().then(|| before_fence(facts));
    };
    let choice = match facts.state.succession(facts.service.name) {
        _ if task.from != facts.primary => None,
        _ if facts.later_primary().is_some() => Some(Choice::Ask),
        _ if !task.is_automatic => facts.successor().filter(|_| is_stuck(facts)).map(Choice::Promote),
        Succession::Choosing { fenced_ms } => {
            after_fence(facts, task, facts.now_ms.saturating_sub(fenced_ms))
        }
        Succession::Fencing if task.side != task.from && facts.should_primary_stay() => {
            Some(Choice::Promote(facts.primary))
        }
        _ => None,
    };
    Some(choice.unwrap_or(Choice::Wait(Why::Moving(run))))
}

fn before_fence<'a>(facts: &Facts<'a>) -> Choice<'a> {
    let primary = facts.primary;
    if facts.is(primary, Role::Standby) && facts.should_primary_stay() {
        match snapshot_risk(facts) {
            Some(_) if facts.age_ms(primary) < BOOT_MS => return Choice::Wait(Why::Standby),
            Some(SnapshotRisk::Unmeasured) if facts.successor().is_none() => {
                return Choice::Wait(Why::OldSnapshot);
            }
            Some(SnapshotRisk::BeyondObjective | SnapshotRisk::Unmeasured) => {}
            Some(SnapshotRisk::WithinObjective) | None => return Choice::Promote(primary),
        }
    }
    let is_given_up = facts.is_restart_budget_spent() || facts.has_just_failed(Job::Start, primary);
    match facts.takeover() {
        Takeover::Obstructed(side, Obstacle::Loss(_)) if is_given_up && facts.may_fail_over() => {
            Choice::Rescue(side)
        }
        _ if may_return(facts) => Choice::Wait(Why::MayReturn),
        Takeover::Possible(side) if facts.may_fail_over() => promote(facts, side),
        _ => Choice::Ask,
    }
}

/// `None` while it waits.
fn after_fence<'a>(facts: &Facts<'a>, task: &'a Task, waited_ms: u64) -> Option<Choice<'a>> {
    let (service, primary, side) = (&facts.service, facts.primary, task.side.as_str());
    let budget_ms = service.file.rescue.as_ref().map_or(0, |rescue| rescue.budget_ms);
    let is_patient =
        waited_ms < QUALIFY_MS.max(if service.is_rescuing(task) { budget_ms + ANSWER_MS } else { 0 });
    let is_awaited = |region: &str| {
        waited_ms < ANSWER_MS && service.is_about_to_answer(region) && facts.side(region).failure.is_none()
    };
    let best = match facts.takeover() {
        _ if facts.should_primary_stay() => return Some(Choice::Promote(primary)),
        // A primary that stops before its own promotion gets another start.
        _ if side == primary && service.obstacle(side) == Some(Obstacle::NotRunning) => {
            return Some(Choice::Ask);
        }
        // The permit is not taken back from a side that qualifies.
        _ if facts.holds_permit(side) && service.obstacle(side).is_none() => Some(side),
        _ if service.obstacle(side) == Some(Obstacle::NoAnswer) && is_patient => None,
        _ if facts
            .others()
            .any(|other| facts.side(other).relation == Relation::Copy && is_awaited(other)) =>
        {
            None
        }
        Takeover::Possible(best) if side != primary || facts.may_fail_over() => Some(best),
        _ => None,
    };
    let may_qualify = matches!(
        service.obstacle(side),
        None | Some(Obstacle::NoAnswer | Obstacle::NotRunning | Obstacle::Loss(_))
    );
    match best {
        Some(best) if best != side => Some(promote(facts, best)),
        _ if waited_ms < budget_ms && service.awaits_rescue(task) => Some(Choice::Rescue(side)),
        // The last position of the primary can lower the announced loss.
        Some(_) if service.loss_ms(side) != Some(0) && is_awaited(primary) => None,
        Some(_) => Some(Choice::Promote(side)),
        None if may_qualify && is_patient => None,
        None => Some(Choice::Ask),
    }
}

/// The old primary is chosen only by an answer that is as new as those of its rivals.
fn promote<'a>(facts: &Facts<'a>, side: &'a str) -> Choice<'a> {
    let is_newer = |other: &str| facts.side(other).asked_ms > facts.side(side).answered_ms;
    if side == facts.primary && facts.others().any(is_newer) {
        Choice::Wait(Why::MayReturn)
    } else {
        Choice::Promote(side)
    }
}

/// Only a person's move depends on the old primary, so only that one can be stuck there.
fn is_stuck(facts: &Facts<'_>) -> bool {
    facts.ports(facts.primary) == Ports::RunOut
        || facts.is_overdue() && facts.side(facts.primary).is_changing()
}

/// The host of the primary is heard, and its server is coming up, or `status` is about to tell.
fn may_return(facts: &Facts<'_>) -> bool {
    let (service, primary) = (&facts.service, facts.primary);
    if !service.has_keeper(primary) && facts.has_data() || facts.ports(primary) == Ports::RunOut {
        return false;
    }
    if facts.is_healing() && facts.holds_permit(primary) {
        return true;
    }
    // A host that has just come back may still have all data, however long it was away.
    let has_booted = facts.has_data()
        && facts.now_ms < facts.ports_since_ms(facts.primary) + BOOT_MS
        && service.role(primary).is_none()
        && facts.side(primary).failure.is_none();
    if !service.has_agent(primary) {
        // An upgrade of packages restarts the agent together with the server.
        return has_booted || facts.has_data() && facts.outage_ms() < BOOT_MS;
    }
    let is_running = facts.is_running(primary);
    let is_ending_its_start =
        is_running && facts.is_busy(primary, Job::Start) && facts.age_ms(primary) < BOOT_MS;
    // A primary that is closed for good needs a keeper that is gone, or a person.
    let is_closed = is_running && !facts.holds_permit(primary) && !service.record.is_promoting();
    has_booted || is_ending_its_start || !is_closed && !facts.is_restart_budget_spent()
}

/// The writes that a primary may lack after a restart from a snapshot, and that another side may have.
enum SnapshotRisk {
    WithinObjective,
    BeyondObjective,
    /// Beyond the objective too, and no replica can show that it is less.
    Unmeasured,
}

/// `None` if the replicas have shown that they have no more than the primary.
fn snapshot_risk(facts: &Facts<'_>) -> Option<SnapshotRisk> {
    let (service, primary, own) = (&facts.service, facts.primary, facts.side(facts.primary));
    if service.restored_writes(primary) != Rescuable::None {
        return None;
    }
    // A `follow` replaces the replica's data, and may wait for this promotion.
    let is_replica =
        |region: &&str| facts.side(region).relation == Relation::Copy && !facts.side(region).is_hidden();
    let has_no_more = |region: &str| {
        let side = facts.side(region);
        !matches!(service.role(region), None | Some(Role::Starting))
            && side.asked_ms >= own.since_ms
            && side.position() <= own.position()
    };
    let replicas = Vec::from_iter(facts.others().filter(is_replica));
    let is_doubtful = !replicas.iter().all(|region| has_no_more(region));
    match (service.promotion_loss_ms(primary) > service.file.rpo_ms, is_doubtful) {
        (true, _) if replicas.is_empty() => Some(SnapshotRisk::Unmeasured),
        (true, true) => Some(SnapshotRisk::BeyondObjective),
        (false, true) => Some(SnapshotRisk::WithinObjective),
        (_, false) => None,
    }
}

/// The transfer that should begin now.
pub fn due_transfer(state: &State, name: &str, now: Stamp) -> Option<Transfer> {
    state.managed(name, now)?.due_transfer(replica_to_rescue(state, name, now)?)
}

/// The replica that should get the log which it lacks.
pub fn replica_to_rescue<'a>(state: &'a State, name: &str, now: Stamp) -> Option<&'a str> {
    let (file, record) = state.service(name)?;
    let record =
        record.managed().filter(|_| file.managed.as_ref().is_some_and(|file| file.rescue.is_some()))?;
    if record.down_since.is_none() && record.tasks.is_empty() {
        return None;
    }
    let facts = Facts::of(state, name, now)?;
    match (facts.moving(), choose(&facts)?) {
        (Some(task), _) => facts.service.is_rescuing(task).then_some(&task.side),
        (None, Choice::Rescue(side)) if hold(&facts).is_none() => Some(side),
        _ => None,
    }
}
