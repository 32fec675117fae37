//! The details of one step.

use baton_client::view::{AttemptView, Direction, Outcome, RunView, StepKind, StepStatus, StepView};
use baton_plan::duration::describe;
use maud::{Html, html};

use super::context::Context;
use super::decisions;
use crate::address;
use crate::badge::{Badge, step_badge};
use crate::format::duration_range;
use crate::pages::page_clock::PageClock;
use crate::pages::runs::run_link;
use crate::questions::needs_attention;
use crate::text::{prose, strip_colours};

const MAX_MEMBERS: usize = 100;
const MAX_LINKS: usize = 5;

/// The step to show until the visitor opens another: that of the most urgent question, a failed one, or a running one.
pub(super) fn most_relevant<'a>(context: &Context<'a>) -> Option<&'a StepView> {
    let rank = |step: &&StepView| match step.status() {
        StepStatus::Failed if !step.optional => 0,
        StepStatus::Running | StepStatus::Probing | StepStatus::Undoing if step.critical => 1,
        StepStatus::Running | StepStatus::Probing | StepStatus::Undoing => 2,
        StepStatus::Failed => 3,
        StepStatus::Succeeded => 4,
        _ => 5,
    };
    let asking = context.questions.iter().find_map(|question| question.step);
    asking.or_else(|| context.run.steps.iter().min_by_key(rank))
}

pub(super) fn render(context: &Context<'_>, step: &StepView) -> Html {
    let (run, clock) = (context.run, context.clock);
    let needs: Vec<_> = step.needs.iter().collect();
    let needed_by = run.steps.iter().filter(|other| other.needs.contains(&step.step));
    let needed_by: Vec<_> = needed_by.map(|other| &other.step).collect();
    html! {
        section class="card step" id="step" aria-labelledby="step-title" data-step=(step.step) {
            header {
                h2 id="step-title" { span class="hide" { "Step " } (step.step) }
                span {
                    (step_badge(step))
                    @if let Some(from) = step.started_at { @if step.has_ended() { " after " (describe(step.elapsed_ms)) } @else { ", started " (clock.since(from)) " ago" } }
                }
            }
            dl class="pairs" {
                @if let Some(parent) = &step.parent { dt { "Part of" } dd { (links(run, &[parent])) } }
                @if let Some(reason) = &step.reason { dt { "Reason" } dd { (prose(reason)) } }
                @if let Some(region) = &step.region { dt { "Region" } dd { (region) } }
                dt { "Critical path" } dd { (if step.critical { "yes" } else { "no" }) }
                @if step.kind() != StepKind::Plan {
                    dt { "Safe to repeat" } dd { @if step.idempotent { "yes" } @else { b { "no, it must not happen twice" } } }
                    dt { "Has an undo" } dd { (if step.undoable { "yes" } else { "no" }) }
                }
                @if !needs.is_empty() { dt { "Needs" } dd { (links(run, &needs)) } }
                @if !needed_by.is_empty() { dt { "Needed by" } dd { (links(run, &needed_by)) } }
                @match (step.usual, step.estimate_ms) {
                    (Some(usual), _) => { dt { "Earlier runs" } dd { (duration_range(usual.p50_ms, usual.p90_ms)) } },
                    (None, Some(estimate_ms)) => { dt { "Estimate" } dd { (describe(estimate_ms)) } },
                    (None, None) => {},
                }
                @if !step.locks.is_empty() { dt { "Locks" } dd { (step.locks.join(", ")) } }
                @for lock in &step.waits_for_locks { dt { "Waits for" } dd { (lock.lock) ", held by " (run_link(&lock.run, false)) } }
                @for (resource, units) in &step.draws { dt { "Uses" } dd { (units) " of " (resource) } }
                @for (name, value) in &step.outputs { dt { "Output" } dd { code { (name) "=" (value) } } }
            }
            (render_members(run, step))
            @if let Some(command) = context.failed_commands.get(&step.step) { h3 { "Command" } pre { (command) } }
            @if !step.attempts.is_empty() { (render_attempts(&step.attempts, clock)) }
            (decisions::render_for_step(context, step))
        }
    }
}

fn links(run: &RunView, steps: &[&String]) -> Html {
    html! {
        @for (at, step) in steps.iter().take(MAX_LINKS).enumerate() { @if at > 0 { ", " } a href=(address::step(&run.run, step)) { (step) } }
        @if steps.len() > MAX_LINKS { " and " (steps.len() - MAX_LINKS) " more" }
    }
}

/// The items of a fan-out or the steps of a child plan. Those that need attention come first, then running ones.
fn render_members(run: &RunView, group: &StepView) -> Html {
    let mut members: Vec<_> =
        run.steps.iter().filter(|step| step.parent.as_ref() == Some(&group.step)).collect();
    members.sort_by_key(|step| (!needs_attention(step), step.has_ended() || step.started_at.is_none()));
    html! {
        @if !members.is_empty() {
            h3 { (if group.kind() == StepKind::ForEach { "Items" } else { "Steps" }) }
            ul class="members" {
                @for member in members.iter().take(MAX_MEMBERS) {
                    li { a href=(address::step(&run.run, &member.step)) { (member.item.as_deref().unwrap_or(&member.step)) } " " (step_badge(member)) }
                }
            }
        }
        @if members.len() > MAX_MEMBERS { p class="links" { a href=(address::step_search(&run.run, &group.step)) { "Show all " (members.len()) } } }
    }
}

fn render_attempts(attempts: &[AttemptView], clock: PageClock) -> Html {
    html! {
        h3 { "Attempts" }
        ul class="rows" {
            @for attempt in attempts.iter().rev() {
                li {
                    b { (if attempt.direction() == Direction::Undo { "Undo attempt " } else { "Attempt " }) (attempt.attempt) } " " (attempt_badge(attempt)) " "
                    @match attempt.started_at { Some(from) if attempt.ended_at.is_none() => { "for " (clock.since(from)) }, _ => { "after " (describe(attempt.elapsed_ms)) } }
                    @if let Some(reason) = &attempt.reason { p { (prose(reason)) } }
                    p { small { @if let Some(agent) = &attempt.agent { "Agent " (agent) ", " } "fencing token " (attempt.token) } }
                }
            }
        }
        @if let Some(last) = attempts.last() {
            @for (name, text) in [("Standard output", &last.stdout), ("Standard error", &last.stderr)] {
                @if !text.is_empty() { h3 { (name) " of attempt " (last.attempt) } pre { (strip_colours(text)) } }
            }
        }
    }
}

fn attempt_badge(attempt: &AttemptView) -> Badge {
    match attempt.outcome() {
        Some(Outcome::Succeeded) => Badge::new("done", "done", "succeeded"),
        Some(Outcome::Failed) => Badge::new("bad", "failed", "failed"),
        Some(_) => Badge::new("you", "doubt", "outcome unknown"),
        None => Badge::new("work", "running", "running"),
    }
}
