//! Turns a parsed file into a checked plan, or into a list of all its problems.
//!
//! There is one file per subject. `header` reads what the file is, and `spec` the plan, with `clock`, `param` and
//! `bounds`, `rules`, `outputs` and `open_number`. `step` reads one step, which is written out or made from a step
//! template (`uses`): its `action` (`people`, `kinds`), its `work`, its `modes`, and its `locks_and_resources`.
//! `consistency` checks whether these parts are consistent. `links` checks the links between steps: cycles, and
//! references (`given`: their types).
//! `step_template` and `automation` read the other kinds of files, and `file` chooses between them. Every reader gets a
//! `field`, and reports its problems through it.

mod action;
mod automation;
mod bounds;
mod clock;
mod consistency;
mod context;
mod data;
mod field;
mod fields;
pub(crate) mod file;
mod finally;
mod given;
mod header;
mod isolation;
mod kinds;
mod lasts;
mod links;
mod lists;
mod locks_and_resources;
mod modes;
mod native;
mod nodes;
mod on_failure;
mod open_number;
mod outline;
mod outputs;
mod param;
mod people;
mod ready;
mod reference_use;
mod references;
mod report;
mod retry;
mod rules;
mod service_change;
mod spec;
mod step;
mod step_template;
mod texts;
mod used_hosts;
mod used_templates;
mod uses;
mod values;
mod work;

pub use file::{Checked, CheckedDocument};

pub(crate) use self::automation::driver_changes;
use file::{Content, internal_error, read, utf8};
use header::Kind;

use crate::automation::Automation;
use crate::catalogue::builtin;
use crate::document::{self, decoded};
use crate::problem::Problem;
use crate::stack::with_large_stack;
use crate::template::Catalogue;

/// Reads a plan from YAML or JSON. It can use the built-in step templates.
///
/// # Errors
/// All problems in the order of the file, at most 100. If the file is not valid YAML, only the first syntax error.
pub fn check(source: &str) -> Result<Checked, Vec<Problem>> {
    match read(source, &[Kind::Plan], Some(builtin()))? {
        Content::Document(CheckedDocument::Plan(checked)) => Ok(checked),
        _ => Err(internal_error()),
    }
}

/// [`check`] for bytes that may not be UTF-8.
///
/// # Errors
/// As [`check`], or the position of the first byte that is not UTF-8.
pub fn check_bytes(bytes: &[u8]) -> Result<Checked, Vec<Problem>> {
    check(utf8(&decoded(bytes))?)
}

/// Reads a plan or a step template. A plan can use the step templates in the catalogue.
///
/// # Errors
/// As [`check`].
pub fn check_document(source: &str, catalogue: &dyn Catalogue) -> Result<CheckedDocument, Vec<Problem>> {
    match read(source, &[Kind::Plan, Kind::StepTemplate], Some(catalogue))? {
        Content::Document(described) => Ok(described),
        Content::Automation(_) => Err(internal_error()),
    }
}

/// Whether a file says that it is a trigger, a notification, a drill, a dataset or a service. It may be invalid all the same.
pub fn is_automation(source: &str) -> bool {
    let kind = with_large_stack(|| document::parse(source).ok().map(|document| header::kind(&document)));
    matches!(kind, Ok(Some(kind)) if Kind::AUTOMATIONS.contains(&kind))
}

/// The name of the managed service that a file seems to describe. This is much quicker than a check.
pub fn managed_service_name(source: &str) -> Option<String> {
    let name = || {
        let document =
            document::parse(source).ok().filter(|document| header::kind(document) == Kind::Service)?;
        document.child_node("spec")?.child_node("sides")?;
        Some(document.child_node("metadata")?.child_node("name")?.text()?.to_owned())
    };
    with_large_stack(name).ok()?
}

/// Reads a trigger, a notification, a drill, a dataset or a service. A notification can use the step templates in the catalogue.
///
/// # Errors
/// As [`check`].
pub fn check_automation(source: &str, catalogue: &dyn Catalogue) -> Result<Automation, Vec<Problem>> {
    match read(source, &Kind::AUTOMATIONS, Some(catalogue))? {
        Content::Automation(automation) => Ok(automation),
        Content::Document(_) => Err(internal_error()),
    }
}

/// [`check_automation`] for bytes that may not be UTF-8.
///
/// # Errors
/// As [`check_bytes`].
pub fn check_automation_bytes(bytes: &[u8], catalogue: &dyn Catalogue) -> Result<Automation, Vec<Problem>> {
    check_automation(utf8(&decoded(bytes))?, catalogue)
}

/// [`check_document`] for bytes that may not be UTF-8.
///
/// # Errors
/// As [`check_bytes`].
pub fn check_document_bytes(
    bytes: &[u8],
    catalogue: &dyn Catalogue,
) -> Result<CheckedDocument, Vec<Problem>> {
    check_document(utf8(&decoded(bytes))?, catalogue)
}
