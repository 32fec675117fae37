//! Reads `regionLoss` and `isolates`: when a region counts as silent, and which step isolates it.

use super::field::Field;
use super::fields::Fields;
use super::texts::region;
use super::values::{read_duration, read_integer, read_keyword};
use crate::document::Value;
use crate::fault::Fault;
use crate::keys::{ISOLATES, REGION_LOSS};
use crate::plan::{RegionLoss, Step, StepIndex};
use crate::reference::Template;
use crate::since;
use crate::step_source::StepSource;
use crate::stored::Since;

/// The default number of other regions whose coordinators must agree.
const DEFAULT_AGREE: u32 = 2;

/// `spec.regionLoss`.
pub(super) fn region_loss(field: Field<'_>) -> Option<RegionLoss> {
    let fields = field.fields(&REGION_LOSS)?;
    let after_ms = fields.get("after").and_then(read_duration);
    let agree = fields.get("agree").map_or(Some(DEFAULT_AGREE), |field| read_integer(field, 1, 100));
    let witnesses = witnesses(&fields);
    Some(RegionLoss { after_ms: after_ms?, agree: agree?, witnesses: witnesses? })
}

/// How many machines must have fallen silent; `None` if the number is wrong.
pub(super) fn witnesses(fields: &Fields<'_>) -> Option<Since<3, Option<u32>>> {
    let Some(field) = fields.get("witnesses") else { return Some(Since(None)) };
    field.diagnostics.needs_version(since::DOUBTED_SILENCE);
    read_integer(field, 1, 100).map(|witnesses| Since(Some(witnesses)))
}

/// `isolates` of a step: the region, and whether all of its machines are off then.
pub(super) fn isolates(field: Field<'_>) -> Option<(Template, bool)> {
    let Value::Map(_) = &field.node.value else { return Some((region(field)?, false)) };
    let fields = field.fields(&ISOLATES)?;
    let scopes = [("run", false), ("machines", true)];
    let stops_machines = fields.get("scope").map(|field| read_keyword(field, &scopes));
    field.diagnostics.needs_version(since::OWN_ISOLATIONS);
    Some((region(fields.get("region")?)?, stops_machines.unwrap_or(Some(false))?))
}

/// Checks the requirements for a step with `isolates`.
pub(super) fn check_step(step: &Step, fields: &Fields<'_>) {
    let (Some(isolates), Some(field)) = (&step.isolates.0, fields.get("isolates")) else { return };
    let fault = if !step.work.action.is_performed() {
        Fault::new(
            "the step has no action that could isolate a region",
            "give it a command, or remove `isolates`",
        )
    } else if step.work.probe.is_none() {
        Fault::new(
            "the step isolates a region, but has no `probe` to confirm that",
            "add `probe: {command: …}`, which exits with 0 when every machine that may act there is off: a request \
             that was accepted proves nothing",
        )
    } else if step.for_each.is_some() {
        Fault::new("a step with `forEach` cannot isolate a region", "isolate the region in one step")
    } else if step.region.as_ref() == Some(&**isolates) {
        Fault::new(
            "the step isolates the region that it runs in, whose agents may be gone",
            "run it in another region, such as `region: ${params.to}`",
        )
    } else {
        return;
    };
    field.report_fault_at_key(fault);
}

/// A step that isolates a region must not wait for a step in that region, which may never end.
pub(super) fn check_needs(field: Field<'_>, steps: &[Step], written: &[StepSource]) {
    for (index, step) in steps.iter().enumerate() {
        let Some(isolates) = &step.isolates.0 else { continue };
        let there = |need: &StepIndex| steps[*need].region.as_ref() == Some(&**isolates);
        let Some(need) = upstream(steps, index).into_iter().find(there) else { continue };
        let message = format!(
            "`{}` isolates {isolates}, and waits for `{}`, which runs there and may never end",
            step.name, steps[need].name
        );
        let help = "remove the need; let the steps that follow need both";
        let fault = Fault::new(message, help);
        field.diagnostics.add(&field.path.item(index).key("needs"), written[index].at, fault);
    }
}

/// Every step that must be done before this one.
fn upstream(steps: &[Step], index: StepIndex) -> Vec<StepIndex> {
    let (mut seen, mut open, mut found) = (vec![false; steps.len()], vec![index], Vec::new());
    while let Some(next) = open.pop() {
        for need in &steps[next].needs {
            if !std::mem::replace(&mut seen[*need], true) {
                found.push(*need);
                open.push(*need);
            }
        }
    }
    found
}
