//! The supervisor: a small process that carries out one attempt and outlives the agent that started it. It has one
//! thread, no runtime and blocking calls only, so that little can fail.
//!
//! The supervisor holds the lock of the attempt's directory, which proves that it may still act.
//!
//! `watch` runs the processes that an action needs and follows them, `spawn` starts one, and `action_end` says what its end
//! means.

mod action_end;
mod outputs;
mod pipes;
mod signals;
mod spawn;
mod tail;
mod tree;
mod watch;

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::ExitCode;
use std::thread;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};

use crate::attempt::Report;
use crate::attempt_dir::AttemptDir;
use watch::Watch;

/// How often writing an exit record is tried again, and the pause before each try. A disk that is full for a minute
/// must not turn a known outcome into an unknown one.
const MAX_RETRIES: u32 = 120;
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Supervises the attempt with this directory until its exit record is written: `baton supervise DIR`.
///
/// Succeeds when an exit record was written. The agent reads the directory, not the exit code.
pub fn supervise(attempt: &Path) -> ExitCode {
    match run(&AttemptDir::at(attempt)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("baton supervise {}: {error}", attempt.display());
            ExitCode::FAILURE
        }
    }
}

fn run(attempt: &AttemptDir) -> io::Result<()> {
    crate::os::open_files::restore();
    let inherited = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    rustix::stdio::dup2_stdin(File::open("/dev/null")?)?;
    if attempt.assignment().is_ok_and(|assignment| assignment.is_query()) {
        return run_queries(attempt.clone(), inherited);
    }
    let lock = take_lock(attempt, inherited)?;
    if attempt.has_tombstone() || attempt.exit().is_some() {
        return Err(io::Error::other("the attempt is over"));
    }
    let mut watch = Watch::new(attempt.clone())?;
    let end = watch.perform();
    let report = watch.build_report(&end);
    // Without `executing` the action never started. The agent sees that without an exit record.
    write_exit(attempt, &report, if watch.is_marked_executing { MAX_RETRIES } else { 0 })?;
    watch.release_daemons();
    // The agent need not wait for the sync below, because it syncs the end in its journal. The sync is for the case that
    // no agent is alive. After a failed sync, a later sync of the same file proves nothing, so a new file is written.
    drop(lock);
    let synced = attempt.sync_exit().or_else(|_| attempt.replace_exit(&report));
    watch.read_daemon_output();
    synced
}

/// Runs one query after another for the agent at the other end of the socket: see `query::supervisors`.
fn run_queries(mut query: AttemptDir, socket: File) -> io::Result<()> {
    let mut socket = BufReader::new(socket);
    loop {
        let mut watch = Watch::new(query.clone())?;
        let end = watch.perform();
        // Only the agent that waits for it reads the record, so it needs no sync.
        query.write_exit(&watch.build_report(&end))?;
        drop(watch);
        // A process that is left would count as one of the next query.
        if signals::has_children() {
            return Ok(());
        }
        let mut next = Vec::new();
        socket.get_ref().write_all(&[0])?;
        socket.read_until(0, &mut next)?;
        let Some(path) = next.strip_suffix(&[0]) else { return Ok(()) };
        query = AttemptDir::at(Path::new(OsStr::from_bytes(path)));
    }
}

/// The agent passes the lock as standard input, so that the supervisor has it from the start. A supervisor that a
/// person starts takes the lock itself.
fn take_lock(attempt: &AttemptDir, inherited: File) -> io::Result<File> {
    let own = attempt.lock_file()?;
    let (a, b) = (own.metadata()?, inherited.metadata()?);
    let same = (a.dev(), a.ino()) == (b.dev(), b.ino());
    let lock = if same { inherited } else { own };
    flock(&lock, FlockOperation::NonBlockingLockExclusive)
        .map_err(|_| io::Error::other("another supervisor has locked this attempt"))?;
    Ok(lock)
}

/// Writes the exit record. After a failure, tries again with a new file, up to `retries` times.
fn write_exit(attempt: &AttemptDir, report: &Report, retries: u32) -> io::Result<()> {
    let mut written = attempt.write_exit(report).or_else(|_| attempt.replace_exit(report));
    for _ in 0..retries {
        if written.is_ok() {
            break;
        }
        thread::sleep(RETRY_INTERVAL);
        written = attempt.replace_exit(report);
    }
    written
}
