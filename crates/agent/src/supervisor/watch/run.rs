//! Starts the processes of an attempt, after the last checks, and waits for each.

use baton_plan::native::NOTHING_HAPPENED;

use super::Watch;
use crate::actions::{self, ExitMeaning};
use crate::attempt::{Call, Cause};
use crate::lease::Deadline;
use crate::os::host::boottime_ns;
use crate::secret::{KnownSources, Secrets};
use crate::supervisor::action_end::ActionEnd;
use crate::supervisor::signals::reap;
use crate::supervisor::spawn::{self, Child, Environment};

impl Watch {
    /// Runs one call in its own process, and returns how it ended.
    pub(super) fn run(&mut self, call: &Call) -> ActionEnd {
        match Secrets::of(call) {
            Ok(secrets) => self.secrets = secrets,
            Err(reason) => return secret_failure(call, reason),
        }
        // A query must not change which variables later steps get.
        if !self.assignment.is_query()
            && let Err(error) = KnownSources::learn(&self.home, self.secrets.places())
        {
            return secret_failure(call, format!("the list of its secrets could not be saved: {error}"));
        }
        match call {
            Call::Process { argv, .. } => self.run_process(argv),
            Call::Native { .. } => self.run_native(),
        }
    }

    /// Runs a native action in a process of this same program, `baton act`, so that it is watched and ended like any
    /// other process.
    fn run_native(&mut self) -> ActionEnd {
        let attempt = self.attempt.path().display().to_string();
        let argv = ["/proc/self/exe".to_owned(), "act".to_owned(), attempt];
        let ended = self.run_process(&argv);
        let ActionEnd::Exited(code) = ended else { return ended };
        let output = self.stderr.tail.text(&self.secrets);
        let last = output.lines().rev().find(|line| !line.trim().is_empty());
        let reason =
            last.map_or_else(|| format!("the action exited with {code}, and gave no reason"), str::to_owned);
        match actions::exit_meaning(code) {
            ExitMeaning::Done => ActionEnd::Exited(0),
            ExitMeaning::Failed(code, cause) => ActionEnd::Answered { code: Some(code), reason, cause },
            ExitMeaning::NotStarted => ActionEnd::NotStarted { reason },
            ExitMeaning::Unknown(cause) => ActionEnd::Answered { code: None, reason, cause },
        }
    }

    /// Runs one process until it exits. Its output may stay open for longer.
    fn run_process(&mut self, argv: &[String]) -> ActionEnd {
        let child = match self.start(argv) {
            Ok(child) => child,
            Err(ended) => return ended,
        };
        self.stdout.end = Some(child.stdout);
        self.stderr.end = Some(child.stderr);
        loop {
            self.sleep(self.max_sleep_ns());
            if let Some(status) = reap(Some(child.pid)) {
                if status.exit_status().is_none() || self.is_lasting() {
                    // The outcome is unknown, and a probe counts only once nothing of the attempt can act (rule R5). A step
                    // with `lasts` leaves no daemon.
                    self.end_tree();
                }
                self.drain();
                return match status.exit_status() {
                    Some(code) => ActionEnd::Exited(code),
                    None => ActionEnd::Signalled(status.terminating_signal().unwrap_or(libc::SIGKILL)),
                };
            }
            self.check_ready();
            if let Some(ended) = self.interruption() {
                self.end_tree();
                self.drain();
                return ended;
            }
        }
    }

    /// Makes the last checks and starts the process, with nothing between the two (rule Z02).
    fn start(&mut self, argv: &[String]) -> Result<Child, ActionEnd> {
        let not_started = |reason| ActionEnd::NotStarted { reason };
        let first = self.until_ns.is_none();
        let environment = Environment::of(&self.assignment, argv, &self.secrets, &self.attempt, first);
        self.environment = environment.map_err(|error| {
            not_started(format!("the outputs of earlier steps could not be saved for it: {error}"))
        })?;
        if first {
            let marked = self.attempt.mark_executing(&self.identity);
            marked.map_err(|error| not_started(format!("its start could not be recorded: {error}")))?;
            self.is_marked_executing = true;
        }
        if let Some(reason) = self.attempt.stop_reason() {
            return Err(not_started(format!("stopped before it started: {reason}")));
        }
        self.lease_until_ns = Deadline::read(&self.home, &self.identity.boot);
        let now_ns = boottime_ns();
        if first {
            // Nobody repeats a query elsewhere, and a canary must go on without a quorum.
            if now_ns >= self.lease_until_ns && !self.assignment.is_query() {
                return Err(not_started("the agent's lease ran out before it started".into()));
            }
            let timeout_ms = self.assignment.timeout_ms;
            let until_ns = now_ns.saturating_add(timeout_ms.saturating_mul(1_000_000));
            self.until_ns = Some(if timeout_ms == 0 { u64::MAX } else { until_ns });
        }
        spawn::spawn(argv, &self.environment, self.cgroup.as_ref(), first, self.is_lasting())
    }

    /// Waits between two processes. Returns an end if the attempt has to end meanwhile.
    pub(super) fn pause(&mut self, pause_ms: u64) -> Option<ActionEnd> {
        let until_ns = boottime_ns().saturating_add(pause_ms.saturating_mul(1_000_000));
        loop {
            reap(None);
            if let Some(ended) = self.interruption() {
                self.end_tree();
                return Some(ended);
            }
            let left_ns = until_ns.saturating_sub(boottime_ns());
            if left_ns == 0 {
                return None;
            }
            self.sleep(left_ns.min(self.max_sleep_ns()));
        }
    }
}

/// A secret could not be read, so nothing was started.
fn secret_failure(call: &Call, reason: String) -> ActionEnd {
    match call {
        Call::Process { .. } => ActionEnd::NotExecuted { code: 126, reason },
        Call::Native { .. } => {
            ActionEnd::Answered { code: Some(NOTHING_HAPPENED), reason, cause: Cause::Other }
        }
    }
}
