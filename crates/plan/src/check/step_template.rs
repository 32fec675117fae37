//! Reads `kind: StepTemplate`.

use std::collections::BTreeMap;

use super::action::ActionReader;
use super::field::{Field, optional};
use super::fields::Fields;
use super::open_number::read_open_duration;
use super::outline::StepBody;
use super::reference_use::ReferenceTarget;
use super::report::Diagnostics;
use super::texts::region;
use super::values::{read_duration, read_scalar};
use super::work::{self, WorkDefaults, WorkSource};
use super::{consistency, header, links, outputs, param, ready};
use crate::fault::Fault;
use crate::keys::TEMPLATE_SPEC;
use crate::plan::work::DEFAULT_TIMEOUT_MS;
use crate::plan::{Limits, OnFailure, Param, Plan, RecoveryTime, Step};
use crate::step_source::StepSource;
use crate::stored::Since;
use crate::template::StepTemplate;

/// Reads a step template. Its fields can refer only to its own parameters.
pub(super) fn read(top: &Fields<'_>) -> Option<(StepTemplate, StepSource)> {
    let metadata = top.get("metadata").and_then(header::metadata);
    let spec = top.get("spec")?;
    let fields = spec.fields(&TEMPLATE_SPEC)?;
    let params = fields.get("params").map(param::read).unwrap_or_default();
    let outputs = fields.get("outputs").map(read_outputs).unwrap_or_default();
    let region = fields.get("region").map(region);
    let who = "the step template";
    // This refuses a parameter, and says that the step can set the timeout.
    let timeout_ms = fields.get("timeout").and_then(read_open_duration);
    let action = ActionReader { who, plan: None, needs: 0, timeout_ms }.require(&fields);
    work::warn_about_unused_keys(&fields, action.as_ref());
    if let (Some(fault), Some(field)) =
        (action.as_ref().and_then(consistency::undo_refusal), fields.get("undo"))
    {
        field.report_fault_at_key(fault);
    }
    let defaults = WorkDefaults { timeout_ms: DEFAULT_TIMEOUT_MS, retry: None, base: None };
    let work = work::read(&fields, WorkSource { who, action, timeout_ms }, &defaults);
    let undo = fields.get("undo").map(|field| work::undo(field, DEFAULT_TIMEOUT_MS));
    let estimate_ms = fields.get("estimate").and_then(read_duration);
    let ready = Since(ready::check(&fields));
    let name = metadata.as_ref().map(|metadata| metadata.name.as_str());
    check_references(name, &params, top.diagnostics);
    let written = StepSource {
        at: spec.key_at,
        sets_timeout: fields.has("timeout"),
        sets_undo_timeout: fields.get("undo").is_some_and(|undo| undo.node.child_node("timeout").is_some()),
        sets_variant_timeout: [false; 3],
        sets_elsewhere: false,
    };
    let metadata = metadata?;
    let template = StepTemplate {
        name: metadata.name,
        owner: metadata.owner,
        description: metadata.description,
        params,
        outputs,
        region: optional(region)?,
        work: work?,
        undo: optional(undo)?,
        estimate_ms,
        ready,
    };
    Some((template, written))
}

/// A plan with one step that does what the step template does, for a review.
pub(super) fn as_plan(template: &StepTemplate) -> Plan {
    let StepTemplate { name, owner, params, region, work, undo, estimate_ms, .. } = template.clone();
    let body = StepBody { work, undo, region, estimate_ms, with: Vec::new(), uses: None };
    Plan {
        name: name.clone(),
        owner,
        description: None,
        labels: BTreeMap::new(),
        pattern: None,
        recovery: RecoveryTime::Open,
        rpo_ms: None,
        params,
        limits: Limits::default(),
        resources: Vec::new(),
        locks: Vec::new(),
        timeout_ms: None,
        on_failure: OnFailure::Stop,
        steps: vec![Step { name, ..body.step() }],
        region_loss: Since(None),
        finally: Since(None),
        rules: Since(Vec::new()),
        profiles: Since(BTreeMap::new()),
        outputs: Since(Vec::new()),
        needed_version: Since(0),
        drills_as_written: Since(false),
        ready: Since(None),
        data: Since(Vec::new()),
    }
}

/// Reads the names of the outputs with their descriptions.
fn read_outputs(field: Field<'_>) -> Vec<(String, String)> {
    let example = "write each output with what it means: `outputs: {timeline: The new timeline.}`";
    let outputs = field.read_entries_as("outputs", example).into_iter().filter_map(|(name, entry)| {
        outputs::check_name(entry, name);
        Some((name.to_owned(), read_scalar(entry)?))
    });
    outputs.collect()
}

fn check_references(name: Option<&str>, params: &[Param], report: &Diagnostics) {
    for usage in report.take_references() {
        let own = "declare what it needs under `params`, and let the step give it under `with`";
        let fault = match &usage.what {
            ReferenceTarget::Param(param) => match links::unknown_param(param, params) {
                Some(fault) => fault,
                None => continue,
            },
            ReferenceTarget::Output(step, Some(_)) if usage.in_undo && Some(step.as_str()) == name => {
                continue;
            }
            ReferenceTarget::Output(step, _) if Some(step.as_str()) == name => Fault::new(
                "a step template's own outputs exist only after the step has ended",
                "use them in `undo`; `success` reads them as `outputs`",
            ),
            ReferenceTarget::Objective(_) | ReferenceTarget::Data(_) => Fault::new(
                format!("a step template cannot use `{}`, which belongs to a plan", usage.what),
                own,
            ),
            ReferenceTarget::Item => Fault::new("a step template cannot use `${item}`", own),
            ReferenceTarget::Status(_) | ReferenceTarget::Output(..) => Fault::new(
                format!("a step template cannot use `{}`, which belongs to another step", usage.what),
                own,
            ),
        };
        report.add_at_reference(&usage, fault);
    }
}
