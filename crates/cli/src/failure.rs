//! The exit codes, and the error messages that belong to them.

use std::ffi::OsString;
use std::fmt::Display;
use std::process::ExitCode;

use baton_client::{Error, NoQuorum};
use baton_plan::shell::quoted;
use clap::error::ErrorKind;
use owo_colors::OwoColorize;
use serde_json::{Value, json};

use crate::output::format::Format;
use crate::output::stderr;
use crate::output::terminal::sanitize;

/// The exit code of a command. Scripts rely on the numbers, so they never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Exit {
    Done = 0,
    Error = 1,
    Usage = 2,
    InvalidPlan = 3,
    NotFound = 4,
    NoQuorum = 5,
    NeedsOperator = 6,
    Refused = 7,
    RunFailed = 8,
    RunUndone = 9,
    WaitTimedOut = 10,
    Interrupted = 130,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        ExitCode::from(exit as u8)
    }
}

impl Exit {
    /// The name of the exit code in JSON errors.
    fn code(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Error => "error",
            Self::Usage => "usage",
            Self::InvalidPlan => "invalid_plan",
            Self::NotFound => "not_found",
            Self::NoQuorum => "no_quorum",
            Self::NeedsOperator => "needs_operator",
            Self::Refused => "refused",
            Self::RunFailed => "run_failed",
            Self::RunUndone => "run_undone",
            Self::WaitTimedOut => "wait_timed_out",
            Self::Interrupted => "interrupted",
        }
    }
}

/// An error with what happened, what it concerns, and what to do about it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    message: String,
    /// Details for people, printed below the message. Programs get `details` instead.
    page: Option<String>,
    hint: Option<String>,
    /// The name and value of an additional field in the JSON error.
    details: Option<Box<(&'static str, Value)>>,
}

impl Failure {
    /// What happened, in a sentence.
    pub(crate) fn message(&self) -> &str {
        &self.message
    }

    pub(crate) fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into(), page: None, hint: None, details: None }
    }

    pub(crate) fn internal(message: impl Into<String>) -> Self {
        Self::new(Exit::Error, message)
    }

    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    pub(crate) fn refused(message: impl Into<String>) -> Self {
        Self::new(Exit::Refused, message)
    }

    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    pub(crate) fn page(self, page: impl Into<String>) -> Self {
        Self { page: Some(page.into()), ..self }
    }

    pub(crate) fn details(self, name: &'static str, value: Value) -> Self {
        Self { details: Some(Box::new((name, value))), ..self }
    }

    /// Adapts an error of the registration inside `run start`: the hint must tell the user to repeat the whole command,
    /// with its own request ID.
    pub(crate) fn with_outer_request_id(self, request_id: &str) -> Self {
        let inner = format!("{request_id}.plan");
        let outer = |text: String| text.replace(&inner, request_id);
        Self { message: outer(self.message), hint: self.hint.map(outer), ..self }
    }

    /// Prints the error to stderr in the chosen format, and returns the exit code.
    pub(crate) fn print(&self, format: Format) -> ExitCode {
        match format {
            Format::Json => stderr::print_line(self.as_json()),
            _ => stderr::print_line(self.as_text()),
        }
        self.exit.into()
    }

    pub(crate) fn as_json(&self) -> Value {
        let mut error = json!({
            "code": self.exit.code(),
            "exit_code": self.exit as u8,
            "message": one_line(&self.message),
            "hint": self.hint.as_deref().map(one_line),
        });
        if let Some((name, value)) = self.details.as_deref() {
            error[*name] = value.clone();
        }
        json!({ "error": error })
    }

    pub(crate) fn as_text(&self) -> String {
        let mut text = match self.exit {
            Exit::Interrupted => sanitize(&self.message),
            _ => format!("{} {}", "error:".red().bold(), sanitize(&self.message)),
        };
        if let Some(page) = &self.page {
            text = format!("{text}\n\n{}", sanitize(page.trim_end()));
        }
        if let Some(hint) = &self.hint {
            text = format!("{text}\n{} {}", "hint:".bold(), sanitize(hint));
        }
        text
    }
}

/// For errors that need no exit code of their own.
impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::internal(format!("{error:#}"))
    }
}

/// An error about certificates is a usage error, because the caller has to fix it.
impl From<baton_identity::Error> for Failure {
    fn from(error: baton_identity::Error) -> Self {
        Self::usage(error.to_string())
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let message = error.to_string();
        match error {
            Error::NoQuorum(NoQuorum { request_id: Some(id), may_be_written: true, .. }) => {
                let id = quoted(&id);
                let hint =
                    format!("repeat the same command with --request-id {id}: it takes effect at most once");
                Self::new(Exit::NoQuorum, message).hint(hint)
            }
            Error::NoQuorum(NoQuorum { may_be_written: true, .. }) => Self::new(Exit::NoQuorum, message)
                .hint("when a quorum is back, `baton cluster status` shows whether it took effect"),
            Error::NoQuorum(_) => Self::new(Exit::NoQuorum, message)
                .hint("`baton cluster status` shows which coordinators answer; use --timeout to wait longer"),
            Error::NotFound(_) => Self::new(Exit::NotFound, message),
            Error::Refused(_) => Self::new(Exit::Refused, message),
            Error::InvalidPlan(_) => Self::new(Exit::InvalidPlan, message),
            Error::Usage(_) => Self::new(Exit::Usage, message),
            Error::Other(_) => Self::new(Exit::Error, message),
        }
    }
}

/// Wraps an error of a file or folder. `what` tells what failed.
pub(crate) fn io(what: impl Display) -> impl FnOnce(std::io::Error) -> Failure {
    move |error| Failure::internal(format!("{what}: {error}"))
}

/// Prints clap's result: help goes to stdout, and errors go to stderr, as JSON if that was requested.
pub(crate) fn usage(error: &clap::Error) -> ExitCode {
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        // If stdout is closed, there is nobody to tell.
        let _ = error.print();
        return Exit::Done.into();
    }
    let arguments = std::env::args_os().map(|argument| argument.to_string_lossy().into_owned());
    let wants_json = wants_json(arguments);
    if error.kind() == ErrorKind::InvalidUtf8 {
        let format = if wants_json { Format::Json } else { Format::Table };
        return non_utf8_failure(std::env::args_os().skip(1), std::env::vars_os()).print(format);
    }
    if wants_json {
        return usage_failure(error).print(Format::Json);
    }
    stderr::print_line(error.render().ansi().to_string().trim_end());
    Exit::Usage.into()
}

/// Names the argument or the `BATON_` variable that is not UTF-8.
fn non_utf8_failure(
    arguments: impl Iterator<Item = OsString>,
    variables: impl Iterator<Item = (OsString, OsString)>,
) -> Failure {
    let is_text = |text: &OsString| text.to_str().is_some();
    let ours = |name: &OsString| name.to_string_lossy().starts_with("BATON_");
    let what = arguments
        .filter(|argument| !is_text(argument))
        .map(|argument| format!("the argument `{}`", argument.to_string_lossy()))
        .chain(variables.filter(|(name, value)| ours(name) && !is_text(value)).map(|(name, value)| {
            format!("the variable {}=`{}`", name.to_string_lossy(), value.to_string_lossy())
        }))
        .next();
    let what = what.unwrap_or_else(|| "an argument".to_owned());
    Failure::usage(format!("{what} is not UTF-8"))
        .hint("write it in UTF-8; only file names may use another encoding")
}

/// Splits clap's paragraphs into a message and a hint. Leaves out the last one, which only says where to find help.
fn usage_failure(error: &clap::Error) -> Failure {
    let text = error.render().to_string();
    let mut paragraphs = text.split("\n\n").map(one_line).filter(|paragraph| !paragraph.is_empty());
    let message = paragraphs.next().unwrap_or_default();
    let advice = paragraphs.filter(|paragraph| !paragraph.starts_with("For more information"));
    let advice: Vec<_> = advice.map(|text| text.trim_start_matches("tip: ").to_owned()).collect();
    let failure = Failure::usage(message.trim_start_matches("error: "));
    if advice.is_empty() { failure } else { failure.hint(advice.join("; ")) }
}

/// Replaces all line breaks and repeated blanks by single blanks.
fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Searches the arguments for `-o json` directly, because clap could not parse them.
fn wants_json(arguments: impl Iterator<Item = String>) -> bool {
    let arguments: Vec<_> = arguments.collect();
    let pair = |pair: &[String]| matches!(pair[0].as_str(), "-o" | "--output") && pair[1] == "json";
    let alone = |argument: &String| matches!(argument.as_str(), "-ojson" | "-o=json" | "--output=json");
    arguments.windows(2).any(pair) || arguments.iter().any(alone)
}

#[cfg(test)]
mod tests;
