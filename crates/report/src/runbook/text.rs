//! The steps of a runbook as text for a terminal.

use super::content::{FINALLY, Runbook};
use super::instruction::{Instruction, Line};
use crate::format::{printable, sanitize};

/// The steps of every mode.
pub fn procedures(runbook: &Runbook) -> String {
    let mut text = String::new();
    for procedure in &runbook.procedures {
        text += &format!("\n{}\n", procedure.title);
        text.extend(procedure.preparation.iter().map(line));
        text.extend(procedure.steps.iter().map(step));
        text.extend((!procedure.finally.is_empty()).then(|| format!("\n{FINALLY}\n")));
        text.extend(procedure.finally.iter().map(step));
    }
    text
}

/// One step.
pub fn step(Instruction { number, name, description, lines, .. }: &Instruction) -> String {
    let mut text = format!("\n{number}. {}\n", printable(name));
    text.extend(description.iter().map(|description| format!("  {}\n", printable(description.trim()))));
    text.extend(lines.iter().map(line));
    text
}

/// Only the first line of code is indented, because blanks inside of quotes would change it.
pub fn line(Line { label, text, code }: &Line) -> String {
    let block = code.as_ref().map(|code| format!("      {}\n", sanitize(code)));
    let text = format!("  {label}: {}", sanitize(text.trim()).replace('\n', "\n    "));
    format!("{}\n{}", text.trim_end(), block.unwrap_or_default())
}
