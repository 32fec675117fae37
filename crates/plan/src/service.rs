//! Services: where one can be active, its limits, and how steps and defaults refer to it.
//!
//! The order of the variants and fields is the format on disk: only append.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::automation::about::About;
use crate::canary::Canary;
use crate::managed::Managed;
use crate::plan::{Command, Param, ParamKind, Plan};
use crate::reference::Template;
use crate::stored::{since_5, since_6};

/// A shorter lease would not survive one lost renewal. With a longer one, people would be called before it has run out.
pub const LEASE_MS: RangeInclusive<u64> = 3000..=20_000;

/// Something that is active in some of its regions.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Service {
    /// Its metadata.
    pub about: About,
    /// The regions in which it can be active, in the order of the file.
    pub regions: Vec<String>,
    /// The regions in which it is active when it is first registered.
    pub active: BTreeSet<String>,
    /// The most regions in which it may be active.
    pub at_most: Option<u32>,
    /// The fewest regions in which it must serve.
    pub at_least: Option<u32>,
    /// The datasets whose home follows it.
    pub data: Vec<String>,
    /// How an agent finds out whether it is active.
    pub check: Option<ServiceCheck>,
    /// How long one renewal of its lease lasts, in milliseconds.
    #[serde(default, with = "since_5")]
    pub lease_ms: Option<u64>,
    /// The plan that takes it out of a region.
    #[serde(default, with = "since_5")]
    pub move_plan: Option<String>,
    /// The plan that adds a region.
    #[serde(default, with = "since_5")]
    pub join_plan: Option<String>,
    /// The services that must serve before it moves.
    #[serde(default, with = "since_5")]
    pub needs: Vec<String>,
    /// Its sides and verbs, if Baton keeps it serving. The other fields are derived from them.
    #[serde(default, with = "since_6")]
    pub managed: Option<Box<Managed>>,
    /// The request that shows whether clients are served.
    #[serde(default, with = "since_6")]
    pub canary: Option<Box<Canary>>,
}

impl Service {
    /// Whether it has `failover: watch`.
    pub fn is_watched(&self) -> bool {
        self.managed.as_ref().is_some_and(|managed| managed.is_watched)
    }

    /// The plans of `move` and `join`.
    pub fn plans(&self) -> impl Iterator<Item = &String> {
        self.move_plan.iter().chain(&self.join_plan)
    }

    /// The plans that Baton has generated for it.
    pub fn generated_plans(&self) -> &[Plan] {
        self.managed.as_ref().map_or(&[], |managed| &managed.plans)
    }
}

/// The question whether a service is active in a region. Its only parameter is `region`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ServiceCheck {
    /// The action, which answers like a probe.
    pub command: Command,
    /// The only agent of a region that may run it.
    pub agent: Option<Template>,
    /// Its time limit, in milliseconds.
    pub timeout_ms: u64,
    /// The pause between two checks, in milliseconds.
    pub interval_ms: u64,
}

/// A default that a service supplies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServiceDefault<'a> {
    /// The name of the service.
    pub service: &'a str,
    /// [`Self::ACTIVE`] or [`Self::STANDBY`].
    pub side: &'a str,
}

impl ServiceDefault<'_> {
    /// The only region that is active.
    pub const ACTIVE: &'static str = "active";
    /// The only region that is not active.
    pub const STANDBY: &'static str = "standby";
}

/// The values of defaults: by service, and then by [`ServiceDefault::side`].
pub type ServiceDefaults = BTreeMap<String, BTreeMap<String, String>>;

/// The lock that a run holds if its plan changes this service.
pub fn lock_of_service(service: &str) -> String {
    format!("service {service}")
}

impl Param {
    /// The service and the side, if the default is `${services.NAME.active}` or `${services.NAME.standby}`.
    pub fn service_default(&self) -> Option<ServiceDefault<'_>> {
        let path = self.default.as_deref()?.strip_prefix("${")?.strip_suffix('}')?.trim();
        let (service, side) = path.strip_prefix("services.")?.split_once('.')?;
        let is_side = [ServiceDefault::ACTIVE, ServiceDefault::STANDBY].contains(&side);
        (is_side && self.kind == ParamKind::Region).then_some(ServiceDefault { service, side })
    }
}

impl Plan {
    /// The services that its steps change, without those of `finally` and of child plans.
    pub fn changed_services(&self) -> BTreeSet<&str> {
        self.steps.iter().flat_map(|step| &step.service_changes.0).map(|change| &*change.service).collect()
    }

    /// The services from which its parameters take defaults, in the order of the parameters.
    pub fn services_in_defaults(&self) -> impl Iterator<Item = &str> {
        self.params.iter().filter_map(|param| Some(param.service_default()?.service))
    }

    /// Adds the defaults that services supply. A value that only repeats the text of such a default is not given.
    pub fn with_service_defaults(
        &self,
        given: &BTreeMap<String, String>,
        values: &ServiceDefaults,
    ) -> BTreeMap<String, String> {
        let mut params = given.clone();
        for param in &self.params {
            let Some(ServiceDefault { service, side }) = param.service_default() else { continue };
            let own = params.remove(&param.name).filter(|value| Some(value) != param.default.as_ref());
            let value = own.or_else(|| values.get(service)?.get(side).cloned());
            params.extend(value.map(|value| (param.name.clone(), value)));
        }
        params
    }
}
