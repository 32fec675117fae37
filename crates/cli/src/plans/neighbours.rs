//! The services and plans in the directory of a plan file. They count where no cluster has one of that name.

use std::collections::BTreeMap;
use std::path::Path;

use baton_plan::plan::ParamKind;
use baton_plan::service::{Service, ServiceDefault, ServiceDefaults};
use baton_plan::{Automation, Plan, builtin, check_automation_bytes, check_bytes};

use crate::arguments::file_name;
use crate::plans::documents::{Documents, Source};
use crate::plans::{directory, plan_file};

#[derive(Debug, Default)]
pub(crate) struct Neighbours {
    pub(crate) plans: BTreeMap<String, Plan>,
    pub(crate) services: ServiceDefaults,
    /// The regions of one of the services, preferably of one that the plan changes.
    regions: Vec<String>,
}

impl Neighbours {
    /// Reads the valid files beside this one, if its plan needs any.
    pub(crate) fn of(file: &str, plan: &Plan) -> Neighbours {
        let mut found = Neighbours::default();
        if plan.child_plans().next().is_none()
            && plan.params.iter().all(|param| param.kind != ParamKind::Region)
        {
            return found;
        }
        let path = Path::new(".").join(file_name::path(file));
        let files = path.parent().and_then(|parent| directory::list(parent, 1, &[]).ok()).unwrap_or_default();
        let mut documents = Documents::default();
        for file in &files {
            _ = plan_file::read(file).and_then(|bytes| documents.add(file, &bytes));
        }
        for Source { bytes, .. } in documents.sources {
            if let Ok(Automation::Service(service)) = check_automation_bytes(&bytes, builtin()) {
                found.services.insert(service.about.name.clone(), first_sides(&service));
                if found.regions.is_empty() || plan.changed_services().contains(service.about.name.as_str()) {
                    found.regions = service.regions;
                }
            } else if let Ok(checked) = check_bytes(&bytes) {
                found.plans.insert(checked.plan.name.clone(), checked.plan);
            }
        }
        found
    }

    /// A different region for each region parameter that has neither a value nor a default.
    pub(crate) fn example_regions(
        &self,
        plan: &Plan,
        given: &BTreeMap<String, String>,
    ) -> Vec<(String, String)> {
        let required =
            plan.params.iter().filter(|param| param.kind == ParamKind::Region && param.default.is_none());
        let open = required.map(|param| param.name.clone()).filter(|name| !given.contains_key(name));
        open.zip(self.regions.iter().filter(|region| given.values().all(|value| value != *region)).cloned())
            .collect()
    }
}

fn first_sides(service: &Service) -> BTreeMap<String, String> {
    let (active, standby): (Vec<_>, Vec<_>) =
        service.regions.iter().partition(|region| service.active.contains(*region));
    let sides = [(ServiceDefault::ACTIVE, active), (ServiceDefault::STANDBY, standby)].into_iter();
    sides
        .filter(|(_, regions)| regions.len() == 1)
        .map(|(side, regions)| (side.to_owned(), regions[0].clone()))
        .collect()
}
