//! Finds the files in directories.

use std::collections::BTreeSet;
use std::path::Path;

use baton_engine::plans::document::MAX_DOCUMENTS;
use glob::Pattern;
use walkdir::{DirEntry, WalkDir};

use crate::arguments::file_name;
use crate::failure::Failure;
use crate::plans::plan_file::has_extension;

pub(crate) fn is_directory(path: &str) -> bool {
    path != "-" && file_name::path(path).is_dir()
}

/// Replaces each directory by the files in and below it. A file that is reached twice counts once.
pub(crate) fn expand(paths: &[String], excluded: &[Pattern]) -> Result<Vec<String>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        let found = if is_directory(path) {
            list(&file_name::path(path), usize::MAX, excluded)?
        } else {
            vec![path.clone()]
        };
        if found.is_empty() {
            return Err(Failure::usage(format!("{path} has no file that ends with .yaml, .yml or .json"))
                .hint("is it the right directory?"));
        }
        files.extend(found);
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(file_name::path(file).canonicalize().unwrap_or_else(|_| file.into())));
    if files.len() > MAX_DOCUMENTS { Err(too_many("files")) } else { Ok(files) }
}

/// The files down to this depth, without hidden and excluded ones. What cannot be read is an error, because it would be pruned.
pub(crate) fn list(directory: &Path, depth: usize, excluded: &[Pattern]) -> Result<Vec<String>, Failure> {
    let is_left_out = |path: &Path| {
        let (name, inner) =
            (path.file_name().unwrap_or_default(), path.strip_prefix(directory).unwrap_or(path));
        let is_excluded =
            |pattern: &Pattern| [name.as_ref(), inner, path].iter().any(|one| pattern.matches_path(one));
        path != directory && (name.as_encoded_bytes().starts_with(b".") || excluded.iter().any(is_excluded))
    };
    let is_document =
        |entry: &DirEntry| entry.file_type().is_file() && has_extension(&entry.file_name().to_string_lossy());
    let walk = WalkDir::new(directory).follow_links(true).max_depth(depth).sort_by_file_name();
    let mut files = Vec::new();
    for entry in walk.into_iter().filter_entry(|entry| !is_left_out(entry.path())) {
        match entry {
            Ok(entry) if is_document(&entry) => files.push(file_name::text(&entry.into_path().into())),
            // Editors lock files with hidden links that lead nowhere.
            Err(error) if !error.path().is_some_and(is_left_out) => {
                return Err(Failure::usage(format!("cannot read all of {}: {error}", directory.display())));
            }
            _ => {}
        }
        if files.len() > MAX_DOCUMENTS {
            return Err(too_many("files"));
        }
    }
    Ok(files)
}

pub(crate) fn too_many(things: &str) -> Failure {
    Failure::usage(format!("there are more than {MAX_DOCUMENTS} {things}, which is the limit"))
        .hint("split them into several sets")
}
