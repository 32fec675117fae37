//! Reads native actions: `http`, `postgres`, `dns`, `haproxy` and `fault`. The table of keys defines their fields. This file
//! checks what the table cannot express.

use super::field::{Field, all_valid};
use super::fields::Fields;
use super::lists::read_limited_list;
use super::texts::template;
use super::values::{read_choice, read_duration, read_flag, read_integer, read_scalar, scalar_text};
use crate::document::Value;
use crate::fault::shortened;
use crate::keys::{DNS, FAULT, HAPROXY, HTTP, POSTGRES, Shape};
use crate::native::{FieldValue, Kind, Native};
use crate::reference::Template;

/// Reads a native action. As a question, it may use states that cannot be set.
pub(super) fn read(kind: Kind, field: Field<'_>, is_question: bool) -> Option<Native> {
    let fields = field.fields(match kind {
        Kind::Http => &HTTP,
        Kind::Postgres => &POSTGRES,
        Kind::Dns => &DNS,
        Kind::Haproxy => &HAPROXY,
        Kind::Fault => &FAULT,
    })?;
    let read = entries(&fields);
    match kind {
        Kind::Http => check_http(&fields, is_question),
        Kind::Postgres => check_postgres(&fields),
        Kind::Dns => check_dns(&fields),
        Kind::Haproxy => check_haproxy(&fields, is_question),
        Kind::Fault => {}
    }
    Some(Native { kind, fields: read? })
}

/// Reads all given keys by their shapes. Returns `None` if one is invalid or missing, after reading the rest.
fn entries(fields: &Fields<'_>) -> Option<Vec<(String, FieldValue)>> {
    let keys = fields.object.keys;
    let given = keys.iter().filter_map(|key| Some((key, fields.get(key.name)?)));
    let read = all_valid(given.map(|(key, field)| Some((key.name.to_owned(), value(field, &key.shape)?))));
    read.filter(|_| keys.iter().all(|key| !key.required || fields.has(key.name)))
}

/// Recursive. The table and the file both limit the depth.
fn value(field: Field<'_>, shape: &'static Shape) -> Option<FieldValue> {
    match shape {
        Shape::Text => read_scalar(field).map(|text| FieldValue::Text(Template::literal(&text))),
        Shape::Secret => secret(field),
        Shape::Json => json(field),
        Shape::Duration => read_duration(field).map(FieldValue::Duration),
        Shape::Flag => read_flag(field).map(|flag| FieldValue::Scalar(flag.to_string())),
        Shape::Whole(least, most) => {
            read_integer(field, *least, *most).map(|number| FieldValue::Scalar(number.to_string()))
        }
        Shape::Word(words) => {
            read_choice(field, words).map(|at| FieldValue::Text(Template::literal(words[at])))
        }
        Shape::ListOf(inner) => {
            let items = read_limited_list(&field, "write `[…]`, or `- …` lines");
            let read = all_valid(items.into_iter().map(|item| value(item, inner)));
            read.filter(|_| field.is_list()).map(FieldValue::List)
        }
        Shape::ByName(inner) => by_name(field, inner),
        Shape::Object(object) => entries(&field.fields(object)?).map(FieldValue::Map),
        _ => template(field).map(FieldValue::Text),
    }
}

/// Reads values by name.
fn by_name(field: Field<'_>, shape: &'static Shape) -> Option<FieldValue> {
    let entries = field.read_entries("write `name: value` lines")?.into_iter();
    all_valid(entries.map(|(name, entry)| Some((name.to_owned(), value(entry, shape)?)))).map(FieldValue::Map)
}

/// Reads a text, or the source of a secret.
fn secret(field: Field<'_>) -> Option<FieldValue> {
    match field.entries()[..] {
        _ if !field.is_mapping() => template(field).map(FieldValue::Text),
        [("secret", source)] => read_secret_source(source).map(FieldValue::Secret),
        _ => field.refuse("a secret is a mapping with the one key `secret`", SECRET_HELP),
    }
}

const SECRET_HELP: &str = "write `{secret: env:NAME}` for a variable of the agent, or `{secret: file:/run/secrets/NAME}` for a file on its host";

/// Reads the source of a secret: `env:NAME` or `file:PATH`.
pub(super) fn read_secret_source(field: Field<'_>) -> Option<Template> {
    let text = template(field)?;
    let written = text.to_string();
    // In a step template, a parameter may give the place.
    let is_place = written.starts_with("${")
        || match written.split_once(':') {
            Some(("env", name)) => !name.is_empty() && !name.contains(['=', ' ']),
            Some(("file", path)) => path.starts_with('/') || path.starts_with("${"),
            _ => false,
        };
    if is_place {
        return Some(text);
    }
    // The text may be the secret itself, so the error does not show it.
    field.refuse("this does not say where the agent finds the secret", SECRET_HELP)
}

/// Reads any value. Its texts can have references.
fn json(field: Field<'_>) -> Option<FieldValue> {
    match &field.node.value {
        Value::Null => Some(FieldValue::Scalar("null".into())),
        Value::Bool(value, _) => Some(FieldValue::Scalar(value.to_string())),
        Value::Number(text) => match serde_json::from_str::<serde_json::Number>(text) {
            Ok(number) => Some(FieldValue::Scalar(number.to_string())),
            Err(_) => {
                let message = format!("`{}` is not a JSON number", shortened(text));
                field.refuse(message, "write it like `12` or `0.5`, or in quotes as text")
            }
        },
        Value::Text(_) => template(field).map(FieldValue::Text),
        Value::List(_) => all_valid(field.items().into_iter().map(json)).map(FieldValue::List),
        Value::Map(_) => by_name(field, &Shape::Json),
    }
}

/// Checks a flag that can come from a reference.
fn check_open_flag(fields: &Fields<'_>, key: &'static str) {
    if let Some(field) = fields.get(key)
        && let Some(text) = scalar_text(field.node)
        && !text.contains("${")
        && !["true", "false"].contains(&text)
    {
        field.report(format!("`{}` is neither true nor false", shortened(text)), "write `true` or `false`");
    }
}

fn check_http(fields: &Fields<'_>, is_question: bool) {
    check_open_flag(fields, "escape");
    if let Some(field) = fields.get("url")
        && let Some(text) = field.node.text()
        && !["http://", "https://", "${"].iter().any(|start| text.starts_with(start))
    {
        field.report("the address is neither `http://…` nor `https://…`", "write the whole address");
    }
    if let (Some(field), true) = (fields.get("json"), fields.has("body")) {
        field.report_at_key("a request has one body", "keep `body` or `json`");
    }
    for key in ["outputs", "where"] {
        check_pointers(fields, key);
    }
    let key = if is_question { "absent" } else { "noEffect" };
    warn_about_overlap(fields, key, &["already", "expect"]);
    let Some(field) = fields.get(key).filter(|_| !fields.has("expect")) else { return };
    for item in field.items() {
        let is_success = |status: &&str| status.starts_with('2') && !is_listed(fields, "already", status);
        if let Some(status) = scalar_text(item.node).filter(is_success) {
            let message = format!("`{}` is in `{key}`, but 200 to 299 mean success", shortened(status));
            item.warn(message, "list the statuses that mean success in `expect`, or remove it here");
        }
    }
}

/// Warns of each item of the list `key` that is also in one of the lists that the agent reads first.
fn warn_about_overlap(fields: &Fields<'_>, key: &str, earlier: &[&str]) {
    let Some(field) = fields.get(key) else { return };
    for item in field.items() {
        let Some(code) = scalar_text(item.node) else { continue };
        if let Some(other) = earlier.iter().find(|other| is_listed(fields, other, code)) {
            let message =
                format!("`{}` is in both `{other}` and `{key}`, and only `{other}` counts", shortened(code));
            item.warn(message, "remove it from one of the two");
        }
    }
}

fn is_listed(fields: &Fields<'_>, key: &str, code: &str) -> bool {
    fields.get(key).is_some_and(|list| list.node.items().iter().any(|item| scalar_text(item) == Some(code)))
}

/// Checks that JSON pointers begin with a slash. Outputs can also refer to headers.
fn check_pointers(fields: &Fields<'_>, key: &'static str) {
    let Some(field) = fields.get(key) else { return };
    for (name, entry) in field.entries() {
        let (pointer, may_be_header) = match (key, entry.node.text()) {
            ("outputs", Some(text)) => (text, true),
            ("outputs", None) => continue,
            _ => (name, false),
        };
        let is_header = may_be_header && pointer.strip_prefix("header:").is_some_and(|name| !name.is_empty());
        if !pointer.is_empty() && !pointer.starts_with('/') && !is_header {
            let message = format!("`{}` is not a JSON pointer", shortened(pointer));
            let help = match may_be_header {
                true => "write `/id` for the answer's field `id`, or `header:ETag` for a header",
                false => "write `/status` for the answer's field `status`",
            };
            entry.report(message, help);
        }
    }
}

fn check_postgres(fields: &Fields<'_>) {
    warn_about_overlap(fields, "noEffect", &["already"]);
    if let Some(field) = fields.get("sql")
        && let Some(text) = field.node.text()
    {
        if text.trim().is_empty() {
            field.report("the SQL is empty", "write the statement to execute");
        }
        if text.contains("${") {
            let help = "write `$1` in its place and the value in `args`, where references are filled in: text that is pasted into SQL is SQL";
            field.report("references are not replaced in SQL", help);
        }
    }
}

fn check_dns(fields: &Fields<'_>) {
    if let Some(field) = fields.get("to")
        && field.is_empty_list()
    {
        field.report("the name would have no records at all", "name at least one in `to`");
    }
}

fn check_haproxy(fields: &Fields<'_>, is_question: bool) {
    if let Some(field) = fields.get("state")
        && let Some(text @ ("up" | "down")) = field.node.text()
        && !is_question
    {
        let message = format!("a server cannot be set to {text}: HAProxy's own checks decide that");
        let help = format!("set `ready`, and ask with `wait: {{until: {{haproxy: {{…, state: {text}}}}}}}`");
        field.report(message, help);
    }
    check_open_flag(fields, "last");
    let Some(field) = fields.get("servers") else { return };
    if field.is_empty_list() {
        field.report("there is no server", "name each as `BACKEND/SERVER`");
    }
    for item in field.items() {
        let Some(text) = item.node.text() else { continue };
        let plain = |c: char| !c.is_whitespace() && c != ';';
        if !text.contains("${") && (text.split('/').count() != 2 || !text.chars().all(plain)) {
            let message = format!("`{}` does not name a server", shortened(text));
            item.report(message, "write `BACKEND/SERVER`");
        }
    }
}
