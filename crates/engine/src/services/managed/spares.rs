//! What is known of the spares of a service without data.

use super::ManagedService;
use crate::managed::{Role, Task};

impl<'a> ManagedService<'a> {
    /// Whether its canary can show that. A file that names its driver was applied with this rule.
    /// A new canary counts until its first result, which a move thus awaits.
    pub fn can_prove_spares(&self) -> bool {
        let clients = self.state.clients();
        !self.file.has_data()
            && self.file.driver.is_some()
            && self.canary.is_some()
            && (!clients.worked.is_empty() || clients.results.is_empty())
    }

    /// Whether a move leaves a side that still serves, and so waits until its successor answers the canary.
    pub fn needs_proof(&self, task: &Task, is_graceful: bool) -> bool {
        let results = &self.state.clients().results;
        let is_served = results.iter().any(|one| one.side == task.from && one.failure.is_none());
        self.can_prove_spares()
            && self.role(&task.from) == Some(Role::Primary)
            && (is_graceful || task.is_automatic && is_served)
    }

    /// Whether a side is the primary under another name, so that its stop would stop the primary.
    pub fn is_alias(&self, region: &str) -> bool {
        let instance = |region: &str| self.record.sides.get(region)?.status.as_ref()?.instance.as_ref();
        let primary = self.primary().filter(|primary| *primary != region);
        primary.and_then(instance).is_some_and(|own| instance(region) == Some(own))
    }

    /// The result of the canary in the present answer of a spare.
    pub fn spare_result(&self, region: &str) -> Option<Result<(), &'a str>> {
        let side = self.record.sides.get(region).filter(|_| self.role(region) == Some(Role::Primary))?;
        Some(side.status.as_ref()?.canary.as_ref()?.as_ref().copied().map_err(|why| &**why))
    }
}
