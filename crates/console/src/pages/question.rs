//! The parts of a question that the overview and the page of a run share.

use baton_client::DecisionKind::{ResolveRetry, Retry};
use baton_client::view::{Choice, StepStatus, StepView, Time};
use maud::{Html, html};

use super::form::Offer;
use super::page_clock::{PageClock, time};
use crate::badge::glyph;
use crate::decision::{ACCEPT_LOSS, label};
use crate::format;
use crate::questions::{MAX_QUESTIONS, Question};
use crate::text::prose;

/// The reason of a failed fan-out names every failed item. The details of the step have all of it.
const MAX_FAILURE_CHARS: usize = 240;

/// The title of a question, and its deadline.
pub(super) fn heading(question: &Question<'_>, clock: PageClock) -> Html {
    let is_trouble = question.step.is_some_and(|step| step.status() != StepStatus::AwaitingApproval);
    let at = |ms: i64| time(Some(Time::from_ms(ms)));
    // Only the earlier deadline matters.
    let answer_by_ms = question.answer_by_ms.filter(|_| !question.is_late);
    let timeout_ms = question.timeout_ms.filter(|timeout_ms| answer_by_ms.is_none_or(|ms| *timeout_ms <= ms));
    html! {
        h2 { (glyph(if is_trouble { "doubt" } else { "asks" })) span { (prose(&question.title())) } }
        span class="deadline" {
            @if question.is_late { "Answer now: the run will miss its objective. " }
            @if let Some(ms) = timeout_ms {
                "Answer within " (clock.until(ms)) ". The question times out at " (at(ms)) "."
            } @else if let Some(ms) = answer_by_ms {
                "Answer within " (clock.until(ms)) " (by " (at(ms)) ") to meet the objective."
            }
        }
    }
}

/// The answers that can be given in the console. Running the probe again is safe, so it comes first and is preselected.
pub(super) fn step_offers(step: &StepView) -> Vec<Offer> {
    let offer = |choice: &Choice| {
        if choice.accepts_loss() {
            return Some(Offer::new(
                ACCEPT_LOSS,
                "Mark as done, and accept the loss",
                &format::sentence(&choice.what),
            ));
        }
        let decision = choice.decision?;
        let effect = html! {
            (prose(&format::sentence(choice.effect())))
            @if decision == ResolveRetry && !step.idempotent { " " b { "This step must not happen twice, so check first." } }
        };
        let is_preselected = step.status() == StepStatus::InDoubt && decision == Retry;
        let label = label(decision, Some(step.status())).to_owned();
        Some(Offer { value: decision.to_string(), label, effect, is_preselected })
    };
    let mut offers: Vec<_> = step.doubt.iter().flat_map(|doubt| &doubt.choices).filter_map(offer).collect();
    offers.sort_by_key(|offer| !offer.is_preselected);
    offers
}

/// The choices that need the command line.
pub(super) fn command_line_choices(step: &StepView) -> impl Iterator<Item = &Choice> {
    let choices = step.doubt.iter().flat_map(|doubt| &doubt.choices);
    choices.filter(|choice| choice.decision.is_none() && !choice.accepts_loss())
}

/// What is known about a step, without the question and the deadline, which the heading has.
pub(super) fn step_details(step: &StepView) -> String {
    let Some(approval) = step.approval.as_ref().filter(|_| step.status() == StepStatus::AwaitingApproval)
    else {
        let known = step.doubt.as_ref().map_or("", |doubt| &doubt.known);
        let max_chars = if step.status() == StepStatus::Failed { MAX_FAILURE_CHARS } else { usize::MAX };
        return format::shorten(known, max_chars);
    };
    // Only the whole question states the loss.
    if let Some(doubt) = step.doubt.as_ref().filter(|doubt| doubt.choices.iter().any(Choice::accepts_loss)) {
        return doubt.known.clone();
    }
    match &approval.approved_by[..] {
        [] => step.reason.clone().filter(|reason| *reason != approval.message).unwrap_or_default(),
        people => format!("{} of {} have approved: {}.", people.len(), approval.approvers, people.join(", ")),
    }
}

/// Says how many questions did not fit on the page.
pub(super) fn render_overflow(count: usize) -> Html {
    html! {
        @if count > MAX_QUESTIONS {
            p { "Not shown: " (format::count(count - MAX_QUESTIONS, "less urgent question")) ". More appear as these are answered." }
        }
    }
}
