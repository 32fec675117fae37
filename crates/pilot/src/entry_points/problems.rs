//! The problems of entry points.

use baton_engine::managed::{EntryPoint, Next, Observation, Standing, Target};
use baton_engine::services::ManagedService;
use baton_plan::duration;
use baton_plan::managed::Job;

use super::barred_since_ms;
use crate::concern::{Concern, PATIENCE_MS, concern, format_outage};
use crate::facts::Facts;
use crate::problems::verbs::{keeps_failing, last_failure};

/// What an entry point does, as the end of a sentence.
pub fn describe_entry_point(service: &ManagedService<'_>, seen: &Observation) -> String {
    match (&seen.standing, &seen.target) {
        (Standing::Unasked, _) => "has not answered yet".to_owned(),
        (Standing::Draining(_), _) => "waits for its transactions to end".to_owned(),
        (Standing::Held(_), _) => "was told to hold its clients".to_owned(),
        (Standing::Faulty(why), _) => format!("is out of line: {why}"),
        (Standing::Stuck(why), _) => format!("is out of line, and could not follow a move: {why}"),
        (Standing::Unobserved(why), Target::Side(region)) => {
            format!("has last led to {region}, and may be out of line: {why}")
        }
        (Standing::Unobserved(why), _) => format!("may be out of line: {why}"),
        (_, Target::Side(region)) if service.now.time_ms < seen.since_ms => {
            let left = duration::describe((seen.since_ms - service.now.time_ms).next_multiple_of(1000));
            format!("leads to {region}, and clients may remember its earlier answer for {left}")
        }
        (_, Target::Side(region)) => format!("sends clients to {region}"),
        (_, Target::Nowhere | Target::Unknown) => {
            format!("has not been pointed at {} yet", service.primary().unwrap_or("the primary"))
        }
    }
}

fn next<'a>(facts: &Facts<'a>, (entry_point, seen): &(EntryPoint, Observation)) -> Next<'a> {
    let unit = match (entry_point, &seen.standing) {
        (EntryPoint::Route, _) => {
            return Next::Command(format!("baton run list --plan {}", Job::Route.plan(facts.service.name)));
        }
        (EntryPoint::Sentinel(_), _) | (_, Standing::Unobserved(_) | Standing::Unasked) => "baton-agent",
        (EntryPoint::Pooler(_), _) => "pgbouncer",
        (EntryPoint::Balancer(_), _) => "haproxy",
    };
    Next::Command(format!(
        "on the host of {}: systemctl status {unit}",
        entry_point.agent().unwrap_or_default()
    ))
}

/// Why no client arrives, although the primary may serve.
pub(crate) fn cause(facts: &Facts<'_>) -> String {
    let first = facts.service.entry_points().into_iter().next();
    let detail = first.map(|(own, seen)| format!("; {own} {}", describe_entry_point(&facts.service, &seen)));
    format!("no entry point leads to {}{}", facts.primary, detail.unwrap_or_default())
}

/// The problem of a service whose entry points all lead elsewhere.
pub(crate) fn outage(facts: &Facts<'_>) -> Option<Concern> {
    let since_ms = barred_since_ms(facts)?;
    let first = facts.service.entry_points().into_iter().next()?;
    let state = format_outage(facts.service.name, true, &cause(facts));
    let failure = last_failure(facts, Job::Route, facts.primary).map(|why| format!(". {why}"));
    let needs_person =
        facts.now_ms >= since_ms + PATIENCE_MS || keeps_failing(facts, Job::Route, facts.primary);
    Some(concern(needs_person, format!("{state}{}", failure.unwrap_or_default()), next(facts, &first)))
}

/// One problem for each entry point that has a flaw, or does not lead to the primary. `outage` has named the first.
pub(crate) fn concerns(facts: &Facts<'_>) -> Vec<Concern> {
    let is_out_of_line = |seen: &Observation| {
        let is_there = seen.side() == Some(facts.primary) && seen.since_ms <= facts.now_ms;
        seen.standing.flaw().is_some() || !is_there && facts.moving().is_none()
    };
    let named = usize::from(barred_since_ms(facts).is_some());
    let is_lost = |(one, _): &(EntryPoint, Observation)| {
        facts.service.agent_beside(one).is_some_and(|agent| !agent.live)
    };
    // Nothing else would tell a person that the hosts of all entry points are gone.
    let are_all_lost = facts.service.entry_points().iter().all(is_lost);
    let all = facts.service.entry_points().into_iter().skip(named).filter(|(_, seen)| is_out_of_line(seen));
    all.map(|one| {
        let (state, hint) =
            (describe_entry_point(&facts.service, &one.1), facts.service.hint_at_silent_host(&one.0));
        let text = format!("for {}, {} {state}{hint}", facts.service.name, one.0);
        let is_overdue = facts.now_ms >= one.1.since_ms.max(facts.side(facts.primary).since_ms) + PATIENCE_MS;
        let needs_person =
            are_all_lost || is_overdue && facts.moving().is_none() && facts.service.misleads(&one);
        // The reason of one that lives has its remedy.
        let is_stuck = matches!(one.1.standing, Standing::Stuck(_));
        concern(needs_person, text, if is_stuck { Next::Show(facts.service.name) } else { next(facts, &one) })
    })
    .collect()
}
