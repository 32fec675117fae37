//! `baton apply`: sends files to the leader, which checks them together and registers all of them or none.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use baton_client::ApplyOptions;
use baton_client::view::DocumentChange;
use baton_plan::size;

use crate::arguments::connection::DEFAULT_TIMEOUT;
use crate::arguments::file_name;
use crate::commands::flags::ChangeArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, stderr};
use crate::plans::documents::{Documents, ExcludeArgs, Source};
use crate::plans::plan_file;
use crate::render::AppliedFiles;

/// A request to a coordinator has at most 16 MiB.
const MAX_BYTES: usize = 15 << 20;
/// The default of `--timeout` grows by this for each file, because the leader checks them before it answers.
const FILE_TIMEOUT: Duration = Duration::from_millis(100);
/// It grows by this for a prune, because only the leader knows how many documents that deletes.
const PRUNE_TIMEOUT: Duration = Duration::from_mins(1);

/// Flags of `baton apply`.
#[derive(Debug, clap::Args)]
pub(crate) struct ApplyArgs {
    /// Files, and directories with .yaml, .yml and .json files at any depth; - is stdin
    #[arg(required = true, value_name = "PATH", value_parser = file_name::parser())]
    paths: Vec<String>,
    /// Print the differences, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Exit with 1 if the dry run finds a difference
    #[arg(long, requires = "dry_run")]
    exit_code: bool,
    /// Record that the new documents belong to this set
    #[arg(long, value_name = "NAME")]
    set: Option<String>,
    /// Delete the documents of the set that the files no longer have
    #[arg(long, requires = "set")]
    prune: bool,
    /// Add existing documents to the set, even from another set
    #[arg(long, requires = "set")]
    adopt: bool,
    #[command(flatten)]
    exclude: ExcludeArgs,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(crate) async fn run(arguments: ApplyArgs) -> Result<Exit, Failure> {
    let ApplyArgs { paths, dry_run, exit_code, set, prune, adopt, exclude, change } = arguments;
    let documents = Documents::read(&paths, &exclude)?;
    if let Some(file) = documents.empty_files.first().filter(|_| prune) {
        let message =
            format!("nothing was applied: {file} has no document, so --prune could delete one by accident");
        return Err(Failure::new(Exit::InvalidPlan, message)
            .hint("restore the file, delete it, or name it in --exclude"));
    }
    documents.print_notes(change.output.format);
    let files = as_texts(documents.sources)?;
    let (mut client, origin) = (change.connection.client()?, change.request.origin()?);
    if !change.connection.has_timeout() {
        let work = FILE_TIMEOUT * files.len() as u32 + PRUNE_TIMEOUT * u32::from(prune);
        client = client.with_deadline(DEFAULT_TIMEOUT + work);
    }
    let mut options = ApplyOptions::default();
    (options.set, options.prune, options.adopt, options.dry_run) = (set, prune, adopt, true);
    let excluded = if prune { exclude.documents(&paths)? } else { Vec::new() };
    if !excluded.is_empty() {
        let planned = client.apply(&files, &options, &origin).await?.documents;
        for document in planned.into_iter().filter(|document| document.change == DocumentChange::Deleted) {
            let names_it =
                |words: &BTreeSet<String>| words.contains(&document.kind) && words.contains(&document.name);
            if let Some((file, _)) = excluded.iter().find(|(_, words)| names_it(words)) {
                let message = format!(
                    "nothing was applied: --prune would delete `{}`, whose file {file} is only excluded",
                    document.name
                );
                return Err(
                    Failure::new(Exit::InvalidPlan, message).hint("delete the file, or do not exclude it")
                );
            }
        }
    }
    options.dry_run = dry_run;
    let applied = client.apply(&files, &options, &origin).await?;
    for warning in &applied.warnings {
        stderr::notice(&format!("warning: {warning}"), change.output.format);
    }
    let differs = applied.documents.iter().any(|document| document.change != DocumentChange::Unchanged);
    output::print(&AppliedFiles { applied, dry_run, cluster: client.cluster_name(), files }, change.output)?;
    Ok(if exit_code && differs { Exit::Error } else { Exit::Done })
}

fn as_texts(sources: Vec<Source>) -> Result<BTreeMap<String, String>, Failure> {
    let (mut files, mut total) = (BTreeMap::new(), 0);
    for Source { file, name, bytes } in sources {
        let source = String::from_utf8(bytes).map_err(|error| {
            let problems = baton_plan::check_bytes(error.as_bytes()).err().unwrap_or_default();
            plan_file::invalid(&String::from_utf8_lossy(error.as_bytes()), &file, &problems)
        })?;
        total += file.len() + source.len();
        if total > MAX_BYTES {
            let message = format!("the files have more than {}, which is the limit", size::format(MAX_BYTES));
            return Err(Failure::usage(message).hint("split them into several sets"));
        }
        files.insert(name, source);
    }
    Ok(files)
}
