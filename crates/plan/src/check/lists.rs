//! Reads lists, and mappings from names to numbers.

use super::field::Field;
use super::values::{invalid_name, is_name, read_scalar};
use crate::fault::{Fault, shortened};
use crate::params::check::{MAX_ITEM, MAX_ITEMS, version_for_items};
use crate::params::list::parse_lenient;
use crate::stored::NEWEST;

/// The items of a list with a limited length.
pub(super) fn read_limited_list<'a>(field: &'a Field<'a>, example: &str) -> Vec<Field<'a>> {
    let mut items = field.read_items(example);
    if items.len() > MAX_ITEMS {
        let message = format!("the list has {} items, and the limit is {MAX_ITEMS}", items.len());
        field.report(message, "shorten it");
        items.truncate(1);
    }
    field.diagnostics.needs_version(version_for_items(items.len()));
    items
}

/// Splits a list that is given as one text. Unbalanced brackets are only a warning: older releases treat them as a part
/// of the items.
pub(super) fn split_list(field: Field<'_>, text: &str) -> Vec<String> {
    if let Err(wrong) = crate::params::items(text, NEWEST) {
        let (message, help) = wrong.split_once("; ").unwrap_or((&wrong, ""));
        field.warn(message, help);
    }
    let items = parse_lenient(text);
    field.diagnostics.needs_version(version_for_items(items.len()));
    items
}

/// Reads a list of different texts. `what` is the name of an item in messages.
pub(super) fn texts(field: Field<'_>, what: &str, example: &str) -> Vec<String> {
    let mut texts: Vec<String> = Vec::new();
    for item in read_limited_list(&field, example) {
        let Some(text) = read_scalar(item) else { continue };
        if is_valid_item(item, what, &text, &texts) {
            texts.push(text);
        }
    }
    texts
}

/// Whether a text is valid in a list: not empty, not too long, and not a duplicate.
pub(super) fn is_valid_item(item: Field<'_>, what: &str, text: &str, before: &[String]) -> bool {
    let wrong = if text.trim().is_empty() {
        Fault::new(format!("{what} is empty"), "write it, or remove the item")
    } else if text.chars().count() > MAX_ITEM || text.contains(char::is_control) {
        let message = format!("{what} has more than {MAX_ITEM} characters, or an invisible one");
        Fault::new(message, "shorten it to one plain line")
    } else if before.iter().any(|before| before == text) {
        Fault::new(format!("`{}` is listed twice", shortened(text)), "remove one of the two")
    } else {
        return true;
    };
    item.report_fault(wrong);
    false
}

/// Reads whole numbers by name, each with its field. `number` reads one of them.
pub(super) fn counts<'a>(
    field: &'a Field<'a>,
    example: &str,
    number: fn(Field<'_>, u32, u32) -> Option<u32>,
) -> Vec<(String, Option<u32>, Field<'a>)> {
    let mut counts = Vec::new();
    for (name, entry) in field.read_entries(example).unwrap_or_default() {
        match is_name(name) {
            true => counts.push((name.to_owned(), number(entry, 1, 10_000), entry)),
            false if field.diagnostics.is_full() => field.diagnostics.count(),
            false => entry.report_fault_at_key(invalid_name(name)),
        }
    }
    counts
}
