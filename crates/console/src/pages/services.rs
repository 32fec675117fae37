//! Services: what is active where, and what would happen if that region were lost.

use std::collections::BTreeMap;

use baton_client::view::{
    OutlinedParam, PlanReadiness, ReadinessProblem, RegionList, RegionStatus, Service, ServiceState,
};
use baton_client::{Client, Error};
use maud::{Markup, html};

use super::layout::Card;
use super::readiness::{check_button, plan_row};
use super::table::Column::{Short, Text};
use super::table::table;
use crate::badge::{Badge, region_badge};
use crate::format::{self, duration};
use crate::rendered_page::Part;
use crate::text::prose;

/// Services beyond this many rows are folded, so that the active runs stay near the top.
const MAX_OPEN_ROWS: usize = 6;
const MAX_PROBLEMS: usize = 2;
const MAX_NAMED_REGIONS: usize = 3;

/// How urgently a service needs attention, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    HasProblems,
    NotReady,
    Unchecked,
    Ready,
}

impl Condition {
    fn of(service: &Service) -> Condition {
        let worst =
            service.if_lost.values().map(Condition::of_recovery).min().unwrap_or(Condition::Unchecked);
        if service.problems.is_empty() { worst } else { Condition::HasProblems }
    }

    fn of_recovery(recovery: &PlanReadiness) -> Condition {
        match recovery.ready {
            Some(true) => Condition::Ready,
            Some(false) => Condition::NotReady,
            None => Condition::Unchecked,
        }
    }

    fn badge(self, count: usize) -> Badge {
        match self {
            Condition::HasProblems => Badge::new("bad", "risk", format!("{count} with problems")),
            Condition::NotReady => Badge::new("bad", "risk", format!("{count} not ready")),
            Condition::Unchecked => Badge::new("you", "risk", format!("{count} not checked")),
            Condition::Ready => Badge::new("done", "done", format!("{count} ready")),
        }
    }
}

/// The services, worst first.
pub(super) async fn fetch(client: &Client) -> Result<Vec<Service>, Error> {
    let mut services = client.list_services(true).await?.services;
    sort(&mut services);
    Ok(services)
}

pub(super) fn sort(services: &mut [Service]) {
    services.sort_by_key(Condition::of);
}

pub(super) fn render(services: Option<&[Service]>, regions: &RegionList) -> Part {
    let Some(services) = services else {
        return Card::new("services", "Services")
            .render(html! { p { "Waiting for a coordinator to answer." } });
    };
    if services.is_empty() {
        return Part::new("services", html! { div id="services" {} });
    }
    let mut rows = 0;
    let fits = services.iter().take_while(|service| {
        rows += listed_regions(service).len().max(1);
        rows <= MAX_OPEN_ROWS
    });
    let (open, folded) = services.split_at(fits.count().max(1));
    let note = html! { (render_counts(services.iter().map(Condition::of))) (check_button(None)) };
    Card::new("services", "Services").note(note).render(html! {
        (render_regions(services, regions))
        (render_table(open))
        @if !folded.is_empty() {
            details id="more-services" {
                summary { (format::count(folded.len(), "more service")) ": " (render_counts(folded.iter().map(Condition::of))) }
                (render_table(folded))
            }
        }
    })
}

fn render_counts(conditions: impl Iterator<Item = Condition>) -> Markup {
    let mut counts = BTreeMap::<Condition, usize>::new();
    conditions.for_each(|condition| *counts.entry(condition).or_default() += 1);
    html! { span class="counts" { @for (condition, count) in counts { (condition.badge(count)) " " } } }
}

/// A box for each region of a service, with the sum of what its loss would mean.
fn render_regions(services: &[Service], list: &RegionList) -> Markup {
    let mut regions = BTreeMap::<&str, (Vec<ServiceState>, Vec<&PlanReadiness>)>::new();
    for service in services {
        for (region, state) in &service.regions {
            let (states, recoveries) = regions.entry(region).or_default();
            states.push(ServiceState::from_name(state));
            recoveries.extend(service.if_lost.get(region));
        }
    }
    html! {
        ul class="sites" {
            @for (name, (states, recoveries)) in regions {
                @let count = |state| states.iter().filter(|one| **one == state).count();
                @let region = list.regions.iter().find(|region| region.region == name);
                li {
                    b { (name) } " "
                    @if let Some(region) = region.filter(|region| region.status() != RegionStatus::Live) { (region_badge(region)) " " }
                    (count(ServiceState::Active)) " active"
                    @if let unknown @ 1.. = count(ServiceState::Unknown) { ", " (unknown) " unknown" }
                    @if !recoveries.is_empty() {
                        p {
                            "If lost: " (render_counts(recoveries.iter().copied().map(Condition::of_recovery)))
                            @if let Some(ms) = recoveries.iter().filter_map(|recovery| recovery.p50_ms).max() { small { "longest\u{a0}" (duration(ms)) } }
                        }
                    }
                }
            }
        }
    }
}

/// The regions that get a row: all but those that are plainly inactive.
fn listed_regions(service: &Service) -> Vec<(&String, ServiceState)> {
    let regions = service.regions.iter().map(|(region, state)| (region, ServiceState::from_name(state)));
    regions
        .filter(|(region, state)| *state != ServiceState::Inactive || service.reasons.contains_key(*region))
        .collect()
}

fn render_table(services: &[Service]) -> Markup {
    let columns = [
        Text("Service"),
        Text("Active in"),
        Text("Plan if lost"),
        Short("Ready"),
        Short("Would take"),
        Text("Would lose"),
        Text("Problems"),
    ];
    table(columns, services.iter().flat_map(service_rows))
}

fn service_rows(service: &Service) -> Vec<[Markup; 7]> {
    let listed = listed_regions(service);
    let mut rows: Vec<_> = listed.iter().map(|(region, state)| region_row(service, region, *state)).collect();
    if rows.is_empty() {
        rows.push(Default::default());
        rows[0][1] = html! { (Badge::new("bad", "failed", "no region")) };
    }
    let mut inactive = service.regions_in(ServiceState::Inactive);
    inactive.retain(|region| !service.reasons.contains_key(*region));
    rows[0][0] = html! {
        b { (service.name) } " " small { (service.health) }
        @if !inactive.is_empty() { " " small { "inactive in " (format::names(&inactive, MAX_NAMED_REGIONS)) } }
        @if let Some(lease) = &service.lease { br; small { "lease: " (lease.summary) } }
    };
    rows[0][6] = html! {
        @for problem in service.problems.iter().take(MAX_PROBLEMS) { (render_problem(problem, "bad")) }
        @if service.problems.len() > MAX_PROBLEMS { p { code { "baton service show " (service.name) } " lists more." } }
        (rows[0][6])
    };
    rows
}

fn region_row(service: &Service, region: &String, state: ServiceState) -> [Markup; 7] {
    let recovery = service.if_lost.get(region);
    let [_, mut plan, ready, mut time, mut loss] = recovery.map(plan_row).unwrap_or_default();
    let mut obstacle = recovery.and_then(|recovery| recovery.problems.first());
    if recovery.is_some_and(|recovery| recovery.plan.is_empty()) {
        (plan, time, loss, obstacle) = (html! { "none" }, html! {}, html! {}, None);
    }
    let badge = match state {
        ServiceState::Active if service.silent.contains(region) => {
            Badge::new("bad", "failed", format!("{region}: silent"))
        }
        ServiceState::Active => Badge::new("done", "done", region),
        ServiceState::Inactive => Badge::new("rest", "skip", format!("{region}: inactive for now")),
        _ => Badge::new("you", "doubt", format!("{region}: unknown")),
    };
    let is_told = |text: &str| service.problems.iter().any(|problem| problem.what.contains(text));
    let remarks = html! {
        @if let Some(reason) = service.reasons.get(region).filter(|reason| !is_told(reason)) { p { (region) ": " (prose(reason)) } }
        @if let Some(problem) = obstacle.filter(|problem| !is_told(&problem.what)) { (render_problem(problem, "")) }
    };
    [html! {}, html! { (badge) }, plan, ready, time, loss, remarks]
}

fn render_problem(problem: &ReadinessProblem, class: &str) -> Markup {
    html! { p class=(class) { (prose(&problem.summary())) br; code { (problem.next) } } }
}

/// The service and the word, `active` or `standby`, of a default such as `${services.shop.active}`.
fn parse_default(param: &OutlinedParam) -> Option<(&str, &str)> {
    param
        .default
        .as_ref()?
        .strip_prefix("${")?
        .strip_suffix('}')?
        .trim()
        .strip_prefix("services.")?
        .rsplit_once('.')
}

/// The parameter with the region that its default stands for. The form sends that region, so a run never goes in
/// another direction than the one that the visitor has seen.
pub(super) async fn resolve_default(client: &Client, param: &OutlinedParam) -> OutlinedParam {
    let Some((name, word)) = parse_default(param) else { return param.clone() };
    let service = client.get_service(name, true).await.unwrap_or_default().service;
    let default = service.defaults.get(word).cloned();
    let origin = match &default {
        Some(region) => format!("The {word} region of {name} is {region} now."),
        None => format!("No single region is the {word} one of {name} now, so enter one."),
    };
    let description = param.description.iter().map(|text| format::sentence(text)).chain([origin]);
    let choices =
        if param.choices.is_empty() { service.regions.into_keys().collect() } else { param.choices.clone() };
    let description = Some(description.collect::<Vec<_>>().join(" "));
    OutlinedParam { name: param.name.clone(), default, description, choices }
}
