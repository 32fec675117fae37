//! Reads `sides` and `with`. All sides get values of the same names.

use std::collections::{BTreeMap, BTreeSet};

use super::drivers::Driver;
use crate::check::automation::dataset::region;
use crate::check::field::{Field, all_valid, optional};
use crate::check::fields::Fields;
use crate::check::values::{invalid_name, is_name, read_flag, read_integer, read_scalar};
use crate::fault::shortened;
use crate::keys::SIDE;
use crate::managed::{COMMITS, DISCARD, ManagedSide};
use crate::nearest::suggestion;
use crate::plan::ParamKind;
use crate::stored::NEWEST;

type Values = BTreeMap<String, String>;

/// The names of the values that Baton gives to each verb.
pub(super) const GIVEN: [&str; 8] =
    ["region", "host", "primary-host", "primary-port", "standby-host", "standby-port", DISCARD, COMMITS];
const MAX_SIDES: usize = 7;
const MAX_VALUES: usize = 64;
const MAX_VALUE_BYTES: usize = 4096;

pub(super) fn read(fields: &Fields<'_>, driver: Option<&Driver>, has_data: bool) -> Option<Vec<ManagedSide>> {
    let example = "write `sides: [{region: east, agent: east-1, host: 10.0.1.7}, …]`";
    let Some(field) = fields.get("sides") else {
        fields.report("a service with these keys needs `sides`", example);
        return None;
    };
    let items = field.read_items(example);
    match items.len() {
        2 => {}
        _ if !field.is_list() => return None,
        count if has_data => {
            return field.refuse(
                format!("a service with data has two sides, and this one has {count}"),
                "list two sides",
            );
        }
        1..=MAX_SIDES => {}
        count => {
            return field
                .refuse(format!("a service has 1 to {MAX_SIDES} sides, and this one has {count}"), example);
        }
    }
    let defaults = driver.iter().flat_map(|driver| &driver.params);
    let mut shared: Values =
        defaults.filter_map(|param| Some((param.name.clone(), param.default.clone()?))).collect();
    shared.extend(optional(fields.get("with").map(|with| values(with, driver)))?.unwrap_or_default());
    let mut sides = all_valid(items.iter().map(|item| side(*item, &shared, driver, has_data)))?;
    for (index, (side, item)) in sides.iter().zip(&items).enumerate() {
        let address =
            |side: &ManagedSide| (side.values.get("host").cloned(), side.values.get("port").cloned());
        for earlier in &sides[..index] {
            if earlier.region == side.region {
                return item.refuse(
                    format!("two sides are in {}", side.region),
                    "give each side a region of its own",
                );
            } else if earlier.agent == side.agent {
                return item.refuse(
                    format!("two sides have the agent {}", shortened(&side.agent)),
                    "name the agent on each side's host",
                );
            } else if has_data && address(earlier) == address(side) {
                return item.refuse(
                    "two sides have the same host and port",
                    "each side must be a server of its own",
                );
            }
        }
    }
    let mut names = BTreeSet::from_iter(sides.iter().flat_map(|side| side.values.keys().cloned()));
    names.extend(["host", "port"].map(str::to_owned));
    for side in &mut sides {
        names.iter().for_each(|name| _ = side.values.entry(name.clone()).or_default());
    }
    Some(sides)
}

fn side(field: Field<'_>, shared: &Values, driver: Option<&Driver>, has_data: bool) -> Option<ManagedSide> {
    let fields = field.fields(&SIDE)?;
    let region = fields.get("region").and_then(region);
    let agent = fields.get("agent").and_then(|field| word(field, "the name of an agent", "._-"));
    let host = optional(fields.get("host").map(|field| word(field, "a host name or an address", "._-:")));
    let own = optional(fields.get("with").map(|with| values(with, driver)));
    let mut values = shared.clone();
    values.extend(own?.unwrap_or_default());
    if let Some((field, host)) = fields.get("host").zip(host?) {
        if host.matches(':').count() == 1 {
            return field
                .refuse("`host` has a port", "write the port under `with`, such as `with: {port: 5432}`");
        }
        values.insert("host".to_owned(), host);
    }
    if has_data && !fields.has("host") {
        return field
            .refuse("the side has no `host`", "add `host`: the address at which the other side reaches it");
    } else if has_data && !values.contains_key("port") {
        return field.refuse(
            "the side has no `port`, which its keeper must protect",
            "add `with: {port: …}` to the service",
        );
    }
    Some(ManagedSide { region: region?, agent: agent?, values })
}

/// A text of letters, digits and these signs. It cannot be taken for a flag.
fn word(field: Field<'_>, what: &str, signs: &str) -> Option<String> {
    let text = read_scalar(field)?;
    let is_plain = text.chars().all(|sign| sign.is_ascii_alphanumeric() || signs.contains(sign));
    if is_plain && (1..=253).contains(&text.len()) && !text.starts_with('-') {
        return Some(text);
    }
    field.refuse(
        format!("`{}` cannot be {what}", shortened(&text)),
        format!("use letters, digits and `{signs}`"),
    )
}

fn values(with: Field<'_>, driver: Option<&Driver>) -> Option<Values> {
    let entries = with.read_entries("write `with: {port: 5432}`")?;
    if entries.len() > MAX_VALUES {
        let message = format!("`with` has {} values, and the limit is {MAX_VALUES}", entries.len());
        return with.refuse(message, "keep them in a file on each host");
    }
    let values =
        entries.into_iter().map(|(name, entry)| Some((name.to_owned(), value(name, entry, driver)?)));
    Some(all_valid(values)?.into_iter().collect())
}

fn value(name: &str, entry: Field<'_>, driver: Option<&Driver>) -> Option<String> {
    let param = driver.and_then(|driver| driver.params.iter().find(|param| param.name == name));
    if let Some(driver) = driver.filter(|_| param.is_none()) {
        let help = suggestion(name, "its values are", driver.params.iter().map(|param| param.name.as_str()));
        entry.report_at_key(format!("the driver has no value `{}`", shortened(name)), help);
    } else if !is_name(name) {
        entry.report_fault_at_key(invalid_name(name));
    } else if GIVEN.contains(&name) || name == "agent" {
        entry.report_at_key(format!("Baton sets `{name}` itself"), "give the value another name");
    }
    let value = match param.map(|param| param.kind) {
        _ if name == "port" => read_integer(entry, 1, u16::MAX.into())?.to_string(),
        kind if name == "synchronous" || kind == Some(ParamKind::Boolean) => read_flag(entry)?.to_string(),
        _ if entry.is_list() => all_valid(entry.items().into_iter().map(read_scalar))?.join(","),
        _ => read_scalar(entry)?,
    };
    if value.contains("${") {
        return entry.refuse("a value under `with` cannot have references", "give each side its own `with`");
    } else if value.len() > MAX_VALUE_BYTES {
        return entry.refuse(
            format!("the value is longer than {MAX_VALUE_BYTES} bytes"),
            "keep it in a file on each host",
        );
    }
    match param.filter(|param| param.check(&value, NEWEST).is_err()) {
        // The value may be a password, so the message does not repeat it.
        Some(param) => entry.refuse(
            format!("the value of `{name}` is not valid"),
            param.description.clone().unwrap_or_default(),
        ),
        None => Some(value),
    }
}
