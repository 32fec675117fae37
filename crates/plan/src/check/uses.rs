//! Reads a step that is made from a step template: `uses` and `with`.

use super::context::StepContext;
use super::field::{Field, optional};
use super::fields::Fields;
use super::outline::StepBody;
use super::texts::region;
use super::used_templates::parse_uses;
use super::values::{read_duration, read_scalar};
use super::{kinds, modes, retry, work};
use crate::fault::shortened;
use crate::keys::STEP;
use crate::nearest::suggestion;
use crate::params::default;
use crate::params::list::rewrite_for_first_release;
use crate::plan::step::substitute_params;
use crate::plan::{Binding, Param, ParamKind, Uses, Work};
use crate::reference::{Reference, Template};
use crate::size::{self, MAX_STEP_BYTES};
use crate::stored::FIRST;
use crate::template::StepTemplate;

/// The keys that a step can have beside `uses`. The step template sets all others.
const KEYS_BESIDE_USES: [&str; 27] = [
    "name",
    "description",
    "owner",
    "needs",
    "region",
    "elsewhere",
    "isolates",
    "activates",
    "deactivates",
    "follows",
    "agents",
    "agent",
    "when",
    "ready",
    "optional",
    "timeout",
    "lasts",
    "deadline",
    "retry",
    "estimate",
    "onFailure",
    "draws",
    "locks",
    "forEach",
    "modes",
    "uses",
    "with",
];

pub(super) fn read(
    fields: &Fields<'_>,
    name: Option<&str>,
    timeout_ms: Option<u64>,
    context: &StepContext<'_>,
) -> Option<StepBody> {
    if fields.get("uses").is_some() {
        refuse_template_keys(fields);
    }
    let own_region = fields.get("region").map(region);
    let own_retry = fields.get("retry").map(retry::read);
    let estimate_ms = fields.get("estimate").and_then(read_duration);
    let field = fields.get("uses")?;
    let (version, template) = find(field, context)?;
    let with = bindings(fields, field, &template)?;
    let region = match own_region {
        Some(region) => Some(region?),
        None => optional(template.region.as_ref().map(|region| substitute(region, &with, field)))?,
    };
    work::warn_about_unused_keys(fields, Some(&template.work.action));
    let used = |work: Work| {
        work.without_unused(&|text| substitute_params(text, &with).unwrap_or_else(|| text.clone()))
    };
    let mut work = used(template.work);
    work.action = modes::with_wait_timeout(work.action, timeout_ms);
    work.timeout_ms = timeout_ms.unwrap_or(work.timeout_ms);
    if let Some(retry) = own_retry {
        let can_detect_effect = work.probe.is_some() || !work.no_effect.is_empty();
        work.retry = retry?;
        work::check_retry_is_safe(fields, "the step", work.retry, Some(work.idempotent), can_detect_effect);
    }
    let undo = template.undo.map(used);
    Some(StepBody {
        work,
        undo: undo.map(|undo| rename_own_outputs(undo, &template.name, name.unwrap_or_default())),
        region,
        estimate_ms: estimate_ms.or(template.estimate_ms),
        with,
        uses: Some(Uses { name: template.name, version }),
    })
}

fn refuse_template_keys(fields: &Fields<'_>) {
    for key in STEP.keys.iter().map(|key| key.name).filter(|key| !KEYS_BESIDE_USES.contains(key)) {
        if let Some(field) = fields.get(key) {
            let message = format!("`{key}` is not allowed with `uses`, because the step template sets it");
            let help = format!("remove `{key}`, or write the step out without `uses`");
            field.report_at_key(message, help);
        }
    }
}

/// Finds the step template and its version.
fn find(field: Field<'_>, context: &StepContext<'_>) -> Option<(u32, StepTemplate)> {
    let text = read_scalar(field)?;
    let Some((name, version)) = parse_uses(&text) else {
        let message = format!("`{}` cannot be the name of a step template", shortened(&text));
        return field.refuse(message, "write `uses: NAME`, or `uses: NAME@3` for version 3 of it");
    };
    if let Some(found) = context.templates.find(name, version) {
        return Some(found.clone());
    }
    let names = context.templates.names().iter().map(String::as_str);
    if let Some(version) = version.filter(|_| names.clone().any(|known| known == name)) {
        let message = format!("step template `{name}` has no version {version}");
        return field.refuse(message, format!("write `uses: {name}` for its newest version"));
    }
    let help = suggestion(name, "the step templates are", names);
    field.refuse(format!("there is no step template `{name}`"), help)
}

/// The values for the step template's parameters, in their order.
fn bindings(fields: &Fields<'_>, uses: Field<'_>, template: &StepTemplate) -> Option<Vec<Binding>> {
    let with = fields.get("with");
    let given = with.as_ref().map(kinds::read_param_values).unwrap_or_default();
    for (name, entry, _) in &given {
        if !template.params.iter().any(|param| param.name == *name) {
            let message = format!("step template `{}` has no parameter `{}`", template.name, shortened(name));
            let names = template.params.iter().map(|param| param.name.as_str());
            entry.report_at_key(message, suggestion(name, "the parameters are", names));
        }
    }
    let place = with.unwrap_or(uses);
    let mut bindings = Vec::new();
    for param in &template.params {
        let value = match given.iter().find(|(name, ..)| *name == param.name) {
            Some((_, entry, value)) => value.clone().and_then(|value| check_value_type(param, *entry, value)),
            None => default_value(param, template, &bindings, place),
        };
        bindings.extend(value.map(|value| Binding { name: param.name.clone(), kind: param.kind, value }));
        if size::of(&bindings) > MAX_STEP_BYTES {
            return refuse_large_values(place);
        }
    }
    // All problems are reported, and not only the first one.
    (bindings.len() == template.params.len()).then_some(bindings)
}

/// Checks the type of a value, if it has no references.
fn check_value_type(param: &Param, entry: Field<'_>, value: Template) -> Option<Template> {
    let value = match param.kind {
        ParamKind::Boolean => kinds::boolean_text(entry).unwrap_or(value),
        _ => value,
    };
    let Some(literal) = value.as_literal() else { return Some(value) };
    let listed = if param.kind == ParamKind::List { rewrite_for_first_release(literal) } else { None };
    if let Err(message) = param.check(listed.as_deref().unwrap_or(literal), FIRST) {
        return entry.refuse(message, "correct the value");
    }
    Some(listed.map_or(value.clone(), Template::literal))
}

/// The default of a parameter, which can name those above it.
fn default_value(
    param: &Param,
    template: &StepTemplate,
    above: &[Binding],
    place: Field<'_>,
) -> Option<Template> {
    if let Some(default) = &param.default {
        let open =
            default::parse_with_params(default, |name| above.iter().any(|binding| binding.name == name));
        return open.map_or_else(|| Some(Template::literal(default)), |open| substitute(&open, above, place));
    }
    let message = format!("step template `{}` needs a value for `{}`", template.name, param.name);
    let what = param.description.as_deref().map(|what| format!(" ({})", shortened(what)));
    let help = format!("add `{}: …` under `with`{}", param.name, what.unwrap_or_default());
    place.report_at_key(message, help);
    None
}

fn substitute(text: &Template, with: &[Binding], place: Field<'_>) -> Option<Template> {
    substitute_params(text, with).or_else(|| refuse_large_values(place))
}

fn refuse_large_values<T>(place: Field<'_>) -> Option<T> {
    place.refuse(
        "with these values, a default or the region of the step template would come to more than 1 MiB, or all its \
         parameters to more than 16 MiB",
        "keep long values in files, and pass the names of the files",
    )
}

/// Renames references to the template's own outputs: in the plan, the outputs belong to the step.
fn rename_own_outputs(undo: Work, template: &str, name: &str) -> Work {
    let renamed = |reference: &Reference| {
        let mut reference = reference.clone();
        if let Reference::Output { step, .. } | Reference::OutputOr { step, .. } = &mut reference
            && step == template
        {
            name.clone_into(step);
        }
        Some(Template::of(reference))
    };
    undo.with_texts(&|text| {
        // Names are short, so the text cannot become too large.
        *text = text.replace_references(renamed).unwrap_or_else(|| text.clone());
    })
}
