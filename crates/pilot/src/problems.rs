//! What is wrong with a managed service, and whether that needs a person. Each problem names the step that continues.

mod advice;
mod keepers;
pub(crate) mod outage;
pub(crate) mod risks;
pub(crate) mod verbs;

use baton_engine::managed::{Commits, Next, Pause, Role, Topology};
use baton_engine::services::Obstacle;

use self::outage::{cause, no_primary, outage};
use crate::concern::{Concern, concern, format_outage};
use crate::condition::Condition;
use crate::facts::Facts;
use crate::verdict::Why;
use crate::watch::is_second_primary;
use crate::{entry_points, examination, restart, traffic};

/// The most urgent first. `why` is the reason of the table's ruling for the service.
pub(crate) fn find<'a>(facts: &Facts<'a>, why: Why<'a>) -> Vec<Concern> {
    let (service, name) = (&facts.service, facts.service.name);
    let mut all = match why {
        Why::Paused if let Some(pause) = &service.record.pause => {
            let blocking =
                keepers::concerns(facts).into_iter().filter(|one| keepers::is_blocking(facts, one));
            return blocking.chain(of_pause(facts, pause)).chain(of_deletion(facts)).collect();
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
        _ if keepers::has_foreign_permit(facts) => Vec::new(),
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
    let (blocking, others): (Vec<_>, Vec<_>) =
        keepers::concerns(facts).into_iter().partition(|one| keepers::is_blocking(facts, one));
    blocking.into_iter().chain(all).chain(of_deletion(facts)).chain(others).collect()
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
    all.extend(keepers::concerns(facts));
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
    all.extend(of_foreign_commits(facts));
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
    all.extend(of_foreign_commits(facts));
    all
}

/// The sides that may have commits which the primary lacks, or could take some unnoticed. A pause hides none of them.
fn of_foreign_commits(facts: &Facts<'_>) -> Vec<Concern> {
    let mut all = of_sides(facts, facts.others(), own_commits);
    all.extend(of_sides(facts, facts.others(), keepers::unchecked_replica));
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
