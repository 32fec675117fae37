//! The agent's start on its data directory. One agent at a time may use it. If its journal is lost or damaged, the
//! agent ends everything that earlier agents left running, and begins a new journal with a new ID.

use std::fs::{self, File, OpenOptions};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use anyhow::{Context, bail};
use baton_storage::file::{create_folder_durably, sync_folder};
use baton_storage::log::random_id;
use rustix::fs::{FlockOperation, flock};

use crate::attempt_dir::AttemptDir;
use crate::journal::{self, Contents, Error, Fact, Facts, Open};
use crate::orphans;
use crate::os::host;

/// How often the agent tries to take the lock before it reports another agent: a killed agent needs a moment to exit.
const LOCK_ATTEMPTS: u32 = 20;
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The data directory, locked until this is dropped.
pub(crate) struct DataDir {
    path: PathBuf,
    _lock: File,
}

impl DataDir {
    /// Opens the directory, and creates it if it is missing.
    ///
    /// # Errors
    /// If another `process` uses it, or the file system refuses.
    pub(crate) fn open(data_dir: &Path, process: &str) -> anyhow::Result<DataDir> {
        let shown = data_dir.display();
        create_folder_durably(data_dir)
            .with_context(|| format!("the data folder {shown} cannot be created"))?;
        let path = fs::canonicalize(data_dir)?;
        let lock = OpenOptions::new().create(true).truncate(false).write(true).open(path.join("lock"))?;
        let mut tries = LOCK_ATTEMPTS;
        loop {
            match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) => return Ok(DataDir { path, _lock: lock }),
                Err(rustix::io::Errno::WOULDBLOCK) if tries > 0 => thread::sleep(LOCK_RETRY_INTERVAL),
                Err(rustix::io::Errno::WOULDBLOCK) => {
                    bail!(
                        "another {process} is using {shown}: stop it, or give this one a --data-dir of its own"
                    )
                }
                Err(error) => return Err(error).context(format!("{shown}/lock cannot be locked")),
            }
            tries -= 1;
        }
    }

    /// The absolute path without links. The environment of every step has it.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn journal(&self) -> PathBuf {
        self.path.join("journal")
    }

    /// Reads the journal or begins a new one, and prepares the directory for attempts.
    ///
    /// # Errors
    /// If a newer Baton wrote the journal, or the file system refuses.
    pub(crate) fn recover(&self) -> anyhow::Result<Contents> {
        let contents = self.read_or_replace_journal()?;
        let attempts = self.path.join("attempts");
        create_folder_durably(&attempts)?;
        AttemptDir::remove_spares(&attempts)?;
        Ok(contents)
    }

    /// Reads the journal. If it is lost or damaged, ends everything that its attempts left on this host and begins a
    /// new one.
    fn read_or_replace_journal(&self) -> anyhow::Result<Contents> {
        let why = match journal::read(&self.journal()) {
            Ok(contents) => match self.find_unjournaled_attempt(&contents.facts)? {
                None => {
                    self.clear_leftovers(&contents.facts)?;
                    return Ok(contents);
                }
                Some(token) => format!(
                    "the journal has no record of the attempt with token {token}, which ran on this host"
                ),
            },
            Err(why @ (Error::Missing | Error::Damaged { .. })) => why.to_string(),
            Err(error) => return Err(error.into()),
        };
        let kept = self.move_damaged_journal()?;
        let reports = orphans::end_all_unfinished(&self.path)?;
        let incarnation = random_id()?;
        let kept = kept.map(|kept| kept.display().to_string());
        tracing::info!(%incarnation, why, kept, "starting a new journal");
        // The exit records that are still on disk may resolve an unknown outcome (R7).
        let facts = reports.into_iter().map(Fact::Finished).collect();
        Ok(journal::create(&self.journal(), &incarnation, &facts)?)
    }

    /// The token of an attempt that acted and is not in the journal: lines of the journal are missing.
    fn find_unjournaled_attempt(&self, facts: &Facts) -> anyhow::Result<Option<u64>> {
        for (token, attempt) in AttemptDir::all(&self.path.join("attempts"))? {
            let files = attempt.inspect_unlocked();
            let known = facts.open.get(&token).is_some_and(Open::has_started);
            if known || !files.executing {
                continue;
            }
            let assignment = attempt.assignment();
            let explained = assignment.is_ok_and(|assignment| {
                let newest = facts.newest.of(&assignment.key);
                assignment.probe || newest.is_some_and(|newest| newest >= token)
            });
            if !explained {
                return Ok(Some(token));
            }
        }
        Ok(None)
    }

    /// Removes the directories of an earlier agent's probes, and of attempts that were acknowledged right before it
    /// died.
    fn clear_leftovers(&self, facts: &Facts) -> anyhow::Result<()> {
        let boot = host::boot_id()?;
        orphans::end_newer_than(&self.path, facts.newest_token());
        for (token, attempt) in AttemptDir::all(&self.path.join("attempts"))? {
            if facts.open.get(&token).is_some_and(Open::has_started) {
                continue;
            }
            if attempt.exit().is_none() {
                orphans::end_attempt(&self.path, token, attempt.identity(), &boot);
            }
            attempt.remove()?;
        }
        Ok(orphans::remove_unused_cgroups(&self.path)?)
    }

    fn move_damaged_journal(&self) -> anyhow::Result<Option<PathBuf>> {
        let journal = self.journal();
        if !journal.exists() {
            return Ok(None);
        }
        let names = (1..).map(|number| self.path.join(format!("journal.damaged-{number}")));
        let mut free = names.filter(|name| !name.exists());
        let kept = free.next().context("no free name for the damaged journal")?;
        fs::rename(&journal, &kept)?;
        sync_folder(&self.path)?;
        Ok(Some(kept))
    }
}
