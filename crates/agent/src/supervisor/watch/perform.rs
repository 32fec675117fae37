//! Which processes an action needs: one for a command or a native action, and one for each question of a `wait`.

use super::Watch;
use crate::attempt::{Action, Call};
use crate::os::host::boottime_ns;
use crate::supervisor::action_end::ActionEnd;

impl Watch {
    /// Carries out the attempt's action, and returns how it ended.
    pub(in crate::supervisor) fn perform(&mut self) -> ActionEnd {
        match self.assignment.action.clone() {
            Action::Command(argv) => self.run(&Call::process(argv)),
            Action::Call(call) => self.run(&call),
            Action::Wait { until, interval_ms } => self.wait(&Call::process(until), interval_ms, 0),
            Action::Until { question, interval_ms, stable_ms } => {
                self.wait(&question, interval_ms, stable_ms)
            }
            Action::Lasting { call, .. } => self.run_lasting(&call),
            // The agent does this one itself.
            Action::Noop => ActionEnd::Exited(0),
        }
    }

    /// Repeats the question until the answer has been yes for `stable_ms`, or the attempt has to end.
    fn wait(&mut self, question: &Call, interval_ms: u64, stable_ms: u64) -> ActionEnd {
        let stable_ns = stable_ms.saturating_mul(1_000_000);
        let mut last = "no answer came".to_owned();
        let mut held_since_ns = None;
        let mut has_asked = false;
        loop {
            let end = self.run(question);
            if end == ActionEnd::Exited(0) {
                let since_ns = *held_since_ns.get_or_insert_with(boottime_ns);
                if boottime_ns().saturating_sub(since_ns) >= stable_ns {
                    return end;
                }
                last = "the check passed, but not for all of `stableFor`".to_owned();
            } else {
                held_since_ns = None;
                last = match end {
                    ActionEnd::Exited(code) => format!("the last answer was exit {code}"),
                    ActionEnd::Signalled(signal) => format!("the last check was killed by signal {signal}"),
                    ActionEnd::Answered { reason, .. } => format!("the last answer was: {reason}"),
                    ActionEnd::NotExecuted { reason, .. } if has_asked => {
                        format!("the last check could not run: {reason}")
                    }
                    other => return with_note(other, &last),
                };
            }
            has_asked = true;
            if let Some(end) = self.pause(interval_ms) {
                return with_note(end, &last);
            }
        }
    }
}

fn with_note(end: ActionEnd, last: &str) -> ActionEnd {
    match end {
        ActionEnd::TimedOut { .. } => ActionEnd::TimedOut { note: format!(", and {last}") },
        other => other,
    }
}
