//! Reads `ready` of a plan, a step or a step template.

use super::field::Field;
use super::fields::Fields;
use super::values::{read_duration, read_name};
use super::{action, rules};
use crate::document::Value;
use crate::fault::Fault;
use crate::keys::{READY_CHECK, READY_SETTINGS};
use crate::plan::Param;
use crate::ready::{DEFAULT_INTERVAL_MS, ReadyCheck, ReadySettings};
use crate::since;

const MIN_INTERVAL_MS: u64 = 1000;

fn is_off(field: Field<'_>) -> bool {
    match &field.node.value {
        Value::Text(text) => text == "off",
        // Tools for YAML 1.1 rewrite `off` as `false`.
        value => matches!(value, Value::Bool(false, _)),
    }
}

/// Reads `spec.ready`.
pub(super) fn settings(field: Field<'_>, params: &[Param]) -> Option<ReadySettings> {
    field.diagnostics.needs_version(since::READINESS);
    if is_off(field) {
        return Some(ReadySettings::default());
    }
    if !field.is_mapping() {
        return field.refuse_type("a mapping or `off`", "write `ready: {every: 30m}`, or `ready: off`");
    }
    let fields = field.fields(&READY_SETTINGS)?;
    let every_ms = fields.get("every").and_then(read_duration);
    if let Some(field) = fields.get("every").filter(|_| every_ms.is_some_and(|ms| ms < MIN_INTERVAL_MS)) {
        field.report("a plan is checked at most once a second", "write `every: 1s` or more");
    }
    let given = fields.get("params").map(|field| rules::profile(field, params)).unwrap_or_default();
    let references = field.diagnostics.take_references();
    for reference in &references {
        let message = format!("`{}` is not allowed in `ready.params`", reference.what);
        field.diagnostics.add_at_reference(reference, Fault::new(message, "write the value itself"));
    }
    let unset = params.iter().filter(|param| param.default.is_none() && !given.contains_key(&param.name));
    for Param { name, .. } in unset.filter(|_| references.is_empty()) {
        let message = format!("the check of readiness has no value for parameter `{name}`");
        let help = format!("add `{name}: …` under `ready.params`, or give the parameter a default");
        field.warn_at_key(message, help);
    }
    let if_lost = fields.get("ifLost").and_then(read_name);
    Some(ReadySettings { every_ms: every_ms.or(Some(DEFAULT_INTERVAL_MS)), params: given, if_lost })
}

/// Reads the `ready` of a step or a step template.
pub(super) fn check(fields: &Fields<'_>) -> Option<ReadyCheck> {
    let field = fields.get("ready")?;
    field.diagnostics.needs_version(since::READINESS);
    match is_off(field) {
        true => Some(ReadyCheck::Off),
        false => action::read_timed_question(field, &READY_CHECK, "`ready`").map(ReadyCheck::Ask),
    }
}
