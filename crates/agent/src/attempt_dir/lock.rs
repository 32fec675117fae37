//! The lock of an attempt. Only the process that holds it may act.

use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Write};

use baton_storage::codec;
use rustix::fs::{FlockOperation, flock};

use super::AttemptDir;
use crate::attempt::Assignment;

impl AttemptDir {
    /// Writes the assignment and returns its lock, which goes to the supervisor.
    pub(crate) fn assign(&self, assignment: &Assignment) -> io::Result<File> {
        let mut file =
            self.try_lock()?.ok_or_else(|| io::Error::other("another process has locked the attempt"))?;
        file.write_all(&codec::encode(assignment))?;
        Ok(file)
    }

    /// Opens the file that carries the lock, without locking it.
    pub(crate) fn lock_file(&self) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.read(true).write(true);
        match options.open(self.path.join("lock")) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                options.create(true).truncate(false).open(self.path.join("assignment"))
            }
            older_release => older_release,
        }
    }

    /// Takes the lock; `None` while another process holds it. It is released when every copy of the returned file is
    /// closed.
    pub(crate) fn try_lock(&self) -> io::Result<Option<File>> {
        let file = self.lock_file()?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Some(file)),
            Err(rustix::io::Errno::WOULDBLOCK) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Waits until the supervisor is gone, and returns the lock.
    pub(crate) fn wait_for_lock(&self) -> io::Result<File> {
        let file = self.lock_file()?;
        loop {
            match flock(&file, FlockOperation::LockExclusive) {
                Ok(()) => return Ok(file),
                Err(rustix::io::Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
}
