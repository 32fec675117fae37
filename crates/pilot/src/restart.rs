//! The next step of a restart. The other rows start each side again and let it follow, as after a crash.

mod progress;

use baton_engine::managed::{Commits, Next, Order, Phase, Restart, RestartStep, Topology, Turn};
use baton_engine::services::Obstacle;
use baton_plan::finding::{DIFFERENCES, Finding, FindingKind};
use baton_plan::managed::Job;

pub(crate) use self::progress::concern_of;
pub use self::progress::describe_restart;
use crate::concern::PATIENCE_MS;
use crate::facts::{Facts, MINUTE_MS};
use crate::problems::verbs::{keeps_failing, last_failure};
use crate::verdict::{Verdict, Why};
use crate::{entry_points, traffic};

/// A large host needs minutes to boot.
const RETURN_MS: u64 = 15 * MINUTE_MS;
/// The other sides carry all traffic for this long, before a drained one is maintained.
const RELIEF_MS: u64 = 10_000;

/// Why a restart cannot go on now.
struct Hindrance {
    text: String,
    /// The restart ends if it has not got on for this long.
    patience_ms: u64,
}

fn hinder<T>(patience_ms: u64, text: String) -> Result<T, Hindrance> {
    Err(Hindrance { text, patience_ms })
}

/// The last row for the service, so that a real failure comes first.
pub(crate) fn row<'a>(facts: &Facts<'a>) -> Verdict<'a> {
    let Some(restart) = facts.service.record.open_restart() else { return Verdict::Pass };
    let step = match next_step(facts, restart) {
        Ok(step) => step,
        Err(Hindrance { text, patience_ms })
            if facts.now_ms.saturating_sub(restart.since_ms) >= patience_ms =>
        {
            RestartStep::GiveUp(text)
        }
        Err(_) => return Verdict::Pass,
    };
    Verdict::act(Order::Restart(step), Why::Restarting)
}

fn next_step(facts: &Facts<'_>, restart: &Restart) -> Result<RestartStep, Hindrance> {
    let service = &facts.service;
    // A run has its own limits.
    if let Some((run, task)) = service.record.tasks.iter().next() {
        return hinder(u64::MAX, format!("{run} {}", crate::work::describe(service.record, task)));
    } else if service.record.unreleased.is_some() {
        return hinder(0, "the service is being deleted".to_owned());
    }
    match &restart.turn {
        Some(turn) if turn.phase != Phase::Leaving => await_return(facts, restart, turn),
        Some(turn) if turn.side == facts.primary => Ok(RestartStep::Pass),
        Some(turn) => await_leave(facts, restart, &turn.side),
        None => choose(facts, restart),
    }
}

/// The primary comes last, after a planned move.
fn choose(facts: &Facts<'_>, restart: &Restart) -> Result<RestartStep, Hindrance> {
    let next = restart.left.iter().find(|region| *region != facts.primary);
    if let Some(failure) = restart.failure.as_ref().filter(|_| next.is_none()) {
        return hinder(0, failure.clone());
    }
    let has_begun = facts.regions().any(|region| restart.is_done(region));
    let patience_ms = if has_begun { RETURN_MS } else { PATIENCE_MS };
    require_whole(facts, None, patience_ms)?;
    let must_move = !restart.is_done(facts.primary);
    for region in facts.regions() {
        let refuses =
            |one: &Finding| one.kind == FindingKind::Fragile || must_move && one.kind.refuses_move(false);
        require_examined(facts, restart, region, patience_ms)?;
        require_no_finding(facts, region, 0, refuses)?;
    }
    if let Some(side) = next {
        require_spare_host(facts, restart, side)?;
        return Ok(RestartStep::Choose(side.clone()));
    }
    let has_failed = |region: &str| has_failed_as_primary(facts, restart, region);
    match (facts.service.likely_successor(has_failed), facts.others().find(|region| has_failed(region))) {
        _ if !must_move => Ok(RestartStep::Pass),
        (Some(side), _) => Ok(RestartStep::Move(side.to_owned())),
        (None, Some(side)) => {
            hinder(0, format!("{side} has just failed as the primary, so Baton does not move there again"))
        }
        (None, None) => hinder(0, "no other side may take over".to_owned()),
    }
}

/// Whether a failover has left a side since the last step of the restart.
fn has_failed_as_primary(facts: &Facts<'_>, restart: &Restart, region: &str) -> bool {
    facts.service.record.ended.iter().map(|ended| &ended.task).any(|task| {
        task.job == Job::Move && task.is_automatic && task.from == region && task.began_ms >= restart.since_ms
    })
}

/// Commits and traffic must have left the side, and with `maintain` its whole host.
fn await_leave(facts: &Facts<'_>, restart: &Restart, side: &str) -> Result<RestartStep, Hindrance> {
    let others = neighbours(facts, restart, side);
    let all = || others.iter().chain([facts]);
    if let Some(one) = all().find(|one| one.side(side).share.is_in() == Some(true)) {
        return hinder(
            0,
            format!(
                "{} in {side} has got its traffic back, because clients or a person needed it",
                one.service.name
            ),
        );
    }
    require_whole(facts, Some(side), MINUTE_MS)?;
    require_spare_host(facts, restart, side)?;
    for one in all() {
        let (name, own) = (one.service.name, one.side(side));
        if one.awaits(side) {
            return hinder(MINUTE_MS, format!("the commits of {name} still wait for {side}"));
        } else if own.share.percent.is_some()
            && (one.is_busy(side, Job::Drain) || facts.now_ms < own.changed_ms + RELIEF_MS)
        {
            return hinder(RETURN_MS, format!("waiting to see that {name} can do without {side}"));
        }
    }
    Ok(RestartStep::Stop)
}

fn await_return(
    facts: &Facts<'_>,
    restart: &Restart,
    Turn { side, known, phase, .. }: &Turn,
) -> Result<RestartStep, Hindrance> {
    let service = &facts.service;
    let is_heard = service.agent(side).is_some_and(|agent| agent.live);
    if *phase == Phase::Maintaining && is_heard {
        return hinder(u64::MAX, format!("`maintain` has not ended in {side}"));
    } else if service.is_maintained(side) && is_heard {
        return hinder(
            RETURN_MS,
            format!("`maintain` has ended in {side}; waiting in case its host reboots"),
        );
    } else if !service.has_agent(side) || service.role(side).is_none() && facts.side(side).failure.is_none() {
        return hinder(RETURN_MS, format!("waiting for an answer from {side}"));
    } else if !restart.is_done(side) {
        return hinder(
            0,
            restart.failure.clone().unwrap_or_else(|| format!("a command for {side} has not run")),
        );
    }
    require_whole(facts, None, RETURN_MS)?;
    require_examined(facts, restart, side, RETURN_MS)?;
    // The primary gets its new settings last.
    let is_new = |one: &Finding| one.kind.degrades() && !known.contains(&one.name) && one.name != DIFFERENCES;
    require_no_finding(facts, side, PATIENCE_MS, is_new)?;
    Ok(RestartStep::Pass)
}

/// The service must serve, and all of its sides and entry points must do their part, except for the side that is `leaving`.
fn require_whole(facts: &Facts<'_>, leaving: Option<&str>, patience_ms: u64) -> Result<(), Hindrance> {
    let (service, name) = (&facts.service, facts.service.name);
    if service.topology == Topology::ActiveActive {
        return traffic::shortfall(facts, leaving)
            .map_or(Ok(()), |text| hinder(patience_ms, format!("for {name}, {text}")));
    } else if !facts.is_sound() || facts.condition.serves() != Some(true) || !facts.is_routed() {
        return hinder(patience_ms, format!("waiting until {name} is seen to serve"));
    }
    for region in facts.others().filter(|region| leaving != Some(region)) {
        if facts.has_data() && !(service.follows(region) && service.takes_clients(region)) {
            let failing =
                [Job::Follow, Job::Start].into_iter().find(|job| keeps_failing(facts, *job, region));
            return match failing.and_then(|job| last_failure(facts, job, region)) {
                Some(failure) if !service.follows(region) => hinder(PATIENCE_MS, failure),
                _ => hinder(patience_ms, format!("{name} in {region} does not follow {}", facts.primary)),
            };
        } else if let Some(obstacle) =
            service.obstacle(region).filter(|one| !matches!(one, Obstacle::Never | Obstacle::Loss(_)))
        {
            return hinder(patience_ms, service.describe(region, obstacle));
        } else if service.may_take_over(region)
            && service.record.behind_ms(region) > Some(2 * service.file.interval_ms)
        {
            return hinder(patience_ms, format!("{name} in {region} has not caught up"));
        }
    }
    entry_points::outage(facts)
        .or(entry_points::concerns(facts).pop())
        .map_or(Ok(()), |one| hinder(patience_ms, one.question.text))
}

fn require_examined(
    facts: &Facts<'_>,
    restart: &Restart,
    region: &str,
    patience_ms: u64,
) -> Result<(), Hindrance> {
    let side = facts.side(region);
    match &side.examination.failure {
        _ if facts.service.file.examine.is_none() => Ok(()),
        Some(failure) if facts.now_ms >= failure.since_ms + PATIENCE_MS / 2 => {
            hinder(patience_ms, format!("`examine` fails in {region}: {}", failure.why))
        }
        None if side.examination.asked_ms > restart.since_ms.max(side.changed_ms) => Ok(()),
        _ => hinder(patience_ms, format!("waiting for the findings of {region}")),
    }
}

fn require_no_finding(
    facts: &Facts<'_>,
    region: &str,
    patience_ms: u64,
    counts: impl Fn(&Finding) -> bool,
) -> Result<(), Hindrance> {
    let found = facts.service.findings(region).find(|one| counts(one));
    found.map_or(Ok(()), |one| hinder(patience_ms, format!("in {region}, {}", one.advice())))
}

/// The other services that `maintain` can interrupt.
fn neighbours<'a>(facts: &Facts<'a>, restart: &Restart, side: &str) -> Vec<Facts<'a>> {
    let all = if restart.maintains { facts.state.neighbours(&facts.service, side) } else { Vec::new() };
    all.iter().filter_map(|other| Facts::of(facts.state, other.name, facts.service.now)).collect()
}

/// The person may have no right to move another service, so Baton does not.
fn require_spare_host(facts: &Facts<'_>, restart: &Restart, side: &str) -> Result<(), Hindrance> {
    for other in neighbours(facts, restart, side) {
        let name = other.service.name;
        if other.service.relies_on(side) {
            let may_leave = other.service.file.beside.is_some() || other.moving().is_some();
            let next = Next::Enter(
                name,
                other
                    .service
                    .likely_successor(|region| !restart.is_done(region) && region != facts.primary)
                    .unwrap_or("REGION"),
            );
            return hinder(
                if may_leave { RETURN_MS } else { 0 },
                format!("the host in {side} has the primary of {name}; run `{next}`"),
            );
        } else if other.service.record.pause.is_some() {
            return hinder(
                0,
                format!(
                    "{name} is paused, and has a side on the host in {side}; run `{}`",
                    Next::Resume(name)
                ),
            );
        }
        require_whole(&other, Some(side), RETURN_MS)?;
    }
    Ok(())
}

impl Facts<'_> {
    /// Whether the commits of the primary may wait for a copy.
    pub(crate) fn awaits(&self, region: &str) -> bool {
        self.commits().is_some_and(|commits| commits != Commits::Alone)
            && self.awaited().is_none_or(|awaited| awaited.contains(region))
    }
}
