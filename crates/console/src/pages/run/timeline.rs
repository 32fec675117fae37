//! The steps on a time axis: what happened, what is expected, and what was expected at the start.

use std::collections::HashMap;

use baton_client::view::{RunView, StepStatus, StepView};
use baton_plan::duration::describe;
use maud::{Html, html};

use super::context::Context;
use crate::address;
use crate::badge::{glyph, step_badge};
use crate::forecast::{Span, StepSpans, forecast_steps, offset_ms, usual_ms, wall_ms};
use crate::format;
use crate::pages::graph::{Progress, group_progress, shown_steps};
use crate::pages::layout::Card;
use crate::pages::scale::Scale;
use crate::questions::needs_attention;
use crate::rendered_page::{Part, rows_slot};

const MAX_STEPS: usize = 150;
/// A step that takes this much longer than usual is marked.
const MIN_DELAY_MS: u64 = 10_000;

pub(super) fn render(context: &Context<'_>) -> Part {
    let (run, scale) = (context.run, context.scale());
    let (steps, omitted) = listed_steps(run);
    let (progress, spans) = (group_progress(run), forecast_steps(run));
    let mut rows = vec![("overlay".to_owned(), render_overlay(context, scale).into_string())];
    rows.extend(steps.into_iter().map(|step| {
        let name = step.step.as_str();
        let track = render_track(context, step, spans.get(name), scale);
        (format!("s-{name}"), render_line(context, step, progress.get(name), track).into_string())
    }));
    let legend = html! {
        p class="legend" {
            span { svg class="track rest" aria-hidden="true" { rect class="bar" width="22" height="10" {} } "actual" }
            @if !spans.is_empty() {
                @if !run.has_ended() { span { svg class="track" aria-hidden="true" { rect class="next" x=".5" y=".5" width="21" height="9" {} } "expected now" } }
                span { svg class="track" aria-hidden="true" { rect class="ghost" width="22" height="10" {} } "expected at the start" }
            }
            span { b { "critical path" } }
        }
        a class="file" href={ (address::run(&run.run)) "/timeline.svg" } { "Timeline as SVG" }
    };
    let content = html! {
        ol class="lines" data-zero=(wall_ms(run, 0)) data-span=(scale.total_ms) {
            li class="line axis" aria-hidden="true" {
                span {} small { "Step" } small { "Region" } small { "Status" }
                svg class="track" {
                    @for (ms, label) in scale.ticks() { text x=(scale.position(ms)) y="30" text-anchor=(if ms == 0 { "start" } else { "middle" }) { (label) } }
                    @if let Some(ms) = context.visible_objective_ms() {
                        text x=(scale.position(ms)) y="12" text-anchor=(if 2 * ms < scale.total_ms { "start" } else { "end" }) { "objective " (describe(ms)) }
                    }
                }
                small class="took" { "Duration" }
            }
            (rows_slot())
        }
        @if omitted > 0 {
            p class="links" { span { "Not shown: " (format::count(omitted, "step")) "." } a href=(address::step_search(&run.run, "")) { "List all steps" } }
        }
    };
    Card::new("timeline", "Timeline").note(legend).render(content).with_rows(rows)
}

/// The steps of the timeline, and how many are left out. Members follow their group.
pub(super) fn listed_steps(run: &RunView) -> (Vec<&StepView>, usize) {
    let index: HashMap<_, _> =
        run.steps.iter().enumerate().map(|(at, step)| (step.step.as_str(), at)).collect();
    let mut steps = shown_steps(run);
    let omitted = steps.len().saturating_sub(MAX_STEPS);
    steps.sort_by_key(|step| {
        let is_running =
            matches!(step.status(), StepStatus::Running | StepStatus::Probing | StepStatus::Undoing);
        (!needs_attention(step), !is_running, step.has_ended(), !step.critical)
    });
    steps.truncate(MAX_STEPS);
    steps.sort_by_cached_key(|step| {
        let parent = |at: &usize| index.get(run.steps[*at].parent.as_deref()?).copied();
        let mut path: Vec<_> = std::iter::successors(Some(index[step.step.as_str()]), parent).collect();
        path.reverse();
        path
    });
    (steps, omitted)
}

/// The vertical lines across all steps: ticks, the objective, and the present.
fn render_overlay(context: &Context<'_>, scale: Scale) -> Html {
    let line = |class: &str, x: Option<String>| html! { line class=(class) x1=[&x] x2=[&x] y2="100%" {} };
    html! {
        li class="overlay" id="overlay" aria-hidden="true" {
            svg class="track" {
                @for (ms, _) in scale.ticks() { (line("grid", Some(scale.position(ms)))) }
                @if let Some(ms) = context.visible_objective_ms() { (line("goal", Some(scale.position(ms)))) }
                @if !context.run.has_ended() { (line("now", context.clock.0.map(|_| scale.position(context.elapsed_ms())))) }
            }
        }
    }
}

fn render_line(context: &Context<'_>, step: &StepView, progress: Option<&Progress>, track: Html) -> Html {
    let badge = step_badge(step);
    let delay_ms = usual_ms(step).and_then(|usual_ms| step.elapsed_ms.checked_sub(usual_ms));
    html! {
        li id={ "s-" (step.step) } {
            a class={ "line " (badge.class) @if step.critical { " path" } @if step.parent.is_some() { " member" } } href=(address::step(&context.run.run, &step.step)) {
                (glyph(badge.glyph))
                span class="name" { (step.step) }
                span class="region" { (step.region.as_deref().unwrap_or("")) }
                span class="word" { @match progress { Some(progress) if !step.has_ended() => { (progress.done) " of " (progress.total) " done" }, _ => (badge.word) } }
                (track)
                span class="took" {
                    @match step.started_at {
                        Some(from) if !step.has_ended() => (context.clock.since(from)),
                        Some(_) => (describe(step.elapsed_ms)),
                        None => @if let Some(ms) = usual_ms(step).filter(|_| !step.has_ended()) { "≈ " (describe(ms)) },
                    }
                    @if let Some(ms) = delay_ms.filter(|ms| *ms >= MIN_DELAY_MS) { " " small title="Longer than usual" { "+" (describe(ms)) } }
                }
            }
        }
    }
}

fn render_track(context: &Context<'_>, step: &StepView, spans: Option<&StepSpans>, scale: Scale) -> Html {
    let run = context.run;
    let is_open = !step.has_ended() && !run.has_ended();
    let is_visible = |span: &Span| span.to_ms > span.from_ms;
    let initial = spans.map(|spans| spans.initial).filter(is_visible);
    let expected = spans
        .map(|spans| spans.current)
        .filter(|span| is_open && is_visible(span) && span.to_ms > run.elapsed_ms);
    html! {
        svg class="track" aria-hidden="true" {
            @if let Some(span) = initial { rect class="ghost" x=(scale.position(span.from_ms)) width=(scale.length(span.to_ms - span.from_ms)) y="4" height="18" {} }
            @if let Some(span) = expected { rect class="next" x=(scale.position(span.from_ms)) width=(scale.length(span.to_ms - span.from_ms)) y="8.5" height="9" {} }
            @if let Some(from_ms) = step.started_at.map(|at| offset_ms(run, at)) {
                @let took_ms = if step.has_ended() { step.elapsed_ms } else { context.elapsed_ms().saturating_sub(from_ms) };
                @let width = if is_open && context.clock.0.is_none() { "0".to_owned() } else { scale.length(took_ms) };
                rect class="bar" x=(scale.position(from_ms)) width=(width) y="8" height="10" data-grows=[is_open.then_some("")] {}
            }
        }
    }
}
