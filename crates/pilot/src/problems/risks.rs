//! The problems of a service that serves: what would keep it from recovering.

use std::collections::BTreeSet;

use baton_engine::managed::{Commits, Member, Next, Role};
use baton_engine::services::Obstacle;
use baton_plan::duration;

use super::show;
use crate::concern::{Concern, concern};
use crate::facts::{Facts, MINUTE_MS};

/// A position that has never risen is doubted after this time.
const MAX_STILL_MS: u64 = 5 * MINUTE_MS;
/// Unapplied writes are old from this age on.
const MAX_UNAPPLIED_MS: u64 = 30_000;
/// PostgreSQL dates them by the last commit that it has applied, so a new write looks old for a moment after a quiet time.
const MIN_UNAPPLIED_SEEN_MS: u64 = 10_000;

pub(super) fn no_successor(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let (service, name) = (&facts.service, facts.service.name);
    let (why, next) = match service.obstacle(region) {
        // The problems of keepers say more.
        Some(Obstacle::NoKeeper) => return None,
        Some(Obstacle::Never) => {
            let text = || format!("{region} does not follow {}", facts.primary);
            return (facts.has_data() && !service.follows(region))
                .then(|| concern(false, text(), show(facts)));
        }
        Some(Obstacle::NoAgent) => {
            (service.describe(region, Obstacle::NoAgent), service.remedy(region, Obstacle::NoAgent))
        }
        Some(Obstacle::NoFence) if facts.lacks_permit() => {
            ("its keepers have no lease yet".to_owned(), show(facts))
        }
        Some(Obstacle::NoFence) if service.file.has_members() && !service.has_gap(facts.primary) => {
            let why = service.describe(region, Obstacle::NoFence);
            (
                format!("{why}, because it lacks a member's keeper. If that host is off, record that"),
                service.remedy(region, Obstacle::NoFence),
            )
        }
        None if service.is_alias(region) => {
            (format!("it is the same instance as {}; correct the file", facts.primary), show(facts))
        }
        None if let Some(Err(why)) = service.spare_result(region) => {
            (format!("its canary fails there: {why}"), show(facts))
        }
        None if service.file.has_running_spares && !facts.is_running(region) => {
            (format!("its spare is {}", service.role(region)?.word()), show(facts))
        }
        None if !facts.has_data() => return None,
        None | Some(Obstacle::Loss(None)) if !service.follows(region) => {
            (format!("{region} does not follow {}", facts.primary), show(facts))
        }
        Some(obstacle) => (service.describe(region, obstacle), show(facts)),
        None if service.has_gap(region) => return None,
        None if facts.state.access.hosts.is_forming => (
            "the cluster needs three coordinators".to_owned(),
            Next::Command("baton host invite --coordinator".to_owned()),
        ),
        None if !service.takes_clients(region) => (format!("{region} is still fenced"), show(facts)),
        None if !service.is_witness(region) => {
            (format!("{} has not confirmed a lease that can expire", facts.primary), show(facts))
        }
        None => return None,
    };
    Some(concern(false, format!("{name} cannot fail over to {region}: {why}"), next))
}

/// The age of the oldest write that a copy has received and not applied, if that is too high.
fn backlog_ms(facts: &Facts<'_>, region: &str) -> Option<u64> {
    let side = facts.side(region);
    let age_ms = u64::from(facts.service.last_status(region)?.unapplied_s) * 1000;
    let is_lasting = side.answered_ms >= side.unapplied_since_ms? + MIN_UNAPPLIED_SEEN_MS;
    (is_lasting && age_ms >= MAX_UNAPPLIED_MS).then_some(age_ms)
}

pub(super) fn slow_successor(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let is_candidate = |region: &&str| facts.service.may_take_over(region) && facts.service.follows(region);
    let age_ms = backlog_ms(facts, region).filter(|_| is_candidate(&region))?;
    facts.others().filter(is_candidate).all(|other| backlog_ms(facts, other).is_some()).then(|| {
        let text = format!(
            "{region} has not applied writes of {} that it received {} ago, and a failover would wait for them. Look for a long statement or a lock there",
            facts.service.name,
            duration::describe(age_ms)
        );
        concern(false, text, show(facts))
    })
}

pub(super) fn crashing_copy(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    (facts.service.follows(region) && facts.has_just_crashed_twice(region)).then(|| {
        let text = format!(
            "the server of {} in {region} has just stopped twice, so it may not last as the primary. Read its log",
            facts.service.name
        );
        concern(false, text, show(facts))
    })
}

/// The members that could not replace the leader of their side. Those of a fenced side do not reach each other.
pub(super) fn sick_members(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let cluster =
        facts.service.last_status(region)?.cluster.as_ref().filter(|_| facts.service.is_open(region))?;
    let sick = cluster.members.iter().filter(|member| !member.follows && member.agent != cluster.leader);
    let texts = Vec::from_iter(sick.map(|Member { agent, role, .. }| match role {
        Ok(Role::Standby) => format!("{agent} does not follow {}", cluster.leader),
        Ok(role) => format!("{agent} is {}", role.word()),
        Err(why) => format!("on {agent}, {why}"),
    }));
    let text = format!("{} in {region} lacks a member: {}", facts.service.name, texts.join(", and "));
    (!texts.is_empty()).then(|| concern(false, text, show(facts)))
}

pub(super) fn false_claim(facts: &Facts<'_>) -> Option<Concern> {
    let (name, primary) = (facts.service.name, facts.primary);
    if !facts.service.record.has_false_claim() {
        return None;
    }
    let text = format!(
        "{name} in {primary} says that its commits wait for a replica, but it has acknowledged a write that no replica had. \
         So a failover can lose writes. Pause the service, let only its sides confirm commits, and resume it"
    );
    Some(concern(true, text, Next::Pause(name)))
}

/// The warnings in the present answers of `status`, each once.
pub(crate) fn warnings(facts: &Facts<'_>) -> Vec<Concern> {
    let of_side = |region| facts.service.last_status(region)?.warning.as_deref();
    let warn =
        |text| concern(false, format!("`status` of {} warns: {text}", facts.service.name), show(facts));
    BTreeSet::from_iter(facts.regions().filter_map(of_side)).into_iter().map(warn).collect()
}

/// Automation is off, or a part of the service is not registered.
pub(crate) fn unattended(facts: &Facts<'_>) -> Vec<Concern> {
    let name = facts.service.name;
    let off = facts.state.automations.off().map(|_| {
        concern(
            false,
            format!("automation is off, so Baton would not recover {name}"),
            Next::EnableAutomation,
        )
    });
    let missing = facts
        .state
        .missing_parts(name)
        .into_iter()
        .map(|problem| concern(false, problem.what, Next::Command(problem.next)));
    off.into_iter().chain(missing).collect()
}

pub(super) fn while_serving(facts: &Facts<'_>) -> Vec<Concern> {
    let (service, name, primary) = (&facts.service, facts.service.name, facts.primary);
    let mut all = Vec::new();
    if !service.has_agent(primary) {
        all.push(concern(
            false,
            service.describe(primary, Obstacle::NoAgent),
            service.remedy(primary, Obstacle::NoAgent),
        ));
    }
    if facts.others().next().is_some() && !facts.others().any(|region| service.may_take_over(region)) {
        all.push(concern(
            false,
            format!("{name} cannot fail over, because all other sides have `failover: never`"),
            Next::Apply,
        ));
    }
    if let Some(other) =
        service.file.beside.as_ref().filter(|_| facts.missing_need().is_none() && facts.beside().is_none())
    {
        all.push(concern(
            false,
            format!("{name} has no side in the region in which {other} serves"),
            Next::Apply,
        ));
    }
    if facts.commits() == Some(Commits::Alone) {
        all.push(concern(false, format!("the commits of {name} wait for no replica"), show(facts)));
    }
    if facts.has_data() && facts.age_ms(primary) >= MAX_STILL_MS && !facts.has_shown_a_commit() {
        let text = format!(
            "the `position` of {name} has never risen, so Baton would not notice that a replica lacks writes. Write something, or correct `status`"
        );
        all.push(concern(false, text, show(facts)));
    }
    all.extend(unattended(facts));
    if facts.is_flapping() {
        let text = format!(
            "{name} has failed over three times in ten minutes. Until the first of them is ten minutes old, it moves only from a primary that is stopped, lost, fenced or a replica"
        );
        all.push(concern(!facts.has_flapped_before(), text, Next::ListMoves(name)));
    }
    all
}
