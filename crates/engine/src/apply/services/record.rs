//! Changes the records of services for files, people, checks and restores, and when an isolation begins or ends.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::automation::{Kind, NotificationEvent};
use baton_plan::params::is_region;
use baton_plan::service::{Service, lock_of_service};

use crate::log::{Answer, Join, Moment, Rejection, Reply, Request};
use crate::run::state::Run;
use crate::run::view::summary::listed;
use crate::services::standing::is_agent_of;
use crate::services::state::{Activity, Doubt, ServiceState};
use crate::state::State;
use crate::triggers::message::NotificationMessage;

impl State {
    pub(crate) fn register_service(
        &mut self,
        at: Moment,
        request: &Request,
        service: &Service,
        source: &str,
    ) -> Result<(), Rejection> {
        for data in &service.data {
            if let Some(other) = self.service_of(data).filter(|other| *other != service.about.name) {
                return Err(Rejection::Refused(format!(
                    "dataset `{data}` follows service `{other}` already; remove it from one of the two files"
                )));
            }
        }
        let name = &service.about.name;
        let is_watched = service.is_watched();
        let begins_anew = is_watched || self.is_watched(name);
        let is_new = begins_anew || self.service(name).is_none();
        if self.service(name).is_none_or(|(old, _)| old != service)
            || self
                .records()
                .managed(name)
                .is_some_and(|old| old.is_being_deleted() || old.record.unreleased.is_some())
        {
            if service.managed.is_some() || self.services.is_managed(name) {
                self.check_managed_file(service)?;
            } else {
                self.records().require_active_regions(service)?;
                self.records().check_lease_change(name, Some(service))?;
            }
            if begins_anew {
                self.services.register(service);
                self.services.keep_only_reports(at, name, is_watched);
            }
            let servers = self.new_servers(service);
            self.replace_generated_plans(at, request, name, Some((service, source)));
            self.services.register(service);
            self.register_canary(at, service);
            self.services.register_managed(at, service, is_new, self.rules());
            self.services.register_lease(at, service, self.tokens, self.rules());
            self.note_servers(at, name, servers);
        }
        Ok(())
    }

    /// Forgets a service, unless a run is changing it.
    pub(crate) fn delete_service(&mut self, name: &str) -> Result<(), Rejection> {
        let holder = self.locks.holder(self.rules(), &lock_of_service(name)).map(|lock| &lock.owner.run);
        let is_move = |run: &Run| run.services.moving().is_some_and(|moving| moving.service == name);
        if let Some(run) = holder.or(self.active_ids(is_move).first()) {
            return Err(Rejection::Refused(format!(
                "service `{name}` cannot be deleted while {run} changes it; wait for its end with `baton run wait {run}`"
            )));
        }
        self.records().check_lease_change(name, None)?;
        self.services.delete(name);
        Ok(())
    }

    /// The service that a dataset follows.
    pub fn service_of(&self, data: &str) -> Option<&str> {
        self.records().service_of(data)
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
        if self.services.is_managed(name) {
            return self.set_managed_side(at, request, (name, region), is_active);
        }
        if let Some(run) = self.run_acting_on(name, region) {
            return Err(Rejection::Refused(format!(
                "a step of {run} is changing {name} in {region} right now; wait for its end with `baton run wait {run}`"
            )));
        }
        self.services.set_by_person(at, (name, region), &request.operator, is_active, self.rules());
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
        self.records().activity_after_check(name, region, is_active).is_some()
            || self.records().is_second_writer((name, region), is_active)
            || self.changes_relapse((name, region), is_active)
            || self.has_failed_check(name, region)
            || self.is_check_due(name, region)
    }

    fn changes_relapse(&self, (name, region): (&str, &str), is_active: bool) -> bool {
        let side = self.services.side(name, region).filter(|_| self.rules().pages_relapses());
        side.is_some_and(|side| side.is_found_active() && side.history.has_relapsed == is_active)
    }

    /// Whether a side has not been checked since its agent returned.
    pub fn is_check_due(&self, name: &str, region: &str) -> bool {
        self.services.side(name, region).is_some_and(|side| side.history.check_due_ms.is_some())
    }

    /// Calls for the checks of the sides whose agent returns.
    pub(crate) fn expect_checks(&mut self, at: Moment, join: &Join) {
        for name in self.services_of_agent(join) {
            if self.service(&name).is_some_and(|(service, _)| service.check.is_some()) {
                self.services.expect_check(at, (&name, &join.region));
            }
        }
    }

    /// Whether the log says that the check of a service gives no answer in a region.
    pub fn has_failed_check(&self, name: &str, region: &str) -> bool {
        self.services.side(name, region).is_some_and(|side| side.history.check_failure.is_some())
    }

    /// Notes why the check of a service gives no answer in a region.
    pub(crate) fn record_failed_check(&mut self, (name, region): (&str, &str), reason: &str) -> Reply {
        if self.service(name).is_some_and(|(service, _)| service.check.is_some()) {
            self.services.set_check_failure((name, region), Some(reason.to_owned()));
        }
        Ok(Answer::Done)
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
        if is_current && let Some(next) = self.records().activity_after_check(name, region, is_active) {
            let is_drift = matches!(next, Activity::Unknown(_));
            self.services.set_by_check(at, (name, region), next, self.rules());
            if is_drift {
                self.report_drift(at, &[name.to_owned()], region);
            }
        }
        if is_current {
            if self.changes_relapse((name, region), is_active) {
                self.services.set_relapse((name, region), !is_active);
            }
            if self.records().is_second_writer((name, region), is_active) {
                self.services.close_primary(at, (name, region));
            }
            self.services.set_check_failure((name, region), None);
        }
        Ok(Answer::Done)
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

    /// Notes the isolations that have begun or ended. A service that nothing has deactivated may act again afterwards.
    pub(crate) fn follow_service_isolations(&mut self, at: Moment) {
        let mut names = self.services.take_uncompared(self.regions().isolation_facts());
        names.retain(|name| !self.services.is_managed(name));
        let regions = self.regions();
        let flipped = |(name, record): (&String, &Arc<ServiceState>)| {
            let sides = record
                .sides
                .iter()
                .filter(|(region, side)| regions.is_isolated(region, side) != side.is_isolated);
            sides.map(|(region, _)| (name.clone(), region.clone())).collect::<Vec<_>>()
        };
        let mut returned = BTreeMap::<String, Vec<String>>::new();
        for (name, region) in Vec::from_iter(
            names.iter().filter_map(|name| self.services.by_name().get_key_value(name)).flat_map(flipped),
        ) {
            match self.services.flip_isolation(at, (&name, &region), self.rules()) {
                true if self.rules().moves_services() => returned.entry(region).or_default().push(name),
                true => self.report_drift(at, &[name], &region),
                false => {}
            }
        }
        returned.iter().for_each(|(region, names)| self.report_drift(at, names, region));
    }

    pub(crate) fn report_drift(&mut self, at: Moment, names: &[String], region: &str) {
        let describe = |name: &String| {
            let message = NotificationMessage::of(
                NotificationEvent::ServiceDrift,
                &format!("{name}/{region}/{}", at.index),
            );
            let reason = self.problem_of_side(name, region)?.what;
            Some((name.clone(), NotificationMessage { region: region.to_owned(), reason, ..message }))
        };
        self.notify_about_services(at, &Vec::from_iter(names.iter().filter_map(describe)));
    }

    /// Sends one message about services with the same problem to each who follows one of them, or a plan that changes one.
    pub(super) fn notify_about_services(&mut self, at: Moment, messages: &[(String, NotificationMessage)]) {
        let mut by_subscriber = BTreeMap::<String, (&NotificationMessage, Vec<String>)>::new();
        for (name, message) in messages {
            let plans = LazyCell::new(|| self.plans_changing(name));
            for subscriber in self.subscribers(message.occasion, |one| {
                one.concerns(name) || plans.iter().any(|plan| one.concerns(plan))
            }) {
                by_subscriber.entry(subscriber).or_insert((message, Vec::new())).1.push(name.clone());
            }
        }
        for (subscriber, (first, names)) in by_subscriber {
            let (first, overview) = (first.clone(), "baton service list");
            let message = match &names[..] {
                [name] => NotificationMessage {
                    next: format!("baton service show {name}"),
                    ..first.with_subject(name, overview)
                },
                _ => NotificationMessage {
                    reason: format!("{}. The same applies to {}", first.reason, listed(&names[1..], ", ")),
                    next: overview.to_owned(),
                    ..first
                },
            };
            self.send(at, &message, vec![subscriber], &names);
        }
    }
}
