//! Frees the space of purged entries a little at a time, on its own thread. One large removal on Raft's thread can cost
//! a leader its leadership.

use std::io;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use super::OnFailure;
use super::records::Entry;
use super::worker::Worker;
use crate::table::Table;

const MAX_PARTS_PER_BATCH: usize = 256;
const BATCH_INTERVAL: Duration = Duration::from_millis(2);

pub(super) struct Sweeper(Worker<u64>);

impl Sweeper {
    pub(super) fn start(entries: Table<Entry>, on_failure: OnFailure) -> io::Result<Self> {
        let sweep = move |throughs| sweep_all(&entries, &throughs).unwrap_or_else(|error| on_failure(&error));
        Worker::start("baton-sweep", sweep).map(Self)
    }

    /// Removes entries up to `through` in the background.
    pub(super) fn sweep(&self, through: u64) {
        // The thread ends early only after a failure, which it has reported.
        let _ = self.0.submit(through);
    }
}

fn sweep_all(entries: &Table<Entry>, throughs: &Receiver<u64>) -> io::Result<()> {
    while let Ok(first) = throughs.recv() {
        let through = throughs.try_iter().fold(first, u64::max);
        while entries.remove_through(through, MAX_PARTS_PER_BATCH)? {
            std::thread::sleep(BATCH_INTERVAL);
        }
    }
    Ok(())
}
