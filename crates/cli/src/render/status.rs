//! The glyph and colour of each status.

use baton_client::view::{RunStatus, StepStatus};
use owo_colors::Style;

use super::printable;

/// How a status is shown: a glyph for terminals without colour, and a colour.
pub(crate) trait StatusStyle: Copy {
    fn glyph_and_colour(self) -> (&'static str, Style);

    fn glyph(self) -> &'static str {
        self.glyph_and_colour().0
    }

    fn colour(self) -> Style {
        self.glyph_and_colour().1
    }
}

impl StatusStyle for StepStatus {
    fn glyph_and_colour(self) -> (&'static str, Style) {
        match self {
            Self::Succeeded | Self::Undone => ("✓", Style::new().green()),
            Self::Failed | Self::UndoFailed => ("✗", Style::new().red()),
            Self::Running | Self::Undoing => ("▶", Style::new().cyan()),
            Self::Probing => ("?", Style::new().cyan()),
            Self::InDoubt => ("!", Style::new().red().bold()),
            Self::AwaitingApproval => ("‖", Style::new().yellow()),
            Self::Skipped | Self::Canceled => ("–", Style::new().dimmed()),
            Self::Waiting => ("·", Style::new().dimmed()),
            _ => ("·", Style::new()),
        }
    }
}

impl StatusStyle for RunStatus {
    fn glyph_and_colour(self) -> (&'static str, Style) {
        let like = match self {
            Self::Succeeded | Self::Undone => StepStatus::Succeeded,
            Self::Failed => StepStatus::Failed,
            Self::Running | Self::Unwinding => StepStatus::Running,
            Self::Stuck => StepStatus::InDoubt,
            Self::Paused => StepStatus::AwaitingApproval,
            Self::Canceled => StepStatus::Canceled,
            _ => StepStatus::Other,
        };
        like.glyph_and_colour()
    }
}

/// The verb that fits before the status of a run or a step.
pub(crate) fn status_verb(status: &str) -> &'static str {
    match status {
        "succeeded" | "failed" => "has",
        "undo_failed" => "has the status",
        _ => "is",
    }
}

/// The text that follows a status: a colon and the reason, or nothing.
pub(crate) fn reason_suffix(reason: Option<&str>) -> String {
    reason.map(|reason| format!(": {}", printable(reason))).unwrap_or_default()
}
