//! Reads a whole file of any kind: parses it, lets the reader of its kind check it, and reviews the result.

use super::field::Field;
use super::fields::Fields;
use super::header::{self, Kind};
use super::report::{Diagnostics, problem};
use super::used_hosts::{self, UsedHosts};
use super::used_templates::UsedTemplates;
use super::{automation, finally, spec, step_template};
use crate::automation::Automation;
use crate::document::{
    self, MAX_BYTES, Node, Position, Value, odd_space, odd_space_between, odd_space_fault,
};
use crate::fault::Fault;
use crate::keys::{DATASET, DRILL, NOTIFICATION, PLAN, SERVICE, STEP_TEMPLATE, TRIGGER};
use crate::plan::Plan;
use crate::problem::Problem;
use crate::reach::keep_in_region;
use crate::review::{self, Finding, StepSources};
use crate::stack::with_large_stack;
use crate::step_source::StepSource;
use crate::stored::Since;
use crate::template::{Catalogue, StepTemplate};

/// The most `${…}` in a file.
const MAX_REFERENCES: usize = 250_000;
const MAX_TRIGGER_REFERENCES: usize = 1000;

/// A valid plan, with warnings and findings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checked {
    /// The plan.
    pub plan: Plan,
    /// Likely mistakes, in the order of the file.
    pub warnings: Vec<Problem>,
    /// What a reviewer would criticise: possible damage first, then in the order of the file.
    pub findings: Vec<Finding>,
}

/// The content of a valid file.
#[expect(clippy::large_enum_variant, reason = "there is one at a time, taken apart at once")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CheckedDocument {
    /// A plan.
    Plan(Checked),
    /// A step template.
    StepTemplate {
        /// The step template.
        template: StepTemplate,
        /// Likely mistakes, in the order of the file.
        warnings: Vec<Problem>,
        /// What a reviewer would criticise, as for a plan.
        findings: Vec<Finding>,
    },
}

/// The content of a valid file of any kind.
#[expect(clippy::large_enum_variant, reason = "there is one at a time, taken apart at once")]
pub(super) enum Content {
    Document(CheckedDocument),
    Automation(Automation),
}

/// Reads a step template.
pub(crate) fn step_template(source: &str) -> Result<StepTemplate, Vec<Problem>> {
    match read(source, &[Kind::StepTemplate], None)? {
        Content::Document(CheckedDocument::StepTemplate { template, .. }) => Ok(template),
        _ => Err(internal_error()),
    }
}

pub(super) fn utf8(bytes: &[u8]) -> Result<&str, Vec<Problem>> {
    let error = match std::str::from_utf8(bytes) {
        Ok(source) => return Ok(source),
        Err(error) => error,
    };
    let before = String::from_utf8_lossy(&bytes[..error.valid_up_to()]);
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().map_or(0, |last| last.chars().count()) + 1;
    // The character for this byte in Windows-1252. From 0xA1 on, that is the same as in Latin-1.
    let (byte, saved) = (bytes[error.valid_up_to()], "save the file as UTF-8");
    let fault = match byte {
        0xA1.. => Fault::new(
            format!(
                "the file is not UTF-8 from here on: in Latin-1 or Windows-1252 this byte would be `{}`",
                char::from(byte)
            ),
            format!("{saved}; `iconv -f WINDOWS-1252 -t UTF-8 OLD > NEW` does so"),
        ),
        _ => Fault::new("the file is not UTF-8 text from here on", format!("{saved}; is it the right file?")),
    };
    Err(vec![problem("", Position { line, column }, fault)])
}

/// Reads a file of one of the wanted kinds. Without a catalogue, no step template can be used.
pub(super) fn read(
    source: &str,
    wanted: &[Kind],
    catalogue: Option<&dyn Catalogue>,
) -> Result<Content, Vec<Problem>> {
    if source.len() > MAX_BYTES {
        let message = format!("the file is longer than {MAX_BYTES} bytes, which is the limit");
        return Err(file_problem(&message, "split the plan, and keep data out of it"));
    }
    // Parsing needs a deep stack and runs on its own thread. The catalogue is read here, because it may not leave its
    // thread.
    let defect = |message: String| file_problem(&message, "nothing was changed");
    let parsed = with_large_stack(|| document::parse(source)).map_err(defect)?;
    let document = parsed.map_err(|(at, fault)| vec![problem("", at, fault)])?;
    // A trigger fills its references in for every signal.
    let most = if header::kind(&document) == Kind::Trigger { MAX_TRIGGER_REFERENCES } else { MAX_REFERENCES };
    if document.count_references() > most {
        let message = format!(
            "the file has more than {most} references, with all aliases written out, which is the limit"
        );
        return Err(file_problem(&message, "split the file, or use fewer `${…}`"));
    }
    let as_plan = automation::as_plan(header::kind(&document), &document);
    let may_have_canary = matches!(header::kind(&document), Kind::Service | Kind::Drill);
    let request = may_have_canary.then(|| automation::canary::as_plan(&document)).flatten();
    let templates = catalogue
        .map(|catalogue| {
            UsedTemplates::of(request.as_ref().or(as_plan.as_ref()).unwrap_or(&document), catalogue)
        })
        .unwrap_or_default();
    let hosts = used_hosts::look_up(&document, catalogue.unwrap_or(crate::builtin()));
    let mut content = with_large_stack(|| {
        read_content(&document, as_plan.as_ref(), request.as_ref(), wanted, &templates, &hosts)
    })
    .unwrap_or_else(|message| Err(defect(message)))
    .map_err(|problems| merge_key_problems(&document).unwrap_or(problems))
    .map_err(|problems| add_odd_space_hints(problems, source))?;
    if let Content::Document(
        CheckedDocument::Plan(Checked { warnings, findings, .. })
        | CheckedDocument::StepTemplate { warnings, findings, .. },
    ) = &mut content
    {
        let (open, odd) = review::without_accepted(source, std::mem::take(findings));
        warnings.extend(odd);
        warnings.extend(review::certain_failure_warnings(&open));
        warnings.sort();
        *findings = open;
    }
    Ok(content)
}

/// A problem for each `<<`, if there is one. The other problems of such a file mostly follow from the missing keys.
fn merge_key_problems(document: &Node) -> Option<Vec<Problem>> {
    fn search(field: Field<'_>) {
        for (name, entry) in field.entries() {
            if name == "<<" {
                let help = "write the keys out; an alias can still stand for a whole value";
                entry.report_at_key("YAML 1.2 has no merge key `<<`", help);
            } else {
                search(entry);
            }
        }
        field.items().into_iter().for_each(search);
    }
    let report = Diagnostics::default();
    search(Field::top(document, &report));
    report.finish().err()
}

/// Adds a hint about characters that look like spaces but are not: such a line looks right in every editor.
fn add_odd_space_hints(mut problems: Vec<Problem>, source: &str) -> Vec<Problem> {
    let lines: Vec<&str> = source.lines().collect();
    for known in &mut problems {
        let line = lines.get(known.line - 1).copied().unwrap_or_default().trim_start_matches('\u{feff}');
        if let Some((at, name)) = odd_space(line) {
            known.help += &format!("; the line has {name} in it, as character {}", at + 1);
        }
    }
    let found = lines.iter().enumerate().find_map(|(line, text)| Some((line, odd_space_between(text)?)));
    if let Some((line, (column, name))) = found {
        let at = Position { line: line + 1, column: column + 1 };
        problems.insert(0, problem("", at, odd_space_fault(name)));
    }
    problems
}

fn read_content(
    document: &Node,
    as_plan: Option<&Node>,
    request: Option<&Node>,
    wanted: &[Kind],
    templates: &UsedTemplates,
    hosts: &UsedHosts,
) -> Result<Content, Vec<Problem>> {
    let report = Diagnostics::default();
    let file = Field::top(document, &report);
    let Some((top, kind)) = read_top_level(&file, wanted) else {
        report.finish()?;
        return Err(internal_error());
    };
    match kind {
        Kind::Plan => {
            let read = spec::read(&top, templates);
            let finally = finally::as_plan(document).map(|steps| {
                let report = report.for_finally(finally::ended_steps(document));
                read_generated_plan(&steps, templates, report, &finally::source_path)
            });
            let (finally, of_finally) = split_problems(finally);
            let mut warnings = match report.finish() {
                Ok(_) if !of_finally.is_empty() => return Err(of_finally),
                Err(problems) if of_finally.is_empty() => return Err(problems),
                Err(mut problems) => {
                    problems.extend(of_finally);
                    problems.sort();
                    return Err(problems);
                }
                Ok(warnings) => warnings,
            };
            let (mut plan, written) = read.ok_or_else(internal_error)?;
            keep_in_region(&mut plan, &written);
            let mut written_finally = Vec::new();
            if let Some(mut finally) = finally {
                keep_in_region(&mut finally.plan, &finally.written);
                plan.needed_version.0 = plan.needed_version.0.max(finally.plan.needed_version.0);
                plan.finally = Since(Some(Box::new(finally.plan)));
                written_finally = finally.written;
                warnings.extend(finally.warnings);
            }
            let written = StepSources { steps: &written, finally: &written_finally };
            let (warnings, findings) = review::review_file(&plan, written, warnings);
            Ok(Content::Document(CheckedDocument::Plan(Checked { plan, warnings, findings })))
        }
        Kind::StepTemplate => {
            let template = step_template::read(&top);
            let warnings = report.finish()?;
            let (template, written) = template.ok_or_else(internal_error)?;
            let findings = review::review_template(&step_template::as_plan(&template), written);
            Ok(Content::Document(CheckedDocument::StepTemplate { template, warnings, findings }))
        }
        Kind::Trigger | Kind::Notification | Kind::Drill | Kind::Dataset | Kind::Service => {
            let plan = as_plan.map(|plan| {
                read_automation_plan(plan, templates, &|path| automation::source_path(kind, plan, path))
            });
            let request =
                request.map(|plan| read_automation_plan(plan, templates, &automation::canary::source_path));
            let ((plan, mut problems), (request, of_request)) =
                (split_problems(plan), split_problems(request));
            let read = automation::read(kind, &top, plan, request, hosts);
            problems.extend(of_request);
            problems.extend(report.finish().err().into_iter().flatten());
            if !problems.is_empty() {
                problems.sort();
                problems.dedup();
                return Err(problems);
            }
            Ok(Content::Automation(read.ok_or_else(internal_error)?))
        }
    }
}

/// The result and the problems of a part that a file may lack.
fn split_problems<T>(read: Option<Result<T, Vec<Problem>>>) -> (Option<T>, Vec<Problem>) {
    read.transpose().map_or_else(|problems| (None, problems), |read| (read, Vec::new()))
}

/// A plan that was generated from a part of the file.
struct GeneratedPlan {
    plan: Plan,
    written: Vec<StepSource>,
    warnings: Vec<Problem>,
}

/// Reads a plan that was generated from a part of the file. `source_path` gives the path in the file for each problem, or
/// leaves the problem out.
fn read_generated_plan(
    document: &Node,
    templates: &UsedTemplates,
    report: Diagnostics,
    source_path: &dyn Fn(&str) -> Option<String>,
) -> Result<GeneratedPlan, Vec<Problem>> {
    let read = Field::top(document, &report).fields(&PLAN).and_then(|top| spec::read(&top, templates));
    let in_file = |problem: Problem| Some(Problem { path: source_path(&problem.path)?, ..problem });
    let all_in_file = |problems: Vec<Problem>| problems.into_iter().filter_map(in_file).collect::<Vec<_>>();
    let warnings = report.finish().map(all_in_file).map_err(all_in_file)?;
    let (plan, written) = read.ok_or_else(internal_error)?;
    Ok(GeneratedPlan { plan, written, warnings })
}

/// Reads the plan that was generated for an automation.
fn read_automation_plan(
    document: &Node,
    templates: &UsedTemplates,
    source_path: &dyn Fn(&str) -> String,
) -> Result<Plan, Vec<Problem>> {
    let GeneratedPlan { plan, written, .. } =
        read_generated_plan(document, templates, Diagnostics::default(), &|path| Some(source_path(path)))?;
    // Nobody reviews such a plan, and a shell would fail at `${params.reason}` only when it matters.
    let (_, findings) = review::review_file(&plan, StepSources { steps: &written, finally: &[] }, Vec::new());
    let unfilled = findings.into_iter().filter(|finding| finding.code == review::UNFILLED);
    let as_problem = |Finding { line, column, message, help, .. }| Problem {
        line,
        column,
        path: source_path("spec.steps[0].command"),
        code: None,
        message,
        help,
    };
    let problems: Vec<_> = unfilled.map(as_problem).collect();
    if problems.is_empty() { Ok(plan) } else { Err(problems) }
}

/// Reported if reading fails without a problem that explains it, which is a defect in Baton.
pub(super) fn internal_error() -> Vec<Problem> {
    file_problem("the file could not be read", "please report it with the file")
}

/// A problem of the file as a whole.
fn file_problem(message: &str, help: &str) -> Vec<Problem> {
    vec![problem("", Position::START, Fault::new(message, help))]
}

/// The keys of the file and its kind, if it is a Baton file.
fn read_top_level<'a>(file: &'a Field<'a>, wanted: &[Kind]) -> Option<(Fields<'a>, Kind)> {
    let document = file.node;
    if matches!(document.value, Value::Null) {
        let help = "a plan starts with `apiVersion: baton/v1`, `kind: Plan`, `metadata` and `spec`";
        return file.refuse("the file is empty", help);
    }
    if header::is_foreign(document) {
        let help = "a plan has `apiVersion: baton/v1`, `kind: Plan`, `metadata: {name: …}` and `spec: {steps: […]}`; `baton plan explain` says more";
        return file.refuse("this is not a Baton plan: it has none of a plan's keys", help);
    }
    let kind = header::kind(document);
    let object = match kind {
        Kind::Plan => &PLAN,
        Kind::StepTemplate => &STEP_TEMPLATE,
        Kind::Trigger => &TRIGGER,
        Kind::Notification => &NOTIFICATION,
        Kind::Drill => &DRILL,
        Kind::Dataset => &DATASET,
        Kind::Service => &SERVICE,
    };
    let top = file.fields(object)?;
    header::is_ours(&top, wanted).then_some((top, kind))
}
