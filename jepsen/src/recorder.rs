//! Writes the history while it happens, and knows what is under way.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use anyhow::Context as _;
use serde_json::Value;

use crate::history::{Kind, Op, Process};

/// Nanoseconds on the monotonic clock, which no fault changes and all processes of this machine share.
pub(crate) fn monotonic_ns() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64
}

/// Records all operations.
#[derive(Debug)]
pub(crate) struct Recorder {
    /// On the clock of [`monotonic_ns`].
    origin_ns: u64,
    written: Mutex<(File, u64)>,
    next_process: AtomicU64,
    pending_starts: AtomicU64,
    acknowledged_count: AtomicU64,
}

impl Recorder {
    /// Begins a history; time counts from here.
    ///
    /// # Errors
    /// If the file cannot be made.
    pub(crate) fn create(path: &Path) -> anyhow::Result<Recorder> {
        let file = File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(Recorder {
            origin_ns: monotonic_ns(),
            written: Mutex::new((file, 0)),
            next_process: AtomicU64::new(0),
            pending_starts: AtomicU64::new(0),
            acknowledged_count: AtomicU64::new(0),
        })
    }

    pub(crate) fn origin_ns(&self) -> u64 {
        self.origin_ns
    }

    /// Nanoseconds since the beginning.
    pub(crate) fn now(&self) -> u64 {
        monotonic_ns() - self.origin_ns
    }

    /// An unused process id.
    pub(crate) fn new_process(&self) -> u64 {
        self.next_process.fetch_add(1, Ordering::Relaxed)
    }

    /// Starts of runs that wait for their answer.
    pub(crate) fn pending_starts(&self) -> u64 {
        self.pending_starts.load(Ordering::Relaxed)
    }

    /// Starts, decisions and writes that were acknowledged to a client.
    pub(crate) fn acknowledged_count(&self) -> u64 {
        self.acknowledged_count.load(Ordering::Relaxed)
    }

    /// Records an event of the nemesis.
    pub(crate) fn note(&self, f: &str, value: Value) {
        self.write(Kind::Info, Process::Nemesis, f, value, None);
    }

    pub(crate) fn write(&self, kind: Kind, process: Process, f: &str, value: Value, error: Option<String>) {
        if f == "start" {
            match kind {
                Kind::Invoke => self.pending_starts.fetch_add(1, Ordering::Relaxed),
                _ => self.pending_starts.fetch_sub(1, Ordering::Relaxed),
            };
        }
        if kind == Kind::Ok && matches!(f, "start" | "decide" | "write") {
            self.acknowledged_count.fetch_add(1, Ordering::Relaxed);
        }
        let mut written = self.written.lock().unwrap_or_else(PoisonError::into_inner);
        let (file, count) = &mut *written;
        // Read inside the lock, so that time never runs backwards in the file.
        let op = Op { index: *count, time: self.now(), kind, process, f: f.into(), value, node: None, error };
        *count += 1;
        // Checkers would judge a history with holes; it is better to have none.
        writeln!(file, "{}", op.line()).expect("the history can be written");
    }
}
