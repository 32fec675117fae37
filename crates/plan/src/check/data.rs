//! Reads `spec.data`: the datasets that a plan recovers.

use std::collections::BTreeSet;

use super::field::Field;
use super::links::unknown_step;
use super::lists::read_limited_list;
use super::values::read_name;
use crate::keys::RECOVERED_DATA;
use crate::plan::{RecoveredData, Step};
use crate::review::promoting_step;
use crate::since;

/// Reads the list. `steps` is `None` before the steps are known.
pub(super) fn read(field: Field<'_>, steps: Option<&[Step]>) -> Vec<RecoveredData> {
    field.diagnostics.needs_version(since::DATASETS);
    let mut all: Vec<RecoveredData> = Vec::new();
    for item in read_limited_list(&field, "write `data: [orders]`") {
        let Some(data) = entry(item, steps) else { continue };
        match all.iter().any(|earlier| earlier.name == data.name) {
            true => item.report(format!("`{}` is listed twice", data.name), "remove one of the two"),
            false => all.push(data),
        }
    }
    let names: Vec<_> = all.iter().map(|data| data.name.as_str()).collect();
    let choose = |data: &RecoveredData| RecoveredData {
        name: data.name.clone(),
        step: data.step.or_else(|| promoting_step(steps?, &data.name, &names)),
    };
    all.iter().map(choose).collect()
}

fn entry(item: Field<'_>, steps: Option<&[Step]>) -> Option<RecoveredData> {
    let by_default = |name: String| RecoveredData { name, step: None };
    if !item.is_mapping() {
        return read_name(item).map(by_default);
    }
    let fields = item.fields(&RECOVERED_DATA)?;
    let data = read_name(fields.get("name")?)?;
    let (Some(field), Some(steps)) = (fields.get("step"), steps) else { return Some(by_default(data)) };
    let wanted = read_name(field)?;
    let step = steps.iter().position(|step| step.name == wanted);
    if step.is_none() {
        let names: BTreeSet<_> = steps.iter().map(|step| &step.name).collect();
        field.report_fault(unknown_step(&wanted, names.iter().copied()));
    }
    Some(RecoveredData { name: data, step })
}
