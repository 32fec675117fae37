//! The recorded results of readiness checks: which plans would recover now, how fast, and with which loss of data.

use std::collections::{BTreeMap, BTreeSet};

use baton_client::Client;
use baton_client::view::{PlanReadiness, ReadinessList, ReadinessProblem, RegionList, Service};
use maud::{Html, html};

use super::layout::{self, Card, Head, render_risk};
use super::page_clock::date_time;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::address;
use crate::badge::Badge;
use crate::format::{data_loss, optional_duration};
use crate::rendered_page::Part;
use crate::text::prose;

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
    let columns = [Text("Outage"), Text("Plan"), Short("Ready"), Short("Would take"), Text("Would lose")];
    Card::new("if-lost", "Readiness").note(check_button(None)).render(table(columns, rows))
}

/// Opens the page of [`render_check`], for one plan or for all.
pub(super) fn check_button(plan: Option<&str>) -> Html {
    html! {
        form class="check" action="/ready" {
            span role="status" {}
            button class="button" name=[plan.map(|_| "plan")] value=[plan] { "Check now" }
        }
    }
}

/// The card on the page of a plan.
pub(super) fn render_for_plan(name: &str, readiness: Option<&PlanReadiness>) -> Part {
    let content = readiness.map_or(html! { p { "No result is recorded for this plan." } }, render_details);
    Card::new("readiness", "Readiness").note(check_button(Some(name))).render(content)
}

/// The page with the result of a check that the visitor has asked for.
pub(crate) fn render_check(name: Option<&str>, list: &ReadinessList) -> Html {
    let is_shown = |plan: &PlanReadiness| {
        list.services.iter().any(|one| one.recovery.plan == plan.plan && one.recovery.if_lost == plan.if_lost)
    };
    let plans = list.plans.iter().filter(|plan| !is_shown(plan)).map(|plan| (None, plan));
    let mut results: Vec<_> =
        list.services.iter().map(|one| (Some(&one.service), &one.recovery)).chain(plans).collect();
    results.sort_by_key(|(_, plan)| (plan.ready != Some(false), plan.ready));
    let ready = results.iter().filter(|(_, plan)| plan.ready == Some(true)).count();
    let body = html! {
        section class="lead" {
            h1 { @if results.is_empty() { "Nothing to check" } @else { (ready) " of " (results.len()) " ready" } }
            (check_button(name))
            @if name.is_none() { p { (prose("The check covers all services, and the plans with `objectives.rto` or `spec.ready`.")) } }
        }
        @for (service, plan) in results {
            section class="card" {
                header { h2 {
                    @if let Some(service) = service { "Service " (service) ": " }
                    @if plan.plan.is_empty() { "no plan" } @else { a href=(address::plan(&plan.plan)) { (plan.plan) } }
                } }
                (render_details(plan))
            }
        }
        @if !list.warnings.is_empty() { section class="card" { header { h2 { "Cluster" } } (render_problems("you", &list.warnings)) } }
    };
    layout::render(&Head { title: "Readiness · Baton", ..Head::default() }, &body)
}

fn render_details(plan: &PlanReadiness) -> Html {
    let columns =
        [Short("If lost"), Short("Ready"), Short("Would take"), Text("Would lose"), Short("Checked")];
    let [_, _, verdict, recovery_time, loss] = plan_row(plan);
    let region = html! { (plan.if_lost.as_deref().unwrap_or("–")) };
    let row = [region, verdict, recovery_time, loss, date_time(plan.checked_at)];
    html! {
        div class="verdict" { (table(columns, std::iter::once(row))) }
        (render_problems(if plan.ready.is_some() { "bad" } else { "you" }, &plan.problems))
        (render_problems("you", &plan.warnings))
        @for wait in &plan.waits { p { "Waits for people: " (prose(&wait.summary())) } }
        @for (how, steps) in [("against their targets", &plan.checked_in_depth), ("only in part", &plan.checked_in_part)] {
            @if !steps.is_empty() { p { small { "Checked " (how) ": " (steps.join(", ")) } } }
        }
    }
}

pub(super) fn render_problems(class: &str, problems: &[ReadinessProblem]) -> Html {
    html! {
        ul class="risks" { @for problem in problems { (render_risk(class, prose(&problem.summary()), html! { "Next: " code { (problem.next) } })) } }
    }
}

fn region_rows(region: &str, plans: &[&PlanReadiness]) -> Vec<[Html; 5]> {
    let plans: Vec<_> =
        plans.iter().copied().filter(|plan| plan.if_lost.as_deref() == Some(region)).collect();
    let remark = |text: String| [html! {}, html! { small { (text) } }, html! {}, html! {}, html! {}];
    let mut rows: Vec<_> = plans.iter().copied().take(MAX_PLANS).map(plan_row).collect();
    match plans.len() {
        0 => rows.push(remark("No plan is known to cover this outage".into())),
        1..=MAX_PLANS => {}
        count => rows.push(remark(format!("and {} more", count - MAX_PLANS))),
    }
    rows[0][0] = html! { b { "If " (region) " were lost now" } };
    rows
}

pub(super) fn plan_row(plan: &PlanReadiness) -> [Html; 5] {
    let badge = match plan.ready {
        Some(true) => Badge::new("done", "done", "yes"),
        Some(false) => Badge::new("bad", "risk", "no"),
        None => Badge::new("you", "risk", "unknown"),
    };
    let losses: Vec<_> = plan
        .loss
        .iter()
        .map(|loss| {
            let is_one_of_several = plan.loss.iter().filter(|other| other.data == loss.data).count() > 1;
            let place = if is_one_of_several { format!(" in {}", loss.copy) } else { String::new() };
            format!("{}: {}{place}", loss.data, data_loss(loss.ms))
        })
        .collect();
    [
        html! {},
        html! { a href=(address::plan(&plan.plan)) { (plan.plan) } },
        html! { (badge) },
        html! { (optional_duration(plan.p50_ms)) },
        html! { @if losses.is_empty() { "–" } @else { (losses.join(", ")) } },
    ]
}
