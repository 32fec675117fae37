//! The glyph and colour of each status.

use owo_colors::Style;

use crate::terminal::is_terminal_control;

/// A glyph that shows the status without colour.
pub(crate) fn glyph(status: &str) -> &'static str {
    match status {
        "succeeded" | "undone" => "✓",
        "failed" | "undo_failed" => "✗",
        "running" | "undoing" | "unwinding" => "▶",
        "probing" => "?",
        "in_doubt" | "stuck" => "!",
        "awaiting_approval" | "paused" => "‖",
        "skipped" | "canceled" => "–",
        _ => "·",
    }
}

/// The colour of a status.
pub(crate) fn style(status: &str) -> Style {
    match status {
        "succeeded" | "undone" | "live" | "leader" => Style::new().green(),
        "failed" | "undo_failed" => Style::new().red(),
        "in_doubt" | "stuck" => Style::new().red().bold(),
        "running" | "undoing" | "unwinding" | "probing" => Style::new().cyan(),
        "awaiting_approval" | "paused" | "silent" => Style::new().yellow(),
        "waiting" | "skipped" | "canceled" => Style::new().dimmed(),
        _ => Style::new(),
    }
}

/// Makes foreign text safe for one line: replaces characters that could control the terminal by a dot.
pub(crate) fn printable(text: &str) -> String {
    text.trim_end().chars().map(|letter| if is_terminal_control(letter) { '·' } else { letter }).collect()
}

/// The text that follows a status: a colon and the reason, or nothing.
pub(crate) fn reason_suffix(reason: Option<&str>) -> String {
    reason.map(|reason| format!(": {}", printable(reason))).unwrap_or_default()
}
