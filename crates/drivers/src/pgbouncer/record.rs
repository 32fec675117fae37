//! What Baton has done to a pooler for one service. It lies beside the pooler's socket, because a hold ends with the host.

use std::collections::BTreeSet;
use std::fs::File;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::fs::OFlags;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use crate::call::Values;
use crate::host::owner::as_agent;
use crate::host::process::Process;
use crate::runtime::holds_within;

const LOCK_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Record {
    /// The id of the last hold.
    pub(super) hold: String,
    /// The databases that Baton may have paused.
    pub(super) held: BTreeSet<String>,
    /// Those of them that Baton may have closed for new clients.
    pub(super) disabled: BTreeSet<String>,
    /// The process that releases them, until they are released.
    pub(super) timer: Option<u32>,
    /// The primary as of the last order, as `HOST:PORT`.
    pub(super) server: String,
    /// The process that leads the pooler to the primary until the next order.
    pub(super) follower: Option<u32>,
    /// When clients were last sent to another server or released, since the boot.
    pub(super) changed_ms: u64,
    /// The pooler did not take Baton's file at the last trial.
    pub(super) fails_reload: bool,
    /// When the primary began to serve, as of the last order. Empty if that was not known.
    pub(super) since: String,
    #[serde(skip)]
    file: Option<File>,
}

/// Waits for another verb. One that is frozen is killed, because any verb can finish the work of one that has died.
pub(super) fn lock(file: &File) -> Result<()> {
    let is_locked = |limit: Duration| holds_within(limit, || Ok(file.try_lock().is_ok()));
    if !is_locked(LOCK_TIMEOUT / 2)? {
        let is_verb =
            |process: &Process| process.is_baton() && process.title().contains(" driver pgbouncer ");
        as_agent(|| {
            Process::all()
                .filter(|one| one.is_frozen() && is_verb(one))
                .for_each(|one| one.signal(Signal::KILL));
        });
        ensure!(is_locked(LOCK_TIMEOUT / 2)?, "an earlier command to PgBouncer has not ended");
    }
    Ok(())
}

impl Record {
    /// No other verb gets the record until this one is dropped.
    pub(super) fn lock(values: &Values) -> Result<Record> {
        let path = Path::new(values.get("socket")).join(format!(
            ".baton.{}.{}",
            values.get("port"),
            values.get("service")
        ));
        let file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .custom_flags(OFlags::NOFOLLOW.bits().cast_signed())
            .open(&path);
        let file = file.with_context(|| format!("cannot open {}", path.display()))?;
        lock(&file)?;
        let text = std::io::read_to_string(&file)?;
        Ok(Record {
            file: Some(file),
            ..serde_json::from_str(text.lines().next().unwrap_or_default()).unwrap_or_default()
        })
    }

    /// One write replaces the first line, so a verb that is killed leaves a whole record.
    pub(super) fn save(&self) -> Result<()> {
        let line = serde_json::to_string(self)? + "\n";
        self.file
            .iter()
            .try_for_each(|file| file.write_all_at(line.as_bytes(), 0))
            .context("cannot record the hold")
    }
}
