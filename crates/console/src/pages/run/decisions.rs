//! The decisions that are possible although the run does not ask for one, each with its effect.

use baton_client::DecisionKind::*;
use baton_client::view::{Direction, Mode, RunStatus, RunView, StepStatus, StepView};
use maud::{Html, html};

use super::context::Context;
use crate::pages::form::{Form, Offer};
use crate::questions::has_begun;
use crate::{address, format};

/// The summary of an undo names at most this many steps in one sentence.
const MAX_NAMED_STEPS: usize = 6;

pub(super) fn render_for_run(context: &Context<'_>) -> Html {
    let offers = context.forms.allowed(run_offers(context.run), context.run, None);
    let form = Form::new("course-form", address::run(&context.run.run), offers);
    let form = Form { is_disabled: context.is_stale, ..form };
    html! {
        div id="course" {
            @if !form.offers.is_empty() { div class="card" { (form.render_collapsed(context.forms, html! { h2 { "Actions for this run" } })) } }
        }
    }
}

pub(super) fn render_for_step(context: &Context<'_>, step: &StepView) -> Html {
    let has_question =
        context.questions.iter().any(|question| question.step.is_some_and(|one| one.step == step.step));
    let form = Form {
        id: format!("step-{}-form", address::encode(&step.step)),
        action: address::step(&context.run.run, &step.step),
        hidden: vec![("step", &step.step)],
        question: step.doubt.as_ref().and_then(|doubt| doubt.question),
        offers: context.forms.allowed(step_offers(context.run, step, has_question), context.run, Some(step)),
        is_disabled: context.is_stale,
        ..Form::default()
    };
    html! { @if !form.offers.is_empty() { (form.render_collapsed(context.forms, html! { h3 { "Actions for this step" } })) } }
}

fn step_offers(run: &RunView, step: &StepView, has_question: bool) -> Vec<Offer> {
    let mut offers = Vec::new();
    let is_open = !run.has_ended() && !step.has_ended();
    let has_failed = step.status() == StepStatus::Failed && step.direction() == Direction::Do;
    if is_open && step.status() == StepStatus::Waiting {
        offers.push(Offer::decision(Skip, "Steps that need it continue as if it were done."));
    }
    if is_open && step.mode() == Mode::Graceful {
        let effect = "This step treats the old side as gone. The rest of the run stays graceful.";
        offers.push(Offer::decision(Escalate, effect));
    }
    if has_failed && !has_question {
        // A failed member has choices of its own, although the question is about its group.
        match step.doubt {
            Some(_) => offers.extend(crate::pages::question::step_offers(step)),
            None => {
                offers.push(Offer::decision(Retry, "The step is attempted again, and the run continues."))
            }
        }
    }
    if has_failed {
        let effect = "All steps that ran only for this one are repeated. Steps that must not happen twice are undone first.";
        offers.push(Offer::decision(Repeat, effect));
        let effect = "The same, even if a step has no undo and therefore happens twice.";
        offers.push(Offer::decision(RepeatDespiteEffects, effect));
    }
    offers
}

fn run_offers(run: &RunView) -> Vec<Offer> {
    let mut offers = Vec::new();
    if run.status() == RunStatus::Running {
        let effect = "No new step starts until the run is resumed. Running steps finish.";
        offers.push(Offer::decision(Pause, effect));
    }
    if run.status() == RunStatus::Failed {
        let effect = "Failed and canceled steps start again. Finished steps stay done.";
        offers.push(Offer::decision(Retry, effect));
    }
    if run.mode() == Mode::Graceful && !run.has_ended() {
        let effect =
            "The old side is treated as gone, and the steps for an ungraceful run are used from now on.";
        offers.push(Offer::decision(Escalate, effect));
    }
    // A paused run offers these in its question.
    if matches!(run.status(), RunStatus::Running | RunStatus::Unwinding | RunStatus::Stuck) {
        offers.extend(cancel_offers(run));
    }
    if matches!(run.status(), RunStatus::Succeeded | RunStatus::Failed | RunStatus::Canceled) {
        offers.push(Offer::decision(Undo, &undo_summary(run)));
    }
    offers
}

/// The answers to the question of a paused run.
pub(in crate::pages) fn paused_offers(run: &RunView) -> Vec<Offer> {
    if !has_begun(run) {
        let start =
            Offer { label: "Start the run".into(), ..Offer::decision(Resume, "Its first steps begin now.") };
        return vec![start, Offer::decision(Cancel, "It ends before its first step.")];
    }
    let [cancel, cancel_and_undo] = cancel_offers(run);
    vec![Offer::decision(Resume, "The run continues with its next steps."), cancel, cancel_and_undo]
}

fn cancel_offers(run: &RunView) -> [Offer; 2] {
    let effect =
        "Running steps are stopped, except those that must not be repeated. Finished steps stay done.";
    [Offer::decision(Cancel, effect), Offer::decision(CancelUndo, &undo_summary(run))]
}

/// Which steps an undo reverts, and which keep their effect.
fn undo_summary(run: &RunView) -> String {
    let undone =
        run.steps.iter().rev().filter(|step| step.undoable && step.status() == StepStatus::Succeeded);
    let undone: Vec<_> = undone.map(|step| step.step.as_str()).collect();
    let kept = run.steps_without_undo();
    let mut summary = if undone.is_empty() {
        "No finished step has an undo.".to_owned()
    } else {
        format!("These steps are undone, in this order: {}.", format::names(&undone, MAX_NAMED_STEPS))
    };
    if !kept.is_empty() {
        summary += &format!(" These keep their effect: {}.", format::names(&kept, MAX_NAMED_STEPS));
    }
    summary
}
