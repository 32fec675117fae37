//! A status as a glyph, a word and a colour. The colour shows who has to act.

use baton_client::view::{
    Agent, AgentStatus, Health, ObjectiveStatus, Region, RegionStatus, RunStatus, RunSummary, RunView,
    Service, StepStatus, StepView, Verdict,
};
use baton_report::services::{Duty, usual_word};
use maud::{Html, Output, ToHtml, html};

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

impl ToHtml for Badge {
    fn append_html_to(&self, output: &mut Output) {
        output.push(html! { span class={ "state " (self.class) } { (glyph(self.glyph)) (self.word) } });
    }
}

pub(crate) fn glyph(name: &str) -> Html {
    html! { svg class="g" aria-hidden="true" { use href={ "#g-" (name) } {} } }
}

pub(crate) fn step_badge(step: &StepView) -> Badge {
    match step.status() {
        StepStatus::Succeeded => Badge::new("done", "done", "done"),
        StepStatus::Failed if step.optional => Badge::new("bad", "failed", "failed, optional"),
        StepStatus::Failed => Badge::new("bad", "failed", "failed"),
        StepStatus::InDoubt => Badge::new("you", "doubt", "in doubt"),
        StepStatus::AwaitingApproval => Badge::new("you", "asks", "needs an answer"),
        StepStatus::UndoFailed => Badge::new("you", "doubt", "undo failed"),
        StepStatus::Running => Badge::new("work", "running", "running"),
        StepStatus::Probing => Badge::new("work", "probing", "being checked"),
        StepStatus::Undoing => Badge::new("work", "running", "being undone"),
        StepStatus::Undone => Badge::new("rest", "skip", "undone"),
        StepStatus::Skipped => Badge::new("rest", "skip", "skipped"),
        StepStatus::Canceled => Badge::new("rest", "skip", "canceled"),
        _ => Badge::new("rest", "wait", "waiting"),
    }
}

pub(crate) fn summary_badge(run: &RunSummary) -> Badge {
    status_badge(run.status(), run.needs_operator || run.has_question)
}

/// A run can wait for a person in one branch and continue in others.
pub(crate) fn run_badge(run: &RunView) -> Badge {
    status_badge(run.status(), run.needs_operator || run.steps.iter().any(|step| step.doubt.is_some()))
}

pub(crate) fn status_badge(status: RunStatus, needs_person: bool) -> Badge {
    match status {
        _ if needs_person => Badge::new("you", "doubt", "needs a decision"),
        RunStatus::Succeeded => Badge::new("done", "done", status.to_string()),
        RunStatus::Failed => Badge::new("bad", "failed", status.to_string()),
        RunStatus::Undone | RunStatus::Canceled => Badge::new("rest", "skip", status.to_string()),
        RunStatus::Paused | RunStatus::Stuck => Badge::new("you", "asks", status.to_string()),
        RunStatus::Unwinding => Badge::new("work", "running", "being undone"),
        _ => Badge::new("work", "running", "running"),
    }
}

pub(crate) fn verdict_badge(verdict: Verdict) -> Badge {
    let (class, glyph) = match verdict {
        Verdict::Passed => ("done", "done"),
        Verdict::Failed => ("bad", "failed"),
        Verdict::Inconclusive => ("you", "doubt"),
        Verdict::Stopped => ("rest", "skip"),
        Verdict::Running => ("work", "running"),
    };
    Badge::new(class, glyph, verdict.word())
}

pub(crate) fn objective_badge(status: ObjectiveStatus) -> Badge {
    match status {
        ObjectiveStatus::Safe => Badge::new("done", "done", "on track"),
        ObjectiveStatus::AtRisk => Badge::new("bad", "risk", "at risk"),
        ObjectiveStatus::Unlikely => Badge::new("bad", "risk", "likely to be missed"),
        ObjectiveStatus::Missed => Badge::new("bad", "risk", "missed"),
    }
}

pub(crate) fn health_badge(service: &Service) -> Badge {
    let (class, glyph) = match service.health() {
        Health::Serving => ("done", "done"),
        Health::Degraded => ("you", "risk"),
        Health::Paused => ("rest", "asks"),
        Health::Down => ("bad", "failed"),
        _ => ("bad", "probing"),
    };
    Badge::new(
        class,
        glyph,
        format!("{}{}", service.health, if service.needs_person { ", needs a person" } else { "" }),
    )
}

pub(crate) fn duty_badge(duty: Duty, word: &str) -> Badge {
    match duty {
        Duty::Serves => Badge::new("done", "done", word),
        Duty::StandsBy => Badge::new("rest", "wait", word),
        _ => Badge::new("bad", "failed", word),
    }
}

pub(crate) fn agent_badge(agent: &Agent) -> Badge {
    liveness_badge(agent.status() == AgentStatus::Live, &agent.status)
}

pub(crate) fn region_badge(region: &Region) -> Badge {
    liveness_badge(region.status() == RegionStatus::Live, &region.status)
}

fn liveness_badge(is_live: bool, word: &str) -> Badge {
    if is_live { Badge::new("done", "done", word) } else { Badge::new("bad", "failed", usual_word(word)) }
}
