//! Reads the `canary` of a service or a drill. Its request is read as a generated step.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::dataset::region;
use super::managed::{driver_canary, with_variables};
use super::service::names;
use crate::canary::{Canary, CanaryObjectives, MAX_SENDERS, SENDER, TARGET};
use crate::check::field::{Field, optional};
use crate::check::fields::Fields;
use crate::check::nodes::Nodes;
use crate::check::values::{
    is_name, read_duration, read_duration_or_zero, read_flag, read_integer, read_scalar,
};
use crate::document::{Key, Node, Value};
use crate::duration::format;
use crate::keys::{DRILL_CANARY, DRILL_OBJECTIVES, SERVICE_CANARY};
use crate::nearest::suggestion;
use crate::plan::step::substitute_params;
use crate::plan::{Action, Command, Plan, Probe};
use crate::reference::{Reference, Template};
use crate::service::Service;

const ACTIONS: [&str; 4] = ["command", "http", "postgres", "uses"];
/// The references of a canary, each with the beginning of its parameter.
const PREFIXES: [(&str, &str); 2] = [("${side.", "${params."), ("${canary.", "${params.canary-")];
const SERVICE_INTERVAL_MS: u64 = 1000;
const DRILL_INTERVAL_MS: RangeInclusive<u64> = 100..=10_000;
/// A server gets the time to name a lock as the cause, and must do so before 15 s of failures move its service.
const TIMEOUT_MS: RangeInclusive<u64> = 3000..=10_000;
const MAX_TARGETS: usize = 9;
const MAX_TARGET_BYTES: usize = 256;

/// The request as a plan, if there is one. Its values keep their positions in the file, so problems point there.
pub(in crate::check) fn as_plan(document: &Node) -> Option<Node> {
    let nodes = Nodes::of(document)?;
    let own = nodes.child_node("canary");
    let mut request = nodes.copy_entries(&[&ACTIONS[..], &["with"]].concat(), Some("canary"));
    if request.is_empty() && !own.is_some_and(|own| matches!(own.value, Value::Bool(false, _))) {
        let is_watching = nodes.child_node("failover").and_then(Node::text).map(str::trim) == Some("watch");
        let Value::Map(entries) = driver_canary(nodes.child_node("uses")?.text()?, is_watching)?.value else {
            return None;
        };
        request = entries;
    }
    let at = own.or(nodes.child_node("uses")).filter(|_| !request.is_empty())?.at;
    let mut used = BTreeSet::from([SENDER.to_owned()]);
    request.iter_mut().for_each(|(_, node)| refer_to_params(node, &mut used));
    let is_template = request.iter().any(|(key, _)| key.name == "uses");
    request.extend((!is_template).then(|| nodes.idempotent()));
    request.extend([nodes.text_entry("name", "canary"), nodes.text_entry("region", "anywhere")]);
    let param = |name: &String| -> (Key, Node) {
        nodes.entry(name, nodes.map(vec![nodes.text_entry("type", "string")]))
    };
    Some(nodes.plan(vec![
        nodes.entry("params", nodes.map(used.iter().map(param).collect())),
        nodes.entry("steps", nodes.list(vec![Node { at, ..nodes.map(request) }])),
    ]))
}

/// Rewrites the references of a canary, and collects the names of all parameters. Recursive, but the nesting is limited.
fn refer_to_params(node: &mut Node, used: &mut BTreeSet<String>) {
    match &mut node.value {
        Value::Text(text) => {
            PREFIXES.iter().for_each(|(own, param)| *text = text.replace(own, param));
            let named = text.split("${params.").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
            used.extend(named.filter(|name| is_name(name)).map(str::to_owned));
        }
        Value::List(items) => items.iter_mut().for_each(|item| refer_to_params(item, used)),
        Value::Map(entries) => entries.iter_mut().for_each(|(_, value)| refer_to_params(value, used)),
        Value::Null | Value::Bool(..) | Value::Number(_) => {}
    }
}

/// Maps the path of a problem in the generated plan to the path in the file.
pub(in crate::check) fn source_path(path: &str) -> String {
    path.replace("spec.steps[0]", "spec.canary")
}

/// Gives a service its canary. `plan` is the one that was generated for the request.
pub(super) fn add_to_service(spec: Field<'_>, service: Service, plan: Option<Plan>) -> Option<Service> {
    let own = spec.entries().into_iter().find(|(key, _)| *key == "canary").map(|(_, field)| field);
    let is_flag = own.is_some_and(|own| !own.is_mapping());
    if own.is_none() && plan.is_none() || is_flag && !read_flag(own?)? {
        return Some(service);
    }
    let place = own.unwrap_or(spec);
    let fields = if own.is_some() && !is_flag { Some(place.fields(&SERVICE_CANARY)?) } else { None };
    let sides = service.managed.iter().flat_map(|managed| managed.sides.iter().take(1));
    let values = sides.flat_map(|side| side.values.keys().map(String::as_str));
    let known = Vec::from_iter(values.chain(["region", SENDER]));
    if plan.is_none() && spec.node.child_node("uses").is_none() {
        require_action(place)?;
    }
    let canary = read(place, fields.as_ref(), plan?, &known, SERVICE_INTERVAL_MS)?;
    Some(Service { canary: Some(Box::new(canary)), ..service })
}

/// The canary of a drill, with its objectives.
pub(super) fn of_drill(spec: &Fields<'_>, plan: Option<Plan>) -> Option<Option<Canary>> {
    let objectives = spec.get("objectives");
    let objectives = objectives.as_ref().and_then(|field| field.fields(&DRILL_OBJECTIVES));
    let [gap, lost_writes, overlap] =
        ["gap", "lostWrites", "overlap"].map(|key| objectives.as_ref().and_then(|fields| fields.get(key)));
    let Some(place) = spec.get("canary") else {
        for field in [gap, lost_writes, overlap].into_iter().flatten() {
            let message = format!("{} needs a canary", field.name());
            field.report_at_key(message, "add `canary: {http: {url: …}, from: [REGION]}` to the drill");
        }
        return Some(None);
    };
    let fields = place.fields(&DRILL_CANARY)?;
    require_action(place)?;
    let interval_ms = optional(fields.get("every").map(|field| duration(field, DRILL_INTERVAL_MS)))?;
    let targets = optional(fields.get("targets").map(targets))?;
    if let Some(field) = overlap.filter(|_| targets.as_ref().is_none_or(|targets| targets.len() < 2)) {
        field.report_at_key("`overlap` needs several targets", "list the servers under `canary.targets`");
    }
    let known = Vec::from_iter([SENDER].into_iter().chain(targets.is_some().then_some(TARGET)));
    let plan = plan?;
    let is_process = plan
        .steps
        .iter()
        .flat_map(|step| step.work.commands())
        .any(|command| !matches!(command, Command::Native(_)));
    if targets.is_some() && !is_process && plan.params.iter().all(|param| param.name != TARGET) {
        return place
            .refuse("all targets would get the same request", "put `${canary.target}` into its address");
    }
    let canary = read(place, Some(&fields), plan, &known, interval_ms.unwrap_or(*DRILL_INTERVAL_MS.start()))?;
    let objectives = CanaryObjectives {
        gap_ms: optional(gap.map(read_duration))?,
        lost_writes: optional(lost_writes.map(|field| read_integer(field, 0, u32::MAX)))?.map(u64::from),
        overlap_ms: optional(overlap.map(read_duration_or_zero))?,
    };
    Some(Some(Canary { targets: targets.unwrap_or(vec![String::new()]), objectives, ..canary }))
}

fn require_action(canary: Field<'_>) -> Option<()> {
    let has_action = ACTIONS.iter().any(|key| canary.node.child_node(key).is_some());
    has_action.then_some(()).or_else(|| {
        canary.refuse("the canary has no request", "give it `http`, `postgres`, `command` or `uses`")
    })
}

/// `known` has the parameters that the request gets.
fn read(
    place: Field<'_>,
    fields: Option<&Fields<'_>>,
    mut plan: Plan,
    known: &[&str],
    interval_ms: u64,
) -> Option<Canary> {
    let get = |key: &str| fields.and_then(|fields| fields.get(key));
    let from = optional(get("from").map(senders))?;
    let timeout_ms = optional(get("timeout").map(|field| duration(field, TIMEOUT_MS)))?;
    if let Some(param) = plan.params.iter().find(|param| !known.contains(&param.name.as_str())) {
        let written = |name: &str| match name.strip_prefix("canary-") {
            Some(own) => format!("${{canary.{own}}}"),
            None => format!("${{side.{name}}}"),
        };
        let known = Vec::from_iter(known.iter().map(|name| written(name)));
        let help = suggestion(&written(&param.name), "it has", known.iter().map(String::as_str));
        return place.refuse(format!("this canary has no value for `{}`", written(&param.name)), help);
    }
    let step = plan.steps.pop()?;
    let is_repeatable = step.work.idempotent && !step.work.is_fault();
    let (Action::Command(command), true) = (step.work.action, is_repeatable) else {
        return place.refuse(
            "a canary repeats one request, and this step template waits or is not idempotent",
            "use another step template, or write `http`, `postgres` or `command`",
        );
    };
    let variables = step.with.iter().map(|binding| {
        let name = format!("BATON_PARAM_{}", binding.name.to_uppercase().replace('-', "_"));
        (name, Template::of(Reference::Param(binding.name.clone())))
    });
    let mut command =
        if step.with.is_empty() { command } else { with_variables(command, variables.collect()) };
    command.change_texts(&|text| *text = substitute_params(text, &step.with).unwrap_or_else(|| text.clone()));
    Some(Canary {
        request: Probe { command, timeout_ms: timeout_ms.unwrap_or(*TIMEOUT_MS.end()) },
        from: from.unwrap_or_default(),
        interval_ms,
        targets: Vec::new(),
        objectives: CanaryObjectives::default(),
    })
}

fn senders(field: Field<'_>) -> Option<Vec<String>> {
    let regions = Some(names(field, "region", &region)?).filter(|all| (1..=MAX_SENDERS).contains(&all.len()));
    regions.or_else(|| {
        field.refuse(
            format!("a canary is sent from 1 to {MAX_SENDERS} regions"),
            "write `from: [west, north]`",
        )
    })
}

fn targets(field: Field<'_>) -> Option<Vec<String>> {
    let target = |item: Field<'_>| {
        let is_plain = |text: &String| text.len() <= MAX_TARGET_BYTES && !text.contains(char::is_control);
        Some(read_scalar(item)?).filter(is_plain).or_else(|| {
            item.refuse(
                format!("a target is one line of up to {MAX_TARGET_BYTES} bytes"),
                "write its address",
            )
        })
    };
    let all = Some(names(field, "target", &target)?).filter(|all| (1..=MAX_TARGETS).contains(&all.len()));
    all.or_else(|| field.refuse(format!("a canary has 1 to {MAX_TARGETS} targets"), "list the servers"))
}

fn duration(field: Field<'_>, range: RangeInclusive<u64>) -> Option<u64> {
    Some(read_duration(field)?).filter(|ms| range.contains(ms)).or_else(|| {
        let (least, most) = (format(*range.start()), format(*range.end()));
        field.refuse(
            format!("{} of a canary is from {least} to {most}", field.name()),
            "correct it, or leave it out",
        )
    })
}
