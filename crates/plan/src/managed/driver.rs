//! The driver of a managed service, and what it can do.
//!
//! Stored since cluster version 8: append only.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Managed, legacy};

/// The origin of the verbs of a service.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Driver {
    /// The value of `uses`. `None` if the file has all commands itself.
    pub name: Option<String>,
    /// What its verbs can do.
    pub capabilities: BTreeSet<Capability>,
}

/// Something that Baton may rely on, and that the list of verbs does not show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Capability {
    /// The position of a stopped server counts all of its whole writes. So a lower position means lost data.
    ExactPosition,
    /// `stop` ends the process of a copy too, so `stop` and `start` restart a server.
    Restart,
    /// Agents can name its servers to the clients of Sentinel.
    Sentinel,
    /// Each server starts as a replica, so a start alone takes no write.
    ReadOnlyStart,
}

impl Driver {
    /// The manual demands the first two capabilities of all commands.
    pub(crate) fn new(name: Option<&str>, further: &[Capability]) -> Driver {
        let capabilities = [Capability::ExactPosition, Capability::Restart].iter().chain(further).copied();
        Driver { name: name.map(str::to_owned), capabilities: capabilities.collect() }
    }
}

impl Managed {
    /// Whether its driver has a capability.
    pub fn can(&self, capability: Capability) -> bool {
        match &self.driver {
            Some(driver) => driver.capabilities.contains(&capability),
            None => legacy::had_capability(self, capability),
        }
    }

    /// Whether it has the driver `redis`.
    pub fn is_redis(&self) -> bool {
        self.can(Capability::Sentinel)
    }

    /// Whether it was registered with a driver of release 0.6.
    pub fn has_outdated_driver(&self) -> bool {
        !self.can(Capability::Restart)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Automation, builtin, check_automation};

    fn read(spec: &str) -> Managed {
        let sides = "[{region: east, agent: e1, host: a}, {region: west, agent: w1, host: b}]";
        let source = format!(
            "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{sides: {sides}, {spec}}}}}"
        );
        let Ok(Automation::Service(service)) = check_automation(&source, builtin()) else { panic!("{spec}") };
        *service.managed.unwrap()
    }

    #[test]
    fn neither_verbs_nor_values_change_what_a_driver_can_do() {
        let own = read(
            "commands: {status: [a], start: [a], stop: [a], promote: [a], follow: [a]},
             with: {port: 1, config: a, socket: a, bin: a, user: a, password: a, tls-cert: a, client-user: a}",
        );
        assert_eq!(own.driver.as_ref().unwrap().name, None);
        assert!(own.can(Capability::ExactPosition) && !own.is_redis() && !own.has_outdated_driver());
        for name in ["postgres", "mysql", "redis"] {
            let file = read(&format!("uses: {name}"));
            assert_eq!(file.driver.as_ref().unwrap().name.as_deref(), Some(name));
            assert_eq!(file.is_redis(), name == "redis");
        }
    }

    #[test]
    fn a_service_of_an_older_cluster_keeps_the_capabilities_of_its_driver() {
        for name in ["postgres", "mysql", "redis"] {
            let file = read(&format!("uses: {name}"));
            let of_0_7 = Managed { driver: None, ..file.clone() };
            let of_0_6 = Managed { examine: None, ..of_0_7.clone() };
            for capability in [
                Capability::ExactPosition,
                Capability::Restart,
                Capability::Sentinel,
                Capability::ReadOnlyStart,
            ] {
                assert_eq!(of_0_7.can(capability), file.can(capability), "{name} {capability:?}");
            }
            assert!(of_0_6.has_outdated_driver() && !of_0_6.can(Capability::ExactPosition), "{name}");
        }
    }
}
