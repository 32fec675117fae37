//! Messages for the person at the terminal. They go to stderr, because stdout is for data.

use std::fmt::Display;
use std::io::Write;

use crate::output::format::Format;
use crate::output::suggestions;
use crate::output::terminal::{safe, sanitize};

/// Prints a line. A closed stderr is not an error.
pub(crate) fn print_line(line: impl Display) {
    let line = line.to_string();
    suggestions::note(&line);
    let _ = writeln!(anstream::stderr().lock(), "{}", safe(&line));
}

/// Stderr with escaped control characters, for a writer that passes whole lines.
pub(crate) struct Escaped;

impl Write for Escaped {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        std::io::stderr().write_all(safe(&String::from_utf8_lossy(line)).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Prints additional information, in the chosen format.
pub(crate) fn notice(text: &str, format: Format) {
    match format {
        Format::Json => print_line(serde_json::json!({ "notice": text })),
        _ => print_line(sanitize(text)),
    }
}
