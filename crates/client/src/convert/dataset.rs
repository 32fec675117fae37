//! Converts datasets and promotions.

use baton_api as api;

use super::non_empty;
use crate::view::{CopyProblem, DataCopy, Dataset, DatasetList, Promotion, Time};

pub(crate) fn dataset_list(answer: api::ListAutomationsResponse) -> DatasetList {
    let datasets = answer.automations.into_iter().filter_map(dataset).collect();
    DatasetList { datasets, revision: answer.revision }
}

fn dataset(file: api::AutomationView) -> Option<Dataset> {
    let view = file.dataset?;
    Some(Dataset {
        name: file.name,
        owner: non_empty(file.owner),
        description: non_empty(file.description),
        home: view.home,
        moved_by: non_empty(view.moved_by),
        home_lost_at: Time::unless_zero(view.home_lost_at_ms),
        objective_ms: view.objective_ms,
        plans: view.plans,
        copies: view.copies.into_iter().map(copy).collect(),
        source: file.source,
    })
}

fn copy(view: api::CopyView) -> DataCopy {
    let problem = |problem: api::CopyProblem| CopyProblem { what: problem.what, next: problem.next };
    DataCopy {
        copy: view.region,
        by: view.by,
        every_ms: view.every_ms,
        sync: view.sync,
        behind_ms: view.behind_ms,
        worst_ms: view.worst_ms,
        loss_ms: view.loss_ms,
        measured_at: Time::unless_zero(view.measured_at_ms),
        age_ms: view.age_ms,
        old: view.old,
        ready: view.ready,
        problems: view.problems.into_iter().map(problem).collect(),
    }
}

pub(super) fn promotion(view: api::PromotionView) -> Promotion {
    let api::PromotionView { data, from, to, loss_ms, objective_ms } = view;
    Promotion { data, from, to, loss_ms, objective_ms }
}
