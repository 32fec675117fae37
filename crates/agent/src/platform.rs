//! Everything that an agent needs from outside: a clock, a disk and processes. [`LocalPlatform`] is the real one; the
//! simulator has its own.

use std::io;
use std::path::PathBuf;

use baton_api::LogRequest;
use tokio::sync::mpsc::UnboundedSender;

use crate::attempt::{Assignment, Key, Outcome, Report};
use crate::drill_marks::{self, Mark};
use crate::footprint::Footprint;
use crate::journal::{Fact, Facts, Journal};
use crate::launcher::Launcher;
use crate::lease::Deadline;
use crate::ledger::{AttemptFiles, Event};
use crate::os::host;
use crate::query::Queries;
use crate::step_output::{self, Piece};

/// What an agent runs on. No function here blocks. The result of anything that takes time follows as an [`Event`].
pub trait Platform: Send + Sync {
    /// Nanoseconds since the boot, including the time in which the machine was suspended.
    fn boottime_ns(&self) -> u64;

    /// Stores when the lease expires. Supervisors read it right before they execute.
    ///
    /// # Errors
    /// If a file operation fails.
    fn keep_lease(&self, until_ns: u64) -> io::Result<()>;

    /// Writes facts into the journal. [`Event::Durable`] with this token follows once they are synced.
    fn journal(&self, token: u64, facts: Vec<Fact>);

    /// Writes facts into the journal at any time: nothing waits for them.
    fn journal_lazily(&self, facts: Vec<Fact>);

    /// What the attempt's directory and its lock show now.
    ///
    /// # Errors
    /// If a file operation fails.
    fn inspect(&self, token: u64) -> io::Result<AttemptFiles>;

    /// The assignment with which an attempt was started, if it is still stored.
    fn assignment(&self, _token: u64) -> Option<Assignment> {
        None
    }

    /// Starts the attempt's supervisor. [`Event::Inspected`] follows when the attempt is over.
    fn start(&self, assignment: Assignment);

    /// Watches a supervisor that an earlier agent started.
    fn adopt(&self, token: u64);

    /// Tells the supervisor to end the attempt.
    fn end(&self, token: u64, reason: &str);

    /// Makes sure that an attempt which has not acted never will. [`Event::Ended`] follows.
    fn prevent_start(&self, key: Key);

    /// Ends the processes of a dead supervisor. [`Event::Ended`] follows.
    fn end_orphans(&self, key: Key);

    /// Removes the directory of an attempt that may be forgotten, if there is one.
    fn forget(&self, token: u64);

    /// Finds the marks that steps of these runs, which are leader drills, left here. `answer` is called on any thread. A platform
    /// without leader drills returns no marks.
    fn find_drill_marks(&self, _runs: Vec<String>, _remove: bool, answer: Box<dyn FnOnce(Vec<Mark>) + Send>) {
        answer(Vec::new());
    }

    /// Reads up to `most` bytes of what the attempt with this token has written, from `offset` on. `answer` is called on any
    /// thread. A platform without processes keeps no output.
    fn read_output(&self, _token: u64, _offset: u64, _most: usize, answer: Box<dyn FnOnce(Piece) + Send>) {
        answer(Piece::default());
    }

    /// Runs one action outside of any run. `answer` is called on any thread.
    fn query(&self, query: Assignment, answer: Box<dyn FnOnce(Report) + Send>) {
        answer(Report::bare(query.key, Outcome::NotStarted, "this platform runs no checks"));
    }

    /// Reads or changes the file of a rescue. `answer` is called on any thread.
    fn serve_log(&self, _request: LogRequest, answer: Box<dyn FnOnce(io::Result<Vec<u8>>) + Send>) {
        answer(Err(io::ErrorKind::Unsupported.into()));
    }
}

/// Passes events from the platform to the agent. Ignored while the agent is ending.
#[derive(Debug, Clone)]
pub struct Notifier {
    pub(crate) events: UnboundedSender<Event>,
    pub(crate) failures: UnboundedSender<String>,
}

impl Notifier {
    /// Passes an event to the ledger.
    pub fn notify(&self, event: Event) {
        let _ = self.events.send(event);
    }

    /// Reports that the journal can no longer be written. The agent then ends.
    pub fn fail(&self, reason: String) {
        let _ = self.failures.send(reason);
    }
}

/// What an agent knows when it starts.
#[derive(Debug, Clone)]
pub struct Recovered {
    /// The journal's ID.
    pub incarnation: String,
    /// The content of the journal.
    pub facts: Facts,
    /// The machine, process namespace and data directory: an agent with the same ones can find and end this one's
    /// processes.
    pub place: String,
    /// The ID of the current boot.
    pub boot: String,
}

/// The machine that this process runs on.
pub(crate) struct LocalPlatform {
    pub(crate) home: PathBuf,
    pub(crate) boot: String,
    pub(crate) journal: Journal,
    pub(crate) launcher: Launcher,
    pub(crate) queries: Queries,
    pub(crate) notifier: Notifier,
}

impl Platform for LocalPlatform {
    fn boottime_ns(&self) -> u64 {
        host::boottime_ns()
    }

    fn keep_lease(&self, until_ns: u64) -> io::Result<()> {
        let boot = self.boot.clone();
        Deadline { boot, until_ns }.write(&self.home)
    }

    fn journal(&self, token: u64, facts: Vec<Fact>) {
        let notifier = self.notifier.clone();
        // The span ends when the facts are durable.
        let stage = tracing::debug_span!(target: "stage", "journal", token);
        let done = move |result| {
            drop(stage);
            match result {
                Ok(()) => notifier.notify(Event::Durable(token)),
                Err(failure) => notifier.fail(failure),
            }
        };
        self.journal.append(facts, Box::new(done));
    }

    fn journal_lazily(&self, facts: Vec<Fact>) {
        self.journal.append_lazily(facts);
    }

    fn inspect(&self, token: u64) -> io::Result<AttemptFiles> {
        self.launcher.attempt_dir(token).inspect()
    }

    fn assignment(&self, token: u64) -> Option<Assignment> {
        self.launcher.attempt_dir(token).assignment().ok()
    }

    fn start(&self, assignment: Assignment) {
        self.launcher.start(assignment);
    }

    fn adopt(&self, token: u64) {
        self.launcher.adopt(token);
    }

    fn end(&self, token: u64, reason: &str) {
        self.launcher.end(token, reason);
    }

    fn prevent_start(&self, key: Key) {
        self.launcher.prevent_start(key);
    }

    fn end_orphans(&self, key: Key) {
        self.launcher.end_orphans(key);
    }

    fn forget(&self, token: u64) {
        self.launcher.forget(token);
    }

    fn find_drill_marks(&self, runs: Vec<String>, remove: bool, answer: Box<dyn FnOnce(Vec<Mark>) + Send>) {
        let home = self.home.clone();
        tokio::task::spawn_blocking(move || answer(drill_marks::find(&home, &runs, remove)));
    }

    fn read_output(&self, token: u64, offset: u64, most: usize, answer: Box<dyn FnOnce(Piece) + Send>) {
        let (home, attempt) = (self.home.clone(), self.launcher.attempt_dir(token));
        tokio::task::spawn_blocking(move || {
            let footprint = Footprint::of_running(&attempt);
            answer(Piece { footprint, ..step_output::read(&home, token, offset, most) });
        });
    }

    fn query(&self, mut query: Assignment, answer: Box<dyn FnOnce(Report) + Send>) {
        match self.queries.rescue_files().provide(&mut query) {
            Ok(()) => self.queries.start(query, answer),
            Err(error) => answer(Report::bare(
                query.key,
                Outcome::Failed,
                format!("the agent cannot create a file for the log: {error}"),
            )),
        }
    }

    fn serve_log(&self, request: LogRequest, answer: Box<dyn FnOnce(io::Result<Vec<u8>>) + Send>) {
        let files = self.queries.rescue_files();
        tokio::task::spawn_blocking(move || answer(files.serve(request)));
    }
}
