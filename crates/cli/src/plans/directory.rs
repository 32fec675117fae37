//! Finds the files in directories.

use std::collections::BTreeSet;
use std::path::Path;

use baton_engine::plans::document::MAX_DOCUMENTS;
use walkdir::{DirEntry, WalkDir};

use crate::arguments::file_name;
use crate::failure::Failure;
use crate::plans::plan_file::has_extension;

pub(crate) fn is_directory(path: &str) -> bool {
    path != "-" && file_name::path(path).is_dir()
}

/// Replaces each directory by the files in and below it. A file that is reached twice counts once.
pub(crate) fn expand(paths: &[String]) -> Result<Vec<String>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        let found =
            if is_directory(path) { list(&file_name::path(path), usize::MAX)? } else { vec![path.clone()] };
        if found.is_empty() {
            return Err(Failure::usage(format!("{path} has no file that ends with .yaml, .yml or .json"))
                .hint("is it the right directory?"));
        }
        files.extend(found);
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(file_name::path(file).canonicalize().unwrap_or_else(|_| file.into())));
    if files.len() > MAX_DOCUMENTS { Err(too_many_files()) } else { Ok(files) }
}

/// The files down to this depth, without hidden ones. What cannot be read is an error, because it would be pruned.
pub(crate) fn list(directory: &Path, depth: usize) -> Result<Vec<String>, Failure> {
    let is_hidden = |path: &Path| {
        path != directory && path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
    };
    let is_document =
        |entry: &DirEntry| entry.file_type().is_file() && has_extension(&entry.file_name().to_string_lossy());
    let walk = WalkDir::new(directory).follow_links(true).max_depth(depth).sort_by_file_name();
    let mut files = Vec::new();
    for entry in walk.into_iter().filter_entry(|entry| !is_hidden(entry.path())) {
        match entry {
            Ok(entry) if is_document(&entry) => files.push(file_name::text(&entry.into_path().into())),
            // Editors lock files with hidden links that lead nowhere.
            Err(error) if !error.path().is_some_and(is_hidden) => {
                return Err(Failure::usage(format!("cannot read all of {}: {error}", directory.display())));
            }
            _ => {}
        }
        if files.len() > MAX_DOCUMENTS {
            return Err(too_many_files());
        }
    }
    Ok(files)
}

fn too_many_files() -> Failure {
    Failure::usage(format!("there are more than {MAX_DOCUMENTS} files, which is the limit"))
        .hint("split them into several sets")
}
