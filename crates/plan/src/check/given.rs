//! Warns of a parameter of the wrong type where a region or a list is needed. Otherwise a wrong value would be noticed
//! only during the run.

use super::outline::Outline;
use super::report::{Diagnostics, Path};
use crate::fault::Fault;
use crate::plan::{Items, Param, ParamKind};
use crate::reference::Template;

pub(super) fn check(step: &Path<'_>, outline: &Outline, params: &[Param], report: &Diagnostics) {
    let Some(read) = &outline.step else { return };
    let items = match read.for_each.as_ref().map(|for_each| &for_each.items) {
        Some(Items::Text(text)) => Some(text),
        _ => None,
    };
    for (key, text, needed) in
        [("region", read.region.as_ref(), ParamKind::Region), ("forEach", items, ParamKind::List)]
    {
        let Some(name) = text.and_then(Template::as_param) else { continue };
        if params.iter().all(|param| param.name != name || param.kind == needed) {
            continue;
        }
        let (path, word) = (step.key(key), needed.name());
        let place = path.to_string();
        let usage = outline.references.iter().find(|usage| usage.path.starts_with(&place));
        let message = format!("parameter `{name}` gives a {word}, and its type is not `{word}`");
        let help =
            format!("declare `{name}: {{type: {word}}}`, so that its value is checked before the run starts");
        report.warn(&path, usage.map_or(outline.written.at, |usage| usage.at), Fault::new(message, help));
    }
}
