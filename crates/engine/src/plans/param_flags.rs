//! The flags with which a person gives parameters to a plan.

use std::collections::BTreeMap;

use baton_plan::shell::quoted;

pub(crate) fn param_flags(params: &BTreeMap<String, String>) -> String {
    params.iter().map(|(name, value)| format!(" --param {}", quoted(&format!("{name}={value}")))).collect()
}
