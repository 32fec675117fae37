//! Reads `kind: Drill`. A generated plan carries it out:
//!
//! ```text
//!                                 ┌─ drill ──────────────┐
//! steady-before ── canary-before ─┼─ expect ── recovery ─┼─ canary-after ── steady-after
//!                                 └─ steady-during ──────┘
//! ```

use std::collections::BTreeMap;

use super::{canary, schedule};
use crate::automation::{About, Drill, Shuffle};
use crate::check::field::{Field, optional};
use crate::check::header;
use crate::check::nodes::Nodes;
use crate::check::values::{read_duration, read_flag, read_keyword, read_name};
use crate::document::{Key, Node, Value};
use crate::duration;
use crate::keys::{DRILL_OBJECTIVES, DRILL_SPEC, DURING, EXPECT, ONE_OF, STEADY, STOP_WHEN};
use crate::plan::Plan;
use crate::stored::Since;

/// The default of `steady.during.every`.
const CHECK_INTERVAL_MS: u64 = 10_000;
/// The default timeout of the check that runs during the drill.
const CHECK_TIMEOUT: &str = "30s";
/// How long a drill waits for the end of the expected run.
const RECOVERY_TIMEOUT: &str = "24h";
/// How long a drill waits for the first success of its canary.
const CANARY_START_TIMEOUT: &str = "20s";
/// How long a drill waits at its end for the canary to succeed again, unless its objective allows a longer gap.
const CANARY_END_TIMEOUT_MS: u64 = 60_000;

/// The keys that a check shares with a step.
const CHECK_KEYS: [&str; 5] = ["region", "command", "http", "timeout", "retry"];

/// A key of a mapping, with its value.
type Entry = (Key, Node);

pub(super) fn read(
    spec: Field<'_>,
    about: Option<About>,
    plan: Option<Plan>,
    request: Option<Plan>,
) -> Option<Drill> {
    let fields = spec.fields(&DRILL_SPEC)?;
    let target = fields.get("plan").and_then(read_name);
    let modes = [("graceful", true), ("ungraceful", false)];
    let graceful = fields.get("mode").map(|field| read_keyword(field, &modes));
    let between = fields.get("between").map(schedule::between);
    let mut except = fields.get("except").map(schedule::dates).unwrap_or_default();
    let schedule = fields.get("schedule").map(|field| schedule::schedule(field, between, &mut except));
    let undoes =
        fields.get("afterwards").and_then(|field| read_keyword(field, &[("keep", false), ("undo", true)]));
    let orders = [("reverse", Shuffle::Reverse), ("random", Shuffle::Random)];
    let shuffle = fields.get("shuffle").and_then(|field| read_keyword(field, &orders));
    let time_zone = fields.get("timeZone").and_then(schedule::time_zone);
    let stop_when = fields.get("stopWhen").and_then(stop_when);
    let check_interval_ms = fields.get("steady").and_then(check_interval_ms);
    let expected_plan = fields.get("expect").and_then(expected_plan);
    if let Some(field) = fields.get("params") {
        check_choices(field);
    }
    if let Some(field) = fields.get("objectives") {
        let objectives = field.fields(&DRILL_OBJECTIVES);
        objectives.and_then(|fields| fields.get("rto")).and_then(read_duration);
    }
    let canary = canary::of_drill(&fields, request);
    Some(Drill {
        about: about?,
        target: target?,
        graceful: graceful.unwrap_or(Some(true))?,
        schedule: optional(schedule)?,
        stop_when: stop_when.unwrap_or_default(),
        is_steady: fields.has("steady"),
        plan: Box::new(plan?),
        time_zone: Since(time_zone.unwrap_or_default()),
        between: Since(between.flatten()),
        check_interval_ms: Since(check_interval_ms),
        expected_plan: Since(expected_plan),
        undoes_afterwards: Since(undoes.unwrap_or(false)),
        except: Since(except),
        shuffle: Since(shuffle),
        canary: Since(canary?.map(Box::new)),
    })
}

/// Reads `steady`. Returns the pause between two checks if it has `during`.
fn check_interval_ms(field: Field<'_>) -> Option<u64> {
    let steady = field.fields(&STEADY)?;
    let during = steady.get("during")?;
    if !during.is_mapping() {
        return read_flag(during)?.then_some(CHECK_INTERVAL_MS);
    }
    let fields = during.fields(&DURING)?;
    fields.get("every").map_or(Some(CHECK_INTERVAL_MS), read_duration)
}

fn expected_plan(field: Field<'_>) -> Option<String> {
    let fields = field.fields(&EXPECT)?;
    fields.get("within").and_then(read_duration);
    read_name(fields.get("run")?)
}

/// Checks the parameters that have `oneOf`.
fn check_choices(params: Field<'_>) {
    for (_, entry) in params.entries().into_iter().filter(|(_, entry)| entry.is_mapping()) {
        let Some(field) = entry.fields(&ONE_OF).and_then(|fields| fields.get("oneOf")) else { continue };
        let example = "write `oneOf: [cart, search]`";
        field.read_items(example);
        if field.is_empty_list() {
            field.report("`oneOf` has no values", example);
        }
    }
}

fn stop_when(field: Field<'_>) -> Option<BTreeMap<String, String>> {
    field.fields(&STOP_WHEN)?.get("signal").map(header::labels)
}

/// The plan that carries the drill out. Its values keep their positions in the file, so problems point there.
pub(super) fn as_plan(document: &Node) -> Node {
    let Some(nodes) = Nodes::of(document) else { return document.clone() };
    let step = |name: &str, needs: &[&str], keys: Vec<Entry>| {
        let needs = nodes.list(needs.iter().map(|need| nodes.text(need)).collect());
        let head = [nodes.text_entry("name", name), nodes.entry("needs", needs)];
        nodes.map(head.into_iter().chain(keys).collect())
    };
    let undo = || nodes.text_entry("onFailure", "undo");
    let steady = || [vec![nodes.idempotent()], nodes.copy_entries(&CHECK_KEYS, Some("steady"))].concat();
    let is_steady = nodes.child_node("steady").is_some();
    let restores = || (nodes.child_node("afterwards").and_then(Node::text) == Some("undo")).then(undo);
    let mut first: &[&str] = if is_steady { &["steady-before"] } else { &[] };
    let (mut steps, mut last) = (Vec::new(), vec![Drill::PLAN_STEP]);
    if is_steady {
        steps.push(step("steady-before", &[], steady()));
    }
    let has_canary = nodes.child_node("canary").is_some();
    if has_canary {
        steps.push(step(
            Drill::CANARY_BEFORE_STEP,
            first,
            vec![nodes.text_entry("wait", CANARY_START_TIMEOUT)],
        ));
        first = &[Drill::CANARY_BEFORE_STEP];
    }
    if let Some(check) = check_during(&nodes) {
        steps.push(step(Drill::DURING_STEP, first, [vec![nodes.idempotent(), undo()], check].concat()));
        last.push(Drill::DURING_STEP);
    }
    let (declared, values) = params(&nodes);
    let child =
        nodes.child_node("plan").map(|plan| nodes.entry("name", plan.clone())).into_iter().chain(values);
    let child = nodes.entry("plan", nodes.map(child.collect()));
    steps.push(step(Drill::PLAN_STEP, first, [child].into_iter().chain(restores()).collect()));
    let within = nodes.child_node("expect").and_then(|expect| expect.child_node("within"));
    if let Some(within) = within.and_then(Node::text) {
        // `read` reports a wrong duration.
        let within = if duration::parse(within).is_ok_and(|ms| ms > 0) { within } else { "1m" };
        let wait = |duration: &str| vec![nodes.text_entry("wait", duration), undo()];
        steps.push(step(Drill::EXPECT_STEP, first, wait(within)));
        steps.push(step(Drill::RECOVERY_STEP, &[Drill::EXPECT_STEP], wait(RECOVERY_TIMEOUT)));
        last.push(Drill::RECOVERY_STEP);
    }
    let objective = |key: &str| nodes.child_node("objectives")?.child_node(key);
    if has_canary {
        let gap_ms = objective("gap").and_then(|gap| duration::parse(gap.text()?).ok());
        let wait =
            nodes.text_entry("wait", &duration::format(CANARY_END_TIMEOUT_MS.max(gap_ms.unwrap_or(0))));
        steps.push(step(Drill::CANARY_AFTER_STEP, &last, [wait].into_iter().chain(restores()).collect()));
        last = vec![Drill::CANARY_AFTER_STEP];
    }
    if is_steady {
        steps.push(step("steady-after", &last, steady().into_iter().chain(restores()).collect()));
    }
    let mut spec = vec![nodes.entry("steps", nodes.list(steps))];
    if !declared.is_empty() {
        spec.push(nodes.entry("params", nodes.map(declared)));
    }
    if objective("rto").is_some() {
        spec.push(nodes.entry("objectives", nodes.map(nodes.copy_entries(&["rto"], Some("objectives")))));
        let stop = vec![nodes.text_entry("stop", Drill::PLAN_STEP)];
        spec.push(nodes.entry("clock", nodes.map(stop)));
    }
    nodes.plan(spec)
}

/// The keys of the check that runs during the drill. Those that `during` lacks come from `steady`.
fn check_during(nodes: &Nodes<'_>) -> Option<Vec<Entry>> {
    let mut keys: Vec<_> = match &nodes.child_node("steady")?.child_node("during")?.value {
        Value::Bool(true, _) => Vec::new(),
        Value::Map(entries) => {
            entries.iter().filter(|(key, _)| CHECK_KEYS.contains(&key.name.as_str())).cloned().collect()
        }
        _ => return None,
    };
    let is_action = |name: &str| matches!(name, "command" | "http");
    let has_action = keys.iter().any(|(key, _)| is_action(&key.name));
    let timeout = nodes.text_entry("timeout", CHECK_TIMEOUT);
    for (key, node) in nodes.copy_entries(&CHECK_KEYS, Some("steady")).into_iter().chain([timeout]) {
        let is_given = has_action && is_action(&key.name) || keys.iter().any(|(own, _)| own.name == key.name);
        if !is_given {
            keys.push((key, node));
        }
    }
    Some(keys)
}

/// Each parameter with `oneOf` becomes a parameter of the generated plan. Returns their declarations, and the entry
/// `params` for the drilled plan.
fn params(nodes: &Nodes<'_>) -> (Vec<Entry>, Option<Entry>) {
    let (mut declared, mut values) = (Vec::new(), nodes.copy_entries(&["params"], None).pop());
    let Some((_, Node { value: Value::Map(entries), .. })) = &mut values else { return (declared, values) };
    for (key, node) in entries.iter_mut().filter(|(_, node)| matches!(node.value, Value::Map(_))) {
        let mut param = vec![nodes.text_entry("type", "string")];
        let choices = node.child_node("oneOf").filter(|choices| !choices.items().is_empty());
        param.extend(choices.map(|choices| nodes.entry("enum", choices.clone())));
        declared.push((key.clone(), nodes.map(param)));
        node.value = Value::Text(format!("${{params.{}}}", key.name));
    }
    (declared, values)
}

/// Maps the path of a problem in the generated plan to the path in the file.
pub(super) fn source_path(path: &str) -> String {
    let Some((_, field)) = path.strip_prefix("spec.steps[").and_then(|rest| rest.split_once(']')) else {
        return path.replace(".enum", ".oneOf");
    };
    match field.strip_prefix(".plan") {
        Some(".name") => "spec.plan".to_owned(),
        Some(rest) => format!("spec{rest}"),
        None if field.starts_with(".wait") => "spec.expect.within".to_owned(),
        None => format!("spec.steady{field}"),
    }
}
