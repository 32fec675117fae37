//! The recoveries of all services. Finding them reads all plans for each service, so they are kept until an input changes.

use baton_engine::State;
use baton_engine::readiness::Scenario;

use crate::raft::Cluster;

#[derive(Default)]
pub(super) struct Recoveries {
    pub(super) scenarios: Vec<Scenario>,
    inputs: Vec<u64>,
}

impl Recoveries {
    /// Holds the state for one service at a time.
    pub(super) fn refresh(&mut self, cluster: &Cluster) {
        let Some(inputs) = Some(cluster.read(inputs)).filter(|inputs| *inputs != self.inputs) else { return };
        let names: Vec<_> = cluster.read(|state| state.service_names().map(str::to_owned).collect());
        let recoveries = names.iter().flat_map(|name| cluster.read(|state| state.recoveries(name)));
        *self = Recoveries { scenarios: recoveries.filter_map(|(_, recovery)| recovery).collect(), inputs };
    }
}

/// Numbers that change with each service, plan and trigger.
fn inputs(state: &State) -> Vec<u64> {
    let services = state.service_names().filter_map(|name| Some(state.service(name)?.1.generation));
    let plans = state
        .plans
        .values()
        .map(|history| history.version(None).map_or(0, |newest| u64::from(newest.version)));
    let files = state.automations.by_name().values().filter(|one| one.disabled.is_none());
    services.chain(plans).chain(files.map(|one| one.at.index)).collect()
}
