//! Reads the documents of files and directories, and skips those of other tools.

use std::collections::BTreeSet;

use baton_engine::plans::document::MAX_DOCUMENTS;
use baton_plan::{MAX_BYTES, size, split_documents};

use crate::failure::Failure;
use crate::output::{Format, stderr};
use crate::plans::{directory, plan_file};

/// The documents of one file may have this much with the empty lines that keep their line numbers.
const MAX_SPLIT_BYTES: usize = 64 << 20;

/// The flag that leaves files of a directory out.
#[derive(Debug, clap::Args)]
pub(crate) struct ExcludeArgs {
    /// Leave out the files and folders of a directory whose name or path matches, such as 'values*.yaml'; repeatable
    #[arg(long, value_name = "PATTERN", value_parser = parse_pattern)]
    exclude: Vec<glob::Pattern>,
}

fn parse_pattern(text: &str) -> Result<glob::Pattern, glob::PatternError> {
    text.trim_end_matches('/').parse()
}

impl ExcludeArgs {
    /// The words of each document that the flag leaves out, with its file. Such a file may be a template that is no YAML.
    pub(crate) fn documents(&self, paths: &[String]) -> Result<Vec<(String, BTreeSet<String>)>, Failure> {
        let list = |excluded| {
            directory::expand(paths, excluded).map(BTreeSet::from_iter).map_err(|failure| {
                failure.hint(
                    "--prune looks for documents in excluded folders too; name the other folders instead",
                )
            })
        };
        let mut found = Vec::new();
        if self.exclude.is_empty() {
            return Ok(found);
        }
        for file in list(&[])?.difference(&list(&self.exclude)?) {
            let text = String::from_utf8_lossy(&plan_file::read(file).unwrap_or_default()).into_owned();
            for part in split_documents(&text).iter().filter(|part| part.text.contains("baton/")) {
                let words = part.text.split(|sign: char| !sign.is_alphanumeric() && sign != '-');
                found.push((file.clone(), words.map(str::to_owned).collect()));
            }
        }
        Ok(found)
    }
}

/// A whole file, or one of its documents.
pub(crate) struct Source {
    pub(crate) file: String,
    /// Unique among all documents.
    pub(crate) name: String,
    pub(crate) bytes: Vec<u8>,
}

#[derive(Default)]
pub(crate) struct Documents {
    pub(crate) sources: Vec<Source>,
    pub(crate) empty_files: Vec<String>,
    notes: Vec<String>,
}

impl Documents {
    pub(crate) fn read(paths: &[String], flags: &ExcludeArgs) -> Result<Documents, Failure> {
        let (mut all, mut first_skipped) = (Documents::default(), None);
        for file in directory::expand(paths, &flags.exclude)? {
            let bytes = plan_file::read(&file)?;
            all.add(&file, &bytes)?;
            if all.sources.is_empty() && first_skipped.is_none() {
                first_skipped = Some(Source { name: file.clone(), file, bytes });
            }
        }
        // Without any document, the check of a file explains what one looks like.
        Ok(if all.sources.is_empty() {
            Documents { sources: Vec::from_iter(first_skipped), ..Documents::default() }
        } else {
            all
        })
    }

    pub(crate) fn add(&mut self, file: &str, bytes: &[u8]) -> Result<(), Failure> {
        // The check of the whole file names its encoding or its size.
        let parts = str::from_utf8(bytes).ok().filter(|_| bytes.len() <= MAX_BYTES).map(split_documents);
        let source = |name: String, bytes: Vec<u8>| Source { file: file.to_owned(), name, bytes };
        match parts.as_deref() {
            Some([]) => {
                self.notes.push(format!("skipped {file}, which has no document"));
                self.empty_files.push(file.to_owned());
            }
            Some(parts) if parts.iter().all(|part| part.is_foreign) => {
                self.notes.push(format!("skipped {file}, which belongs to another tool"));
            }
            None | Some([_]) => self.sources.push(source(file.to_owned(), bytes.to_vec())),
            Some(parts) => {
                let own = parts.iter().filter(|part| !part.is_foreign);
                if own.clone().map(|part| part.lines_before).sum::<usize>() > MAX_SPLIT_BYTES {
                    let limit = size::format(MAX_SPLIT_BYTES);
                    let message =
                        format!("the documents of {file} need more than {limit} for their line numbers");
                    return Err(Failure::usage(message).hint("split the file"));
                }
                self.sources.extend(
                    own.map(|part| part.in_file(file)).map(|(name, text)| source(name, text.into_bytes())),
                );
                self.notes.extend(parts.iter().filter(|part| part.is_foreign).map(|part| {
                    format!(
                        "skipped the document at {file}:{}, which belongs to another tool",
                        part.lines_before + 1
                    )
                }));
            }
        }
        if self.sources.len() > MAX_DOCUMENTS { Err(directory::too_many("documents")) } else { Ok(()) }
    }

    pub(crate) fn print_notes(&self, format: Format) {
        self.notes.iter().for_each(|note| stderr::notice(&format!("note: {note}"), format));
    }
}
