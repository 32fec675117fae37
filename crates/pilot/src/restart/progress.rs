//! What people read about a restart.

use baton_engine::managed::{Health, Next, Restart, RestartEnd};
use baton_engine::{Stamp, State};
use baton_plan::managed::Job;

use super::next_step;
use crate::concern::{Concern, concern};
use crate::facts::Facts;
use crate::problems::show;
use crate::problems::verbs::last_failure;

/// How far the latest restart of a service has come, or how it has ended.
pub fn describe_restart(state: &State, name: &str, now: Stamp) -> Option<String> {
    state.managed(name, now)?.record.restart.as_ref()?;
    describe(&Facts::of(state, name, now)?)
}

/// Why the side whose turn it is has not started.
fn failed_return(facts: &Facts<'_>, restart: &Restart) -> Option<String> {
    let side = restart.turn.as_ref().map(|turn| &turn.side).filter(|side| !facts.is_running(side))?;
    [Job::Start, Job::Follow].into_iter().find_map(|job| last_failure(facts, job, side))
}

fn describe(facts: &Facts<'_>) -> Option<String> {
    let (name, restart) = (facts.service.name, facts.service.record.restart.as_ref()?);
    let is_back = |region: &&str| {
        restart.is_done(region) && restart.turn.as_ref().is_none_or(|turn| turn.side != *region)
    };
    let count = format!("{} of {} sides", facts.regions().filter(is_back).count(), facts.regions().count());
    Some(match &restart.end {
        None => {
            let doing = match next_step(facts, restart) {
                _ if crate::table::hold(facts).is_some() => ": it waits until Baton may act again".to_owned(),
                _ if facts.service.record.health == Health::Down
                    && facts.service.record.ended.back().is_some_and(|last| last.task.job != Job::Move)
                    && facts.moving().is_none_or(|task| task.is_automatic) =>
                {
                    format!(": {name} is down, and its recovery comes first")
                }
                _ if let Some(failure) = failed_return(facts, restart) => format!(": {failure}"),
                Err(hindrance) => format!(": {}", hindrance.text),
                Ok(_) => String::new(),
            };
            format!("{name} is being restarted, and {count} are done{doing}")
        }
        Some(RestartEnd::Succeeded) => {
            format!("all sides of {name} were {}", if restart.maintains { "maintained" } else { "restarted" })
        }
        Some(RestartEnd::Canceled) => format!("the restart of {name} was canceled after {count}"),
        Some(RestartEnd::Refused(why)) => format!("{name} was not restarted: {why}"),
        Some(RestartEnd::Stopped(why)) => format!("the restart of {name} has stopped after {count}: {why}"),
    })
}

/// A restart that is under way, or has stopped half-way.
pub(crate) fn concern_of(facts: &Facts<'_>) -> Option<Concern> {
    let (name, restart) = (facts.service.name, facts.service.record.restart.as_ref()?);
    match restart.end {
        _ if facts.service.record.unreleased.is_some() => None,
        None => Some(concern(false, describe(facts)?, show(facts))),
        Some(RestartEnd::Stopped(_)) => {
            let flag = if restart.maintains { " --maintain" } else { "" };
            let text = format!(
                "{}. Remove the cause and continue, or end it with `{}`",
                describe(facts)?,
                Next::CancelRestart(name)
            );
            Some(concern(true, text, Next::Command(format!("baton service restart {name}{flag}"))))
        }
        Some(_) => None,
    }
}
