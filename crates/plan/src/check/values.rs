//! Reads single values: texts, numbers, durations and words. Every function reports problems and then returns `None`.

use super::field::Field;
use crate::document::{Node, Value};
use crate::duration;
use crate::fault::{Fault, shortened};
use crate::nearest::{CHOICE_INTRO, suggestion};

/// The longest text of one value, in bytes.
pub(super) const MAX_TEXT: usize = 64 << 10;
/// The longest duration: 366 days. Sums of durations then cannot overflow.
pub(super) const MAX_DURATION_MS: u64 = 366 * 24 * 3_600_000;

/// Reads a text. Numbers and booleans are taken as they are written.
pub(super) fn read_scalar(field: Field<'_>) -> Option<String> {
    match scalar_text(field.node) {
        Some(text) if text.len() > MAX_TEXT => {
            let message = format!("the text is {} bytes long, and the limit is {MAX_TEXT}", text.len());
            field.refuse(message, "put it in a file on the agents' hosts and name the file here")
        }
        Some(text) if text.contains('\0') => field.refuse(
            "the text has a NUL character in it",
            "remove it: no argument or variable of a process can hold one",
        ),
        Some(text) => Some(text.to_owned()),
        None => field.refuse_type("text", "write one line of text; \"\" is an empty text"),
    }
}

pub(super) fn scalar_text(node: &Node) -> Option<&str> {
    match &node.value {
        Value::Text(text) | Value::Number(text) | Value::Bool(_, text) => Some(text),
        Value::Null | Value::List(_) | Value::Map(_) => None,
    }
}

/// Reads a name: lower-case letters, digits and dashes, as in a DNS label.
pub(super) fn read_name(field: Field<'_>) -> Option<String> {
    require_literal(field)?;
    let text = read_scalar(field)?;
    if is_name(&text) { Some(text) } else { field.refuse_fault(invalid_name(&text)) }
}

pub(super) fn is_name(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=63).contains(&text.len()) && text.bytes().all(allowed) && !text.starts_with('-')
}

pub(super) fn invalid_name(text: &str) -> Fault {
    let message = match text.len() {
        0 => "the name is empty".to_owned(),
        1..=63 => format!("`{}` cannot be a name", shortened(text)),
        length => format!("the name is {length} bytes long, and the limit is 63"),
    };
    let dashed = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
    let near: String = text.chars().take(64).map(dashed).collect();
    let near = near.trim_matches('-');
    let like = if (1..=63).contains(&near.len()) { format!("; write `{near}`?") } else { String::new() };
    Fault::new(message, format!("use lower-case letters, digits and dashes, 63 at most{like}"))
}

/// Refuses a reference in a field whose value the checked file must contain.
pub(super) fn require_literal(field: Field<'_>) -> Option<()> {
    if !field.node.text().is_some_and(|text| text.contains("${")) {
        return Some(());
    }
    field.refuse(
        format!("{} cannot come from a parameter or another reference", field.name()),
        "write the value itself: it is fixed when the file is registered, and references are filled in only during a run",
    )
}

pub(super) fn read_flag(field: Field<'_>) -> Option<bool> {
    require_literal(field)?;
    if let Value::Bool(value, _) = field.node.value {
        return Some(value);
    }
    let help = match scalar_text(field.node).map(str::to_ascii_lowercase).as_deref() {
        Some("yes" | "on" | "y") => "write `true`: the word is a text in YAML 1.2",
        Some("no" | "off" | "n") => "write `false`: the word is a text in YAML 1.2",
        _ => "write `true` or `false`, without quotes",
    };
    field.refuse_type("true or false", help)
}

/// Reads a whole number between `least` and `most`.
pub(super) fn read_integer(field: Field<'_>, least: u32, most: u32) -> Option<u32> {
    require_literal(field)?;
    let help = || format!("write a number from {least} to {most}");
    let Value::Number(text) = &field.node.value else {
        return field.refuse_type("a whole number", &format!("{}, without quotes", help()));
    };
    let number = text.parse().ok().filter(|number| (least..=most).contains(number));
    number.or_else(|| field.refuse(format!("{} cannot be `{}`", field.name(), shortened(text)), help()))
}

/// Reads one of a few words, and returns its value.
pub(super) fn read_keyword<T: Copy>(field: Field<'_>, words: &[(&str, T)]) -> Option<T> {
    let names: Vec<_> = words.iter().map(|(word, _)| *word).collect();
    read_choice(field, &names).map(|position| words[position].1)
}

/// Reads one of a few words, and returns its position.
pub(super) fn read_choice(field: Field<'_>, words: &[&str]) -> Option<usize> {
    require_literal(field)?;
    let help = |text: &str| suggestion(text, CHOICE_INTRO, words.iter().copied());
    if scalar_text(field.node).is_none() {
        return field.refuse_type("a word", &help(""));
    }
    let text = read_scalar(field)?;
    let found = words.iter().position(|word| *word == text);
    found.or_else(|| field.refuse(format!("{} cannot be `{}`", field.name(), shortened(&text)), help(&text)))
}

/// Reads a duration above zero, in milliseconds.
pub(super) fn read_duration(field: Field<'_>) -> Option<u64> {
    read_duration_value(field, false)
}

/// Reads a duration that may be zero, in milliseconds.
pub(super) fn read_duration_or_zero(field: Field<'_>) -> Option<u64> {
    read_duration_value(field, true)
}

fn read_duration_value(field: Field<'_>, allows_zero: bool) -> Option<u64> {
    require_literal(field)?;
    let Some(text) = scalar_text(field.node) else {
        return field.refuse_type("a duration", "write one like `500ms`, `90s`, `15m` or `1h30m`");
    };
    match duration::parse(text) {
        Ok(0) if !allows_zero => field
            .refuse(format!("{} cannot be zero", field.name()), "write a longer duration, or remove the key"),
        Ok(ms) if ms > MAX_DURATION_MS => {
            field.refuse(format!("`{}` is longer than a year", shortened(text)), "write a shorter duration")
        }
        Ok(ms) => Some(ms),
        Err(fault) => field.refuse_fault(fault),
    }
}
