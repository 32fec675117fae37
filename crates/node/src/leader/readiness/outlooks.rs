//! The forecast of each plan. It is the most expensive part of a check, so it is kept until one of its inputs changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use baton_engine::readiness::{Outlook, Survey};
use baton_engine::run::Status;
use baton_forecast::{PastRun, forecast_survey, past_run};
use baton_plan::service::ServiceDefaults;

use crate::locks::lock;
use crate::raft::Machine;
use crate::raft::archive::Row;

/// How many earlier runs a forecast learns from.
const MAX_RUNS: usize = 20;

#[derive(PartialEq, Eq)]
struct Inputs {
    /// Of the plan and its child plans.
    versions: Vec<u32>,
    params: Option<BTreeMap<String, String>>,
    service_defaults: ServiceDefaults,
    lost: BTreeSet<String>,
    slots: BTreeMap<String, u32>,
    last_success_wall_ms: Option<i64>,
}

/// By plan and lost region.
type ByPlan = BTreeMap<(String, Option<String>), (Inputs, Option<Outlook>)>;

#[derive(Default)]
pub(super) struct ForecastCache(Mutex<ByPlan>);

impl ForecastCache {
    /// May read the archive and compute for long.
    pub(super) fn get(&self, machine: &Machine, survey: &Survey) -> Option<Outlook> {
        let plan = &survey.scenario.plan;
        let last_success = machine.read(|state| state.readiness.plans.get(plan)?.last());
        let plans = [&survey.version].into_iter().chain(survey.children.values());
        let inputs = Inputs {
            versions: plans.map(|one| one.version).collect(),
            params: survey.params.clone(),
            service_defaults: survey.service_defaults.clone(),
            lost: survey.lost.clone(),
            slots: survey.slots.clone(),
            last_success_wall_ms: last_success.map(|success| success.wall_ms),
        };
        let key = (plan.clone(), survey.if_lost.clone());
        if let Some((_, outlook)) = lock(&self.0).get(&key).filter(|(known, _)| *known == inputs) {
            return *outlook;
        }
        let past = last_success.map(|_| past_runs(machine, survey)).unwrap_or_default();
        let outlook = forecast_survey(survey, &past);
        lock(&self.0).insert(key, (inputs, outlook));
        outlook
    }
}

fn past_runs(machine: &Machine, survey: &Survey) -> Vec<PastRun> {
    let archive = machine.archive();
    let is_wanted = |_, row: &Row| *row.plan == *survey.scenario.plan && row.status == Status::Succeeded;
    let rows = archive.newest_first(machine.read(|state| state.started) + 1, MAX_RUNS, is_wanted);
    let read = |row: &Row| machine.read_archived(row.count, |state, run| past_run(state, run, survey));
    rows.iter().filter_map(|(_, row)| read(row).ok().flatten()).collect()
}
