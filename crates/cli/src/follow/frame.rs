//! The live display of a run: a header, and one line per step as far as the terminal's height allows.

use baton_client::view::{RunView, StepStatus, StepView};
use baton_plan::duration::describe;
use owo_colors::{OwoColorize, Style};

use super::changes::lost_notice;
use crate::render::{Branch, StatusStyle, objective_warning, printable, status_details, tree};

/// The size of the terminal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    pub(crate) columns: usize,
    pub(crate) rows: usize,
}

/// Lines that are not steps: the header, the message about a lost connection, the legend, and the cursor's line.
const NON_STEP_LINES: usize = 4;

/// Draws the display, `since_ms` after the view was received. No line is wider than the terminal.
pub(crate) fn frame(run: &RunView, since_ms: u64, lost: Option<&str>, size: Size) -> String {
    let branches = tree(run);
    let mut lines = vec![header(run, &branches, since_ms, size)];
    if let Some(why) = lost {
        lines.push(truncate(&format!("  {}", lost_notice(why)), size.columns).yellow().to_string());
    }
    let widths = Widths::of(&branches);
    for line in rows(&branches, size.rows.saturating_sub(NON_STEP_LINES).max(3)) {
        lines.push(match line {
            Row::Step(branch) => step_line(run, branch, since_ms, &widths, size.columns),
            Row::Collapsed(text) => text.dimmed().to_string(),
        });
    }
    lines.join("\n")
}

fn header(run: &RunView, branches: &[Branch<'_>], since_ms: u64, size: Size) -> String {
    // Only steps without parts are counted.
    let steps: Vec<_> = branches.iter().filter(|branch| branch.parts.is_none()).collect();
    let done = steps.iter().filter(|branch| branch.step.is_done()).count();
    let takeovers = match run.takeovers {
        0 => String::new(),
        1 => " · 1 takeover".to_owned(),
        more => format!(" · {more} takeovers"),
    };
    let elapsed_ms = run.elapsed_ms + if run.has_ended() { 0 } else { since_ms };
    let left = run.remaining.filter(|left| left.p50_ms > 0 && !run.has_ended() && !run.needs_operator);
    let whole = left.map(|left| format!(" of ~{}", describe(elapsed_ms + left.p50_ms))).unwrap_or_default();
    let elapsed = describe(elapsed_ms);
    let reason = run.reason.as_ref().map(|reason| format!(" · {}", printable(reason))).unwrap_or_default();
    let warning = objective_warning(run).map(|warning| format!(" · {warning}")).unwrap_or_default();
    let text = format!(
        "{} {} {} · {} · {done}/{} steps · {elapsed}{whole}{warning}{takeovers}{reason}",
        run.status().glyph(),
        run.status,
        run.plan,
        run.run,
        steps.len()
    );
    truncate(&printable(&text), size.columns).style(run.status().colour().bold()).to_string()
}

enum Row<'a> {
    Step(&'a Branch<'a>),
    Collapsed(String),
}

/// Returns all steps if they fit. Otherwise active and failed steps come first, then waiting ones as space allows. The
/// others are only counted.
fn rows<'a>(branches: &'a [Branch<'a>], most: usize) -> Vec<Row<'a>> {
    if branches.len() <= most {
        return branches.iter().map(Row::Step).collect();
    }
    let is_quiet = |branch: &&Branch<'_>| {
        matches!(
            branch.step.status(),
            StepStatus::Succeeded | StepStatus::Skipped | StepStatus::Waiting | StepStatus::Undone
        )
    };
    let waits = |branch: &&Branch<'_>| branch.step.status() == StepStatus::Waiting;
    let loud: Vec<_> = branches.iter().filter(|branch| !is_quiet(branch)).take(most - 2).collect();
    let room = most - 2 - loud.len();
    let next: Vec<_> = branches.iter().filter(waits).take(room).collect();
    let done = branches.iter().filter(|branch| is_quiet(branch) && !waits(branch)).count();
    let hidden = branches.len() - done - loud.len() - next.len();
    let mut rows = vec![Row::Collapsed(format!("  ✓ {done} steps are done"))];
    rows.extend(loud.into_iter().chain(next).map(Row::Step));
    rows.push(Row::Collapsed(format!("  · {hidden} more steps")));
    rows
}

struct Widths {
    step: usize,
    region: usize,
    agent: usize,
}

impl Widths {
    fn of(branches: &[Branch<'_>]) -> Self {
        let widest = |text: &dyn Fn(&Branch<'_>) -> usize| branches.iter().map(text).max().unwrap_or(0);
        Self {
            step: widest(&|branch| branch.name().chars().count()).min(40),
            region: widest(&|branch| branch.step.region.as_deref().unwrap_or("").chars().count()).min(16),
            agent: widest(&|branch| agent(branch.step).chars().count()).min(20),
        }
    }
}

fn agent(step: &StepView) -> &str {
    step.last_attempt().and_then(|attempt| attempt.agent.as_deref()).unwrap_or("")
}

fn step_line(run: &RunView, branch: &Branch<'_>, since_ms: u64, widths: &Widths, columns: usize) -> String {
    let step = branch.step;
    let path = if step.critical { "◆" } else { " " };
    let name = format!("{:<width$}", truncate(&printable(&branch.name()), widths.step), width = widths.step);
    let rest = format!(
        "  {:<region$}  {:<agent$}  {:>11}  {}",
        truncate(step.region.as_deref().unwrap_or(""), widths.region),
        truncate(agent(step), widths.agent),
        time(step, since_ms),
        status_text(run, branch),
        region = widths.region,
        agent = widths.agent,
    );
    let rest = truncate(&printable(&rest), columns.saturating_sub(widths.step + 4));
    let look = step.status().colour();
    format!(
        "{} {} {}{rest}",
        path.style(Style::new().magenta()),
        step.status().glyph().style(look),
        name.style(look)
    )
}

/// The total time of a step's attempts; empty if it has none.
fn time(step: &StepView, since_ms: u64) -> String {
    let Some(last) = step.last_attempt() else { return String::new() };
    let recorded: u64 = step.attempts.iter().map(|attempt| attempt.elapsed_ms).sum();
    describe(recorded + if last.outcome.is_none() { since_ms } else { 0 })
}

/// What the glyph does not show already.
fn status_text(run: &RunView, branch: &Branch<'_>) -> String {
    let step = branch.step;
    let mut words = Vec::new();
    if !matches!(step.status(), StepStatus::Running | StepStatus::Succeeded | StepStatus::Waiting) {
        words.push(step.status.clone());
    }
    if step.attempts.len() > 1 {
        words.push(format!("attempt {}", step.attempts.len()));
    }
    if step.status() != StepStatus::Succeeded {
        words.push(status_details(run, branch));
    }
    words.retain(|word| !word.is_empty());
    words.join(", ")
}

/// Cuts the text to this many columns.
fn truncate(text: &str, columns: usize) -> String {
    if text.chars().count() <= columns {
        return text.to_owned();
    }
    let kept: String = text.chars().take(columns.saturating_sub(1)).collect();
    kept + "…"
}
