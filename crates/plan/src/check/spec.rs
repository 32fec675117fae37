//! Reads a plan, and above all its `spec`: what the plan does.

use std::collections::BTreeMap;

use super::context::StepContext;
use super::field::Field;
use super::fields::Fields;
use super::links::Declared;
use super::open_number::{read_open_duration, read_open_integer};
use super::outline::Outline;
use super::reference_use::ReferenceTarget;
use super::report::Diagnostics;
use super::step;
use super::texts::region;
use super::used_templates::UsedTemplates;
use super::values::{read_duration, read_duration_or_zero, read_keyword};
use super::{
    clock, data, header, isolation, lasts, links, locks_and_resources, on_failure, open_number, outputs,
    param, ready, retry, rules,
};
use crate::fault::Fault;
use crate::keys::{DEFAULTS, LIMITS, OBJECTIVES, SPEC};
use crate::plan::work::DEFAULT_TIMEOUT_MS;
use crate::plan::{Limits, OnFailure, Param, Pattern, Plan, RecoveryTime, Step, StepIndex};
use crate::reference::Template;
use crate::service::lock_of_service;
use crate::since;
use crate::size::{self, MAX_PLAN_BYTES, MAX_STEP_BYTES};
use crate::step_source::StepSource;
use crate::stored::Since;

/// The largest number of steps in a plan.
const MAX_STEPS: usize = 10_000;

/// Reads a plan without its `finally`. Also returns what the file says about each step.
pub(super) fn read(top: &Fields<'_>, templates: &UsedTemplates) -> Option<(Plan, Vec<StepSource>)> {
    let report = top.diagnostics;
    let metadata = top.get("metadata").and_then(header::metadata);
    let spec = top.get("spec")?;
    let fields = spec.fields(&SPEC)?;
    let pattern = fields.get("pattern").and_then(|field| read_keyword(field, &Pattern::WORDS));
    let (rto_ms, rpo_ms) = fields.get("objectives").map(objectives).unwrap_or_default();
    let mut params = fields.get("params").map(param::read).unwrap_or_default();
    report.params.replace(Some(params.clone()));
    let rules = fields.get("rules").map(|field| rules::rules(field, &params)).unwrap_or_default();
    let profiles = fields.get("profiles").map(|field| rules::profiles(field, &params)).unwrap_or_default();
    let ready = fields.get("ready").and_then(|field| ready::settings(field, &params));
    let limits = fields.get("limits").map(limits).unwrap_or_default();
    check_plan_references(&params, "a limit", "write a number, or name a parameter", report);
    let resources = fields.get("resources").map(locks_and_resources::resources);
    let locks = fields.get("locks").map(|field| locks(field, &params)).unwrap_or_default();
    let timeout_ms = fields.get("timeout").and_then(read_open_duration);
    check_plan_references(&params, "a timeout of the plan", "write a duration, or name a parameter", report);
    let region_loss = fields.get("regionLoss").and_then(isolation::region_loss);
    let drills_as_written =
        fields.get("drills").and_then(|field| read_keyword(field, &[("as-written", ())])).is_some();
    if drills_as_written {
        report.needs_version(since::DRILLS_AS_WRITTEN);
    }
    let name = metadata.as_ref().map(|metadata| metadata.name.as_str());
    let mut context = defaults(&fields, name, templates, &params);
    context.resources = resources.unwrap_or_default();
    let objectives: Vec<_> = [rto_ms.map(|_| "rto"), rpo_ms.map(|_| "rpo")].into_iter().flatten().collect();
    // Conditions need the names before the steps are known. The second reading reports the problems.
    let discarded = Diagnostics::default();
    let named_data =
        fields.get("data").map(|field| data::read(Field { diagnostics: &discarded, ..field }, None));
    let declared =
        Declared { params: &params, objectives: &objectives, data: &named_data.unwrap_or_default() };
    let steps = fields.get("steps").and_then(|field| steps(field, fields.get("clock"), &context, &declared));
    open_number::restrict_params(&mut params, report);
    let valid_steps = steps.as_ref().map(|(steps, ..)| steps.as_slice());
    let data = fields.get("data").map(|field| data::read(field, valid_steps)).unwrap_or_default();
    let (steps, written, stop) = steps?;
    let outputs =
        fields.get("outputs").map(|field| outputs::read(field, &params, &steps)).unwrap_or_default();
    if !rules.is_empty() || !profiles.is_empty() || !outputs.is_empty() {
        report.needs_version(since::PLAN_RULES);
    }
    let recovery = match (stop, rto_ms) {
        (Some(stop), rto_ms) => RecoveryTime::Step { stop, rto_ms },
        (None, Some(rto_ms)) => RecoveryTime::Run(rto_ms),
        (None, None) => RecoveryTime::Open,
    };
    let StepContext { on_failure, mut resources, .. } = context;
    resources.extend(lasts::fault_resource(&steps));
    let header::Metadata { name, owner, description, labels } = metadata?;
    let mut plan = Plan {
        name,
        owner,
        description,
        labels,
        pattern,
        recovery,
        rpo_ms,
        params,
        limits,
        resources,
        locks,
        timeout_ms,
        on_failure,
        steps,
        region_loss: Since(region_loss),
        finally: Since(None),
        rules: Since(rules),
        profiles: Since(profiles),
        outputs: Since(outputs),
        needed_version: Since(report.needed_version.get()),
        drills_as_written: Since(drills_as_written),
        ready: Since(ready.map(Box::new)),
        data: Since(data),
    };
    let of_services = Vec::from_iter(plan.changed_services().into_iter().map(lock_of_service));
    plan.locks.extend(of_services.iter().map(Template::literal));
    Some((plan, written))
}

fn objectives(field: Field<'_>) -> (Option<u64>, Option<u64>) {
    let Some(fields) = field.fields(&OBJECTIVES) else { return (None, None) };
    let rto = fields.get("rto").and_then(read_duration);
    (rto, fields.get("rpo").and_then(read_duration_or_zero))
}

fn limits(field: Field<'_>) -> Limits {
    let Some(fields) = field.fields(&LIMITS) else { return Limits::default() };
    let most = |key| fields.get(key).and_then(|field| read_open_integer(field, 1, 10_000));
    Limits { parallel: most("parallel"), per_region: most("perRegion") }
}

/// Reads the locks of the run, which it takes before any step starts.
fn locks(field: Field<'_>, params: &[Param]) -> Vec<Template> {
    let locks = locks_and_resources::locks(field);
    let help = "a run takes its locks when it starts, before any step is done; put the lock on a step";
    check_plan_references(params, "the name of a lock of the plan", help, field.diagnostics);
    locks
}

/// Checks references in fields that do not belong to a step.
fn check_plan_references(params: &[Param], place: &str, help: &str, report: &Diagnostics) {
    for usage in report.take_references() {
        let fault = match &usage.what {
            ReferenceTarget::Param(name) => links::unknown_param(name, params),
            what => Some(Fault::new(format!("`{what}` is not allowed in {place}"), help)),
        };
        if let Some(fault) = fault {
            report.add_at_reference(&usage, fault);
        }
    }
}

fn defaults<'a>(
    spec: &Fields<'_>,
    plan: Option<&'a str>,
    templates: &'a UsedTemplates,
    params: &[Param],
) -> StepContext<'a> {
    let mut context = StepContext {
        timeout_ms: DEFAULT_TIMEOUT_MS,
        sets_timeout: false,
        region: None,
        retry: None,
        on_failure: on_failure::read(spec).unwrap_or(OnFailure::Stop),
        resources: Vec::new(),
        plan,
        templates,
    };
    let Some(field) = spec.get("defaults") else { return context };
    let Some(fields) = field.fields(&DEFAULTS) else { return context };
    if let Some(timeout_ms) = fields.get("timeout").and_then(read_open_duration) {
        context.timeout_ms = timeout_ms;
        context.sets_timeout = true;
    }
    context.retry = fields.get("retry").and_then(retry::read);
    context.region = fields.get("region").map(region);
    check_plan_references(params, "a default", "write it in the steps that it is for", spec.diagnostics);
    context
}

/// Reads all steps and resolves their needs. Also returns the step that stops the clock. `None` if a step is invalid.
fn steps(
    field: Field<'_>,
    clock: Option<Field<'_>>,
    context: &StepContext<'_>,
    declared: &Declared<'_>,
) -> Option<(Vec<Step>, Vec<StepSource>, Option<StepIndex>)> {
    let nodes = field.read_items("write the steps as a list, each with `- name: …`");
    if nodes.len() > MAX_STEPS {
        return field.refuse(
            format!("the plan has {} steps, and the limit is {MAX_STEPS}", nodes.len()),
            "split the plan",
        );
    }
    if field.is_empty_list() {
        field.report("the plan has no steps", "add one: `- name: hello`, with `noop: {}` below it");
    }
    let mut outlines = read_within_limits(nodes, context)?;
    let by_name = index_by_name(field, &outlines);
    links::check(field, &mut outlines, &by_name, declared);
    let stop = clock.and_then(|field| clock::stop(field, &by_name));
    let written: Vec<StepSource> = outlines.iter().map(|outline| outline.written).collect();
    let steps: Vec<Step> = outlines.into_iter().map(|outline| outline.step).collect::<Option<_>>()?;
    isolation::check_needs(field, &steps, &written);
    Some((steps, written, stop))
}

/// Reads steps until they are too large. Step templates and defaults make a step larger than its text in the file.
fn read_within_limits(nodes: Vec<Field<'_>>, context: &StepContext<'_>) -> Option<Vec<Outline>> {
    let mut outlines = Vec::new();
    for node in nodes {
        let outline = step::read(node, context);
        let plan_bytes = node.diagnostics.plan_bytes.get() + size::of(&outline.step);
        node.diagnostics.plan_bytes.set(plan_bytes);
        let step_bytes = outline.step.as_ref().map_or(0, |step| step.size(false, &|_| 0));
        for (what, bytes, most) in [
            ("the texts of the step", step_bytes, MAX_STEP_BYTES),
            ("the steps up to here", plan_bytes, MAX_PLAN_BYTES),
        ] {
            if bytes > most {
                let (size, most) = (size::format(bytes), size::format(most));
                return node.refuse(
                    format!(
                        "with step templates and defaults, {what} come to {size}, and the limit is {most}"
                    ),
                    "split the plan, or keep long texts in files on the agents' hosts",
                );
            }
        }
        outlines.push(outline);
    }
    Some(outlines)
}

/// All steps by name. If several have the same name, the first one.
fn index_by_name(field: Field<'_>, outlines: &[Outline]) -> BTreeMap<String, usize> {
    let mut by_name: BTreeMap<String, usize> = BTreeMap::new();
    for (index, outline) in outlines.iter().enumerate() {
        let Some(name) = &outline.name else { continue };
        match by_name.get(name) {
            Some(first) => {
                let lines = (outlines[*first].written.at.line, outline.written.at.line);
                let message =
                    format!("two steps are named `{name}`: on line {} and on line {}", lines.0, lines.1);
                let fault = Fault::new(message, "rename one of them, and the `needs` that mean it");
                field.diagnostics.add(&field.path.item(index).key("name"), outline.written.at, fault);
            }
            None => drop(by_name.insert(name.clone(), index)),
        }
    }
    by_name
}
