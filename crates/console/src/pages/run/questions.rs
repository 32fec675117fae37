//! The questions of a run, each with the form for its answer.

use baton_client::view::{Approval, RunView, StepView};
use maud::{Html, html};

use super::context::Context;
use super::decisions::paused_offers;
use crate::pages::form::Form;
use crate::pages::question;
use crate::questions::{MAX_QUESTIONS, Question};
use crate::rendered_page::{Part, rows_slot};
use crate::text::{prose, strip_colours};
use crate::{address, format};

/// With more questions than this, only the most urgent one is expanded.
const MAX_EXPANDED_QUESTIONS: usize = 2;

pub(super) fn render(context: &Context<'_>) -> Part {
    let count = context.questions.len();
    let rows = context.questions.iter().take(MAX_QUESTIONS).enumerate().map(|(at, question)| {
        let id = format!("{}-details", question.form_id());
        let row = render_question(context, question, &id, at == 0 || count <= MAX_EXPANDED_QUESTIONS);
        (id, row.into_string())
    });
    let element =
        html! { div class="stack" id="questions" { (rows_slot()) (question::render_overflow(count)) } };
    Part::new("questions", element).with_rows(rows.collect())
}

fn render_question(context: &Context<'_>, question: &Question<'_>, id: &str, is_expanded: bool) -> Html {
    let (run, step) = (context.run, question.step);
    let offers = step.map_or_else(|| paused_offers(run), question::step_offers);
    let has_answers = !offers.is_empty();
    let form = Form {
        id: question.form_id(),
        action: address::run(&run.run),
        hidden: step.iter().map(|step| ("step", step.step.as_str())).collect(),
        question: step.and_then(|step| step.doubt.as_ref()?.question),
        offers: context.forms.allowed(offers, run, step),
        roles: step.and_then(|step| step.approval.as_ref()).map_or(&[], |approval| &approval.roles),
        is_disabled: context.is_stale,
        ..Form::default()
    };
    html! {
        details class="question" id=(id) open[is_expanded || form.has_draft(context.forms)] {
            summary { (question::heading(question, context.clock)) }
            div class="body" {
                @match step {
                    Some(step) => (render_facts(run, step)),
                    None => p { @if let Some(reason) = &run.reason { (prose(reason)) br; } "No step starts until you decide." },
                }
                @if !form.offers.is_empty() { (form.render(context.forms)) }
                @else if has_answers { p { "Your roles do not allow an answer. " code { "baton access list" } " shows them." } }
            }
        }
    }
}

fn render_facts(run: &RunView, step: &StepView) -> Html {
    let known = question::step_details(step);
    html! {
        dl class="pairs" {
            dt { "Step" } dd { a href=(address::step(&run.run, &step.step)) { (step.step) } }
            @if !known.is_empty() { dt { "Details" } dd { (prose(&known)) } }
            @if let Some(line) = last_output_line(step) { dt { "Last output" } dd { code { (strip_colours(line)) } } }
            @if let Some(approval) = &step.approval { dt { "Requires" } dd { (render_requirements(run, approval)) } }
            @for choice in question::command_line_choices(step) { dt { "Command" } dd { code { (choice.command) } br; (prose(&format::sentence(&choice.what))) } }
        }
    }
}

/// Often the best hint at what happened to a step.
fn last_output_line(step: &StepView) -> Option<&str> {
    let attempt = step.last_attempt()?;
    [&attempt.stderr, &attempt.stdout].into_iter().find_map(|text| text.trim_end().lines().last())
}

fn render_requirements(run: &RunView, approval: &Approval) -> Html {
    html! {
        @match approval.approvers { 0 | 1 => "One person", count => { (count) " different people" } }
        @if !approval.roles.is_empty() { " with the role " (approval.roles.join(" or ")) }
        @if approval.two_person { ", other than " (run.operator) ", who started the run" }
        "."
    }
}
