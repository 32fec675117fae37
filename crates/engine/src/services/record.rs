//! Changes the records of services for files, people, checks and restores, and when an isolation begins or ends.

use std::sync::Arc;

use baton_plan::automation::{Kind, NotificationEvent};
use baton_plan::params::is_region;
use baton_plan::service::{Service, lock_of_service};

use crate::log::{Answer, Join, Moment, Rejection, Reply, Request};
use crate::services::standing::is_agent_of;
use crate::services::state::{Activation, Activity, Doubt, History, ServiceState, Side};
use crate::state::State;
use crate::triggers::notify::NotificationMessage;

impl State {
    /// Prepares for a new or changed file. `active` counts only at the first registration, so a later region is inactive.
    pub(crate) fn register_service(&mut self, service: &Service) -> Result<(), Rejection> {
        let name = &service.about.name;
        for data in &service.data {
            if let Some(other) = self.service_of(data).filter(|other| other != name) {
                return Err(Rejection::Refused(format!(
                    "dataset `{data}` follows service `{other}` already; remove it from one of the two files"
                )));
            }
        }
        let known = self.service(name);
        if known.is_some_and(|(old, _)| old == service) {
            return Ok(());
        }
        let mut record = known.map(|(_, record)| record.clone()).unwrap_or_default();
        let is_dropped = |region: &String| !service.regions.contains(region);
        let mut standing = record
            .sides
            .iter()
            .filter(|(region, side)| *self.regions().activity(region, side) != Activity::Inactive);
        if let Some((region, side)) = standing.find(|(region, _)| is_dropped(region)) {
            return Err(Rejection::Refused(format!(
                "service `{name}` cannot lose region {region}, where it is {}; deactivate it there with a run, or with \
                 `baton service set {name} {region} inactive --reason \"…\"`",
                side.activity.word()
            )));
        }
        record.sides.retain(|region, _| !is_dropped(region));
        record.last_active.retain(|region| !is_dropped(region));
        if known.is_none() {
            record.last_active.clone_from(&service.active);
        }
        for region in &service.regions {
            record
                .sides
                .entry(region.clone())
                .or_insert(Side::new(known.is_none() && service.active.contains(region)));
        }
        if service.check.is_none() {
            record.sides.values_mut().for_each(|side| side.history.check_failure = None);
        }
        record.generation += 1;
        self.services.by_name.insert(name.clone(), Arc::new(record));
        Ok(())
    }

    /// Forgets a service, unless a run is changing it.
    pub(crate) fn delete_service(&mut self, name: &str) -> Result<(), Rejection> {
        if let Some(lock) = self.locks.holder(self.rules(), &lock_of_service(name)) {
            return Err(Rejection::Refused(format!(
                "service `{name}` cannot be deleted while {0} changes it; wait for its end with `baton run wait {0}`",
                lock.owner.run
            )));
        }
        self.services.by_name.remove(name);
        Ok(())
    }

    /// The service that a dataset follows.
    pub fn service_of(&self, data: &str) -> Option<&str> {
        let has_data = |name: &&str| {
            self.service(name).is_some_and(|(service, _)| service.data.iter().any(|own| own == data))
        };
        self.service_names().find(has_data)
    }

    /// Takes a person's word on whether a service is active in a region.
    pub(crate) fn set_service(
        &mut self,
        at: Moment,
        request: &Request,
        (name, region): (&str, &str),
        is_active: bool,
        reason: &str,
    ) -> Reply {
        self.require_side(name, region)?;
        if reason.trim().is_empty() {
            return Err(Rejection::Invalid("a decision needs a reason; give it with `--reason`".into()));
        }
        if let Some(run) = self.run_acting_on(name, region) {
            return Err(Rejection::Refused(format!(
                "a step of {run} is changing {name} in {region} right now; wait for its end with `baton run wait {run}`"
            )));
        }
        if self.rules().judges_serving()
            && let Some(side) = self.services.get_mut(name).and_then(|record| record.sides.get_mut(region))
        {
            let history = &mut side.history;
            history.note_change(at, None, &side.activity, is_active);
            history.activation.iter_mut().for_each(|activation| activation.is_unfinished = false);
            history.late_stops.clear();
            history.is_stopped_on_purpose = !is_active;
        }
        self.set_activity(at, (name, region), Some(&request.operator), Activity::of(is_active));
        Ok(Answer::Done)
    }

    /// The run whose attempt is changing a service in a region, on an agent that answers.
    fn run_acting_on(&self, name: &str, region: &str) -> Option<&String> {
        let Activity::Unknown(Doubt::Attempt { run, step, .. }) = &self.services.side(name, region)?.activity
        else {
            return None;
        };
        let attempt = self.runs.get(self.active.get(run)?)?.steps[*step].attempt()?;
        (attempt.is_under_way() && !attempt.lapsed).then_some(run)
    }

    /// Refuses a service that is not registered, and a region that it does not have.
    pub(crate) fn require_side(&self, name: &str, region: &str) -> Result<(), Rejection> {
        self.registered(Kind::Service, name)?;
        match self.service(name).filter(|(_, record)| !record.sides.contains_key(region)) {
            None => Ok(()),
            Some((service, _)) => Err(Rejection::Invalid(format!(
                "service `{name}` has no {}; its regions are {}",
                if is_region(region) { format!("region {region}") } else { "such region".to_owned() },
                service.regions.join(", ")
            ))),
        }
    }

    /// Whether this answer of a service's check would change its record.
    pub fn is_service_news(&self, name: &str, region: &str, is_active: bool) -> bool {
        self.activity_after_check(name, region, is_active).is_some() || self.has_failed_check(name, region)
    }

    /// Whether the log says that the check of a service gives no answer in a region.
    pub fn has_failed_check(&self, name: &str, region: &str) -> bool {
        self.services.side(name, region).is_some_and(|side| side.history.check_failure.is_some())
    }

    /// Notes why the check of a service gives no answer in a region, or that it answers again.
    pub(crate) fn record_failed_check(
        &mut self,
        (name, region): (&str, &str),
        reason: Option<&String>,
    ) -> Reply {
        let has_check = self.service(name).is_some_and(|(service, _)| service.check.is_some());
        if let Some(history) = self.services.history_mut(name, region).filter(|_| has_check) {
            history.check_failure = reason.cloned();
        }
        Ok(Answer::Done)
    }

    /// The new value after a check. A check never proves a region inactive, because a crashed server can start again.
    fn activity_after_check(&self, name: &str, region: &str, is_active: bool) -> Option<Activity> {
        let (service, record) = self.service(name).filter(|(_, record)| !record.is_changing())?;
        let side = record.sides.get(region)?;
        let drift = Activity::Unknown(Doubt::Drift { found_active: is_active });
        let has_room = || {
            let others = record.sides.iter().filter(|(other, _)| *other != region);
            let standing =
                others.filter(|(other, side)| *self.regions().activity(other, side) != Activity::Inactive);
            service.at_most.is_none_or(|most| standing.count() < most as usize)
        };
        let next = match &side.activity {
            known @ (Activity::Active | Activity::Inactive) if *known == Activity::of(is_active) => {
                return None;
            }
            Activity::Active | Activity::Inactive => drift,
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

    /// Takes the confirmed answer of a service's check, unless the service has changed since the check began.
    pub(crate) fn record_service_check(
        &mut self,
        at: Moment,
        (name, region): (&str, &str),
        generation: u64,
        is_active: bool,
    ) -> Reply {
        let is_current = self.service(name).is_some_and(|(_, record)| record.generation == generation);
        if let Some(next) = self.activity_after_check(name, region, is_active).filter(|_| is_current) {
            let is_drift = matches!(next, Activity::Unknown(_));
            if self.rules().judges_serving()
                && let Some(side) =
                    self.services.get_mut(name).and_then(|record| record.sides.get_mut(region))
            {
                side.history.denied_ms = (side.activity == Activity::Active).then_some(at.stamp.time_ms);
                if is_active && side.history.is_fenced_by_hand && !side.may_be_active() {
                    side.history.returned_ms.get_or_insert(at.stamp.time_ms);
                }
            }
            self.set_activity(at, (name, region), Some("its check"), next);
            if is_drift {
                self.report_drift(at, name, region);
            }
        }
        self.record_failed_check((name, region), None)
    }

    /// The services for whose host an agent speaks.
    pub(crate) fn services_of_agent(&self, join: &Join) -> Vec<String> {
        let is_own = |name: &&str| {
            self.service(name).is_some_and(|(service, record)| {
                record.sides.contains_key(&join.region)
                    && is_agent_of(service, &join.region, &join.instance.agent)
            })
        };
        self.service_names().filter(is_own).map(str::to_owned).collect()
    }

    /// Makes a side unknown that only a manual step has stopped.
    pub(crate) fn lapse_fence(&mut self, at: Moment, name: &str, region: &str) {
        let is_fenced = |side: &Side| side.history.is_fenced_by_hand && !side.may_be_active();
        if self.services.side(name, region).is_some_and(is_fenced)
            && let Some(record) = self.services.get_mut(name)
        {
            record.change(at, region, None, |side| {
                (side.activity, side.history.returned_ms) =
                    (Activity::Unknown(Doubt::Returned), Some(at.stamp.time_ms));
            });
            self.report_drift(at, name, region);
        }
    }

    /// After a restore: the backup does not know what has happened to any service since.
    pub(crate) fn doubt_services(&mut self, at: Moment) {
        for record in self.services.by_name.values_mut().map(Arc::make_mut) {
            record.outage = None;
            for region in Vec::from_iter(record.sides.keys().cloned()) {
                record.change(at, &region, None, |side| {
                    let was_active = match side.activity {
                        Activity::Active => (!side.is_isolated).then_some(true),
                        Activity::Inactive => Some(false),
                        Activity::Unknown(Doubt::Restored { was_active }) => was_active,
                        Activity::Unknown(_) => None,
                    };
                    (side.activity, side.is_isolated) =
                        (Activity::Unknown(Doubt::Restored { was_active }), false);
                    side.history = History {
                        activation: side.history.activation.take(),
                        is_fenced_by_hand: side.history.is_fenced_by_hand,
                        ..History::default()
                    };
                });
            }
        }
    }

    /// Notes the isolations that have begun or ended. A service that nothing has deactivated may act again afterwards.
    pub(crate) fn follow_service_isolations(&mut self, at: Moment) {
        let (regions, now_ms) = (self.regions(), self.rules().judges_serving().then_some(at.stamp.time_ms));
        let flipped = |(name, record): (&String, &Arc<ServiceState>)| {
            let sides = record
                .sides
                .iter()
                .filter(|(region, side)| regions.is_isolated(region, side) != side.is_isolated);
            sides.map(|(region, _)| (name.clone(), region.clone())).collect::<Vec<_>>()
        };
        for (name, region) in Vec::from_iter(self.services.by_name.iter().flat_map(flipped)) {
            let mut has_returned = false;
            let Some(record) = self.services.get_mut(&name) else { continue };
            record.change(at, &region, None, |side| {
                side.is_isolated = !side.is_isolated;
                has_returned = !side.is_isolated && side.activity != Activity::Inactive;
                if has_returned {
                    let is_restored = matches!(side.activity, Activity::Unknown(Doubt::Restored { .. }));
                    side.history.returned_ms = now_ms.filter(|_| !is_restored || side.isolated_by.is_some());
                    side.activity = Activity::Unknown(Doubt::Returned);
                }
            });
            if has_returned {
                self.report_drift(at, &name, &region);
            }
        }
    }

    fn set_activity(
        &mut self,
        at: Moment,
        (name, region): (&str, &str),
        by: Option<&str>,
        activity: Activity,
    ) {
        if activity == Activity::Active {
            self.services.activations.push(Activation {
                service: name.to_owned(),
                region: region.to_owned(),
                by: None,
            });
        }
        if let Some(record) = self.services.get_mut(name) {
            record.change(at, region, by, |side| {
                if activity == Activity::Active {
                    side.activate(at);
                }
                side.activity = activity;
            });
        }
    }

    fn report_drift(&mut self, at: Moment, name: &str, region: &str) {
        let Some(problem) = self.problem_of_side(name, region) else { return };
        let message = NotificationMessage {
            region: region.to_owned(),
            reason: problem.what,
            ..NotificationMessage::of(
                NotificationEvent::ServiceDrift,
                &format!("{name}/{region}/{}", at.index),
            )
        };
        self.notify_about_service(at, name, message);
    }

    /// Notifies those who follow a service, or a plan that changes it.
    pub(super) fn notify_about_service(&mut self, at: Moment, name: &str, mut message: NotificationMessage) {
        let plans = self.plans_changing(name);
        message.next = format!("baton service show {name}");
        self.notify_selected(at, &message, |one| {
            one.concerns(name) || plans.iter().any(|plan| one.concerns(plan))
        });
    }
}
