//! What the kernel tells a supervisor: that a child has exited (SIGCHLD), and that it has to end (SIGTERM).

use std::ffi::c_int;
use std::io;
use std::os::fd::{FromRawFd, OwnedFd};

use rustix::process::{Pid, WaitOptions, WaitStatus, wait};

/// Reaps all children that have exited, including orphans. Returns the status of `main` if it is among them.
pub(super) fn reap(main: Option<Pid>) -> Option<WaitStatus> {
    let mut found = None;
    while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
        if Some(pid) == main {
            found = Some(status);
        }
    }
    found
}

/// Whether a child is left after those that have exited are reaped.
pub(super) fn has_children() -> bool {
    reap(None);
    !matches!(wait(WaitOptions::NOHANG), Err(rustix::io::Errno::CHILD))
}

/// Blocks both signals, and returns a descriptor that becomes readable when one of them arrives.
pub(super) fn listen() -> io::Result<OwnedFd> {
    let set = block_only(&[libc::SIGCHLD, libc::SIGTERM])?;
    // SAFETY: these are plain system calls, and the descriptor is new and owned by this function.
    unsafe {
        // If the agent was started with SIGCHLD ignored, the kernel would discard the exit status of every step.
        libc::signal(libc::SIGCHLD, libc::SIG_DFL);
        match libc::signalfd(-1, &set, libc::SFD_CLOEXEC | libc::SFD_NONBLOCK) {
            -1 => Err(io::Error::last_os_error()),
            fd => Ok(OwnedFd::from_raw_fd(fd)),
        }
    }
}

/// Reads all signals that have arrived. Returns whether SIGTERM is among them.
pub(super) fn take_termination(signals: &OwnedFd) -> bool {
    let mut info = [0_u8; size_of::<libc::signalfd_siginfo>()];
    let mut is_terminated = false;
    // The descriptor does not block: an error means that no signal is left. The signal's number is the first field.
    while rustix::io::read(signals, &mut info).is_ok() {
        is_terminated |= info.starts_with(&libc::SIGTERM.to_ne_bytes());
    }
    is_terminated
}

/// Blocks these signals and unblocks all others. Returns them as a set.
pub(super) fn block_only(signals: &[c_int]) -> io::Result<libc::sigset_t> {
    // SAFETY: the set is initialised before it is used.
    unsafe {
        let mut set = std::mem::zeroed();
        libc::sigemptyset(&mut set);
        for signal in signals {
            libc::sigaddset(&mut set, *signal);
        }
        match libc::sigprocmask(libc::SIG_SETMASK, &set, std::ptr::null_mut()) {
            0 => Ok(set),
            _ => Err(io::Error::last_os_error()),
        }
    }
}
