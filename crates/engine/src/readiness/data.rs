//! The datasets of a plan and its child plans. Their copies are measured more often than plans are checked.

use baton_plan::managed::{FROM, TO};

use crate::data::{CopyProblem, DataLoss, DataRisk};
use crate::readiness::scenario::Survey;
use crate::readiness_results::{ChildWithData, Problem};
use crate::services::managed::ManagedService;
use crate::state::State;

impl Survey {
    /// Adds what is wrong now with the copies that the plan would promote.
    pub fn check_data(&mut self, state: &State, now_wall_ms: i64) {
        let risk = self.data_risk(state, &self.children_with_data, now_wall_ms);
        // For a managed service, these are the cause of whatever has stopped the played run.
        let place = if state.owner_of_plan(&self.scenario.plan).is_some() { 0 } else { self.problems.len() };
        self.problems
            .splice(place..place, risk.problems.into_iter().map(|copy| Problem::new(copy.what, copy.next)));
    }

    /// Adds what the pilot finds wrong with the service of a generated plan. The problem of a side that the plan does not need is a warning.
    pub fn add_problems(&mut self, problems: Vec<Problem>) {
        let is_used = |region: &String| {
            [FROM, TO]
                .iter()
                .any(|end| self.params.as_ref().is_none_or(|params| params.get(*end) == Some(region)))
        };
        let (problems, warnings): (Vec<_>, Vec<_>) =
            problems.into_iter().partition(|one| one.region.iter().all(is_used));
        self.problems.splice(0..0, problems);
        self.warnings.splice(0..0, warnings);
    }

    /// Adds what would not stop the plan.
    pub fn add_warnings(&mut self, warnings: impl Iterator<Item = Problem>) {
        self.warnings.extend(warnings);
    }

    /// What each side of a managed service would lose if it took over, beginning with the one in `to`.
    fn managed_risk(&self, state: &State, service: &ManagedService<'_>, to: &str) -> DataRisk {
        let (mut risk, name) = (DataRisk::default(), service.name);
        let is_left = |region: &&str| {
            service.may_take_over(region) && service.primary() != Some(region) && !self.assumes_lost(region)
        };
        let others =
            service.file.sides.iter().map(|side| side.region.as_str()).filter(|region| *region != to);
        for region in [to].into_iter().chain(others).filter(is_left).filter(|_| service.file.has_data()) {
            let ms = service.loss_without_ms(region, |region| self.assumes_lost(region));
            risk.losses.push(DataLoss {
                data: name.to_owned(),
                copy: region.to_owned(),
                ms,
                objective_ms: service.file.rpo_ms,
            });
        }
        let is_lossy = |loss: &DataLoss| loss.ms > loss.objective_ms && service.obstacle(to).is_none();
        let beside = service.file.beside.as_ref().and_then(|other| {
            Some((other, state.records().destination(other, |region| self.assumes_lost(region))?))
        });
        let what = if let Some((other, goal)) = beside.filter(|(_, goal)| service.file.side(goal).is_none()) {
            Some(format!("{other} would serve in {goal}, where {name} has no side"))
        } else if !is_left(&to) {
            Some(format!("no side of {name} that may take over would be left"))
        } else {
            let why = "a commit may have reached only a copy that would be lost too";
            risk.losses
                .first()
                .filter(|loss| is_lossy(loss))
                .map(|_| format!("{to} would miss the objective of {name}, because {why}"))
        };
        risk.problems
            .extend(what.map(|what| CopyProblem { what, next: format!("baton service show {name}") }));
        risk
    }

    /// What the plan and these child plans would lose now.
    pub fn data_risk(&self, state: &State, children: &[ChildWithData], now_wall_ms: i64) -> DataRisk {
        let Some(params) = &self.params else { return DataRisk::default() };
        let if_lost = self.if_lost.as_deref();
        let mut risk = state.data_risk(&self.version.plan, params, if_lost, now_wall_ms);
        let owner = state.owner_of_plan(&self.scenario.plan);
        if let Some((service, to)) =
            owner.and_then(|name| state.managed(name, state.stamp_at(now_wall_ms))).zip(params.get(TO))
        {
            risk = self.managed_risk(state, &service, to);
        }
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
