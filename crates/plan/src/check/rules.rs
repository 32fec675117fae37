//! Reads `rules` (conditions on combinations of parameters) and `profiles` (named sets of their values).

use std::collections::BTreeMap;

use super::field::Field;
use super::kinds::{boolean_text, read_param_values};
use super::links::unknown_param;
use super::values::{invalid_name, is_name, read_scalar};
use crate::document::Value;
use crate::fault::{Fault, shortened};
use crate::keys::RULE;
use crate::plan::Param;
use crate::rule::Rule;
use crate::stored::NEWEST;

/// Reads `spec.rules`.
pub(super) fn rules(field: Field<'_>, params: &[Param]) -> Vec<Rule> {
    let help = "write `rules: [params.from != params.to]`";
    field.read_items(help).into_iter().filter_map(|item| rule(item, params)).collect()
}

fn rule(item: Field<'_>, params: &[Param]) -> Option<Rule> {
    let (written, message) = match &item.node.value {
        Value::Map(_) => {
            let fields = item.fields(&RULE)?;
            let message = fields.get("message").and_then(read_scalar);
            (fields.get("that")?, message)
        }
        _ => (item, None),
    };
    let source = read_scalar(written)?;
    let test = match Rule::read(&source, params) {
        Ok(test) => test,
        Err(wrong) => {
            let (message, help) =
                wrong.split_once("; ").unwrap_or((&wrong, "write `params.from != params.to`"));
            return written.refuse(message, help);
        }
    };
    if let Some(fault) = test.params().into_iter().find_map(|name| unknown_param(name, params)) {
        return written.refuse_fault(fault);
    }
    if test.params().is_empty() {
        return written
            .refuse("the rule names no parameter", "compare one, as in `params.from != params.to`");
    }
    Some(Rule { source, message, test })
}

/// Reads `spec.profiles`.
pub(super) fn profiles(field: Field<'_>, params: &[Param]) -> BTreeMap<String, BTreeMap<String, String>> {
    let mut profiles = BTreeMap::new();
    let example = "write `profiles: {constrained: {width: 2}}`";
    let Some(entries) = field.read_entries(example) else { return profiles };
    for (name, entry) in entries {
        if !is_name(name) {
            entry.report_fault_at_key(invalid_name(name));
        }
        profiles.insert(name.to_owned(), profile(entry, params));
    }
    // Profiles are read before the steps, so every reference collected here comes from a profile.
    for usage in field.diagnostics.take_references() {
        let help = "write the value: it is known before a run starts";
        let message = format!("`{}` is not allowed in a profile", usage.what);
        field.diagnostics.add_at_reference(&usage, Fault::new(message, help));
    }
    profiles
}

/// Reads values for some of the parameters.
pub(super) fn profile(field: Field<'_>, params: &[Param]) -> BTreeMap<String, String> {
    let mut set = BTreeMap::new();
    for (name, entry, value) in read_param_values(&field) {
        let value = boolean_text(entry).or(value).and_then(|value| value.as_literal().map(str::to_owned));
        let Some(param) = params.iter().find(|param| param.name == name) else {
            let fault = unknown_param(&name, params).unwrap_or_else(|| Fault::new(shortened(&name), ""));
            entry.report_fault_at_key(fault);
            continue;
        };
        let Some(value) = value else { continue };
        if let Err(message) = param.check(&value, NEWEST) {
            entry.report(message, "correct the value");
        }
        set.insert(name, value);
    }
    set
}
