//! The result of checking files, as `baton plan check -o json` and the HTTP interface print it.

use schemars::JsonSchema;
use serde::Serialize;

use crate::automation::Automation;
use crate::check::{Checked, CheckedDocument};
use crate::problem::Problem;
use crate::regions::{RegionNeed, region_needs};
use crate::review::Finding;

/// What the check has found.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct CheckReport {
    /// The files that were checked.
    pub files: Vec<CheckedFile>,
    /// What makes a file invalid.
    pub problems: Vec<InFile<Problem>>,
    /// What is allowed, but probably a mistake.
    pub warnings: Vec<InFile<Problem>>,
    /// What a careful reviewer would remark. `baton plan check --strict` fails if there is any.
    pub findings: Vec<InFile<Finding>>,
    /// For each region that a plan names, the steps that cannot run without it.
    pub regions: Vec<InFile<RegionNeed>>,
}

/// The summary for one file.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct CheckedFile {
    /// The name of the file.
    pub file: String,
    /// Whether it has no problems.
    pub valid: bool,
    /// Its `kind`, such as `Plan` or `StepTemplate`; `None` if it is invalid.
    pub kind: Option<&'static str>,
    /// The name in its text; `None` if it is invalid.
    pub name: Option<String>,
    /// The number of steps of a valid plan.
    pub steps: Option<usize>,
    /// The number of problems.
    pub problems: usize,
    /// The number of warnings.
    pub warnings: usize,
    /// The number of findings.
    pub findings: usize,
}

/// An entry of the report, with the file that it is about.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "{T}InFile")]
pub struct InFile<T> {
    /// The name of the file.
    pub file: String,
    /// The entry.
    #[serde(flatten)]
    pub item: T,
}

impl CheckReport {
    /// Adds a plan or a step template.
    pub fn add_document(&mut self, file: &str, checked: Result<CheckedDocument, Vec<Problem>>) {
        let (summary, warnings, findings) = match checked {
            Ok(CheckedDocument::Plan(Checked { plan, warnings, findings })) => {
                append(&mut self.regions, file, region_needs(&plan));
                let steps = Some(plan.steps.len());
                (CheckedFile { steps, ..valid(file, "Plan", plan.name) }, warnings, findings)
            }
            Ok(CheckedDocument::StepTemplate { template, warnings, findings, .. }) => {
                (valid(file, "StepTemplate", template.name), warnings, findings)
            }
            Err(problems) => return self.add_invalid(file, problems),
        };
        self.files.push(CheckedFile { warnings: warnings.len(), findings: findings.len(), ..summary });
        append(&mut self.warnings, file, warnings);
        append(&mut self.findings, file, findings);
    }

    /// Adds a trigger, a notification, a drill, a dataset or a service, with the findings of its review.
    pub fn add_automation(
        &mut self,
        file: &str,
        checked: Result<Automation, Vec<Problem>>,
        findings: Vec<Finding>,
    ) {
        let (kind, name) = match checked {
            Ok(Automation::Trigger(trigger)) => ("Trigger", trigger.about.name),
            Ok(Automation::Notification(notification)) => ("Notification", notification.about.name),
            Ok(Automation::Drill(drill)) => ("Drill", drill.about.name),
            Ok(Automation::Dataset(dataset)) => ("Dataset", dataset.about.name),
            Ok(Automation::Service(service)) => ("Service", service.about.name),
            Err(problems) => return self.add_invalid(file, problems),
        };
        self.files.push(CheckedFile { findings: findings.len(), ..valid(file, kind, name) });
        append(&mut self.findings, file, findings);
    }

    fn add_invalid(&mut self, file: &str, problems: Vec<Problem>) {
        let summary =
            CheckedFile { file: file.to_owned(), problems: problems.len(), ..CheckedFile::default() };
        self.files.push(summary);
        append(&mut self.problems, file, problems);
    }
}

fn valid(file: &str, kind: &'static str, name: String) -> CheckedFile {
    let (file, kind, name) = (file.to_owned(), Some(kind), Some(name));
    CheckedFile { file, valid: true, kind, name, ..CheckedFile::default() }
}

fn append<T>(list: &mut Vec<InFile<T>>, file: &str, items: Vec<T>) {
    list.extend(items.into_iter().map(|item| InFile { file: file.to_owned(), item }));
}
