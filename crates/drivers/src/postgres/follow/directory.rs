//! One directory of a server. No other file of the driver deletes data, and each step here can be repeated after a crash.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::save;
use crate::exit::refuse;
use crate::host::discard::remove;
use crate::host::files;
use crate::postgres::layout::{DirectoryKind, GLOBAL, LINKS, LOG};
use crate::postgres::side::Side;

/// Each directory of a server may be a volume of its own, so the new and the old content lie inside it.
pub(super) const NEW: &str = "baton.new";
/// The new content, once the old one is out of its way.
pub(super) const ARRIVING: &str = "baton.next";
const OLD: &str = "baton.old.";
const TRASH: &str = "baton.trash.";

pub(in crate::postgres) struct ServerDirectory {
    pub(super) path: PathBuf,
    pub(super) place: DirectoryKind,
}

pub(super) fn move_all(entries: &[PathBuf], to: &Path) -> Result<()> {
    files::make_directory(to)?;
    for entry in entries {
        fs::rename(entry, files::within(to, entry))
            .with_context(|| format!("cannot move {}", entry.display()))?;
    }
    files::sync(to)
}

impl ServerDirectory {
    pub(super) fn data(side: &Side) -> ServerDirectory {
        ServerDirectory { path: side.data.clone(), place: DirectoryKind::Data }
    }

    pub(super) fn log(side: &Side) -> ServerDirectory {
        let path = side.data.join(fs::read_link(side.file(LOG)).unwrap_or_else(|_| LOG.into()));
        ServerDirectory { path, place: DirectoryKind::Log }
    }

    /// Those that the server has now.
    pub(in crate::postgres) fn all(side: &Side) -> Result<Vec<ServerDirectory>> {
        let major = side.major()?.unwrap_or(0);
        let spaces = files::list(&side.file(LINKS))?.into_iter().filter_map(|path| {
            let oid = files::name(&path).parse().ok()?;
            Some(ServerDirectory { path, place: DirectoryKind::Tablespace { oid, major } })
        });
        Ok(spaces.chain([ServerDirectory::log(side), ServerDirectory::data(side)]).collect())
    }

    pub(super) fn tablespace(&self) -> Option<u32> {
        let DirectoryKind::Tablespace { oid, .. } = self.place else { return None };
        Some(oid)
    }

    fn entries(&self, is_it: impl Fn(&str) -> bool) -> Result<Vec<PathBuf>> {
        Ok(files::list(&self.path)?.into_iter().filter(|entry| is_it(files::name(entry))).collect())
    }

    /// The entries that the server has created.
    pub(super) fn content(&self) -> Result<Vec<PathBuf>> {
        self.entries(|name| self.place.has(name))
    }

    /// The volumes that are mounted inside its content. Baton could neither move nor fill them.
    pub(in crate::postgres) fn mounts(&self) -> Result<Vec<PathBuf>> {
        files::mounts_within(&self.content()?)
    }

    /// Deletes its content where that is. The caller has the proof that the server's data may go.
    pub(super) fn discard_content(&self, side: &Side) -> Result<()> {
        self.content()?.iter().try_for_each(|entry| self.discard(side, entry))
    }

    /// Deletes an entry, once all in it is saved that the server has not created.
    fn discard(&self, side: &Side, entry: &Path) -> Result<()> {
        require_unmounted(&files::mounts_within(&[entry.to_owned()])?)?;
        save::foreign_files(side, self.place, entry)?;
        remove(entry)
    }

    /// Moves the old content aside, and the new one into its place, apart from the control file.
    /// `stays` says whether another entry of the data directory wins against the primary's entry of the same name.
    pub(super) fn swap(&self, side: &Side, stays: impl Fn(&Path) -> bool) -> Result<()> {
        let [new, arriving, old] = [NEW, ARRIVING, &format!("{OLD}content")].map(|name| self.path.join(name));
        if new.exists() {
            // Copies that never start would otherwise fill the disk.
            self.discard_old(side)?;
            remove(&arriving)?;
            move_all(&self.content()?, &old)?;
            files::rename(&new, &arriving)?;
        }
        let mut entries = files::list(&arriving)?;
        entries.retain(|entry| {
            let own = files::within(&self.path, entry);
            match self.place {
                DirectoryKind::Data => {
                    files::name(entry) != GLOBAL && (own.symlink_metadata().is_err() || !stays(&own))
                }
                place => place.has(files::name(entry)),
            }
        });
        let replaced =
            entries.iter().map(|entry| files::within(&self.path, entry)).filter(|own| own.exists());
        move_all(&Vec::from_iter(replaced), &old)?;
        move_all(&entries, &self.path)
    }

    /// Whether an earlier rebuild has put its content in place, and that has never streamed.
    pub(super) fn has_old(&self) -> Result<bool> {
        Ok(!self.entries(|name| name.starts_with(OLD))?.is_empty())
    }

    fn discard_old(&self, side: &Side) -> Result<()> {
        for old in self.entries(|name| name.starts_with(OLD))? {
            // A file with such a name is not Baton's.
            if old.is_dir() && !old.is_symlink() {
                files::list(&old)?.iter().try_for_each(|entry| self.discard(side, entry))?;
                remove(&old)?;
            }
        }
        Ok(())
    }

    pub(in crate::postgres) fn has_leftovers(&self) -> Result<bool> {
        let is_left =
            |name: &str| [NEW, ARRIVING].contains(&name) || name.starts_with(OLD) || name.starts_with(TRASH);
        Ok(!self.entries(is_left)?.is_empty())
    }

    /// Gives up new content that has not got into its place. That is quick, and needs the lock of the data directory.
    pub(super) fn abandon_new(&self) -> Result<()> {
        self.entries(|name| [NEW, ARRIVING].contains(&name))?.iter().try_for_each(|entry| {
            files::rename(entry, &self.path.join(format!("{TRASH}{}", fastrand::u64(..))))
        })
    }

    pub(in crate::postgres) fn empty_trash(&self) -> Result<()> {
        self.entries(|name| name.starts_with(TRASH))?.iter().try_for_each(|entry| remove(entry))
    }

    /// Deletes all that a rebuild has put aside. The caller has seen the server run with its present content.
    pub(in crate::postgres) fn remove_leftovers(&self, side: &Side) -> Result<()> {
        self.empty_trash()?;
        self.discard_old(side)
    }
}

pub(super) fn require_unmounted(mounts: &[PathBuf]) -> Result<()> {
    if let Some(mount) = mounts.first() {
        refuse!(
            "a volume is mounted at {}, which a rebuild must replace; unmount it, or copy the server by hand",
            mount.display()
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::side::Scratch;

    const SEGMENT: &str = "000000010000000000000002";

    #[test]
    fn the_log_volume_keeps_all_that_the_server_has_not_created() {
        let scratch = Scratch::with(&format!(
            "log/{SEGMENT} log/archive/{SEGMENT} log/dump.sql log/baton.new/{SEGMENT} log/baton.new/archive/of-primary"
        ));
        let log = ServerDirectory { path: scratch.path("log"), place: DirectoryKind::Log };
        log.swap(&scratch.side, |_| false)
            .and(log.abandon_new())
            .and(log.remove_leftovers(&scratch.side))
            .unwrap();
        assert_eq!(scratch.files(), format!("log/{SEGMENT} log/archive/{SEGMENT} log/dump.sql"));
        assert!(scratch.text(&format!("log/{SEGMENT}")).contains(NEW));
        log.discard_content(&scratch.side).unwrap();
        assert_eq!(scratch.files(), format!("log/archive/{SEGMENT} log/dump.sql"));
    }

    #[test]
    fn a_foreign_file_in_the_old_content_is_saved_before_that_is_deleted() {
        let scratch = Scratch::with(
            "data/base/5/1 data/base/5/notes.txt data/extension/7 data/key \
             data/baton.new/base/5/2 data/baton.new/extension/8 data/baton.new/key",
        );
        let (side, data) = (&scratch.side, ServerDirectory::data(&scratch.side));
        data.swap(side, |own| !own.is_dir())
            .and(data.abandon_new())
            .and(data.remove_leftovers(side))
            .unwrap();
        assert_eq!(
            scratch.files(),
            "data/base/5/2 data/extension/8 data/key \
             data.baton-log/directories/base/5/notes.txt data.baton-log/directories/extension/7"
        );
        assert_eq!(scratch.text("data/key"), "data/key");
    }

    #[test]
    fn nothing_is_deleted_while_a_foreign_file_cannot_be_saved() {
        let files = "data/base/5/1 data/base/5/notes.txt data/baton.old.content/base/dump.sql data.baton-log";
        let scratch = Scratch::with(files);
        let data = ServerDirectory::data(&scratch.side);
        assert!(
            data.discard_content(&scratch.side).is_err() && data.remove_leftovers(&scratch.side).is_err()
        );
        assert_eq!(scratch.files(), files);
    }

    #[test]
    fn a_mounted_volume_refuses_a_rebuild() {
        assert!(require_unmounted(&["/data/base/5".into()]).is_err() && require_unmounted(&[]).is_ok());
    }
}
