//! The timeline as an SVG file, for reports, tickets and reviews.

use baton_plan::duration::describe;
use maud::html;

use super::context::Context;
use super::timeline::listed_steps;
use crate::badge::step_badge;
use crate::forecast::offset_ms;
use crate::format;
use crate::pages::svg;
use crate::text::replace_controls;

const NAME_X: usize = 28;
/// The widths of the columns after the names.
const STATUS_WIDTH: usize = 130;
const BARS_WIDTH: usize = 670;
const DURATION_WIDTH: usize = 60;
const ROW_HEIGHT: usize = 26;
const HEAD_HEIGHT: usize = 44;

pub(super) fn render(context: &Context<'_>) -> String {
    let (run, scale) = (context.run, context.scale());
    let (steps, omitted) = listed_steps(run);
    let status_x = NAME_X + 7 * steps.iter().map(|step| step.step.chars().count() + 2).fold(30, usize::max);
    let bars_x = status_x + STATUS_WIDTH;
    let width = bars_x + BARS_WIDTH + DURATION_WIDTH;
    let height = HEAD_HEIGHT + ROW_HEIGHT * steps.len() + if omitted > 0 { ROW_HEIGHT } else { 8 };
    let x = |ms: u64| bars_x + usize::try_from(ms * BARS_WIDTH as u64 / scale.total_ms).unwrap_or(0);
    let title = format!("{}: {}", run.run, run.status);
    let picture = html! {
        svg width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } class="track" {
            title { (title) }
            text class="strong" x="8" y="18" { (title) }
            @for (ms, label) in scale.ticks() {
                line class="grid" x1=(x(ms)) x2=(x(ms)) y1=(HEAD_HEIGHT) y2=(height) {}
                text x=(x(ms)) y=(HEAD_HEIGHT - 6) text-anchor="middle" { (label) }
            }
            @for (at, step) in steps.iter().enumerate() {
                @let badge = step_badge(step);
                g class=(badge.class) transform={ "translate(0 " (HEAD_HEIGHT + ROW_HEIGHT * at) ")" } {
                    svg class="g" x="8" y="6" width="14" height="14" color="var(--c)" { use href={ "#g-" (badge.glyph) } {} }
                    text class=[step.critical.then_some("strong")] x=(NAME_X) y="17" { (step.step) }
                    text x=(status_x) y="17" { (badge.word) }
                    @if let Some(from_ms) = step.started_at.map(|at| offset_ms(run, at)) {
                        rect class="bar" x=(x(from_ms)) y="8" height="10" width=((x(from_ms + step.elapsed_ms) - x(from_ms)).max(2)) {}
                        text x=(width - 8) y="17" text-anchor="end" { (describe(step.elapsed_ms)) }
                    }
                }
            }
            @if let Some(ms) = context.visible_objective_ms() { line class="goal" x1=(x(ms)) x2=(x(ms)) y1=(HEAD_HEIGHT) y2=(height) {} }
            @if omitted > 0 { text x=(NAME_X) y=(height - 9) { "Not shown: " (format::count(omitted, "step")) } }
        }
    };
    svg::render_standalone(&replace_controls(picture.into_string()))
}
