//! Starts, watches and stops supervisors, one for each attempt, and never blocks the agent. One thread creates and
//! removes the attempts' directories in order. Everything that may take long has a thread of its own.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use baton_storage::sabotage::{self, Bug};
use rustix::process::Signal;
use tokio::runtime::Handle;
use tokio::sync::mpsc::UnboundedSender;

use crate::attempt::{Assignment, Key, Outcome, Report};
use crate::attempt_dir::AttemptDir;
use crate::ledger::{AttemptFiles, Event};
use crate::orphans;
use crate::os::open_files;
use crate::os::process::Process;

/// Pause before a failed operation is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Pause between two checks whether the process of a step with `lasts` is ready.
const READY_INTERVAL: Duration = Duration::from_millis(20);

/// Where attempts are kept, and how a supervisor is started.
#[derive(Debug)]
pub(crate) struct Settings {
    /// The agent's name.
    pub(crate) agent: String,
    /// The agent's data directory, absolute.
    pub(crate) home: PathBuf,
    pub(crate) boot: String,
    /// The beginning of a supervisor's command line.
    pub(crate) supervisor: Vec<OsString>,
}

type Task = Box<dyn FnOnce() + Send>;

/// The agent's side of its supervisors. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Launcher {
    settings: Arc<Settings>,
    events: UnboundedSender<Event>,
    /// Tasks for the thread that creates and removes directories.
    queue: Sender<Task>,
    /// Used if no thread can be started.
    runtime: Handle,
}

impl Launcher {
    /// # Errors
    /// If no thread can be started.
    pub(crate) fn new(settings: Settings, events: UnboundedSender<Event>) -> io::Result<Launcher> {
        let (queue, tasks) = mpsc::channel::<Task>();
        thread::Builder::new().name("launcher".into()).spawn(move || tasks.iter().for_each(|task| task()))?;
        Ok(Launcher { settings: Arc::new(settings), events, queue, runtime: Handle::current() })
    }

    pub(crate) fn attempt_dir(&self, token: u64) -> AttemptDir {
        AttemptDir::at(&self.settings.home.join("attempts").join(token.to_string()))
    }

    /// Starts the attempt's supervisor. [`Event::Inspected`] follows when the attempt is over.
    pub(crate) fn start(&self, assignment: Assignment) {
        let token = assignment.key.token;
        let stage = tracing::debug_span!(target: "stage", "exec", token);
        self.enqueue(move |launcher| match launcher.launch(&launcher.attempt_dir(token), &assignment) {
            Ok(mut supervisor) => launcher.spawn("attempt", token, move |launcher| {
                launcher.watch_start(&assignment);
                launcher.watch(token);
                drop(stage);
                // The supervisor may stay to read a daemon's output. This thread waits to reap it.
                let _ = supervisor.wait();
            }),
            Err(error) => launcher.spawn("prevent", token, move |launcher| {
                launcher.abandon(assignment.key, &format!("its supervisor could not be started: {error}"));
            }),
        });
    }

    /// Watches a supervisor that an earlier agent started.
    pub(crate) fn adopt(&self, token: u64) {
        self.spawn("adopted", token, move |launcher| {
            if sabotage::planted(Bug::AdoptByPid) {
                let supervisor = launcher.attempt_dir(token).identity().map_or(0, |identity| identity.pid);
                while Process::find(supervisor).is_some() {
                    thread::sleep(Duration::from_millis(20));
                }
            }
            if let Ok(assignment) = launcher.attempt_dir(token).assignment() {
                launcher.watch_start(&assignment);
            }
            launcher.watch(token);
        });
    }

    /// Makes sure that an attempt which has not acted never will.
    pub(crate) fn prevent_start(&self, key: Key) {
        self.spawn("prevent", key.token, move |launcher| {
            let log = launcher.attempt_dir(key.token).read_log();
            let log = log.map(|log| format!(": {log}")).unwrap_or_default();
            launcher.abandon(key, &format!("its supervisor ended before the action started{log}"));
        });
    }

    /// Ends the processes of a dead supervisor.
    pub(crate) fn end_orphans(&self, key: Key) {
        self.spawn("orphans", key.token, move |launcher| {
            launcher.decide_end(key, |key, attempt| {
                if attempt.exit().is_some() {
                    return Err(io::Error::other("it has an exit record now"));
                }
                let Settings { home, boot, .. } = &*launcher.settings;
                orphans::end_attempt(home, key.token, attempt.identity(), boot);
                attempt.write_tombstone()?;
                let reason = "its supervisor died while it ran; its remaining processes were killed";
                Ok(Report::bare(key, Outcome::Unknown, reason))
            });
        });
    }

    /// Tells the supervisor to end the attempt. The end is reported like any other.
    pub(crate) fn end(&self, token: u64, reason: &str) {
        let attempt = self.attempt_dir(token);
        // The attempt may still wait for its directory.
        if let Err(error) = attempt.create().and_then(|()| attempt.write_stop(reason)) {
            tracing::error!(token, %error, "the reason for stopping the attempt could not be saved");
        }
        self.signal_end(&attempt);
    }

    /// Makes a supervisor look for its `stop` file.
    pub(crate) fn signal_end(&self, attempt: &AttemptDir) {
        // Without an identity, the supervisor has not looked for the `stop` file yet, and will. With an exit record, it
        // may be reading a daemon's output, and must continue.
        if let Some(identity) = attempt.identity().filter(|_| attempt.exit().is_none())
            && let Some(process) = Process::find(identity.pid)
            && (process.start_time, &self.settings.boot) == (identity.start_time, &identity.boot)
        {
            process.signal(Signal::TERM);
        }
    }

    /// Removes the directory of an attempt that may be forgotten.
    pub(crate) fn forget(&self, token: u64) {
        self.enqueue(move |launcher| {
            if let Err(error) = launcher.attempt_dir(token).remove() {
                tracing::warn!(token, %error, "the attempt's directory could not be removed");
            }
        });
    }

    /// Starts a supervisor. It gets the attempt's lock as its standard input, so the attempt stays locked even if this
    /// agent dies at any moment.
    fn launch(&self, attempt: &AttemptDir, assignment: &Assignment) -> io::Result<Child> {
        let mut command = self.supervisor_command(attempt, assignment)?;
        attempt.create()?;
        command.stdin(attempt.assign(assignment)?).stderr(attempt.create_log()?).spawn()
    }

    pub(crate) fn supervisor_command(
        &self,
        attempt: &AttemptDir,
        assignment: &Assignment,
    ) -> io::Result<Command> {
        let Settings { agent, home, supervisor, .. } = &*self.settings;
        let (program, arguments) =
            supervisor.split_first().ok_or_else(|| io::Error::other("no program is configured"))?;
        let mut command = Command::new(program);
        command
            .arg0("baton")
            .args(arguments)
            .arg(attempt.path())
            .env("BATON_AGENT", agent)
            .env("BATON_AGENT_HOME", home)
            .env("BATON_TOKEN", assignment.key.token.to_string())
            .envs(open_files::first_limit().map(|limit| (open_files::VARIABLE, limit.to_string())))
            .env_remove("NOTIFY_SOCKET")
            .stdout(Stdio::null());
        Ok(command)
    }

    /// If the step has `lasts`: waits until its process is ready or its supervisor is gone, and reports the former.
    fn watch_start(&self, assignment: &Assignment) {
        if assignment.action.lasts_ms().is_none() {
            return;
        }
        let token = assignment.key.token;
        let attempt = self.attempt_dir(token);
        while matches!(attempt.try_lock(), Ok(None)) {
            if let Some(outputs) = attempt.ready_outputs() {
                return self.report(Event::Ready { token, outputs });
            }
            thread::sleep(READY_INTERVAL);
        }
    }

    /// Waits until the supervisor has released the attempt's lock, and reports what the attempt's directory shows.
    fn watch(&self, token: u64) {
        let attempt = self.attempt_dir(token);
        let files = loop {
            match attempt.wait_for_lock() {
                Ok(_lock) => break attempt.inspect_unlocked(),
                Err(error) if error.kind() == io::ErrorKind::NotFound => break AttemptFiles::default(),
                Err(error) => {
                    tracing::error!(token, %error, "the attempt cannot be watched yet");
                    thread::sleep(RETRY_INTERVAL);
                }
            }
        };
        self.report_files(token, files);
    }

    /// Ends an attempt as one that never started, unless it has acted.
    fn abandon(&self, key: Key, reason: &str) {
        self.decide_end(key, |key, attempt| {
            if attempt.inspect_unlocked().executing {
                return Err(io::Error::other("the attempt had started after all"));
            }
            attempt.write_tombstone()?;
            Ok(Report::bare(key, Outcome::NotStarted, reason))
        });
    }

    /// Decides the attempt's end while holding its lock. If that is impossible, the ledger inspects the attempt again.
    fn decide_end(&self, key: Key, decide: impl FnOnce(Key, &AttemptDir) -> io::Result<Report>) {
        let token = key.token;
        let attempt = self.attempt_dir(token);
        let lock = attempt.create().and_then(|()| attempt.try_lock());
        match lock.and_then(|lock| lock.map(|_lock| decide(key, &attempt)).transpose()) {
            Ok(Some(report)) => self.report(Event::Ended(report)),
            Ok(None) => self.report_locked(token),
            Err(error) => {
                tracing::error!(token, %error, "the attempt's end could not be decided yet");
                thread::sleep(RETRY_INTERVAL);
                self.report_files(token, attempt.inspect_unlocked());
            }
        }
    }

    /// Makes the ledger adopt the attempt, so that it is watched until its lock is free.
    fn report_locked(&self, token: u64) {
        self.report_files(token, AttemptFiles { locked: true, ..AttemptFiles::default() });
    }

    fn report_files(&self, token: u64, files: AttemptFiles) {
        self.report(Event::Inspected { token, seen: files });
    }

    fn report(&self, event: Event) {
        // The receiver is gone once the agent is ending.
        let _ = self.events.send(event);
    }

    /// Runs `task` after all tasks that were enqueued before it.
    fn enqueue(&self, task: impl FnOnce(&Launcher) + Send + 'static) {
        let launcher = self.clone();
        if self.queue.send(Box::new(move || task(&launcher))).is_err() {
            tracing::error!("the thread that starts attempts has ended; start the agent again");
        }
    }

    /// Runs `task` on a new thread. If none can be started, the ledger inspects the attempt again a little later.
    fn spawn(&self, name: &str, token: u64, task: impl FnOnce(&Launcher) + Send + 'static) {
        let launcher = self.clone();
        let thread = thread::Builder::new().name(format!("{name}-{token}")).stack_size(512 * 1024);
        if let Err(error) = thread.spawn(move || task(&launcher)) {
            tracing::error!(token, %error, "cannot start a thread for the attempt; trying again");
            let launcher = self.clone();
            self.runtime.spawn(async move {
                tokio::time::sleep(RETRY_INTERVAL).await;
                launcher.report_locked(token);
            });
        }
    }
}
