//! Ends what a cancelled or killed verb has left, in any role of the server. A verb that still runs has the lock of the data directory.

use std::fs::File;
use std::path::Path;

use anyhow::Result;
use rustix::process::Signal;

use super::config::AutoConf;
use super::follow::{ServerDirectory, forget_rebuild};
use super::launcher::{is_temporary, runs_temporarily};
use super::layout::LOG;
use super::replay::ONLY_HISTORIES;
use super::side::{STANDBY_SIGNAL, Side};
use crate::host::discard::remove;
use crate::host::files;
use crate::host::owner::owns;
use crate::rescue::{IMPORTED, try_lock};

/// The folder of a rehearsal begins so, and is locked while that runs.
pub(super) const REHEARSAL_PREFIX: &str = "baton-rehearsal.";
/// The draft of a segment that `import` creates.
pub(super) const SEGMENT_PREFIX: &str = "xlogtemp.baton";

/// This is quick enough for each `status`.
pub(super) fn remove_settings(side: &Side) -> Result<()> {
    // The archive stays hidden for as long as it could replace rescued log.
    let has_import = side.file(IMPORTED).exists() && side.file(STANDBY_SIGNAL).exists();
    let is_left = |name: &str, value: &str| {
        is_temporary(name, value) && !(has_import && value.starts_with(ONLY_HISTORIES))
    };
    if (AutoConf::read(side)?.has(is_left) || runs_temporarily(side)?)
        && let Ok(_lock) = try_lock(&side.data)
    {
        if runs_temporarily(side)? {
            side.abort()?;
        }
        AutoConf::edit(side, |file| _ = file.remove(is_left))?;
        side.signal(Signal::HUP)?;
    }
    Ok(())
}

/// For a primary, or a standby that streams. Neither needs an older content, or could withdraw rescued log.
pub(super) fn remove_files(side: &Side) -> Result<()> {
    let mut directories = ServerDirectory::all(side)?;
    directories.retain(|directory| directory.has_leftovers().unwrap_or(false));
    let mut small = files::list(&side.file(LOG))?;
    small.retain(|file| files::name(file).starts_with(SEGMENT_PREFIX));
    small.extend(Some(side.file(IMPORTED)).filter(|file| file.exists()));
    if !(directories.is_empty() && small.is_empty())
        && let Ok(lock) = try_lock(&side.data)
    {
        forget_rebuild(side)?;
        small.iter().try_for_each(|file| files::unlink(file))?;
        // A promotion must not wait for the rest.
        drop(lock);
        directories.iter().try_for_each(|directory| directory.remove_leftovers(side))?;
    }
    let folders = files::list(side.values.get("scratch").as_ref()).unwrap_or_default();
    let rehearsals =
        folders.iter().filter(|folder| files::name(folder).starts_with(REHEARSAL_PREFIX) && owns(folder));
    rehearsals.into_iter().try_for_each(|folder| remove_rehearsal(side, folder))
}

/// An empty folder may be about to get its lock.
fn remove_rehearsal(side: &Side, folder: &Path) -> Result<()> {
    if !files::list(folder)?.is_empty() && File::open(folder)?.try_lock().is_ok() {
        side.at(folder.join("data")).abort()?;
        remove(folder)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::launcher::Launcher;
    use crate::postgres::side::Scratch;

    #[test]
    fn a_temporary_setting_ends_only_after_its_verb() {
        let scratch = Scratch::with("data/PG_VERSION");
        let (side, own) = (&scratch.side, "restore_command = 'cp %f %p'\n");
        std::fs::write(side.file("postgresql.auto.conf"), own).unwrap();
        let text_after_status = || remove_settings(side).map(|()| scratch.text("data/postgresql.auto.conf"));
        let lock = try_lock(&side.data).unwrap();
        let (during, after) = Launcher::without_systemd(side)
            .unwrap()
            .without_archive(|| {
                let during = text_after_status()?;
                lock.unlock()?;
                Ok((during, text_after_status()?))
            })
            .unwrap();
        assert!(during.contains("until Baton"), "{during}");
        assert_eq!(after, own);
    }

    #[test]
    fn files_stay_while_their_verb_has_its_lock() {
        let kept = "baton-copy.a/data/base/1 data/base/5/1 data/global/pg_control";
        let scratch = Scratch::with(&format!(
            "{kept} baton-rehearsal.a/data/base/1 data/baton.imported data/baton.new/base/5/1 \
             data/baton.old.content/base/5/1 data/pg_wal/xlogtemp.baton7"
        ));
        let before = scratch.files();
        let locks = ["data", "baton-rehearsal.a"].map(|name| try_lock(&scratch.path(name)).unwrap());
        remove_files(&scratch.side).unwrap();
        assert_eq!(scratch.files(), before);
        locks.iter().for_each(|lock| lock.unlock().unwrap());
        remove_files(&scratch.side).unwrap();
        assert_eq!(scratch.files(), kept);
    }
}
