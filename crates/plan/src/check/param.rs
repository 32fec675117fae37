//! Reads `spec.params`: the values that are given when a run starts, or to a step template.

use std::collections::BTreeMap;

use super::bounds;
use super::field::Field;
use super::lists::{read_limited_list, split_list};
use super::texts::join_list;
use super::values::{read_keyword, read_scalar};
use crate::document::Value;
use crate::fault::shortened;
use crate::keys::PARAM;
use crate::params::check::list_violation;
use crate::params::default;
use crate::plan::{Param, ParamKind};
use crate::since;
use crate::stored::{FIRST, NEWEST};

/// The largest number of parameters. Each becomes an environment variable of every process.
const MAX_PARAMS: usize = 200;

/// Reads the parameters, in the order of the file. A parameter with an invalid type is kept, so that references to it
/// are not reported as well.
pub(super) fn read(field: Field<'_>) -> Vec<Param> {
    let entries = field.read_entries_as("params", "write `params: {to: {type: region}}`");
    if entries.len() > MAX_PARAMS {
        field.report(
            format!("there are {} parameters, and the limit is {MAX_PARAMS}", entries.len()),
            "put the values in a file that the steps read",
        );
        return Vec::new();
    }
    let mut variables = BTreeMap::new();
    let mut params = Vec::new();
    for (name, entry) in entries {
        check_unique_name(entry, name, &mut variables);
        params.push(param(entry, name, &params));
    }
    params
}

/// Checks that names stay different as environment variables, where upper and lower case, and dashes and underscores,
/// are the same.
fn check_unique_name<'a>(entry: Field<'_>, name: &'a str, variables: &mut BTreeMap<String, &'a str>) {
    let allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(allowed) || name.len() > 63 {
        let message = format!("`{}` cannot be the name of a parameter", shortened(name));
        let help = "start with a letter, and use letters, digits, dashes and underscores, 63 at most";
        return entry.report_at_key(message, help);
    }
    let variable = format!("BATON_PARAM_{}", name.to_ascii_uppercase().replace('-', "_"));
    if let Some(other) = variables.insert(variable.clone(), name) {
        let message = format!("`{name}` and `{other}` would both be {variable} in a step's environment");
        entry.report_at_key(message, "rename one of them");
    }
}

/// Reads a parameter. Its default can name those `above` it.
fn param(field: Field<'_>, name: &str, above: &[Param]) -> Param {
    let mut param = Param::new(name, ParamKind::String);
    let Some(fields) = field.fields(&PARAM) else { return param };
    param.description = fields.get("description").and_then(read_scalar);
    let kind = fields.get("type").and_then(|field| read_keyword(field, &ParamKind::WORDS));
    param.default = fields.get("default").and_then(|field| default(field, kind));
    let Some(kind) = kind else { return param };
    param.kind = kind;
    if bounds::read(&fields, &mut param).is_none() {
        return param;
    }
    if let (Some(default), Some(field)) = (&param.default, fields.get("default")) {
        if param.service_default().is_some() {
            field.diagnostics.needs_version(since::SERVICES);
        } else if default::Choice::parse(default, above).is_some() {
            field.diagnostics.needs_version(since::CHOSEN_DEFAULTS);
        } else if default::parse_with_params(default, |name| above.iter().any(|param| param.name == name))
            .is_some()
        {
            field.diagnostics.needs_version(since::PARAMETER_SYNTAX);
        } else if default.contains("${services.") {
            let message = format!("the default of `{name}` is used literally, including its `${{services.`");
            let help = "write `${services.NAME.active}` or `${services.NAME.standby}` as the whole default, with `type: region`";
            match param.check(default, FIRST) {
                Ok(()) => field.warn(message, help),
                Err(_) => field.report(message, help),
            }
        } else if let Err(message) = param.check(default, FIRST) {
            field.report(message, "change the default, or the values that the parameter allows");
        } else if default.contains("${params.") {
            let message = format!("the default of `{name}` is used literally, including its `${{params.`");
            let help = "a default can name only the parameters above it";
            field.warn(message, help);
        }
    }
    param
}

/// Reads the default value. The items of a list are joined with commas.
fn default(field: Field<'_>, kind: Option<ParamKind>) -> Option<String> {
    match (kind, &field.node.value) {
        (Some(ParamKind::Boolean), Value::Bool(value, _)) => Some(value.to_string()),
        (Some(ParamKind::List), Value::List(_)) => join_list(read_limited_list(&field, "")),
        (Some(ParamKind::List), _) => join_items(field, &read_scalar(field)?),
        _ => read_scalar(field),
    }
}

fn join_items(field: Field<'_>, text: &str) -> Option<String> {
    let items = split_list(field, text);
    let Some(wanted) = list_violation(&items, NEWEST) else { return Some(items.join(",")) };
    field.refuse(format!("a list has {wanted}"), "write items without commas")
}
