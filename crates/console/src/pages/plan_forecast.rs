//! The forecast on the page of a plan, with the visitor's assumptions about its steps.

use baton_plan::duration::describe;
use maud::{Html, html};

use super::layout::Card;
use crate::address;
use crate::forecaster::{Forecaster, PlanForecast};
use crate::format::duration_range;
use crate::text::prose;

const MAX_STEPS: usize = 8;
const ASSUMPTIONS: [(&str, &str); 5] = [
    ("0.5x", "takes half as long"),
    ("1x", "as usual"),
    ("2x", "takes twice as long"),
    ("5x", "takes five times as long"),
    ("fails", "fails"),
];

/// A button in place of the forecast. `console.js` fetches the forecast without a click.
pub(super) fn placeholder(plan: &str) -> Html {
    html! {
        section class="card" id="forecast" {
            form action=(address::plan(plan)) { button class="button" name="step." value="1x" { "Show the forecast" } }
        }
    }
}

/// `fields` are those of the address. Assumptions look like `step.restore=2x`.
pub(crate) async fn render(plan: &str, forecaster: &Forecaster, fields: &[(String, String)]) -> Html {
    let changes = fields.iter().filter(|(name, value)| name.starts_with("step.") && value != "1x");
    let changes: Vec<_> = changes.map(|(name, value)| format!("{name}={value}")).collect();
    // The two forecasts run one after the other, because each occupies a processor.
    let usual = forecaster(plan.to_owned(), Vec::new()).await;
    let changed = if changes.is_empty() { None } else { Some(forecaster(plan.to_owned(), changes).await) };
    let assumed =
        |field: &str| fields.iter().find(|(name, _)| name == field).map_or("1x", |(_, value)| value);
    let note = html! { small { "Simulated in ungraceful mode, from earlier runs and the plan's estimates" } };
    let card = Card::new("forecast", "Forecast").note(note).render(html! {
        (render_result("", &usual))
        @if let Some(changed) = &changed { (render_result("With your changes: ", changed)) }
        @if let Ok(usual) = &usual {
            form class="what-if" id="what-if" action=(address::plan(plan)) {
                h3 { "What if a step is slower or faster, or fails?" }
                @for step in usual.steps.iter().take(MAX_STEPS) {
                    @let field = format!("step.{}", step.name);
                    label {
                        span { (step.name) " " small { (describe(step.p50_ms)) ", on the critical path in " (step.decides) "\u{a0}% of runs" } }
                        select name=(field) {
                            @for (value, text) in ASSUMPTIONS { option value=(value) selected[value == assumed(&field)] { (text) } }
                        }
                    }
                }
                button class="button" { "Recalculate" }
            }
        }
    });
    card.markup()
}

fn render_result(label: &str, result: &Result<PlanForecast, String>) -> Html {
    html! {
        @match result {
            Ok(forecast) => p class="forecast" {
                b { (label) (duration_range(forecast.p50_ms, forecast.p90_ms)) "." }
                @if let Some(percent) = forecast.met { " " (percent) "\u{a0}% of runs meet the objective." }
            },
            Err(why) => p { (label) (prose(why)) },
        }
    }
}
