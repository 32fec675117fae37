//! Reads `modes` and `inMode`: the modes in which a step runs, and what it does differently in each.

use super::action::ActionReader;
use super::field::Field;
use super::fields::Fields;
use super::open_number::read_open_duration;
use super::values::{read_flag, read_keyword};
use super::work::{self, Base, WorkDefaults, WorkSource};
use crate::keys::{IN_MODE, PERFORMED, VARIANT};
use crate::plan::{Action, Approval, Gate, Manual, Setting, Step, Variant, Work};

pub(super) const SETTINGS: [(&str, Setting); 3] =
    [("graceful", Setting::Graceful), ("ungraceful", Setting::Ungraceful), ("drill", Setting::Drill)];

/// Reads `modes`.
pub(super) fn modes(field: Field<'_>) -> Vec<Setting> {
    let mut modes = Vec::new();
    if field.is_empty_list() {
        let help = "name the modes, or remove the key";
        field.report("the list of modes is empty, so the step would never run", help);
    }
    for item in field.read_items("write `modes: [graceful]`").into_iter().take(100) {
        match read_keyword(item, &SETTINGS) {
            Some(mode) if modes.contains(&mode) => {
                item.report("the mode is listed twice", "remove one of the two");
            }
            mode => modes.extend(mode),
        }
    }
    modes
}

/// The parts of the step on which its overrides depend.
pub(super) struct OverrideContext<'a> {
    /// `None` if the step itself is invalid. Its overrides are still checked.
    pub(super) work: Option<&'a Work>,
    pub(super) sets_retry: bool,
    pub(super) timeout_ms: Option<u64>,
    pub(super) optional: bool,
    pub(super) modes: &'a [Setting],
}

/// Reads `inMode`.
pub(super) fn variants(field: Field<'_>, context: &OverrideContext<'_>) -> Vec<Variant> {
    let Some(fields) = field.fields(&IN_MODE) else { return Vec::new() };
    if field.is_empty_mapping() {
        field.report("inMode names no mode", "write `inMode: {ungraceful: {…}}`, or remove it");
    }
    let mut variants = Vec::new();
    for (key, setting) in SETTINGS {
        let Some(field) = fields.get(key) else { continue };
        if !context.modes.is_empty() && !context.modes.contains(&setting) {
            let message = format!("the step does not run in mode `{key}`, so there is nothing to override");
            let help = format!("remove it, or add `{key}` to the step's `modes`");
            field.report_at_key(message, help);
        }
        variants.extend(variant(field, setting, context));
    }
    variants
}

fn variant(field: Field<'_>, setting: Setting, context: &OverrideContext<'_>) -> Option<Variant> {
    let fields = field.fields(&VARIANT)?;
    if field.is_empty_mapping() {
        field.report("the override is empty", "set what differs in this mode, or remove it");
    }
    let timeout_ms = fields.get("timeout").and_then(read_open_duration);
    let who = "the override";
    let reader = ActionReader { who, plan: None, needs: 0, timeout_ms: timeout_ms.or(context.timeout_ms) };
    let says_action = fields.has_action();
    let own = reader.read(&fields);
    let action = match says_action {
        true => own,
        false => context.work.map(|work| with_wait_timeout(work.action.clone(), timeout_ms)),
    };
    check_replacement(&fields, context.work.map(|work| &work.action));
    work::warn_about_unused_keys(&fields, action.as_ref());
    let replaces_command = says_action && !PERFORMED.iter().any(|key| fields.has(key));
    let base = context.work.map(|work| Base { work, sets_retry: context.sets_retry, replaces_command });
    let defaults =
        WorkDefaults { timeout_ms: context.work.map_or(0, |work| work.timeout_ms), retry: None, base };
    let work = work::read(&fields, WorkSource { who, action, timeout_ms }, &defaults);
    let optional = fields.get("optional").map_or(Some(context.optional), read_flag);
    Some(Variant { setting, work: work?, optional: optional? })
}

/// Replaces the timeout of an approval, a manual step or a gate. Other actions are unchanged.
pub(super) fn with_wait_timeout(action: Action, timeout_ms: Option<u64>) -> Action {
    let Some(timeout_ms) = timeout_ms.map(Some) else { return action };
    match action {
        Action::Approval(approval) => Action::Approval(Approval { timeout_ms, ..approval }),
        Action::Manual(manual) => Action::Manual(Manual { timeout_ms, ..manual }),
        Action::Gate(gate) => Action::Gate(Gate { timeout_ms, ..gate }),
        other => other,
    }
}

/// Reports an approval, a manual step or a gate that would replace another kind of action.
fn check_replacement(fields: &Fields<'_>, base: Option<&Action>) {
    if matches!(base, None | Some(Action::Approval(_) | Action::Manual(_) | Action::Gate(_))) {
        return;
    }
    for key in ["approval", "manual", "gate"] {
        if let Some(field) = fields.get(key) {
            let message = format!("`{key}` can only replace an approval, a manual step or a gate");
            let help = format!("write a separate step with `{key}` and `modes`");
            field.report_at_key(message, help);
        }
    }
}

/// Reports keys that a barrier cannot have.
pub(super) fn check_barrier_keys(step: &Step, fields: &Fields<'_>) {
    if !matches!(step.work.action, Action::Barrier(_)) {
        return;
    }
    for (key, why) in [
        ("when", "the steps that it needs decide whether it is passed; put the condition on those"),
        ("forEach", "let it need the step that has `forEach`, which waits for its items already"),
        ("modes", "put the modes on the steps that it needs; what is skipped counts as done"),
        ("inMode", "put the override on the steps that it needs"),
    ] {
        if let Some(field) = fields.get(key) {
            field.report_at_key(format!("a barrier has no `{key}`"), why);
        }
    }
}
