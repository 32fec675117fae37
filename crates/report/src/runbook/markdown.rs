//! The runbook as Markdown.

use std::fmt::Write as _;

use super::content::{FINALLY, INTRODUCTION, Runbook};
use super::instruction::{Instruction, Line};
use crate::format::sanitize;
use crate::markdown::escape_markdown;

/// The whole page.
pub fn page(runbook: &Runbook) -> String {
    let mut page = format!("# {}\n\n", escape_markdown(&runbook.name));
    if let Some(description) = &runbook.description {
        let _ = write!(page, "{}\n\n", escape_markdown(description));
    }
    page += "| | |\n|---|---|\n";
    for (name, value) in &runbook.facts {
        let _ = writeln!(page, "| {name} | {} |", escape_markdown(value));
    }
    if !runbook.params.is_empty() {
        page += "\n## Parameters\n\n| Name | Value in this runbook | Description |\n|---|---|---|\n";
        for row in &runbook.params {
            let _ = writeln!(page, "| {} |", row.each_ref().map(|cell| escape_markdown(cell)).join(" | "));
        }
    }
    let _ = write!(page, "\n{INTRODUCTION}\n");
    for procedure in &runbook.procedures {
        let _ = write!(page, "\n## {}\n", procedure.title);
        page.extend(procedure.preparation.iter().map(line));
        page.extend(procedure.steps.iter().map(step));
        if !procedure.finally.is_empty() {
            let _ = write!(page, "\n### {FINALLY}\n");
            page.extend(procedure.finally.iter().map(step));
        }
    }
    page
}

fn step(Instruction { number, name, description, lines, .. }: &Instruction) -> String {
    let mut text = format!("\n### {number}. {}\n", escape_markdown(name));
    text.extend(description.iter().map(|description| format!("\n{}\n", escape_markdown(description))));
    text.extend(lines.iter().map(line));
    text + "\n- [ ] Done at ______ by ______\n"
}

/// Code is in a fence that it cannot close.
fn line(Line { label, text, code }: &Line) -> String {
    let block = code.as_ref().map(|code| {
        let longest = code.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
        let fence = "`".repeat(longest.max(2) + 1);
        format!("\n{fence}\n{}\n{fence}\n", sanitize(code))
    });
    let text = format!("**{label}** {}", escape_markdown(text));
    format!("\n{}\n{}", text.trim_end(), block.unwrap_or_default())
}
