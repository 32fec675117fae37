//! Stored: append-only (see CONTRIBUTING). The file `executing`, which says that the action may have happened,
//! and the file `exit`, which says how it ended.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::PathBuf;

use baton_storage::codec::{self, Record};
use baton_storage::file::{sync_file, write_durably};
use serde::{Deserialize, Serialize};

use super::AttemptDir;
use crate::attempt::{QUERY_TOKEN, Report};

/// The supervisor of an attempt. The start time distinguishes it from a later process with the same pid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SupervisorIdentity {
    pub(crate) boot: String,
    pub(crate) pid: i32,
    /// Clock ticks from the boot to its start.
    pub(crate) start_time: u64,
    /// The supervisor's own cgroup, where one could be made.
    pub(crate) cgroup: Option<PathBuf>,
    /// The attempt. `None` in a record of version 1, which is always about the attempt of its own directory.
    pub(crate) token: Option<u64>,
}

/// The record in version 1.
#[derive(Deserialize)]
struct SupervisorIdentityV1 {
    boot: String,
    pid: i32,
    start_time: u64,
    cgroup: Option<PathBuf>,
}

impl Record for SupervisorIdentity {
    const MAGIC: u8 = 0xa5;
    const VERSION: u16 = 2;

    fn upgrade(_: u16, body: &[u8]) -> Result<Self, codec::Error> {
        let SupervisorIdentityV1 { boot, pid, start_time, cgroup } = codec::decode_body(body)?;
        Ok(SupervisorIdentity { boot, pid, start_time, cgroup, token: None })
    }
}

impl AttemptDir {
    /// The attempt's supervisor; `None` if no record of it can be read.
    pub(crate) fn identity(&self) -> Option<SupervisorIdentity> {
        let paths = [self.executing_path(), self.exit_path(), self.path.join("identity")];
        let records = paths.iter().filter_map(|path| fs::read(path).ok());
        let mut marks = records.filter_map(|bytes| codec::decode_first(&bytes).ok()).map(|(mark, _)| mark);
        marks.find(|mark| self.is_own_identity(mark))
    }

    /// Notes which process supervises the attempt, and that the action may have happened.
    pub(crate) fn mark_executing(&self, identity: &SupervisorIdentity) -> io::Result<()> {
        fs::write(self.executing_path(), codec::encode(identity))
    }

    /// Writes how the attempt ended, without a sync.
    pub(crate) fn write_exit(&self, report: &Report) -> io::Result<()> {
        fs::write(self.exit_path(), codec::encode(report))
    }

    /// Makes the exit record durable.
    pub(crate) fn sync_exit(&self) -> io::Result<()> {
        match sync_file(&self.exit_path()).and_then(|()| self.sync_names()) {
            // The agent has reported this end already and removed the record.
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            synced => synced,
        }
    }

    /// Writes the exit record durably as a new file: after a failed sync, the content of the old file is unknown.
    pub(crate) fn replace_exit(&self, report: &Report) -> io::Result<()> {
        write_durably(&self.exit_path(), &codec::encode(report))?;
        self.sync_names()
    }

    pub(crate) fn exit(&self) -> Option<Report> {
        // A supervisor of an older release writes its record into `executing` and then renames that file to `exit`.
        let paths = [self.exit_path(), self.executing_path(), self.exit_path()];
        paths.iter().find_map(|path| fs::read(path).ok().and_then(|bytes| self.read_exit(&bytes)))
    }

    /// Bytes of a longer, older record may follow the record.
    fn read_exit(&self, bytes: &[u8]) -> Option<Report> {
        let mark = codec::decode_first::<SupervisorIdentity>(bytes).map_or(0, |(_, length)| length);
        let end = Some(&bytes[mark..]).filter(|end| !end.is_empty())?;
        let read = codec::decode_first::<Report>(end).inspect_err(|error| {
            tracing::warn!(folder = %self.path.display(), %error, "unreadable exit record");
        });
        read.ok().map(|(report, _)| report).filter(|report| self.has_token(report.key.token))
    }

    /// Whether the action may have happened. An unreadable `executing` counts as this attempt's.
    pub(super) fn is_marked_executing(&self) -> bool {
        match fs::read(self.executing_path()) {
            Ok(bytes) => codec::decode_first(&bytes).map_or(true, |(mark, _)| self.is_own_identity(&mark)),
            Err(error) => error.kind() != ErrorKind::NotFound,
        }
    }

    fn is_own_identity(&self, mark: &SupervisorIdentity) -> bool {
        mark.token.is_none_or(|token| self.has_token(token))
    }

    fn has_token(&self, token: u64) -> bool {
        token == QUERY_TOKEN || self.path.file_name().is_some_and(|name| name == token.to_string().as_str())
    }

    pub(super) fn executing_path(&self) -> PathBuf {
        self.path.join("executing")
    }

    pub(super) fn exit_path(&self) -> PathBuf {
        self.path.join("exit")
    }
}
