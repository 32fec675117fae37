//! Calls a person when a service has not served for a while.

use std::collections::BTreeSet;

use baton_plan::automation::NotificationEvent;
use baton_plan::service::lock_of_service;

use crate::log::{Event, Moment, RunStatus};
use crate::schedule::guard::stall::PATIENCE_MS;
use crate::services::managed::Arrival;
use crate::services::state::{Outage, OutageKind};
use crate::state::State;
use crate::triggers::message::NotificationMessage;
use crate::wording::Term;

impl State {
    /// Calls a person for each of these services that has not served for too long.
    pub(crate) fn report_outages(&mut self, at: Moment, names: &BTreeSet<String>) {
        names.iter().for_each(|name| self.note_outage_of(at, name));
        for name in names {
            let Some(outage) = self.unreported_outage(name) else { continue };
            let moves = self.records().with_needs([name.as_str()]).into_iter();
            let is_moving = self.is_moving(name);
            let progress_ms = moves
                .filter(|other| is_moving || other == name)
                .filter_map(|other| self.last_progress_ms(other))
                .max();
            let due_ms = outage.since_ms.max(progress_ms.unwrap_or(0)) + PATIENCE_MS;
            if due_ms > at.stamp.time_ms {
                self.automations.alarm_at(Some(due_ms));
                continue;
            }
            let others = self.services.stranded_with(name).cloned().unwrap_or_default();
            let mut messages = Vec::new();
            for name in [name].into_iter().chain(&others) {
                if let Some(outage) = self.unreported_outage(name) {
                    messages.push((name.clone(), self.describe_outage(at, name, outage.kind)));
                    self.services.set_outage(name, Some(Outage { is_reported: true, ..outage }));
                }
            }
            self.notify_about_services(at, &messages);
        }
    }

    fn unreported_outage(&self, name: &str) -> Option<Outage> {
        self.services.by_name().get(name)?.outage.filter(|outage| !outage.is_reported)
    }

    /// Brings the outage of a service up to date, and tells people when the last one of a lost region has ended.
    fn note_outage_of(&mut self, at: Moment, name: &str) {
        let Some((service, record)) = self.service(name) else { return };
        let (lost, is_over) = if let Some(managed) = self.records().managed(name) {
            let is_barred = self.rules().records_entry_points() && managed.arrival() == Arrival::Barred;
            (managed.lost_primary().map(str::to_owned), managed.record.health.serves() && !is_barred)
        } else {
            let outage = record.find_outage(&self.regions(), service, at.stamp.time_ms);
            let has_no_side = outage.is_some_and(|outage| outage.kind == OutageKind::NoSide);
            let lost = record
                .last_active
                .iter()
                .find(|region| has_no_side && self.regions().is_gone(region))
                .cloned();
            self.services.set_outage(name, outage);
            (lost, outage.is_none())
        };
        if lost.is_some() || is_over {
            for region in self.services.set_stranded(name, lost) {
                let message = NotificationMessage::of(
                    NotificationEvent::ServicesRecovered,
                    &format!("{region}/{}", at.index),
                );
                let reason = format!("all services that the loss of {region} has stopped serve again");
                self.notify(
                    at,
                    &NotificationMessage { region, reason, next: "baton service list".into(), ..message },
                );
            }
        }
    }

    /// When a step last ended in the run that changes a service.
    fn last_progress_ms(&self, name: &str) -> Option<u64> {
        let Some(holder) = self.locks.holder(self.rules(), &lock_of_service(name)) else {
            let (status, ended) = self.services.newest_move(name)?.end?;
            return (status == RunStatus::Succeeded).then_some(ended.stamp.time_ms);
        };
        let mut entries = self.runs.get(&holder.owner.run)?.timeline.iter();
        let last = entries
            .rfind(|entry| matches!(entry.event, Event::StepSucceeded { .. } | Event::StepUndone { .. }));
        Some(last?.at.stamp.time_ms)
    }

    fn describe_outage(&self, at: Moment, name: &str, kind: OutageKind) -> NotificationMessage {
        let regions = self.service_status(name).into_iter().flat_map(|status| status.regions);
        let facts = regions.map(|one| {
            let side = self.services.side(name, &one.region);
            let failure = side.and_then(|side| side.history.check_failure.as_ref());
            let awaits_check = side
                .zip(self.service(name))
                .is_some_and(|(side, (service, _))| self.regions().awaits_check(service, &one.region, side));
            match (one.reason, failure) {
                _ if one.is_silent => format!("{} is {}", one.region, Term::Unreachable.text(self.rules())),
                (Some(reason), _) => format!("{} is {} ({reason})", one.region, one.state),
                (None, Some(why)) => format!("its check in {} gives no answer ({why})", one.region),
                (None, None) if awaits_check => format!("{} has not been checked again", one.region),
                (None, None) => format!("{} is {}", one.region, one.state),
            }
        });
        let fact = if kind == OutageKind::TooMany {
            "too many regions serve"
        } else {
            "no region is known to serve"
        };
        let reason = format!("{fact} {name}: {}", Vec::from_iter(facts).join("; "));
        let message =
            NotificationMessage::of(NotificationEvent::NeedsPerson, &format!("{name}/{}", at.index));
        NotificationMessage { reason, ..message }
    }
}
