//! Checks whether the parts of a step are consistent.

use super::context::StepContext;
use super::fields::Fields;
use super::{isolation, lasts, modes, service_change};
use crate::fault::Fault;
use crate::plan::{Action, Step};
use crate::reference::Template;

/// Returns the step with its final region; `None` if it needs a region and has none.
pub(super) fn check(mut step: Step, fields: &Fields<'_>, context: &StepContext<'_>) -> Option<Step> {
    lasts::read(&mut step, fields, context);
    modes::check_barrier_keys(&step, fields);
    check_undo(&step, fields);
    check_fan_out(&step, fields);
    let own_region = step.region.clone();
    assign_region(&mut step, fields, context)?;
    warn_about_estimate(&mut step, fields);
    isolation::check_step(&step, fields);
    step.service_changes.0 =
        service_change::read(&step, step.region.as_ref().or(own_region.as_ref()), fields);
    Some(step)
}

/// Whether an agent performs the step, at least in one of its modes.
fn is_by_agent_somewhere(step: &Step) -> bool {
    step.forward_works().any(|work| work.action.is_by_agent())
}

/// The name of an action in messages.
fn action_name(action: &Action) -> &'static str {
    match action {
        Action::Approval(_) => "an approval",
        Action::Manual(_) => "a manual step",
        Action::Gate(_) => "a gate",
        Action::Barrier(_) => "a barrier",
        Action::Child(_) => "a child plan",
        Action::WaitFor(_) => "a wait",
        Action::Command(_) | Action::WaitUntil { .. } | Action::WaitStable { .. } | Action::Noop => {
            "the step"
        }
    }
}

/// The plan's region, for a step that an agent performs and that has none of its own.
pub(super) fn default_region(fields: &Fields<'_>, context: &StepContext<'_>) -> Option<Template> {
    if context.region.is_none() {
        let help = "add `region:` with a region's name or a reference such as ${params.to}, or set `spec.defaults.region`";
        fields.report("the step runs on an agent, but has no region", help);
    }
    context.region.clone().flatten()
}

/// Sets the final region. A mode may need an agent even if the step itself does not. Steps for people need none.
fn assign_region(step: &mut Step, fields: &Fields<'_>, context: &StepContext<'_>) -> Option<()> {
    let needs_one = is_by_agent_somewhere(step);
    if step.region.is_none() && needs_one {
        step.region = Some(default_region(fields, context)?);
    }
    let is_peoples = matches!(
        step.work.action,
        Action::Approval(_) | Action::Manual(_) | Action::Gate(_) | Action::Barrier(_) | Action::Child(_)
    );
    if is_peoples && !needs_one && step.undo.is_none() {
        step.region = None;
        let message = format!("`region` has no effect on {}", action_name(&step.work.action));
        if !["activates", "deactivates", "revoke", "follows"].into_iter().any(|key| fields.has(key)) {
            warn(fields, "region", &message);
        }
    }
    Some(())
}

/// Checks the undo: an agent in the step's region performs it, and the step must have an effect of its own.
fn check_undo(step: &Step, fields: &Fields<'_>) {
    let field = fields.get("undo").or_else(|| fields.get("uses").filter(|_| step.undo.is_some()));
    let Some(field) = field else { return };
    let fault = match undo_refusal(&step.work.action) {
        Some(fault) => fault,
        None if step.region.is_none() && !step.work.action.is_by_agent() => Fault::new(
            "the step has an `undo`, but no region to run it in",
            "add `region:` to the step: an undo is done by an agent of the step's own region",
        ),
        None => return,
    };
    field.report_fault_at_key(fault);
}

/// Why an action cannot have an undo.
pub(super) fn undo_refusal(action: &Action) -> Option<Fault> {
    match action {
        Action::Child(_) => {
            Some(Fault::new("a child plan has no `undo`", "remove it: its steps have undos of their own"))
        }
        Action::Approval(_) | Action::Gate(_) | Action::Barrier(_) => Some(Fault::new(
            format!("{} has no `undo`, as it changes nothing", action_name(action)),
            "remove it, or put it on the step whose effect it reverts",
        )),
        _ => None,
    }
}

fn check_fan_out(step: &Step, fields: &Fields<'_>) {
    if let (Some(field), Action::Gate(_)) = (fields.get("forEach"), &step.work.action) {
        let help = "remove it: the condition is the same for every item; test a list with `all` or `exists`";
        field.report_at_key("a gate has no `forEach`", help);
    }
}

fn warn_about_estimate(step: &mut Step, fields: &Fields<'_>) {
    if let (Some(estimate_ms), Some(field)) = (step.estimate_ms, fields.get("estimate"))
        && estimate_ms > step.work.timeout_ms
        && step.work.action.is_performed()
    {
        let message = "the step usually takes longer than its timeout allows";
        field.warn(message, "raise `timeout` or correct `estimate`");
    }
    let is_noop_of_agent = step.region.is_some() && matches!(step.work.action, Action::Noop);
    if !is_by_agent_somewhere(step) && !is_noop_of_agent {
        let what = action_name(&step.work.action);
        step.draws.clear();
        warn(fields, "draws", "`draws` has no effect on a step that runs without an agent");
        warn(fields, "elsewhere", "`elsewhere` has no effect on a step that runs without an agent");
        warn(
            fields,
            "idempotent",
            &format!("`idempotent` has no effect on {what}, which runs without an agent"),
        );
    }
}

fn warn(fields: &Fields<'_>, key: &str, message: &str) {
    if let Some(field) = fields.get(key) {
        field.warn_at_key(message, "remove it");
    }
}
