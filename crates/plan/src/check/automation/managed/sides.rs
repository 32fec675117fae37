//! Reads `sides` and `with`. All sides get values of the same names.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::drivers::{CLIENT_LOGIN, Driver};
use super::members::{self, ServerEntry};
use crate::check::automation::dataset::region;
use crate::check::field::{Field, all_valid, optional};
use crate::check::fields::Fields;
use crate::check::used_hosts::UsedHosts;
use crate::check::values::{invalid_name, is_name, read_flag, read_integer, read_keyword, read_scalar};
use crate::fault::shortened;
use crate::keys::{SERVICE_SPEC, SIDE};
use crate::managed::{COMMITS, COPIES, DISCARD, MAX_ERRORS, ManagedSide, SHARE, SIDES};
use crate::nearest::suggestion;
use crate::plan::ParamKind;
use crate::stored::NEWEST;

type Values = BTreeMap<String, String>;

/// The names of the values that Baton gives to each verb.
pub(super) const GIVEN: [&str; 11] = [
    "region",
    "host",
    "primary-host",
    "primary-port",
    "standby-host",
    "standby-port",
    DISCARD,
    COMMITS,
    COPIES,
    SIDES,
    SHARE,
];
const MAX_SIDES: usize = 7;
/// Parameters and replication slots are named after regions.
const MAX_REGION_BYTES: usize = 40;
const MAX_VALUES: usize = 64;
const MAX_VALUE_BYTES: usize = 4096;

/// The sides, or all of their members.
pub(super) fn read(
    fields: &Fields<'_>,
    driver: Option<&Driver>,
    has_data: bool,
    hosts: &UsedHosts,
) -> Option<Vec<ManagedSide>> {
    let example = "write `sides: [{region: east, agent: east-1, host: 10.0.1.7}, …]`";
    let Some(field) = fields.get("sides") else {
        fields.report("a service with these keys needs `sides`", example);
        return None;
    };
    let items = field.read_items(example);
    let (count, least) = (items.len(), if has_data { 2 } else { 1 });
    if !field.is_list() {
        return None;
    } else if !(least..=MAX_SIDES).contains(&count) {
        let kind = if has_data { " with data" } else { "" };
        let help = if count < least { example } else { "remove a side" };
        return field.refuse(
            format!("a service{kind} has {least} to {MAX_SIDES} sides, and this one has {count}"),
            help,
        );
    }
    let has_members = driver.is_some_and(Driver::has_members);
    if has_members && count != 2 {
        return field.refuse("a service whose sides are clusters has two sides", "remove a side");
    }
    let defaults = driver.iter().flat_map(|driver| &driver.params);
    let mut shared: Values =
        defaults.filter_map(|param| Some((param.name.clone(), param.default.clone()?))).collect();
    shared.extend(optional(fields.get("with").map(|with| values(with, driver)))?.unwrap_or_default());
    let read = all_valid(items.iter().map(|item| side(*item, &shared, driver, has_data, hosts)))?;
    let places = Vec::from_iter(read.iter().enumerate().flat_map(|(place, own)| vec![place; own.len()]));
    let mut sides = read.concat();
    for (index, side) in sides.iter().enumerate() {
        let item = items[places[index]];
        if index == 0 && !side.may_take_over {
            return item.refuse(
                "the first side is home, so it cannot have `failover: never`",
                "list this side later",
            );
        }
        for (earlier, place) in sides[..index].iter().zip(&places) {
            if earlier.region == side.region && *place != places[index] {
                return item.refuse(
                    format!("two sides are in {}", side.region),
                    "give each side a region of its own",
                );
            } else if earlier.agent == side.agent {
                return item.refuse(
                    format!(
                        "two {} have the agent {}",
                        if has_members { "members" } else { "sides" },
                        shortened(&side.agent)
                    ),
                    "name the agent on each side's host",
                );
            } else if has_members && share_host(earlier, side) {
                return item.refuse(
                    format!("{} and {} have the same host", earlier.agent, side.agent),
                    "give each member a host of its own",
                );
            } else if has_data && share_host(earlier, side) {
                return item.refuse(
                    format!("{} and {} have the same host", earlier.region, side.region),
                    "give each side a host of its own; only on loopback is another port enough",
                );
            }
        }
    }
    if has_members {
        members::introduce(field, &mut sides)?;
    }
    let mut names = BTreeSet::from_iter(sides.iter().flat_map(|side| side.values.keys().cloned()));
    names.extend(["host", "port"].map(str::to_owned));
    for side in &mut sides {
        names.iter().for_each(|name| _ = side.values.entry(name.clone()).or_default());
    }
    Some(sides)
}

/// Sides on one host would fail together. Loopback is for experiments.
fn share_host(one: &ManagedSide, other: &ManagedSide) -> bool {
    let Some(((host, port), (other_host, other_port))) = one.address().zip(other.address()) else {
        return false;
    };
    let ip = host.parse::<IpAddr>().ok();
    let is_same = host.eq_ignore_ascii_case(other_host) || ip.is_some() && ip == other_host.parse().ok();
    is_same && (port == other_port || host != "localhost" && !ip.is_some_and(|ip| ip.is_loopback()))
}

fn side(
    field: Field<'_>,
    shared: &Values,
    driver: Option<&Driver>,
    has_data: bool,
    hosts: &UsedHosts,
) -> Option<Vec<ManagedSide>> {
    let fields = if field.node.text().is_some() { None } else { Some(field.fields(&SIDE)?) };
    let get =
        |key: &str| fields.as_ref().map_or((key == "region").then_some(field), |fields| fields.get(key));
    let region = get("region").and_then(|field| match region(field)? {
        long if long.len() > MAX_REGION_BYTES => field
            .refuse(format!("the region of a side has at most {MAX_REGION_BYTES} characters"), "shorten it"),
        region => Some(region),
    });
    let never = optional(get("failover").map(|field| read_keyword(field, &[("never", ())])));
    let own = optional(get("with").map(|with| values(with, driver)));
    let shared = Values::from_iter(shared.clone().into_iter().chain(own?.unwrap_or_default()));
    let read =
        |entry: ServerEntry<'_>| Some((server_values(&entry, &shared, driver, has_data)?, entry.agent));
    let read_one = |agent: String, address| {
        Some(vec![read(ServerEntry { field, agent, address, host: get("host"), with: None })?])
    };
    let servers = match (get("agents"), get("agent")) {
        (Some(agents), _) if !driver.is_some_and(Driver::has_members) => agents.refuse(
            "only `uses: patroni` has several servers in a side",
            "write `agent`, and give each server a side",
        ),
        (Some(_), agent) if let Some(other) = agent.or(get("host")) => {
            other.refuse(format!("{} is not allowed beside `agents`", other.name()), "write it in a member")
        }
        (Some(agents), _) => members::read(agents, hosts, read),
        (_, Some(field)) => {
            parse_word(field, "the name of an agent", "._-").and_then(|agent| read_one(agent, None))
        }
        _ => hosts
            .of_sides
            .get(region.as_ref()?)
            .cloned()
            .unwrap_or_else(|| Err("the side has no `agent`".to_owned()))
            .map_or_else(
                |why| {
                    field.refuse(
                        why,
                        "write the side as `{region: …, agent: …, host: …}`, or let its host join first",
                    )
                },
                Some,
            )
            .and_then(|(agent, address)| read_one(agent, Some(address))),
    };
    let (region, may_take_over) = (region?, never?.is_none());
    let server = |(values, agent)| ManagedSide { region: region.clone(), agent, values, may_take_over };
    Some(servers?.into_iter().map(server).collect())
}

fn server_values(
    entry: &ServerEntry<'_>,
    shared: &Values,
    driver: Option<&Driver>,
    has_data: bool,
) -> Option<Values> {
    let field = entry.field;
    let host = optional(entry.host.map(|field| parse_word(field, "a host name or an address", "._-:")));
    let own = optional(entry.with.map(|with| values(with, driver)));
    let mut values = shared.clone();
    values.extend(own?.unwrap_or_default());
    if driver.is_some() && values.get(CLIENT_LOGIN[0].0).is_some_and(String::is_empty) {
        if values.get(CLIENT_LOGIN[1].0).is_some_and(|password| !password.is_empty()) {
            return field.refuse(
                "the side has a `client-password` without a `client-user`",
                "add `client-user` to `with`",
            );
        }
        for (name, fallback) in CLIENT_LOGIN {
            values.insert(name.to_owned(), values.get(fallback).cloned().unwrap_or_default());
        }
    }
    values.extend(entry.address.clone().map(|address| ("host".to_owned(), address)));
    if let Some((field, host)) = entry.host.zip(host?) {
        if host.matches(':').count() == 1 {
            return field
                .refuse("`host` has a port", "write the port under `with`, such as `with: {port: 5432}`");
        }
        values.insert("host".to_owned(), host);
    }
    let mut params = driver.iter().flat_map(|driver| &driver.params);
    if let Some(param) = params
        .find(|param| values.get(&param.name).is_none_or(|value| value.is_empty() && param.default.is_none()))
    {
        let help =
            format!("add it to `with` of the service. {}", param.description.as_deref().unwrap_or_default());
        return field.refuse(format!("the driver needs the value `{}`", param.name), help);
    } else if has_data && !values.contains_key("host") {
        return field
            .refuse("the side has no `host`", "add `host`: the address at which the other sides reach it");
    } else if has_data && !values.contains_key("port") {
        return field.refuse(
            "the side has no `port`, which its keeper must protect",
            "add `with: {port: …}` to the service",
        );
    }
    Some(values)
}

/// A text of letters, digits and these signs. It cannot be taken for a flag.
pub(super) fn parse_word(field: Field<'_>, what: &str, signs: &str) -> Option<String> {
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
        let help = match name {
            "host" | "agent" | "region" => "write it in each side, outside of `with`".to_owned(),
            "failover" | "objectives" | "lease" | "every" | "canary" | "needs" | "beside" => {
                "write it directly under `spec`".to_owned()
            }
            "rpo" => SERVICE_SPEC.advice(name).unwrap_or_default().to_owned(),
            _ => suggestion(name, "its values are", driver.params.iter().map(|param| param.name.as_str())),
        };
        entry.report_at_key(format!("the driver has no value `{}`", shortened(name)), help);
        return None;
    } else if !is_name(name) {
        entry.report_fault_at_key(invalid_name(name));
        return None;
    } else if GIVEN.contains(&name) || name == "agent" {
        entry.report_at_key(format!("Baton sets `{name}` itself"), "give the value another name");
        return None;
    }
    let value = match param.map(|param| param.kind) {
        _ if name == "port" => read_integer(entry, 1, u16::MAX.into())?.to_string(),
        _ if name == MAX_ERRORS => read_integer(entry, 0, 100)?.to_string(),
        kind if name == "synchronous" || kind == Some(ParamKind::Boolean) => read_flag(entry)?.to_string(),
        _ if entry.is_list() => all_valid(entry.items().into_iter().map(read_scalar))?.join(","),
        _ => read_scalar(entry)?,
    };
    if value.contains("${") {
        let help = match (driver, name) {
            (Some(_), "password" | "client-password") => {
                "write `env:NAME` for a variable of the agents, or `file:PATH`"
            }
            (Some(_), _) => "write the value itself; each side can have its own `with`",
            (None, _) => {
                "write the value itself, or read a variable in the command: `secrets: {NAME: env:NAME}`"
            }
        };
        return entry.refuse("a value under `with` cannot have references", help);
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

#[cfg(test)]
mod tests {
    #[test]
    fn one_mistake_gets_one_hint_that_keeps_its_intent() {
        for (in_spec, in_side, hint) in [
            ("", "port: 5432", "`with: {port: …}`"),
            ("", "user: admin", "`with: {user: …}`"),
            ("synchronous: true", "", "`with: {synchronous: …}`"),
            ("keep_log: 5GB", "", "`with: {keep-log: …}`"),
            ("data: /srv/shop", "", "`with: {data: …}`"),
            ("lasts: 5s", "", "`lease: {lasts: …}`"),
            ("agent: e1", "", "each entry of `sides`"),
            ("objectives: {rpo: 30s, failover: automatic}", "", "directly under"),
            ("xyzzy: 1", "", "explain Service.spec"),
            ("rpo: 20s", "", "`objectives: {rpo: …}`"),
            ("with: {failover: automatic}", "", "directly under `spec`"),
            ("with: {password: '${DB_PASSWORD}'}", "", "`env:NAME`"),
            ("with: {keep_log: 5GB}", "", "did you mean `keep-log`?"),
        ] {
            let source = format!(
                "apiVersion: baton/v1
kind: Service
metadata: {{name: shop}}
spec:
  uses: postgres
  {in_spec}
  sides:
    - {{region: east, agent: e1, host: 10.0.1.7}}
    - {{region: west, agent: w1, host: 10.0.2.7, {in_side}}}
"
            );
            let problems = crate::check_automation(&source, crate::builtin()).unwrap_err();
            assert!(problems.len() == 1 && problems[0].help.contains(hint), "{hint}: {problems:?}");
        }
    }
}
