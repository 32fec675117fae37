//! Messages for the person at the terminal. They go to stderr, because stdout is for data.

use std::fmt::Display;
use std::io::Write;

use crate::output::format::Format;
use crate::output::terminal::{safe, sanitize};

/// Prints a line. A closed stderr is not an error.
pub(crate) fn print_line(line: impl Display) {
    let line = line.to_string();
    let _ = writeln!(anstream::stderr().lock(), "{}", safe(&line));
}

/// Prints additional information, in the chosen format.
pub(crate) fn notice(text: &str, format: Format) {
    match format {
        Format::Json => print_line(serde_json::json!({ "notice": text })),
        _ => print_line(sanitize(text)),
    }
}
