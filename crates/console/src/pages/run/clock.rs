//! The recovery clock: the time so far, the time left, and the objective.

use baton_client::view::{StepView, Time};
use baton_plan::duration::describe;
use maud::{Html, html};

use super::context::Context;
use crate::badge::objective_badge;
use crate::forecast::wall_ms;
use crate::pages::page_clock::time;
use crate::pages::scale::Scale;

pub(super) fn render(context: &Context<'_>) -> Html {
    let Context { run, forecast, clock, .. } = context;
    let at = |ms: Option<i64>| time(ms.map(Time::from_ms));
    let is_over = run.has_ended() || run.recovery.over;
    html! {
        div class="clock" id="clock" {
            dl {
                @if is_over {
                    div class="main" { dt { (if run.recovery.over { "Recovery time" } else { "Ended without a recovery" }) } dd { (describe(run.recovery.elapsed_ms)) } }
                    @if let Some(initial) = run.forecast { div { dt { "Forecast at the start" } dd { (describe(initial.p50_ms)) } } }
                } @else {
                    @if forecast.left_ms.is_some() {
                        div class="main" {
                            dt { (if forecast.assumes_answer { "Would take, if you answer now" } else if forecast.is_waiting { "Would take, with the usual wait for answers" } else { "Time left" }) br; "Ends around " (at(forecast.end_ms())) }
                            dd { (clock.time_left(forecast)) }
                        }
                    }
                    div class=[forecast.left_ms.is_none().then_some("main")] {
                        dt { "Elapsed" @if let Some(since) = waiting_since(context) { ", " (clock.since(since)) " waiting" } }
                        dd { (clock.since(Time::from_ms(wall_ms(run, 0)))) }
                    }
                }
                @if let Some(objective_ms) = run.objectives.rto_ms {
                    div {
                        dt {
                            @if !is_over { "Objective, until " (at(forecast.objective_ends_ms)) }
                            @else if run.recovery.over && run.recovery.elapsed_ms <= objective_ms { "Objective, met" }
                            @else { "Objective, missed" }
                            @if let Some(status) = forecast.objective.filter(|_| !is_over) { " " (objective_badge(status)) }
                        }
                        dd { (describe(objective_ms)) }
                    }
                }
            }
            (render_bar(context, is_over))
        }
    }
}

/// Renders the clock as a bar: time used, time spent waiting for people, time left, and the objective.
fn render_bar(context: &Context<'_>, is_over: bool) -> Html {
    let run = context.run;
    let used_ms = if is_over { run.recovery.elapsed_ms } else { context.elapsed_ms() };
    let end_ms = context.forecast.end_ms().filter(|_| !is_over).map(|end_ms| context.offset_ms(end_ms));
    let objective_ms = run.objectives.rto_ms;
    let Some(total_ms) = end_ms.max(objective_ms).map(|ms| ms.max(used_ms).max(1)) else { return html! {} };
    let scale = Scale { total_ms, tick_ms: total_ms };
    let waiting_ms = waiting_since(context).map(|since| context.offset_ms(since.as_ms()).min(used_ms));
    let grows = (!is_over).then_some("");
    html! {
        svg aria-hidden="true" data-zero=(wall_ms(run, 0)) data-span=(total_ms) {
            rect class="c-all" y="6" width="100%" height="10" {}
            @if let Some(end_ms) = end_ms { rect class="c-left" x=(scale.position(used_ms)) y="6.5" width=(scale.position(end_ms.saturating_sub(used_ms))) height="9" {} }
            rect class="c-used" x="0%" y="6" width=(scale.position(used_ms)) height="10" data-grows=[grows] {}
            @if let Some(from_ms) = waiting_ms { rect class="c-wait" x=(scale.position(from_ms)) y="6" width=(scale.position(used_ms - from_ms)) height="10" data-grows=[grows] {} }
            @if let Some(ms) = objective_ms { line class="c-goal" x1=(scale.position(ms)) x2=(scale.position(ms)) y1="0" y2="22" {} }
        }
    }
}

/// When the oldest open question was asked.
fn waiting_since(context: &Context<'_>) -> Option<Time> {
    let steps = context.questions.iter().filter_map(|question| question.step);
    let asked_at = |step: &StepView| step.last_attempt().and_then(|last| last.ended_at).or(step.started_at);
    steps.filter_map(asked_at).min()
}
