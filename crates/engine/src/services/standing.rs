//! What the record of a service counts as now. An isolation or a silence is checked each time that it is used.

use baton_lease::Ports;
use baton_plan::Automation;
use baton_plan::automation::Kind;
use baton_plan::params::ParamScope;
use baton_plan::service::Service;
use baton_plan::since::Rules;

use crate::agents::state::{Agent, Agents};
use crate::automations::state::Automations;
use crate::data::datasets::Datasets;
use crate::locks::Locks;
use crate::log::{Rejection, Stamp};
use crate::regions::state::{Contacts, Lost, LostRegions};
use crate::services::state::{Activity, Doubt, IsolationFacts, LateStop, ServiceState, Services, Side};

/// Whether a side serves. This never permits an activation: only `atMost` does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Serves {
    Yes,
    No,
    CannotTell,
}

/// The facts about regions on which the count of a service depends.
#[derive(Clone)]
pub(crate) struct Regions<'a> {
    pub(crate) lost: &'a LostRegions,
    pub(crate) contacts: &'a Contacts,
    pub(crate) agents: &'a Agents,
    /// The log entry of the last restore.
    pub(crate) restored: u64,
}

impl Regions<'_> {
    /// Whether the region was declared lost, its machines are off, or the isolation for this service holds.
    pub(crate) fn is_isolated(&self, region: &str, side: &Side) -> bool {
        let holds = |lost: &Lost| {
            let has_lapsed = match lost.isolated_by {
                None => !self.contacts.is_still_declared(region, lost),
                Some(_) => lost.at.index <= self.restored,
            };
            !has_lapsed && lost.at.index > side.activated
        };
        let is_isolated_by = |run: &String| {
            self.contacts.isolated().get(&(region.to_owned(), run.clone())).is_some_and(holds)
                || self.contacts.confirmed().iter().any(|(new, _)| new.region == region && new.run == *run)
        };
        self.lost.get(region).is_some_and(holds) || side.isolated_by.as_ref().is_some_and(is_isolated_by)
    }

    pub(crate) fn isolation_facts(&self) -> IsolationFacts {
        let lost = self.lost.iter().map(|(region, lost)| {
            (region.clone(), lost.at.index, self.contacts.is_still_declared(region, lost))
        });
        IsolationFacts {
            lost: lost.collect(),
            isolations: self.contacts.isolated().len(),
            restored: self.restored,
        }
    }

    /// The value that counts.
    pub(crate) fn activity<'a>(&self, region: &str, side: &'a Side) -> &'a Activity {
        if self.is_isolated(region, side) { &Activity::Inactive } else { &side.activity }
    }

    pub(crate) fn serves(&self, region: &str, side: &Side) -> Serves {
        self.serves_as(region, side, self.activity(region, side))
    }

    /// Whether a side with this activity serves.
    pub(crate) fn serves_as(&self, region: &str, side: &Side, activity: &Activity) -> Serves {
        match activity {
            Activity::Active => match side.history.health {
                Ports::Serving => Serves::Yes,
                Ports::Unwatched if !self.is_silent(region) => Serves::Yes,
                Ports::Down | Ports::RunOut | Ports::Closed => Serves::No,
                _ => Serves::CannotTell,
            },
            Activity::Inactive | Activity::Unknown(Doubt::Drift { found_active: false }) => Serves::No,
            Activity::Unknown(_) => Serves::CannotTell,
        }
    }

    /// Whether a side serves by the record, but its check has not run since its agent was away.
    pub(crate) fn awaits_check(&self, service: &Service, region: &str, side: &Side) -> bool {
        service.check.is_some()
            && self.serves(region, side) == Serves::Yes
            && (side.history.check_due_ms.is_some() || !self.agents.has_live_in(region))
    }

    /// When a silent region last answered a coordinator, in cluster time.
    pub(super) fn last_contact_ms(&self, region: &str) -> Option<u64> {
        if !self.is_silent(region) {
            return None;
        }
        self.contacts.by_region().get(region)?.last_answer_ms
    }

    /// When a region was last heard, if it is silent or was declared lost.
    pub(crate) fn lost_since_wall_ms(&self, region: &str) -> Option<i64> {
        let silent_ms = self.contacts.by_region().get(region).and_then(|contact| contact.last_answer_wall_ms);
        silent_ms.or_else(|| Some(self.lost.get(region)?.at.stamp.wall_ms))
    }

    /// Whether the agent that can report the end of this stop is live.
    pub(crate) fn can_report(&self, late: &LateStop) -> bool {
        self.agents.instance(&late.instance).is_some_and(|agent| agent.live && agent.join.host == late.host)
    }

    /// Whether the region is silent or lost.
    pub(crate) fn is_gone(&self, region: &str) -> bool {
        self.is_silent(region) || self.lost.contains_key(region)
    }

    /// Whether the region has stopped answering. A region without any process of Baton is never silent.
    pub(crate) fn is_silent(&self, region: &str) -> bool {
        let is_known =
            self.contacts.by_region().contains_key(region) || self.agents.in_region(region).next().is_some();
        is_known && !self.contacts.is_heard(region) && !self.agents.has_live_in(region)
    }
}

/// The file of a service.
pub(crate) fn file<'a>(automations: &'a Automations, name: &str) -> Option<&'a Service> {
    match &automations.get(Kind::Service, name)?.automation {
        Automation::Service(service) => Some(service),
        _ => None,
    }
}

/// Whether an agent of a region speaks for the service's host there. If the check names an agent, only that one does.
pub(crate) fn is_agent_of(service: &Service, region: &str, agent: &str) -> bool {
    let named = service.check.as_ref().and_then(|check| check.agent.as_ref());
    let params = [("region".to_owned(), region.to_owned())].into();
    named.and_then(|name| name.render(&ParamScope(&params)).ok()).is_none_or(|name| name == agent)
}

/// All services, with the facts on which their records depend.
pub(crate) struct Records<'a> {
    pub(crate) automations: &'a Automations,
    pub(crate) services: &'a Services,
    pub(crate) regions: Regions<'a>,
    pub(crate) locks: &'a Locks,
    pub(crate) datasets: &'a Datasets,
    pub(crate) rules: Rules,
    pub(crate) now: Stamp,
}

impl<'a> Records<'a> {
    /// The file and the record of a service.
    pub(crate) fn find(&self, name: &str) -> Option<(&'a Service, &'a ServiceState)> {
        let record = self.services.by_name().get(name)?;
        Some((file(self.automations, name)?, record))
    }

    /// The regions in which a service counts as active, in the order of its file.
    pub(crate) fn active(&self, name: &str) -> impl Iterator<Item = &'a str> {
        let sides = self.find(name).into_iter().flat_map(|(service, record)| {
            service.regions.iter().filter_map(|region| record.sides.get_key_value(region))
        });
        sides
            .filter(|(region, side)| *self.regions.activity(region, side) == Activity::Active)
            .map(|(region, _)| &**region)
    }

    /// The regions in which a service serves.
    pub(crate) fn serving(&self, name: &str) -> impl Iterator<Item = &'a str> {
        self.active(name).filter(move |region| {
            self.services
                .side(name, region)
                .is_some_and(|side| self.regions.serves(region, side) == Serves::Yes)
        })
    }

    /// Since when the check or the lease has denied a side that was active.
    pub(crate) fn down_since_ms(&self, name: &str, region: &str) -> Option<u64> {
        let side = self.services.side(name, region).filter(|_| !self.services.is_managed(name))?;
        if side.activity == Activity::Active && self.is_lost_without_timer((name, region)) {
            return Some(side.history.health_since_ms);
        }
        if side.history.health != Ports::Unwatched {
            return side.down_with_lease_ms();
        }
        let is_denied = side.activity == Activity::Unknown(Doubt::Drift { found_active: false });
        if is_denied { side.history.denied_ms } else { None }
    }

    /// Whether a side that was down serves again, has been replaced, or was stopped on purpose.
    pub(crate) fn is_outage_over(&self, name: &str, region: &str) -> bool {
        let Some(((service, record), side)) = self.find(name).zip(self.services.side(name, region)) else {
            return true;
        };
        self.down_since_ms(name, region).is_none()
            && (self
                .serving(name)
                .any(|other| other != region || !self.regions.awaits_check(service, region, side))
                || !record.last_active.contains(region)
                || side.history.is_stopped_on_purpose)
    }

    /// Whether a side is down, or a run has stopped it without a successor.
    pub(crate) fn is_still_down(&self, name: &str, region: &str) -> bool {
        let is_stopped = |side: &Side| {
            matches!(side.activity, Activity::Inactive | Activity::Unknown(Doubt::Attempt { .. }))
        };
        self.down_since_ms(name, region).is_some()
            || self.services.side(name, region).is_some_and(is_stopped) && !self.is_outage_over(name, region)
    }

    /// Since when a side that nothing has stopped on its host has had an agent again, if another side serves or is being activated.
    pub(crate) fn returned_since_ms(&self, name: &str, region: &str) -> Option<u64> {
        let side = self.services.side(name, region).filter(|_| !self.services.is_managed(name))?;
        if side.history.health == Ports::Closed {
            return self.rejoinable_since_ms(name, region);
        }
        let since_ms = side.history.returned_ms?;
        if self.regions.is_isolated(region, side) {
            return None;
        }
        let (service, record) = self.find(name)?;
        let is_successor = |(other, state): (&String, &Side)| {
            let is_being_activated = state.activated > side.activated
                && state.history.activation.is_none()
                && matches!(state.activity, Activity::Unknown(Doubt::Attempt { may_act: true, .. }));
            other != region && (is_being_activated || self.regions.serves(other, state) == Serves::Yes)
        };
        let is_back = |agent: &Agent| agent.live && is_agent_of(service, region, &agent.join.instance.agent);
        (self.regions.agents.in_region(region).any(is_back) && record.sides.iter().any(is_successor))
            .then_some(since_ms)
    }
}

impl Records<'_> {
    /// Refuses a new file that lacks a region in which its service may be active.
    pub(crate) fn require_active_regions(&self, service: &Service) -> Result<(), Rejection> {
        let name = &service.about.name;
        let Some((_, record)) = self.find(name) else { return Ok(()) };
        let is_dropped = |region: &String| !service.regions.contains(region);
        let mut standing = record
            .sides
            .iter()
            .filter(|(region, side)| *self.regions.activity(region, side) != Activity::Inactive);
        if let Some((region, side)) = standing.find(|(region, _)| is_dropped(region)) {
            return Err(Rejection::Refused(format!(
                "service `{name}` cannot lose region {region}, where it is {}; deactivate it there with a run, or with \
                 `baton service set {name} {region} inactive --reason \"…\"`",
                side.activity.word()
            )));
        }
        Ok(())
    }

    /// The new value after a check. A check never proves a region inactive, because a crashed server can start again.
    pub(crate) fn activity_after_check(&self, name: &str, region: &str, is_active: bool) -> Option<Activity> {
        let (service, record) = self.find(name).filter(|(_, record)| !record.is_changing())?;
        let side = record.sides.get(region)?;
        // A server behind closed ports may still believe that it is active.
        let is_active =
            is_active && (side.activity == Activity::Active || !self.is_kept_closed((name, region)));
        let drift = Activity::Unknown(Doubt::Drift { found_active: is_active });
        let has_room = || {
            let others = record.sides.iter().filter(|(other, _)| *other != region);
            let standing =
                others.filter(|(other, side)| *self.regions.activity(other, side) != Activity::Inactive);
            service.at_most.is_none_or(|most| standing.count() < most as usize)
        };
        let next = match &side.activity {
            known @ (Activity::Active | Activity::Inactive) if *known == Activity::of(is_active) => {
                return None;
            }
            Activity::Active | Activity::Inactive => drift,
            // It still has the permit, so no other side has served since its stop.
            Activity::Unknown(Doubt::Drift { found_active: true })
                if is_active && side.history.health == Ports::Serving && has_room() =>
            {
                Activity::Active
            }
            Activity::Unknown(Doubt::Drift { found_active: true }) => return None,
            Activity::Unknown(Doubt::Restored { was_active: Some(was_active) })
                if *was_active != is_active =>
            {
                drift
            }
            // Another side may have taken over since the backup.
            Activity::Unknown(Doubt::Restored { was_active: Some(true) }) if !has_room() => return None,
            Activity::Unknown(Doubt::Restored { was_active: Some(was_active) }) => Activity::of(*was_active),
            Activity::Unknown(_) if !is_active => return None,
            Activity::Unknown(_) => {
                if has_room() {
                    Activity::Active
                } else {
                    drift
                }
            }
        };
        Some(next)
    }
}
