//! Reads numbers that may come from a parameter, such as `timeout: ${params.patience}`.

use super::field::Field;
use super::reference_use::ReferenceTarget;
use super::report::{Diagnostics, OpenNumber};
use super::values::{MAX_DURATION_MS, read_duration, read_duration_or_zero, read_integer};
use crate::fault::{Fault, shortened};
use crate::open_number::{duration_of_param, number_of_param, share, share_of_param};
use crate::plan::{Param, ParamKind};
use crate::reference::Template;
use crate::since;

/// Reads a duration above zero, or a parameter.
pub(super) fn read_open_duration(field: Field<'_>) -> Option<u64> {
    read_open_duration_up_to(field, MAX_DURATION_MS)
}

/// Like [`read_open_duration`], but limits a parameter to `most_ms`. The caller checks a literal duration.
pub(super) fn read_open_duration_up_to(field: Field<'_>, most_ms: u64) -> Option<u64> {
    match param_position(field, ParamKind::Duration, (1, most_ms.cast_signed())) {
        Some(param) => param.map(duration_of_param),
        None => read_duration(field),
    }
}

/// Reads a duration that may be zero, or a parameter.
pub(super) fn read_open_duration_or_zero(field: Field<'_>) -> Option<u64> {
    match param_position(field, ParamKind::Duration, (0, MAX_DURATION_MS.cast_signed())) {
        Some(param) => param.map(duration_of_param),
        None => read_duration_or_zero(field),
    }
}

/// Reads a whole number between `least` and `most`, or a parameter.
pub(super) fn read_open_integer(field: Field<'_>, least: u32, most: u32) -> Option<u32> {
    match param_position(field, ParamKind::Integer, (i64::from(least), i64::from(most))) {
        Some(param) => param.map(number_of_param),
        None => read_integer(field, least, most),
    }
}

/// Reads a number of things, a share of them such as `75%`, or a parameter.
pub(super) fn read_open_share(field: Field<'_>, most: u32) -> Option<u32> {
    let text = field.node.text().unwrap_or_default();
    let Some(digits) = text.trim().strip_suffix('%') else {
        return read_open_integer(field, 1, most);
    };
    field.diagnostics.needs_version(since::OPEN_NUMBERS);
    if digits.contains("${") {
        return resolve_param(field, digits, ParamKind::Integer, (1, 100)).map(share_of_param);
    }
    let percent = digits.trim().parse().ok().filter(|percent| (1..=100).contains(percent));
    let help = "write one from `1%` to `100%`";
    percent.map(share).or_else(|| field.refuse(format!("`{}` is not a percentage", shortened(text)), help))
}

/// The position of the parameter that a field names. The outer `None` means that it names none.
fn param_position(field: Field<'_>, kind: ParamKind, range: (i64, i64)) -> Option<Option<usize>> {
    let text = field.node.text().filter(|text| text.contains("${"))?;
    field.diagnostics.needs_version(since::OPEN_NUMBERS);
    Some(resolve_param(field, text, kind, range))
}

fn resolve_param(field: Field<'_>, text: &str, kind: ParamKind, range: (i64, i64)) -> Option<usize> {
    let params = field.diagnostics.params.borrow();
    let Some(params) = params.as_deref() else {
        let help = "write the value itself, because it is fixed when the file is registered; a step that uses a step \
                    template can set `timeout` and `retry` from the parameters of its plan";
        return field.refuse("a number can come from a parameter only in a plan", help);
    };
    let template = field.accept(Template::parse(text.trim()))?;
    let Some(name) = template.as_param() else {
        let help = "write `${params.NAME}` and nothing else; a plan knows its parameters when a run starts";
        return field.refuse("a number can come from one parameter only", help);
    };
    field.collect_reference(ReferenceTarget::Param(name.to_owned()));
    // An unknown parameter is reported with all references.
    let position = params.iter().position(|param| param.name == name)?;
    let word = kind.name();
    if params[position].kind != kind {
        let message = format!("parameter `{name}` gives a number here, and its type is not `{word}`");
        return field.refuse(message, format!("declare `{name}: {{type: {word}}}`"));
    }
    let (path, at) = (field.path.to_string(), field.node.at);
    field.diagnostics.open_numbers.borrow_mut().push(OpenNumber { param: position, range, path, at });
    Some(position)
}

/// Restricts each parameter to the range of the fields that use it, so that a wrong value is refused at the start.
pub(super) fn restrict_params(params: &mut [Param], report: &Diagnostics) {
    for number in report.open_numbers.take() {
        let param = &mut params[number.param];
        let (least, most) = number.range;
        param.min = Some(param.min.map_or(least, |min| min.max(least)));
        param.max = Some(param.max.map_or(most, |max| max.min(most)));
        let default = param.default.as_deref().and_then(|default| param.kind.measure(default));
        if default.is_some_and(|default| !(least..=most).contains(&default)) {
            let shown = |bound| param.kind.format_bound(bound);
            let message = format!(
                "the default of parameter `{}` is {}, and this takes {} to {}",
                param.name,
                shortened(param.default.as_deref().unwrap_or_default()),
                shown(least),
                shown(most)
            );
            report.add_at_number(&number, Fault::new(message, "change the default"));
        }
    }
}
