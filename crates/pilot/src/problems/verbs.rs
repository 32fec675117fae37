//! Commands of a service that fail.

use baton_engine::managed::{Commits, EndedTask, Next, Role, StatusFailure};
use baton_engine::services::Arrival;
use baton_plan::duration;
use baton_plan::managed::{Job, Verb};

use super::show;
use crate::concern::{Concern, PATIENCE_MS, concern};
use crate::facts::Facts;

/// A job keeps failing after this many failures in a row, or after this many runs without a lasting effect.
const MAX_FAILURES: usize = 4;
const MAX_REPETITIONS: usize = 6;
/// A copy that stands still for this long calls a person.
const MAX_STILL_MS: u64 = 120_000;

pub(crate) fn keeps_failing(facts: &Facts<'_>, job: Job, region: &str) -> bool {
    let mut streak = facts.streak(job, region);
    streak.retain(|one| one.failure.is_none() || one.has_failed());
    let failures = streak.iter().take_while(|one| one.failure.is_some() && one.task.is_automatic).count();
    failures >= MAX_FAILURES || streak.len() >= MAX_REPETITIONS && job != Job::Move
}

pub(crate) fn last_failure(facts: &Facts<'_>, job: Job, region: &str) -> Option<String> {
    let streak = facts.streak(job, region);
    let EndedTask { run, failure, .. } =
        streak.iter().find(|one| one.failure.is_none() || one.has_failed())?;
    let successes = streak.iter().filter(|one| one.failure.is_none()).count();
    match failure {
        Some(why) => Some(format!("{run} has failed in {region}: {why}")),
        None => (streak.len() >= MAX_REPETITIONS && successes > 2).then(|| {
            format!("{run} has succeeded in {region}, like the runs before it, but its effect does not last")
        }),
    }
}

pub(crate) fn status_failure(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let StatusFailure { why, since_ms, .. } =
        facts.side(region).failure.as_ref().filter(|_| facts.service.has_agent(region))?;
    let text = format!("`status` of {} fails in {region}: {why}", facts.service.name);
    Some(concern(facts.now_ms >= since_ms + PATIENCE_MS, text, show(facts)))
}

/// An attempt of a member may still act, so no other member may change the side.
pub(super) fn lost_actor(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let (service, member) = (&facts.service, facts.service.lost_actor(region)?);
    let (name, agent) = (service.name, &member.agent);
    let (remedy, next) = match service.keeper_of(member) {
        Some(_) => ("Start its agent", Next::CheckAgent(region)),
        None => ("Bring its host back, or switch that off and say so", Next::DeclareOff(name, region)),
    };
    let text = format!(
        "{agent} became unreachable while it changed {name}, so Baton changes nothing in {region}. {remedy}"
    );
    Some(concern(facts.now_ms >= facts.side(region).changed_ms + PATIENCE_MS, text, next))
}

/// Says for how long the verb of a side has made no progress, with the server's reason.
pub(super) fn standstill_of(facts: &Facts<'_>, region: &str) -> Option<String> {
    let progress = facts.side(region).progress.as_ref()?;
    let time = duration::describe(progress.still_ms());
    Some(format!(
        "{} has made no progress in {region} for {time}: {}",
        facts.service.name, progress.report.text
    ))
}

/// A verb that fails on a side that is not yet as it should be.
pub(super) fn failing_verb(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let service = &facts.service;
    if let Some(found) = status_failure(facts, region) {
        return Some(found);
    }
    if facts.side(region).still_ms(Verb::Follow) >= Some(MAX_STILL_MS) {
        return Some(concern(true, standstill_of(facts, region)?, show(facts)));
    }
    let is_unfinished = |job: &Job| match job {
        // The problem of the outage has this failure.
        Job::Route => !facts.is_routed() && service.arrival() != Arrival::Barred,
        // Just after a run, `status` has not shown its effect yet.
        Job::Synchronize if service.role(region).is_none() => facts.has_just_failed(*job, region),
        Job::Synchronize => facts.commits() != Some(Commits::Synchronous),
        Job::Stop => !facts.is(region, Role::Stopped),
        Job::Start if !facts.has_data() => !facts.is_running(region),
        _ if facts.has_data() => !service.follows(region),
        _ => facts.beside() == Some(region),
    };
    let jobs: &[Job] = match region == facts.primary {
        true => &[Job::Route, Job::Synchronize],
        false if facts.has_data() => &[Job::Follow, Job::Stop, Job::Start],
        false if service.file.has_running_spares => &[Job::Start, Job::Move],
        false => &[Job::Stop, Job::Move],
    };
    let (job, why) = jobs
        .iter()
        .filter(|job| is_unfinished(job))
        .find_map(|job| Some((*job, last_failure(facts, *job, region)?)))?;
    // Each try to follow another service can wait a minute for its canary.
    let needs_person = keeps_failing(facts, job, region) || job == Job::Move && service.can_prove_spares();
    Some(concern(needs_person, why, show(facts)))
}
