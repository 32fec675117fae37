//! One run: its questions, its progress and its time left.

mod clock;
mod context;
mod decisions;
mod events;
mod notes;
mod picture;
mod questions;
mod step;
mod timeline;

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_client::view::{Event, EventKind, RunView, StepStatus};
use baton_plan::duration::describe;
use maud::{Html, html};
use tokio::time::Instant;

use super::form::FormOptions;
use super::graph;
use super::layout::stale_warning;
use super::page_clock::{PageClock, date_time};
use super::promotion;
use super::runs::start_again_link;
use crate::address;
use crate::badge::{run_badge, verdict_badge};
use crate::forecast::RunForecast;
use crate::format;
use crate::questions::open_questions;
use crate::rendered_page::{Part, RenderedPage};
use crate::text::prose;
use context::Context;
pub(super) use decisions::paused_offers;

/// A longer reason is collapsed.
const MAX_REASON_CHARS: usize = 160;

#[derive(Debug, Clone)]
pub(crate) struct Data {
    pub(crate) run: Arc<RunView>,
    forecast: RunForecast,
    /// When the forecast arrived. Its `now_ms` sets the clocks on the page.
    forecast_at: Instant,
    events: Arc<events::EventGroups>,
    notes: Arc<[Event]>,
    /// The loss of data that a step has measured, in a run that has promoted no copy of a dataset.
    pub(crate) measured_loss_ms: Option<u64>,
    pub(crate) failed_commands: BTreeMap<String, String>,
    /// The cluster has no leader, and this is the last known state.
    pub(crate) is_stale: bool,
}

impl Data {
    pub(crate) fn new(run: Arc<RunView>, events: &[Event]) -> Data {
        let (forecast, forecast_at) = (RunForecast::of(&run), Instant::now());
        let notes = events.iter().filter(|event| event.kind() == EventKind::NoteAdded).cloned().collect();
        let events = events::EventGroups::new(events).into();
        Data {
            run,
            forecast,
            forecast_at,
            events,
            notes,
            measured_loss_ms: None,
            failed_commands: BTreeMap::new(),
            is_stale: false,
        }
    }

    pub(super) fn into_stale(self) -> Data {
        Data { is_stale: true, ..self }
    }

    /// Takes the time left from a view that was polled.
    pub(crate) fn with_forecast_of(self, run: &RunView) -> Data {
        if self.run.has_ended() {
            return self;
        }
        Data { forecast: RunForecast::of(run), forecast_at: Instant::now(), ..self }
    }

    /// Keeps the time left until the next poll, because a view from a watch has only the estimates.
    pub(crate) fn keep_forecast_of(self, before: &Data) -> Data {
        Data { forecast: before.forecast, forecast_at: before.forecast_at, ..self }
    }

    /// The current wall time of the cluster.
    pub(super) fn now_ms(&self) -> i64 {
        let passed_ms = i64::try_from(self.forecast_at.elapsed().as_millis()).unwrap_or(0);
        self.forecast.now_ms.saturating_add(passed_ms)
    }

    fn context<'a>(&'a self, clock: PageClock, forms: &'a FormOptions) -> Context<'a> {
        let (run, forecast) = (&*self.run, self.forecast);
        let questions = open_questions(run, &forecast);
        Context {
            run,
            forecast,
            questions,
            clock,
            forms,
            failed_commands: &self.failed_commands,
            is_stale: self.is_stale,
        }
    }

    pub(super) fn render(&self, clock: PageClock, forms: &FormOptions) -> RenderedPage {
        let (run, context) = (&*self.run, self.context(clock, forms));
        let title = match context.questions.len() {
            0 => run.run.clone(),
            count => format!("({count}) {}", run.run),
        };
        let step = step::most_relevant(&context).map(|step| step::render(&context, step));
        let parts = vec![
            stale_warning(self.is_stale.then_some(self.forecast.now_ms)),
            Part::new("head", render_head(run, forms)),
            Part::new("clock", clock::render(&context)),
            Part::new("loss", self.render_loss()),
            questions::render(&context),
            render_graph(run),
            timeline::render(&context),
            self.events.render(&run.run),
            Part::new("step", step.unwrap_or_default()),
            Part::new("course", decisions::render_for_run(&context)),
            notes::render(&context, &self.notes),
        ];
        RenderedPage { arrange, ..RenderedPage::new(&title, parts) }
    }

    fn render_loss(&self) -> Html {
        html! {
            section class="card" id="loss" aria-label="Data loss" {
                @for moved in &self.run.promotions { div { (promotion::render(moved)) } }
                @if self.measured_loss_ms.is_some() {
                    p { "Data loss, as the plan measured it: " (promotion::render_loss(self.measured_loss_ms, self.run.objectives.rpo_ms)) }
                }
            }
        }
    }

    pub(super) fn render_step(&self, name: &str, clock: PageClock, forms: &FormOptions) -> Option<Html> {
        Some(step::render(&self.context(clock, forms), self.run.step(name)?))
    }

    pub(crate) fn render_timeline_file(&self) -> String {
        picture::render(&self.context(PageClock(Some(self.now_ms())), &FormOptions::default()))
    }
}

fn arrange(parts: &[Html]) -> Html {
    let [stale, head, clock, loss, questions, graph, timeline, events, step, course, notes] = parts else {
        return html! {};
    };
    html! {
        (stale) div class="run" { (head) (clock) } (questions) (loss) (graph)
        div class="two" {
            div class="stack" { (timeline) (notes) (events) }
            div class="stack side" { (course) (step) }
        }
    }
}

fn render_graph(run: &RunView) -> Part {
    let note = html! {
        small { "The thick line is the " @if !run.has_ended() { "estimated " } "critical path." }
        a class="file" href={ (address::run(&run.run)) "/graph.svg" } { "Graph as SVG" }
    };
    graph::render_card(&graph::run_nodes(run), note)
}

fn render_head(run: &RunView, forms: &FormOptions) -> Html {
    // As in the lists of runs, the members of a fan-out or child plan count instead of their group.
    let groups = graph::group_progress(run);
    let steps: Vec<_> = run.steps.iter().filter(|step| !groups.contains_key(step.step.as_str())).collect();
    let done = steps.iter().filter(|step| step.is_done()).count();
    let failed = run.steps.iter().filter(|step| step.optional && step.status() == StepStatus::Failed);
    let failed: Vec<_> = failed.map(|step| step.step.as_str()).collect();
    html! {
        div id="head" {
            div class="title" { h1 { (run.run) } (run_badge(run)) @if run.drill { small class="tag" { "drill" } } }
            p {
                "Plan " a href=(address::plan(&run.plan)) { (run.plan) } ", version " (run.plan_version) ", " (run.mode) ". "
                "Started " (date_time(run.started_at)) " by " bdi { (run.operator) } ". " (done) " of " (format::count(steps.len(), "step")) " done"
                @if !groups.is_empty() { ", not counting " (format::count(groups.len(), "parent step")) }
                "."
                @if !failed.is_empty() { " Optional steps that failed: " (format::names(&failed, 3)) "." }
                @else if run.exceptions > 0 { " " (format::count(run.exceptions as usize, "optional step")) " failed." }
            }
            @if run.drill && run.has_ended() {
                @let (verdict, why) = run.drill_verdict(describe);
                p { "Verdict: " (verdict_badge(verdict)) @if !why.is_empty() { ", " (prose(&why)) } }
            }
            @match &run.reason {
                Some(reason) if reason.chars().count() > MAX_REASON_CHARS => details id="reason" { summary { "Reason for the status" } p { (prose(reason)) } },
                Some(reason) => p { "Reason: " (prose(reason)) },
                None => {},
            }
            @for alarm in &run.alarms { p { strong { (prose(alarm)) } } }
            @if !run.params.is_empty() { p class="params-used" { "Parameters: " @for (name, value) in &run.params { code { (name) "=" (value) } " " } } }
            @if run.has_ended() {
                p class="links" {
                    a href={ (address::run(&run.run)) "/report.html" } download { "Download the report" }
                    (start_again_link(&run.plan, &run.run, forms))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use baton_client::view::{DurationRange, Promotion, StepView};

    use super::*;
    use crate::samples::{approval, failed, run, step};

    fn page(run: RunView) -> String {
        Data::new(run.into(), &[]).render(PageClock(Some(0)), &FormOptions::default()).markup().into_string()
    }

    #[test]
    fn the_failed_item_of_a_large_fan_out_is_listed_first() {
        let item = |at: usize| StepView { parent: Some("all".into()), ..step(&format!("all[{at}]"), &[], 0) };
        let mut steps: Vec<_> = [failed("all", None)].into_iter().chain((0..290).map(item)).collect();
        steps[218] = failed("all[217]", Some("all"));
        let data = Data::new(run(steps).into(), &[]);
        let details =
            data.render_step("all", PageClock(None), &FormOptions::default()).unwrap().into_string();
        assert!(details.find("all[217]").unwrap() < details.find("all[0]").unwrap(), "{details}");
    }

    #[test]
    fn a_waiting_run_shows_one_time_left() {
        let mut run = run(vec![approval("ok", None), step("restore", &["ok"], 600_000)]);
        run.remaining = Some(DurationRange { p50_ms: 420_000, p90_ms: 480_000 });
        let page = page(run);
        let above_graph = page.split("id=\"graph\"").next().unwrap();
        assert!(above_graph.contains("7 min") && !above_graph.contains("10 min"), "{above_graph}");
        assert_eq!(above_graph.matches("<time").count(), 2, "the start and the expected end: {above_graph}");
    }

    #[test]
    fn control_characters_are_replaced_in_text_and_kept_in_forms() {
        let name = "all[a\u{202e}\u{1}b]";
        let data = Data::new(run(vec![failed(name, None)]).into(), &[]);
        let page = data.render(PageClock(None), &FormOptions::default()).markup().into_string();
        assert!(page.contains(&format!(r#"name="step" value="{name}""#)), "{page}");
        for markup in [page, data.render_timeline_file(), graph::render_file(&data.run)] {
            let text: String = markup.split(['<', '>']).step_by(2).collect();
            assert!(text.contains("a\u{fffd}\u{fffd}b") && !text.contains(['\u{202e}', '\u{1}']), "{text}");
        }
    }

    #[test]
    fn both_bounds_of_a_loss_are_above_the_graph() {
        let top = |loss_if_writing_ms| {
            let (data, from, to) = ("orders".into(), "east".into(), "west".into());
            let moved = Promotion {
                data,
                from,
                to,
                loss_ms: Some(2500),
                objective_ms: Some(5000),
                loss_if_writing_ms,
            };
            let page = page(RunView { promotions: vec![moved], ..run(Vec::new()) });
            page.split("id=\"graph\"").next().unwrap().split(['<', '>']).step_by(2).collect::<String>()
        };
        assert!(top(Some(41_500)).contains("Data loss: up to 2.5 s objective 5 s met"));
        assert!(top(Some(41_500)).contains("until its fence: up to 41.5 s objective 5 s missed"));
        assert!(top(None).contains("No fence of east") && !top(Some(2500)).contains("fence"));
    }
}
