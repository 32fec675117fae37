//! The health of a service, whether Baton manages it or not.

use baton_engine::managed::{Commits, Health};
use baton_engine::{Stamp, State};

use crate::canary::Results;
use crate::facts::Facts;
use crate::problems::{self, Finding};
use crate::traffic;

/// A service at one time.
pub(crate) enum Judged<'a> {
    Managed(Facts<'a>),
    Handwritten(Handwritten<'a>),
}

pub(crate) struct Handwritten<'a> {
    state: &'a State,
    name: &'a str,
    canary: Results<'a>,
    now_ms: u64,
}

impl<'a> Judged<'a> {
    pub(crate) fn of(state: &'a State, name: &'a str, now: Stamp) -> Option<Judged<'a>> {
        Some(match Facts::of(state, name, now) {
            Some(facts) => Judged::Managed(facts),
            None => Judged::Handwritten(Handwritten {
                state,
                name,
                canary: Results::of(state, name)?,
                now_ms: now.time_ms,
            }),
        })
    }

    /// Its health, if it has no problem.
    pub(crate) fn health(&self) -> Health {
        let serves = match self {
            Judged::Managed(facts) if facts.service.record.pause.is_some() => return Health::Paused,
            Judged::Managed(facts) if facts.service.file.is_active_active() => traffic::serves(facts),
            Judged::Managed(facts) if facts.commits() == Some(Commits::Blocked) || facts.fails_clients() => {
                Some(false)
            }
            Judged::Managed(facts) => facts.serves().or(facts.canary.has_success().then_some(true)),
            Judged::Handwritten(one) if one.canary.has_success() => Some(true),
            Judged::Handwritten(one) if one.canary.outage().is_some() => Some(false),
            Judged::Handwritten(Handwritten { state, name, .. }) => match state.serves(name) {
                // Only a stop on purpose begins no outage.
                Some(false) if state.outage_wall_ms(name).is_none() => return Health::Paused,
                serves => serves,
            },
        };
        serves.map_or(Health::Unknown, |serves| if serves { Health::Serving } else { Health::Down })
    }

    /// Why it is down, in a few words.
    pub(crate) fn cause(&self) -> String {
        match self {
            Judged::Managed(facts) if facts.service.file.is_active_active() => traffic::cause(facts),
            Judged::Managed(facts) => problems::cause(facts),
            Judged::Handwritten(Handwritten { state, name, canary, .. }) => {
                canary.outage().unwrap_or_else(|| {
                    let mut sides = state.service_status(name).into_iter().flat_map(|status| status.regions);
                    let found = sides.find_map(|side| match side.reason {
                        _ if side.is_silent => Some(format!("{} is silent", side.region)),
                        reason => Some(format!("{}: {}", side.region, reason?)),
                    });
                    found.unwrap_or_else(|| "no side is active".to_owned())
                })
            }
        }
    }

    /// The page about the canary of a service with handwritten plans. A managed service has its own questions.
    pub(crate) fn canary_page(&self) -> Option<String> {
        let Judged::Handwritten(one) = self else { return None };
        let finding = one.canary.findings(0, one.now_ms).into_iter().find(|finding| finding.needs_person)?;
        (!one.state.is_attended(one.name)).then_some(finding.question.text)
    }

    /// What is wrong, the most urgent first. With handwritten plans, the engine knows further problems.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        match self {
            Judged::Managed(facts) => problems::find(facts),
            Judged::Handwritten(Handwritten { state, canary, now_ms, .. }) => {
                canary.findings(0, *now_ms).into_iter().chain(canary.absence(state)).collect()
            }
        }
    }
}
