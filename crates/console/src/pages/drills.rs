//! Drills with their verdicts, and their schedules.

use std::sync::Arc;

use baton_client::view::{AutomationList, FiringResult, RunView};
use baton_client::{Client, Error, Filter};
use baton_plan::duration::describe;
use maud::html;

use super::layout::Card;
use super::page_clock::date_time;
use super::runs::run_link;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::badge::{Badge, verdict_badge};
use crate::format::optional_duration;
use crate::rendered_page::{Part, RenderedPage};
use crate::text::prose;

/// The page looks for drills among this many of the newest runs.
const MAX_SCANNED_RUNS: u32 = 300;
const MAX_DRILLS: usize = 25;

#[derive(Debug, Clone)]
pub(crate) struct Data {
    scheduled: AutomationList,
    /// Newest first.
    drills: Vec<Arc<RunView>>,
}

impl Data {
    pub(super) async fn fetch(client: &Client, before: Option<&Data>) -> Result<Data, Error> {
        let filter = Filter { limit: MAX_SCANNED_RUNS, ..Filter::default() };
        let (scheduled, runs) =
            tokio::try_join!(client.list_automations("drill", None, true), client.list_runs(&filter, true))?;
        let mut drills = Vec::new();
        for run in runs.runs.iter().filter(|run| run.drill).take(MAX_DRILLS) {
            // A drill is read only once after it has its verdict.
            let is_final = |known: &RunView| known.has_ended() && !known.lacks_leader_verdict();
            let known = before.and_then(|before| before.drills.iter().find(|known| known.run == run.run));
            drills.extend(match known.filter(|known| known.ended_at == run.ended_at && is_final(known)) {
                Some(known) => Some(Arc::clone(known)),
                None => client.get_kept_run(&run.run, true).await?.map(Arc::new),
            });
        }
        Ok(Data { scheduled, drills })
    }

    pub(super) fn render(&self) -> RenderedPage {
        RenderedPage::new("Drills", vec![self.render_drills(), self.render_scheduled()])
    }

    fn render_drills(&self) -> Part {
        let row = |run: &Arc<RunView>| {
            let (verdict, why) = run.drill_verdict(describe);
            [
                run_link(&run.run, false),
                html! { (verdict_badge(verdict)) @if !why.is_empty() { br; small { (prose(&why)) } } },
                date_time(run.started_at),
                html! { (describe(run.recovery.elapsed_ms)) },
                html! { (optional_duration(run.objectives.rto_ms)) },
            ]
        };
        let columns =
            [Text("Drill"), Text("Verdict"), Short("Started"), Short("Recovery time"), Short("Objective")];
        Card::new("drills", "Drills").first().note(html! { a href="/runs?kind=drill" { "All drills" } }).render(html! {
            @if self.drills.is_empty() { p { "There are no recent drills. Start one with " code { "baton drill run PLAN" } "." } }
            @else { (table(columns, self.drills.iter().map(row))) }
        })
    }

    fn render_scheduled(&self) -> Part {
        Card::new("scheduled", "Scheduled drills").render(html! {
            @if self.scheduled.automations.is_empty() { p { "No drill is scheduled. Schedule one with " code { "baton apply FILE" } "." } }
            ul class="rows tiles" {
                @for drill in &self.scheduled.automations {
                    li {
                        b { (drill.name) }
                        dl class="pairs" { dt { "When" } dd { (drill.when) } dt { "Plan" } dd { (drill.then) } }
                        @if let Some(disabled) = &drill.disabled { p { small { "Disabled by " (disabled.operator) } } }
                        @if let Some(held) = drill.firings.first().filter(|firing| firing.result() == FiringResult::Held) {
                            p { (Badge::new("you", "skip", "skipped last time")) " " small { (prose(held.reason.as_deref().unwrap_or_default())) } }
                        }
                    }
                }
            }
        })
    }
}
