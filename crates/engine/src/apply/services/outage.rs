//! Calls a person when a service has not served for a while.

use std::collections::BTreeSet;

use baton_plan::automation::NotificationEvent;
use baton_plan::service::lock_of_service;

use crate::log::{Event, Moment};
use crate::schedule::guard::stall::PATIENCE_MS;
use crate::services::state::OutageKind;
use crate::state::State;
use crate::triggers::message::NotificationMessage;

impl State {
    /// Calls a person for each of these services that has not served for too long.
    pub(crate) fn report_outages(&mut self, at: Moment, names: &BTreeSet<String>) {
        let regions = self.regions();
        let outages = names.iter().filter_map(|name| {
            let (service, record) = self.service(name)?;
            let outage = record.find_outage(&regions, service, at.stamp.time_ms);
            let is_open = outage.is_some_and(|outage| !outage.is_reported);
            (is_open || outage != record.outage).then(|| (name.clone(), outage))
        });
        for (name, mut outage) in Vec::from_iter(outages) {
            if let Some(outage) = outage.as_mut().filter(|outage| !outage.is_reported) {
                let due_ms = outage.since_ms.max(self.last_progress_ms(&name).unwrap_or(0)) + PATIENCE_MS;
                outage.is_reported = due_ms <= at.stamp.time_ms;
                if outage.is_reported {
                    self.report_outage(at, &name, outage.kind);
                } else {
                    self.automations.alarm_at(Some(due_ms));
                }
            }
            self.services.set_outage(&name, outage);
        }
    }

    /// When a step last ended in the run that changes a service.
    fn last_progress_ms(&self, name: &str) -> Option<u64> {
        let holder = self.locks.holder(self.rules(), &lock_of_service(name))?;
        let mut entries = self.runs.get(&holder.owner.run)?.timeline.iter();
        let last = entries
            .rfind(|entry| matches!(entry.event, Event::StepSucceeded { .. } | Event::StepUndone { .. }));
        Some(last?.at.stamp.time_ms)
    }

    fn report_outage(&mut self, at: Moment, name: &str, kind: OutageKind) {
        let regions = self.service_status(name).into_iter().flat_map(|status| status.regions);
        let facts = regions.map(|one| {
            let side = self.services.side(name, &one.region);
            let failure = side.and_then(|side| side.history.check_failure.as_ref());
            let awaits_check = side
                .zip(self.service(name))
                .is_some_and(|(side, (service, _))| self.regions().awaits_check(service, &one.region, side));
            match (one.reason, failure) {
                _ if one.is_silent => format!("{} is silent", one.region),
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
        self.notify_about_service(at, name, NotificationMessage { reason, ..message });
    }
}
