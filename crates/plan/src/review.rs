//! Reviews a valid plan: finds what a careful reviewer would criticise. Each finding has a code and says what to write
//! instead.

mod accepted;
mod automation;
mod codes;
mod completeness;
mod data;
mod endings;
mod joins;
mod outputs;
mod places;
mod safety;
mod secrets;
mod shape;
mod shell;
mod sides;
mod undo;

use schemars::JsonSchema;
use serde::Serialize;

pub(crate) use accepted::without_accepted;
pub use automation::review_automation;
pub(crate) use codes::UNFILLED;
pub use codes::{Code, Risk, codes};
pub use data::{review_dataset, review_promotions};
pub(crate) use safety::promoting_step;

use crate::document::Position;
use crate::fault::sanitize;
use crate::graph::Graph;
use crate::plan::{Action, Plan, Step, StepIndex};
use crate::problem::Problem;
use crate::stack::with_large_stack;
use crate::step_source::StepSource;

/// One remark about a valid plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Finding {
    /// The line of the step's name in the file, counted from 1; 0 if the plan was not read from a file.
    pub line: usize,
    /// The column, counted from 1 in characters; 0 if the plan was not read from a file.
    pub column: usize,
    /// One of [`codes()`].
    pub code: &'static str,
    /// The step; `None` for the whole plan.
    pub step: Option<String>,
    /// The remark.
    pub message: String,
    /// What to write instead.
    pub help: String,
    /// The possible consequence.
    pub risk: Risk,
    /// The field of the file, such as `spec.steps[2]`.
    #[serde(skip)]
    path: String,
    /// Whether the step is certain to fail. People are warned of that without asking for a review.
    #[serde(skip)]
    is_certain: bool,
}

impl Finding {
    fn order(&self) -> (Risk, usize, usize, &str, Option<&str>, &str) {
        (self.risk, self.line, self.column, self.code, self.step.as_deref(), &self.message)
    }
}

/// All findings: possible damage first, then in the order of the plan.
pub fn review(plan: &Plan) -> Vec<Finding> {
    // This evaluates conditions without references, which needs a deep stack.
    with_large_stack(|| review_steps(plan, None)).unwrap_or_default()
}

/// The findings for a plan from a file. Those that are only warnings are moved to the file's other warnings.
pub(crate) fn review_file(
    plan: &Plan,
    written: StepSources<'_>,
    mut warnings: Vec<Problem>,
) -> (Vec<Problem>, Vec<Finding>) {
    let mut findings = review_steps(plan, Some(written));
    let shared = findings.extract_if(.., |finding| finding.code == codes::SHARED);
    warnings.extend(shared.map(|finding| warning(&finding)));
    warnings.sort();
    (warnings, findings)
}

/// The findings for a step template from a file, which is given as a plan with one step.
pub(crate) fn review_template(plan: &Plan, written: StepSource) -> Vec<Finding> {
    let written = [written];
    let mut reviewer = Reviewer::new(plan, Subject::Template, Some(&written));
    shell::review(&mut reviewer);
    safety::review_doubts(&mut reviewer);
    completeness::review_timeouts(&mut reviewer);
    sorted(reviewer.findings)
}

/// The warnings for findings that are certain to make a step fail.
pub(crate) fn certain_failure_warnings(findings: &[Finding]) -> impl Iterator<Item = Problem> {
    findings.iter().filter(|finding| finding.is_certain).map(warning)
}

/// Converts a finding to a problem of the file.
fn warning(finding: &Finding) -> Problem {
    let Finding { line, column, code, message, help, path, .. } = finding.clone();
    Problem { line, column, path, code: Some(code), message, help }
}

/// Facts about the steps in a file that the plan does not keep.
#[derive(Clone, Copy)]
pub(crate) struct StepSources<'a> {
    pub(crate) steps: &'a [StepSource],
    pub(crate) finally: &'a [StepSource],
}

fn review_steps(plan: &Plan, written: Option<StepSources<'_>>) -> Vec<Finding> {
    let mut reviewer = Reviewer::new(plan, Subject::Plan, written.map(|written| written.steps));
    review_section(&mut reviewer);
    review_recovery(&mut reviewer);
    let mut findings = reviewer.findings;
    if let Some(finally) = plan.finally.0.as_deref() {
        let mut reviewer =
            Reviewer::new(finally, Subject::Finally(plan), written.map(|written| written.finally));
        review_section(&mut reviewer);
        safety::review_promotions_in_finally(&mut reviewer);
        findings.extend(reviewer.findings);
    }
    sorted(findings)
}

/// The rules for all steps, also those of `finally`.
fn review_section(reviewer: &mut Reviewer<'_>) {
    safety::review_promotions_without_fence(reviewer);
    safety::review_doubts(reviewer);
    places::review(reviewer);
    shell::review(reviewer);
    secrets::review(reviewer);
    outputs::review(reviewer);
    endings::review(reviewer);
    completeness::review_timeouts(reviewer);
    shape::review_unreachable(reviewer);
    undo::review(reviewer);
}

/// The rules about the recovery as a whole, such as its duration, its undo and its locks. `finally` is no part of it.
fn review_recovery(reviewer: &mut Reviewer<'_>) {
    safety::review_locks(reviewer);
    safety::review_unknown_promotions(reviewer);
    completeness::review(reviewer);
    shape::review_regions(reviewer);
    shape::review_resources(reviewer);
    shape::review_faults(reviewer);
    joins::review(reviewer);
}

fn sorted(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by(|a, b| a.order().cmp(&b.order()));
    findings
}

/// What is reviewed.
#[derive(Clone, Copy)]
enum Subject<'a> {
    Plan,
    /// The steps that follow the runs of this plan.
    Finally(&'a Plan),
    /// A step template, as a plan with one step.
    Template,
}

/// A review in progress.
struct Reviewer<'a> {
    plan: &'a Plan,
    subject: Subject<'a>,
    graph: Graph,
    /// Facts about each step in the file that the plan does not keep.
    written: Option<&'a [StepSource]>,
    findings: Vec<Finding>,
}

impl<'a> Reviewer<'a> {
    fn new(plan: &'a Plan, subject: Subject<'a>, written: Option<&'a [StepSource]>) -> Self {
        Reviewer { plan, subject, graph: Graph::of(plan), written, findings: Vec::new() }
    }

    /// The plan of the file, even while its `finally` is reviewed.
    fn whole_plan(&self) -> &'a Plan {
        if let Subject::Finally(plan) = self.subject { plan } else { self.plan }
    }

    fn steps(&self) -> impl Iterator<Item = (StepIndex, &'a Step)> + use<'a> {
        self.plan.steps.iter().enumerate()
    }

    /// Adds a finding about a step or the whole plan.
    fn add_finding(&mut self, code: &'static str, step: Option<StepIndex>, message: String, help: &str) {
        let place = self.written.map(|written| step.map_or(Position::START, |index| written[index].at));
        let path = match (step, self.subject) {
            (Some(index), Subject::Plan) => format!("spec.steps[{index}]"),
            (Some(index), Subject::Finally(_)) => format!("spec.finally[{index}]"),
            _ => "spec".to_owned(),
        };
        // A step template has no steps.
        let step = step.filter(|_| !matches!(self.subject, Subject::Template));
        self.findings.push(Finding {
            line: place.map_or(0, |place| place.line),
            column: place.map_or(0, |place| place.column),
            code,
            step: step.map(|index| self.plan.steps[index].name.clone()),
            message: sanitize(&message),
            help: sanitize(help),
            risk: codes::risk(code),
            path,
            is_certain: false,
        });
    }

    /// As [`Self::add_finding`], for something that is certain to make the step fail.
    fn add_certain_finding(&mut self, code: &'static str, step: StepIndex, message: String, help: &str) {
        self.add_finding(code, Some(step), message, help);
        if let Some(finding) = self.findings.last_mut() {
            finding.is_certain = true;
        }
    }

    /// For every step, whether one of its upstream steps is `wanted`.
    fn has_upstream(&self, wanted: impl Fn(&Step) -> bool) -> Vec<bool> {
        let mut has = vec![false; self.plan.steps.len()];
        for index in self.graph.order() {
            let needs = &self.plan.steps[*index].needs;
            has[*index] = needs.iter().any(|need| has[*need] || wanted(&self.plan.steps[*need]));
        }
        has
    }
}

/// Whether an agent performs the step, at least in one of its modes.
fn is_by_agent(step: &Step) -> bool {
    step.forward_works().any(|work| work.action.is_by_agent())
        || step.work.action == Action::Noop && step.region.is_some()
}

/// The names of the first few steps, and how many others there are.
fn format_names(plan: &Plan, steps: &[StepIndex], most: usize) -> String {
    let names: Vec<_> =
        steps.iter().take(most).map(|index| format!("`{}`", plan.steps[*index].name)).collect();
    match steps.len().saturating_sub(most) {
        0 => names.join(", "),
        count => format!("{} and {count} more", names.join(", ")),
    }
}

#[cfg(test)]
mod tests;
