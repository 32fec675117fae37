//! One process of a local cluster.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::layout::Member;
use super::parent_death::kill_with_parent;

/// A process that was started. It may have ended.
#[derive(Debug)]
pub(crate) struct Process {
    member: Member,
    child: Child,
    ended: Option<ExitStatus>,
}

impl Process {
    /// Starts the process, and appends its output to the log. Call this only from the main thread: the process is
    /// killed when the thread that started it ends, so that nothing is left if this process is killed.
    pub(crate) fn start(member: Member) -> io::Result<Self> {
        for folder in [Some(member.data_dir.as_path()), member.log.parent()].into_iter().flatten() {
            fs::create_dir_all(folder)?;
        }
        let log = File::options().create(true).append(true).open(&member.log)?;
        let mut command = Command::new(&member.command[0]);
        command
            .args(&member.command[1..])
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            // Ctrl-C must reach only this process, which then ends the others in the right order.
            .process_group(0);
        kill_with_parent(&mut command);
        Ok(Self { child: command.spawn()?, member, ended: None })
    }

    pub(crate) fn member(&self) -> &Member {
        &self.member
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The last line of its log.
    pub(crate) fn last_line(&self) -> String {
        let log = fs::read_to_string(&self.member.log).unwrap_or_default();
        log.trim_end().lines().last().unwrap_or_default().to_owned()
    }

    /// The exit status, if the process has ended.
    pub(crate) fn ended(&mut self) -> Option<ExitStatus> {
        if self.ended.is_none() {
            self.ended = self.child.try_wait().ok().flatten();
        }
        self.ended
    }

    /// Sends a signal, unless the process has ended: its pid may belong to another process by then.
    pub(crate) fn signal(&mut self, signal: Signal) {
        let pid = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
        if let (None, Some(pid)) = (self.ended(), pid) {
            // The process may end at this moment.
            let _ = kill_process(pid, signal);
        }
    }

    /// Starts the process again after it has ended.
    pub(crate) fn restart(&mut self) -> io::Result<()> {
        *self = Self::start(self.member.clone())?;
        Ok(())
    }
}

/// Describes an exit status, as in `ended with exit code 1` or `was ended by signal 9`.
pub(crate) fn describe_exit(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("ended with exit code {code}"),
        (None, Some(signal)) => format!("was ended by signal {signal}"),
        (None, None) => "ended".to_owned(),
    }
}
