//! Reads the plan's `resources`, and the `draws` and `locks` of steps.

use super::field::Field;
use super::lists::{counts, is_valid_item, read_limited_list};
use super::open_number::read_open_integer;
use super::texts::template;
use super::values::{read_integer, read_scalar};
use crate::fault::{Fault, shortened};
use crate::nearest::suggestion;
use crate::plan::{Draw, Resource};
use crate::reference::Template;

/// Reads `spec.resources`. A resource with an invalid capacity is kept, so that `draws` of it are not reported as well.
pub(super) fn resources(field: Field<'_>) -> Vec<Resource> {
    let example = "write capacities by name: `resources: {restore-io: 2}`";
    let counts = counts(&field, example, read_open_integer).into_iter();
    counts.map(|(name, capacity, _)| Resource { name, capacity: capacity.unwrap_or(u32::MAX) }).collect()
}

/// Reads a step's `draws`.
pub(super) fn draws(field: Field<'_>, resources: &[Resource]) -> Vec<Draw> {
    let mut draws = Vec::new();
    let example = "write units by resource: `draws: {restore-io: 1}`";
    for (resource, units, entry) in counts(&field, example, read_integer) {
        match resources.iter().find(|declared| declared.name == resource) {
            None if field.diagnostics.is_full() => field.diagnostics.count(),
            None => entry.report_fault_at_key(undeclared_resource(&resource, resources)),
            Some(declared) if units.is_some_and(|units| units > declared.capacity) => {
                let message = format!(
                    "the step draws {} of `{resource}`, which has {}, so it could never start",
                    units.unwrap_or_default(),
                    declared.capacity
                );
                entry.report(message, "draw less, or raise the capacity under `spec.resources`");
            }
            Some(_) => {}
        }
        draws.extend(units.map(|units| Draw { resource, units }));
    }
    draws
}

fn undeclared_resource(resource: &str, resources: &[Resource]) -> Fault {
    let message = format!("there is no resource `{}`", shortened(resource));
    let names = resources.iter().map(|resource| resource.name.as_str());
    let help = match resources.is_empty() {
        true => format!("declare it with its capacity: `spec.resources: {{{}: 1}}`", shortened(resource)),
        false => suggestion(resource, "the resources are", names),
    };
    Fault::new(message, help)
}

/// Reads the names of locks, of a plan or of a step.
pub(super) fn locks(field: Field<'_>) -> Vec<Template> {
    let (mut before, mut locks) = (Vec::new(), Vec::new());
    for item in read_limited_list(&field, "write names such as `locks: [shop]`") {
        let Some(text) = read_scalar(item) else { continue };
        if is_valid_item(item, "the lock's name", &text, &before) {
            before.push(text);
            locks.extend(template(item));
        }
    }
    locks
}
