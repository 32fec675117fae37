//! Replaces the content of a server. No other file of the driver deletes data, and each step here can be repeated after a crash.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::primary::Primary;
use super::save::{self, Saved, make_own_directory, own_entries, place_beside};
use crate::host::discard::remove;
use crate::host::files;
use crate::host::owner::{as_agent, owns};
use crate::postgres::launcher::Launcher;
use crate::postgres::side::{STANDBY_SIGNAL, Side};
use crate::postgres::slots::{self, PREFIX};

/// Each directory of a server may be a volume of its own, so the new and the old content lie inside it.
pub(super) const NEW: &str = "baton.new";
const ARRIVING: &str = "baton.next";
const OLD: &str = "baton.old.";
/// In the marker: all of the new content is on disk.
const COPIED: &str = "copied";
const LINKS: &str = "pg_tblspc";
/// The server does not start in a directory with any of these bits, as a new mount point has them.
const REFUSED_MODE: u32 = 0o027;
const LISTED_BY_ALL: u32 = 0o004;

/// A rebuild of a server whose log is saved. Its marker has the server's own files, and proves that the rest of the old content may go.
pub(super) struct Rebuild<'a> {
    pub(super) side: &'a Side,
    launcher: &'a Launcher<'a>,
    marker: PathBuf,
}

/// A directory of the server.
pub(super) struct ServerDirectory {
    pub(super) path: PathBuf,
    /// Servers of other versions may share a tablespace. The entries of this server begin so.
    pub(super) prefix: String,
    pub(super) tablespace: Option<u32>,
}

fn clear(directory: &Path, is_it: impl Fn(&str) -> bool) -> Result<()> {
    files::list(directory)?
        .iter()
        .filter(|entry| is_it(files::name(entry)))
        .try_for_each(|entry| remove(entry))
}

/// The directory beside the data may belong to root.
fn rename_marker(from: &Path, to: &Path) -> Result<()> {
    files::rename(from, to).or_else(|_| as_agent(|| files::rename(from, to)))
}

fn empty_draft(marker: &Path) -> Result<PathBuf> {
    let draft = marker.with_added_extension("new");
    make_own_directory(&draft)?;
    clear(&draft, |_| true)?;
    Ok(draft)
}

impl ServerDirectory {
    pub(super) fn old_content(&self) -> Result<Vec<PathBuf>> {
        let is_old = |name: &str| {
            name.starts_with(&self.prefix)
                && !name.starts_with("baton.")
                && !["pg_wal", STANDBY_SIGNAL].contains(&name)
        };
        Ok(files::list(&self.path)?.into_iter().filter(|entry| is_old(files::name(entry))).collect())
    }
}

impl<'a> Rebuild<'a> {
    pub(super) fn resume(launcher: &'a Launcher<'a>) -> Option<Rebuild<'a>> {
        Some(Rebuild { side: launcher.side, launcher, marker: launcher.side.rebuild_marker()? })
    }

    pub(super) fn new(launcher: &'a Launcher<'a>, _: Saved) -> Rebuild<'a> {
        Rebuild { side: launcher.side, launcher, marker: place_beside(launcher.side, "baton-rebuild") }
    }

    /// Gives the old content up. That happens as late as possible: it may be the last with data, and people edit its settings.
    pub(super) fn mark(&self) -> Result<()> {
        if !owns(&self.marker) {
            self.create_marker()?;
        }
        // A boot or a person could start the server on half of its files.
        if self.side.data.exists() {
            self.change_mode(|mode| mode | LISTED_BY_ALL)?;
        }
        self.launcher.abort()
    }

    fn change_mode(&self, change: fn(u32) -> u32) -> Result<()> {
        let mode = change(fs::metadata(&self.side.data)?.mode());
        fs::set_permissions(&self.side.data, Permissions::from_mode(mode))
            .with_context(|| format!("{} must belong to the server's user", self.side))
    }

    fn create_marker(&self) -> Result<()> {
        let side = self.side;
        let (draft, own) = (empty_draft(&self.marker)?, own_entries(side, &self.launcher.config()?)?);
        save::other_directories(side, &own)?;
        for entry in own
            .into_iter()
            .filter(|entry| files::name(entry) != COPIED)
            .chain(Some(side.file(LINKS)).filter(|links| links.exists()))
        {
            files::copy(&entry, &files::within(&draft, &entry))?;
        }
        rename_marker(&draft, &self.marker)
    }

    /// Where this server has had a tablespace.
    pub(super) fn own_tablespace(&self, oid: u32) -> Option<PathBuf> {
        let holder = if owns(&self.marker) { &self.marker } else { &self.side.data };
        fs::read_link(holder.join(LINKS).join(oid.to_string())).ok()
    }

    /// Whether an earlier copy is in place, and has never streamed.
    pub(super) fn follows_failed_copy(&self) -> Result<bool> {
        Ok(files::list(&self.side.data)?.iter().any(|entry| files::name(entry).starts_with(OLD)))
    }

    /// Removes an unfinished copy, and the old content too if the file gives that up.
    pub(super) fn make_room(&self, directory: &ServerDirectory) -> Result<()> {
        files::unlink(&self.marker.join(COPIED))?;
        remove(&directory.path.join(NEW))?;
        if self.side.values.get("delete") == "first" {
            self.mark()?;
            directory.old_content()?.iter().try_for_each(|entry| remove(entry))?;
        }
        Ok(())
    }

    /// A person may have emptied the directory since.
    pub(super) fn is_copied(&self) -> bool {
        owns(&self.marker) && self.marker.join(COPIED).exists() && self.side.file(STANDBY_SIGNAL).exists()
    }

    pub(super) fn note_copied(&self) -> Result<()> {
        let new = self.side.file(NEW);
        clear(&new, |name| name.starts_with("baton.") || ["pg_wal", "recovery.signal"].contains(&name))?;
        remove(&new.join("lost+found"))?;
        files::sync(&new)?;
        self.mark()?;
        files::touch(&self.side.file(STANDBY_SIGNAL))?;
        files::touch(&self.marker.join(COPIED))
    }

    /// Moves the old content aside, and the new one into its place.
    pub(super) fn swap(&self, directory: &ServerDirectory) -> Result<()> {
        let [new, arriving, old] =
            [NEW, ARRIVING, &format!("{OLD}content")].map(|name| directory.path.join(name));
        let move_all = |entries: Vec<PathBuf>, to: &Path| {
            for entry in entries {
                fs::rename(&entry, files::within(to, &entry))
                    .with_context(|| format!("cannot move {}", entry.display()))?;
            }
            files::sync(to)
        };
        if new.exists() {
            // Copies that never start would otherwise fill the disk.
            clear(&directory.path, |name| name.starts_with(OLD) || name == ARRIVING)?;
            files::make_directory(&old)?;
            move_all(directory.old_content()?, &old)?;
            files::rename(&new, &arriving)?;
        }
        move_all(files::list(&arriving)?, &directory.path)?;
        remove(&arriving)?;
        if let Some(oid) = directory.tablespace {
            let link = self.side.file(LINKS).join(oid.to_string());
            files::unlink(&link)?;
            symlink(&directory.path, &link)?;
            files::sync(&self.side.file(LINKS))?;
        }
        Ok(())
    }

    pub(super) fn restore_own_files(&self) -> Result<()> {
        let side = self.side;
        files::touch(&side.file(STANDBY_SIGNAL))?;
        for entry in
            files::list(&self.marker)?.iter().filter(|entry| ![LINKS, COPIED].contains(&files::name(entry)))
        {
            remove(&files::within(&side.data, entry))?;
            files::copy(entry, &files::within(&side.data, entry))?;
        }
        Ok(())
    }

    pub(super) fn finish(self) -> Result<()> {
        self.change_mode(|mode| mode & !REFUSED_MODE)?;
        let draft = empty_draft(&self.marker)?;
        rename_marker(&self.marker, &draft)?;
        clear(&draft, |_| true)?;
        Ok(fs::remove_dir(&draft).or_else(|_| as_agent(|| fs::remove_dir(&draft)))?)
    }
}

/// Removes what a rebuild has moved aside, once the server streams.
pub(super) fn remove_old_content(side: &Side) -> Result<()> {
    clear_places(side, |name| name.starts_with(OLD) || name == NEW)
}

/// Frees the room of an interrupted copy, because the server goes on with its old content.
pub(in crate::postgres) fn remove_unfinished_copy(side: &Side) -> Result<()> {
    clear_places(side, |name| name == NEW)
}

fn clear_places(side: &Side, is_it: fn(&str) -> bool) -> Result<()> {
    let mut directories =
        files::list(&side.file(LINKS))?.into_iter().chain([side.file("pg_wal"), side.data.clone()]);
    directories.try_for_each(|directory| clear(&directory, is_it))
}

/// Drops the slots of a stopped server that would hold its log forever: Baton's, logical ones, and those whose readers have left.
pub(super) fn drop_slots(side: &Side, primary: &Primary) -> Result<()> {
    const DATABASE: std::ops::Range<usize> = 80..84;
    let of_primary = slots::list(&primary.session)?;
    for slot in files::list(&side.file("pg_replslot"))? {
        let name = files::name(&slot);
        let has_left = name == primary.settings.get("primary_slot_name")
            || of_primary.iter().any(|one| one.name == name && one.reader.is_some());
        let is_logical = fs::read(slot.join("state"))
            .is_ok_and(|state| state.get(DATABASE).is_some_and(|database| database != [0; 4]));
        if name.starts_with(PREFIX) || has_left || is_logical {
            // The server does not start with half of a slot, unless that has this ending.
            let dropped = slot.with_extension("tmp");
            files::rename(&slot, &dropped)?;
            remove(&dropped)?;
            println!("dropped the slot {name}");
        }
    }
    Ok(())
}
