//! Flushes sled in the background, so that the journal can reuse its files.

use std::io;
use std::sync::mpsc::{Receiver, channel};

use super::worker::{Worker, closed_error};
use crate::db::Db;

/// A thread that flushes sled on request.
pub(super) struct Checkpoint {
    worker: Worker<u64>,
    db: Db,
    /// The last frame that sled has flushed.
    flushed_through: u64,
    answers: Receiver<io::Result<u64>>,
}

impl Checkpoint {
    pub(super) fn start(db: Db) -> io::Result<Self> {
        let (answer, answers) = channel();
        let flushed = db.clone();
        let worker = Worker::start("baton-checkpoint", move |requests| {
            for through in requests {
                // The receiver is gone once the journal is closed.
                let _ = answer.send(flushed.flush().map(|()| through));
            }
        })?;
        Ok(Self { worker, db, flushed_through: 0, answers })
    }

    /// Asks for a flush. sled must have every entry up to this frame in memory.
    pub(super) fn request_flush(&self, through: u64) {
        // The thread ends only when this value is dropped.
        let _ = self.worker.submit(through);
    }

    /// Waits until sled has flushed this frame. The flush must have been asked for.
    pub(super) fn wait_for(&mut self, through: u64) -> io::Result<()> {
        while self.flushed_through < through {
            self.flushed_through = self.answers.recv().map_err(|_| closed_error())??;
        }
        Ok(())
    }

    /// Flushes sled on the calling thread.
    pub(super) fn flush_now(&self) -> io::Result<()> {
        self.db.flush()
    }
}
