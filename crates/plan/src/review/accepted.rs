//! Findings that the plan's owner accepts, by a comment at the step, above it, or at the top of the file:
//! `# accept B101: the provider fences the old primary`.

use super::Finding;
use super::codes::{SLOW_COPY, UNSYNCHRONIZED};
use crate::problem::Problem;

/// A comment that accepts findings.
struct Acceptance<'a> {
    line: usize,
    codes: Vec<&'a str>,
    has_reason: bool,
    is_used: bool,
}

/// Removes the findings that the file accepts. Warns of a comment that accepts nothing or gives no reason.
pub(crate) fn without_accepted(source: &str, mut findings: Vec<Finding>) -> (Vec<Finding>, Vec<Problem>) {
    let lines: Vec<&str> = source.lines().collect();
    let mut accepted: Vec<_> =
        lines.iter().enumerate().filter_map(|(at, text)| acceptance(at + 1, text)).collect();
    if accepted.is_empty() {
        return (findings, Vec::new());
    }
    let top = lines.iter().take_while(|line| is_preamble(line)).count().max(1);
    findings.retain(|finding| {
        let of_step = finding.step.as_ref().map(|_| comment_range(&lines, finding));
        let applies =
            |line: usize| line <= top || of_step.as_ref().is_some_and(|range| range.contains(&line));
        let fits = |one: &&mut Acceptance<'_>| {
            one.has_reason && applies(one.line) && one.codes.contains(&finding.code)
        };
        let mut is_open = true;
        for one in accepted.iter_mut().filter(fits) {
            (one.is_used, is_open) = (true, false);
        }
        is_open
    });
    // These findings need the datasets, which one file does not have.
    let is_about_data = |one: &Acceptance<'_>| {
        one.has_reason && one.codes.iter().any(|code| [UNSYNCHRONIZED, SLOW_COPY].contains(code))
    };
    let odd = accepted.iter().filter(|one| !one.is_used && !is_about_data(one)).map(|one| {
        let codes = one.codes.join(", ");
        let (message, help) = match one.has_reason {
            true => (
                format!("there is no finding {codes} here to accept"),
                "remove the comment, or move it to the step",
            ),
            false => (
                format!("{codes} is accepted without a reason"),
                "write `# accept CODE: why that is right here`",
            ),
        };
        Problem { line: one.line, column: 1, path: String::new(), code: None, message, help: help.to_owned() }
    });
    (findings, odd.collect())
}

/// Whether a line can stand before the first key of a file.
fn is_preamble(line: &str) -> bool {
    let text = line.trim_start_matches('\u{feff}').trim_start_matches("---").trim();
    text.is_empty() || text.starts_with(['#', '%'])
}

/// Parses `# accept B101, B203: why`.
fn acceptance(line: usize, text: &str) -> Option<Acceptance<'_>> {
    let (_, said) = text.split_once("# accept ")?;
    let (codes, reason) = said.split_once(':').unwrap_or((said, ""));
    let codes: Vec<_> = codes.split([',', ' ']).filter(|code| !code.is_empty()).collect();
    let is_code = |code: &&str| code.len() == 4 && code.starts_with('B') && code[1..].parse::<u16>().is_ok();
    (!codes.is_empty() && codes.iter().all(is_code)).then(|| Acceptance {
        line,
        codes,
        has_reason: !reason.trim().is_empty(),
        is_used: false,
    })
}

/// The lines on which a comment is about a finding: those of the step down to its name, and the comments above it.
fn comment_range(lines: &[&str], finding: &Finding) -> std::ops::RangeInclusive<usize> {
    let is_comment = |line: usize| lines.get(line - 1).is_some_and(|text| text.trim_start().starts_with('#'));
    let begins = |line: &usize| lines.get(line - 1).is_some_and(|text| text.trim_start().starts_with('-'));
    let start = (1..=finding.line).rev().find(begins).unwrap_or(finding.line);
    let first = (1..start).rev().take_while(|line| is_comment(*line)).last().unwrap_or(start);
    first..=finding.line
}
