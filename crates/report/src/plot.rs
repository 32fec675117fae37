//! Plots the requests of a drill's canary over time, below its faults and steps.

use std::fmt::Write as _;

use baton_client::view::{CanaryLane, StepKind, Successes};
use baton_plan::duration::describe;
use maud::{Html, html};

use crate::format::printable;
use crate::{Line, Report};

const COLUMNS: u64 = 60;
const MAX_STEPS: usize = 30;
const MAX_LABEL_CHARS: usize = 40;

/// How a part of a row is drawn: its class in HTML, and its character in text.
type Look = (&'static str, char);
const STEP: Look = ("step", '-');
const FAULT: Look = ("fault", '!');
const SUCCESS: Look = ("success", '#');
const FAILURE: Look = ("failure", '.');

/// A label, and bars from one time to another. A later bar covers the earlier ones.
struct Row {
    label: String,
    bars: Vec<(u64, u64, Look)>,
}

/// The rows, and the time that they span.
fn rows(report: &Report) -> Option<(Vec<Row>, u64)> {
    let whole_ms = report.context.canary.iter().map(|lane| lane.ended_ms).max()?.max(1);
    let step = |line: &Line| {
        let label = line.step.strip_prefix("drill/").filter(|_| line.began_ms < whole_ms)?.to_owned();
        let look = if StepKind::from_name(&line.kind) == StepKind::Fault { FAULT } else { STEP };
        Some(Row { label, bars: vec![(line.began_ms, whole_ms.min(line.began_ms + line.took_ms), look)] })
    };
    let steps = report.steps.iter().filter_map(step).take(MAX_STEPS);
    Some((steps.chain(report.context.canary.iter().map(lane)).collect(), whole_ms))
}

/// The gaps are drawn last, so that even the shortest shows.
fn lane(CanaryLane { from, target, began_ms, ended_ms, successes, .. }: &CanaryLane) -> Row {
    let label = target.as_ref().map_or_else(|| format!("from {from}"), |target| format!("{from} → {target}"));
    let mut bars = vec![(*began_ms, *ended_ms, FAILURE)];
    bars.extend(successes.iter().map(|run| (run.first_ms, run.last_ms, SUCCESS)));
    // Before the first answer and after the last, a request may only have been on its way.
    let pace_ms = |run: &Successes| {
        2 * run.last_ms.saturating_sub(run.first_ms) / run.requests.saturating_sub(1).max(1)
    };
    let first = successes.first().filter(|run| run.first_ms <= began_ms + pace_ms(run));
    bars.extend(first.map(|run| (*began_ms, run.first_ms, SUCCESS)));
    let last = successes.last().filter(|run| *ended_ms <= run.last_ms + pace_ms(run));
    bars.extend(last.map(|run| (run.last_ms, *ended_ms, SUCCESS)));
    bars.extend(successes.windows(2).map(|pair| (pair[0].last_ms, pair[1].first_ms, FAILURE)));
    Row { label, bars }
}

/// The plot for terminals. Empty if the run had no canary.
pub fn text(report: &Report) -> String {
    let Some((rows, whole_ms)) = rows(report) else { return String::new() };
    let label = |row: &Row| String::from_iter(printable(&row.label).chars().take(MAX_LABEL_CHARS));
    let width = rows.iter().map(|row| label(row).chars().count()).max().unwrap_or(0);
    let column = |ms: u64| ((ms * COLUMNS + whole_ms / 2) / whole_ms).min(COLUMNS) as usize;
    let mut text = format!("{:width$}  0 s{:>rest$}\n", "", describe(whole_ms), rest = COLUMNS as usize - 3);
    for row in &rows {
        let mut cells = [' '; COLUMNS as usize];
        for (from_ms, until_ms, (_, sign)) in &row.bars {
            let first = column(*from_ms).min(cells.len() - 1);
            cells[first..column(*until_ms).max(first + 1)].fill(*sign);
        }
        let _ = writeln!(text, "{:width$}  {}", label(row), String::from_iter(cells).trim_end());
    }
    text + "# requests succeed   . they fail   ! a fault   - a step\n"
}

/// The plot for the HTML report.
pub(crate) fn markup(report: &Report) -> Html {
    let Some((rows, whole_ms)) = rows(report) else { return html! {} };
    let percent = |ms: u64| format!("{}.{:02}%", ms * 100 / whole_ms, ms * 10_000 / whole_ms % 100);
    html! {
        h2 { "Requests" }
        table.plot {
            tr { th {} th { "0 s" span.end { (describe(whole_ms)) } } }
            @for Row { label, bars } in rows {
                tr {
                    td { (label) }
                    td.time {
                        @for (from_ms, until_ms, (class, _)) in bars {
                            @let place = format!("left:{};width:{}", percent(from_ms), percent(until_ms.saturating_sub(from_ms)));
                            span class=(class) style=(place) title=(format!("{class} from {} to {}", describe(from_ms), describe(until_ms))) {}
                        }
                    }
                }
            }
        }
        p { "Requests succeeded in the green bars, and failed in the thin red ones. Faults are orange, and other steps blue." }
    }
}
