//! What is wrong with a managed service, and whether that needs a person. Each problem names the step that continues.

mod advice;
pub(crate) mod outage;
pub(crate) mod risks;
pub(crate) mod verbs;

use baton_engine::managed::{Commits, Next, Pause, Role, Topology};
use baton_engine::services::Obstacle;
use baton_lease::Ports;

use self::outage::{cause, no_primary, outage};
use crate::concern::{Concern, concern, format_outage};
use crate::condition::Condition;
use crate::facts::Facts;
use crate::verdict::Why;
use crate::watch::is_second_primary;
use crate::{entry_points, examination, restart, traffic};

/// A primary may be without its keeper, or a replica without its agent and its monitor, for this long before that calls a person.
const UNKEPT_MS: u64 = 30_000;

/// The most urgent first. `why` is the reason of the table's ruling for the service.
pub(crate) fn find<'a>(facts: &Facts<'a>, why: Why<'a>) -> Vec<Concern> {
    let (service, name) = (&facts.service, facts.service.name);
    // A new keeper fences the primary until a person confirms it, so no other step would help.
    let is_blocked = has_new_keeper(facts, facts.primary) && !service.has_keeper(facts.primary);
    let (blocking, keepers): (Vec<_>, Vec<_>) = of_keepers(facts)
        .into_iter()
        .partition(|one| is_blocked && one.region.as_deref() == Some(facts.primary));
    let mut all = match why {
        Why::Paused if let Some(pause) = &service.record.pause => {
            return blocking.into_iter().chain(of_pause(facts, pause)).chain(of_deletion(facts)).collect();
        }
        Why::BeingDeleted => {
            vec![concern(
                false,
                format!("{name} is {} as soon as its keepers have opened their ports", fate(facts)),
                show(facts),
            )]
        }
        Why::StateUnconfirmed => {
            let text = format!(
                "Baton does nothing for {name} until it knows whether a coordinator was restored from an older copy"
            );
            vec![concern(true, text, Next::ConfirmData)]
        }
        // Only the file can help, and the problem of the keepers says so.
        _ if has_foreign_permit(facts) => Vec::new(),
        _ if service.topology == Topology::ActiveActive => traffic::find(facts),
        _ if !facts.has_primary() => vec![no_primary(facts)],
        _ => of_servers(facts, why),
    };
    if let Some((region, other)) = facts.state.shared_server(name) {
        let text = format!(
            "the server of {name} in {region} belongs to {other} too, so each service can destroy the data of the other. Correct one of the files"
        );
        all.push(concern(true, text, Next::Apply));
        // A keeper that is told to protect one port twice does not start.
        return all;
    }
    blocking.into_iter().chain(all).chain(of_deletion(facts)).chain(keepers).collect()
}

/// What is wrong with a watched service, and what would keep Baton from recovering it. None of that calls a person.
pub(crate) fn of_watched(facts: &Facts<'_>) -> Vec<Concern> {
    let name = facts.service.name;
    let report = || Next::Command(format!("baton report watch {name}"));
    let mut all = match &facts.service.record.pause {
        Some(pause) => of_pause(facts, pause),
        None if !facts.has_primary() => {
            let sides = Vec::from_iter(facts.regions().map(|region| describe(facts, region))).join(", and ");
            let is_circle = facts.regions().all(|region| facts.is(region, Role::Standby));
            let hint = if is_circle {
                ". If they replicate in a circle, remove the source of the primary"
            } else {
                ""
            };
            vec![concern(
                false,
                format!("Baton cannot tell which side of {name} is the primary: {sides}{hint}"),
                show(facts),
            )]
        }
        None if facts.condition.serves() == Some(true) => of_servers(facts, Why::NothingToDo),
        None => {
            let state = format_outage(name, facts.condition.serves().is_some(), &cause(facts));
            vec![concern(false, format!("{state}. Baton only watches"), report())]
        }
    };
    for region in facts.others().filter(|region| is_second_primary(facts, region)) {
        all.insert(
            0,
            concern(
                false,
                format!("{name} has two primaries, in {} and in {region}", facts.primary),
                report(),
            ),
        );
    }
    all.extend(of_keepers(facts));
    all.into_iter().map(|one| Concern { needs_person: false, ..one }).collect()
}

fn of_servers<'a>(facts: &Facts<'a>, why: Why<'a>) -> Vec<Concern> {
    let mut all = Vec::from_iter(outage(facts, why));
    if facts.condition.serves() != Some(false) {
        all.extend(entry_points::outage(facts));
        all.extend(entry_points::concerns(facts));
    }
    let mut of_canary = Vec::new();
    if facts.condition.serves() != Some(false) {
        let primary = facts.side(facts.primary);
        // A server without a free connection refuses `status` now and then, which is no return.
        let back_ms = if facts.canary.is_refused() { primary.restarted_ms } else { primary.since_ms };
        of_canary = facts.canary.concerns(back_ms.max(primary.changed_ms), facts.now_ms);
    }
    if facts.canary.is_refused() {
        all.append(&mut of_canary);
    }
    all.extend(of_sides(facts, facts.others(), own_commits));
    all.extend(of_sides(facts, facts.others(), unchecked_replica));
    all.extend(of_sides(facts, facts.regions(), verbs::lost_actor));
    all.extend(restart::concern_of(facts));
    all.extend(of_sides(facts, facts.regions(), verbs::failing_verb));
    if facts.condition.is_open() {
        all.extend(risks::false_claim(facts));
        all.extend(examination::concerns(facts));
        all.extend(of_sides(facts, facts.others(), risks::no_successor));
        all.extend(of_sides(facts, facts.others(), risks::crashing_copy));
        all.extend(of_sides(facts, facts.regions(), risks::sick_members));
        all.extend(of_sides(facts, facts.others(), risks::slow_successor));
        all.extend(risks::while_serving(facts));
    }
    all.extend(risks::warnings(facts));
    all.extend(of_canary);
    all.extend(facts.canary.unannounced_loss(facts.now_ms));
    all.extend(facts.canary.absence(facts.state));
    all
}

fn of_pause(facts: &Facts<'_>, Pause { operator, reason, .. }: &Pause) -> Vec<Concern> {
    let (name, primary) = (facts.service.name, facts.primary);
    let later = facts.proven_later_primary().filter(|_| facts.moving().is_none());
    let choice = later.and_then(|other| outage(facts, Why::LaterPrimary(other)));
    let mut all = Vec::from_iter(choice);
    if facts.service.replaced_primary().is_some() {
        let back = Next::AcceptLoss(name, facts.service.likely_successor(|_| false).unwrap_or("REGION"));
        let text = format!(
            "{name} in {primary} has another database than before the pause, so the pause goes on. `{back}` returns to the old one. If the new one counts, as after an upgrade, say so, and then resume"
        );
        all.push(concern(true, text, Next::DeclareActive(name, primary)));
    }
    if facts.commits() == Some(Commits::Blocked) {
        let text = format!(
            "the commits of {name} wait for a replica that is gone, and the pause keeps Baton from ending that"
        );
        all.push(concern(true, text, Next::Resume(name)));
    }
    let reason = if reason.is_empty() { String::new() } else { format!(": {reason}") };
    let outage = match facts.condition {
        _ if !facts.has_primary() => String::new(),
        Condition::Down => format!(". It does not serve: {}", cause(facts)),
        Condition::Gone(_) | Condition::Unseen(_) => format!(". It may not serve: {}", cause(facts)),
        Condition::Open(_) if facts.has_data() && !facts.service.has_keeper(primary) => {
            format!(". It may not serve: the keeper in {primary} does not answer")
        }
        Condition::Open(_) => String::new(),
    };
    all.push(concern(false, format!("{operator} has paused {name}{reason}{outage}"), Next::Resume(name)));
    if facts.condition.is_open() {
        let barred = entry_points::outage(facts).map(|one| Concern { needs_person: false, ..one });
        all.extend(barred.into_iter().chain(entry_points::concerns(facts)));
    }
    all.extend(restart::concern_of(facts).filter(|one| !one.needs_person));
    all.extend(of_sides(facts, facts.others(), own_commits));
    all
}

fn of_deletion(facts: &Facts<'_>) -> Option<Concern> {
    let (service, name) = (&facts.service, facts.service.name);
    service.record.unreleased.as_ref().filter(|_| !service.is_being_deleted())?;
    let (change, again) = match service.record.is_going_down() {
        true => ("release", Next::Apply),
        false => ("deletion", Next::Command(format!("baton service delete {name}"))),
    };
    if let Some(region) = service.unheard_keeper() {
        let text = format!(
            "the {change} of {name} waits for the keeper in {region}; start it, or say that its host is gone"
        );
        let next = match service.has_agent(region) {
            true => Next::CheckKeeper(region),
            false => Next::Command(format!("baton service set {name} {region} inactive --reason \"…\"")),
        };
        return Some(concern(true, text, next));
    }
    let Some(&(region, failure)) = service.due_releases().first() else {
        return Some(concern(true, format!("the {change} of {name} waits for a fenced side"), again));
    };
    let text = format!(
        "{name} is {} as soon as Baton has removed its settings from the server in {region}",
        fate(facts)
    );
    let is_silent = service.role(region).is_none()
        && (!service.has_agent(region) || facts.side(region).failure.is_some());
    Some(match failure.map(str::to_owned).or_else(|| is_silent.then(|| describe(facts, region))) {
        Some(why) => {
            let effect = match service.record.is_going_down() {
                true => "Repair that, and apply the file again",
                false => "A second deletion leaves them there",
            };
            concern(true, format!("{text}, which fails: {why}. {effect}"), again)
        }
        None => concern(false, text, show(facts)),
    })
}

/// What becomes of a service whose servers are being released.
fn fate(facts: &Facts<'_>) -> &'static str {
    if facts.service.record.is_going_down() { "only watched" } else { "deleted" }
}

fn of_keepers(facts: &Facts<'_>) -> Vec<Concern> {
    let concerns = facts.state.keeper_problems(facts.service.name).into_iter().map(|problem| {
        let is_replaced = problem.region.as_ref().is_some_and(|region| has_new_keeper(facts, region));
        let mut one =
            concern(is_replaced || has_foreign_permit(facts), problem.what, Next::Command(problem.next));
        if problem.region.as_deref() == Some(facts.primary) && has_left_untimed(facts) {
            one.question.text += ", so a failover needs a person";
            one.needs_person |= facts.now_ms >= facts.ports_since_ms(facts.primary) + UNKEPT_MS;
        }
        Concern { region: problem.region, ..one }
    });
    concerns.collect()
}

/// Whether the leader hears a keeper of a side that has another journal or name than the one in the lease.
fn has_new_keeper(facts: &Facts<'_>, region: &str) -> bool {
    facts.service.lease_of(region).is_some_and(|(lease, side)| {
        lease
            .members(side)
            .iter()
            .any(|one| lease.seen().keepers[one].is_some() && lease.member_keeper(one).is_none())
    })
}

/// Whether the keeper of the primary is away from a host that runs, and has left a lease that cannot run out.
fn has_left_untimed(facts: &Facts<'_>) -> bool {
    let service = &facts.service;
    facts.holds_permit(facts.primary)
        && facts.ports(facts.primary) == Ports::Unwatched
        && !service.file.is_watched
        && service.lacks_only_keeper(facts.primary)
        && facts.others().any(|region| service.may_take_over(region))
}

fn has_foreign_permit(facts: &Facts<'_>) -> bool {
    facts.service.lease.is_some_and(|lease| lease.foreign_permit().is_some())
}

pub(crate) fn show<'a>(facts: &Facts<'a>) -> Next<'a> {
    Next::Show(facts.service.name)
}

/// The concerns about these sides.
fn of_sides<'a>(
    facts: &Facts<'_>,
    regions: impl Iterator<Item = &'a str>,
    find: fn(&Facts<'_>, &str) -> Option<Concern>,
) -> Vec<Concern> {
    regions
        .filter_map(|region| Some(Concern { region: Some(region.to_owned()), ..find(facts, region)? }))
        .collect()
}

/// A side in a few words.
pub(crate) fn describe(facts: &Facts<'_>, region: &str) -> String {
    let (service, side) = (&facts.service, facts.side(region));
    match service.role(region) {
        _ if !service.has_agent(region) => service.describe(region, Obstacle::NoAgent),
        _ if side.is_changing() => {
            let run = service.record.tasks.iter().find(|(_, task)| task.side == region);
            run.map_or_else(
                || service.describe(region, Obstacle::Busy),
                |(run, _)| format!("{run} has not ended in {region}"),
            )
        }
        Some(role) if side.failure.is_none() => format!("{region} is {}", role.word()),
        None if let (Some(last), None) = (&side.status, &side.failure) => {
            format!("{region} was {} at its last answer", last.role.word())
        }
        _ => service.describe(region, Obstacle::NoAnswer),
    }
}

/// What the keeper of a replica reports while no agent can check the server.
fn unchecked_replica(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let (service, name, primary) = (&facts.service, facts.service.name, facts.primary);
    let (lease, side) = service.lease_of(region)?;
    let keeper = lease.keeper(side).filter(|_| facts.condition.is_open() && !service.has_agent(region))?;
    let text = if keeper.is_promoted && !facts.side(region).may_discard {
        format!(
            "{name} in {region} was promoted outside of Baton, and is fenced. It may have commits that {primary} lacks"
        )
    } else if keeper.is_hidden && facts.now_ms >= facts.ports_since_ms(region) + UNKEPT_MS {
        format!(
            "the replica of {name} in {region} has no monitor, so nothing would fence it after a promotion by hand"
        )
    } else {
        return None;
    };
    let why = service.describe(region, Obstacle::NoAgent);
    Some(concern(true, format!("{text}; {why}"), service.remedy(region, Obstacle::NoAgent)))
}

fn own_commits(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let (name, primary) = (facts.service.name, facts.primary);
    if !facts.side(region).has_own_commits()
        || facts.service.file.is_watched
        || facts.later_primaries().any(|later| later == region)
            && (facts.service.record.pause.is_none() || facts.proven_later_primary().is_some())
    {
        return None;
    }
    let text = format!(
        "{name} in {region} may have commits that {primary} lacks, and no failover has accounted for their loss"
    );
    Some(if facts.may_discard(region) {
        concern(
            true,
            format!("{text}. It stays fenced until they are discarded"),
            Next::Discard(name, region),
        )
    } else {
        // An outage calls a person by itself.
        let is_unattended = facts.condition.is_open() && !facts.answers(primary);
        concern(
            is_unattended,
            format!("{text}. Keep its data until the other problems are solved"),
            show(facts),
        )
    })
}
