//! Holds a process and its descendants as a debugger does. Unlike SIGSTOP, that ends with the process that holds them.

use std::collections::BTreeSet;
use std::{fs, io, ptr};

use super::kill::find_process;
use super::{Params, is_baton};
use crate::os::process::Process;

pub(super) fn hold(params: &Params) -> Result<(), String> {
    let file = &params.pid_file;
    let refuse = |reason: String| format!("cannot freeze the process of {file}: {reason}");
    let root = find_process(file).map_err(refuse)?.pid;
    let mut held = BTreeSet::new();
    // A thread that still runs can start others.
    loop {
        let family = family(root).map_err(|error| refuse(error.to_string()))?;
        if let Some(pid) = family.iter().find(|pid| is_baton(**pid)) {
            return Err(refuse(format!("its descendant {pid} is Baton's own")));
        }
        let new = Vec::from_iter(family.iter().flat_map(|pid| threads(*pid)).filter(|id| held.insert(*id)));
        if new.is_empty() {
            println!("froze process {root} and {} descendants", family.len() - 1);
            return Ok(());
        }
        for thread in new {
            if let Err(error) = stop(thread)
                && Process::find(thread).is_some_and(|process| !process.ended)
            {
                return Err(refuse(format!(
                    "the agent may not trace {thread}: {error}; give it CAP_SYS_PTRACE, and end any debugger there"
                )));
            }
        }
    }
}

/// Lets the parent of a frozen process learn that it was killed. The kernel tells the debugger first.
pub(super) fn release_dead() {
    // SAFETY: a plain system call, which writes nothing.
    while unsafe { libc::waitpid(-1, ptr::null_mut(), libc::WNOHANG | libc::__WALL) } > 0 {}
}

/// The process and its descendants, parents first.
fn family(root: i32) -> io::Result<Vec<i32>> {
    let (all, mut family, mut next) = (Process::all()?, vec![root], 0);
    while let Some(parent) = family.get(next).copied() {
        family.extend(all.iter().filter(|one| one.parent == parent && !one.ended).map(|one| one.pid));
        next += 1;
    }
    Ok(family)
}

fn threads(pid: i32) -> impl Iterator<Item = i32> {
    let entries = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn stop(thread: i32) -> io::Result<()> {
    for request in [libc::PTRACE_SEIZE, libc::PTRACE_INTERRUPT] {
        // SAFETY: neither request reads or writes memory.
        if unsafe { libc::ptrace(request, thread, ptr::null_mut::<u8>(), ptr::null_mut::<u8>()) } == -1 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}
