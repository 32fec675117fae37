//! The report as Markdown, for wikis and tickets.

use std::fmt::Write as _;

use baton_plan::duration::describe;

use crate::facts::{event_lists, facts, footprints, questions};
use crate::format::or_dash;
use crate::{Line, Report, plot};

/// Renders the report.
pub fn text(report: &Report) -> String {
    let mut page = format!("# Report of {}\n\n| | |\n|---|---|\n", escape_markdown(&report.run));
    for (name, value) in facts(report) {
        let _ = writeln!(page, "| {name} | {} |", escape_markdown(&value));
    }
    let plot = plot::text(report);
    if !plot.is_empty() {
        page += "\n## Requests\n\n";
        page.extend(plot.lines().map(|line| format!("    {line}\n")));
    }
    let path: Vec<_> = report.critical_path.iter().map(|step| escape_markdown(step)).collect();
    let _ = write!(page, "\n## Critical path\n\n{}\n", path.join(" → "));
    page += "\n## Steps\n\n| step | status | began after | took | estimate | attempts | where |\n|---|---|---|---|---|---|---|\n";
    for Line { step, status, began_ms, took_ms, estimate_ms, attempts, region, .. } in &report.steps {
        let (step, began, took) = (escape_markdown(step), describe(*began_ms), describe(*took_ms));
        let (estimate, region) = (or_dash(estimate_ms.map(describe)), or_dash(region.as_ref()));
        let _ =
            writeln!(page, "| {step} | {status} | {began} | {took} | {estimate} | {attempts} | {region} |");
    }
    let footprints = footprints(report);
    if !footprints.is_empty() {
        page += "\n## Footprint\n\n| step | time | CPU | memory | read | written | waited for |\n|---|---|---|---|---|---|---|\n";
        for (step, cells) in footprints {
            let _ = writeln!(page, "| {} | {} |", escape_markdown(step), cells.join(" | "));
        }
    }
    for (title, events) in event_lists(report) {
        let _ = write!(page, "\n## {title}\n\n");
        page.extend(events.iter().map(|event| format!("- {}\n", escape_markdown(event))));
        page += if events.is_empty() { "None.\n" } else { "" };
    }
    page += "\n## Review\n\nThis review is about the system, not about people.\n";
    for question in questions() {
        let _ = write!(page, "\n**{question}**\n\n\n");
    }
    page + "\n## Actions\n\n| what | owner | until | done |\n|---|---|---|---|\n| | | | |\n| | | | |\n"
}

/// Escapes text from plans and people for one line of Markdown.
pub fn escape_markdown(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '\n' | '\r' | '\t' => plain.push(' '),
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '#' | '~' | '!' => plain.extend(['\\', letter]),
            '<' => plain.push_str("&lt;"),
            '&' => plain.push_str("&amp;"),
            letter if letter.is_control() => {}
            letter => plain.push(letter),
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::escape_markdown;

    #[test]
    fn what_people_wrote_cannot_change_the_page() {
        assert_eq!(escape_markdown("a | b\n# c <b> [x](y)"), "a \\| b \\# c &lt;b> \\[x\\](y)");
    }
}
