//! A status as a glyph, a word and a colour. The colour shows who has to act.

use baton_client::view::{ObjectiveStatus, RunSummary, RunView, StepView};
use maud::{Markup, Render, html};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Badge {
    /// The colour, as a class of the stylesheet.
    pub(crate) class: &'static str,
    pub(crate) glyph: &'static str,
    pub(crate) word: String,
}

impl Badge {
    pub(crate) fn new(class: &'static str, glyph: &'static str, word: impl Into<String>) -> Badge {
        Badge { class, glyph, word: word.into() }
    }
}

impl Render for Badge {
    fn render(&self) -> Markup {
        html! { span class={ "state " (self.class) } { (glyph(self.glyph)) (self.word) } }
    }
}

pub(crate) fn glyph(name: &str) -> Markup {
    html! { svg class="g" aria-hidden="true" { use href={ "#g-" (name) } {} } }
}

pub(crate) fn step_badge(step: &StepView) -> Badge {
    match step.status.as_str() {
        "succeeded" => Badge::new("done", "done", "done"),
        "failed" if step.optional => Badge::new("bad", "failed", "failed, optional"),
        "failed" => Badge::new("bad", "failed", "failed"),
        "in_doubt" => Badge::new("you", "doubt", "in doubt"),
        "awaiting_approval" => Badge::new("you", "asks", "needs an answer"),
        "undo_failed" => Badge::new("you", "doubt", "undo failed"),
        "running" => Badge::new("work", "running", "running"),
        "probing" => Badge::new("work", "probing", "probing"),
        "undoing" => Badge::new("work", "running", "being undone"),
        "undone" => Badge::new("rest", "skip", "undone"),
        "skipped" => Badge::new("rest", "skip", "skipped"),
        "canceled" => Badge::new("rest", "skip", "canceled"),
        _ => Badge::new("rest", "wait", "waiting"),
    }
}

pub(crate) fn summary_badge(run: &RunSummary) -> Badge {
    status_badge(&run.status, run.needs_operator || run.has_question)
}

/// A run can wait for a person in one branch and continue in others.
pub(crate) fn run_badge(run: &RunView) -> Badge {
    status_badge(&run.status, run.needs_operator || run.steps.iter().any(|step| step.doubt.is_some()))
}

fn status_badge(status: &str, needs_person: bool) -> Badge {
    match status {
        _ if needs_person => Badge::new("you", "doubt", "needs a decision"),
        "succeeded" => Badge::new("done", "done", status),
        "failed" => Badge::new("bad", "failed", status),
        "undone" | "canceled" => Badge::new("rest", "skip", status),
        "paused" | "stuck" => Badge::new("you", "asks", status),
        "unwinding" => Badge::new("work", "running", "being undone"),
        _ => Badge::new("work", "running", "running"),
    }
}

pub(crate) fn objective_badge(status: ObjectiveStatus) -> Badge {
    match status {
        ObjectiveStatus::Safe => Badge::new("done", "done", "on track"),
        ObjectiveStatus::AtRisk => Badge::new("bad", "risk", "at risk"),
        ObjectiveStatus::Unlikely => Badge::new("bad", "risk", "likely to be missed"),
        ObjectiveStatus::Missed => Badge::new("bad", "risk", "missed"),
    }
}

/// The status of an agent or a region.
pub(crate) fn liveness_badge(status: &str) -> Badge {
    if status == "live" { Badge::new("done", "done", status) } else { Badge::new("bad", "failed", status) }
}
