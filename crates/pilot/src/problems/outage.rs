//! The problem of a service that does not serve, and its cause.

use baton_engine::managed::{Commits, Next, Role};
use baton_lease::Ports;
use baton_plan::managed::Job;

use super::advice::{Advice, advise};
use super::verbs::{keeps_failing, last_failure};
use super::{describe, show};
use crate::concern::{Concern, PATIENCE_MS, concern, format_outage};
use crate::condition::Condition;
use crate::facts::Facts;
use crate::table::MAX_SILENCE_MS;
use crate::verdict::Why;

/// A side that has changed this recently may be about to serve. That delays a page only in the first minutes of an outage.
const RETURN_MS: u64 = 5000;

pub(crate) fn outage<'a>(facts: &Facts<'a>, why: Why<'a>) -> Option<Concern> {
    let (name, primary) = (facts.service.name, facts.primary);
    let serves = facts.condition.serves();
    if serves == Some(true) {
        return None;
    }
    let is_late =
        facts.own_outage_ms() >= PATIENCE_MS && !facts.regions().any(|region| is_returning(facts, region));
    let failure =
        [Job::Start, Job::Move].into_iter().find_map(|job| Some((job, last_failure(facts, job, primary)?)));
    let is_failing = failure.as_ref().is_some_and(|(job, _)| keeps_failing(facts, *job, primary));
    let Advice { text, next, needs_person } = advise(facts, why);
    let state = format_outage(name, serves.is_some(), &cause(facts));
    let sentences = [state]
        .into_iter()
        .chain(failure.map(|(_, why)| why))
        .chain(facts.service.record.rescue_shortfall())
        .chain(text)
        .chain(awaited_agent(facts));
    Some(concern(needs_person.unwrap_or(is_late || is_failing), Vec::from_iter(sentences).join(". "), next))
}

/// The way out that loses nothing, if the host of a closed primary is back without its agent.
fn awaited_agent(facts: &Facts<'_>) -> Option<String> {
    let (service, primary) = (&facts.service, facts.primary);
    let is_back = service.has_keeper(primary) && service.asked_agent(primary).is_none();
    (is_back && facts.ports(primary) == Ports::Closed && facts.moving().is_none() && facts.later_primary().is_none()).then(|| {
        format!("The host in {primary} answers. Start its agent, and Baton opens that side again if it has all data")
    })
}

/// Whether a side has just come back, or a new leader has not asked it yet. A question would name a remedy that is not needed.
pub(super) fn is_returning(facts: &Facts<'_>, region: &str) -> bool {
    let side = facts.side(region);
    let is_fresh = facts.now_ms < side.changed_ms.max(side.since_ms) + RETURN_MS
        || !side.is_changing() && facts.service.role(region).is_none();
    facts.answers(region)
        && side.failure.is_none()
        && is_fresh
        && facts.outage_ms() < MAX_SILENCE_MS
        && [Job::Start, Job::Move].into_iter().all(|job| facts.streak(job, region).len() <= 1)
}

/// Why the primary does not serve.
pub(crate) fn cause(facts: &Facts<'_>) -> String {
    let (service, primary) = (&facts.service, facts.primary);
    let of_canary = facts.canary.outage().filter(|_| facts.condition != Condition::Down);
    match facts.ports(primary) {
        _ if let Some(task) = facts.moving().filter(|task| !task.is_automatic) => {
            format!(
                "a {} has requested a move to {}",
                if task.is_for_restart { "restart" } else { "person" },
                task.side
            )
        }
        _ if facts.moving().is_some_and(|task| task.from == task.side) => {
            format!("{primary} runs as a replica")
        }
        _ if facts.commits() == Some(Commits::Blocked) && !facts.has_lost_data() => {
            format!("the commits in {primary} wait for a replica that is gone")
        }
        Ports::RunOut => format!("the lease of {primary} has expired"),
        Ports::Unwatched | Ports::Unheard
            if facts.has_data() && !service.has_keeper(primary) && service.role(primary).is_none() =>
        {
            format!("{primary} does not answer")
        }
        _ if service.record.is_promoting()
            && facts.side(primary).is_changing()
            && service.has_agent(primary) =>
        {
            format!("{primary} is not promoted yet")
        }
        _ if service.file.has_members() && facts.is(primary, Role::Starting) => {
            format!("no member in {primary} is the primary")
        }
        _ if let Some(cause) = of_canary => cause,
        _ if facts.has_lost_data() => format!("{primary} lacks data that it had, or has another history"),
        Ports::Down if facts.is(primary, Role::Primary) => {
            match service.lease_of(primary).and_then(|(lease, side)| lease.keeper(side)) {
                Some(keeper) if !keeper.is_listening => {
                    format!("the keeper in {primary} finds no server on a port that it protects")
                }
                _ => format!("the lease of {primary} has expired"),
            }
        }
        Ports::Closed | Ports::Following if facts.is(primary, Role::Primary) => {
            format!("{primary} is fenced")
        }
        _ => describe(facts, primary),
    }
}

pub(super) fn no_primary(facts: &Facts<'_>) -> Concern {
    let (service, name) = (&facts.service, facts.service.name);
    let sides = Vec::from_iter(facts.regions().map(|region| describe(facts, region))).join(", and ");
    let wanted = if facts.has_data() { "has the data that counts" } else { "should serve" };
    let mut text = format!("Baton cannot tell which side of {name} {wanted}: {sides}");
    let likely = facts.regions().find(|region| facts.holds_permit(region)).unwrap_or("REGION");
    let is_silent = |region: &&str| {
        service
            .lease_of(region)
            .is_some_and(|(lease, side)| lease.keeper(side).is_none() && !lease.is_declared_off(side))
    };
    let next = match facts.regions().find(is_silent).filter(|_| facts.lacks_permit() && !facts.is_new()) {
        Some(silent) => {
            text += &format!(
                ". {silent} may hold the lease, and have the newest data. Baton decides once its keeper answers. If that host is off, `baton service set {name} {silent} inactive --reason \"…\"` gives its data up"
            );
            Next::CheckKeeper(silent)
        }
        None if facts.has_data()
            && facts.outage_ms() >= RETURN_MS
            && facts.regions().any(|region| service.role(region).is_some()) =>
        {
            Next::DeclareActive(name, likely)
        }
        None => show(facts),
    };
    concern(facts.outage_ms() >= PATIENCE_MS, text, next)
}
