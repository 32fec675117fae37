//! How an attempt ended, and what that means for its step. Pure.

use std::collections::BTreeMap;

use baton_plan::{duration, reserved};

use crate::attempt::{Assignment, Cause, Outcome};

/// How the action ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ActionEnd {
    /// It exited with this code.
    Exited(i32),
    /// The action reported its outcome. `None` means that the outcome is unknown.
    Answered { code: Option<i32>, reason: String, cause: Cause },
    /// A signal ended it that the supervisor did not send.
    Signalled(i32),
    /// The supervisor ended it after its timeout. `note` says how far it had come, if that is known.
    TimedOut { note: String },
    /// The supervisor ended it because the leader asked for that.
    Stopped { reason: String },
    /// The supervisor ended an idempotent action because the agent's lease had expired.
    LeaseLapsed,
    /// The supervisor ended a process with `lasts` that was ready, because its time was over or the leader asked.
    Released { reason: String },
    /// The program could not be executed.
    NotExecuted { code: i32, reason: String },
    /// The action was not started and never will be.
    NotStarted { reason: String },
}

impl ActionEnd {
    /// The end as a process that has failed describes it in its outputs.
    pub(super) fn explained_by(&self, outputs: &BTreeMap<String, String>) -> ActionEnd {
        let (code, reason) = match (self, outputs.get(reserved::DOUBT), outputs.get(reserved::FAILURE)) {
            (ActionEnd::Exited(1..), Some(reason), _) => (None, reason),
            (ActionEnd::Exited(code @ 1..), None, Some(reason)) => (Some(*code), reason),
            _ => return self.clone(),
        };
        ActionEnd::Answered { code, reason: reason.clone(), cause: Cause::Other }
    }

    pub(super) fn cause(&self) -> Cause {
        match self {
            ActionEnd::TimedOut { .. } => Cause::TimedOut,
            ActionEnd::Answered { cause, .. } => *cause,
            _ => Cause::Other,
        }
    }
}

/// The outcome, exit code and reason for the report.
pub(super) fn conclude(ended: &ActionEnd, of: &Assignment) -> (Outcome, Option<i32>, String) {
    let (outcome, code, reason) = step_outcome(ended, of);
    match (of.probe, code) {
        (true, Some(0)) => (Outcome::Succeeded, code, reason),
        (true, Some(1)) => (Outcome::Failed, code, reason),
        (true, _) => (Outcome::Unknown, code, reason),
        (false, _) => (outcome, code, reason),
    }
}

fn step_outcome(ended: &ActionEnd, of: &Assignment) -> (Outcome, Option<i32>, String) {
    // The outcome if the supervisor ended the action half-way. An idempotent step can be repeated, so it has failed.
    // For any other step, its progress is unknown.
    let cut_short = if of.idempotent { Outcome::Failed } else { Outcome::Unknown };
    match ended {
        ActionEnd::Exited(0) => (Outcome::Succeeded, Some(0), String::new()),
        ActionEnd::Exited(code) => (Outcome::Failed, Some(*code), format!("exited with {code}")),
        ActionEnd::Answered { code: Some(code), reason, .. } => {
            (Outcome::Failed, Some(*code), reason.clone())
        }
        ActionEnd::Answered { code: None, reason, .. } => (cut_short, None, reason.clone()),
        ActionEnd::Signalled(signal) => {
            let name = signal_name(*signal);
            let reason = format!("killed by signal {signal}{name}, which Baton did not send");
            (Outcome::Unknown, None, reason)
        }
        // Up to cluster version 3, the engine recognizes a timeout by the first two words.
        ActionEnd::TimedOut { note } => {
            (cut_short, None, format!("timed out after {}{note}", duration::describe(of.timeout_ms)))
        }
        ActionEnd::Stopped { reason } => (cut_short, None, format!("stopped: {reason}")),
        ActionEnd::Released { reason } => (Outcome::Succeeded, None, reason.clone()),
        ActionEnd::LeaseLapsed => {
            let reason = "ended because the agent's lease ran out while it ran";
            (Outcome::Unknown, None, reason.into())
        }
        ActionEnd::NotExecuted { code, reason } => (Outcome::Failed, Some(*code), reason.clone()),
        ActionEnd::NotStarted { reason } => (Outcome::NotStarted, None, reason.clone()),
    }
}

fn signal_name(signal: i32) -> &'static str {
    match signal {
        libc::SIGHUP => " (SIGHUP)",
        libc::SIGINT => " (SIGINT)",
        libc::SIGQUIT => " (SIGQUIT)",
        libc::SIGILL => " (SIGILL)",
        libc::SIGABRT => " (SIGABRT)",
        libc::SIGBUS => " (SIGBUS)",
        libc::SIGFPE => " (SIGFPE)",
        libc::SIGKILL => " (SIGKILL)",
        libc::SIGSEGV => " (SIGSEGV)",
        libc::SIGPIPE => " (SIGPIPE)",
        libc::SIGALRM => " (SIGALRM)",
        libc::SIGTERM => " (SIGTERM)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attempt::{Action, Key};
    use Outcome::{Failed, NotStarted, Succeeded, Unknown};

    fn assignment(idempotent: bool, probe: bool) -> Assignment {
        Assignment {
            key: Key { run: "r".into(), step: "s".into(), attempt: 1, token: 1 },
            probe,
            idempotent,
            action: Action::Noop,
            environment: Default::default(),
            timeout_ms: 20_000,
        }
    }

    #[test]
    fn the_outcome_depends_on_the_end_and_the_class_of_the_step() {
        let text = String::new;
        let answered = |code| ActionEnd::Answered { code, reason: text(), cause: Cause::Other };
        //            end                    once        idempotent  probe
        let table = [
            (ActionEnd::Exited(0), Succeeded, Succeeded, Succeeded),
            (ActionEnd::Exited(1), Failed, Failed, Failed),
            (ActionEnd::Exited(2), Failed, Failed, Unknown),
            (answered(Some(1)), Failed, Failed, Failed),
            (answered(Some(75)), Failed, Failed, Unknown),
            (answered(None), Unknown, Failed, Unknown),
            (ActionEnd::Signalled(9), Unknown, Unknown, Unknown),
            (ActionEnd::TimedOut { note: text() }, Unknown, Failed, Unknown),
            (ActionEnd::Stopped { reason: text() }, Unknown, Failed, Unknown),
            (ActionEnd::LeaseLapsed, Unknown, Unknown, Unknown),
            (ActionEnd::NotExecuted { code: 127, reason: text() }, Failed, Failed, Unknown),
            (ActionEnd::NotStarted { reason: text() }, NotStarted, NotStarted, Unknown),
        ];
        for (ended, once, idempotent, probe) in table {
            let outcome = |of: &Assignment| conclude(&ended, of).0;
            assert_eq!(outcome(&assignment(false, false)), once, "{ended:?}");
            assert_eq!(outcome(&assignment(true, false)), idempotent, "{ended:?}");
            assert_eq!(outcome(&assignment(true, true)), probe, "{ended:?}");
        }
    }

    #[test]
    fn reasons_are_readable() {
        let reason = |ended| conclude(&ended, &assignment(false, false)).2;
        let note = "; so far nothing".to_owned();
        assert_eq!(reason(ActionEnd::TimedOut { note }), "timed out after 20 s; so far nothing");
        assert_eq!(reason(ActionEnd::Signalled(9)), "killed by signal 9 (SIGKILL), which Baton did not send");
        assert_eq!(reason(ActionEnd::Exited(3)), "exited with 3");
    }

    #[test]
    fn durations_read_as_in_a_plan() {
        for (timeout_ms, text) in [(0, "0 s"), (250, "250 ms"), (20_000, "20 s"), (5_400_000, "1 h 30 min")] {
            let of = Assignment { timeout_ms, ..assignment(false, false) };
            let (_, _, reason) = conclude(&ActionEnd::TimedOut { note: String::new() }, &of);
            assert_eq!(reason, format!("timed out after {text}"));
        }
    }
}
