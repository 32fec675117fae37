//! Reads `dns`, and gives the commands that change and observe the name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde_json::json;

use super::sides::parse_word;
use crate::check::field::{Field, all_valid, optional};
use crate::check::values::{read_integer, read_scalar};
use crate::document::{self, Node};
use crate::keys::MANAGED_NAME;
use crate::managed::{DNS_KEY, DNS_NAME, DnsName, ManagedSide};
use crate::nearest::suggestion;

const MAX_LABEL_BYTES: usize = 63;

/// A mapping with `locate`, and with `route` if the file has a key.
pub(super) fn commands(field: Field<'_>, sides: &[ManagedSide]) -> Option<Node> {
    let fields = field.fields(&MANAGED_NAME)?;
    let (name, zone) = (fields.get("name").and_then(domain), optional(fields.get("zone").map(domain)));
    let server = fields.get("server").and_then(|field| parse_word(field, "a name server", "._-:[]"));
    let ttl = optional(fields.get("ttl").map(|field| read_integer(field, 0, 604_800)));
    let key = optional(fields.get("key").map(secret));
    let to = values(field, fields.get("to"), sides)?;
    let kinds = BTreeSet::from_iter(to.values().map(|value| match value.parse() {
        Ok(IpAddr::V4(_)) => "A",
        Ok(IpAddr::V6(_)) => "AAAA",
        Err(_) => "CNAME",
    }));
    let (name, zone, key) = (name?, zone?, key?);
    if kinds.len() > 1 {
        return field.refuse(
            "the sides need records of different types",
            "give all sides values of one type under `to`",
        );
    } else if BTreeSet::from_iter(to.values()).len() < to.len() {
        return field
            .refuse("two sides would get the same record", "give each side its own value under `to`");
    } else if to.values().any(|value| *value == name) {
        return field
            .refuse("the name would be an alias of itself", "give each side its own address under `to`");
    } else if zone.as_ref().is_some_and(|zone| *zone != name && !name.ends_with(&format!(".{zone}"))) {
        return field.refuse("the name is not in its `zone`", "write the full name, or remove `zone`");
    }
    let own = DnsName { name, server: server?, zone, kind: kinds.first()?.to_string(), to, ttl: ttl? };
    let verb = |verb: &str| {
        json!({
            "run": format!(r#"exec "$BATON_PROGRAM" driver dns {verb}"#),
            "env": {DNS_NAME: json!(own).to_string()},
            "secrets": BTreeMap::from_iter(key.iter().map(|place| (DNS_KEY, place))),
        })
    };
    let verbs = ["locate"].into_iter().chain(key.is_some().then_some("route"));
    document::parse(&json!(BTreeMap::from_iter(verbs.map(|name| (name, verb(name))))).to_string()).ok()
}

fn domain(field: Field<'_>) -> Option<String> {
    let name = parse_word(field, "a DNS name", "._-")?.trim_end_matches('.').to_lowercase();
    if name.split('.').all(|label| (1..=MAX_LABEL_BYTES).contains(&label.len())) {
        return Some(name);
    }
    field.refuse("a part of this name is empty or too long", "write a name such as `shop.example.com`")
}

fn secret(field: Field<'_>) -> Option<String> {
    let text = read_scalar(field)?;
    let place = text.strip_prefix("env:").or(text.strip_prefix("file:"));
    if place
        .is_some_and(|place| !place.is_empty() && !place.contains("${") && !place.contains(char::is_control))
    {
        return Some(text);
    }
    // The value may be the key itself, so the message does not repeat it.
    field.refuse("`key` names the place of the key on the agents' hosts", "write `file:PATH` or `env:NAME`")
}

fn values(dns: Field<'_>, to: Option<Field<'_>>, sides: &[ManagedSide]) -> Option<BTreeMap<String, String>> {
    // The leader of a cluster changes, so the name must lead to a balancer or an alias of that region.
    let address = |side: &ManagedSide| match sides.iter().filter(|one| one.region == side.region).count() {
        1 => side.value("host").to_lowercase(),
        _ => String::new(),
    };
    let mut all = BTreeMap::from_iter(sides.iter().map(|side| (side.region.clone(), address(side))));
    if let Some(to) = &to {
        let entries = to.read_entries("write `to: {east: 203.0.113.7, west: 198.51.100.7}`")?;
        let read = entries.into_iter().map(|(region, field)| {
            if !all.contains_key(region) {
                let help = suggestion(region, "its sides are", all.keys().map(String::as_str));
                return field.refuse("the service has no such side", help);
            }
            let address = field.node.text().and_then(|text| text.parse::<IpAddr>().ok());
            Some((region.to_owned(), address.map(|ip| ip.to_string()).or_else(|| domain(field))?))
        });
        let given = all_valid(read)?;
        all.extend(given);
    }
    match all.iter().find(|(_, value)| value.is_empty()) {
        Some((region, _)) => dns.refuse(
            format!("the side in {region} has no address for the name"),
            "give the side a `host`, or the name a value under `to`. For several members, that is their balancer",
        ),
        None => Some(all),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_that_could_not_be_kept_is_refused_with_its_cause() {
        for (dns, more, cause) in [
            ("key: 'file:/key'", "", None),
            ("key: 'file:/key', to: {east: a.example.com., west: b.example.com}, ttl: 0", "", None),
            ("ttl: 5", "commands: {route: [set]},", None),
            ("ttl: 5", "", Some("neither a `key`")),
            ("key: 'file:/key'", "commands: {route: [set]},", Some("`dns` gives the service its `route`")),
            ("key: c2VjcmV0", "", Some("the place of the key")),
            ("key: 'file:/key', to: {east: '2001:db8::7'}", "", Some("different types")),
            ("key: 'file:/key', to: {east: 10.0.2.7}", "", Some("the same record")),
            ("key: 'file:/key', to: {eats: 10.0.3.7}", "", Some("no such side")),
            ("key: 'file:/key', zone: ample.com", "", Some("not in its `zone`")),
        ] {
            let source = format!(
                "{{apiVersion: baton/v1, kind: Service, metadata: {{name: web}}, spec: {{uses: systemd, with: {{unit: web}}, {more}
                  sides: [{{region: east, agent: e1, host: 10.0.1.7}}, {{region: west, agent: w1, host: 10.0.2.7}}],
                  dns: {{name: shop.example.com, server: ns1.example.com, {dns}}}}}}}"
            );
            let problems = crate::check_automation(&source, crate::builtin()).err().unwrap_or_default();
            assert_eq!(problems.len(), cause.iter().count(), "{dns}: {problems:?}");
            assert!(cause.is_none_or(|cause| problems[0].message.contains(cause)), "{dns}: {problems:?}");
        }
    }
}
