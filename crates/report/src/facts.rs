//! What a report says, in every format.

use baton_client::view::{Forecast, Message, Time};
use baton_plan::duration::describe;

use crate::format::{format_promotion, or_dash, percentiles};
use crate::{DataLoss, Line, Report, ReportEvent, footprint, format_receipt};

/// The names of the facts and their values, in the order people read them.
pub(super) fn facts(report: &Report) -> Vec<(&'static str, String)> {
    let reason = report.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
    let mut facts = vec![
        ("plan", format!("{}, version {}", report.plan, report.plan_version)),
        ("result", format!("{}{reason}", report.status)),
        ("mode", format!("{}{}", report.mode, if report.drill { ", a drill" } else { "" })),
        ("started", format!("{} by {}", or_dash(report.started_at), report.operator)),
        ("ended", or_dash(report.ended_at)),
        (if report.canary.is_some() { "the steps took" } else { "recovery took" }, objective(report)),
    ];
    facts.splice(..0, report.canary.clone().map(|found| ("clients", found)));
    if let Some(since_outage_ms) = report.since_outage_ms.filter(|_| report.recovered) {
        facts.push(("since the outage began", describe(since_outage_ms)));
    }
    let outages = report.context.outages.iter();
    facts.extend(outages.map(|outage| ("outage", format!("{}: {}", outage.service, format_receipt(outage)))));
    facts.extend(report.data_loss.as_ref().map(|loss| ("data loss", data_loss(loss))));
    facts.extend(report.promotions.iter().map(|promotion| ("data", format_promotion(promotion))));
    if let Some(Forecast { p50_ms, p90_ms, .. }) = report.forecast {
        let kept = match (report.recovery_ms <= p90_ms, report.recovered) {
            (true, true) => "; it was within that",
            (true, false) => "",
            (false, _) => "; it took longer",
        };
        facts.push(("forecast at the start", percentiles(p50_ms, p90_ms) + kept));
    } else if let Some(predicted_ms) = report.predicted_ms {
        facts.push(("estimated", describe(predicted_ms)));
    }
    if report.takeovers > 0 {
        facts.push(("changes of leader", report.takeovers.to_string()));
    }
    facts
}

/// The recovery time, compared with the objective.
fn objective(report: &Report) -> String {
    let took = describe(report.recovery_ms);
    let took = if report.recovered { took } else { format!("not complete after {took}") };
    match (report.objective_ms, report.objective_met) {
        (Some(most_ms), Some(true)) => format!("{took}, within the objective of {}", describe(most_ms)),
        (Some(most_ms), None) => format!("{took}; the objective is {}", describe(most_ms)),
        (Some(most_ms), _) => format!("{took}, and the objective of {} was missed", describe(most_ms)),
        _ => format!("{took}; the plan has no objective"),
    }
}

fn data_loss(DataLoss { objective_ms, measured_ms, accepted_by, .. }: &DataLoss) -> String {
    let objective = describe(*objective_ms);
    let loss = match *measured_ms {
        None => format!("not measured; the objective is {objective}"),
        Some(ms) if ms <= *objective_ms => {
            format!("measured {}, within the objective of {objective}", describe(ms))
        }
        Some(ms) => format!("measured {}, above the objective of {objective}", describe(ms)),
    };
    if accepted_by.is_empty() { loss } else { format!("{loss}; accepted by {}", accepted_by.join(", ")) }
}

fn render_event(event: &ReportEvent) -> String {
    let reason = event.reason.as_ref().filter(|reason| !event.text.contains(*reason));
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("after {}: {}{reason}", describe(event.after_ms), event.text)
}

/// The steps that have a footprint, each with its cells.
pub(super) fn footprints(report: &Report) -> Vec<(&str, [String; 6])> {
    let cells = |line: &Line| Some(footprint::cells(&line.footprint?, line.last_attempt_ms));
    report.steps.iter().filter_map(|line| Some((line.step.as_str(), cells(line)?))).collect()
}

/// The lists of events, each with its heading. Each event is one sentence.
pub(super) fn event_lists(report: &Report) -> Vec<(&'static str, Vec<String>)> {
    let render = |events: &[ReportEvent]| events.iter().map(render_event).collect();
    let mut lists =
        vec![("Decisions", render(&report.decisions)), ("Delays and problems", render(&report.troubles))];
    let message = |Message { at, text, .. }: &Message| {
        let ms = at.as_ms() - report.started_at.map_or(0, Time::as_ms);
        let when = if ms < 0 { "before" } else { "after" };
        format!("{at}, {} {when} the start: {text}", describe(ms.unsigned_abs()))
    };
    lists.extend(
        [("Alerts", &report.context.alerts), ("Pages", &report.context.pages)]
            .map(|(title, all)| (title, all.iter().map(message).collect())),
    );
    if !report.notes.is_empty() {
        lists.push(("Notes", render(&report.notes)));
    }
    if !report.alarms.is_empty() {
        lists.push(("Steps that took effect after the run continued without them", render(&report.alarms)));
    }
    lists
}

/// The questions of the review. It asks about the system, and not about people.
pub const QUESTIONS: [&str; 5] = [
    "What went well, and should stay as it is?",
    "What made the recovery slower than necessary?",
    "Where did somebody have to guess, or to wait for somebody?",
    "What was done by hand that the plan could do?",
    "What would have happened if one more thing had failed?",
];

/// The last question of the review. Reports before 0.6.0 lack it.
pub const ALERT_QUESTION: &str = "Which alerts and pages came too late, were missing, or were needless?";

pub(super) fn questions() -> impl Iterator<Item = &'static str> {
    QUESTIONS.into_iter().chain([ALERT_QUESTION])
}
