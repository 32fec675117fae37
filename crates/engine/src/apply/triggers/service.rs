//! Triggers that watch a service, and the meaning of a service's record for the start of any trigger.

use std::collections::BTreeMap;

use baton_lease::Ports;
use baton_plan::automation::{Kind, ServiceCondition, ServiceEvent, Trigger, When};
use baton_plan::plan::Action;
use baton_plan::service::lock_of_service;

use crate::log::{Moment, Rejection, Stamp};
use crate::plans::retention::DAY_MS;
use crate::run::intent::recovered_side;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::run::step::Status;
use crate::services::direction::inferred;
use crate::services::intent::Intent;
use crate::state::State;
use crate::triggers::firing::{Cause, Firing};
use crate::triggers::held_starts::Condition;

impl State {
    /// Refuses a condition that could never hold.
    pub(super) fn check_service_condition(&self, condition: &ServiceCondition) -> Result<(), Rejection> {
        let name = &condition.service;
        self.registered(Kind::Service, name)?;
        if condition.event == ServiceEvent::Down
            && self.service(name).is_some_and(|(file, _)| file.check.is_none() && file.lease_ms.is_none())
        {
            return Err(Rejection::Invalid(format!(
                "service `{name}` has no `check`, so Baton cannot tell that it is down; add one, and register the service again"
            )));
        }
        Ok(())
    }

    /// Fires the triggers that watch a service, once for each time that their condition begins on a side.
    pub(crate) fn follow_service_conditions(&mut self, at: Moment, is_concerned: impl Fn(&str) -> bool) {
        self.note_failures(at);
        let triggers = self.automations.enabled(Kind::Trigger);
        let watching = triggers.filter(|(_, one)| {
            one.automation.service_condition().is_some_and(|one| is_concerned(&one.service))
        });
        for name in Vec::from_iter(watching.map(|(name, _)| name.clone())) {
            for (condition, cause) in self.take_new_conditions(at, &name) {
                self.fire_or_hold(at, &name, condition, &cause);
            }
        }
    }

    /// The conditions of a trigger that have held for long enough, and that were not taken before.
    pub(super) fn take_new_conditions(&mut self, at: Moment, name: &str) -> Vec<(Condition, Cause)> {
        let Some(one) = self.automations.get(Kind::Trigger, name).cloned() else { return Vec::new() };
        let Some(condition) = one.automation.service_condition() else { return Vec::new() };
        let holder = self.holder_of_service(&condition.service);
        if condition.event == ServiceEvent::Down
            && holder.is_some_and(|run| !run.drill || !run.services.progress().is_empty())
        {
            return Vec::new();
        }
        let mut found = Vec::new();
        let regions =
            self.service(&condition.service).map(|(file, _)| file.regions.clone()).unwrap_or_default();
        for (side, region) in regions.iter().enumerate() {
            if self.keep_failures(&one, &condition.service, region) {
                found.extend(
                    self.take_repeat(at, &one, side, region).map(|cause| (Condition::Side(side), cause)),
                );
                continue;
            }
            let Some((since_ms, cause)) = self.cause_on_side(at, condition, side) else { continue };
            let due_ms = match self.health_of(&condition.service, region) {
                // The lease has waited for the side already.
                Ports::RunOut => since_ms,
                _ => since_ms.saturating_add(condition.after_ms),
            };
            if due_ms > at.stamp.time_ms {
                self.automations.alarm_at(Some(due_ms));
            } else if !one.state.has_fired_for(side, since_ms)
                && let Some(one) = self.automations.state_mut(Kind::Trigger, name)
            {
                one.note_fired_for(side, since_ms);
                found.push((Condition::Side(side), cause));
            }
        }
        found
    }

    /// Since when a condition has held on the side with this position in the service's file.
    pub(super) fn cause_on_side(
        &self,
        at: Moment,
        condition: &ServiceCondition,
        side: usize,
    ) -> Option<(u64, Cause)> {
        let (name, records) = (&condition.service, self.records());
        let region = self.service(name)?.0.regions.get(side)?;
        let labels = BTreeMap::from([("region".to_owned(), region.clone())]);
        if condition.event == ServiceEvent::Down {
            let since_ms = records.down_since_ms(name, region)?;
            let served_ms = records.last_served_ms(name, region).filter(|_| self.rules().watches_clients());
            let began_wall_ms = at
                .stamp
                .wall_ms
                .checked_sub_unsigned(at.stamp.time_ms.saturating_sub(served_ms.unwrap_or(since_ms)));
            let text = match self.health_of(name, region) {
                Ports::RunOut => format!("the lease of {name} in {region} has run out"),
                _ => format!("{name} is down in {region}"),
            };
            return Some((since_ms, Cause { text, labels, began_wall_ms, began_ms: Some(since_ms) }));
        }
        let text = match self.health_of(name, region) {
            Ports::Closed => format!("{region} answers, and {name} is closed there"),
            _ => format!("{region} answers again, and nothing has stopped {name} on its host"),
        };
        Some((
            records.returned_since_ms(name, region)?,
            Cause { text, labels, began_wall_ms: None, began_ms: None },
        ))
    }

    fn health_of(&self, name: &str, region: &str) -> Ports {
        self.services.side(name, region).map(|side| side.history.health).unwrap_or_default()
    }

    fn holder_of_service(&self, name: &str) -> Option<&Run> {
        Some(self.runs.get(&self.locks.holder(self.rules(), &lock_of_service(name))?.owner.run)?)
    }

    /// The drill that is changing a service. A real run would undo it, so the record says nothing about that run's work.
    pub(crate) fn drill_changing(&self, name: &str) -> Option<&Run> {
        self.holder_of_service(name).filter(|run| run.drill && !run.services.progress().is_empty())
    }

    /// The service, if a trigger's run only stops a side that has returned, and no other run may activate that side.
    pub(super) fn urgent_stop<'a>(&self, trigger: &'a Trigger, cause: &Cause, run: &Run) -> Option<&'a str> {
        let When::Service(ServiceCondition { service, event: ServiceEvent::Returned, .. }) = &trigger.when
        else {
            return None;
        };
        let region = cause.labels.get("region")?;
        let intent = Intent::of_run(run, &self.plans, self.rules());
        let may_activate = |holder: &Run| {
            let intent = Intent::of_run(holder, &self.plans, self.rules());
            holder.heading() == Heading::Unwinding
                || intent
                    .activations(service)
                    .any(|one| one.change.region.is_empty() || one.change.region == *region)
        };
        let only_stops = !intent.has_activation() && intent.stops(service).into_iter().eq([&**region]);
        (only_stops && !self.holder_of_service(service).is_some_and(may_activate)).then_some(service)
    }

    /// Why a trigger's run is needless, by the records of its services.
    pub(crate) fn explain_needless(&self, run: &Run) -> Option<String> {
        let intent = self.rules().judges_serving().then(|| Intent::of_run(run, &self.plans, self.rules()))?;
        let is_drilled = intent.services().into_iter().any(|name| self.drill_changing(name).is_some());
        if is_drilled {
            return None;
        }
        self.records().explain_needless(&intent, run.services.lost_region())
    }

    /// Why a condition may be about an earlier side of a service, and not about the one that the run would leave.
    pub(super) fn doubt_about_side(
        &self,
        at: Moment,
        trigger: &Trigger,
        run: &Run,
        began: Option<Stamp>,
    ) -> Option<String> {
        let (intent, records) = (Intent::of_run(run, &self.plans, self.rules()), self.records());
        let (version, given) = (self.version_of(run), &run.services.requested()?.given);
        let is_inferred = |service: &str| {
            let is_own = version.plan.services_in_defaults().any(|name| name == service);
            inferred(&version.plan, given).any(|(_, default)| default.service == service)
                || !is_own && run.services.defaults().contains_key(service)
        };
        // The start of an alert comes from its sender, and some send a constant.
        let precedes = |began: Stamp, other: Stamp| {
            began.time_ms < other.time_ms
                || (at.stamp.wall_ms - DAY_MS.cast_signed()..other.wall_ms).contains(&began.wall_ms)
        };
        intent.services().into_iter().find_map(|service| {
            let stops = intent.stops(service);
            records.serving(service).filter(|region| stops.contains(region)).find_map(|region| {
                let activated = self.services.side(service, region)?.history.activation.as_ref()?.at.stamp;
                let after_ms = trigger.hold.after_ms;
                let when = if began.is_some_and(|began| precedes(began, activated)) {
                    "since then".to_owned()
                } else if is_inferred(service)
                    && at.stamp.time_ms < activated.time_ms.saturating_add(after_ms)
                {
                    format!("less than {} ago", self.rules().describe_duration(after_ms))
                } else {
                    return None;
                };
                Some(format!(
                    "{service} was activated in {region} {when} and serves there, and the run would stop it"
                ))
            })
        })
    }

    /// Why a run for a side that has returned may destroy data, or begin a loop: the undo of `follows` closes the side again.
    pub(super) fn doubt_about_return(&self, trigger: &Trigger, cause: &Cause) -> Option<String> {
        let When::Service(ServiceCondition { service, event: ServiceEvent::Returned, .. }) = &trigger.when
        else {
            return None;
        };
        let region = cause.labels.get("region")?;
        let history = &self.services.side(service, region)?.history;
        if history.has_own_writes {
            return Some(format!(
                "{region} was active without the permit, and would lose the writes that it has taken"
            ));
        }
        let firings = self.automations.get(Kind::Trigger, &trigger.about.name)?.state.firings();
        let has_closed_it = |firing: &&Firing| {
            firing.at.stamp.time_ms < history.health_since_ms
                && firing.ended.is_none_or(|end| history.health_since_ms <= end.at_ms())
        };
        let run = firings.iter().filter(has_closed_it).find_map(|firing| firing.result.run())?;
        (history.health == Ports::Closed && self.rules().doubts_undone_returns())
            .then(|| format!("{run} has closed it again"))
    }

    /// Withdraws a trigger's question whether a run shall begin, if the records of its services have answered it.
    pub(crate) fn withdraw_if_needless(&mut self, at: Moment, id: &str) {
        let run = &self.runs[id];
        if let Some(why) = run.trigger().and_then(|_| self.explain_needless(run)) {
            self.withdraw_question(at, id, &why);
        }
    }

    /// Cancels a run whose side has recovered, unless it may have changed something. Its stop asks then.
    pub(crate) fn cancel_if_recovered(&mut self, at: Moment, id: &str) {
        let run = &self.runs[id];
        let Some((service, region)) = recovered_side(run, &self.records()) else { return };
        let has_changed_nothing = run.steps.iter().enumerate().all(|(index, state)| {
            let step = scope::step(run, &self.plans, index);
            let is_due =
                state.status == Status::Waiting || self.rules().guards_losses() && state.awaits_override();
            let is_manual = matches!(step.work.action, Action::Manual(_)) && !is_due;
            state.attempts.is_empty() && !is_manual
                || step.undo.as_ref().is_some_and(|undo| undo.action == Action::Noop)
        });
        if has_changed_nothing && run.heading() == Heading::Through && run.ended.is_none() {
            self.cancel_unasked(at, id, false, &format!("{service} serves in {region} again"));
        }
    }
}
