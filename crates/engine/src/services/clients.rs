//! Where the canary of a service is sent, and when its clients were last known to be served.

use std::sync::Arc;

use baton_lease::{HEARD_TIMEOUT_MS, Ports};

use crate::clients::Clients;
use crate::services::standing::Records;
use crate::services::state::{Activity, ServiceState, Services};

/// The margin of a lease, a keeper's look at its server, and the confirmation of a check each take this long.
const NOTICE_MS: u64 = 1000;

impl ServiceState {
    /// What its clients have seen.
    pub fn clients(&self) -> &Clients {
        &self.clients
    }

    /// The sides that should serve. There are none while a person has paused or stopped the service.
    pub fn wanted_sides(&self) -> Vec<&str> {
        let is_paused = self.managed().is_some_and(|managed| managed.pause.is_some());
        if is_paused { Vec::new() } else { self.sides_in_service() }
    }

    /// The sides that get the canary. A pause ends it only after the present outage, whose end nothing else may show.
    pub fn canary_sides(&self) -> Vec<&str> {
        if self.clients.open_outage().is_some() { self.sides_in_service() } else { self.wanted_sides() }
    }

    fn sides_in_service(&self) -> Vec<&str> {
        match self.managed() {
            Some(managed) => {
                let shared = managed
                    .sides
                    .iter()
                    .filter(|(_, side)| side.share.percent.is_some() && side.share.drained_by.is_none());
                managed.primary.iter().chain(shared.map(|(region, _)| region)).map(String::as_str).collect()
            }
            None => {
                let is_wanted = |region: &&String| {
                    self.sides.get(*region).is_some_and(|side| {
                        !(side.history.is_stopped_on_purpose && side.activity == Activity::Inactive)
                    })
                };
                self.last_active.iter().filter(is_wanted).map(String::as_str).collect()
            }
        }
    }

    /// Since when the lease has shown the same about the ports of a side, in cluster time.
    pub fn ports_since_ms(&self, region: &str) -> u64 {
        self.sides.get(region).map_or(0, |side| side.history.health_since_ms)
    }

    /// When a person last opened a side without a permit, by the clock of its host.
    pub fn opened_wall_ms(&self, region: &str) -> Option<i64> {
        self.sides.get(region)?.history.opened_wall_ms
    }
}

impl Services {
    pub(crate) fn change_clients(&mut self, name: &str, change: impl FnOnce(&mut Clients)) {
        if let Some(record) = self.by_name.get_mut(name) {
            change(Arc::make_mut(&mut Arc::make_mut(record).clients));
        }
    }
}

impl Records<'_> {
    /// The cluster time of the last renewal or check that found a side serving, if that is down now.
    pub(crate) fn last_served_ms(&self, name: &str, region: &str) -> Option<u64> {
        let (since_ms, service) = (self.down_since_ms(name, region)?, self.find(name)?.0);
        let history = &self.services.side(name, region)?.history;
        let lead_ms = match history.health {
            _ if history.denied_ms == Some(since_ms) => {
                service.check.as_ref().map_or(0, |check| check.interval_ms)
            }
            Ports::RunOut => service.lease_ms.unwrap_or(0),
            Ports::Unheard => HEARD_TIMEOUT_MS,
            _ => 0,
        };
        Some(since_ms.saturating_sub(lead_ms + NOTICE_MS))
    }
}
