//! Replaces the content of a server. Nothing else in its directories is changed, so no file of a person is ever put back.
//!
//! New content grows in a folder inside of each directory. `rewind` and `copy` fill those folders, and `directory` puts them in place.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::directory::{ARRIVING, NEW, ServerDirectory, move_all, require_unmounted};
use super::save::{self, Saved};
use crate::host::discard::remove;
use crate::host::files;
use crate::postgres::config::{AUTO_CONF, AutoConf};
use crate::postgres::launcher::Launcher;
use crate::postgres::layout::{CONTROL_FILE, DirectoryKind, GLOBAL, LINKS, LOG};
use crate::postgres::side::{REFUSED_MODE, STANDBY_SIGNAL, Side, VERSION_FILE};
use crate::rescue;

/// This folder in the data directory proves that the old content may go. It has the server's links to its tablespaces.
const MARKER: &str = "baton.rebuild";
/// In the marker: all of the new content is on disk.
const COMPLETE: &str = "complete";
/// In the marker: the control file of the old content.
const OLD_CONTROL: &str = "pg_control";

/// A rebuild of a server whose log is saved.
pub(super) struct Rebuild<'a> {
    pub(super) side: &'a Side,
    launcher: &'a Launcher<'a>,
    /// The data directory, that of the log, and then those of the primary's tablespaces.
    pub(super) directories: Vec<ServerDirectory>,
    _lock: Option<File>,
}

impl Side {
    /// Whether a rebuild has given the data up, and has not finished. A restore brings a control file, and so ends the marker.
    pub(in crate::postgres) fn is_incomplete(&self) -> bool {
        self.file(MARKER).exists() && !self.file(CONTROL_FILE).exists() || super::legacy::is_incomplete(self)
    }
}

/// Gives the data up. `holder` has the links to the tablespaces.
pub(super) fn create_marker(side: &Side, holder: &Path) -> Result<()> {
    let (marker, links) = (side.file(MARKER), holder.join(LINKS));
    remove(&marker)?;
    files::make_directory(&marker.join(LINKS))?;
    for link in files::list(&links)?.iter().filter(|entry| entry.is_symlink()) {
        files::copy(link, &files::within(&marker.join(LINKS), link))?;
    }
    if side.file(CONTROL_FILE).exists() {
        files::rename(&side.file(CONTROL_FILE), &marker.join(OLD_CONTROL))?;
        files::sync(&side.file(GLOBAL))?;
    }
    Ok(())
}

/// Forgets a rebuild that has ended, or that has not given the data up. It needs the lock of the data directory.
pub(in crate::postgres) fn forget(side: &Side) -> Result<()> {
    if !side.is_incomplete() {
        remove(&side.file(MARKER))?;
        ServerDirectory::all(side)?.iter().try_for_each(ServerDirectory::abandon_new)?;
    }
    Ok(())
}

impl<'a> Rebuild<'a> {
    /// `spaces` are the primary's tablespaces, each with its place there.
    pub(super) fn new(
        launcher: &'a Launcher<'a>,
        _: Saved,
        spaces: impl Iterator<Item = (DirectoryKind, PathBuf)>,
    ) -> Result<Rebuild<'a>> {
        let side = launcher.side;
        let links = if side.is_incomplete() { side.file(MARKER) } else { side.data.clone() }.join(LINKS);
        let mut directories = vec![ServerDirectory::data(side), ServerDirectory::log(side)];
        for (place, path) in spaces {
            let mut directory = ServerDirectory { path, place };
            let link = links.join(directory.tablespace().unwrap_or(0).to_string());
            match fs::read_link(link) {
                Ok(own) => directory.path = side.file(LINKS).join(own),
                Err(_) => ensure!(
                    directory.content()?.is_empty(),
                    "the tablespace {} has files that may belong to another server; move them away",
                    directory.path.display()
                ),
            }
            ensure!(
                !directory.path.starts_with(&side.data),
                "the tablespace {} is inside the data directory; move it out, or copy the server by hand",
                directory.path.display()
            );
            directories.push(directory);
        }
        directories.iter().try_for_each(|directory| require_unmounted(&directory.mounts()?))?;
        directories.iter().try_for_each(|directory| files::make_directory(&directory.path))?;
        // A directory that has not existed has no lock yet.
        let _lock = rescue::try_lock(&side.data).ok();
        Ok(Rebuild { side, launcher, directories, _lock })
    }

    /// Gives the old content up. That happens as late as possible, because it may be the last with data.
    pub(super) fn mark(&self) -> Result<()> {
        if !self.side.is_incomplete() {
            create_marker(self.side, &self.side.data)?;
        }
        // A boot or a person may have started the server meanwhile.
        self.launcher.abort()?;
        // From now on, the content of a tablespace is this server's.
        self.link_tablespaces(&self.side.file(MARKER), |directory| directory.path.clone())
    }

    fn link_tablespaces(&self, holder: &Path, target: impl Fn(&ServerDirectory) -> PathBuf) -> Result<()> {
        for (oid, directory) in self.directories.iter().filter_map(|one| Some((one.tablespace()?, one))) {
            let (link, draft) = (holder.join(LINKS).join(oid.to_string()), holder.join("baton.draft"));
            files::unlink(&draft)?;
            symlink(target(directory), &draft)
                .with_context(|| format!("cannot create {}", link.display()))?;
            files::rename(&draft, &link)?;
        }
        Ok(())
    }

    /// Makes the old content the beginning of the new one, for a rewind. pg_rewind deletes all that the primary lacks,
    /// so it gets a server that has nothing but its content.
    pub(super) fn isolate_content(&self) -> Result<Side> {
        let (side, new) = (self.side, self.new_side());
        for directory in &self.directories {
            directory
                .content()?
                .iter()
                .try_for_each(|entry| save::foreign_files(side, directory.place, entry))?;
        }
        self.mark()?;
        for directory in &self.directories {
            remove(&directory.path.join(NEW))?;
            move_all(&directory.content()?, &directory.path.join(NEW))?;
        }
        files::rename(&side.file(MARKER).join(OLD_CONTROL), &new.file(CONTROL_FILE))?;
        files::copy(&side.file(VERSION_FILE), &new.file(VERSION_FILE))?;
        symlink(ServerDirectory::log(side).path.join(NEW), new.file(LOG))?;
        files::list(&new.file(LINKS))?
            .iter()
            .filter(|entry| entry.is_symlink())
            .try_for_each(|link| files::unlink(link))?;
        self.link_tablespaces(&new.data, |directory| directory.path.join(NEW))?;
        Ok(new)
    }

    fn new_side(&self) -> Side {
        self.side.at(self.side.file(NEW))
    }

    /// Removes unfinished new content, and the old content too if the file gives that up.
    pub(super) fn make_room(&self) -> Result<()> {
        files::unlink(&self.side.file(MARKER).join(COMPLETE))?;
        for directory in &self.directories {
            directory.abandon_new()?;
            directory.empty_trash()?;
            if self.side.values.get("delete") == "first" {
                self.mark()?;
                directory.discard_content(self.side)?;
            }
        }
        Ok(())
    }

    pub(super) fn has_new_content(&self) -> bool {
        self.side.is_incomplete() && self.side.file(MARKER).join(COMPLETE).exists()
    }

    /// Removes from the new content what belongs to the primary alone.
    pub(super) fn note_new_content(&self) -> Result<()> {
        let new = self.new_side();
        let is_primarys = |name: &str| name.starts_with("baton.") || [LOG, "recovery.signal"].contains(&name);
        files::list(&new.data)?
            .iter()
            .filter(|entry| is_primarys(files::name(entry)))
            .try_for_each(|entry| remove(entry))?;
        // A new disk gets the settings of the primary, but not its name.
        if !new.file(AUTO_CONF).is_symlink() {
            AutoConf::edit(&new, |file| _ = file.remove(|name, _| name == "primary_conninfo"))?;
        }
        files::sync(&new.data)?;
        self.mark()?;
        files::touch(&self.side.file(MARKER).join(COMPLETE))
    }

    /// Puts all of the new content in place, apart from the control file.
    pub(super) fn swap(&self) -> Result<()> {
        let side = self.side;
        let kept = save::own_entries(side, &self.launcher.config()?)?;
        self.directories
            .iter()
            .try_for_each(|one| one.swap(side, |entry| kept.iter().any(|own| own == entry)))?;
        self.link_tablespaces(&side.data, |directory| directory.path.clone())?;
        files::touch(&side.file(STANDBY_SIGNAL))
    }

    /// Lets the new content count.
    pub(super) fn finish(self) -> Result<()> {
        let side = self.side;
        let mode = fs::metadata(&side.data)?.mode() & !REFUSED_MODE;
        fs::set_permissions(&side.data, Permissions::from_mode(mode))
            .with_context(|| format!("{side} must belong to the server's user"))?;
        files::rename(&side.file(ARRIVING).join(GLOBAL), &side.file(GLOBAL))?;
        forget(side)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::side::Scratch;

    #[test]
    fn a_marker_counts_only_until_somebody_brings_a_control_file() {
        let scratch =
            Scratch::with("data/PG_VERSION data/base/5/1 data/global/pg_control data/baton.new/base/5/2");
        let side = &scratch.side;
        assert!(Saved::earlier(side).unwrap().is_none());
        create_marker(side, &side.data).and(forget(side)).unwrap();
        assert!(side.is_incomplete() && Saved::earlier(side).unwrap().is_some() && side.file(NEW).exists());

        fs::write(side.file(CONTROL_FILE), "restored").unwrap();
        assert!(!side.is_incomplete() && Saved::earlier(side).unwrap().is_none());
        forget(side).unwrap();
        fs::remove_file(side.file(CONTROL_FILE)).unwrap();
        assert!(Saved::earlier(side).unwrap().is_none(), "a lost control file alone is no proof");
        assert!(!side.file(NEW).exists() && side.file("base/5/1").exists());
    }

    #[test]
    fn a_tablespace_that_the_server_has_never_had_is_not_replaced() {
        let scratch = Scratch::with("space/PG_15_202209061/5/1 space/PG_14_202107181/5/1");
        let launcher = Launcher::without_systemd(&scratch.side).unwrap();
        let begin = |major| {
            let spaces = [(DirectoryKind::Tablespace { oid: 7, major }, scratch.path("space"))].into_iter();
            Rebuild::new(&launcher, Saved::earlier(&scratch.side).unwrap().unwrap(), spaces).is_ok()
        };
        assert_eq!([15, 16].map(begin), [false, true]);
    }

    #[test]
    fn a_rewind_sees_no_file_of_a_person() {
        let scratch = Scratch::with(
            "data/PG_VERSION data/base/5/1 data/base/dump.sql data/global/pg_control data/key \
             data/pg_wal/00000002.history data/pg_wal/archive/1",
        );
        let launcher = Launcher::without_systemd(&scratch.side).unwrap();
        Rebuild::new(&launcher, Saved::for_test(), [].into_iter()).unwrap().isolate_content().unwrap();
        assert_eq!(
            scratch.files(),
            "data/PG_VERSION data/baton.new/PG_VERSION data/baton.new/base/5/1 data/baton.new/base/dump.sql \
             data/baton.new/global/pg_control data/key data/pg_wal/archive/1 data/pg_wal/baton.new/00000002.history \
             data.baton-log/directories/base/dump.sql"
        );
        assert!(scratch.side.is_incomplete());
    }
}
