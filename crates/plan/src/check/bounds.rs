//! Reads what a parameter accepts beyond its type: `enum`, `pattern`, `min` and `max`.

use super::field::Field;
use super::fields::Fields;
use super::lists::texts;
use super::values::{read_scalar, require_literal};
use crate::fault::shortened;
use crate::params::check::{list_violation, regex};
use crate::plan::{Param, ParamKind};
use crate::stored::{FIRST, NEWEST};

/// Reads these keys into the parameter. `None` if one is invalid; the default is then not checked against it.
pub(super) fn read(fields: &Fields<'_>, param: &mut Param) -> Option<()> {
    let mut right = keys_fit_type(fields, param.kind);
    if let Some(field) = fields.get("enum") {
        param.choices = choices(field, param);
        right &= !param.choices.is_empty();
    }
    if let Some(field) = fields.get("pattern") {
        param.pattern = pattern(field);
        right &= param.pattern.is_some();
    }
    if let Some(field) = fields.get("min") {
        param.min = bound(field, param.kind);
        right &= param.min.is_some();
    }
    if let Some(field) = fields.get("max") {
        param.max = bound(field, param.kind);
        right &= param.max.is_some();
        if param.min.zip(param.max).is_some_and(|(min, max)| min > max) {
            field.report("`max` is less than `min`, so no value is valid", "exchange the two");
            right = false;
        }
    }
    right.then_some(())
}

/// Whether all keys apply to the parameter's type. Reports those that do not.
fn keys_fit_type(fields: &Fields<'_>, kind: ParamKind) -> bool {
    let of_numbers = matches!(kind, ParamKind::Integer | ParamKind::Duration);
    let of_texts = matches!(kind, ParamKind::String | ParamKind::Region | ParamKind::List);
    let rules = [
        ("enum", of_numbers || of_texts, "a boolean is `true` or `false` already"),
        ("pattern", of_texts, "a pattern is for a string, a region or a list"),
        ("min", of_numbers, "`min` is for an integer or a duration"),
        ("max", of_numbers, "`max` is for an integer or a duration"),
    ];
    let mut right = true;
    for (key, fits, why) in rules {
        if let (Some(field), false) = (fields.get(key), fits) {
            field.report(
                format!("`{key}` does not fit the parameter's type: {why}"),
                "remove it, or change `type`",
            );
            right = false;
        }
    }
    right
}

fn choices(field: Field<'_>, param: &Param) -> Vec<String> {
    let choices = texts(field, "the value", "write the values such as `enum: [small, large]`");
    // For a list, `enum` restricts each item, so each choice is checked as an item.
    let of_type = Param::new(&param.name, param.kind);
    for choice in &choices {
        let no_item =
            list_violation(std::slice::from_ref(choice), NEWEST).filter(|_| param.kind == ParamKind::List);
        let wrong = no_item
            .map(|wanted| format!("a list has {wanted}"))
            .or_else(|| of_type.check(choice, FIRST).err());
        if let Some(message) = wrong {
            field.report(message, "correct the value, or change `type`");
            return Vec::new();
        }
    }
    if field.is_empty_list() {
        field.report("`enum` names no value", "list the values that the parameter takes, or remove the key");
    }
    choices
}

fn pattern(field: Field<'_>) -> Option<String> {
    let text = read_scalar(field)?;
    match regex(&text) {
        Ok(_) => Some(text),
        Err(message) => {
            field.refuse(message, "write one such as `[A-Z]+-[0-9]+`; it must fit the whole value")
        }
    }
}

fn bound(field: Field<'_>, kind: ParamKind) -> Option<i64> {
    require_literal(field)?;
    let text = read_scalar(field)?;
    let number = kind.measure(&text);
    if number.is_none() && matches!(kind, ParamKind::Integer | ParamKind::Duration) {
        let wanted = if kind == ParamKind::Integer { "a whole number" } else { "a duration such as `90s`" };
        field.report(
            format!("`{}` is not {wanted}", shortened(&text)),
            "write it like a value of the parameter",
        );
    }
    number
}
