//! One run as a page.

use std::fmt::Write;

use baton_client::view::{AttemptView, Direction, RunView, StepStatus, StepView};
use baton_plan::duration::describe;
use owo_colors::{OwoColorize, Style};

use super::reason::{describe_lock, status_details};
use super::tree::{Line, fold};
use super::{
    Branch, Cell, StatusStyle, Table, advice, footprint, forecast, format_promotion, printable,
    reason_suffix, remaining_effects, remaining_time, run_badge, tree,
};
use crate::output::Data;

/// Lines shown of a failed step's output.
const TAIL_LINES: usize = 5;
/// Characters shown of a parameter's value.
const MAX_PARAM_LENGTH: usize = 120;
/// Steps whose footprint is shown.
const MAX_FOOTPRINTS: usize = 10;
/// Failed steps whose output is shown.
const MAX_OUTPUT_TAILS: usize = 10;

impl Data for RunView {
    fn table(&self) -> String {
        let mut page = header(self);
        page.push('\n');
        page += &steps(self);
        if self.steps.iter().any(|step| step.critical) {
            let _ = writeln!(page, "{}", "◆ on the critical path".dimmed());
        }
        // An open question must not have to compete with measurements.
        if !self.needs_operator {
            page += &footprints(self);
        }
        let has_failed = |step: &&StepView| step.is_in_trouble() && step.last_attempt().is_some();
        for step in self.steps.iter().filter(has_failed).take(MAX_OUTPUT_TAILS) {
            page += &output_tail(step);
        }
        for line in advice(self) {
            let _ = write!(page, "\n{line}");
        }
        page.trim_end().to_owned() + "\n"
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

fn header(run: &RunView) -> String {
    let mut header = String::new();
    let mut line = |name: &str, value: String| {
        let _ = writeln!(header, "{} {value}", format!("{name:<10}").dimmed());
    };
    let reason = reason_suffix(run.reason.as_deref());
    let (glyph, look) = run_badge(run);
    let status = format!("{glyph} {}", run.status);
    line("run", printable(&run.run).bold().to_string());
    line("plan", format!("{}, version {}", printable(&run.plan), run.plan_version));
    line("status", format!("{}{reason}", status.style(look.bold())));
    if let Some(remains) = remaining_effects(run) {
        line("stays", remains);
    }
    for alarm in &run.alarms {
        line("", printable(alarm).red().bold().to_string());
    }
    line("mode", if run.drill { format!("{}, a drill", run.mode) } else { run.mode.clone() });
    line("started", started(run));
    line("took", took(run));
    if let Some(objectives) = objectives(run) {
        line("objective", objectives);
    }
    for promotion in &run.promotions {
        line("data", format_promotion(promotion));
    }
    // Two estimates of the same time would differ, so the newer one replaces the forecast.
    if let Some(forecast) = forecast(run).filter(|_| run.remaining.is_none() || run.has_ended()) {
        line("forecast", forecast);
    }
    if let Some(prospect) = remaining_time(run) {
        line("time left", prospect);
    }
    if !run.params.is_empty() {
        let params: Vec<_> =
            run.params.iter().map(|(name, value)| printable(&format!("{name}={}", shorten(value)))).collect();
        line("params", params.join(" "));
    }
    for (name, value) in lock_and_child_rows(run) {
        line(name, value);
    }
    if run.takeovers > 0 {
        line("takeovers", format!("{} (changes of leader during the run)", run.takeovers));
    }
    if run.exceptions > 0 {
        let count = run.exceptions;
        line("exceptions", format!("{count} (optional steps that failed, undos that were skipped)"));
    }
    header
}

/// A value of a parameter, without most of a long list.
fn shorten(value: &str) -> String {
    match value.char_indices().nth(MAX_PARAM_LENGTH) {
        Some((end, _)) => format!("{}… ({} characters)", &value[..end], value.chars().count()),
        None => value.to_owned(),
    }
}

/// The run's locks, the locks that it waits for, and its child plans.
fn lock_and_child_rows(run: &RunView) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    let awaited: Vec<_> = run.waits_for_locks.iter().map(describe_lock).collect();
    match (run.locks.is_empty(), awaited.is_empty()) {
        (_, false) => lines.push(("waits for", awaited.join("; "))),
        (false, true) if !run.has_ended() => lines.push(("locks", printable(&run.locks.join(", ")))),
        _ => {}
    }
    if !run.children.is_empty() {
        let children =
            run.children.iter().map(|(plan, version)| format!("{}, version {version}", printable(plan)));
        lines.push(("children", children.collect::<Vec<_>>().join("; ")));
    }
    lines
}

fn started(run: &RunView) -> String {
    let at = run.started_at.map_or_else(|| "not yet".to_owned(), |at| at.to_string());
    if run.operator.is_empty() { at } else { format!("{at} by {}", printable(&run.operator)) }
}

fn took(run: &RunView) -> String {
    let so_far = if run.has_ended() { "" } else { " so far" };
    let has_forecast = run.forecast.is_some() || run.remaining.is_some();
    let predicted =
        run.predicted_ms.filter(|_| !has_forecast).map(|ms| format!(" (estimated: {})", describe(ms)));
    format!("{}{so_far}{}", describe(run.elapsed_ms), predicted.unwrap_or_default())
}

/// The plan's objectives, and whether the recovery time has been kept so far.
fn objectives(run: &RunView) -> Option<String> {
    let rto = run.objectives.rto_ms.map(|rto_ms| {
        let recovery = &run.recovery;
        let held = match (recovery.elapsed_ms <= rto_ms, recovery.over, run.has_ended()) {
            (false, ..) => "missed",
            (true, true, _) => "met",
            (true, false, false) => "not exceeded yet",
            (true, false, true) => "not reached",
        };
        let stop = recovery.stop.as_ref();
        let until =
            stop.map(|stop| format!(": {} to the end of {}", describe(recovery.elapsed_ms), printable(stop)));
        format!("recovery time {} ({held}{})", describe(rto_ms), until.unwrap_or_default())
    });
    let rpo = run.objectives.rpo_ms.map(|ms| format!("recovery point {}", describe(ms)));
    let both: Vec<_> = rto.into_iter().chain(rpo).collect();
    (!both.is_empty()).then(|| both.join(", "))
}

fn steps(run: &RunView) -> String {
    let mut table = Table::new(&["", "STEP", "STATUS", "REGION", "AGENT", "ATTEMPTS", "TIME", "REASON"]);
    for line in fold(&tree(run)) {
        table.row(match line {
            Line::Step(branch) => row(run, branch),
            Line::More { like, count } => folded_row(like, count),
        });
    }
    table.text()
}

/// What the last attempts of the steps that took longest used and waited for.
fn footprints(run: &RunView) -> String {
    let attempts = run.steps.iter().filter_map(|step| Some((&step.step, step.last_attempt()?)));
    let mut measured: Vec<_> =
        attempts.filter_map(|(step, attempt)| Some((step, attempt, attempt.footprint.as_ref()?))).collect();
    if measured.is_empty() {
        return String::new();
    }
    measured.sort_by_key(|(_, attempt, _)| std::cmp::Reverse(attempt.elapsed_ms));
    let mut table = Table::new(&[&["FOOTPRINT OF"], &footprint::HEADINGS[..]].concat());
    for (step, attempt, used) in measured.iter().take(MAX_FOOTPRINTS) {
        let note = match (attempt.outcome.is_none(), attempt.direction() == Direction::Undo) {
            (true, _) => " (so far)",
            (false, true) => " (undo)",
            (false, false) => "",
        };
        let cells =
            std::iter::once(format!("{step}{note}")).chain(footprint::cells(used, attempt.elapsed_ms));
        table.row(cells.map(Cell::from));
    }
    let more = match measured.len().saturating_sub(MAX_FOOTPRINTS) {
        0 => String::new(),
        count => format!("{}\n", format!("… {count} shorter steps; --output json lists all").dimmed()),
    };
    format!("\n{}{more}", table.text())
}

fn row(run: &RunView, branch: &Branch<'_>) -> [Cell; 8] {
    let step = branch.step;
    let last = step.last_attempt();
    let time_ms: u64 = if step.attempts.is_empty() {
        step.elapsed_ms
    } else {
        step.attempts.iter().map(|attempt| attempt.elapsed_ms).sum()
    };
    let has_begun = last.is_some() || step.started_at.is_some() && step.status() != StepStatus::Waiting;
    let status = format!("{} {}", step.status().glyph(), step.status);
    [
        Cell::new(if step.critical { "◆" } else { " " }, Style::new().magenta()),
        Cell::new(branch.name(), if step.critical { Style::new().bold() } else { Style::new() }),
        Cell::new(status, step.status().colour()),
        step.region.as_deref().unwrap_or("-").into(),
        last.and_then(|attempt| attempt.agent.as_deref()).unwrap_or("-").into(),
        attempts(step).into(),
        (if has_begun { describe(time_ms) } else { "-".to_owned() }).into(),
        status_details(run, branch).into(),
    ]
}

fn folded_row(like: &Branch<'_>, count: usize) -> [Cell; 8] {
    let Branch { step, depth, .. } = like;
    let mut cells = [""; 8].map(Cell::from);
    cells[1] = Cell::new(format!("{}… {count} more", "  ".repeat(*depth)), Style::new().dimmed());
    cells[2] = Cell::new(format!("{} {}", step.status().glyph(), step.status), step.status().colour());
    cells[7] = Cell::new("--output json lists all", Style::new().dimmed());
    cells
}

/// The number of attempts, with those of the undo counted separately.
fn attempts(step: &StepView) -> String {
    let undos = step.attempts.iter().filter(|attempt| attempt.direction() == Direction::Undo).count();
    match (step.attempts.len() - undos, undos) {
        (0, 0) => "-".to_owned(),
        (done, 0) => done.to_string(),
        (0, undos) => format!("{undos} undo"),
        (done, undos) => format!("{done} + {undos} undo"),
    }
}

/// The last output lines of a step's last attempt.
fn output_tail(step: &StepView) -> String {
    let Some(attempt) = step.last_attempt() else { return String::new() };
    let output = if attempt.stderr.trim().is_empty() { &attempt.stdout } else { &attempt.stderr };
    let lines: Vec<_> = output.trim_end().lines().collect();
    let mut text = format!("\n{} {}\n", printable(&step.step).bold(), describe_attempt(attempt).dimmed());
    for line in &lines[lines.len().saturating_sub(TAIL_LINES)..] {
        let _ = writeln!(text, "  {}", printable(line));
    }
    text
}

fn describe_attempt(attempt: &AttemptView) -> String {
    let code = attempt.exit_code.map(|code| format!(", exit code {code}")).unwrap_or_default();
    let outcome = attempt.outcome.as_deref().unwrap_or("under way");
    let undo = if attempt.direction() == Direction::Undo { " (undo)" } else { "" };
    format!("attempt {}{undo} {outcome}{code}, token {}", attempt.attempt, attempt.token)
}
