//! The services on the overview: those in trouble, and one picture of all services and regions.

use std::collections::{BTreeMap, BTreeSet};

use baton_client::view::{Health, PlanReadiness, RegionList, RegionStatus, Service};
use baton_plan::duration::describe;
use baton_report::services::{Duty, describe_side, is_urgent, remedy};
use maud::{Html, html};

use super::layout::Card;
use super::page_clock::{PageClock, time};
use super::readiness::check_button;
use crate::address;
use crate::badge::{Badge, duty_badge, glyph, health_badge, region_badge};
use crate::format;
use crate::rendered_page::Part;
use crate::text::prose;

/// With more services, those that look the same share a row.
const MAX_SINGLE_ROWS: usize = 12;
const MAX_NAMES_IN_ROW: usize = 3;
const MAX_TROUBLES: usize = 4;

/// Whether the loss of a region could be recovered from, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Readiness {
    NotReady,
    Unchecked,
    Ready,
}

impl Readiness {
    fn of(recovery: &PlanReadiness) -> Readiness {
        recovery.ready.map_or(Readiness::Unchecked, |is_ready| {
            if is_ready { Readiness::Ready } else { Readiness::NotReady }
        })
    }

    fn badge(self, prefix: &str) -> Badge {
        match self {
            Readiness::NotReady => Badge::new("bad", "risk", format!("{prefix}not ready")),
            Readiness::Unchecked => Badge::new("rest", "wait", format!("{prefix}not checked")),
            Readiness::Ready => Badge::new("done", "done", format!("{prefix}ready")),
        }
    }
}

pub(super) fn service_link(name: &str) -> Html {
    html! { a href=(address::service(name)) { (name) } }
}

/// The first problem of a service, since when it is down, and what Baton is doing.
pub(super) fn render_state(service: &Service, clock: PageClock) -> Html {
    html! {
        @if let Some(problem) = service.problems.first() { p { (prose(&problem.what)) } }
        dl class="pairs" {
            @if let Some(since) = service.down_since { dt { "Down since" } dd { (time(Some(since))) ", for " (clock.since(since)) } }
            @for work in &service.work { dt { "Now" } dd { a href=(address::run(&work.run)) { (work.run) } " " (work.purpose) } }
            @if service.is_handled { dt { "Next" } dd { "Wait. Baton calls a person if this lasts." } }
            @else if let Some(next) = service.problems.first().and_then(|problem| remedy(service, problem)) { dt { "Next" } dd { code { (next) } } }
        }
    }
}

/// A card for each service that is down or needs a person, unless the card of a lost region has its action.
pub(super) fn render_troubles(services: &[Service], moving: &BTreeSet<&str>, clock: PageClock) -> Part {
    let troubled = services.iter().filter(|one| is_urgent(one) && !moving.contains(&*one.name));
    let cards = html! {
        div class="stack" id="troubles" {
            @for service in troubled.clone().take(MAX_TROUBLES) {
                article class={ "brief " (if service.needs_person { "question" } else { "card" }) } {
                    div {
                        h2 { @if service.needs_person { (glyph("asks")) } span { (service.name) } }
                        (render_state(service, clock))
                    }
                    p class="links" { a href=(address::service(&service.name)) { "Open the service" } }
                }
            }
            @if let more @ 1.. = troubled.count().saturating_sub(MAX_TROUBLES) { p { a href="#services" { (format::count(more, "more service")) } " in trouble" } }
        }
    };
    Part::new("troubles", cards)
}

/// Everything that a row shows, apart from names and sentences.
#[derive(PartialEq)]
struct RowKey {
    health: Health,
    needs_person: bool,
    sides: Vec<Option<(Duty, String)>>,
    readiness: Option<Readiness>,
}

/// Services, which are sorted, in their rows.
fn rows<'a>(services: &'a [Service], regions: &[&str]) -> Vec<(RowKey, Vec<&'a Service>)> {
    let mut rows = Vec::<(RowKey, Vec<_>)>::new();
    for service in services {
        let key = RowKey {
            health: service.health(),
            needs_person: service.needs_person,
            sides: regions.iter().map(|region| describe_side(service, region)).collect(),
            readiness: service.if_lost.values().map(Readiness::of).min(),
        };
        match rows.iter_mut().find(|(other, _)| *other == key && services.len() > MAX_SINGLE_ROWS) {
            Some((_, members)) => members.push(service),
            None => rows.push((key, vec![service])),
        }
    }
    rows
}

/// A column for each region, and a line through the sides of each service.
pub(super) fn render(services: Option<&[Service]>, list: &RegionList) -> Part {
    let Some(services) = services else {
        return Card::new("services", "Services")
            .render(html! { p { "Waiting for a coordinator to answer." } });
    };
    if services.is_empty() {
        return Part::new("services", html! { div id="services" {} });
    }
    let regions = BTreeSet::from_iter(services.iter().flat_map(|one| one.regions.keys().map(String::as_str)));
    let regions = Vec::from_iter(regions);
    Card::new("services", "Services").note(check_button(None)).render(html! {
        div class="scroll" id="map-scroll" { table class="map" {
            thead { tr {
                th { "Service" } th { "Health" }
                @for region in &regions { th class="region" { (render_region(region, services, list)) } }
                th { @if services.iter().any(|one| !one.if_lost.is_empty()) { "Readiness" } }
            } }
            tbody { @for (key, members) in rows(services, &regions) { (render_row(&key, &members, &regions)) } }
        } }
    })
}

/// The name of a region, and the sum of what its loss would mean.
fn render_region(name: &str, services: &[Service], list: &RegionList) -> Html {
    let recoveries = Vec::from_iter(services.iter().filter_map(|service| service.if_lost.get(name)));
    let mut counts = BTreeMap::<Readiness, usize>::new();
    recoveries.iter().for_each(|one| *counts.entry(Readiness::of(one)).or_default() += 1);
    let gone = list.regions.iter().find(|one| one.region == name && one.status() != RegionStatus::Live);
    html! {
        b { (name) } " " @if let Some(region) = gone { (region_badge(region)) }
        @if !recoveries.is_empty() && gone.is_none() {
            p class="counts" {
                "If lost: " @for (readiness, count) in counts { (readiness.badge(&format!("{count} "))) " " }
                @if let Some(ms) = recoveries.iter().filter_map(|one| one.p50_ms).max() { "longest\u{a0}" (describe(ms)) }
            }
        }
    }
}

fn render_row(key: &RowKey, members: &[&Service], regions: &[&str]) -> Html {
    let first = members[0];
    let has_side = |sides: &[Option<(Duty, String)>]| sides.iter().any(Option::is_some);
    let links = html! { @for (at, one) in members.iter().enumerate() { @if at > 0 { ", " } (service_link(&one.name)) } };
    html! {
        tr {
            td class="text" {
                @if members.len() <= MAX_NAMES_IN_ROW { (links) }
                @else { details id={ "like-" (first.name) } { summary { b { (format::count(members.len(), "service")) } } (links) } }
            }
            td class="text health" {
                (health_badge(first))
                @if let Some(problem) = first.problems.first() { br; small { (prose(&format::shorten(&problem.what, 120))) } }
            }
            @for (at, (region, side)) in regions.iter().zip(&key.sides).enumerate() {
                td.side.to-left[has_side(&key.sides[..at]) && has_side(&key.sides[at..])]
                    .to-right[has_side(&key.sides[..=at]) && has_side(&key.sides[at + 1..])] data-label=(region) {
                    @if let Some((duty, word)) = side { span.pill.serves[*duty == Duty::Serves] { (duty_badge(*duty, word)) } }
                }
            }
            td class="short" data-label="Readiness" { @if let Some(readiness) = key.readiness { (readiness.badge("")) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_services_share_the_rows_of_those_that_look_the_same() {
        let service = |number: usize| {
            let mut service = Service::default();
            (service.name, service.health) =
                (format!("s{number}"), if number == 0 { "down" } else { "serving" }.into());
            service.regions.insert(["east", "west"][number % 2].into(), "active".into());
            service
        };
        let sizes = |count| {
            let services = Vec::from_iter((0..count).map(service));
            Vec::from_iter(rows(&services, &["east", "west"]).iter().map(|(_, members)| members.len()))
        };
        assert_eq!((sizes(5), sizes(200)), (vec![1; 5], vec![1, 100, 99]));
    }
}
