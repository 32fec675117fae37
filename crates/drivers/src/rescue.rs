//! What the verbs `export` and `import` of all drivers have in common.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use baton_plan::managed::{RESCUE_FILE, RESCUE_FROM, RESCUE_LINEAGE, RESCUE_SEEN};

use crate::call::{Outputs, Values};
use crate::exit::refuse;
use crate::host::files;
use crate::runtime::holds_within;

/// An export ends with the first record beyond this size. The leader then asks for the rest.
pub(crate) const MAX_EXPORT_BYTES: u64 = 32 << 20;
/// This file in the data directory describes the imported log, so that a start can withdraw it.
pub(crate) const IMPORTED: &str = "baton.imported";
const LOCK_TIMEOUT: Duration = Duration::from_secs(35);

/// The request for either verb.
pub(crate) struct Transfer {
    pub(crate) file: File,
    pub(crate) lineage: String,
    /// The position of the copy.
    pub(crate) from: u64,
    /// The highest position that the primary is known to have had.
    pub(crate) seen: u64,
}

impl Transfer {
    /// It needs the rights of the agent.
    pub(crate) fn open(values: &Values) -> Result<Transfer> {
        let number =
            |name: &str| values.get(name).parse().with_context(|| format!("the value {name} is no position"));
        let file = File::options().read(true).write(true).open(values.variable(RESCUE_FILE));
        Ok(Transfer {
            file: file.with_context(|| format!("cannot open the file that {RESCUE_FILE} names"))?,
            lineage: values.get(RESCUE_LINEAGE).to_owned(),
            from: number(RESCUE_FROM)?,
            seen: number(RESCUE_SEEN)?,
        })
    }

    pub(crate) fn require_lineage(&self, own: &str) -> Result<()> {
        if own != self.lineage {
            refuse!("the server has the lineage {own:?}, and the rescue is for {:?}", self.lineage);
        }
        Ok(())
    }
}

/// The end of the valid log of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogEnd {
    pub(crate) position: u64,
    /// The server had written more.
    pub(crate) is_damaged: bool,
}

impl LogEnd {
    pub(crate) fn outputs(self) -> Outputs {
        vec![("position", self.position.to_string()), ("damaged", self.is_damaged.to_string())]
    }
}

/// Keeps `import` apart from the verbs that change a role, until the result is dropped. It locks the directory, which needs no room.
pub(crate) fn lock(data: &Path) -> Result<Option<File>> {
    let Some(directory) = files::optional(File::open(data), data)? else { return Ok(None) };
    // Some file systems cannot lock a directory. Only `import` depends on the lock.
    let mut is_locked = false;
    let is_free = holds_within(LOCK_TIMEOUT, || {
        let result = directory.try_lock();
        is_locked = result.is_ok();
        Ok(!matches!(result, Err(std::fs::TryLockError::WouldBlock)))
    })?;
    if !is_free {
        refuse!("another process keeps {} locked; end it", data.display());
    }
    Ok(is_locked.then_some(directory))
}

/// The same lock, if no other verb has it.
pub(crate) fn try_lock(data: &Path) -> Result<File> {
    let directory = File::open(data)?;
    directory.try_lock().with_context(|| format!("cannot lock {}", data.display()))?;
    Ok(directory)
}
