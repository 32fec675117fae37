//! What is wrong with a managed service, and whether that needs a person. Each problem names the command that continues.

use std::collections::BTreeSet;

use baton_engine::managed::{Commits, EndedTask, Question, Role, Standing};
use baton_engine::services::Obstacle;
use baton_lease::Health as Ports;
use baton_plan::duration::format;
use baton_plan::managed::Job;

use crate::facts::{Facts, MINUTE_MS};
use crate::traffic;

/// How long Baton tries by itself before it calls a person.
pub(crate) const PATIENCE_MS: u64 = 30_000;
/// A side that has changed this recently may be about to serve. That delays a page only in the first minutes of an outage.
const RETURN_MS: u64 = 5000;
const MAX_SILENCE_MS: u64 = 120_000;
/// A job keeps failing after this many failures in a row, or after this many runs without a lasting effect.
const MAX_FAILURES: usize = 4;
const MAX_REPETITIONS: usize = 6;
/// A position that has never risen is doubted after this time.
const MAX_STILL_MS: u64 = 5 * MINUTE_MS;

pub(crate) struct Finding {
    pub(crate) question: Question,
    pub(crate) needs_person: bool,
    /// The side, if it is about only one.
    pub(crate) region: Option<String>,
}

pub(crate) fn finding(needs_person: bool, text: String, next: impl Into<String>) -> Finding {
    Finding { question: Question { text, next: next.into() }, needs_person, region: None }
}

/// The findings about these sides.
fn of_sides<'a>(
    facts: &Facts<'_>,
    regions: impl Iterator<Item = &'a str>,
    find: fn(&Facts<'_>, &str) -> Option<Finding>,
) -> Vec<Finding> {
    regions
        .filter_map(|region| Some(Finding { region: Some(region.to_owned()), ..find(facts, region)? }))
        .collect()
}

/// The most urgent first.
pub(crate) fn find(facts: &Facts<'_>) -> Vec<Finding> {
    let (service, name) = (&facts.service, facts.service.name);
    let keepers = facts.state.keeper_problems(name).into_iter().map(|problem| {
        let heard = problem.region.as_ref().and_then(|region| service.lease_of(region));
        let is_replaced = heard.is_some_and(|(lease, side)| {
            lease.seen().keepers[side].is_some() && lease.keeper(side).is_none()
        });
        let is_foreign = service.lease.is_some_and(|lease| lease.foreign_permit().is_some());
        Finding { region: problem.region, ..finding(is_replaced || is_foreign, problem.what, problem.next) }
    });
    let mut all = Vec::new();
    if service.is_being_deleted() {
        all.push(finding(
            false,
            format!("{name} is deleted as soon as its keepers have opened their ports"),
            show(facts),
        ));
    } else if let Some((operator, reason)) = &service.record.pause {
        let reason = if reason.is_empty() { String::new() } else { format!(": {reason}") };
        let outage = match facts.serves() {
            _ if facts.writer.is_empty() => String::new(),
            Some(false) => {
                format!(". It does not serve: {}", cause(facts))
            }
            None => format!(". It may not serve: {}", cause(facts)),
            _ if facts.has_data() && !service.has_keeper(facts.writer) => {
                format!(". It may not serve: the keeper in {} does not answer", facts.writer)
            }
            _ => String::new(),
        };
        all.push(finding(
            false,
            format!("{operator} has paused {name}{reason}{outage}"),
            format!("baton service resume {name}"),
        ));
        all.extend(of_sides(facts, facts.others(), own_commits));
        if facts.commits() == Some(Commits::Blocked) {
            let text = format!(
                "the commits of {name} wait for a copy that is gone, and the pause keeps Baton from ending that"
            );
            all.insert(0, finding(true, text, format!("baton service resume {name}")));
        }
        return all;
    } else if facts.state.reconciliation.unconfirmed.is_some() {
        let text = format!(
            "Baton does nothing for {name} until it knows whether a coordinator was restored from an older copy"
        );
        all.push(finding(true, text, "baton cluster confirm-data current"));
    } else if service.lease.is_some_and(|lease| lease.foreign_permit().is_some()) {
        // Only the file can help, and the problem of the keepers says so.
    } else if service.file.is_active_active() {
        all.extend(traffic::find(facts));
    } else if facts.writer.is_empty() {
        all.push(no_writer(facts));
    } else {
        all.extend(outage(facts));
        all.extend(of_sides(facts, facts.others(), own_commits));
        all.extend(of_sides(facts, facts.regions(), failing_verb));
        all.extend(of_sides(facts, facts.others().filter(|_| facts.serves() == Some(true)), no_successor));
        all.extend(while_serving(facts));
        all.extend(warnings(facts));
        if facts.serves() != Some(false) && !facts.fails_clients() {
            let writer = facts.side(facts.writer);
            all.extend(facts.canary.findings(writer.since_ms.max(writer.changed_ms), facts.now_ms));
        }
        all.extend(facts.canary.unannounced_loss(facts.now_ms));
        all.extend(facts.canary.absence(facts.state));
    }
    all.extend(keepers);
    all
}

pub(crate) fn show(facts: &Facts<'_>) -> String {
    format!("baton service show {}", facts.service.name)
}

/// A side in a few words.
fn describe(facts: &Facts<'_>, region: &str) -> String {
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

fn no_writer(facts: &Facts<'_>) -> Finding {
    let (service, name) = (&facts.service, facts.service.name);
    let sides = Vec::from_iter(facts.regions().map(|region| describe(facts, region))).join(", and ");
    let mut text = format!("Baton cannot tell which side of {name} has the data that counts: {sides}");
    let likely = facts.regions().find(|region| facts.holds_permit(region)).unwrap_or("REGION");
    let is_silent = |region: &&str| {
        service
            .lease_of(region)
            .is_some_and(|(lease, side)| lease.keeper(side).is_none() && !lease.is_declared_off(side))
    };
    let next = match facts.regions().find(is_silent).filter(|_| facts.lacks_permit() && !facts.is_new()) {
        Some(silent) => {
            text += &format!(
                ". {silent} may hold the permit, and have the newest data. Baton decides once its keeper answers. If that host is off, `baton service set {name} {silent} inactive --reason \"…\"` gives its data up"
            );
            format!("on the host in {silent}: systemctl status baton-keeper")
        }
        None if facts.has_data()
            && facts.outage_ms() >= RETURN_MS
            && facts.regions().any(|region| service.role(region).is_some()) =>
        {
            format!("baton service set {name} {likely} active --reason \"…\"")
        }
        None => show(facts),
    };
    finding(facts.outage_ms() >= PATIENCE_MS, text, next)
}

/// Whether a side has just come back, or a new leader has not asked it yet. A question would name a remedy that is not needed.
fn is_returning(facts: &Facts<'_>, region: &str) -> bool {
    let side = facts.side(region);
    let is_fresh = facts.now_ms < side.changed_ms.max(side.since_ms) + RETURN_MS
        || !side.is_changing() && facts.service.role(region).is_none();
    facts.answers(region)
        && side.failure.is_none()
        && is_fresh
        && facts.outage_ms() < MAX_SILENCE_MS
        && [Job::Start, Job::Move].into_iter().all(|job| facts.streak(job, region).len() <= 1)
}

fn has_lost_data(facts: &Facts<'_>) -> bool {
    let service = &facts.service;
    facts.has_data()
        && facts.is_running(facts.writer)
        && !service.is_whole(facts.writer)
        && !service.record.is_promoting()
}

/// Why the writer does not serve.
pub(crate) fn cause(facts: &Facts<'_>) -> String {
    let (service, writer) = (&facts.service, facts.writer);
    let of_canary = facts.canary.outage().filter(|_| facts.serves() != Some(false));
    match facts.ports(writer) {
        _ if let Some(task) = facts.moving().filter(|task| !task.is_automatic) => {
            format!("a person has requested a move to {}", task.side)
        }
        _ if facts.moving().is_some_and(|task| task.from == task.side) => {
            format!("{writer} runs as a standby")
        }
        _ if facts.commits() == Some(Commits::Blocked) => {
            format!("the commits in {writer} wait for a copy that is gone")
        }
        Ports::RunOut => format!("the lease of {writer} has run out"),
        Ports::Unwatched | Ports::Unheard
            if facts.has_data() && !service.has_keeper(writer) && service.role(writer).is_none() =>
        {
            format!("{writer} does not answer")
        }
        _ if let Some(cause) = of_canary => cause,
        _ if has_lost_data(facts) => format!("{writer} lacks data that it had, or has another history"),
        Ports::Down if facts.is(writer, Role::Primary) => {
            format!("the keeper in {writer} finds no server on a port that it protects")
        }
        Ports::Closed | Ports::Following if facts.is(writer, Role::Primary) => format!("{writer} is closed"),
        _ => describe(facts, writer),
    }
}

pub(crate) fn format_outage(name: &str, is_certain: bool, cause: &str) -> String {
    format!("{name} {}: {cause}", if is_certain { "is down" } else { "may be down" })
}

/// What follows from an outage.
struct Outlook {
    text: Option<String>,
    next: String,
    /// Whether it calls a person, if that does not depend on the time.
    needs_person: Option<bool>,
}

fn outlook(text: impl Into<Option<String>>, next: impl Into<String>) -> Outlook {
    Outlook { text: text.into(), next: next.into(), needs_person: None }
}

fn outage(facts: &Facts<'_>) -> Option<Finding> {
    let (name, writer) = (facts.service.name, facts.writer);
    let is_down =
        facts.serves() == Some(false) || facts.fails_clients() || facts.commits() == Some(Commits::Blocked);
    if !is_down && facts.serves().is_some() {
        return None;
    }
    let is_late =
        facts.own_outage_ms() >= PATIENCE_MS && !facts.regions().any(|region| is_returning(facts, region));
    let failure =
        [Job::Start, Job::Move].into_iter().find_map(|job| Some((job, last_failure(facts, job, writer)?)));
    let is_failing = failure.as_ref().is_some_and(|(job, _)| keeps_failing(facts, *job, writer));
    let Outlook { text, next, needs_person } = delay(facts).unwrap_or_else(|| takeover(facts));
    let state = format_outage(name, is_down, &cause(facts));
    let sentences = [state].into_iter().chain(failure.map(|(_, why)| why)).chain(text);
    Some(finding(needs_person.unwrap_or(is_late || is_failing), Vec::from_iter(sentences).join(". "), next))
}

/// Why no successor is considered now.
fn delay(facts: &Facts<'_>) -> Option<Outlook> {
    let (service, writer) = (&facts.service, facts.writer);
    let is_too_long = facts.own_outage_ms() >= MAX_SILENCE_MS;
    Some(if let Some((run, _)) = facts.state.managed_move(service.name) {
        Outlook { needs_person: Some(is_too_long), ..outlook(format!("{run} moves it"), show(facts)) }
    } else if facts.state.automations.off().is_some() {
        outlook("Automation is off".to_owned(), "baton automation on")
    } else if facts.ports(writer) == Ports::Serving && !service.has_agent(writer) {
        outlook(None, service.remedy(writer, Obstacle::NoAgent))
    } else if service.record.is_promoting() && facts.answers(writer) && !is_too_long {
        let text = "`status` has not shown the result of its promotion".to_owned();
        Outlook { needs_person: Some(false), ..outlook(text, show(facts)) }
    } else if facts.commits() == Some(Commits::Blocked) {
        outlook(None, show(facts))
    } else if let Some(other) =
        service.unfenced(writer).filter(|_| facts.is_running(writer) && service.is_whole(writer))
    {
        let text = format!("{other} may still take writes{}", fence_by_hand(facts, writer));
        outlook(text, service.remedy(writer, Obstacle::NoFence))
    } else {
        return None;
    })
}

/// How a person can end the writes of the side that keeps this one from serving, if there is such a side.
fn fence_by_hand(facts: &Facts<'_>, region: &str) -> String {
    match facts.service.unfenced(region) {
        Some(other) if facts.service.lacks_only_keeper(other) => format!(
            ". The host in {other} answers, but its keeper does not. If that cannot start, switch the host off, and record that"
        ),
        Some(other) => format!(". If the host in {other} is off, record that"),
        None => String::new(),
    }
}

/// Which side could take over, or why none can.
fn takeover(facts: &Facts<'_>) -> Outlook {
    let (service, name, writer) = (&facts.service, facts.service.name, facts.writer);
    let has_data = |region: &str| facts.side(region).position().is_some();
    let others = facts.others().filter(|region| service.may_take_over(region));
    let other = others.min_by_key(|region| (!has_data(region), !facts.answers(region), service.rank(region)));
    let loss_ms = |region: &str| service.loss_ms(region).unwrap_or(u64::MAX);
    // If both losses are unknown, the higher position is the best guess.
    let has_less = |other: &str| {
        service.role(other).is_some()
            && loss_ms(writer) <= loss_ms(other)
            && facts.side(other).position() < facts.side(writer).position()
    };
    let prefers_writer =
        has_lost_data(facts) && other.is_some_and(|other| !has_data(other) || has_less(other));
    let fit_writer = (prefers_writer && service.obstacle(writer).is_none()).then_some(writer);
    match (facts.successor().or(fit_writer), other) {
        (Some(side), _) if facts.has_just_failed(Job::Move, side) => {
            outlook(last_failure(facts, Job::Move, side), show(facts))
        }
        (Some(side), _) => {
            let loss = service
                .loss_ms(side)
                .map(|ms| format!(", and would lose up to {}", format(ms.next_multiple_of(100))))
                .unwrap_or_default();
            let need = facts.missing_need();
            let flag = match facts.fails_clients() && facts.serves() == Some(true) {
                _ if side == writer => " --accept-loss",
                true => " --mode ungraceful",
                false => "",
            };
            let is_hopeless = facts.is_down()
                && need.is_none()
                && (facts.has_had_its_chance()
                    || facts.has_just_failed(Job::Start, writer)
                    || !facts.answers(writer)
                    || facts.ports(writer) == Ports::RunOut);
            Outlook {
                text: Some(match need {
                    Some(need) => {
                        format!("{side} could take over{loss}. It needs {need}, which does not serve yet")
                    }
                    None => format!("{side} could take over{loss}"),
                }),
                next: match need {
                    Some(need) => format!("baton service show {need}"),
                    None => format!("baton service move {name} --to {side}{flag}"),
                },
                needs_person: (is_hopeless && !service.file.is_automatic).then_some(true),
            }
        }
        (None, Some(other)) if !facts.would_help(other) => outlook(
            format!("Baton does not fail over, because these regions do not reach {other} either"),
            show(facts),
        ),
        (None, Some(other)) if service.file.beside.is_none() => {
            let best = if prefers_writer { writer } else { other };
            // A person can accept the loss of a side that is stopped, because the move starts it.
            let obstacle = match service.obstacle(best) {
                Some(Obstacle::NotRunning) if facts.side(best).standing != Standing::Copy => {
                    Obstacle::Loss(None)
                }
                obstacle => obstacle.unwrap_or(Obstacle::Loss(service.loss_ms(best))),
            };
            let way_out = match obstacle {
                Obstacle::Loss(_) if best == writer && service.unfenced(best).is_none() => {
                    match has_data(other) || facts.is_running(other) {
                        true => format!(". {other} has less data"),
                        false => format!(
                            ". {}, and may have more data. Start it before you accept the loss, so that Baton can compare both sides",
                            describe(facts, other)
                        ),
                    }
                }
                Obstacle::Loss(_) | Obstacle::NoFence => fence_by_hand(facts, best),
                _ if has_lost_data(facts) && service.agent(best).is_none_or(|agent| !agent.live) => format!(
                    ". If the data in {best} is gone for good, `baton service move {name} --to {writer} --accept-loss` gives it up"
                ),
                _ => String::new(),
            };
            let text =
                format!("Baton does not fail over, because {}{way_out}", service.describe(best, obstacle));
            outlook(text, service.remedy(best, obstacle))
        }
        (None, _) => match service.file.beside.as_ref().filter(|_| facts.missing_need().is_some()) {
            Some(other) => outlook(
                format!("It runs beside {other}, and waits for that"),
                format!("baton service show {other}"),
            ),
            None if !service.has_agent(writer) => outlook(None, service.remedy(writer, Obstacle::NoAgent)),
            None => outlook(None, show(facts)),
        },
    }
}

fn own_commits(facts: &Facts<'_>, region: &str) -> Option<Finding> {
    let (side, name) = (facts.side(region), facts.service.name);
    let text = || {
        format!(
            "{name} in {region} may have commits that {} lacks, and nobody has announced their loss. It stays closed until they are discarded",
            facts.writer
        )
    };
    side.has_own_commits()
        .then(|| finding(true, text(), format!("baton service discard {name} {region} --reason \"…\"")))
}

pub(crate) fn keeps_failing(facts: &Facts<'_>, job: Job, region: &str) -> bool {
    let streak = facts.streak(job, region);
    let failures = streak.iter().take_while(|one| one.failure.is_some() && one.task.is_automatic).count();
    failures >= MAX_FAILURES || streak.len() >= MAX_REPETITIONS && job != Job::Move
}

pub(crate) fn last_failure(facts: &Facts<'_>, job: Job, region: &str) -> Option<String> {
    let streak = facts.streak(job, region);
    let EndedTask { run, failure, .. } = streak.first()?;
    match failure {
        Some(why) => Some(format!("{run} has failed in {region}: {why}")),
        None => (streak.len() >= MAX_REPETITIONS).then(|| {
            format!("{run} has succeeded in {region}, like the runs before it, but its effect does not last")
        }),
    }
}

pub(crate) fn status_failure(facts: &Facts<'_>, region: &str) -> Option<Finding> {
    let (why, since_ms) = facts.side(region).failure.as_ref().filter(|_| facts.service.has_agent(region))?;
    let text = format!("`status` of {} fails in {region}: {why}", facts.service.name);
    Some(finding(facts.now_ms >= since_ms + PATIENCE_MS, text, show(facts)))
}

/// A verb that fails on a side that is not yet as it should be.
fn failing_verb(facts: &Facts<'_>, region: &str) -> Option<Finding> {
    let service = &facts.service;
    if let Some(found) = status_failure(facts, region) {
        return Some(found);
    }
    let is_unfinished = |job: &Job| match job {
        Job::Route => service.record.routed.as_deref() != Some(region),
        Job::Synchronize => facts.commits() != Some(Commits::Synchronous),
        Job::Stop => !facts.is(region, Role::Stopped),
        _ if facts.has_data() => !service.follows(region),
        _ => facts.beside() == Some(region),
    };
    let jobs: &[Job] = match region == facts.writer {
        true => &[Job::Route, Job::Synchronize],
        false if facts.has_data() => &[Job::Follow, Job::Stop, Job::Start],
        false => &[Job::Stop, Job::Move],
    };
    let (job, why) = jobs
        .iter()
        .filter(|job| is_unfinished(job))
        .find_map(|job| Some((*job, last_failure(facts, *job, region)?)))?;
    Some(finding(keeps_failing(facts, job, region), why, show(facts)))
}

fn no_successor(facts: &Facts<'_>, region: &str) -> Option<Finding> {
    let (service, name) = (&facts.service, facts.service.name);
    let (why, next) = match service.obstacle(region) {
        // The problems of keepers say more.
        Some(Obstacle::NoKeeper) => return None,
        Some(Obstacle::Never) => {
            let text = || format!("{region} does not follow {}", facts.writer);
            return (facts.has_data() && !service.follows(region))
                .then(|| finding(false, text(), show(facts)));
        }
        Some(Obstacle::NoAgent) => {
            (service.describe(region, Obstacle::NoAgent), service.remedy(region, Obstacle::NoAgent))
        }
        Some(Obstacle::NoFence) if facts.lacks_permit() => {
            ("its keepers have no permit yet".to_owned(), show(facts))
        }
        None if !facts.has_data() => return None,
        None | Some(Obstacle::Loss(None)) if !service.follows(region) => {
            (format!("{region} does not follow {}", facts.writer), show(facts))
        }
        Some(obstacle) => (service.describe(region, obstacle), show(facts)),
        None if !service.is_witness(region) => {
            (format!("{} has not confirmed a lease that can run out", facts.writer), show(facts))
        }
        None => return None,
    };
    Some(finding(false, format!("{name} cannot fail over to {region}: {why}"), next))
}

/// The warnings in the present answers of `status`, each once.
pub(crate) fn warnings(facts: &Facts<'_>) -> Vec<Finding> {
    let of_side = |region| facts.service.last_status(region)?.warning.as_deref();
    let warn =
        |text| finding(false, format!("`status` of {} warns: {text}", facts.service.name), show(facts));
    BTreeSet::from_iter(facts.regions().filter_map(of_side)).into_iter().map(warn).collect()
}

/// Automation is off, or a part of the service is not registered.
pub(crate) fn unattended(facts: &Facts<'_>) -> Vec<Finding> {
    let name = facts.service.name;
    let off = facts.state.automations.off().map(|_| {
        finding(false, format!("automation is off, so Baton would not recover {name}"), "baton automation on")
    });
    let missing =
        facts.state.missing_parts(name).into_iter().map(|problem| finding(false, problem.what, problem.next));
    off.into_iter().chain(missing).collect()
}

fn while_serving(facts: &Facts<'_>) -> Vec<Finding> {
    let (service, name, writer) = (&facts.service, facts.service.name, facts.writer);
    let mut all = Vec::new();
    if facts.serves() != Some(true) {
        return all;
    }
    if !service.has_agent(writer) {
        all.push(finding(
            false,
            service.describe(writer, Obstacle::NoAgent),
            service.remedy(writer, Obstacle::NoAgent),
        ));
    }
    if service.file.has_plan(Job::Route) && service.record.routed.as_deref() != Some(writer) {
        all.push(finding(
            false,
            format!("`route` has not pointed the clients of {name} at {writer} yet"),
            show(facts),
        ));
    }
    if facts.others().next().is_some() && !facts.others().any(|region| service.may_take_over(region)) {
        all.push(finding(
            false,
            format!("{name} cannot fail over, because all other sides have `failover: never`"),
            "baton apply FILE",
        ));
    }
    if let Some(other) =
        service.file.beside.as_ref().filter(|_| facts.missing_need().is_none() && facts.beside().is_none())
    {
        all.push(finding(
            false,
            format!("{name} has no side in the region in which {other} serves"),
            "baton apply FILE",
        ));
    }
    if facts.commits() == Some(Commits::Alone) {
        all.push(finding(false, format!("the commits of {name} wait for no copy"), show(facts)));
    }
    if facts.has_data() && facts.age_ms(writer) >= MAX_STILL_MS && !facts.has_shown_a_commit() {
        let text = format!(
            "the `position` of {name} has never risen, so Baton would not notice that a copy lacks writes. Write something, or correct `status`"
        );
        all.push(finding(false, text, show(facts)));
    }
    all.extend(unattended(facts));
    if facts.is_flapping() {
        let text = format!(
            "{name} has failed over three times in ten minutes. Until the first of them is ten minutes old, it moves only from a primary that is stopped, lost, closed or a standby"
        );
        all.push(finding(
            !facts.has_flapped_before(),
            text,
            format!("baton run list --plan {}", Job::Move.plan(name)),
        ));
    }
    all
}
