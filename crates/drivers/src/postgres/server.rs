//! The processes of a server.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use rustix::process::Signal;

use super::control::{Control, State};
use super::session::Session;
use super::side::Side;
use super::wal::segment_start;
use crate::call::Address;
use crate::exit::refuse;
use crate::host::files;
use crate::host::process::Process;
use crate::runtime::holds_within;

const PROGRAMS: [&str; 2] = ["postgres", "postmaster"];
const PID_FILE: &str = "postmaster.pid";
/// The server itself kills its processes five seconds after it was told to quit.
const QUIT_TIME: Duration = Duration::from_secs(8);

/// The content of `postmaster.pid`, which may be left over from before a boot.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PidFile {
    pub(super) process: Process,
    pub(super) socket: Option<Address>,
    listener: Option<Address>,
    pub(super) phase: Phase,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Starting,
    Running,
    Stopping,
}

impl PidFile {
    pub(super) fn read(side: &Side) -> Result<Option<PidFile>> {
        Ok(files::read(&side.file(PID_FILE))?.and_then(|text| PidFile::parse(&text)))
    }

    pub(super) fn parse(text: &str) -> Option<PidFile> {
        let line =
            |number: usize| text.lines().nth(number - 1).map(str::trim).filter(|line| !line.is_empty());
        let address = |number: usize| {
            Some(Address { host: line(number)?.replace('*', "localhost"), port: line(4)?.parse().ok()? })
        };
        let phase = match line(8) {
            // Without `hot_standby`, a standby never becomes `ready`.
            Some("ready" | "standby") => Phase::Running,
            Some("stopping") => Phase::Stopping,
            _ => Phase::Starting,
        };
        // A server in single-user mode writes a negative id.
        Some(PidFile {
            process: Process(line(1)?.trim_start_matches('-').parse().ok()?),
            socket: address(5),
            listener: address(6),
            phase,
        })
    }
}

impl Side {
    /// The file of the running server. Its process id is believed only if that process is this server.
    pub(super) fn server(&self) -> Result<Option<PidFile>> {
        Ok(PidFile::read(self)?.filter(|file| file.process.is_one_of(&PROGRAMS, &self.data)))
    }

    pub(super) fn phase(&self) -> Result<Option<Phase>> {
        Ok(self.server()?.map(|file| file.phase))
    }

    /// Whether the server writes no more log. Its archiver and its senders may live on.
    pub(super) fn has_stopped(&self) -> Result<bool> {
        Ok(match self.phase()? {
            None => true,
            // A server that is only starting has the state of its last stop.
            Some(phase) => {
                phase == Phase::Stopping
                    && Control::read(self).is_ok_and(|control| control.state == State::ShutDown)
            }
        })
    }

    /// All processes that use the data, also those that have outlived their server.
    fn processes(&self) -> impl Iterator<Item = Process> {
        Process::all().filter(|process| process.is_one_of(&PROGRAMS, &self.data))
    }

    /// The process with these words in its title. That of a client has its address in brackets.
    pub(super) fn process(&self, words: &[&str]) -> Option<Process> {
        self.processes().find(|process| {
            let title = process.title();
            let is_client = title.contains(['(', '[']) && !words.contains(&"walsender");
            !is_client && words.iter().all(|word| title.split(' ').any(|own| own == *word))
        })
    }

    pub(super) fn is_receiving(&self) -> bool {
        self.process(&["walreceiver", "streaming"]).is_some()
    }

    /// A number that grows during a recovery: the segment that is replayed, or else the work before the first one.
    pub(super) fn replay_progress(&self) -> u64 {
        const AFTER_ANY_WORK: u64 = 1 << 50;
        let Some(startup) = self.process(&["startup"]) else { return 0 };
        let segment = startup.title().split(' ').find_map(|word| segment_start(word, 1));
        segment.map_or_else(|| startup.work(), |segment| segment.saturating_add(AFTER_ANY_WORK))
    }

    /// Refuses if a server uses the data under a process id that means nothing here.
    pub(super) fn require_visible_server(&self) -> Result<()> {
        let Some(file) = PidFile::read(self)?.filter(|file| !file.process.is_one_of(&PROGRAMS, &self.data))
        else {
            return Ok(());
        };
        let is_hidden = self.processes().any(|process| process.is_known_as(file.process))
            || file.socket.iter().chain(&file.listener).any(|address| Session::finds_server(self, address));
        if is_hidden && self.server()?.is_none() {
            refuse!(
                "the server of {self} runs in a container, where this agent cannot control it; run the agent in that container, or do this step by hand"
            );
        }
        Ok(())
    }

    /// The server does not start if a lock file is empty, or names another program of its user.
    pub(super) fn remove_stale_locks(&self) -> Result<()> {
        let file = PidFile::read(self)?;
        let is_harmless = file.as_ref().map_or(!self.file(PID_FILE).exists(), |file| {
            !Path::new(&format!("/proc/{}", file.process.0)).exists()
        });
        if is_harmless || self.processes().next().is_some() {
            return Ok(());
        }
        if let Some(PidFile { process, socket: Some(Address { host, port }), .. }) = file {
            let lock = PathBuf::from(format!("{host}/.s.PGSQL.{port}.lock"));
            if files::read(&lock)?
                .and_then(|text| PidFile::parse(&text))
                .is_some_and(|lock| lock.process == process)
            {
                files::unlink(&lock)?;
            }
        }
        files::unlink(&self.file(PID_FILE))
    }

    pub(super) fn signal(&self, signal: Signal) -> Result<()> {
        if let Some(file) = self.server()? {
            file.process.signal(signal);
        }
        Ok(())
    }

    /// Ends all processes that use the data, and their commands. A server that hangs obeys only this.
    pub(super) fn kill(&self) -> Result<()> {
        if let Some(file) = self.server()? {
            file.process.kill_with_descendants();
        }
        self.processes().for_each(|process| process.signal(Signal::KILL));
        Ok(())
    }

    /// Stops the server without a checkpoint.
    pub(super) fn abort(&self) -> Result<()> {
        self.signal(Signal::QUIT)?;
        holds_within(QUIT_TIME, || Ok(self.server()?.is_none()))?;
        self.kill()?;
        ensure!(
            holds_within(QUIT_TIME, || Ok(self.processes().next().is_none()))?,
            "the server of {self} does not end; check its disk"
        );
        Ok(())
    }

    /// The newest complaint of the server: in the file of its collector, or else in this one.
    pub(super) fn complaint(&self, log: &Path) -> Option<String> {
        let collected = files::read(&self.file("current_logfiles")).ok().flatten().unwrap_or_default();
        let collected = collected.lines().find_map(|line| Some(self.file(line.strip_prefix("stderr ")?)));
        collected
            .as_deref()
            .into_iter()
            .chain([log])
            .find_map(|path| last_complaint(&files::tail(path).ok()?))
    }
}

/// Clients that come during a start or a stop cause complaints that explain nothing.
fn last_complaint(log: &str) -> Option<String> {
    let lines = log.lines().rev().take_while(|line| !line.contains("starting PostgreSQL"));
    let mut complaints = lines
        .filter_map(|line| Some(line.split_once("FATAL:").or_else(|| line.split_once("PANIC:"))?.1.trim()));
    complaints
        .find(|text| !text.starts_with("the database system is") && !text.starts_with("terminating"))
        .map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_empty_or_names_another_program_is_no_server() {
        let folder = tempfile::tempdir().unwrap();
        let side = Side::with(folder.path(), &[]);
        for text in ["", "\0\0\0", &format!("{}\n/data\n1\n5432\n\n\n\nready   \n", std::process::id())] {
            std::fs::write(side.file(PID_FILE), text).unwrap();
            assert_eq!(side.phase().unwrap(), None);
            side.remove_stale_locks().unwrap();
            assert!(!side.file(PID_FILE).exists());
        }
    }

    #[test]
    fn only_a_complaint_since_the_last_start_explains_anything() {
        let log = "FATAL:  old\nLOG:  starting PostgreSQL 18.6\n";
        assert_eq!(last_complaint(log), None);
        let log = format!(
            "{log}[7] FATAL:  could not receive data\n[8] FATAL:  the database system is starting up\n"
        );
        assert_eq!(last_complaint(&log).unwrap(), "could not receive data");
    }
}
