//! Explains the keys of a plan file, for the terminal.

use std::fmt::Write;

use crate::fault::shortened;
use crate::keys::{DATASET, DRILL, Key, NOTIFICATION, Object, PLAN, SERVICE, STEP_TEMPLATE, Shape, TRIGGER};

/// The kinds of files.
static KINDS: [(&str, &Object); 7] = [
    ("Plan", &PLAN),
    ("StepTemplate", &STEP_TEMPLATE),
    ("Trigger", &TRIGGER),
    ("Notification", &NOTIFICATION),
    ("Drill", &DRILL),
    ("Dataset", &DATASET),
    ("Service", &SERVICE),
];

/// Explains a field of a plan file and its values, such as `spec.steps.retry`. The path may begin with the kind of
/// the file, as in `Trigger.spec.when`; otherwise, a plan's field takes precedence. An empty path explains the whole plan.
///
/// # Errors
/// Which part of the path does not exist, with a suggestion.
pub fn explain(path: &str) -> Result<String, String> {
    let trimmed = path.trim().trim_matches('.');
    let (kind_given, rest) = split_kind(trimmed);
    let root = kind_given.unwrap_or(&PLAN);
    let parts: Vec<&str> = rest.split('.').map(without_index).filter(|part| !part.is_empty()).collect();
    match find(root, &parts) {
        Ok(None) if std::ptr::eq(root, &PLAN) => {
            let others: Vec<_> = KINDS[1..].iter().map(|(kind, _)| *kind).collect();
            let page = render_page(root, trimmed, None);
            Ok(format!("{page}\nFor other files, begin with their kind: {}.\n", others.join(", ")))
        }
        Ok(key) => Ok(render_page(root, trimmed, key)),
        Err(PathError::NoFields(depth, shape)) => {
            let whole = parts[..=depth].join(".");
            Err(format!("`{whole}` has no fields of its own: it is <{}>", format_shape(shape)))
        }
        Err(PathError::NoKey(depth, object)) => {
            let pages = KINDS.iter().filter(|_| kind_given.is_none()).filter_map(|(kind, root)| {
                Some(render_page(root, &format!("{kind}.{trimmed}"), find(root, &parts).ok()?))
            });
            if let pages @ [_, ..] = &pages.collect::<Vec<_>>()[..] {
                return Ok(pages.join("\n"));
            }
            let help = suggest_path(root, object, &parts, depth);
            Err(format!("there is no field `{}` in {}; {help}", shortened(trimmed), root.name))
        }
    }
}

/// Why a path was not found, with the position of the first wrong part.
enum PathError {
    NoKey(usize, &'static Object),
    NoFields(usize, &'static Shape),
}

/// The key at the end of a path; `None` for an empty path.
fn find(root: &'static Object, parts: &[&str]) -> Result<Option<&'static Key>, PathError> {
    let (mut object, mut key, mut is_name) = (root, None, false);
    for (depth, part) in parts.iter().enumerate() {
        match object.key(part) {
            Some(found) => {
                is_name = matches!(found.shape, Shape::Map(_));
                key = Some(found);
                match found.shape.object() {
                    Some(inner) => object = inner,
                    None if depth + 1 < parts.len() => return Err(PathError::NoFields(depth, &found.shape)),
                    None => {}
                }
            }
            // Skip the name of a parameter, as in `params.to.type`: it is not a key.
            None if is_name => is_name = false,
            None => return Err(PathError::NoKey(depth, object)),
        }
    }
    Ok(key)
}

/// The kind of file with which the path begins, and the rest.
fn split_kind(path: &str) -> (Option<&'static Object>, &str) {
    let (first, rest) = path.split_once('.').unwrap_or((path, ""));
    let kind = KINDS.iter().find(|(kind, _)| kind.eq_ignore_ascii_case(first));
    kind.map_or((None, path), |(_, root)| (Some(*root), rest))
}

/// The paths for [`explain`] that differ from `typed` only in their last key. One with keys below it ends with a dot.
pub fn key_paths(typed: &str) -> Vec<String> {
    let parent = typed.rfind('.').map_or("", |dot| &typed[..=dot]);
    let (kind, rest) = split_kind(parent);
    let root = kind.unwrap_or(&PLAN);
    let object = match find(root, &rest.split_terminator('.').collect::<Vec<_>>()) {
        Ok(key) => key.map_or(Some(root), |key| key.shape.object()),
        Err(_) => None,
    };
    let keys = object.into_iter().flat_map(|object| object.keys);
    let keys = keys
        .map(|key| format!("{parent}{}{}", key.name, if key.shape.object().is_some() { "." } else { "" }));
    keys.chain(KINDS[1..].iter().filter(|_| parent.is_empty()).map(|(kind, _)| format!("{kind}."))).collect()
}

/// Removes an index, so that `steps[2]` is explained like `steps`.
fn without_index(part: &str) -> &str {
    part.split_once('[').map_or(part, |(name, _)| name)
}

/// A suggestion: the path with one key corrected, a longer path that ends the same, or the list of available keys.
fn suggest_path(root: &'static Object, object: &'static Object, parts: &[&str], wrong: usize) -> String {
    if let Some(meant) = object.likely_key(parts[wrong]) {
        let mended: Vec<&str> =
            parts[..wrong].iter().chain([&meant]).chain(&parts[wrong + 1..]).copied().collect();
        let leads = if find(root, &mended).is_ok() { mended.as_slice() } else { &mended[..=wrong] };
        return format!("did you mean `{}`?", leads.join("."));
    }
    match find_longer_path(root, parts) {
        Some(found) => format!("did you mean `{found}`?"),
        None => {
            let names: Vec<_> = object.keys.iter().map(|key| key.name).collect();
            format!("there is {}", names.join(", "))
        }
    }
}

/// A longer path that ends with the given one: the one nearest to the top, and preferably of a step.
fn find_longer_path(root: &'static Object, parts: &[&str]) -> Option<String> {
    let wanted = format!(".{}", parts.join("."));
    let mut open: Vec<(String, &'static Object)> = vec![(String::new(), root)];
    // This ends, because no mapping in the table contains itself.
    while !open.is_empty() {
        let keys = open.iter().flat_map(|(path, object)| object.keys.iter().map(move |key| (path, key)));
        let below: Vec<_> = keys.map(|(path, key)| (format!("{path}.{}", key.name), key)).collect();
        let found = below.iter().map(|(path, _)| path).filter(|path| path.ends_with(&wanted));
        if let Some(found) = found.min_by_key(|path| !path.starts_with(".spec.steps.")) {
            return Some(found.trim_start_matches('.').to_owned());
        }
        open = below.into_iter().filter_map(|(path, key)| Some((path, key.shape.object()?))).collect();
    }
    None
}

fn render_page(root: &'static Object, path: &str, key: Option<&'static Key>) -> String {
    let object = key.map_or(Some(root), |key| key.shape.object());
    let mut text = match key {
        Some(key) => format!("{path} <{}>\n\n{}\n", format_shape(&key.shape), key.doc),
        None => format!("{}\n\n{}\n", root.name, root.doc),
    };
    // Writing to a string cannot fail.
    if let Some(inner) = object.filter(|inner| key.is_some_and(|key| key.doc != inner.doc)) {
        let _ = writeln!(text, "{}", inner.doc);
    }
    for key in object.into_iter().flat_map(|object| object.keys) {
        let must = if key.required { ", required" } else { "" };
        let _ = writeln!(text, "\n  {} <{}{must}>\n    {}", key.name, format_shape(&key.shape), key.doc);
    }
    text
}

/// The type of a value, in words.
fn format_shape(shape: &Shape) -> String {
    match shape {
        Shape::Text => "text".to_owned(),
        Shape::Template => "text with references".to_owned(),
        Shape::Texts => "list of texts".to_owned(),
        Shape::Exactly(text) => (*text).to_owned(),
        Shape::Name => "name".to_owned(),
        Shape::Word(words) => words.join(" | "),
        Shape::Words(words) => format!("list of {}", words.join(" | ")),
        Shape::Flag => "true | false".to_owned(),
        Shape::Whole(least, most) => format!("whole number from {least} to {most}"),
        Shape::Duration => "duration".to_owned(),
        Shape::OpenDuration => "duration or parameter".to_owned(),
        Shape::OpenWhole(least, most) => format!("whole number from {least} to {most}, or parameter"),
        Shape::Share(most) => format!("whole number from 1 to {most}, percent, or parameter"),
        Shape::Bound => "whole number or duration".to_owned(),
        Shape::Region => "region or reference".to_owned(),
        Shape::Condition => "CEL condition".to_owned(),
        Shape::Command => "shell string or list of arguments".to_owned(),
        Shape::Secret => "text with references, or {secret: env:NAME | file:PATH}".to_owned(),
        Shape::Json => "anything".to_owned(),
        Shape::ListOf(inner) => format!("list of <{}>", format_shape(inner)),
        Shape::ByName(inner) => format!("<{}> by name", format_shape(inner)),
        Shape::Codes => "list of exit codes".to_owned(),
        Shape::Names => "list of step names".to_owned(),
        Shape::Labels => "texts by name".to_owned(),
        Shape::Counts => "whole numbers by name".to_owned(),
        Shape::Values => "values by name".to_owned(),
        Shape::Value => "value or list of values".to_owned(),
        Shape::Nothing => "{}".to_owned(),
        Shape::Object(_) => "mapping".to_owned(),
        Shape::Or(other, _) => format!("{} or mapping", format_shape(other)),
        Shape::Map(_) => "mappings by name".to_owned(),
        Shape::List(_) => "list of mappings".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::explain;

    #[test]
    fn a_field_is_explained_with_what_it_may_hold() {
        let pages = [
            "spec.steps.retry",
            "spec.steps[3].idempotent",
            "spec.params.to.type",
            "StepTemplate.spec.outputs",
            "spec.clock.stop",
        ];
        insta::assert_snapshot!(pages.map(|path| explain(path).unwrap()).join("\n-----\n"));
        insta::assert_snapshot!("top", explain("").unwrap());
        assert_eq!(explain("plan").unwrap(), explain("").unwrap());
        assert!(explain("spec.steps").unwrap().contains("\n  inMode <mapping>\n"));
        assert!(explain("spec.steps.inMode.drill.probe.command").is_ok());
    }

    #[test]
    fn triggers_notifications_and_drills_are_explained_with_their_defaults() {
        for (path, expected) in [
            ("Trigger.spec.then.start", "Default: ask."),
            ("spec.when", "Trigger.spec.when <mapping>"),
            ("notification.spec.on", "needs_person"),
            ("Drill.spec.mode", "Default: graceful."),
            ("spec.steps.timeout", "`spec.defaults.timeout`, or 5m"),
        ] {
            assert!(explain(path).unwrap().contains(expected), "{path}: {:?}", explain(path));
        }
        assert!(explain("Drill.spec.when").is_err());
        assert_eq!(
            super::key_paths("Trigger.spec.w"),
            ["Trigger.spec.when.", "Trigger.spec.then.", "Trigger.spec.hold."]
        );
    }

    #[test]
    fn a_wrong_path_says_what_was_meant() {
        let wrong = [
            "spec.stpes.retry",
            "spec.steps.retries",
            "retry.jitter",
            "spec.steps.timeout.long",
            "colour",
            "spec.params.to.kind.deeper",
            "StepTemplate.spec.steps",
        ];
        insta::assert_snapshot!(wrong.map(|path| explain(path).unwrap_err()).join("\n"));
    }
}
