//! The values that a run takes from services.

use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::params::site_regions;
use baton_plan::service::{ServiceDefault, ServiceDefaults};
use serde::{Deserialize, Serialize};

use crate::services::state::Services;

/// The request of a run whose plans use services. Stored since cluster version 5: append only.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Requested {
    /// The parameters that did not come from a default.
    pub(crate) given: BTreeMap<String, String>,
    /// The region whose loss it was started for.
    pub(crate) lost: Option<String>,
    /// The log entry of the request. A `finally` has that of the run which it follows.
    pub(crate) entry: u64,
}

/// The parameters of a plan that take their values from a service, because none is given.
pub(crate) fn inferred<'a>(
    plan: &'a Plan,
    given: &'a BTreeMap<String, String>,
) -> impl Iterator<Item = (&'a str, ServiceDefault<'a>)> {
    let open = plan
        .params
        .iter()
        .filter(|param| given.get(&param.name).is_none_or(|value| Some(value) == param.default.as_ref()));
    open.filter_map(|param| Some((&*param.name, param.service_default()?)))
}

/// Such as `from=east, to=west`.
pub(crate) fn format_direction(
    plan: &Plan,
    given: &BTreeMap<String, String>,
    params: &BTreeMap<String, String>,
) -> String {
    let values = inferred(plan, given).filter_map(|(name, _)| Some(format!("{name}={}", params.get(name)?)));
    Vec::from_iter(values).join(", ")
}

/// The service and the region, if one side is given and the default of the other side names the same region.
pub(crate) fn find_collision<'a>(
    plan: &'a Plan,
    given: &'a BTreeMap<String, String>,
    params: &'a BTreeMap<String, String>,
) -> Option<(&'a str, &'a str)> {
    inferred(plan, given).find_map(|(name, own)| {
        let region = params.get(name)?;
        let is_opposite = |other: ServiceDefault<'_>| other.service == own.service && other.side != own.side;
        let mut opposite =
            plan.params.iter().filter(|param| param.service_default().is_some_and(is_opposite));
        opposite.any(|param| params.get(&param.name) == Some(region)).then_some((own.service, &**region))
    })
}

impl Services {
    /// The values of `active` and `standby` of a service, as far as it has them. If a site is `lost`, the run leaves
    /// its region there, whatever the record says.
    pub fn defaults(&self, name: &str, lost: Option<&str>) -> BTreeMap<String, String> {
        let Some(record) = self.by_name.get(name) else { return BTreeMap::new() };
        let sides = lost.into_iter().flat_map(site_regions).filter(|lost| record.sides.contains_key(*lost));
        let lost = sides.min_by_key(|lost| !record.last_active.contains(*lost));
        let (mut active, mut standby): (Vec<&str>, Vec<&str>) =
            record.sides.keys().map(String::as_str).partition(|region| record.last_active.contains(*region));
        if let Some(lost) = lost {
            if standby.contains(&lost) {
                standby = active;
            }
            active = vec![lost];
        }
        let sides = [(ServiceDefault::ACTIVE, active), (ServiceDefault::STANDBY, standby)];
        let single = sides.into_iter().filter(|(_, regions)| regions.len() == 1);
        single.map(|(side, regions)| (side.to_owned(), regions[0].to_owned())).collect()
    }

    /// The defaults that one plan takes from services now.
    pub(crate) fn defaults_for(&self, plan: &Plan, lost: Option<&str>) -> ServiceDefaults {
        plan.services_in_defaults().map(|name| (name.to_owned(), self.defaults(name, lost))).collect()
    }
}
