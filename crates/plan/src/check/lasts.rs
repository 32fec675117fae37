//! Reads `lasts`, and restricts faults: they run only in drills, and one at a time.

use super::context::StepContext;
use super::fields::Fields;
use super::open_number::{read_open_duration, read_open_duration_up_to};
use crate::duration::format;
use crate::fault::Fault;
use crate::native::{FAULT_RESOURCE, MAX_FAULT_MS};
use crate::open_number::is_open_duration;
use crate::plan::{Draw, Resource, Setting, Step};
use crate::since;

pub(super) fn read(step: &mut Step, fields: &Fields<'_>, context: &StepContext<'_>) {
    if step.work.is_fault() {
        read_fault(step, fields, context);
    } else {
        step.lasts_ms.0 = fields.get("lasts").and_then(read_open_duration);
    }
    let Some(field) = fields.get("lasts") else { return };
    field.diagnostics.needs_version(since::LASTING_STEPS);
    let works = || step.forward_works();
    let is_process = step.work.action.is_performed() && !works().any(|work| work.action.is_native());
    let fault = if !step.work.is_fault() && !is_process {
        Fault::new("only a `command` or a fault can have `lasts`", "remove it; to pause, write `wait: 30s`")
    } else if works().any(|work| work.probe.is_some() || work.success.is_some()) {
        Fault::new(
            "a step with `lasts` has no `probe` and no `success`",
            "let its process write `ready=true` to BATON_OUTPUT once it works",
        )
    } else if step.for_each.is_some() {
        Fault::new(
            "a step with `lasts` has no `forEach`",
            "repeat a child plan that has this step and the steps that need it",
        )
    } else if step.isolates.0.is_some() {
        Fault::new(
            "a step with `lasts` cannot isolate a region, because its effect ends",
            "remove one of the two",
        )
    } else {
        return;
    };
    field.report_fault_at_key(fault);
}

fn read_fault(step: &mut Step, fields: &Fields<'_>, context: &StepContext<'_>) {
    let most = format(MAX_FAULT_MS);
    match fields.get("lasts") {
        None if fields.has("lasts") => {}
        None => {
            let help = format!("add `lasts: 2m`; the limit is {most}");
            fields.report("the fault does not say how long it lasts", help);
        }
        Some(field) => {
            step.lasts_ms.0 = read_open_duration_up_to(field, MAX_FAULT_MS);
            if step.lasts_ms.0.is_some_and(|ms| !is_open_duration(ms) && ms > MAX_FAULT_MS) {
                field.report(format!("a fault lasts at most {most}"), "shorten it");
            }
        }
    }
    if let Some(field) = fields.get("modes").filter(|_| step.modes != [Setting::Drill]) {
        field.report("a fault runs only in drills", "remove `modes`: a real run skips the step");
    }
    if let Some(field) = fields.get("elsewhere").filter(|_| step.elsewhere) {
        field.report("a fault stays in its region", "remove `elsewhere`");
    }
    if context.resources.iter().any(|resource| resource.name == FAULT_RESOURCE) {
        let message = format!("a plan with a fault cannot declare the resource `{FAULT_RESOURCE}`");
        let help = format!(
            "remove it; `baton resource set {FAULT_RESOURCE} N` sets how many faults can run at once"
        );
        fields.report(message, help);
    }
    step.modes = vec![Setting::Drill];
    step.draws.push(Draw { resource: FAULT_RESOURCE.into(), units: 1 });
}

/// The resource that a plan with faults has without declaring it.
pub(super) fn fault_resource(steps: &[Step]) -> Option<Resource> {
    let has_fault = steps.iter().any(|step| step.work.is_fault());
    has_fault.then(|| Resource { name: FAULT_RESOURCE.into(), capacity: 1 })
}
