//! The output of steps.

use schemars::JsonSchema;
use serde::Serialize;

/// A part of an attempt's output, oldest line first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct OutputPiece {
    /// The number of the attempt.
    pub attempt: u32,
    /// The agent that keeps it.
    pub agent: String,
    /// The lines.
    pub lines: Vec<OutputLine>,
    /// Where the next piece begins.
    pub next: u64,
    /// Whether more lines are available now.
    pub more: bool,
    /// Whether the attempt has ended, so that nothing new will follow.
    pub ended: bool,
    /// Why only the last lines, or none, are available.
    pub missing: Option<String>,
}

/// One line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct OutputLine {
    /// The text, without secrets.
    pub text: String,
    /// Whether the step wrote it to stderr.
    pub stderr: bool,
    /// Time since the attempt began.
    pub after_ms: u64,
}
