//! Stored: append-only (see CONTRIBUTING). `attempts/TOKEN/`, the directory of one attempt. An agent and a
//! supervisor talk through its files, so that either may die at any moment.
//!
//! | file | written by | content |
//! |---|---|---|
//! | `assignment` | agent | what to do; locked while the supervisor may act, the only proof that it is alive |
//! | `executing` | supervisor | its process, its cgroup and the attempt; from then on, the action may have happened |
//! | `output` | the step | `key=value` lines |
//! | `outputs` | supervisor | the outputs of earlier steps |
//! | `ready` | supervisor | the outputs of a step with `lasts`, once its process is ready |
//! | `exit` | supervisor | how the attempt ended |
//! | `stop` | agent | why the attempt has to end |
//! | `log` | supervisor | why the supervisor failed |
//! | `tombstone` | agent, synced | the attempt never started and never will |
//!
//! When a process dies, the kernel still has the other files, synced or not. After a power cut the journal decides: an
//! attempt that it calls started may have acted. So only the end of an attempt has to be synced. The agent syncs it in
//! its journal before it reports it. The supervisor syncs `exit`, because there may be no agent.
//!
//! An agent adopts the attempts of older releases, whose directories differ:
//!
//! - A directory may have been reused, with the files of an earlier attempt. So `executing` and `exit` count only if
//!   they name this attempt, and bytes of a longer, older record may follow a record.
//! - The lock may be on a file `lock`, and the supervisor's process in a file `identity`.
//! - The end may have been written into `executing`, which is then renamed to `exit`.

mod exit;
mod lock;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use baton_storage::codec;
use baton_storage::file::{create_folder_durably, sync_folder, write_durably};
use baton_storage::sabotage::{self, Bug};

use crate::attempt::Assignment;
use crate::ledger::AttemptFiles;
use crate::os::process::Process;

pub(crate) use exit::SupervisorIdentity;

/// What the directory of an attempt shows without checking its lock.
pub fn inspect_attempt(folder: &Path) -> AttemptFiles {
    AttemptDir::at(folder).inspect_unlocked()
}

/// The files of a forgotten attempt, in the order in which they are removed. The proof that the attempt acted goes
/// before `assignment`: otherwise an agent that is killed in between would find an attempt that acted and that no
/// journal explains, and would take its journal for damaged.
const REMOVED_FIRST: [&str; 6] = ["executing", "exit", "output", "outputs", "log", "assignment"];

/// The directory of an attempt. Neither it nor its files need exist.
#[derive(Debug, Clone)]
pub(crate) struct AttemptDir {
    path: PathBuf,
}

impl AttemptDir {
    /// The directories of all attempts below `attempts`, by token.
    pub(crate) fn all(attempts: &Path) -> io::Result<Vec<(u64, AttemptDir)>> {
        let entries = match fs::read_dir(attempts) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let mut all = Vec::new();
        for entry in entries {
            let entry = entry?;
            if let Some(token) = entry.file_name().to_str().and_then(|name| name.parse().ok()) {
                all.push((token, AttemptDir::at(&entry.path())));
            }
        }
        all.sort_by_key(|(token, _)| *token);
        Ok(all)
    }

    /// Removes the directories below `attempts` that an agent of an older release kept for reuse.
    pub(crate) fn remove_spares(attempts: &Path) -> io::Result<()> {
        for entry in fs::read_dir(attempts)? {
            let entry = entry?;
            if entry.file_name().as_encoded_bytes().starts_with(b"spare-") {
                fs::remove_dir_all(entry.path())?;
            }
        }
        Ok(())
    }

    pub(crate) fn at(path: &Path) -> AttemptDir {
        AttemptDir { path: path.to_owned() }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The agent's data directory, two levels up.
    pub(crate) fn home(&self) -> &Path {
        self.path.ancestors().nth(2).unwrap_or(&self.path)
    }

    pub(crate) fn output(&self) -> PathBuf {
        self.path.join("output")
    }

    /// The outputs of earlier steps, as JSON.
    pub(crate) fn outputs(&self) -> PathBuf {
        self.path.join("outputs")
    }

    /// Creates the directory. Its name becomes durable with the first file that is made durable in it.
    pub(crate) fn create(&self) -> io::Result<()> {
        match fs::create_dir(&self.path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
            Err(error) if error.kind() == ErrorKind::NotFound => create_folder_durably(&self.path),
            made => made,
        }
    }

    /// Makes the names in the directory durable, and the directory's own name.
    fn sync_names(&self) -> io::Result<()> {
        sync_folder(&self.path)?;
        self.path.parent().map_or(Ok(()), sync_folder)
    }

    /// Removes the directory with everything in it. The usual files are removed by name, which is cheaper than a
    /// listing.
    pub(crate) fn remove(&self) -> io::Result<()> {
        for name in REMOVED_FIRST {
            // If a file cannot be removed, removing the directory fails below.
            let _ = fs::remove_file(self.path.join(name));
        }
        let removed = fs::remove_dir(&self.path).or_else(|error| match error.kind() {
            ErrorKind::DirectoryNotEmpty => fs::remove_dir_all(&self.path),
            _ => Err(error),
        });
        match removed {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Where the supervisor's own messages go.
    pub(crate) fn create_log(&self) -> io::Result<File> {
        File::create(self.path.join("log"))
    }

    /// The first bytes of the supervisor's messages, if there are any.
    pub(crate) fn read_log(&self) -> Option<String> {
        let mut bytes = Vec::new();
        File::open(self.path.join("log")).ok()?.take(500).read_to_end(&mut bytes).ok()?;
        let text = String::from_utf8_lossy(&bytes).trim().to_owned();
        (!text.is_empty()).then_some(text)
    }

    pub(crate) fn assignment(&self) -> io::Result<Assignment> {
        let bytes = fs::read(self.path.join("assignment"))?;
        codec::decode_first(&bytes).map(|(assignment, _)| assignment).map_err(io::Error::other)
    }

    /// Notes durably that the attempt is over.
    pub(crate) fn write_tombstone(&self) -> io::Result<()> {
        write_durably(&self.path.join("tombstone"), b"")?;
        self.sync_names()
    }

    pub(crate) fn has_tombstone(&self) -> bool {
        self.path.join("tombstone").exists()
    }

    pub(crate) fn write_stop(&self, reason: &str) -> io::Result<()> {
        let draft = self.path.join("stop.new");
        fs::write(&draft, reason)?;
        fs::rename(draft, self.path.join("stop"))
    }

    pub(crate) fn stop_reason(&self) -> Option<String> {
        fs::read_to_string(self.path.join("stop")).ok()
    }

    pub(crate) fn write_ready(&self, outputs: &BTreeMap<String, String>) -> io::Result<()> {
        let draft = self.path.join("ready.new");
        fs::write(&draft, serde_json::to_vec(outputs)?)?;
        fs::rename(draft, self.path.join("ready"))
    }

    pub(crate) fn ready_outputs(&self) -> Option<BTreeMap<String, String>> {
        serde_json::from_slice(&fs::read(self.path.join("ready")).ok()?).ok()
    }

    /// What the directory shows, and whether a supervisor is alive.
    pub(crate) fn inspect(&self) -> io::Result<AttemptFiles> {
        if !self.path.exists() {
            return Ok(AttemptFiles::default());
        }
        // The lock first: an exit record written between the two checks is then still seen.
        let locked = match sabotage::planted(Bug::AdoptByPid) {
            true => self.identity().is_some_and(|identity| Process::find(identity.pid).is_some()),
            false => self.try_lock()?.is_none(),
        };
        Ok(AttemptFiles { locked, ..self.inspect_unlocked() })
    }

    /// What the directory shows when no supervisor is alive.
    pub(crate) fn inspect_unlocked(&self) -> AttemptFiles {
        let exit = self.exit();
        AttemptFiles { locked: false, executing: exit.is_some() || self.is_marked_executing(), exit }
    }
}
