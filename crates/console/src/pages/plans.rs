//! The list of plans, with their objectives and their last successes, and the data that they recover.

use baton_client::view::{Dataset, LastSuccess, PlanSummary};
use baton_client::{Client, Error};
use maud::{Html, html};

use super::data;
use super::layout::Card;
use super::page_clock::date_time;
use super::table::Column::{Short, Text};
use super::table::table;
use super::track_record::{TrackRecord, last_success};
use crate::address;
use crate::format::optional_duration;
use crate::rendered_page::RenderedPage;

#[derive(Debug, Clone)]
pub(crate) struct Data {
    plans: Vec<PlanSummary>,
    datasets: Vec<Dataset>,
}

impl Data {
    pub(super) async fn fetch(client: &Client) -> Result<Data, Error> {
        let (plans, datasets) = tokio::join!(client.list_plans(true), client.list_datasets(None, true));
        // A coordinator of an older release has no datasets.
        Ok(Data { plans: plans?.plans, datasets: datasets.unwrap_or_default().datasets })
    }

    pub(super) fn render(&self) -> RenderedPage {
        let mut plans: Vec<_> = self.plans.iter().filter(|plan| !is_generated(&plan.plan)).collect();
        plans.sort_by_key(|plan| TrackRecord::of(plan));
        let columns = [
            Text("Plan"),
            Short("Track record"),
            Short("Last real success"),
            Short("Last drill success"),
            Short("Last duration"),
            Short("Objective"),
            Short("Steps"),
        ];
        let content = html! {
            @if plans.is_empty() { p { "There are no plans yet. Add one with " code { "baton apply FILE" } "." } }
            @else { (table(columns, plans.iter().map(|plan| row(plan)))) }
        };
        let card = Card::new("plans", "Plans").first().note(html! { small { "Worst record first" } });

        RenderedPage::new("Plans", vec![card.render(content), data::render(&self.datasets)])
    }
}

fn row(plan: &PlanSummary) -> [Html; 7] {
    let when = |success: Option<LastSuccess>| date_time(success.map(|success| success.ended_at));
    [
        html! {
            a href=(address::plan(&plan.plan)) { b { (plan.plan) } }
            @if let Some(text) = &plan.description { br; small { (text) } }
            @if let Some(owner) = &plan.owner { br; small { "Owner: " (owner) } }
        },
        html! { (TrackRecord::of(plan).badge()) },
        when(plan.last_run),
        when(plan.last_drill),
        html! { (optional_duration(last_success(plan).map(|last| last.recovery_ms))) },
        html! { (optional_duration(plan.objective_ms)) },
        html! { (plan.steps) },
    ]
}

/// Whether Baton made this plan from another file, such as `drill:weekly`.
pub(super) fn is_generated(plan: &str) -> bool {
    plan.contains(':')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scheduled_drill_is_not_listed_as_a_plan() {
        let plans =
            ["shop", "drill:weekly"].map(|name| PlanSummary { plan: name.into(), ..Default::default() });
        let page = Data { plans: plans.into(), datasets: Vec::new() }.render().markup().into_string();
        assert!(page.contains("shop") && !page.contains("weekly"), "{page}");
    }
}
