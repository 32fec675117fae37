//! The failures that have an exit code of their own.

use std::process::ExitCode;

use anyhow::{Error, Result};
use baton_plan::managed::{FALLS_SHORT, HAS_OWN_COMMITS};
use baton_plan::native::NOTHING_HAPPENED;

#[derive(Debug, thiserror::Error)]
#[error("{text}")]
struct Exit {
    code: i32,
    text: String,
}

/// The verb has changed nothing.
pub(crate) fn refusal(text: impl Into<String>) -> Error {
    Exit { code: NOTHING_HAPPENED, text: text.into() }.into()
}

/// `follow` would discard commits whose loss nobody has announced.
pub(crate) fn own_commits(text: String) -> Error {
    Exit { code: HAS_OWN_COMMITS, text }.into()
}

/// `promote` has found less data than Baton has announced. The server is still a replica.
pub(crate) fn shortfall(text: String) -> Error {
    Exit { code: FALLS_SHORT, text }.into()
}

/// Returns with a refusal.
macro_rules! refuse {
    ($($text:tt)*) => { return Err($crate::exit::refusal(format!($($text)*))) };
}
pub(crate) use refuse;

/// Prints a failure as one line, because people often see only the last line of a verb.
pub(crate) fn exit_code(result: Result<()>) -> ExitCode {
    let Err(error) = result else { return ExitCode::SUCCESS };
    eprintln!("{}", one_line(&format!("{error:#}")));
    ExitCode::from(error.downcast_ref::<Exit>().and_then(|exit| u8::try_from(exit.code).ok()).unwrap_or(1))
}

pub(crate) fn one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}
