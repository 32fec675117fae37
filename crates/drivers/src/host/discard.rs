//! Saves data that a side gives up, and deletes data.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use anyhow::{Context, Result};

use super::files;

/// The caller must know that the content is saved, or is Baton's own.
pub(crate) fn remove(path: &Path) -> Result<()> {
    if path.is_symlink() || !path.is_dir() {
        return files::unlink(path);
    }
    fs::remove_dir_all(path).with_context(|| format!("cannot remove {}", path.display()))
}

/// Moves entries of a directory into a new one inside it, whose name has this prefix and the time.
pub(crate) fn set_aside(directory: &Path, prefix: &str, entries: &[PathBuf]) -> Result<PathBuf> {
    let aside = directory.join(format!("{prefix}{}", UNIX_EPOCH.elapsed()?.as_millis()));
    fs::create_dir(&aside).with_context(|| format!("cannot create {}", aside.display()))?;
    for entry in entries.iter().filter(|entry| entry.exists()) {
        files::rename(entry, &files::within(&aside, entry))
            .inspect_err(|_| _ = put_back(directory, &aside))?;
    }
    Ok(aside)
}

/// Undoes `set_aside`. An entry whose place has been taken since stays aside.
pub(crate) fn put_back(directory: &Path, aside: &Path) -> Result<()> {
    for entry in files::list(aside)? {
        let place = files::within(directory, &entry);
        if fs::symlink_metadata(&place).is_err() {
            files::rename(&entry, &place)?;
        }
    }
    if fs::remove_dir(aside).is_err() {
        println!("earlier files of the server stay in {}", aside.display());
    }
    Ok(())
}

/// Whether an earlier attempt has saved something here. Other users may write to the same directory, so only the agent
/// and the owner of `data` count.
pub(crate) fn is_saved(path: &Path, data: &Path) -> bool {
    let users = [Some(rustix::process::geteuid().as_raw()), fs::metadata(data).ok().map(|found| found.uid())];
    fs::symlink_metadata(path).is_ok_and(|found| !found.is_symlink() && users.contains(&Some(found.uid())))
}

/// Lets `write` create a draft, which gets its name only when it is whole and on the disk.
pub(crate) fn save(path: &Path, write: impl FnOnce(&Path) -> Result<()>) -> Result<()> {
    save_through(&path.with_file_name(format!(".{}.part", files::name(path))), path, write)
}

/// The same with a draft that the caller can find again after a kill.
pub(crate) fn save_through(draft: &Path, path: &Path, write: impl FnOnce(&Path) -> Result<()>) -> Result<()> {
    remove(draft)?;
    let saved = write(draft).and_then(|()| files::sync(draft)).and_then(|()| files::rename(draft, path));
    saved.and(remove(draft))
}

pub(crate) fn modified_ms(path: &Path) -> Result<u64> {
    let time = fs::metadata(path).and_then(|found| found.modified());
    Ok(
        time.with_context(|| format!("cannot use {}", path.display()))?
            .duration_since(UNIX_EPOCH)?
            .as_millis() as u64,
    )
}

/// The sentences of `release` about saved data.
pub(crate) fn describe(saved: &[PathBuf]) -> Vec<String> {
    saved
        .iter()
        .map(|path| format!("{} has data that Baton has saved before a rebuild", path.display()))
        .collect()
}

/// Deletes all of these saved files except the newest.
pub(crate) fn keep_newest(mut saved: Vec<PathBuf>, count: usize) -> Result<()> {
    saved.sort_by_cached_key(|path| fs::metadata(path).and_then(|found| found.modified()).ok());
    saved.iter().rev().skip(count).try_for_each(|path| remove(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_draft_nor_a_link_counts_as_saved() {
        let folder = tempfile::tempdir().unwrap();
        let (data, path) = (folder.path(), &folder.path().join("saved"));
        assert!(save(path, |draft| fs::write(draft, "half").map(|()| anyhow::bail!("full"))?).is_err());
        assert!(files::list(data).unwrap().is_empty());
        std::os::unix::fs::symlink(data, path).unwrap();
        assert!(!is_saved(path, data));
        save(path, |draft| Ok(fs::write(draft, "whole")?)).unwrap();
        assert!(is_saved(path, data));
    }

    #[test]
    fn a_file_that_was_set_aside_never_replaces_a_newer_one() {
        let folder = tempfile::tempdir().unwrap();
        let entries = ["changed", "other"].map(|name| folder.path().join(name));
        entries.iter().for_each(|path| fs::write(path, "old").unwrap());
        let aside = set_aside(folder.path(), "aside-", &entries).unwrap();
        fs::write(&entries[0], "new").unwrap();
        put_back(folder.path(), &aside).unwrap();
        let [changed, other] = entries;
        assert_eq!(
            [changed, other, aside.join("changed")].map(|path| fs::read_to_string(path).unwrap()),
            ["new", "old", "old"]
        );
    }
}
