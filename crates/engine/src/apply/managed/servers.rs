//! A server has one service. A server is an agent and a port.

use baton_plan::managed::ManagedSide;
use baton_plan::service::Service;

use crate::log::{Moment, Rejection};
use crate::managed::Topology;
use crate::state::State;

/// The sides whose servers Baton operates. For an active-active service, it operates only the balancers.
fn servers(service: &Service) -> &[ManagedSide] {
    match &service.managed {
        Some(file) if Topology::of(service) != Some(Topology::ActiveActive) => file.servers(),
        _ => &[],
    }
}

fn port(side: &ManagedSide) -> Option<u16> {
    side.values.get("port")?.parse().ok()
}

fn has_server(service: &Service, side: &ManagedSide) -> bool {
    servers(service)
        .iter()
        .any(|own| own.agent == side.agent && port(own).is_some() && port(own) == port(side))
}

impl State {
    /// Refuses a new side whose server another service has, and a DNS name that it has.
    pub(super) fn require_own_servers(&self, new: &Service) -> Result<(), Rejection> {
        let (name, old) = (&new.about.name, self.service(&new.about.name));
        for side in servers(new).iter().filter(|side| old.is_none_or(|(old, _)| !has_server(old, side))) {
            if let Some((owner, port)) = self.other_owner(name, side).zip(port(side)) {
                return Err(Rejection::Refused(format!(
                    "the server of agent {} on port {port} belongs to service `{owner}`; give `{name}` another agent or port in {}, or first remove that side from `{owner}`",
                    side.agent, side.region
                )));
            }
        }
        let place =
            |service: &Service| service.managed.as_ref()?.dns_name().map(|own| (own.name, own.server));
        if let Some(own) = place(new)
            && let Some(owner) = self
                .automations
                .services()
                .find(|other| other.about.name != *name && place(other).as_ref() == Some(&own))
        {
            return Err(Rejection::Refused(format!(
                "the name {} belongs to service `{}`; give `{name}` another name under `dns`",
                own.0, owner.about.name
            )));
        }
        Ok(())
    }

    fn other_owner(&self, name: &str, side: &ManagedSide) -> Option<&str> {
        let owner =
            self.automations.services().find(|other| other.about.name != name && has_server(other, side));
        owner.map(|owner| owner.about.name.as_str())
    }

    /// Notes the servers that an older cluster version has given to two services, so that the pilot need not search for them.
    pub(crate) fn note_shared_servers(&mut self, at: Moment) {
        for name in Vec::from_iter(self.service_names().map(str::to_owned)) {
            if self.find_shared_server(&name).is_some() {
                self.services.change_managed(at, &name, None, |record| record.has_shared_a_server = true);
            }
        }
    }

    /// The region of a side whose server another service has too, and that service.
    pub fn shared_server(&self, name: &str) -> Option<(&str, &str)> {
        if self.service(name)?.1.managed()?.has_shared_a_server {
            self.find_shared_server(name)
        } else {
            None
        }
    }

    fn find_shared_server(&self, name: &str) -> Option<(&str, &str)> {
        servers(self.service(name)?.0)
            .iter()
            .find_map(|side| Some((side.region.as_str(), self.other_owner(name, side)?)))
    }
}
