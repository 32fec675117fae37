//! The kinds of managed services.

use baton_plan::service::Service;

/// How the sides of a managed service share the work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topology {
    /// One side takes writes, and the others copy them.
    Replicated,
    /// One side runs, and it has no data.
    Stateless,
    /// All sides take traffic.
    ActiveActive,
}

impl Topology {
    /// `None` if the service is not managed.
    pub fn of(service: &Service) -> Option<Topology> {
        Some(match (service.at_most, service.managed.as_ref()?.has_data()) {
            (None, _) => Topology::ActiveActive,
            (Some(_), true) => Topology::Replicated,
            (Some(_), false) => Topology::Stateless,
        })
    }
}
