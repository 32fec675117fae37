//! The faults of a drill. Each of them affects this process, and needs no undo.

use std::io;
use std::mem::zeroed;
use std::process::abort;
use std::ptr::null_mut;
use std::time::Duration;

use baton_engine::command::LeaderFault;
use rustix::process::{Signal, getpid, kill_process};

use crate::blocking::run_blocking_io;
use crate::config::Config;
use crate::raft::Cluster;

/// The file in a data directory with the id of the last process that a drill has killed there.
pub const KILLED_BY_DRILL: &str = "killed-by-drill";

/// For how long a leader is frozen or cut off, so that another one leads when it returns.
pub(crate) fn duration(config: &Config) -> Duration {
    10 * Duration::from_millis(config.election_ms.1)
}

/// Removes this coordinator as the leader.
pub(crate) async fn inject(config: &Config, cluster: &Cluster, how: LeaderFault) -> Result<(), String> {
    tracing::warn!(%how, "a drill removes this coordinator as the leader");
    let pause = duration(config);
    match how {
        LeaderFault::Kill => {
            // Only `baton dev` needs the file.
            let _ = std::fs::write(config.data_dir.join(KILLED_BY_DRILL), std::process::id().to_string());
            kill()
        }
        LeaderFault::Freeze => {
            run_blocking_io(move || freeze(pause)).await.map_err(|error| error.to_string())
        }
        LeaderFault::Partition => {
            cluster.cut_off(pause);
            Ok(())
        }
        _ => cluster.transfer(None).await.map(drop).map_err(|error| error.to_string()),
    }
}

/// Ends this process as `kill -9` does: nothing is written, closed or handed over.
fn kill() -> ! {
    let _ = kill_process(getpid(), Signal::KILL);
    abort()
}

/// Stops this process as `kill -STOP` does. The kernel itself wakes it after `pause`: that needs no other process, which
/// could die in between.
///
/// # Errors
/// If the kernel gives no timer. Nothing was stopped then.
fn freeze(pause: Duration) -> io::Result<()> {
    let timer = wake_after(pause)?;
    let stopped = kill_process(getpid(), Signal::STOP);
    if stopped.is_ok() {
        // Another thread may take the signal a moment later, and the timer must outlast that.
        std::thread::sleep(pause);
    }
    // SAFETY: the timer was created below and is deleted once.
    unsafe { libc::timer_delete(timer) };
    Ok(stopped?)
}

fn wake_after(pause: Duration) -> io::Result<libc::timer_t> {
    // SAFETY: all zeroes are valid values of these structures, and the kernel reads and writes them only during the calls.
    unsafe {
        let mut event: libc::sigevent = zeroed();
        event.sigev_notify = libc::SIGEV_SIGNAL;
        event.sigev_signo = libc::SIGCONT;
        let mut timer: libc::timer_t = zeroed();
        if libc::timer_create(libc::CLOCK_MONOTONIC, &raw mut event, &raw mut timer) != 0 {
            return Err(io::Error::last_os_error());
        }
        let mut when: libc::itimerspec = zeroed();
        when.it_value.tv_sec = libc::time_t::try_from(pause.as_secs()).unwrap_or(libc::time_t::MAX);
        when.it_value.tv_nsec = libc::c_long::from(pause.subsec_nanos() as i32);
        if libc::timer_settime(timer, 0, &raw const when, null_mut()) != 0 {
            let error = io::Error::last_os_error();
            libc::timer_delete(timer);
            return Err(error);
        }
        Ok(timer)
    }
}
