//! Finds recovery point objectives that the copies of a dataset cannot meet.

use std::collections::BTreeMap;

use super::codes::{SLOW_COPY, UNREACHABLE, UNSYNCHRONIZED, risk};
use super::{Finding, without_accepted};
use crate::dataset::Dataset;
use crate::duration::{describe, format};
use crate::nearest::suggestion;
use crate::plan::{Plan, Step};

const SYNC_HELP: &str =
    "make a copy synchronous and write `sync: true`, or allow some loss, such as `rpo: 5s`";

/// The findings for a dataset that was read from `source`.
pub fn review_dataset(dataset: &Dataset, source: &str) -> Vec<Finding> {
    let has_sync_copy = dataset.copies.iter().any(|(region, copy)| copy.sync && *region != dataset.home);
    if dataset.rpo_ms != Some(0) || has_sync_copy {
        return Vec::new();
    }
    let message = format!("`{}` may lose nothing, but none of its copies is synchronous", dataset.about.name);
    without_accepted(source, vec![finding(UNSYNCHRONIZED, source, "rpo", message, SYNC_HELP)]).0
}

/// The findings for the copies that a plan from `source` promotes with its default parameters.
pub fn review_promotions(plan: &Plan, datasets: &[Dataset], source: &str) -> Vec<Finding> {
    let params = plan.known_params(&BTreeMap::new()).unwrap_or_default();
    let findings = plan.data.0.iter().filter_map(|data| {
        let dataset = datasets.iter().find(|dataset| dataset.about.name == data.name)?;
        let rpo_ms = dataset.objective_ms(plan)?;
        let region = dataset.target(&dataset.home, plan, data.step, &params)?;
        let copy = dataset.copies.get(&region).filter(|copy| !copy.can_meet(rpo_ms))?;
        let promotes = format!("the plan promotes the copy of `{}` in {region}", data.name);
        Some(match copy.every_ms.filter(|_| copy.by.is_periodic()) {
            Some(every_ms) => {
                let (every, rpo) = (describe(every_ms), describe(rpo_ms));
                let message = format!("{promotes}, which is made every {every}, but the objective is {rpo}");
                let help = "promote another copy, make this one more often, or raise `objectives.rpo`";
                finding(SLOW_COPY, source, "data", message, help)
            }
            None => {
                let message = format!("{promotes}, which is not synchronous, but nothing may be lost");
                finding(UNSYNCHRONIZED, source, "data", message, SYNC_HELP)
            }
        })
    });
    let looser = plan.data.0.iter().filter_map(|data| {
        let dataset = datasets.iter().find(|dataset| dataset.about.name == data.name)?;
        let (own_ms, of_data_ms) = plan.rpo_ms.zip(dataset.rpo_ms).filter(|(own, of_data)| own > of_data)?;
        let (own, of_data) = (describe(own_ms), describe(of_data_ms));
        let message =
            format!("the plan accepts a loss of {own}, but the objective of `{}` is {of_data}", data.name);
        let help = format!(
            "write `rpo: {}`, because gates compare the loss with the plan's objective",
            format(of_data_ms)
        );
        Some(finding(SLOW_COPY, source, "rpo", message, &help))
    });
    without_accepted(source, findings.chain(looser).chain(missing_copies(plan, datasets, source)).collect()).0
}

/// The conditions that read a copy which its dataset does not have.
fn missing_copies(plan: &Plan, datasets: &[Dataset], source: &str) -> Vec<Finding> {
    let mut findings = Vec::new();
    let conditions =
        plan.all_steps().flat_map(Step::conditions).filter(|condition| condition.may_read(&["data"]));
    for (name, regions) in conditions.flat_map(|condition| condition.references().data) {
        let Some(dataset) = datasets.iter().find(|dataset| dataset.about.name == name) else { continue };
        for region in regions.iter().filter(|region| !dataset.copies.contains_key(*region)) {
            let message = format!("a condition reads the copy of `{name}` in {region}, which does not exist");
            let help = suggestion(region, "the copies are in", dataset.copies.keys().map(String::as_str));
            findings.push(finding(UNREACHABLE, source, "data", message, &help));
        }
    }
    // A variant repeats the conditions of its step.
    findings.dedup();
    findings
}

/// A finding about the whole file, at the first line that has this key.
pub(super) fn finding(code: &'static str, source: &str, key: &str, message: String, help: &str) -> Finding {
    let key = format!("{key}:");
    let has_key = |line: &str| line.split([' ', '{', ',']).any(|word| word == key);
    Finding {
        line: source.lines().position(has_key).map_or(1, |index| index + 1),
        column: 1,
        code,
        step: None,
        message,
        help: help.to_owned(),
        risk: risk(code),
        path: String::new(),
        is_certain: false,
    }
}
