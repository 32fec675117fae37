//! Reads `activates`, `deactivates`, `revoke` and `follows`: the services that a step changes.

use super::field::Field;
use super::fields::Fields;
use super::texts::region;
use super::values::read_name;
use crate::keys::SERVICE_CHANGE;
use crate::plan::{Action, LeaseChange, Manual, ServiceChange, Step, Work};
use crate::reference::{Reference, Template};
use crate::since;

const REVOKE_INSTRUCTIONS: &str = "If the lease of the old side cannot end by waiting, turn its host off, or cut it off from all clients. \
    Your word then replaces the lease, which no longer guarantees one writer.";

/// The action of a step with `revoke`.
pub(super) fn fallback_fence(timeout_ms: Option<u64>) -> Action {
    Action::Manual(Manual {
        instructions: Template::literal(REVOKE_INSTRUCTIONS),
        roles: Vec::new(),
        timeout_ms,
    })
}

/// The undo of a step with `revoke`. A person is asked only if the permit cannot be given back.
pub(super) fn undo_of_revoke(work: &Work, fields: &Fields<'_>) -> Work {
    if let Some(field) = fields.get("undo") {
        field.report_at_key("a step with `revoke` has no `undo`", "remove it: an undo gives the lease back");
    }
    let instructions =
        Template::literal("no keeper opens the side; let clients reach it again, and resolve this step");
    Work {
        action: Action::Manual(Manual { instructions, roles: Vec::new(), timeout_ms: None }),
        ..work.clone()
    }
}

/// Reads these keys. `own_region` is the region of the step.
pub(super) fn read(step: &Step, own_region: Option<&Template>, fields: &Fields<'_>) -> Vec<ServiceChange> {
    let mut changes: Vec<ServiceChange> = Vec::new();
    for (key, activates, lease) in [
        ("deactivates", false, None),
        ("activates", true, None),
        ("revoke", false, Some(LeaseChange::Revoke)),
        ("follows", false, Some(LeaseChange::Follows)),
    ] {
        let Some(field) = fields.get(key) else { continue };
        field.diagnostics.needs_version(if lease.is_some() { since::LEASES } else { since::SERVICES });
        if fields.has("revoke") && lease != Some(LeaseChange::Revoke) {
            field.report_at_key(
                format!("a step with `revoke` cannot have `{key}`"),
                "remove it, or put it on another step",
            );
            continue;
        }
        let acts =
            step.forward_works().any(|work| matches!(work.action, Action::Command(_) | Action::Manual(_)));
        if !acts || step.lasts_ms.0.is_some() {
            let help = "put the key on the command or the manual step that makes the change";
            field.report_at_key("this step has no lasting effect, so it cannot change a service", help);
        }
        let Some((service, region)) = service_and_region(field, own_region) else { continue };
        if changes
            .iter()
            .any(|other| other.activates != activates && other.service == service && other.region == region)
        {
            let message = format!("the step activates and deactivates `{service}` in the same region");
            field.report_at_key(message, "name the other region: `deactivates: {service: …, region: …}`");
        }
        let needs_several = step.for_each.as_ref().is_some_and(|each| each.at_least != Some(1));
        if needs_several && !region.references().any(|reference| *reference == Reference::Item) {
            let message = format!(
                "all items would change `{service}` in the same region, and the first to succeed would count for all"
            );
            let help = "write `atLeast: 1` if one is enough; or put `activates` on a step before the fan-out, and `deactivates` on one after it";
            field.report_at_key(message, help);
        }
        changes.push(ServiceChange { service, region, activates, lease });
    }
    changes
}

fn service_and_region(field: Field<'_>, own_region: Option<&Template>) -> Option<(String, Template)> {
    let of_step = || {
        let help = "write `{service: …, region: …}`";
        own_region
            .cloned()
            .or_else(|| field.refuse("the step has no region in which the service changes", help))
    };
    if !field.is_mapping() {
        return read_name(field).zip(of_step());
    }
    let fields = field.fields(&SERVICE_CHANGE)?;
    fields.get("service").and_then(read_name).zip(fields.get("region").map_or_else(of_step, region))
}
