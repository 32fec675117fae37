//! Opens sled so that what it acknowledges is durable. If that fails, the error explains the cause in a sentence.

use std::fs::{self, File};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use rustix::fs::{FlockOperation, flock};
use rustix::time::{ClockId, clock_gettime};

use crate::advice::REPLACE;
use crate::ballast;
use crate::codec::Record;
use crate::file;
use crate::layout::{self, Prefix};
use crate::sync;
use crate::table::Table;

const CACHE_BYTES: u64 = 32 * 1024 * 1024;

/// The limit for reading one key. It counts processor time, so a slow disk or a frozen process does not look damaged.
const MAX_READ_CPU_SECONDS: i64 = 3;
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Why a database was not opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process has it open.
    #[error(
        "{} is in use by another process: stop that one, or give this one a folder of its own", .0.display()
    )]
    Locked(PathBuf),
    /// The disk is full.
    #[error("the disk of {} is full: make room and start again, nothing is lost", .0.display())]
    Full(PathBuf),
    /// Its bytes are damaged.
    #[error(
        "{} cannot be read ({reason}): this member must not vote with a log it may have forgotten. {advice}",
        .folder.display(), advice = REPLACE
    )]
    Unreadable {
        /// The database's folder.
        folder: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// The program was built so that a flush does not sync.
    #[error(
        "a flush of {} did not reach the disk: this program was linked without its own \
         sync_file_range and would lose acknowledged data; build it as the repository does", .0.display()
    )]
    NotDurable(PathBuf),
    /// Any other error of the file system.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// An open database.
#[derive(Clone)]
pub struct Db {
    // Dropped before the lock: no other process may open the folder while sled still uses it.
    sled: sled::Db,
    folder: PathBuf,
    _lock: Arc<File>,
}

impl Db {
    /// Opens or creates the database in `folder`, and locks the folder until it is dropped.
    ///
    /// # Errors
    /// As [`OpenError`]; the folder is never wiped.
    pub fn open(folder: &Path) -> Result<Self, OpenError> {
        file::create_folder_durably(folder)?;
        let lock = lock(folder)?;
        remove_unfinished_settings(folder)?;
        ballast::create(folder)?;
        let sled = match open_sled(folder) {
            Err(OpenError::Full(_)) => {
                ballast::release(folder)?;
                open_sled(folder)?
            }
            other => other?,
        };
        let db = Self { sled, folder: folder.to_path_buf(), _lock: Arc::new(lock) };
        db.sync_names()?;
        db.check_durable()?;
        ballast::create(folder)?;
        Ok(db)
    }

    /// The table with this prefix.
    pub fn table<R: Record>(&self, prefix: Prefix) -> Table<R> {
        let tree: &sled::Tree = &self.sled;
        Table::new(tree.clone(), prefix)
    }

    /// Makes all earlier writes durable. Blocks. A failed flush must not be retried.
    ///
    /// # Errors
    /// Those of the disk. After the first one, all later calls fail too.
    pub fn flush(&self) -> io::Result<()> {
        self.sled.flush()?;
        Ok(())
    }

    /// Fails if sled has put a value into a separate file, which it never syncs.
    ///
    /// # Errors
    /// Those of the file system, and one that names the folder with such a file.
    pub fn check_blobs(&self) -> io::Result<()> {
        let blobs = self.folder.join("blobs");
        match fs::read_dir(&blobs)?.next() {
            None => Ok(()),
            Some(_) => Err(io::Error::other(format!(
                "{} is not empty: a value was too large to be made durable",
                blobs.display()
            ))),
        }
    }

    /// The size of the database's main file, in bytes.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn size_bytes(&self) -> io::Result<u64> {
        Ok(fs::metadata(self.folder.join("db"))?.len())
    }

    /// Syncs the names of the files and folders that sled has created, because sled does not.
    fn sync_names(&self) -> io::Result<()> {
        for name in ["conf", "db"] {
            file::sync_file(&self.folder.join(name))?;
        }
        file::sync_folder(&self.folder.join("blobs"))?;
        file::create_folder_durably(&self.folder)
    }

    fn check_durable(&self) -> Result<(), OpenError> {
        let before = sync::calls();
        let key = layout::key(Prefix::Marker, 0, 0);
        let last = self.sled.get(key).map_err(io::Error::from)?;
        let opened = last.and_then(|bytes| bytes.as_ref().try_into().ok()).map_or(0, u64::from_le_bytes);
        // The value changes each time: sled does not write the same value again, so the flush would prove nothing.
        self.sled.insert(key, &opened.wrapping_add(1).to_le_bytes()).map_err(io::Error::from)?;
        self.flush()?;
        if sync::calls() == before {
            return Err(OpenError::NotDurable(self.folder.clone()));
        }
        Ok(())
    }
}

/// Takes a lock of our own, before anything in the folder is touched.
fn lock(folder: &Path) -> Result<File, OpenError> {
    let path = folder.join("lock");
    let file = File::create(&path).map_err(|error| file::named("create", &path, &error))?;
    match flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(file),
        Err(rustix::io::Errno::WOULDBLOCK) => Err(OpenError::Locked(folder.to_path_buf())),
        Err(error) => Err(file::named("lock", &path, &error.into()).into()),
    }
}

/// Opens sled, and waits up to 5 s for sled's own lock: after a close in the same process, sled's threads may hold it
/// for a moment longer than ours.
fn open_sled(folder: &Path) -> Result<sled::Db, OpenError> {
    let deadline = Instant::now() + Duration::from_secs(5);
    loop {
        match try_open_sled(folder) {
            Err(OpenError::Locked(_)) if Instant::now() < deadline => {
                std::thread::sleep(Duration::from_millis(5));
            }
            other => return other,
        }
    }
}

fn try_open_sled(folder: &Path) -> Result<sled::Db, OpenError> {
    remove_unfinished_snapshots(folder)?;
    let config = sled::Config::default().path(folder).cache_capacity(CACHE_BYTES).flush_every_ms(None);
    // sled panics on many damaged files. This turns the panic into an error.
    match catch_unwind(AssertUnwindSafe(|| config.open())) {
        Ok(Ok(sled)) => check_tree(folder, sled.clone()).map(|()| sled),
        Ok(Err(error)) => Err(explain(folder, error)),
        Err(_) => Err(unreadable(folder, "the database broke off while opening it")),
    }
}

/// Reads every key once. sled skips damaged parts of its file, and the remaining pages may not form a tree. A read can then
/// loop and allocate without end. Nothing can stop that loop, so it gets a thread, which ends with the refused process.
fn check_tree(folder: &Path, sled: sled::Db) -> Result<(), OpenError> {
    let (sender, reads) = channel();
    let read_all = move || sled.iter().try_for_each(|read| sender.send(read.map(drop)));
    let reader = std::thread::Builder::new().name("baton-check".into()).spawn(read_all)?;
    let mut stalled_at = None;
    loop {
        match reads.recv_timeout(CHECK_INTERVAL) {
            Ok(read) => {
                read.map_err(|error| explain(folder, error))?;
                stalled_at = None;
            }
            Err(RecvTimeoutError::Timeout) => {
                let now = clock_gettime(ClockId::ProcessCPUTime).tv_sec;
                if now - *stalled_at.get_or_insert(now) > MAX_READ_CPU_SECONDS {
                    return Err(unreadable(folder, "the database is damaged, and a read of it does not end"));
                }
            }
            Err(RecvTimeoutError::Disconnected) => {
                return reader
                    .join()
                    .map(drop)
                    .map_err(|_| unreadable(folder, "the database broke off while reading it"));
            }
        }
    }
}

fn unreadable(folder: &Path, reason: &str) -> OpenError {
    OpenError::Unreadable { folder: folder.to_path_buf(), reason: reason.to_owned() }
}

fn explain(folder: &Path, error: sled::Error) -> OpenError {
    let folder = folder.to_path_buf();
    match error {
        sled::Error::Io(error) if ballast::is_full(&error) => OpenError::Full(folder),
        // sled reports that its lock is taken as an error of kind `Other`.
        sled::Error::Io(error) if error.to_string().contains("could not acquire lock") => {
            OpenError::Locked(folder)
        }
        sled::Error::Io(error) => OpenError::Io(file::named("open", &folder, &error)),
        other => OpenError::Unreadable { folder, reason: other.to_string() },
    }
}

/// Removes sled's settings file if there is no database. sled writes the settings in place before it creates the
/// database. If the first start dies between the two, no later start can read them, and nothing needs them.
fn remove_unfinished_settings(folder: &Path) -> io::Result<()> {
    match fs::metadata(folder.join("db")) {
        Ok(db) if db.len() > 0 => Ok(()),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => file::remove_durably(&folder.join("conf")),
    }
}

/// Removes snapshots that sled has not finished. sled writes `snap.*.generating` and then renames it. One that a crash
/// or a full disk leaves behind makes every later open fail, because sled's own filter looks for another suffix.
fn remove_unfinished_snapshots(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with("snap.") && name.ends_with(".generating") {
            file::remove_durably(&path)?;
        }
    }
    Ok(())
}
