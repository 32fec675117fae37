//! The recorded results of readiness checks: which plans would recover now, how fast, and with which loss of data.

use std::collections::{BTreeMap, BTreeSet};

use baton_client::Client;
use baton_client::view::{PlanReadiness, ReadinessList, RegionList, Service};
use maud::{Markup, html};

use super::layout::{Card, render_risk};
use super::page_clock::date_time;
use super::table::Column::{Number, Short, Text};
use super::table::table;
use crate::address;
use crate::badge::Badge;
use crate::format::{data_loss, optional_duration};
use crate::rendered_page::Part;

/// How many plans are listed for each region. The worst come first.
const MAX_PLANS: usize = 5;

/// The recorded results. There are none if a coordinator of an older release does not know the request.
pub(super) async fn fetch(client: &Client) -> ReadinessList {
    client.get_readiness(None, BTreeMap::new(), None, true).await.unwrap_or_default()
}

/// The plans for the loss of each region, without what the card of the services says already.
pub(super) fn render_by_region(
    regions: &RegionList,
    readiness: &ReadinessList,
    services: &[Service],
) -> Part {
    let recoveries = services.iter().flat_map(|service| service.if_lost.values());
    let shown: BTreeSet<_> = recoveries.map(|plan| (&plan.plan, &plan.if_lost)).collect();
    let plans: Vec<_> =
        readiness.plans.iter().filter(|plan| !shown.contains(&(&plan.plan, &plan.if_lost))).collect();
    let assumed = plans.iter().filter_map(|plan| plan.if_lost.as_deref());
    let known = regions.regions.iter().filter(|_| services.is_empty()).map(|region| region.region.as_str());
    let names: BTreeSet<_> = known.chain(assumed).collect();
    if names.is_empty() {
        return Part::new("if-lost", html! { div id="if-lost" {} });
    }
    let rows = names.into_iter().flat_map(|region| region_rows(region, &plans));
    let columns = [Text("Outage"), Text("Plan"), Short("Ready"), Number("Recovery time"), Text("Would lose")];
    let note = html! { small { "Run " code { "baton ready" } " to check now" } };
    Card::new("if-lost", "Readiness").note(note).render(table(columns, rows))
}

/// The card on the page of a plan.
pub(super) fn render_for_plan(name: &str, readiness: Option<&PlanReadiness>) -> Part {
    let note = html! { small { "Run " code { "baton ready " (name) } " to check now" } };
    let card = Card::new("readiness", "Readiness").note(note);
    let Some(plan) = readiness else {
        return card.render(html! { p { "No result is recorded for this plan." } });
    };
    let columns =
        [Text("If lost"), Short("Ready"), Number("Recovery time"), Text("Would lose"), Short("Checked")];
    let [_, _, verdict, recovery_time, loss] = plan_row(plan);
    let region = html! { (plan.if_lost.as_deref().unwrap_or("–")) };
    let row = [region, verdict, recovery_time, loss, date_time(plan.checked_at)];
    let class = if plan.ready.is_some() { "bad" } else { "you" };
    let problems = plan.problems.iter().map(|problem| {
        render_risk(class, html! { (problem.summary()) }, html! { "Run " code { (problem.next) } })
    });
    card.render(html! {
        (table(columns, std::iter::once(row)))
        @if !plan.problems.is_empty() { ul class="risks" { @for problem in problems { (problem) } } }
        @for wait in &plan.waits { p { "Waits for people: " (wait.summary()) } }
        @for (how, steps) in [("depth", &plan.checked_in_depth), ("part", &plan.checked_in_part)] {
            @if !steps.is_empty() { p { small { "Checked in " (how) ": " (steps.join(", ")) } } }
        }
    })
}

fn region_rows(region: &str, plans: &[&PlanReadiness]) -> Vec<[Markup; 5]> {
    let plans: Vec<_> =
        plans.iter().copied().filter(|plan| plan.if_lost.as_deref() == Some(region)).collect();
    let remark = |text: String| [html! {}, html! { small { (text) } }, html! {}, html! {}, html! {}];
    let mut rows: Vec<_> = plans.iter().copied().take(MAX_PLANS).map(plan_row).collect();
    match plans.len() {
        0 => rows.push(remark("No plan is checked for this outage".into())),
        1..=MAX_PLANS => {}
        count => rows.push(remark(format!("and {} more", count - MAX_PLANS))),
    }
    rows[0][0] = html! { b { "If " (region) " were lost now" } };
    rows
}

pub(super) fn plan_row(plan: &PlanReadiness) -> [Markup; 5] {
    let badge = match plan.ready {
        Some(true) => Badge::new("done", "done", "yes"),
        Some(false) => Badge::new("bad", "risk", "no"),
        None => Badge::new("you", "risk", "unknown"),
    };
    let losses: Vec<_> =
        plan.loss.iter().map(|loss| format!("{}: {}", loss.data, data_loss(loss.ms))).collect();
    [
        html! {},
        html! { a href=(address::plan(&plan.plan)) { (plan.plan) } },
        html! { (badge) },
        html! { (optional_duration(plan.p50_ms)) },
        html! { @if losses.is_empty() { "–" } @else { (losses.join(", ")) } },
    ]
}
