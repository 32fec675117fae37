//! Reads `spec.outputs`: the values that a plan returns to its parent plan.

use super::field::Field;
use super::kinds::read_param_values;
use super::links::{unknown_param, unknown_step};
use super::reference_use::ReferenceTarget;
use crate::fault::{Fault, shortened};
use crate::plan::{Param, Step};
use crate::reference::Template;

/// Reads `spec.outputs`.
pub(super) fn read(field: Field<'_>, params: &[Param], steps: &[Step]) -> Vec<(String, Template)> {
    let mut outputs = Vec::new();
    for (name, entry, value) in read_param_values(&field) {
        check_name(entry, &name);
        outputs.extend(value.map(|value| (name, value)));
    }
    for usage in field.diagnostics.take_references() {
        let fault = match &usage.what {
            ReferenceTarget::Param(name) => unknown_param(name, params),
            ReferenceTarget::Output(step, _) if steps.iter().all(|known| known.name != *step) => {
                Some(unknown_step(step, steps.iter().map(|step| &step.name)))
            }
            ReferenceTarget::Item => Some(Fault::new(
                "the plan as a whole has no `${item}`",
                "name an output of the step with `forEach`, which has those of all its items",
            )),
            _ => None,
        };
        if let Some(fault) = fault {
            field.diagnostics.add_at_reference(&usage, fault);
        }
    }
    outputs
}

/// Reports a key that cannot be the name of an output.
pub(super) fn check_name(entry: Field<'_>, name: &str) {
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-') {
        let message = format!("`{}` cannot be the name of an output", shortened(name));
        entry.report_at_key(message, "use letters, digits, dashes and underscores");
    }
}
