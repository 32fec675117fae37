//! The copies of datasets, and what a plan would lose of them.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::dataset::{Dataset, RecoveredData};
use baton_plan::params::is_in_site;
use baton_plan::plan::Plan;

use crate::data::copies::{CopyRef, DataLoss, DataRisk};
use crate::data::state::{CopyProblem, DatasetState};
use crate::effect::evaluation::{datasets_of, waiting_gates};
use crate::plans::kind::PlanKind;
use crate::run::intent::can_change_services;
use crate::state::State;

impl State {
    /// The file and the state of a dataset.
    pub fn dataset(&self, name: &str) -> Option<(&Dataset, &DatasetState)> {
        self.records().dataset(name)
    }

    /// The copies of a dataset outside of its current home.
    pub fn copies(&self, name: &str) -> Vec<CopyRef<'_>> {
        self.records().copies(name)
    }

    /// The copies of all datasets.
    pub fn all_copies(&self) -> impl Iterator<Item = CopyRef<'_>> {
        self.datasets.keys().flat_map(|name| self.copies(name))
    }

    /// One copy of a dataset.
    pub fn copy(&self, name: &str, region: &str) -> Option<CopyRef<'_>> {
        self.records().copy(name, region)
    }

    /// The plans whose newest version recovers a dataset.
    pub fn plans_recovering(&self, name: &str) -> Vec<String> {
        let newest = self.plans.iter().filter_map(|(plan, history)| Some((plan, history.version(None)?)));
        let recovering =
            newest.filter(|(_, version)| version.plan.data.0.iter().any(|data| data.name == name));
        recovering.map(|(plan, _)| plan.clone()).filter(|plan| !PlanKind::of(plan).is_internal()).collect()
    }

    /// Whether the home of a dataset cannot answer: its lease has ended, or its silent region is isolated, lost or fenced by hand.
    pub fn is_home_fenced(&self, data: &str) -> bool {
        let Some((_, DatasetState { home, .. })) = self.dataset(data) else { return false };
        let side = || self.services.side(self.service_of(data)?, home);
        let is_fenced = || {
            self.lost.contains_key(home)
                || self.contacts.isolated().keys().any(|(region, _)| region == home)
                || side().is_some_and(|side| !side.may_be_active())
        };
        let closed = self.service_of(data).and_then(|service| self.records().closed_at((service, home)));
        closed.is_some() || self.regions().is_silent(home) && is_fenced()
    }

    /// When a region was last heard, if it is silent or was declared lost.
    pub fn lost_since_wall_ms(&self, region: &str) -> Option<i64> {
        self.regions().lost_since_wall_ms(region)
    }

    /// The datasets for whose next measurement a step or an untimed lease waits.
    pub fn awaited_datasets(&self) -> BTreeSet<String> {
        let mut awaited = BTreeSet::new();
        if self.datasets.is_empty() {
            return awaited;
        }
        for run in self.active_runs() {
            awaited.extend(waiting_gates(run, &self.plans).flat_map(|(_, gate)| datasets_of(gate)));
            if can_change_services(run, &self.plans) {
                let steps = run.runnable.iter().map(|(_, index)| index).chain(&run.open);
                let reasons = steps.filter_map(|index| run.steps[*index].reason.as_ref());
                awaited.extend(reasons.filter_map(|reason| reason.cause().dataset().map(str::to_owned)));
            }
        }
        for (name, lease) in self.leases() {
            for side in lease.permit().into_iter().flat_map(|permit| permit.followers.iter()) {
                awaited.extend(self.lagging_datasets(name, lease.region(side)).cloned());
            }
        }
        awaited
    }

    /// The datasets of a service that serves, of which this side would lose too much. Without a writer, a loss grows with time alone.
    pub(crate) fn lagging_datasets<'a>(
        &'a self,
        name: &'a str,
        region: &'a str,
    ) -> impl Iterator<Item = &'a String> {
        let records = self.records();
        let service = self.service(name).filter(|_| records.serving(name).next().is_some());
        let datasets = service.into_iter().flat_map(|(service, _)| &service.data);
        datasets.filter(move |data| records.find_loss((name, region), data, false).is_some())
    }

    /// The datasets that a plan moves without listing them, because it activates their service.
    pub(crate) fn data_of_services(&self, plan: &Plan) -> Vec<RecoveredData> {
        let mut found: Vec<RecoveredData> = Vec::new();
        for (index, step) in plan.steps.iter().enumerate() {
            let activated = step.service_changes.0.iter().filter(|change| change.activates);
            for name in activated
                .filter_map(|change| self.service(&change.service))
                .flat_map(|(service, _)| &service.data)
            {
                if !plan.data.0.iter().chain(&found).any(|data| data.name == *name) {
                    found.push(RecoveredData { name: name.clone(), step: Some(index) });
                }
            }
        }
        found
    }

    /// What a run of a plan with these parameters would lose if it started now, after the loss of the site `if_lost`.
    pub fn data_risk(
        &self,
        plan: &Plan,
        params: &BTreeMap<String, String>,
        if_lost: Option<&str>,
        now_wall_ms: i64,
    ) -> DataRisk {
        let mut risk = DataRisk::default();
        for data in plan.data.0.iter().cloned().chain(self.data_of_services(plan)) {
            let name = &data.name;
            let Some((dataset, state)) = self.dataset(name) else {
                let what = format!("dataset {name} is not registered");
                risk.problems.push(CopyProblem { what, next: "baton apply FILE".into() });
                continue;
            };
            let next = format!("baton data show {name}");
            let Some(region) = dataset.target(&state.home, plan, data.step, params) else {
                let what = format!("{name} has no copy in a region in which the plan acts");
                risk.problems.push(CopyProblem { what, next });
                continue;
            };
            let Some(copy) = self.copy(name, &region) else {
                if let Some((run, _)) = state.moved_by.as_ref().filter(|_| state.home != dataset.home) {
                    let what =
                        format!("the plan promotes {region}, but run {run} has moved {name} there already");
                    let next = format!(
                        "if it was moved back by hand: baton data delete {name}, and register it again"
                    );
                    risk.problems.push(CopyProblem { what, next });
                }
                continue;
            };
            let status = copy.status(now_wall_ms);
            let objective_ms = dataset.objective_ms(plan);
            let is_lost_too = if_lost.is_some_and(|site| is_in_site(site, &region));
            let missed = objective_ms.filter(|objective_ms| status.loss_ms > Some(*objective_ms));
            if is_lost_too {
                let what = format!("the copy of {name} in {region} would be lost with its region");
                risk.problems.push(CopyProblem { what, next });
            } else if let Some(ms) = missed.filter(|_| status.problems.is_empty()) {
                let what = format!(
                    "the copy of {name} in {region} would lose more than {}",
                    self.rules().describe_duration(ms)
                );
                risk.problems.push(CopyProblem { what, next });
            }
            risk.problems.extend(status.problems);
            let ms = status.loss_ms.filter(|_| !is_lost_too);
            risk.losses.push(DataLoss { data: name.clone(), copy: region, ms, objective_ms });
        }
        risk
    }
}
