//! Reads what changes the graph: `barrier`, `plan` and `forEach`.

use super::field::{Field, optional};
use super::lists::{is_valid_item, read_limited_list, split_list};
use super::open_number::{read_open_integer, read_open_share};
use super::people::read_timeout;
use super::texts::{condition, template, value};
use super::values::{read_keyword, read_name, read_scalar};
use crate::document::Value;
use crate::expression::ExpressionScope;
use crate::fault::shortened;
use crate::keys::{BARRIER, CHILD, FOR_EACH};
use crate::open_number::is_open_number;
use crate::params::check::{MAX_ITEMS, list_violation};
use crate::params::list::{parse_lenient, rewrite_for_first_release};
use crate::plan::{Barrier, Child, ForEach, Items};
use crate::reference::{Reference, Template};
use crate::since;
use crate::stored::{NEWEST, Since};

/// Reads `barrier`. `needs` is the number of steps that it waits for, and `step_ms` is the step's own timeout.
pub(super) fn barrier(field: Field<'_>, needs: usize, step_ms: Option<u64>) -> Option<Barrier> {
    if !field.is_mapping() {
        let help = "write `barrier: {atLeast: 2}`, or `barrier: {}` to wait for all that it needs";
        return field.refuse_type("a mapping", help);
    }
    let fields = field.fields(&BARRIER)?;
    let all = u32::try_from(needs).ok();
    let at_least = fields.get("atLeast").map_or(all, |field| at_least(field, needs, "steps that it needs"));
    let timeout_ms = read_timeout(&fields, step_ms);
    let answers = [("proceed", true), ("fail", false)];
    let proceed = fields.get("onTimeout").map_or(Some(false), |field| read_keyword(field, &answers));
    if let (Some(field), None) = (fields.get("onTimeout"), timeout_ms)
        && !fields.has("timeout")
    {
        let message = "`onTimeout` needs a `timeout`";
        field.report_at_key(message, "add `timeout: 10m`, or remove `onTimeout`");
    }
    if needs == 0 {
        field.report_at_key("the barrier waits for nothing", "name the steps that it waits for in `needs`");
    }
    Some(Barrier { at_least: at_least?, timeout_ms, proceed: proceed? })
}

/// Reads `atLeast`, which cannot be more than the number of things that exist.
fn at_least(field: Field<'_>, there_are: usize, of: &str) -> Option<u32> {
    let number = read_open_share(field, MAX_ITEMS as u32)?;
    if there_are > 0 && number as usize > there_are && !is_open_number(number) {
        return field.refuse(
            format!("`atLeast` is {number}, and there are {there_are} {of}"),
            format!("write a number from 1 to {there_are}"),
        );
    }
    Some(number)
}

/// Reads `plan`. `own` is the name of the plan that has the step.
pub(super) fn child(field: Field<'_>, own: Option<&str>) -> Option<Child> {
    if !field.is_mapping() {
        return Some(Child { plan: read_child_name(field, own)?, params: Vec::new() });
    }
    let fields = field.fields(&CHILD)?;
    let given = fields.get("params");
    let params = given.as_ref().map(read_param_values).unwrap_or_default();
    let plan = read_child_name(fields.get("name")?, own)?;
    // The child plan's parameter may be a boolean or a text, which is not known here.
    let params = params.into_iter().map(|(name, entry, value)| Some((name, boolean_text(entry).or(value)?)));
    Some(Child { plan, params: params.collect::<Option<_>>()? })
}

fn read_child_name(field: Field<'_>, own: Option<&str>) -> Option<String> {
    let plan = read_name(field)?;
    if own == Some(plan.as_str()) {
        return field.refuse(
            format!("plan `{plan}` would start itself endlessly"),
            "name another plan, or move the repeated steps into a separate plan",
        );
    }
    Some(plan)
}

/// Reads values by parameter name, each with its field.
pub(super) fn read_param_values<'a>(field: &'a Field<'a>) -> Vec<(String, Field<'a>, Option<Template>)> {
    let example = "write each value after the name of its parameter: `{path: /etc/motd}`";
    let entries = field.read_entries_as("the values", example);
    entries.into_iter().map(|(name, entry)| (name.to_owned(), entry, value(entry))).collect()
}

/// A YAML boolean as a lower-case text, which is what a parameter of type `boolean` accepts.
pub(super) fn boolean_text(entry: Field<'_>) -> Option<Template> {
    match entry.node.value {
        Value::Bool(value, _) => Some(Template::literal(value.to_string())),
        _ => None,
    }
}

/// Reads `forEach`.
pub(super) fn for_each(field: Field<'_>) -> Option<ForEach> {
    if !field.is_mapping() {
        return Some(ForEach { items: items(field)?, parallel: None, at_least: None, when: Since(None) });
    }
    let fields = field.fields(&FOR_EACH)?;
    let items = fields.get("items").and_then(items);
    let parallel = fields.get("parallel").map(|field| read_open_integer(field, 1, 1000));
    let when = fields.get("when").and_then(|field| condition(field, ExpressionScope::Item));
    if when.is_some() {
        field.diagnostics.needs_version(since::EXTENDED_REFERENCES);
    }
    let there_are = items.as_ref().map_or(0, item_count);
    let at_least = fields.get("atLeast").map(|field| at_least(field, there_are, "items"));
    Some(ForEach {
        items: items?,
        parallel: optional(parallel)?,
        at_least: optional(at_least)?,
        when: Since(when),
    })
}

/// The number of items, if the plan has them; 0 if only the run knows them.
fn item_count(items: &Items) -> usize {
    match items {
        Items::List(items) => items.len(),
        Items::Text(text) => text.as_literal().map_or(0, |text| parse_lenient(text).len()),
    }
}

fn items(field: Field<'_>) -> Option<Items> {
    let items = match &field.node.value {
        Value::List(_) => Items::List(read_items(field)?),
        Value::Text(_) => Items::Text(text(field)?),
        _ => {
            let help = "write the items such as `[a, b]`, or name a parameter such as \"${params.shards}\"";
            return field.refuse_type("a list", help);
        }
    };
    if items.texts().iter().flat_map(Template::references).any(|reference| *reference == Reference::Item) {
        return field.refuse(
            "the items cannot contain `${item}`",
            "write them out, or name a parameter or an output",
        );
    }
    Some(items)
}

/// Reads a list of items.
fn read_items(field: Field<'_>) -> Option<Vec<Template>> {
    let (mut before, mut read) = (Vec::new(), Vec::new());
    for item in read_limited_list(&field, "") {
        let text = read_scalar(item)?;
        if !is_valid_item(item, "the item", &text, &before) {
            return None;
        }
        before.push(text);
        read.push(template(item)?);
    }
    if read.is_empty() {
        return field.refuse(
            "the list of items is empty, so the step would never run",
            "list the items, or remove `forEach`",
        );
    }
    Some(read)
}

/// Reads items that are given as one text. Without references, they can be checked here.
fn text(field: Field<'_>) -> Option<Template> {
    let template = template(field)?;
    let Some(literal) = template.as_literal() else { return Some(template) };
    let items = split_list(field, literal);
    let mut seen = std::collections::BTreeSet::new();
    let twice = items.iter().find(|item| !seen.insert(item.as_str()));
    let wrong = match (list_violation(&items, NEWEST), twice) {
        (Some(wanted), _) => format!("the list must have {wanted}"),
        (None, Some(twice)) => format!("`{}` is listed twice", shortened(twice)),
        (None, None) if items.is_empty() => {
            "the list of items is empty, so the step would never run".to_owned()
        }
        (None, None) => {
            return Some(rewrite_for_first_release(literal).map_or(template.clone(), Template::literal));
        }
    };
    field.refuse(
        wrong,
        format!("list 1 to {MAX_ITEMS} different items, or name a parameter such as ${{params.shards}}"),
    )
}
