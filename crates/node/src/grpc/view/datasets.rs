//! Datasets for people and programs.

use baton_api as api;
use baton_engine::State;
use baton_engine::data::{CopyRef, Promotion};

pub(super) fn dataset(state: &State, name: &str, now_wall_ms: i64) -> Option<api::DatasetView> {
    let (dataset, known) = state.dataset(name)?;
    let silent_ms = state.lost_since_wall_ms(&known.home);
    let lost_ms = known.copies.values().filter_map(|copy| copy.home_lost_wall_ms(silent_ms)).max();
    Some(api::DatasetView {
        home: known.home.clone(),
        moved_by: known.moved_by.as_ref().map(|(run, _)| run.clone()).unwrap_or_default(),
        home_lost_at_ms: lost_ms.or(silent_ms).unwrap_or(0),
        objective_ms: dataset.rpo_ms,
        plans: state.plans_recovering(name),
        copies: state.copies(name).iter().map(|one| copy(one, now_wall_ms)).collect(),
    })
}

fn copy(copy: &CopyRef<'_>, now_wall_ms: i64) -> api::CopyView {
    let status = copy.status(now_wall_ms);
    let problems = status.problems.into_iter().map(|one| api::CopyProblem { what: one.what, next: one.next });
    api::CopyView {
        region: copy.region.to_owned(),
        by: copy.copy.by.name().into(),
        every_ms: copy.copy.every_ms,
        sync: status.sync,
        behind_ms: status.behind_ms,
        worst_ms: status.worst_ms,
        loss_ms: status.loss_ms,
        measured_at_ms: status.measured_wall_ms.unwrap_or(0),
        age_ms: status.age_ms,
        old: status.is_old,
        ready: status.is_ready,
        problems: problems.collect(),
    }
}

pub(super) fn promotion(promotion: &Promotion) -> api::PromotionView {
    let Promotion { data, from, to, loss_ms, objective_ms } = promotion.clone();
    api::PromotionView { data, from, to, loss_ms, objective_ms }
}
