//! Reads texts with references, and conditions. Collects the references for later checks.

use super::field::{Field, all_valid};
use super::lists::read_limited_list;
use super::values::{MAX_TEXT, read_scalar};
use crate::document::Value;
use crate::expression::{Expression, ExpressionScope};
use crate::fault::shortened;
use crate::params::check::list_violation;
use crate::reference::Template;
use crate::since;
use crate::stored::NEWEST;

/// Reads a text with references. They are checked when all steps are known.
pub(super) fn template(field: Field<'_>) -> Option<Template> {
    let text = read_scalar(field)?;
    parse_template(field, &text)
}

/// Reads a text with references, or a list of them, which is joined with commas.
pub(super) fn value(field: Field<'_>) -> Option<Template> {
    if !field.is_list() {
        return template(field);
    }
    let text = join_list(read_limited_list(&field, ""))?;
    if text.len() > MAX_TEXT {
        let message = format!("the list is {} bytes long, and the limit is {MAX_TEXT}", text.len());
        return field.refuse(message, "shorten it");
    }
    parse_template(field, &text)
}

/// Reads the items of a list, and joins them with commas.
pub(super) fn join_list(items: Vec<Field<'_>>) -> Option<String> {
    all_valid(items.into_iter().map(item_text)).map(|texts| texts.join(","))
}

fn item_text(field: Field<'_>) -> Option<String> {
    let text = read_scalar(field)?;
    let Some(wanted) = list_violation(std::slice::from_ref(&text), NEWEST) else { return Some(text) };
    field.refuse(format!("a list has {wanted}"), "write items without commas, one line each")
}

fn parse_template(field: Field<'_>, text: &str) -> Option<Template> {
    let template = field.accept(Template::parse(text))?;
    field.collect_template(&template);
    Some(template)
}

/// Reads the name of a region, or references to one.
pub(super) fn region(field: Field<'_>) -> Option<Template> {
    let template = template(field)?;
    if template.as_literal().is_some_and(|literal| !crate::params::is_region(literal)) {
        let message = format!("`{}` cannot be the name of a region", shortened(&template.to_string()));
        return field.refuse(
            message,
            "use lower-case letters, digits and dashes, 63 at most, or a reference such as ${params.to}",
        );
    }
    Some(template)
}

/// Reads a CEL condition.
pub(super) fn condition(field: Field<'_>, scope: ExpressionScope) -> Option<Expression> {
    const USUAL: &str = "write a CEL condition such as `params.to == \"west\"` or `run.mode == \"graceful\"`";
    let text = match field.node.value {
        // YAML also accepts `True`, but CEL only `true`.
        Value::Bool(value, _) => value.to_string(),
        Value::Text(_) | Value::Number(_) => read_scalar(field)?,
        _ => return field.refuse_type("a condition", USUAL),
    };
    match Expression::read(&text, scope) {
        Ok((expression, used_names)) => {
            field.collect_condition(used_names);
            if expression.mixes_numbers() {
                field.warn(
                    "the condition calculates with a whole and a decimal number, which fails the step",
                    "use two of one kind, as in `objectives.rpo * 1000.0` or `double(…) / 1000.0`",
                );
            }
            if expression.may_read(&["services"]) {
                field.diagnostics.needs_version(since::SERVICES);
            }
            if expression.reads_loss_if_writing() {
                field.diagnostics.needs_version(since::SECOND_BOUND);
            }
            Some(expression)
        }
        Err(message) => {
            let (message, help) = message.split_once("; ").unwrap_or((&message, USUAL));
            field.refuse(message, help)
        }
    }
}
