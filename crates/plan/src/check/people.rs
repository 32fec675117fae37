//! Reads steps for people: `approval` and `manual`.

use super::field::Field;
use super::fields::Fields;
use super::lists::texts;
use super::open_number::read_open_duration;
use super::texts::template;
use super::values::{read_flag, read_integer, read_keyword};
use crate::keys::{APPROVAL, MANUAL};
use crate::plan::{Approval, Manual, TimeoutAnswer};
use crate::reference::Template;

const ON_TIMEOUT: [(&str, TimeoutAnswer); 2] =
    [("decline", TimeoutAnswer::Decline), ("approve", TimeoutAnswer::Approve)];

/// Reads `approval`. `step_ms` is the step's own timeout.
pub(super) fn approval(field: Field<'_>, step_ms: Option<u64>) -> Option<Approval> {
    if field.node.text().is_some() {
        return Some(default_approval(read_message(field, "message")?, step_ms));
    }
    let fields = field.fields(&APPROVAL)?;
    let message = fields.get("message").and_then(|field| read_message(field, "message"));
    let approvers = fields.get("approvers").map(|field| read_integer(field, 1, 20));
    let timeout_ms = read_timeout(&fields, step_ms);
    let on_timeout = fields.get("onTimeout").map(|field| read_keyword(field, &ON_TIMEOUT));
    if let (Some(field), None) = (fields.get("onTimeout"), timeout_ms)
        && !fields.has("timeout")
    {
        let message = "`onTimeout` needs a `timeout`";
        field.report_at_key(message, "add `timeout: 10m`, or remove `onTimeout`");
    }
    let two_person = fields.get("twoPerson").and_then(read_flag).unwrap_or(false);
    Some(Approval {
        approvers: approvers.unwrap_or(Some(1))?,
        roles: roles(&fields),
        on_timeout: on_timeout.unwrap_or(Some(TimeoutAnswer::Decline))?,
        two_person,
        ..default_approval(message?, timeout_ms)
    })
}

fn default_approval(message: Template, timeout_ms: Option<u64>) -> Approval {
    let (roles, on_timeout) = (Vec::new(), TimeoutAnswer::Decline);
    Approval { message, approvers: 1, roles, timeout_ms, on_timeout, two_person: false }
}

/// Reads `manual`. `step_ms` is the step's own timeout.
pub(super) fn manual(field: Field<'_>, step_ms: Option<u64>) -> Option<Manual> {
    if field.node.text().is_some() {
        let instructions = read_message(field, "instructions")?;
        return Some(Manual { instructions, roles: Vec::new(), timeout_ms: step_ms });
    }
    let fields = field.fields(&MANUAL)?;
    let instructions = fields.get("instructions").and_then(|field| read_message(field, "instructions"));
    let timeout_ms = read_timeout(&fields, step_ms);
    Some(Manual { instructions: instructions?, roles: roles(&fields), timeout_ms })
}

/// Reads a text for people, which must not be empty.
fn read_message(field: Field<'_>, what: &str) -> Option<Template> {
    let template = template(field)?;
    if template.as_literal().is_some_and(|text| text.trim().is_empty()) {
        return field.refuse(format!("`{what}` is empty"), "write what a person needs to know to answer");
    }
    Some(template)
}

fn roles(fields: &Fields<'_>) -> Vec<String> {
    let roles = fields.get("roles");
    roles.map(|field| texts(field, "the role", "write `roles: [dba]`")).unwrap_or_default()
}

/// The action's own timeout, or else the step's.
pub(super) fn read_timeout(fields: &Fields<'_>, step_ms: Option<u64>) -> Option<u64> {
    let Some(field) = fields.get("timeout") else { return step_ms };
    if step_ms.is_some() {
        let message =
            format!("{} has its own timeout, so the step's timeout has no effect", fields.object.name);
        field.warn_at_key(message, "keep one of the two");
    }
    read_open_duration(field)
}
