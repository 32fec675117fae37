//! The report of a run that has ended: what happened compared with the plan, and a review to fill in. [`Report`] has the
//! facts, `markdown` and `html` write them down.

mod facts;
mod html;
pub(crate) mod inventory;
mod markdown;
mod practice;
mod review;
mod status;
mod timeline;
mod trend;

pub(crate) use baton_report::{Report, loss_ms, measures_loss};
pub(crate) use html::{escape_html, html_head, page};
pub(crate) use markdown::{escape_markdown, text};
pub(crate) use practice::Practice;
pub(crate) use review::{Action, ActionStatus, Review, cells};
pub(crate) use status::{day, status_page};
pub(crate) use timeline::{Timeline, lines};

use baton_report::{Line, ReportEvent, is_trouble};

use crate::render::{footprint, span};

fn render_event(event: &ReportEvent) -> String {
    let reason = event.reason.as_ref().filter(|reason| !event.text.contains(*reason));
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("after {}: {}{reason}", span(event.after_ms), event.text)
}

/// The steps that have a footprint, each with its cells.
fn footprints(report: &Report) -> Vec<(&str, [String; 6])> {
    let cells = |line: &Line| Some(footprint::cells(&line.footprint?, line.last_attempt_ms));
    report.steps.iter().filter_map(|line| Some((line.step.as_str(), cells(line)?))).collect()
}

/// The lists of events, each with its heading. Each event is one sentence.
fn event_lists(report: &Report) -> Vec<(&'static str, Vec<String>)> {
    let render = |events: &[ReportEvent]| events.iter().map(render_event).collect();
    let mut lists =
        vec![("Decisions", render(&report.decisions)), ("Delays and problems", render(&report.troubles))];
    if !report.alarms.is_empty() {
        lists.push(("Steps that took effect after the run continued without them", render(&report.alarms)));
    }
    lists
}

/// The questions of the review. It asks about the system, and not about people.
const QUESTIONS: [&str; 5] = [
    "What went well, and should stay as it is?",
    "What made the recovery slower than necessary?",
    "Where did somebody have to guess, or to wait for somebody?",
    "What was done by hand that the plan could do?",
    "What would have happened if one more thing had failed?",
];
