//! Datasets for people and programs.

use baton_api as api;
use baton_engine::data::{CopyRef, Promotion};
use baton_engine::{Stamp, State};

pub(super) fn dataset(state: &State, name: &str, now_wall_ms: i64) -> Option<api::DatasetView> {
    let (dataset, known) = state.dataset(name)?;
    let now = state.stamp_at(now_wall_ms);
    let silent_ms = state.lost_since_wall_ms(&known.home);
    let lost_ms = known.copies.values().filter_map(|copy| copy.home_lost_wall_ms(silent_ms)).max();
    Some(api::DatasetView {
        home: known.home.clone(),
        moved_by: known.moved_by.as_ref().map(|(run, _)| run.clone()).unwrap_or_default(),
        home_lost_at_ms: lost_ms.or(silent_ms).unwrap_or(0),
        objective_ms: dataset.rpo_ms,
        plans: state.plans_recovering(name),
        copies: state.copies(name).iter().map(|one| copy(one, now)).collect(),
    })
}

fn copy(copy: &CopyRef<'_>, now: Stamp) -> api::CopyView {
    let status = copy.status(now.wall_ms);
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
        reported: copy.recorded().is_some_and(|known| !known.has_positions()) && status.behind_ms.is_some(),
        loss_if_writing_ms: copy
            .home_lost_wall_ms
            .and_then(|_| Some(copy.loss_if_writing_ms(Some(now))?.max(status.loss_ms?))),
    }
}

pub(super) fn promotion(promotion: &Promotion) -> api::PromotionView {
    let Promotion { data, from, to, loss_ms, objective_ms, loss_if_writing_ms } = promotion.clone();
    api::PromotionView { data, from, to, loss_ms, objective_ms, loss_if_writing_ms }
}
