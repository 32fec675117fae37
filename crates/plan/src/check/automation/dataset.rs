//! Reads `kind: Dataset`. Its lag probes are checked as a plan with one step for each copy.

use std::collections::BTreeMap;

use crate::automation::About;
use crate::check::field::Field;
use crate::check::nodes::Nodes;
use crate::check::values::{read_duration, read_duration_or_zero, read_flag, read_keyword, read_scalar};
use crate::dataset::{CopyMethod, DataCopy, Dataset, LagProbe};
use crate::document::{Key, Node, Value};
use crate::fault::{Fault, shortened};
use crate::keys::{BEHIND, COPY, DATASET_OBJECTIVES, DATASET_SPEC};
use crate::params::{ParamScope, is_region};
use crate::plan::{Action, Plan, Step};
use crate::reference::Template;

const MAX_COPIES: usize = 16;
const DEFAULT_TIMEOUT: &str = "30s";
const ACTIONS: [&str; 3] = ["uses", "command", "postgres"];

pub(super) fn read(spec: Field<'_>, about: Option<About>, plan: Option<Plan>) -> Option<Dataset> {
    let fields = spec.fields(&DATASET_SPEC)?;
    let home = fields.get("home").and_then(region);
    let objectives = fields.get("objectives");
    let rpo_ms =
        objectives.and_then(|field| read_duration_or_zero(field.fields(&DATASET_OBJECTIVES)?.get("rpo")?));
    let field = fields.get("copies")?;
    let copies = copies(field, plan.as_ref())?;
    let home = home?;
    if copies.keys().all(|region| *region == home) {
        let help = "add a copy in another region, such as `west: {by: log, behind: …}`";
        field.report("the dataset has no copy outside of its home", help);
    }
    Some(Dataset { about: about?, home, rpo_ms, copies })
}

pub(super) fn region(field: Field<'_>) -> Option<String> {
    let text = read_scalar(field)?;
    if !is_region(&text) {
        field.report_fault(invalid_region(&text));
    }
    Some(text)
}

fn invalid_region(text: &str) -> Fault {
    let message = format!("`{}` cannot be the name of a region", shortened(text));
    Fault::new(message, "use lower-case letters, digits and dashes, 63 at most")
}

fn copies(field: Field<'_>, plan: Option<&Plan>) -> Option<BTreeMap<String, DataCopy>> {
    let entries = field.read_entries("write `copies: {west: {by: log, behind: …}}`")?;
    if entries.len() > MAX_COPIES {
        let message = format!("the dataset has {} copies, and the limit is {MAX_COPIES}", entries.len());
        return field.refuse(message, "list only the copies that a plan can promote");
    }
    let mut copies = Vec::new();
    for (region, entry) in entries {
        if !is_region(region) {
            entry.report_fault_at_key(invalid_region(region));
        }
        let step = plan.and_then(|plan| plan.steps.iter().find(|step| step.name == region));
        copies.push(copy(entry, step).map(|copy| (region.to_owned(), copy)));
    }
    copies.into_iter().collect()
}

fn copy(field: Field<'_>, step: Option<&Step>) -> Option<DataCopy> {
    let fields = field.fields(&COPY)?;
    let by = fields.get("by").and_then(|field| read_keyword(field, &CopyMethod::WORDS));
    let sync = fields.get("sync").and_then(read_flag).unwrap_or(false);
    let every_ms = fields.get("every").and_then(read_duration);
    let behind = fields.get("behind").and_then(|field| probe(field, step));
    let by = by?;
    if by.is_periodic() || by == CopyMethod::Keys {
        if !fields.has("every") {
            let message = format!("a copy by `{}` needs `every`", by.name());
            field.report(message, "add its interval, such as `every: 15m`");
        }
        if let Some(field) = fields.get("sync").filter(|_| sync) {
            field.report(format!("a copy by `{}` cannot be synchronous", by.name()), "remove `sync`");
        }
    }
    Some(DataCopy { by, sync, every_ms, behind })
}

fn probe(field: Field<'_>, step: Option<&Step>) -> Option<LagProbe> {
    let fields = field.fields(&BEHIND)?;
    if !ACTIONS.iter().any(|key| fields.has(key)) {
        field.report("`behind` has no action", "add `uses: postgres-lag`, `command: …` or `postgres: …`");
    }
    let agent = fields.get("agent").and_then(read_scalar);
    let step = step?;
    let command = match &step.work.action {
        Action::Command(command) if step.work.idempotent && step.work.success.is_none() => command.clone(),
        _ => {
            let help =
                "use an idempotent template with one action and without `success`, such as `postgres-lag`";
            return field.refuse("this step template cannot measure a lag", help);
        }
    };
    let no_params = BTreeMap::new();
    let render = |text: &Template| text.render(&ParamScope(&no_params)).unwrap_or_default();
    let params = step.with.iter().map(|binding| (binding.name.clone(), render(&binding.value))).collect();
    let mut sources =
        command.secret_sources().into_iter().filter_map(|source| source.render(&ParamScope(&params)).ok());
    // The text may be the secret itself, so the error does not repeat it.
    if sources.any(|source| !(source.is_empty() || source.starts_with("env:") || source.starts_with("file:")))
    {
        let help = "write `env:NAME` for a variable of the agent, or `file:PATH` for a file on its host";
        field.report("a value under `with` does not say where the agent finds a secret", help);
    }
    Some(LagProbe {
        region: step.region.as_ref().map(render)?,
        agent,
        command,
        params,
        timeout_ms: step.work.timeout_ms,
    })
}

/// The probes as a plan, if there are any. Its values keep their positions in the file, so problems point there.
pub(super) fn as_plan(document: &Node) -> Option<Node> {
    let nodes = Nodes::of(document)?;
    let Value::Map(copies) = &nodes.child_node("copies")?.value else { return None };
    let step = |(region, copy): &(Key, Node)| {
        let behind = copy.child_node("behind").filter(|_| is_region(&region.name))?;
        let Value::Map(entries) = &behind.value else { return None };
        ACTIONS.iter().find_map(|key| behind.child_node(key))?;
        let known = entries.iter().filter(|(key, _)| key.name != "agent" && BEHIND.key(&key.name).is_some());
        let mut step: Vec<_> = known.cloned().collect();
        step.push(nodes.text_entry("name", &region.name));
        if behind.child_node("region").is_none() {
            step.push(nodes.text_entry("region", &region.name));
        }
        if behind.child_node("uses").is_none() {
            step.push(nodes.idempotent());
            if behind.child_node("timeout").is_none() {
                step.push(nodes.text_entry("timeout", DEFAULT_TIMEOUT));
            }
        }
        Some(nodes.map(step))
    };
    let steps: Vec<_> = copies.iter().take(MAX_COPIES).filter_map(step).collect();
    (!steps.is_empty()).then(|| nodes.plan(vec![nodes.entry("steps", nodes.list(steps))]))
}

/// Maps the path of a problem in the generated plan to the path in the file.
pub(super) fn source_path(plan: &Node, path: &str) -> String {
    let translated = || {
        let (index, rest) = path.strip_prefix("spec.steps[")?.split_once(']')?;
        let steps = plan.child_node("spec")?.child_node("steps")?.items();
        let region = steps.get(index.parse::<usize>().ok()?)?.child_node("name")?.text()?;
        Some(format!("spec.copies.{region}.behind{rest}"))
    };
    translated().unwrap_or_else(|| path.to_owned())
}
