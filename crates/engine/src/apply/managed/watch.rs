//! Takes a service into `failover: watch` and out of it, and keeps all effects from a watched one.

use baton_plan::service::Service;

use crate::log::{Moment, Rejection, Request};
use crate::managed::{NextFile, Order, Role};
use crate::state::State;

pub(super) fn only_watched(name: &str) -> String {
    format!(
        "Baton only watches {name}, and changes nothing; use its present tool, or apply its file with `failover: ask`"
    )
}

impl State {
    /// Whether the registered file of a service has `failover: watch`.
    pub fn is_watched(&self, name: &str) -> bool {
        self.service(name).is_some_and(|(service, _)| service.is_watched())
    }

    /// Whether this file would only watch a service that Baton manages now.
    pub fn must_release_for(&self, new: &Service) -> bool {
        let name = &new.about.name;
        new.is_watched() && self.services.is_managed(name) && !self.is_watched(name)
    }

    /// The present file stays until the servers are released.
    pub(crate) fn go_down(
        &mut self,
        at: Moment,
        request: &Request,
        new: &Service,
        source: &str,
    ) -> Result<(), Rejection> {
        self.check_managed_file(new)?;
        let next =
            NextFile { service: new.clone(), source: source.to_owned(), operator: request.operator.clone() };
        self.release_managed(at, &new.about.name, Some(Box::new(next)))
    }

    /// The record of a watched service begins anew with each file, so any sides will do.
    pub(super) fn check_change_of_mode(&self, new: &Service) -> Result<(), Rejection> {
        let name = &new.about.name;
        let has_data = |service: &Service| service.managed.as_ref().is_some_and(|file| file.has_data());
        if has_data(new) && self.service(name).is_none_or(|(old, _)| has_data(old)) {
            return Ok(());
        }
        Err(Rejection::Refused(format!(
            "only a service with `sides` and data can change to or from `failover: watch`; choose another name than `{name}`, or first run `baton service delete {name}`"
        )))
    }

    /// A watched service has only its record.
    pub(super) fn record_watch(&mut self, at: Moment, name: &str, order: &Order) -> Result<(), Rejection> {
        match order {
            Order::Watch(news) => self.services.change_watch(name, |watch| watch.note(news, at.stamp)),
            Order::Adopt(region) if self.require_managed(name)?.role(region) == Some(Role::Primary) => {
                self.services.change_managed(at, name, Some("its status"), |record| {
                    record.adopt_watched(region, at.stamp.time_ms)
                });
            }
            _ => return Err(Rejection::Refused(only_watched(name))),
        }
        Ok(())
    }
}
