//! Finds the plan or step template that an argument names: a file, or the name of a registered one.

use std::fs::File;
use std::io::{ErrorKind, Read};

use baton_client::Client;
use baton_client::view::Plan as Registered;
use baton_plan::problem::{render, render_warnings};
use baton_plan::{Checked, CheckedDocument, Plan, Problem};
use clap::ValueEnum;
use serde_json::json;

use crate::arguments::connection::Connection;
use crate::arguments::file_name;
use crate::failure::{Exit, Failure, io};
use crate::output::{Format, stderr};
use crate::plans::templates::Templates;

/// The meaning of a `PLAN` argument.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PlanArgument {
    File(String),
    Registered { name: String, version: Option<u32> },
}

/// A way to draw a plan.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Drawing {
    Text,
    Mermaid,
    Dot,
}

impl From<Drawing> for baton_plan::Format {
    fn from(drawing: Drawing) -> Self {
        match drawing {
            Drawing::Text => Self::Text,
            Drawing::Mermaid => Self::Mermaid,
            Drawing::Dot => Self::Dot,
        }
    }
}

/// An argument is a file if it contains a `/` or has the extension of a plan file, in upper or lower case. `-` is
/// stdin. Everything else is a name, or NAME@VERSION.
pub(crate) fn parse_plan_argument(plan: &str) -> PlanArgument {
    if plan == "-" || plan.contains('/') || has_extension(plan) {
        return PlanArgument::File(plan.to_owned());
    }
    let (name, version) = split_version(plan);
    PlanArgument::Registered { name, version }
}

pub(crate) fn has_extension(file: &str) -> bool {
    let letters = file.trim_end().to_ascii_lowercase();
    [".yaml", ".yml", ".json"].iter().any(|end| letters.ends_with(end))
}

/// Splits NAME or NAME@VERSION.
pub(crate) fn split_version(plan: &str) -> (String, Option<u32>) {
    let parts = plan.rsplit_once('@').and_then(|(name, version)| Some((name, version.parse().ok()?)));
    parts.map_or_else(|| (plan.to_owned(), None), |(name, version)| (name.to_owned(), Some(version)))
}

/// Reads a file, or stdin for `-`, and converts it to UTF-8 if possible. If the file is too large for a plan, reads
/// only one byte more than allowed, so that the check notices it.
pub(crate) fn read(file: &str) -> Result<Vec<u8>, Failure> {
    read_up_to(baton_plan::MAX_BYTES as u64 + 1, file)
}

/// Reads a text file of any size, or stdin for `-`. Removes a byte-order mark.
pub(crate) fn read_text(file: &str) -> Result<String, Failure> {
    let bytes = read_up_to(u64::MAX, file)?;
    Ok(String::from_utf8_lossy(&bytes).trim_start_matches('\u{FEFF}').to_owned())
}

fn read_up_to(most: u64, file: &str) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    match file {
        "-" => std::io::stdin().take(most).read_to_end(&mut bytes).map_err(io("cannot read stdin"))?,
        _ => open(file)?.take(most).read_to_end(&mut bytes).map_err(|error| unreadable(file, error))?,
    };
    Ok(baton_plan::decoded(&bytes).into_owned())
}

/// Opens a file. If it does not exist, tries the name without trailing blanks, which are easily copied with it.
fn open(file: &str) -> Result<File, Failure> {
    File::open(file_name::path(file))
        .or_else(|error| File::open(file_name::path(file.trim_end())).map_err(|_| error))
        .map_err(|error| unreadable(file, error))
}

fn unreadable(file: &str, error: std::io::Error) -> Failure {
    match error.kind() {
        ErrorKind::NotFound => Failure::new(Exit::NotFound, format!("there is no file {file}")),
        ErrorKind::IsADirectory => Failure::usage(format!("{file} is a directory, not a plan file")),
        _ => io(format!("cannot read {file}"))(error),
    }
}

/// Reads and checks a file. Prints warnings in the chosen format. Problems are an error.
pub(crate) async fn load_checked(
    file: &str,
    cluster: Option<&Client>,
    format: Format,
) -> Result<(String, CheckedDocument), Failure> {
    let bytes = read(file)?;
    let source = String::from_utf8_lossy(&bytes).into_owned();
    let mut templates = Templates::default();
    let described = templates.check(&bytes, cluster).await?;
    let described = described.map_err(|problems| {
        let failure = invalid(&source, file, &problems);
        match templates.hint() {
            Some(hint) => failure.hint(hint),
            None => failure,
        }
    })?;
    let warnings = warnings(&described);
    match format {
        _ if warnings.is_empty() => {}
        Format::Json => stderr::print_line(json!({ "warnings": warnings })),
        _ => stderr::print_line(render_warnings(&source, file, warnings).trim_end()),
    }
    Ok((source, described))
}

/// As [`load_checked`], but a step template is an error.
pub(crate) async fn load_checked_plan(
    file: &str,
    cluster: Option<&Client>,
    format: Format,
) -> Result<(String, Checked), Failure> {
    match load_checked(file, cluster, format).await? {
        (source, CheckedDocument::Plan(checked)) => Ok((source, checked)),
        (_, CheckedDocument::StepTemplate { .. }) => {
            Err(Failure::usage(format!("{file} contains a step template, not a plan"))
                .hint("register the step template, then use it in a plan's step with `uses: NAME`"))
        }
    }
}

/// The warnings of a valid plan or step template.
pub(crate) fn warnings(described: &CheckedDocument) -> &[Problem] {
    match described {
        CheckedDocument::Plan(checked) => &checked.warnings,
        CheckedDocument::StepTemplate { warnings, .. } => warnings,
    }
}

/// Loads the plan that an argument names, as a run executes it, and its version if it is registered. `version`
/// overrides a version in the argument.
pub(crate) async fn load_plan(
    plan: &str,
    version: Option<u32>,
    connection: &Connection,
    format: Format,
) -> Result<(Plan, Option<u32>), Failure> {
    match parse_plan_argument(plan) {
        PlanArgument::File(file) => {
            let cluster = connection.client_if_named()?;
            Ok((load_checked_plan(&file, cluster.as_ref(), format).await?.1.plan, None))
        }
        PlanArgument::Registered { name, version: own } => {
            let registered = connection.client()?.get_plan(&name, version.or(own), false).await?;
            Ok((executable_plan(&registered)?, Some(registered.summary.plan_version)))
        }
    }
}

/// The plan of a registered version, with all defaults and templates filled in, as a run executes it.
pub(crate) fn executable_plan(registered: &Registered) -> Result<Plan, Failure> {
    Ok(baton_report::parse_plan(registered)?)
}

/// An error with all problems of a file.
pub(crate) fn invalid(source: &str, file: &str, problems: &[Problem]) -> Failure {
    let count = match problems.len() {
        1 => "a problem".to_owned(),
        count => format!("{count} problems"),
    };
    Failure::new(Exit::InvalidPlan, format!("{file} has {count}"))
        .page(render(source, file, problems))
        .details("problems", json!(problems))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_told_from_a_name() {
        let names = ["shop.yaml", "shop.yml", "shop.json", "Shop.YML", "shop.Yaml "];
        for file in names.into_iter().chain(["./shop", "plans/shop", "-", "plans/shop@2"]) {
            assert_eq!(parse_plan_argument(file), PlanArgument::File(file.into()));
        }
        let registered = |name: &str, version| PlanArgument::Registered { name: name.into(), version };
        for name in ["shop", "shop-failover", "yaml"] {
            assert_eq!(parse_plan_argument(name), registered(name, None));
        }
        assert_eq!(parse_plan_argument("shop@2"), registered("shop", Some(2)));
    }
}
