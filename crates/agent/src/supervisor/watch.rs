//! Watches one attempt: its process, its output, requests to end it, and its time.
//!
//! `perform` decides which processes an action needs, `run` starts them and waits for them, `limits` decides when the
//! attempt has to end, `events` waits until something happens, `output` keeps what is written, `finish` ends or leaves what
//! the attempt started, and `report` sums it up. `lasting` has what differs for a step with `lasts`.

mod events;
mod finish;
mod lasting;
mod limits;
mod output;
mod perform;
mod report;
mod run;

use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;

use rustix::process::{getpid, set_child_subreaper, setsid};

use super::pipes::Pipe;
use super::signals;
use super::spawn::Environment;
use crate::attempt::Assignment;
use crate::attempt_dir::{AttemptDir, SupervisorIdentity};
use crate::os::cgroup::Cgroup;
use crate::os::host::{boot_id, boottime_ns};
use crate::os::process::Process;
use crate::secret::{KnownSources, Secrets};
use crate::step_output::Collector;

/// One attempt under supervision.
pub(super) struct Watch {
    identity: SupervisorIdentity,
    cgroup: Option<Cgroup>,
    /// Becomes readable when SIGCHLD or SIGTERM arrives.
    signals: OwnedFd,
    attempt: AttemptDir,
    home: PathBuf,
    pub(super) assignment: Assignment,
    /// `executing` is written: the action may have happened.
    pub(super) is_marked_executing: bool,
    /// SIGTERM has arrived.
    must_stop: bool,
    stdout: Pipe,
    stderr: Pipe,
    /// The timeout on the boot clock, once the first process has started.
    until_ns: Option<u64>,
    lease_until_ns: u64,
    /// The process of a step with `lasts` is ready. `until_ns` is then the end of that time.
    is_ready: bool,
    /// Secrets of the current or last call.
    secrets: Secrets,
    /// The environment of the current or last call.
    environment: Environment,
    output: Collector,
    began_ns: u64,
    /// The output could not be written, so no more is tried.
    output_failed: bool,
}

impl Watch {
    /// Makes this process the attempt's supervisor: it leaves the agent's session, adopts orphans and creates a cgroup.
    pub(super) fn new(attempt: AttemptDir) -> io::Result<Watch> {
        let this = Process::this().ok_or_else(|| io::Error::other("/proc is not mounted"))?;
        // Signals for the agent, such as Ctrl-C, must not reach a running step. The session is read from `/proc`, because
        // one that began outside this PID namespace has no number here.
        if this.session != this.pid {
            setsid()?;
        }
        set_child_subreaper(Some(getpid()))?;
        // The agent starts `/proc/self/exe`, which `top` would show as `exe`.
        rustix::thread::set_name(c"baton")?;
        let (assignment, boot, signals) = (attempt.assignment()?, boot_id()?, signals::listen()?);
        let home = attempt.home().to_owned();
        // A cgroup is named after its token, which all queries share.
        let cgroup =
            if assignment.is_query() { None } else { Cgroup::create(&home, assignment.key.token).ok() };
        let identity = SupervisorIdentity {
            boot,
            pid: this.pid,
            start_time: this.start_time,
            cgroup: cgroup.as_ref().map(|cgroup| cgroup.path().to_owned()),
            token: Some(assignment.key.token),
        };
        Ok(Watch {
            identity,
            cgroup,
            signals,
            home,
            attempt,
            assignment,
            is_marked_executing: false,
            must_stop: false,
            stdout: Pipe::default(),
            stderr: Pipe::default(),
            until_ns: None,
            lease_until_ns: 0,
            is_ready: false,
            secrets: Secrets::default(),
            environment: Environment::default(),
            output: Collector::default(),
            began_ns: boottime_ns(),
            output_failed: false,
        })
    }

    /// From now on, also masks what other steps of this agent have named as secrets.
    fn mask_known_secrets(&mut self) {
        let configured = KnownSources::read_configured(&self.home);
        let is_own = |place: &str| {
            place.strip_prefix("env:").is_some_and(|name| Environment::inherits(&self.assignment, name))
        };
        self.secrets
            .mask_also(&KnownSources::read(&self.home), |place| configured.contains(place) || is_own(place));
        self.secrets.mask_proxy_login(&std::env::var("BATON_PROXY").unwrap_or_default());
    }
}
