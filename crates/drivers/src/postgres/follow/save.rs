//! Saves all that exists only in a server's data directory, before anything there is replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::directory::ServerDirectory;
use crate::call::Outputs;
use crate::host::files;
use crate::host::owner::{as_agent, owns};
use crate::postgres::config::Config;
use crate::postgres::launcher::Launcher;
use crate::postgres::layout::{DirectoryKind, LOG, is_inner};
use crate::postgres::side::Side;
use crate::postgres::wal::Log;
use crate::progress::Progress;

/// The folder for saved files that are no log.
const FOREIGN: &str = "directories";

/// Proof that the server has no log that exists nowhere else.
pub(super) struct Saved(());

impl Saved {
    /// The proof of an interrupted rebuild, or of a directory that is empty.
    pub(super) fn earlier(side: &Side) -> Result<Option<Saved>> {
        let is_empty = files::list(&side.data)?.iter().all(|entry| files::name(entry) == LOG)
            && ServerDirectory::log(side).content()?.is_empty();
        Ok((is_empty || side.is_incomplete()).then_some(Saved(())))
    }

    #[cfg(test)]
    pub(super) fn for_test() -> Saved {
        Saved(())
    }

    /// Saves the log that the primary lacks. A standby archives nothing, and removes the files that wait for the archiver.
    pub(super) fn log(side: &Side, log: &Log, own_from: Option<u64>) -> Result<Saved> {
        let marks = files::list(&log.directory.join("archive_status"))?;
        let unarchived = marks
            .iter()
            .filter_map(|mark| Some(log.directory.join(files::name(mark).strip_suffix(".ready")?)));
        save(side, "unarchived", unarchived.filter(|file| file.exists()).collect())?;
        // A person archives the saved files. After a promotion, a second attempt would fail, and hold up all later files.
        let goes_on = Launcher::without_systemd(side)?
            .config()
            .is_ok_and(|config| config.get("archive_mode") == Some("always"));
        for mark in marks.iter().filter(|mark| !goes_on && files::name(mark).ends_with(".ready")) {
            files::optional(fs::rename(mark, mark.with_extension("done")), mark)?;
        }
        if let Some(position) = own_from {
            save(side, "discarded", log.files_from(position)?)?;
        }
        Ok(Saved(()))
    }
}

/// The place for a new directory of Baton's.
pub(in crate::postgres) fn place_beside(side: &Side, suffix: &str) -> PathBuf {
    let [beside, in_scratch] = side.places_beside(suffix);
    let parent = beside.ancestors().skip(1).find(|path| path.exists());
    if parent.is_some_and(|parent| as_agent(|| files::is_writable(parent))) { beside } else { in_scratch }
}

fn make_own_directory(path: &Path) -> Result<()> {
    files::make_directory(path)?;
    ensure!(owns(path), "{} is no private directory of the server's user; move it away", path.display());
    Ok(())
}

fn directory(side: &Side) -> PathBuf {
    place_beside(side, "baton-log").join(side.values.variable("BATON_RUN"))
}

fn save(side: &Side, kind: impl AsRef<Path>, mut paths: Vec<PathBuf>) -> Result<()> {
    const SAVING: &str = "saving files that exist only here";
    if paths.is_empty() {
        return Ok(());
    }
    let (all, folder) = (place_beside(side, "baton-log"), directory(side).join(&kind));
    let is_log = !kind.as_ref().starts_with(FOREIGN);
    let (mut progress, mut count) = (Progress::begin(SAVING, Some(paths.len() as u64)), 0);
    make_own_directory(&all)?;
    [&directory(side), &folder].into_iter().try_for_each(|path| files::make_directory(path))?;
    // Attempts that fail again and again must not fill the disk with the same log.
    let runs = files::list(&all)?;
    paths.retain(|path| {
        let is_same = |other: &PathBuf| files::have_same_bytes(other, path);
        let earlier = runs.iter().map(|run| files::within(&run.join(&kind), path)).find(is_same);
        let is_linked = earlier.is_some_and(|file| {
            files::sync(&file).is_ok() && fs::hard_link(file, files::within(&folder, path)).is_ok()
        });
        count += u64::from(is_linked);
        progress.report(count, SAVING);
        !is_linked
    });
    let needed = paths.iter().map(|path| files::used_bytes(path)).sum::<u64>();
    ensure!(
        needed <= files::free_bytes(&folder)?,
        "cannot save {} MiB in {}; make room there",
        needed >> 20,
        folder.display()
    );
    for (count, path) in (count + 1..).zip(&paths) {
        let copy = if is_log { files::within(&folder, path) } else { free_place(&folder, path) };
        files::copy(path, &copy).context("cannot save what the rebuild would replace")?;
        progress.report(count, SAVING);
    }
    println!("saved {}", folder.display());
    files::sync(&folder)
}

/// No saved file replaces another one of the same name.
fn free_place(folder: &Path, original: &Path) -> PathBuf {
    let (first, mut number) = (files::within(folder, original), 1);
    let mut place = first.clone();
    while place.symlink_metadata().is_ok() && !files::have_same_bytes(&place, original) {
        number += 1;
        place = first.with_added_extension(number.to_string());
    }
    place
}

/// A directory with saved log that the archive lacks.
pub(in crate::postgres) fn find_unarchived(side: &Side) -> Option<PathBuf> {
    let runs = files::list(&place_beside(side, "baton-log")).ok()?;
    runs.iter()
        .map(|run| run.join("unarchived"))
        .find(|folder| files::list(folder).is_ok_and(|all| !all.is_empty()))
}

/// Says what this run has saved.
pub(super) fn report(side: &Side) -> Result<Outputs> {
    let saved = directory(side);
    let (place, unarchived) = (saved.display(), files::list(&saved.join("unarchived"))?.len());
    if saved.join("discarded").exists() {
        println!("the log of the discarded writes is in {place}/discarded; pg_waldump reads it");
    }
    if unarchived > 0 {
        eprintln!("warning: the archive lacks the log in {place}/unarchived; archive it");
    }
    Ok(vec![
        ("saved", if saved.exists() { place.to_string() } else { String::new() }),
        ("unarchived", unarchived.to_string()),
    ])
}

/// The entries of the data directory that the primary's do not replace: files, links, volumes, and the directories that a setting names.
/// Any other directory may belong to an extension, and so to the content.
pub(super) fn own_entries(side: &Side, config: &Config) -> Result<Vec<PathBuf>> {
    let mut texts = Vec::from_iter(config.settings.iter().map(|(_, value)| value.clone()));
    for (setting, default) in [("hba_file", "pg_hba.conf"), ("ident_file", "pg_ident.conf")] {
        let rules = files::read(&side.file(config.get(setting).unwrap_or(default)))?.unwrap_or_default();
        texts.extend(rules.lines().filter(|line| !line.starts_with('#')).map(str::to_owned));
    }
    let words = texts
        .iter()
        .flat_map(|text| text.split([' ', '\t', '=', ',', '@', '\'', '"']).chain([text.as_str()]));
    // A single word is more often a value, such as the name of an extension, than a directory.
    let named = words
        .filter(|word| word.contains(['/', '.']))
        .map(|word| side.file(word))
        .chain(config.files.iter().cloned());
    let named = BTreeSet::from_iter(
        named
            .chain(
                [config.get("ssl_crl_dir"), config.get("log_directory").or(Some("log"))]
                    .into_iter()
                    .flatten()
                    .map(|name| side.file(name)),
            )
            .filter_map(|path| fs::canonicalize(path).ok()),
    );
    let is_named = |entry: &Path| {
        fs::canonicalize(entry).is_ok_and(|entry| named.iter().any(|path| path.starts_with(&entry)))
    };
    let mut own = Vec::new();
    for entry in
        files::list(&side.data)?.into_iter().filter(|entry| !DirectoryKind::Data.has(files::name(entry)))
    {
        let is_own = ["conf.d", "pg_hba.d", "pg_replslot", "pg_stat_tmp"].contains(&files::name(&entry))
            || entry.is_symlink()
            || !entry.is_dir()
            || is_named(&entry)
            || !files::mounts_within(std::slice::from_ref(&entry))?.is_empty();
        own.extend(is_own.then_some(entry));
    }
    Ok(own)
}

pub(super) fn entries(side: &Side, entries: Vec<PathBuf>) -> Result<()> {
    save(side, FOREIGN, entries)
}

/// Saves all that the server has not created in an entry at the top of a place, or the whole entry.
pub(super) fn foreign_files(side: &Side, place: DirectoryKind, entry: &Path) -> Result<()> {
    const SEARCHING: &str = "looking for files that the server has not created";
    let kind = match place {
        DirectoryKind::Data => PathBuf::from(FOREIGN),
        DirectoryKind::Log => Path::new(FOREIGN).join(LOG),
        DirectoryKind::Tablespace { oid, .. } => Path::new(FOREIGN).join(format!("tablespace-{oid}")),
    };
    if entry.is_symlink() || !place.has(files::name(entry)) {
        return save(side, kind, vec![entry.to_owned()]);
    } else if !entry.is_dir() {
        return Ok(());
    }
    let (mut found, mut progress) = (BTreeMap::<_, Vec<_>>::new(), Progress::begin(SEARCHING, None));
    let (mut walk, mut count) = (walkdir::WalkDir::new(entry).min_depth(1).into_iter(), 0);
    while let Some(inner) = walk.next().transpose()? {
        if !is_inner(inner.path(), inner.path_is_symlink()) {
            if inner.file_type().is_dir() {
                walk.skip_current_dir();
            }
            let folder = inner.path().with_file_name("");
            found
                .entry(folder.strip_prefix(entry.with_file_name(""))?.to_owned())
                .or_default()
                .push(inner.into_path());
        }
        count += 1;
        progress.report(count, SEARCHING);
    }
    found.into_iter().try_for_each(|(folder, paths)| save(side, kind.join(folder), paths))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::side::Scratch;

    #[test]
    fn a_server_keeps_its_files_and_the_directories_that_its_settings_name() {
        let scratch = Scratch::with(
            "data/base/1 data/pg_xact/0 data/pg_replslot/s data/log/a data/tls/k data/client/k data/bin/ship data/roles/a \
             data/extension/data data/east.key data/backup_label.old",
        );
        let side = &scratch.side;
        let settings = format!(
            "ssl_key_file = '{side}/tls/k'\nshared_preload_libraries = extension\narchive_command = './bin/ship %p base/1'\nprimary_conninfo = 'sslkey=''client/k'''"
        );
        fs::write(side.file("postgresql.conf"), settings).unwrap();
        fs::write(side.file("pg_hba.conf"), "# extension/data\nhost all @roles/a all trust").unwrap();
        let own = own_entries(side, &Config::read(&side.file("postgresql.conf")).unwrap()).unwrap();
        assert_eq!(
            Vec::from_iter(own.iter().map(|path| files::name(path))).join(" "),
            "bin client east.key log pg_hba.conf pg_replslot postgresql.conf roles tls"
        );
    }

    #[test]
    fn no_saved_file_replaces_another() {
        let scratch = Scratch::with("space/PG_15_1/dump.sql");
        for (oid, text) in [(7, "a"), (8, "b"), (8, "c"), (8, "c")] {
            fs::write(scratch.path("space/PG_15_1/dump.sql"), text).unwrap();
            foreign_files(
                &scratch.side,
                DirectoryKind::Tablespace { oid, major: 15 },
                &scratch.path("space/PG_15_1"),
            )
            .unwrap();
        }
        let saved = ["7/PG_15_1/dump.sql", "8/PG_15_1/dump.sql", "8/PG_15_1/dump.sql.2"]
            .map(|name| format!("data.baton-log/directories/tablespace-{name}"));
        assert_eq!(scratch.files(), format!("{} space/PG_15_1/dump.sql", saved.join(" ")));
        assert_eq!(saved.map(|name| scratch.text(&name)), ["a", "b", "c"]);
    }

    #[test]
    fn a_directory_is_empty_only_without_any_file_or_log() {
        for (files, is_empty) in [
            ("", true),
            ("data/lost+found/1 data/pg_wal/lost+found/1", true),
            ("data/notes.txt", false),
            ("data/pg_wal/000000010000000000000002", false),
        ] {
            assert_eq!(Saved::earlier(&Scratch::with(files).side).unwrap().is_some(), is_empty, "{files}");
        }
    }
}
