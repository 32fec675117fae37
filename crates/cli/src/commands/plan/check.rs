//! `baton plan check`: checks plan files. It asks a cluster only for step templates and datasets that are neither
//! built in nor in the files.

mod together;

use std::collections::{BTreeMap, BTreeSet};

use baton_client::{Client, Error};
use baton_plan::dataset::Dataset;
use baton_plan::problem::{render, render_warnings};
use baton_plan::{
    Automation, CheckReport, Checked, CheckedDocument, CheckedFile, Finding, InFile, Problem, RegionNeed,
    Risk, check_document_bytes, is_automation, region_needs, review_automation, review_promotions,
};
use owo_colors::OwoColorize;
use serde::Serialize;

use crate::arguments::file_name;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data, Format, stderr};
use crate::plans::directory;
use crate::plans::documents::{Documents, ExcludeArgs};
use crate::plans::plan_file::warnings;
use crate::plans::templates::Templates;
use baton_engine::plans::document::Document;

/// Flags of `baton plan check`.
#[derive(Debug, clap::Args)]
pub(crate) struct CheckArgs {
    /// Files of any kind, and directories; - is stdin
    #[arg(required = true, value_name = "PATH", value_parser = file_name::parser())]
    files: Vec<String>,
    /// Also look for risky choices, as a reviewer would, and exit with 3 if there are findings
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    exclude: ExcludeArgs,
    #[command(flatten)]
    query: QueryArgs,
}

/// What was found in all files.
#[derive(Debug, Default, Serialize)]
struct Report {
    #[serde(flatten)]
    checked: CheckReport,
    /// Whether findings are shown, and fail the check.
    #[serde(skip)]
    strict: bool,
    /// The problems and findings as text for people.
    #[serde(skip)]
    page: String,
    /// The files whose findings the page has even without `--strict`.
    #[serde(skip)]
    shown_findings: Vec<String>,
    /// What to do about templates that were not found.
    #[serde(skip)]
    hint: Option<&'static str>,
    /// The name of each child plan, with the file of its parent.
    #[serde(skip)]
    parents: BTreeSet<(String, String)>,
    /// For each plan, its keys that do not apply to a child plan.
    #[serde(skip)]
    ignored_keys: BTreeMap<String, Vec<&'static str>>,
}

pub(crate) async fn run(arguments: &CheckArgs) -> Result<Exit, Failure> {
    let output = arguments.query.output;
    let is_whole = arguments.files.iter().any(|path| directory::is_directory(path));
    let documents = Documents::read(&arguments.files, &arguments.exclude)?;
    documents.print_notes(output.format);
    let texts = Vec::from_iter(documents.sources.iter().map(|source| (source.file.as_str(), &source.bytes)));
    let mut templates = Templates::default();
    for (_, text) in &texts {
        if let Ok(CheckedDocument::StepTemplate { template, .. }) = check_document_bytes(text, &templates) {
            templates.put(&template);
        }
    }
    let cluster = arguments.query.connection.client_if_named()?;
    let mut datasets = Vec::new();
    for (_, text) in texts.iter().filter(|(_, text)| is_automation(&String::from_utf8_lossy(text))) {
        if let Ok(Automation::Dataset(dataset)) = templates.check_automation(text, cluster.as_ref()).await? {
            datasets.push(dataset);
        }
    }
    let mut report = Report { strict: arguments.strict, ..Report::default() };
    let mut valid = Vec::new();
    for (file, text) in &texts {
        let source = String::from_utf8_lossy(text);
        if is_automation(&source) {
            let checked = templates.check_automation(text, cluster.as_ref()).await?;
            report.hint = report.hint.or(templates.hint());
            valid.extend(
                checked
                    .iter()
                    .map(|one| (*file, Document::Automation(Box::new(one.clone())), source.to_string())),
            );
            report.add_automation(file, &source, checked);
            continue;
        }
        let mut described = templates.check(text, cluster.as_ref()).await?;
        report.hint = report.hint.or(templates.hint());
        if let Ok(CheckedDocument::Plan(checked)) = &mut described {
            for data in &checked.plan.data.0 {
                let is_known = datasets.iter().any(|dataset| dataset.about.name == data.name);
                if let Some(client) = cluster.as_ref().filter(|_| !is_known) {
                    datasets.extend(fetch_dataset(client, &data.name, &mut templates).await?);
                }
            }
            checked.findings.splice(..0, review_promotions(&checked.plan, &datasets, &source));
        }
        valid.extend(described.iter().map(|one| (*file, one.clone().into(), source.to_string())));
        report.add(file, &source, described);
    }
    let places = Vec::from_iter((0..texts.len()).filter(|place| report.checked.files[*place].valid));
    // An invalid file would look like a missing one.
    for (index, conflict) in together::conflicts(&valid, is_whole && valid.len() == texts.len()) {
        let (file, _, source) = &valid[index];
        report.add_conflict(places[index], file, source, conflict.problem(source));
    }
    if output.format != Format::Json {
        report.print_details();
    }
    output::print(&report, output)?;
    match (report.verdict(), output.format) {
        (Some(failure), Format::Json) => Err(failure),
        (Some(failure), _) => Ok(failure.exit),
        (None, _) => Ok(Exit::Done),
    }
}

/// A registered dataset, with its current home.
pub(super) async fn fetch_dataset(
    client: &Client,
    name: &str,
    templates: &mut Templates,
) -> Result<Option<Dataset>, Failure> {
    let registered = match client.list_datasets(Some(name), false).await {
        Ok(mut list) => list.datasets.pop(),
        // A cluster of an older release does not know the kind.
        Err(Error::NotFound(_) | Error::Usage(_)) => None,
        Err(error) => return Err(error.into()),
    };
    let Some(registered) = registered else { return Ok(None) };
    Ok(match templates.check_automation(registered.source.as_bytes(), Some(client)).await? {
        Ok(Automation::Dataset(dataset)) => Some(Dataset { home: registered.home, ..dataset }),
        _ => None,
    })
}

impl Report {
    fn add(&mut self, file: &str, source: &str, checked: Result<CheckedDocument, Vec<Problem>>) {
        if let Ok(CheckedDocument::Plan(Checked { plan, .. })) = &checked {
            self.parents.extend(plan.child_plans().map(|child| (child.clone(), file.to_owned())));
            self.ignored_keys.insert(plan.name.clone(), plan.keys_ignored_in_child());
            if plan.sections().any(|plan| plan.promotes() && plan.changed_services().is_empty()) {
                self.page += &format!(
                    "{} {} promotes without a service, so Baton cannot keep a second side from becoming active; register a \
                     Service with `atMost: 1`, and give the steps `deactivates` and `activates`\n --> {file}\n\n",
                    "note:".bold(),
                    plan.name
                );
            }
        }
        self.page += &match &checked {
            Ok(document) => document_page(file, source, document, self.strict),
            Err(problems) => render(source, file, problems),
        };
        self.checked.add_document(file, checked);
    }

    fn add_automation(&mut self, file: &str, source: &str, checked: Result<Automation, Vec<Problem>>) {
        let findings = checked.as_ref().map(|one| review_automation(one, source)).unwrap_or_default();
        match &checked {
            Err(problems) => self.page += &render(source, file, problems),
            Ok(Automation::Dataset(_)) if !self.strict => {}
            Ok(_) => {
                self.page += &findings_page(file, &findings);
                self.shown_findings.push(file.to_owned());
            }
        }
        self.checked.add_automation(file, checked, findings);
    }

    fn add_conflict(&mut self, place: usize, file: &str, source: &str, problem: Problem) {
        self.page += &render(source, file, std::slice::from_ref(&problem));
        self.checked.problems.push(InFile { file: file.to_owned(), item: problem });
        let summary = &mut self.checked.files[place];
        (summary.valid, summary.kind, summary.name, summary.steps) = (false, None, None, None);
        summary.problems += 1;
    }

    /// A note for each child plan among the files that has keys which do not apply to it.
    fn child_notes(&self) -> String {
        let notes = self.parents.iter().filter_map(|(child, file)| {
            let keys = self.ignored_keys.get(child).filter(|keys| !keys.is_empty())?.join(", ");
            let note = "note:".bold();
            Some(format!("{note} these keys of {child} do not apply while it runs as a child plan: {keys}\n --> {file}\n\n"))
        });
        notes.collect()
    }

    fn print_details(&self) {
        let page = self.page.clone() + &self.child_notes();
        if !page.is_empty() {
            stderr::print_line(page.trim_end());
        }
        if let Some(hint) = self.hint {
            stderr::print_line(format!("{} {hint}", "hint:".bold()));
        }
        let is_shown = |file: &str| self.shown_findings.iter().any(|shown| shown == file);
        let findings = Vec::from_iter(self.checked.findings.iter().filter(|one| !is_shown(&one.file)));
        if !self.strict && !findings.is_empty() {
            let harmful = match findings.iter().filter(|finding| finding.item.risk == Risk::Damage).count() {
                0 => String::new(),
                some => format!(", {some} of which can lose data, repeat a step or leave it half done"),
            };
            let count = format_count(findings.len(), "finding");
            stderr::print_line(format!("{count}{harmful}; see them with --strict"));
        }
    }

    /// The error that the command exits with, if any.
    fn verdict(&self) -> Option<Failure> {
        let CheckReport { files, findings, .. } = &self.checked;
        let (message, hint) = match files.iter().filter(|file| !file.valid).count() {
            0 if !self.strict || findings.is_empty() => return None,
            0 => (
                format!("{} with --strict", format_count(findings.len(), "finding")),
                "stdout has every finding, and what to write instead",
            ),
            invalid => (
                format!("{invalid} of {} invalid", format_count(files.len(), "file")),
                self.hint.unwrap_or("stdout has every problem"),
            ),
        };
        Some(Failure::new(Exit::InvalidPlan, message).hint(hint))
    }
}

/// The warnings about a valid file. With `strict`, its findings and regions follow.
fn document_page(file: &str, source: &str, document: &CheckedDocument, strict: bool) -> String {
    let mut warnings = warnings(document).to_vec();
    if !strict {
        return render_warnings(source, file, &warnings);
    }
    let (findings, regions) = match document {
        CheckedDocument::Plan(checked) => (&checked.findings, region_needs(&checked.plan)),
        CheckedDocument::StepTemplate { findings, .. } => (findings, Vec::new()),
    };
    for finding in findings {
        warnings.retain(|warning| warning.code != Some(finding.code) || warning.message != finding.message);
    }
    render_warnings(source, file, &warnings) + &findings_page(file, findings) + &regions_page(file, &regions)
}

/// The findings for people. Equal findings of the lowest risk share one paragraph.
fn findings_page(file: &str, findings: &[Finding]) -> String {
    let mut page = String::new();
    let mut rest: Vec<&Finding> = findings.iter().collect();
    let mut risk = None;
    while !rest.is_empty() {
        let finding = rest.remove(0);
        if risk.replace(finding.risk) != Some(finding.risk) {
            page += &format!("{}\n\n", heading(finding.risk).bold());
        }
        let is_same = |other: &&Finding| {
            finding.risk == Risk::Unclear && (other.code, &other.help) == (finding.code, &finding.help)
        };
        let (same, others) = rest.into_iter().partition(is_same);
        rest = others;
        page += &paragraph(file, finding, &same);
    }
    page
}

/// A note with the steps that cannot run without each region, if there are any.
fn regions_page(file: &str, regions: &[RegionNeed]) -> String {
    const MAX_NAMES: usize = 20;
    if regions.iter().all(|need| need.steps.is_empty()) {
        return String::new();
    }
    let mut page = format!("{} some steps depend on the agents of one region\n --> {file}\n", "note:".bold());
    for RegionNeed { region, steps } in regions {
        let names = steps[..steps.len().min(MAX_NAMES)].join(", ");
        page += &match steps.len() {
            0 => format!("  without {region}, agents of other regions can do its steps\n"),
            1..=MAX_NAMES => format!("  without {region}, these cannot run: {names}\n"),
            count => {
                format!("  without {region}, {count} steps cannot run (-o json lists all): {names}, …\n")
            }
        };
    }
    page + "\n"
}

fn heading(risk: Risk) -> &'static str {
    match risk {
        Risk::Damage => "This can lose data, repeat a step or leave it half done:",
        Risk::Delay => "This can make an outage longer:",
        Risk::Unclear => "This omits information that people will need:",
    }
}

/// A finding, its position, the other steps that have it, and what to write instead.
fn paragraph(file: &str, finding: &Finding, same: &[&Finding]) -> String {
    let Finding { code, line, column, step, message, help, .. } = finding;
    let step = step.as_ref().map(|step| format!(" (step {step})")).unwrap_or_default();
    let also: Vec<_> = same.iter().take(10).map(|other| format_location(other)).collect();
    let more = if same.len() > 10 { format!(" and {} more", same.len() - 10) } else { String::new() };
    let also = if also.is_empty() { String::new() } else { format!("  = also: {}{more}\n", also.join(", ")) };
    format!("finding[{code}]: {message}\n --> {file}:{line}:{column}{step}\n{also}  = help: {help}\n\n")
}

fn format_location(finding: &Finding) -> String {
    let step = finding.step.as_deref().unwrap_or("the plan");
    format!("{step} (line {})", finding.line)
}

fn format_count(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

impl Data for Report {
    fn table(&self) -> String {
        let lines: String = self.checked.files.iter().map(|file| summary_line(file, self.strict)).collect();
        match self.verdict().filter(|_| self.checked.files.len() > 1) {
            Some(_) => format!("{lines}{} the check has failed\n", "✗".red()),
            None => lines,
        }
    }

    fn names(&self) -> Vec<String> {
        let wrong = self.checked.files.iter().filter(|file| !file.valid);
        wrong.map(|file| file.file.clone()).collect()
    }
}

fn summary_line(file: &CheckedFile, strict: bool) -> String {
    let Some(name) = &file.name else {
        return format!("{} {}: {}\n", "✗".red(), file.file, format_count(file.problems, "problem"));
    };
    let kind = match file.kind {
        Some("StepTemplate") => "step template".to_owned(),
        kind => kind.unwrap_or("plan").to_lowercase(),
    };
    let glyph = if strict && file.findings > 0 { "✗".red().to_string() } else { "✓".green().to_string() };
    let mut line = format!("{glyph} {}: {kind} {name}", file.file);
    line += &file.steps.map(|steps| format!(", {}", format_count(steps, "step"))).unwrap_or_default();
    for (count, what) in [(file.warnings, "warning"), (file.findings, "finding")] {
        if count > 0 {
            line += &format!(", {}", format_count(count, what));
        }
    }
    line + "\n"
}

#[cfg(test)]
mod tests;
