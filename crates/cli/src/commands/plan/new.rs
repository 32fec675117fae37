//! `baton plan new`: writes a plan file from a built-in pattern, or lists the patterns.

use std::fs::File;
use std::io::{ErrorKind, Write};

use baton_plan::shell::quoted;
use baton_plan::{PATTERNS, Plan, PlanPattern};
use serde::Serialize;

use crate::arguments::file_name;
use crate::commands::run::start::{collect_params, parse_key_value};
use crate::failure::{Exit, Failure, io};
use crate::output::{self, Data, Output, stderr};
use crate::render::{Table, printable};

/// Flags of `baton plan new`.
#[derive(Debug, clap::Args)]
pub(crate) struct NewArgs {
    /// The file to create; - is stdout
    #[arg(value_parser = file_name::parser())]
    file: Option<String>,
    /// The pattern to start from; without it, the patterns are listed
    #[arg(long = "from", value_name = "PATTERN", requires = "file")]
    pattern: Option<String>,
    /// The default of a parameter, or the plan's `name` or `owner`; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// Replace the file if it exists
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Serialize)]
struct PatternList {
    patterns: Vec<PatternSummary>,
}

#[derive(Debug, Serialize)]
struct PatternSummary {
    pattern: &'static str,
    description: Option<String>,
    params: Vec<String>,
}

/// The plan that was written.
#[derive(Debug, Serialize)]
struct NewPlan {
    file: String,
    plan: String,
    pattern: &'static str,
    params: Vec<NewParam>,
}

#[derive(Debug, Serialize)]
struct NewParam {
    name: String,
    default: Option<String>,
    description: Option<String>,
}

pub(crate) fn run(arguments: NewArgs) -> Result<Exit, Failure> {
    let NewArgs { file, pattern, params: given, force, output } = arguments;
    let (Some(pattern), Some(file)) = (pattern, &file) else {
        output::print(&list()?, output)?;
        let file = quoted(file.as_deref().unwrap_or("FILE"));
        let next = format!("No file was written. Choose a pattern: baton plan new --from PATTERN {file}");
        stderr::notice(&next, output.format);
        return Ok(Exit::Done);
    };
    let pattern = PlanPattern::find(&pattern).map_err(|message| Failure::new(Exit::NotFound, message))?;
    if file.to_ascii_lowercase().ends_with(".json") {
        let message = format!("cannot create {file}: a pattern is YAML with comments, not JSON");
        return Err(Failure::usage(message).hint("choose a name that ends with .yaml"));
    }
    let mut values = collect_params(&given)?;
    values.entry("name".to_owned()).or_insert_with(|| plan_name(file).unwrap_or_else(|| pattern.name.into()));
    let variables = ["BATON_OPERATOR", "USER", "LOGNAME"].into_iter();
    let mut users = variables.filter_map(|name| std::env::var(name).ok());
    if let Some(user) = users.find(|user| !["", "root"].contains(&user.trim())) {
        values.entry("owner".to_owned()).or_insert(user);
    }
    let (text, checked) = pattern.fill(&values).map_err(|problems| Failure::usage(problems.join("\n")))?;
    if file == "-" {
        return output::print_text(&text);
    }
    create(file, &text, force)?;
    if !values.contains_key("owner") {
        stderr::notice("The plan has no owner yet. Replace `your-team` in the file.", output.format);
    }
    let Plan { name, params, .. } = checked.plan;
    let params = params.into_iter().map(|param| NewParam {
        name: param.name,
        default: param.default,
        description: param.description,
    });
    let params = params.collect();
    output::print(&NewPlan { file: file.clone(), plan: name, pattern: pattern.name, params }, output)
}

fn list() -> Result<PatternList, Failure> {
    let summarize = |pattern: &PlanPattern| {
        let plan = pattern.plan().map_err(|problems| Failure::internal(problems.join("\n")))?;
        let params = plan.params.into_iter().map(|param| param.name).collect();
        Ok(PatternSummary { pattern: pattern.name, description: plan.description, params })
    };
    Ok(PatternList { patterns: PATTERNS.iter().map(summarize).collect::<Result<_, Failure>>()? })
}

/// The name of the file without its folder and extension, as a valid name of a plan. `None` if letters would be lost.
fn plan_name(file: &str) -> Option<String> {
    let stem = file_name::path(file).file_stem()?.to_string_lossy().to_ascii_lowercase();
    let words = stem.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    Some(words.collect::<Vec<_>>().join("-")).filter(|name| stem.is_ascii() && (1..=63).contains(&name.len()))
}

fn create(file: &str, text: &str, force: bool) -> Result<(), Failure> {
    let path = file_name::path(file);
    let created = if force { File::create(path) } else { File::create_new(path) };
    created.and_then(|mut created| created.write_all(text.as_bytes())).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => Failure::refused(format!("{file} exists already"))
            .hint("choose another name, or replace the file with --force"),
        _ => io(format!("cannot write {file}"))(error),
    })
}

impl Data for PatternList {
    fn table(&self) -> String {
        Table::of(&self.patterns)
            .column("PATTERN", |summary| summary.pattern)
            .column("DESCRIPTION", |summary| summary.description.as_deref().unwrap_or_default())
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.patterns.iter().map(|summary| summary.pattern.to_owned()).collect()
    }
}

impl Data for NewPlan {
    fn table(&self) -> String {
        let table = Table::of(&self.params)
            .column("PARAMETER", |param| &param.name)
            .column("DEFAULT", |param| match param.default.as_deref() {
                None => "(required)",
                Some("") => "-",
                Some(default) => default,
            })
            .column("DESCRIPTION", |param| param.description.as_deref().unwrap_or_default());
        let required = match self.params.iter().any(|param| param.default.is_none()) {
            true => {
                "Give each required parameter a `default` in the file, or pass it to each run with --param.\n"
            }
            false => "",
        };
        // Other commands take an argument without a slash or an extension for the name of a registered plan.
        let folder = if self.file.contains('/') || self.file.ends_with(".yaml") { "" } else { "./" };
        let file = printable(&quoted(&format!("{folder}{}", self.file)));
        format!(
            "Created {file}: plan {}, from pattern {}.\n\n{}\n{required}Next:\n  baton plan check --strict {file}\n  \
             baton plan runbook {file}\n",
            self.plan,
            self.pattern,
            table.text()
        )
    }

    fn names(&self) -> Vec<String> {
        vec![self.plan.clone()]
    }
}

#[cfg(test)]
mod tests {
    use super::plan_name;

    #[test]
    fn a_plan_is_named_after_its_file() {
        assert_eq!(plan_name("plans/Orders DB_failover.yaml").as_deref(), Some("orders-db-failover"));
        assert_eq!(["-", "東.yaml", "ünï.yaml"].map(plan_name), [None, None, None]);
    }
}
