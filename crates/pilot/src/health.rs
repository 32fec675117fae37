//! The health of a service, whether Baton manages it or not.

use baton_engine::managed::{Health, Topology};
use baton_engine::services::Arrival;
use baton_engine::{Stamp, State};

use crate::canary::Results;
use crate::facts::Facts;
use crate::handwritten::Handwritten;
use crate::problems::outage;
use crate::{entry_points, traffic};

/// A service at one time.
pub(crate) enum Judged<'a> {
    /// It has one writer.
    Managed(Facts<'a>),
    ActiveActive(Facts<'a>),
    Handwritten(Handwritten<'a>),
}

impl<'a> Judged<'a> {
    pub(crate) fn of(state: &'a State, name: &'a str, now: Stamp) -> Option<Judged<'a>> {
        Some(match Facts::of(state, name, now) {
            Some(facts) if facts.service.topology == Topology::ActiveActive => Judged::ActiveActive(facts),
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
        match self {
            Judged::Managed(facts) | Judged::ActiveActive(facts) if facts.service.record.pause.is_some() => {
                Health::Paused
            }
            _ => self.health_for_clients(),
        }
    }

    /// The same, but a pause does not hide whether it serves.
    pub(crate) fn health_for_clients(&self) -> Health {
        match self {
            Judged::Managed(facts) if facts.service.arrival() == Arrival::Barred => Health::Down,
            _ => self.health_of_servers(),
        }
    }

    /// The same without its entry points.
    pub(crate) fn health_of_servers(&self) -> Health {
        let serves = match self {
            Judged::ActiveActive(facts) => traffic::serves(facts),
            Judged::Managed(facts) => facts.condition.serves().or(facts.canary.has_success().then_some(true)),
            Judged::Handwritten(one) => return one.health(),
        };
        serves.map_or(Health::Unknown, |serves| if serves { Health::Serving } else { Health::Down })
    }

    /// Why it is down, in a few words.
    pub(crate) fn cause(&self) -> String {
        match self {
            Judged::ActiveActive(facts) => traffic::cause(facts),
            Judged::Managed(facts) if self.health_of_servers() == Health::Serving => {
                entry_points::cause(facts)
            }
            Judged::Managed(facts) => outage::cause(facts),
            Judged::Handwritten(one) => one.cause(),
        }
    }
}
