//! The datasets of a plan and its child plans. Their copies are measured more often than plans are checked.

use baton_plan::managed::TO;

use crate::data::copies::DataRisk;
use crate::readiness::scenario::Survey;
use crate::readiness_results::{ChildWithData, Problem};
use crate::state::State;

impl Survey {
    /// Adds what is wrong now with the copies that the plan would promote.
    pub fn check_data(&mut self, state: &State, now_wall_ms: i64) {
        let risk = self.data_risk(state, &self.children_with_data, now_wall_ms);
        self.problems.extend(risk.problems.into_iter().map(|copy| Problem::new(copy.what, copy.next)));
    }

    /// Adds what the pilot finds wrong with the service of a generated plan.
    pub fn add_problems(&mut self, problems: Vec<Problem>) {
        self.problems.splice(0..0, problems);
    }

    /// What the plan and these child plans would lose now.
    pub fn data_risk(&self, state: &State, children: &[ChildWithData], now_wall_ms: i64) -> DataRisk {
        let Some(params) = &self.params else { return DataRisk::default() };
        let if_lost = self.if_lost.as_deref();
        let mut risk = state.data_risk(&self.version.plan, params, if_lost, now_wall_ms);
        risk.losses.extend(
            params.get(TO).and_then(|to| {
                state.managed_loss(state.owner_of_plan(&self.scenario.plan)?, to, now_wall_ms)
            }),
        );
        for child in children {
            let Some(version) = state.newest_version(&child.plan) else { continue };
            let mut more = state.data_risk(&version.plan, &child.params, if_lost, now_wall_ms);
            more.losses.retain(|loss| !risk.losses.contains(loss));
            more.problems.retain(|problem| !risk.problems.contains(problem));
            risk.losses.extend(more.losses);
            risk.problems.extend(more.problems);
        }
        risk
    }
}
