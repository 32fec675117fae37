//! How a native action reports its outcome: to the supervisor by its exit code, to people by the last line on stderr.

use std::fs::OpenOptions;
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;

use baton_plan::native::NOTHING_HAPPENED;

use crate::attempt::Cause;

/// Exit code of an action that was never started.
const EXIT_NOT_STARTED: i32 = 76;
const EXIT_UNKNOWN: i32 = 3;
const EXIT_TIMED_OUT: i32 = 4;
const EXIT_TIMED_OUT_WITHOUT_EFFECT: i32 = 77;

/// The outcome of an action, or the answer to a question.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ActionResult {
    /// The action succeeded; for a question: yes.
    Done(ActionOutput),
    /// The target refused the action, but may have done a part of it before; for a question: no.
    Failed(String),
    /// The action failed, and provably had no effect.
    NothingHappened(String),
    /// Nothing proves whether the action took effect.
    Unknown(String),
    /// The action was not started and never will be.
    NotStarted(String),
    /// As `Unknown`, after a timeout of the action.
    TimedOut(String),
    /// As `NothingHappened`, after a timeout of the action.
    TimedOutWithoutEffect(String),
}

/// Why a part of an action failed. Only the caller knows whether the action may have taken effect by then.
pub(super) struct Failure {
    pub(super) reason: String,
    pub(super) cause: Cause,
}

impl From<String> for Failure {
    fn from(reason: String) -> Failure {
        Failure { reason, cause: Cause::Other }
    }
}

impl Failure {
    /// The error of a blocking socket that has timeouts.
    pub(super) fn of_socket(what: &str, error: &io::Error) -> Failure {
        match error.kind() {
            ErrorKind::TimedOut | ErrorKind::WouldBlock => {
                Failure { reason: what.into(), cause: Cause::TimedOut }
            }
            _ => format!("{what}: {error}").into(),
        }
    }

    /// Says what happened before the failure.
    pub(super) fn after(self, event: &str) -> Failure {
        Failure { reason: format!("{event}, and {}", self.reason), ..self }
    }

    pub(super) fn without_effect(self) -> ActionResult {
        match self.cause {
            Cause::TimedOut => ActionResult::TimedOutWithoutEffect(self.reason),
            Cause::Other => ActionResult::NothingHappened(self.reason),
        }
    }

    pub(super) fn with_unknown_outcome(self) -> ActionResult {
        match self.cause {
            Cause::TimedOut => ActionResult::TimedOut(self.reason),
            Cause::Other => ActionResult::Unknown(self.reason),
        }
    }
}

/// The results of a successful action.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ActionOutput {
    pub(crate) outputs: Vec<(String, String)>,
    /// Text for stdout: what the target answered.
    pub(crate) text: String,
}

/// The outcome of a native action as its supervisor reads it from the exit code.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ExitMeaning {
    Done,
    /// With the exit code for the report.
    Failed(i32, Cause),
    NotStarted,
    Unknown(Cause),
}

/// Translates an exit code. A code that no `ActionResult` has means a defect, so the outcome is unknown.
pub(crate) fn exit_meaning(code: i32) -> ExitMeaning {
    match code {
        0 => ExitMeaning::Done,
        1 | NOTHING_HAPPENED => ExitMeaning::Failed(code, Cause::Other),
        EXIT_TIMED_OUT_WITHOUT_EFFECT => ExitMeaning::Failed(NOTHING_HAPPENED, Cause::TimedOut),
        EXIT_NOT_STARTED => ExitMeaning::NotStarted,
        EXIT_TIMED_OUT => ExitMeaning::Unknown(Cause::TimedOut),
        _ => ExitMeaning::Unknown(Cause::Other),
    }
}

impl ActionResult {
    /// Success, with these outputs.
    pub(crate) fn done(outputs: impl IntoIterator<Item = (&'static str, String)>) -> ActionResult {
        let outputs = outputs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        ActionResult::Done(ActionOutput { outputs, text: String::new() })
    }

    /// Success: the target was already in the wanted state.
    pub(crate) fn already_done() -> ActionResult {
        ActionResult::done([("already", "true".to_owned())])
    }

    /// Why it has not succeeded.
    pub(crate) fn into_reason(self) -> String {
        match self {
            ActionResult::Done(_) => String::new(),
            ActionResult::Failed(why)
            | ActionResult::NothingHappened(why)
            | ActionResult::Unknown(why)
            | ActionResult::NotStarted(why)
            | ActionResult::TimedOut(why)
            | ActionResult::TimedOutWithoutEffect(why) => why,
        }
    }

    /// Writes the outputs to the file, prints the reason to stderr, and returns the exit code.
    pub(crate) fn finish(self, output: &Path) -> i32 {
        let (code, reason) = match self {
            ActionResult::Done(action_output) => {
                print!("{}", action_output.text);
                if let Err(error) = write_outputs(output, &action_output.outputs) {
                    // The action is done all the same. A step that needs an output will find it missing.
                    eprintln!("its outputs could not be saved: {error}");
                }
                return 0;
            }
            ActionResult::Failed(reason) => (1, reason),
            ActionResult::NothingHappened(reason) => (NOTHING_HAPPENED, reason),
            ActionResult::NotStarted(reason) => (EXIT_NOT_STARTED, reason),
            ActionResult::Unknown(reason) => (EXIT_UNKNOWN, reason),
            // Up to cluster version 3, the engine recognizes a timeout by the first two words.
            ActionResult::TimedOut(reason) => (EXIT_TIMED_OUT, format!("timed out: {reason}")),
            ActionResult::TimedOutWithoutEffect(reason) => {
                (EXIT_TIMED_OUT_WITHOUT_EFFECT, format!("timed out: {reason}"))
            }
        };
        eprintln!("{}", one_line(&reason));
        code
    }
}

pub(super) fn write_outputs(path: &Path, outputs: &[(String, String)]) -> io::Result<()> {
    let lines: String =
        outputs.iter().map(|(key, value)| format!("{}={}\n", output_name(key), one_line(value))).collect();
    if lines.is_empty() {
        return Ok(());
    }
    OpenOptions::new().create(true).append(true).open(path)?.write_all(lines.as_bytes())
}

/// Makes an output name of a column name, which may contain any character.
fn output_name(name: &str) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() || c == '_' || c == '-' { c } else { '_' };
    let name: String = name.chars().map(plain).collect();
    match name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') {
        true => name,
        false => format!("_{name}"),
    }
}

fn one_line(text: &str) -> String {
    text.trim().replace(['\r', '\n'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_result_is_recognised_by_its_exit_code() {
        let folder = tempfile::tempdir().unwrap();
        let output = folder.path().join("output");
        let text = || "why".to_owned();
        let meaning = |result: ActionResult| exit_meaning(result.finish(&output));
        assert_eq!(meaning(ActionResult::already_done()), ExitMeaning::Done);
        assert_eq!(meaning(ActionResult::Failed(text())), ExitMeaning::Failed(1, Cause::Other));
        assert_eq!(meaning(ActionResult::NothingHappened(text())), ExitMeaning::Failed(75, Cause::Other));
        assert_eq!(meaning(ActionResult::NotStarted(text())), ExitMeaning::NotStarted);
        assert_eq!(meaning(ActionResult::Unknown(text())), ExitMeaning::Unknown(Cause::Other));
        assert_eq!(meaning(ActionResult::TimedOut(text())), ExitMeaning::Unknown(Cause::TimedOut));
        assert_eq!(
            meaning(ActionResult::TimedOutWithoutEffect(text())),
            ExitMeaning::Failed(75, Cause::TimedOut)
        );
        assert_eq!(exit_meaning(101), ExitMeaning::Unknown(Cause::Other), "a panic");
        assert_eq!(std::fs::read_to_string(output).unwrap(), "already=true\n");
    }

    #[test]
    fn outputs_are_plain_lines() {
        let folder = tempfile::tempdir().unwrap();
        let output = folder.path().join("output");
        let outputs = [("?column?".to_owned(), "a\nb".to_owned()), ("1st".to_owned(), "x".to_owned())];
        write_outputs(&output, &outputs).unwrap();
        assert_eq!(std::fs::read_to_string(output).unwrap(), "_column_=a b\n_1st=x\n");
    }
}
