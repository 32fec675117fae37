//! Parses the text of a template.

use super::{Piece, Reference, RunField};
use crate::fault::{Fault, shortened};

pub(super) fn pieces(text: &str) -> Result<Vec<Piece>, Fault> {
    let (mut pieces, mut literal, mut rest) = (Vec::new(), String::new(), text);
    while let Some(at) = rest.find("${") {
        if rest[..at].ends_with('$') {
            literal.push_str(&rest[..at]);
            literal.push('{');
            rest = &rest[at + 2..];
            continue;
        }
        literal.push_str(&rest[..at]);
        let inner = &rest[at + 2..];
        let end = inner.find('}').ok_or_else(|| unclosed_reference(inner))?;
        if !literal.is_empty() {
            pieces.push(Piece::Text(std::mem::take(&mut literal)));
        }
        pieces.push(Piece::Reference(reference(&inner[..end])?));
        rest = &inner[end + 1..];
    }
    literal.push_str(rest);
    if !literal.is_empty() || pieces.is_empty() {
        pieces.push(Piece::Text(literal));
    }
    Ok(pieces)
}

const FORMS: &str =
    "`${params.NAME}`, `${run.id}`, `${steps.NAME.outputs.KEY}`, `${item}` (in a step with `forEach`)";

fn unclosed_reference(inner: &str) -> Fault {
    let start = shortened(inner);
    Fault::new(
        format!("`${{{start}` is not closed"),
        "add the `}`, or write `$${` for a `${` that is meant as text",
    )
}

fn reference(inner: &str) -> Result<Reference, Fault> {
    let Some((inner, otherwise)) = inner.split_once(":-") else { return parse_reference(inner) };
    match parse_reference(inner)? {
        Reference::Output { step, key } => {
            Ok(Reference::OutputOr { step, key, otherwise: otherwise.to_owned() })
        }
        named => Err(Fault::new(
            format!("`{named}` always has a value, so `:-` has no effect"),
            "remove `:-` and what follows it; only outputs of steps may be missing",
        )),
    }
}

fn parse_reference(inner: &str) -> Result<Reference, Fault> {
    match segments(inner.trim()).unwrap_or_default()[..] {
        ["params", name] => Ok(Reference::Param(name.to_owned())),
        ["run", field] => RunField::of(field).map(Reference::Run).ok_or_else(|| {
            let help =
                format!("a run has {}", RunField::NAMES.map(|name| format!("`run.{name}`")).join(", "));
            Fault::new(format!("a run has no `{}`", shortened(field)), help)
        }),
        ["item"] => Ok(Reference::Item),
        ["steps", step, "outputs", key] => {
            Ok(Reference::Output { step: step.to_owned(), key: key.to_owned() })
        }
        _ => Err(unreadable(inner)),
    }
}

fn unreadable(inner: &str) -> Fault {
    let short = shortened(inner);
    let message = format!("`${{{short}}}` is not a reference that a plan knows");
    let is_name =
        inner.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-')) && !inner.is_empty();
    let is_variable = is_name && !inner.contains(|c: char| c.is_ascii_lowercase() || c == '-');
    let as_text = format!("or `$${{{short}}}` to pass the text on unchanged");
    let help = if is_variable {
        format!(
            "no shell reads this text, so its variables are not filled in; write the command as one string, as in `command: ./restore \"${short}\"`, {as_text}"
        )
    } else {
        let forms =
            if is_name { format!("`${{params.{short}}}` for the parameter") } else { FORMS.to_owned() };
        format!("write {forms}, {as_text}; variables of the shell work only in a command that is one string")
    };
    Fault::new(message, help)
}

/// Splits a path such as `steps["a-b"].outputs.key`. `None` if the text is not one.
fn segments(text: &str) -> Option<Vec<&str>> {
    let (mut parts, mut rest) = (Vec::new(), text);
    loop {
        let end =
            rest.find(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '-')).unwrap_or(rest.len());
        if end == 0 {
            return None;
        }
        parts.push(&rest[..end]);
        rest = &rest[end..];
        while let Some(inner) = rest.strip_prefix('[') {
            let quote = inner.chars().next().filter(|c| matches!(c, '"' | '\''))?;
            let (name, after) = inner[1..].split_once(quote)?;
            parts.push(name);
            rest = after.strip_prefix(']')?;
        }
        match rest.strip_prefix('.') {
            Some(after) => rest = after,
            None => return rest.is_empty().then_some(parts),
        }
    }
}
