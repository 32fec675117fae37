//! `baton plan new`: writes a plan file from a built-in pattern or a directory from a kit, or lists both.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{ErrorKind, Write};

use baton_plan::plan::Param;
use baton_plan::shell::quoted;
use baton_plan::{KITS, Kit, PATTERNS, Plan, PlanPattern};
use serde::Serialize;

use crate::arguments::file_name;
use crate::commands::run::start::{collect_params, parse_key_value};
use crate::failure::{Exit, Failure, io};
use crate::output::{self, Data, Output, stderr};
use crate::render::{Table, printable};

/// Flags of `baton plan new`.
#[derive(Debug, clap::Args)]
pub(crate) struct NewArgs {
    /// The file to create, or the directory for a kit; - is stdout
    #[arg(value_parser = file_name::parser())]
    file: Option<String>,
    /// The pattern or kit to start from; without it, they are listed
    #[arg(long = "from", value_name = "PATTERN", requires = "file")]
    pattern: Option<String>,
    /// The default of a parameter, or the plan's `name` or `owner`; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// Replace files that exist
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Serialize)]
struct PatternList {
    patterns: Vec<PatternSummary>,
    kits: Vec<KitSummary>,
}

#[derive(Debug, Serialize)]
struct KitSummary {
    kit: &'static str,
    description: &'static str,
    params: Vec<String>,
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

/// The files of a kit that were written, in the order in which they are registered.
#[derive(Debug, Serialize)]
struct NewKit {
    directory: String,
    kit: &'static str,
    params: Vec<NewParam>,
    files: Vec<NewFile>,
    /// These are not registered, but installed on the agents' hosts.
    host_files: Vec<String>,
    /// The lines for HAProxy.
    balancer_file: String,
}

#[derive(Debug, Serialize)]
struct NewFile {
    file: String,
    register: String,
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
        let next = format!(
            "No file was written. Choose a pattern: baton plan new --from PATTERN {file}\nOr a kit: baton plan new --from KIT DIRECTORY"
        );
        stderr::notice(&next, output.format);
        return Ok(Exit::Done);
    };
    let kit = Kit::find(&pattern);
    if let Some(kit) = kit.filter(|_| !names_a_file(file)) {
        let values = with_name_and_owner(&given, file, kit.name)?;
        return output::print(&write_kit(kit, file, &values, force)?, output);
    }
    let pattern = PlanPattern::find(&pattern).map_err(|message| match kit {
        Some(_) => {
            Failure::new(Exit::NotFound, format!("`{pattern}` is a kit of several files, not a pattern"))
                .hint(format!("name a directory: baton plan new --from {pattern} DIRECTORY"))
        }
        None => {
            Failure::new(Exit::NotFound, message).hint("list the patterns and kits with `baton plan new`")
        }
    })?;
    if file.to_ascii_lowercase().ends_with(".json") {
        let message = format!("cannot create {file}: a pattern is YAML with comments, not JSON");
        return Err(Failure::usage(message).hint("choose a name that ends with .yaml"));
    }
    let values = with_name_and_owner(&given, file, pattern.name)?;
    let (text, checked) = pattern.fill(&values).map_err(|problems| Failure::usage(problems.join("\n")))?;
    if file == "-" {
        return output::print_text(&text);
    }
    create(file, &text, force)?;
    if !values.contains_key("owner") {
        stderr::notice("The plan has no owner yet. Replace `your-team` in the file.", output.format);
    }
    let Plan { name, params, .. } = checked.plan;
    let params = params.into_iter().map(NewParam::from).collect();
    output::print(&NewPlan { file: file.clone(), plan: name, pattern: pattern.name, params }, output)
}

/// Whether a pattern is meant, where a kit has the same name.
fn names_a_file(name: &str) -> bool {
    let path = file_name::path(name);
    let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
    name == "-"
        || ["yaml", "yml", "json"].iter().any(|known| extension == *known)
        || path.metadata().is_ok_and(|found| !found.is_dir())
}

fn with_name_and_owner(
    given: &[(String, String)],
    file: &str,
    fallback_name: &str,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut values = collect_params(given)?;
    values
        .entry("name".to_owned())
        .or_insert_with(|| plan_name(file).unwrap_or_else(|| fallback_name.into()));
    let variables = ["BATON_OPERATOR", "USER", "LOGNAME"].into_iter();
    let mut users = variables.filter_map(|name| std::env::var(name).ok());
    if let Some(user) = users.find(|user| !["", "root"].contains(&user.trim())) {
        values.entry("owner".to_owned()).or_insert(user);
    }
    Ok(values)
}

/// Writes nothing if a value is wrong or one of the files exists.
fn write_kit(
    kit: Kit,
    directory: &str,
    values: &BTreeMap<String, String>,
    force: bool,
) -> Result<NewKit, Failure> {
    let filled = kit.fill(values).map_err(|problems| Failure::usage(problems.join("\n")))?;
    let place = |name: &str| format!("{}/{name}", directory.trim_end_matches('/'));
    let host_files = Vec::from_iter(kit.host_files.iter().map(|(name, _)| place(name)));
    let balancer_file = place("haproxy.cfg");
    let mut places = filled
        .files
        .iter()
        .map(|file| place(&file.name))
        .chain(host_files.clone())
        .chain([balancer_file.clone()]);
    if let Some(file) = places.find(|file| !force && file_name::path(file).symlink_metadata().is_ok()) {
        return Err(exists_already(&file));
    }
    std::fs::create_dir_all(file_name::path(directory)).map_err(io(format!("cannot create {directory}")))?;
    let mut files = Vec::new();
    for written in &filled.files {
        let file = place(&written.name);
        create(&file, &written.text, force)?;
        files.push(NewFile {
            register: format!("baton {} register {}", written.command, quoted(&file)),
            file,
        });
    }
    kit.host_files.iter().try_for_each(|(name, text)| create(&place(name), text, force))?;
    create(&balancer_file, &filled.haproxy, force)?;
    let params = filled.params.into_iter().map(NewParam::from).collect();
    Ok(NewKit { directory: directory.to_owned(), kit: kit.name, params, files, host_files, balancer_file })
}

fn list() -> Result<PatternList, Failure> {
    let summarize = |pattern: &PlanPattern| {
        let plan = pattern.plan().map_err(|problems| Failure::internal(problems.join("\n")))?;
        let params = plan.params.into_iter().map(|param| param.name).collect();
        Ok(PatternSummary { pattern: pattern.name, description: plan.description, params })
    };
    let summarize_kit = |kit: &Kit| {
        let values = kit.values().map_err(|problems| Failure::internal(problems.join("\n")))?;
        let params = values.params.into_iter().map(|param| param.name).collect();
        Ok(KitSummary { kit: kit.name, description: kit.description, params })
    };
    Ok(PatternList {
        patterns: PATTERNS.iter().map(summarize).collect::<Result<_, Failure>>()?,
        kits: KITS.iter().map(summarize_kit).collect::<Result<_, Failure>>()?,
    })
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
        ErrorKind::AlreadyExists => exists_already(file),
        _ => io(format!("cannot write {file}"))(error),
    })
}

fn exists_already(file: &str) -> Failure {
    Failure::refused(format!("{file} exists already"))
        .hint("choose another name, or replace the file with --force")
}

impl From<Param> for NewParam {
    fn from(param: Param) -> NewParam {
        NewParam { name: param.name, default: param.default, description: param.description }
    }
}

/// The parameters, with this heading above their defaults.
fn render_params(params: &[NewParam], heading: &'static str) -> String {
    Table::of(params)
        .column("PARAMETER", |param| &param.name)
        .column(heading, |param| match param.default.as_deref() {
            None => "(required)",
            Some("") => "-",
            Some(default) => default,
        })
        .column("DESCRIPTION", |param| param.description.as_deref().unwrap_or_default())
        .text()
}

impl Data for NewKit {
    fn table(&self) -> String {
        let advise = |file: &String| {
            format!(
                "If the agents run under systemd, install {} as its first lines say.\n",
                printable(&quoted(file))
            )
        };
        let install: String = self.host_files.iter().map(advise).collect();
        format!(
            "Created {} files in {}, from kit {}.\n\n{}\n{install}With the lines in {}, HAProxy follows the service.\n\
             Register them with:\n  baton apply {}\n",
            self.files.len() + self.host_files.len() + 1,
            printable(&quoted(&self.directory)),
            self.kit,
            render_params(&self.params, "VALUE"),
            printable(&quoted(&self.balancer_file)),
            printable(&quoted(&self.directory))
        )
    }

    fn names(&self) -> Vec<String> {
        self.files.iter().map(|file| file.file.clone()).collect()
    }
}

impl Data for PatternList {
    fn table(&self) -> String {
        let kits = Table::of(&self.kits)
            .column("KIT", |summary| summary.kit)
            .column("DESCRIPTION", |summary| summary.description);
        let patterns = Table::of(&self.patterns)
            .column("PATTERN", |summary| summary.pattern)
            .column("DESCRIPTION", |summary| summary.description.as_deref().unwrap_or_default());
        format!("{}\n{}", patterns.text(), kits.text())
    }

    fn names(&self) -> Vec<String> {
        self.patterns.iter().map(|summary| summary.pattern.to_owned()).collect()
    }
}

impl Data for NewPlan {
    fn table(&self) -> String {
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
            render_params(&self.params, "DEFAULT")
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
