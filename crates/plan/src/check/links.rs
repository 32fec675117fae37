//! Checks the links between steps: `needs` must name a step, there must be no cycle, and references must lead to an
//! earlier step.

use std::collections::{BTreeMap, BTreeSet};

use super::field::Field;
use super::given;
use super::outline::Outline;
use super::reference_use::{ReferenceTarget, ReferenceUse};
use super::report::Diagnostics;
use crate::fault::{Fault, shortened};
use crate::graph::{Graph, cycles};
use crate::nearest::suggestion;
use crate::plan::{Param, RecoveredData, StepIndex};
use crate::since;

/// What the plan declares outside its steps.
pub(super) struct Declared<'a> {
    pub(super) params: &'a [Param],
    /// The objectives that it has: `rto`, `rpo` or both.
    pub(super) objectives: &'a [&'a str],
    pub(super) data: &'a [RecoveredData],
}

type ByName = BTreeMap<String, StepIndex>;

pub(super) fn check(steps: Field<'_>, outlines: &mut [Outline], by_name: &ByName, declared: &Declared<'_>) {
    let resolve = |(index, outline)| resolve_needs(steps, index, outline, by_name);
    let needs: Vec<Vec<StepIndex>> = outlines.iter().enumerate().map(resolve).collect();
    for (outline, needs) in outlines.iter_mut().zip(&needs) {
        if let Some(step) = &mut outline.step {
            step.needs.clone_from(needs);
        }
    }
    let circles = cycles(&needs);
    for circle in &circles {
        report_cycle(steps, circle, outlines);
    }
    let graph = circles.is_empty().then(|| Graph::build(needs, &vec![0; outlines.len()]));
    check_references(steps, outlines, graph.as_ref(), by_name, declared);
}

/// The steps that a step needs, as positions in the plan.
fn resolve_needs(steps: Field<'_>, index: StepIndex, outline: &Outline, by_name: &ByName) -> Vec<StepIndex> {
    let (report, step) = (steps.diagnostics, steps.path.item(index));
    let (mut seen, mut needs) = (BTreeSet::new(), Vec::new());
    for (position, (name, at)) in outline.needs.iter().enumerate() {
        let add = |fault| report.add(&step.key("needs").item(position), *at, fault);
        match by_name.get(name) {
            None if report.is_full() => report.count(),
            None => add(unknown_step(name, by_name.keys())),
            Some(need) if *need == index => {
                add(Fault::new(format!("the step needs itself: {name} → {name}"), "remove it"))
            }
            Some(need) if seen.insert(*need) => needs.push(*need),
            Some(_) => add(Fault::new(format!("`{name}` is listed twice"), "remove one of the two")),
        }
    }
    needs
}

pub(super) fn unknown_step<'a>(name: &str, names: impl Iterator<Item = &'a String> + Clone) -> Fault {
    let message = format!("there is no step `{}`", shortened(name));
    Fault::new(message, suggestion(name, "the steps are", names.map(String::as_str)))
}

fn report_cycle(steps: Field<'_>, circle: &[StepIndex], outlines: &[Outline]) {
    let name = |index: &StepIndex| outlines[*index].name.as_deref().unwrap_or("?");
    let mut names: Vec<&str> = circle.iter().map(name).collect();
    let length = names.len();
    if length > 12 {
        names.splice(6..length - 5, ["…"]);
    }
    names.extend(circle.first().map(name));
    let Some(first) = circle.first() else { return };
    // The position of the first step's need in the cycle, so that the error marks a part of the cycle.
    let next = name(circle.get(1).unwrap_or(first));
    let need = outlines[*first].needs.iter().find(|(need, _)| need == next);
    let at = need.map_or(outlines[*first].written.at, |(_, at)| *at);
    let message = format!("these {length} steps wait for one another: {}", names.join(" → "));
    let fault = Fault::new(message, "each needs the one that follows; remove one of these needs");
    steps.diagnostics.add(&steps.path.item(*first).key("needs"), at, fault);
}

fn check_references(
    steps: Field<'_>,
    outlines: &[Outline],
    graph: Option<&Graph>,
    by_name: &ByName,
    declared: &Declared<'_>,
) {
    let report = steps.diagnostics;
    let mut pairs = Vec::new();
    for (index, outline) in outlines.iter().enumerate() {
        given::check(&steps.path.item(index), outline, declared.params, report);
        for usage in &outline.references {
            match &usage.what {
                ReferenceTarget::Param(name) => {
                    if let Some(fault) = unknown_param(name, declared.params) {
                        report.add_at_reference(usage, fault);
                    }
                }
                ReferenceTarget::Objective(name) if !declared.objectives.contains(&name.as_str()) => {
                    report.add_at_reference(usage, unknown_objective(name));
                }
                ReferenceTarget::Data(name) if declared.data.iter().all(|data| data.name != *name) => {
                    report.add_at_reference(usage, unknown_dataset(name, report.in_finally));
                }
                ReferenceTarget::Objective(_) | ReferenceTarget::Data(_) => {}
                ReferenceTarget::Item if !outline.has_items => {
                    report.add_at_reference(usage, item_without_for_each())
                }
                ReferenceTarget::Item => {}
                ReferenceTarget::Status(name) | ReferenceTarget::Output(name, _) => match by_name.get(name) {
                    // The steps of `finally` can refer to the steps of the run that has ended.
                    None if report.ended.contains(name) => {}
                    None if report.is_full() => report.count(),
                    None => {
                        let fault = unknown_step(name, by_name.keys().chain(&report.ended));
                        report.add_at_reference(usage, fault);
                    }
                    // An undo can use the step's own outputs, because the step has run before it.
                    Some(asked) if *asked == index && usage.in_undo => {}
                    Some(asked) if *asked == index => report.add_at_reference(usage, self_reference(usage)),
                    Some(asked) => {
                        if outlines[*asked].is_child && matches!(usage.what, ReferenceTarget::Output(..)) {
                            report.needs_version(since::EXTENDED_REFERENCES);
                        }
                        pairs.push(((*asked, index), usage, name));
                    }
                },
            }
        }
    }
    if let Some(graph) = graph {
        check_upstream(&pairs, graph, report);
    }
}

type Pair<'a> = ((StepIndex, StepIndex), &'a ReferenceUse, &'a String);

fn check_upstream(pairs: &[Pair<'_>], graph: &Graph, report: &Diagnostics) {
    let questions: Vec<_> = pairs.iter().map(|(pair, ..)| *pair).collect();
    let answers = graph.are_upstream(&questions);
    for ((_, usage, name), _) in pairs.iter().zip(answers).filter(|(_, is_upstream)| !is_upstream) {
        let message =
            format!("the step refers to `{name}`, which is not upstream of it and may not have ended yet");
        report.add_at_reference(usage, Fault::new(message, format!("add `{name}` to its `needs`")));
    }
}

fn unknown_objective(name: &str) -> Fault {
    Fault::new(
        format!("the plan has no objective `{name}`"),
        format!("declare it under `spec.objectives`, as in `objectives: {{{name}: 30s}}`"),
    )
}

fn unknown_dataset(name: &str, in_finally: bool) -> Fault {
    let name = shortened(name);
    match in_finally {
        true => Fault::new("the steps of `finally` cannot read `data`", "move the condition to `steps`"),
        false => Fault::new(
            format!("the plan does not recover the dataset `{name}`"),
            format!("add `data: [{name}]` to `spec`"),
        ),
    }
}

fn item_without_for_each() -> Fault {
    Fault::new(
        "`${item}` has no value here, because the step has no `forEach`",
        "add `forEach` with the items, or write the value out",
    )
}

fn self_reference(usage: &ReferenceUse) -> Fault {
    let message = format!("the step refers to `{}`, which exists only after the step has ended", usage.what);
    Fault::new(
        message,
        "use it in a step that needs this one, or in its `undo`; `success` reads the answer as `exit_code`, `stdout` and `outputs`",
    )
}

/// The error for a parameter that does not exist; `None` if it does.
pub(super) fn unknown_param(name: &str, params: &[Param]) -> Option<Fault> {
    if params.iter().any(|param| param.name == name) {
        return None;
    }
    let names = params.iter().map(|param| param.name.as_str());
    let help = match params.is_empty() {
        true => "declare it under `spec.params`, with its `type`".to_owned(),
        false => suggestion(name, "the parameters are", names),
    };
    Some(Fault::new(format!("there is no parameter `{}`", shortened(name)), help))
}
