//! The supervisors of queries. Starting one costs more than most queries do, so each stays for further ones.
//!
//! The agent and a supervisor share a socket. The agent sends the directory of the next query, and a zero. The supervisor
//! answers with a zero once the exit record is written. One that cannot go on writes why, and ends.

use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::process::Child;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::attempt::Assignment;
use crate::attempt_dir::AttemptDir;
use crate::launcher::Launcher;

/// As many as the leader asks at once for one purpose.
const MAX_IDLE: usize = 8;

/// The supervisors that wait for a query.
#[derive(Default)]
pub(super) struct Supervisors(Mutex<Vec<Supervisor>>);

struct Supervisor {
    process: Child,
    socket: BufReader<UnixStream>,
}

impl Supervisors {
    /// Runs a query until its supervisor is done with it. An error says why a supervisor has ended, which it may do after a query.
    pub(super) fn run(
        &self,
        launcher: &Launcher,
        directory: &AttemptDir,
        query: &Assignment,
    ) -> io::Result<()> {
        directory.create()?;
        directory.assign(query)?;
        let idle = self.idle().pop();
        let reused = idle.map(|supervisor| supervisor.send(directory).and_then(Supervisor::wait));
        let supervisor = match reused {
            // An idle supervisor may have been killed.
            Some(result) if result.is_ok() || directory.identity().is_some() => result?,
            _ => Supervisor::start(launcher, directory, query)?.wait()?,
        };
        // The signal that stops this query could reach the next one.
        if directory.stop_reason().is_none() && self.idle().len() < MAX_IDLE {
            self.idle().push(supervisor);
        }
        Ok(())
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Supervisor>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Supervisor {
    fn start(launcher: &Launcher, directory: &AttemptDir, query: &Assignment) -> io::Result<Supervisor> {
        let (own, other) = UnixStream::pair()?;
        let mut command = launcher.supervisor_command(directory, query)?;
        let process =
            command.stdin(OwnedFd::from(other.try_clone()?)).stderr(OwnedFd::from(other)).spawn()?;
        Ok(Supervisor { process, socket: BufReader::new(own) })
    }

    fn send(self, directory: &AttemptDir) -> io::Result<Supervisor> {
        self.socket.get_ref().write_all(&[directory.path().as_os_str().as_bytes(), &[0]].concat())?;
        Ok(self)
    }

    fn wait(mut self) -> io::Result<Supervisor> {
        let mut said = Vec::new();
        self.socket.read_until(0, &mut said)?;
        match String::from_utf8_lossy(&said).trim() {
            _ if said.ends_with(&[0]) => Ok(self),
            "" => Err(io::Error::other(self.process.wait()?.to_string())),
            why => Err(io::Error::other(why)),
        }
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        let _ = (self.process.kill(), self.process.wait());
    }
}
