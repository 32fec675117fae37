//! Queries: single actions that the leader wants run outside of any run. A query has a supervisor like an attempt, but
//! its directory is `queries/ID`, the journal does not record it, and it takes no slot.

mod supervisors;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use tokio::sync::{Semaphore, oneshot};

use self::supervisors::Supervisors;
use crate::attempt::{Action, Assignment, Key, Outcome, QUERY_TOKEN, Report};
use crate::attempt_dir::AttemptDir;
use crate::launcher::Launcher;
use crate::rescue_files::RescueFiles;

/// The variable that says how a native action is run: `perform`, `ask` or `connect`.
pub(crate) const PURPOSE: &str = "BATON_QUERY";
/// The variable that marks a check of readiness.
pub(crate) const READ_ONLY: &str = "BATON_READ_ONLY";

const DIRECTORY: &str = "queries";
/// Twice the limit of one leader, because the queries of its predecessor may still be running.
const MAX_RUNNING: usize = 64;
const MAX_MESSAGE_CHARS: usize = 300;

/// Runs the queries of an agent.
#[derive(Clone)]
pub(crate) struct Queries {
    folder: PathBuf,
    launcher: Launcher,
    permits: Arc<Semaphore>,
    supervisors: Arc<Supervisors>,
}

impl Queries {
    /// Removes the files of an earlier agent in `home`. A supervisor that is still running ends at its timeout.
    pub(crate) fn new(home: &Path, launcher: Launcher) -> Queries {
        let folder = home.join(DIRECTORY);
        let _ = fs::remove_dir_all(&folder);
        Queries {
            folder,
            launcher,
            permits: Arc::new(Semaphore::new(MAX_RUNNING)),
            supervisors: Arc::default(),
        }
    }

    pub(crate) fn rescue_files(&self) -> RescueFiles {
        RescueFiles(self.folder.clone())
    }

    /// The same with a limit of its own, so that neither holds up the other.
    pub(crate) fn with_own_limit(&self) -> Queries {
        let permits = Arc::new(Semaphore::new(MAX_RUNNING));
        Queries { permits, ..self.clone() }
    }

    /// Runs a query on a thread of its own. If there is no thread, the leader gets no answer.
    pub(crate) fn start(&self, query: Assignment, answer: Box<dyn FnOnce(Report) + Send>) {
        self.start_in(self.new_directory(), query, answer);
    }

    /// Runs a query, and ends its process if the future is dropped before.
    pub(crate) async fn run(&self, query: Assignment) -> Report {
        struct Stop<'a>(&'a Launcher, AttemptDir);
        impl Drop for Stop<'_> {
            fn drop(&mut self) {
                // The directory of a query that has ended is gone.
                if self.1.write_stop("its answer is no longer needed").is_ok() {
                    self.0.signal_end(&self.1);
                }
            }
        }
        let (stop, key, (sender, answer)) =
            (Stop(&self.launcher, self.new_directory()), query.key.clone(), oneshot::channel());
        self.start_in(stop.1.clone(), query, Box::new(move |report| _ = sender.send(report)));
        answer
            .await
            .unwrap_or_else(|_| Report::bare(key, Outcome::NotStarted, "the agent cannot start a thread"))
    }

    fn new_directory(&self) -> AttemptDir {
        AttemptDir::at(&self.folder.join(fastrand::u64(..).to_string()))
    }

    fn start_in(&self, directory: AttemptDir, query: Assignment, answer: Box<dyn FnOnce(Report) + Send>) {
        let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() else {
            return answer(Report::bare(query.key, Outcome::NotStarted, "too many checks are running"));
        };
        let (launcher, supervisors) = (self.launcher.clone(), Arc::clone(&self.supervisors));
        let task = move || {
            let ended = supervisors.run(&launcher, &directory, &query);
            let report = directory.exit().unwrap_or_else(|| {
                let cause =
                    ended.err().map_or_else(|| "it left no result".to_owned(), |error| error.to_string());
                Report::bare(query.key, Outcome::Failed, format!("its supervisor failed: {cause}"))
            });
            // The next start of the agent removes what is left.
            let _ = directory.remove();
            drop(permit);
            answer(report);
        };
        if let Err(error) = thread::Builder::new().name("query".into()).stack_size(512 * 1024).spawn(task) {
            tracing::warn!(%error, "cannot start a thread for a check");
        }
    }
}

/// The assignment for the supervisor of a query. It is not idempotent, so that only its timeout ends it.
pub(crate) fn assignment(
    action: Action,
    environment: BTreeMap<String, String>,
    timeout_ms: u64,
) -> Assignment {
    let key = Key { run: "query".into(), step: "check".into(), attempt: 1, token: QUERY_TOKEN };
    Assignment { key, probe: false, idempotent: false, action, environment, timeout_ms: timeout_ms.max(1) }
}

/// Why a query did not succeed. The last line of a process that failed says more than its exit code.
pub(crate) fn failure_message(report: &Report) -> String {
    let lines = report.stdout.lines().chain(report.stderr.lines());
    let last_line = lines.map(str::trim).rfind(|line| !line.is_empty());
    let message = match (report.exit_code, last_line) {
        (Some(0), _) => "",
        (Some(_), Some(line)) => line,
        _ => &report.reason,
    };
    one_line(message)
}

/// A message for the leader.
pub(crate) fn one_line(message: &str) -> String {
    let plain = anstream::adapter::strip_str(message).flat_map(str::chars);
    plain.filter(|letter| !letter.is_control()).take(MAX_MESSAGE_CHARS).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_message_loses_its_colours() {
        assert_eq!(super::one_line("\u{1b}[1;31merror:\u{1b}[0m ü\n"), "error: ü");
    }
}
