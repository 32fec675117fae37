//! Reads `kind: Service`. Its `check` is read as the probe of a generated step.

use std::collections::BTreeSet;

use super::dataset::region;
use crate::automation::About;
use crate::check::field::{Field, all_valid};
use crate::check::fields::Fields;
use crate::check::lists::is_valid_item;
use crate::check::nodes::Nodes;
use crate::check::values::{read_duration, read_integer, read_name};
use crate::document::Node;
use crate::keys::{PROBE, SERVICE_CHECK, SERVICE_LEASE, SERVICE_LIMITS, SERVICE_SPEC};
use crate::nearest::suggestion;
use crate::plan::{AgentChoice, Plan};
use crate::service::{LEASE_MS, Service, ServiceCheck};

/// The most regions, datasets or needs of a service.
const MAX_NAMES: u32 = 64;
const DEFAULT_INTERVAL_MS: u64 = 10_000;
pub(super) const MIN_INTERVAL_MS: u64 = 1000;

pub(super) fn read(spec: Field<'_>, about: Option<About>, plan: Option<Plan>) -> Option<Service> {
    let fields = spec.fields(&SERVICE_SPEC)?;
    let data = fields.get("data").map_or(Some(Vec::new()), |field| names(field, "dataset", &read_name));
    let check = fields.get("check").and_then(|field| check(field, plan));
    for key in ["regions", "active"].into_iter().filter(|key| !fields.has(key)) {
        fields.report_missing(key);
    }
    let field = fields.get("regions")?;
    let regions = names(field, "region", &region)?;
    if regions.is_empty() {
        return field.refuse("the service has no regions", "write `regions: [east, west]`");
    }
    let known_region = |item: Field<'_>| {
        let name = region(item)?;
        if regions.contains(&name) {
            return Some(name);
        }
        let help = suggestion(&name, "its regions are", regions.iter().map(String::as_str));
        item.refuse(format!("the service has no region `{name}`"), help)
    };
    let field = fields.get("active")?;
    let active = BTreeSet::from_iter(names(field, "region", &known_region)?);
    let (at_most, at_least) = fields.get("limits").map(limits).unwrap_or_default();
    let count = active.len() as u32;
    let broken = [
        ("atMost", at_most.filter(|most| count > *most)),
        ("atLeast", at_least.filter(|least| count < *least)),
    ];
    if let Some((key, limit)) = broken.into_iter().find_map(|(key, limit)| Some((key, limit?))) {
        let message = format!("`active` lists {count} of the regions, but `limits.{key}` is {limit}");
        field.report(message, "correct the list or the limit");
    }
    let lease_ms =
        fields.get("lease").and_then(|field| lease(field, regions.len() == 2 && at_most == Some(1)));
    let [move_plan, join_plan] = ["move", "join"].map(|key| fields.get(key).and_then(read_name));
    let needs = needs(&fields, about.as_ref().map(|about| about.name.as_str()))?;
    Some(Service {
        about: about?,
        regions,
        active,
        at_most,
        at_least,
        data: data?,
        check,
        lease_ms,
        move_plan,
        join_plan,
        needs,
        managed: None,
        canary: None,
    })
}

pub(super) fn needs(fields: &Fields<'_>, own: Option<&str>) -> Option<Vec<String>> {
    fields
        .get("needs")
        .map_or(Some(Vec::new()), |field| names(field, "service", &|item| other_service(item, own)))
}

pub(super) fn other_service(field: Field<'_>, own: Option<&str>) -> Option<String> {
    let name = Some(read_name(field)?).filter(|name| own != Some(name));
    name.or_else(|| field.refuse("a service cannot need itself", "remove its name from the list"))
}

pub(super) fn lease(field: Field<'_>, is_pair: bool) -> Option<u64> {
    if !is_pair {
        field.report_at_key(
            "a lease needs exactly two regions and one writer",
            "list two regions, and write `limits: {atMost: 1}`",
        );
    }
    let lasts = field.fields(&SERVICE_LEASE)?.get("lasts")?;
    let lasts_ms = Some(read_duration(lasts)?).filter(|ms| LEASE_MS.contains(ms));
    lasts_ms.or_else(|| lasts.refuse("a lease lasts from 3s to 20s", "write `lasts: 6s`"))
}

/// Reads a list of different names. `what` is the kind of thing that they name.
pub(super) fn names(
    field: Field<'_>,
    what: &str,
    read: &dyn Fn(Field<'_>) -> Option<String>,
) -> Option<Vec<String>> {
    let items = field.read_items(&format!("write the {what}s in brackets, with commas between them"));
    if items.len() > MAX_NAMES as usize {
        let message = format!("the list has {} {what}s, and the limit is {MAX_NAMES}", items.len());
        return field.refuse(message, "split the service");
    }
    let names: Vec<String> = all_valid(items.iter().map(|item| read(*item)))?;
    let is_new =
        |(index, item): (usize, &Field<'_>)| is_valid_item(*item, what, &names[index], &names[..index]);
    (field.is_list() && items.iter().enumerate().all(is_new)).then_some(names)
}

fn limits(field: Field<'_>) -> (Option<u32>, Option<u32>) {
    let Some(fields) = field.fields(&SERVICE_LIMITS) else { return (None, None) };
    let limit = |key: &str| fields.get(key).and_then(|field| read_integer(field, 1, MAX_NAMES));
    (limit("atMost"), limit("atLeast"))
}

fn check(field: Field<'_>, plan: Option<Plan>) -> Option<ServiceCheck> {
    let fields = field.fields(&SERVICE_CHECK)?;
    let every = fields.get("every");
    let interval_ms = every.map_or(Some(DEFAULT_INTERVAL_MS), read_duration)?;
    if interval_ms < MIN_INTERVAL_MS {
        return every?.refuse("a check cannot run more often than once a second", "write `every: 1s`");
    }
    let step = plan?.steps.pop()?;
    let agent = match step.agents.0.as_deref() {
        Some(AgentChoice::Name(name)) => Some(name.clone()),
        Some(AgentChoice::Labels(_)) | None => None,
    };
    let probe = step.work.probe?;
    Some(ServiceCheck { command: probe.command, agent, timeout_ms: probe.timeout_ms, interval_ms })
}

/// The check as a plan, if there is one. Its values keep their positions in the file, so problems point there.
pub(super) fn as_plan(document: &Node) -> Option<Node> {
    let nodes = Nodes::of(document)?;
    let at = nodes.child_node("check")?.at;
    let keys: Vec<&str> = PROBE.keys.iter().map(|key| key.name).collect();
    let mut step = vec![
        nodes.text_entry("name", "check"),
        nodes.text_entry("region", "${params.region}"),
        nodes.text_entry("command", "true"),
        nodes.idempotent(),
        nodes.entry("probe", Node { at, ..nodes.map(nodes.copy_entries(&keys, Some("check"))) }),
    ];
    step.extend(nodes.copy_entries(&["agent"], Some("check")));
    let params = nodes.map(vec![nodes.entry("region", nodes.map(vec![nodes.text_entry("type", "region")]))]);
    Some(
        nodes.plan(vec![
            nodes.entry("params", params),
            nodes.entry("steps", nodes.list(vec![nodes.map(step)])),
        ]),
    )
}

/// Maps the path of a problem in the generated plan to the path in the file.
pub(super) fn source_path(path: &str) -> String {
    path.replace("spec.steps[0].probe", "spec.check").replace("spec.steps[0]", "spec.check")
}
