//! Prints the demo's progress: one line per event, with the time since the start.

use std::io::Write;
use std::time::Instant;

use owo_colors::OwoColorize;

/// Prints to stdout, with colours if the terminal supports them.
pub(crate) struct Progress {
    began: Instant,
}

impl Progress {
    pub(crate) fn new() -> Progress {
        Progress { began: Instant::now() }
    }

    /// Prints an event.
    pub(crate) fn event(&self, text: &str) {
        let seconds = self.began.elapsed().as_secs_f64();
        let stamp = format!("{seconds:6.2}s");
        print_line(&format!("{}  {text}", stamp.dimmed()));
    }

    /// Prints a heading.
    pub(crate) fn title(&self, text: &str) {
        print_line(&format!("\n{}\n", text.bold()));
    }

    /// Prints a good event.
    pub(crate) fn good(&self, text: &str) {
        self.event(&text.green().to_string());
    }

    /// Prints a bad event.
    pub(crate) fn bad(&self, text: &str) {
        self.event(&text.red().bold().to_string());
    }

    /// Prints a line without a time.
    pub(crate) fn note(&self, text: &str) {
        print_line(&format!("         {text}"));
    }
}

/// Ignores a closed stdout: the exit code also tells whether the proof holds.
fn print_line(line: &str) {
    let _ = writeln!(anstream::stdout().lock(), "{line}");
}
