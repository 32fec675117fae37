//! Services, and where they are active.

use std::fmt::Write as _;

use baton_client::view::{Health, RenewalGap, Service, ServiceDetails, ServiceLimits, ServiceList};
use baton_plan::duration::describe;
use baton_report::services::{describe_side, remedy, usual_word};
use baton_report::{format_availability, format_receipt};
use owo_colors::Style;
use serde::Serialize;

use super::readiness::{finding, row, statement};
use super::{Cell, Table, or_dash, printable};
use crate::output::Data;

const MAX_OUTAGES: usize = 10;

/// A service after `baton service set`.
#[derive(Debug, Serialize)]
pub(crate) struct ServiceSet(pub(crate) ServiceDetails);

fn format_gap(gap: &RenewalGap) -> String {
    let lease = gap.covering_ms.map_or("no lease".to_owned(), |ms| format!("a lease of {}", describe(ms)));
    format!("{} without a renewal until {}; {lease} covers that", describe(gap.lasted_ms), gap.ended_at)
}

impl Data for ServiceList {
    fn table(&self) -> String {
        match self.services.is_empty() {
            true => "there is no service; `baton apply FILE` adds one\n".to_owned(),
            false => render_with_problems(&self.services),
        }
    }

    fn names(&self) -> Vec<String> {
        self.services.iter().map(|service| service.name.clone()).collect()
    }
}

impl Data for ServiceSet {
    fn table(&self) -> String {
        render_with_problems(std::slice::from_ref(&self.0.service))
    }

    fn names(&self) -> Vec<String> {
        self.0.names()
    }
}

impl Data for ServiceDetails {
    fn table(&self) -> String {
        let service = &self.service;
        let list = |names: &[String]| (!names.is_empty()).then(|| names.join(", "));
        let change = service.changed_by.as_ref().zip(service.changed_at);
        let keepers = service.lease.iter().flat_map(|lease| &lease.keepers);
        let keepers = Vec::from_iter(keepers.map(|(region, state)| format!("{region} {state}")));
        let gap = |place: usize| Some(format_gap(service.lease.as_ref()?.gaps.get(place)?));
        let fields = [
            ("health:", Some(format_health(service))),
            (
                "now:",
                list(&Vec::from_iter(
                    service.work.iter().map(|work| format!("{} {}", work.run, work.purpose)),
                )),
            ),
            (
                "restart:",
                service.restart.as_ref().filter(|one| one.state == "refused").map(|one| one.summary.clone()),
            ),
            ("failover:", service.failover.clone()),
            ("report:", service.watch.as_ref().map(|_| format!("baton report watch {}", service.name))),
            ("needs:", list(&service.needs)),
            ("canary:", format_canary(service)),
            (
                "available:",
                service.availability.map(|one| {
                    format!(
                        "{} since {}, down for {}",
                        format_availability(one),
                        one.since,
                        describe(one.down_ms)
                    )
                }),
            ),
            (
                "unmeasured:",
                service.availability.map(|one| one.unmeasured_ms).filter(|ms| *ms > 0).map(describe),
            ),
            ("owner:", service.owner.clone()),
            ("description:", service.description.clone()),
            ("limits:", format_limits(service.limits)),
            ("lease:", service.lease.as_ref().map(|lease| lease.summary.clone())),
            ("lease gaps:", gap(0)),
            ("", gap(1)),
            ("", gap(2)),
            ("keepers:", list(&keepers)),
            ("changed by:", change.map(|(who, at)| format!("{who}, at {at}"))),
            ("generation:", Some(service.generation.to_string())),
            ("plans:", list(&service.plans)),
            ("data:", list(&service.data)),
        ];
        let mut head = format!("service {}\n", service.name);
        for (name, value) in fields {
            head.extend(value.map(|value| format!("{name:<13}{}\n", printable(&value))));
        }
        for (place, one) in service.entry_points.iter().enumerate() {
            let name = if place == 0 { "clients:" } else { "" };
            head += &format!("{name:<13}{} {}\n", printable(&one.name), printable(&one.summary));
        }
        let source = service.source.trim_end().lines().map(|line| format!("{}\n", printable(line)));
        let mut problems: Vec<_> = service.problems.iter().collect();
        for problem in service.if_lost.values().flat_map(|recovery| &recovery.problems) {
            problems.extend((!problems.contains(&problem)).then_some(problem));
        }
        let problems = problems.into_iter().map(|problem| match remedy(service, problem) {
            None => statement("", problem, false),
            Some(_) => finding("", problem, false),
        });
        join_paragraphs([
            head,
            problems.collect(),
            render_sides(service),
            if service.sides.is_empty() { render_regions(service) } else { String::new() },
            render_outages(service),
            source.collect(),
        ])
    }

    fn names(&self) -> Vec<String> {
        vec![self.service.name.clone()]
    }
}

fn render_with_problems(services: &[Service]) -> String {
    let problems = services.iter().flat_map(|service| &service.problems);
    join_paragraphs([render_list(services), problems.map(|problem| finding("", problem, false)).collect()])
}

/// A row for each service.
pub(super) fn render_list(services: &[Service]) -> String {
    let sides = |service: &Service| {
        let sides =
            service.regions.keys().filter_map(|region| Some((describe_side(service, region)?, region)));
        let mut sides = Vec::from_iter(sides);
        sides.sort_by_key(|((duty, _), _)| *duty);
        Vec::from_iter(sides.into_iter().map(|((_, word), region)| format!("{region} ({word})"))).join(", ")
    };
    Table::of(services)
        .column("SERVICE", |service| &service.name)
        .styled("HEALTH", |service| Cell::new(&service.health, health_style(service.health())))
        .column("SIDES", sides)
        .text()
}

pub(super) fn health_style(health: Health) -> Style {
    match health {
        Health::Serving => Style::new().green(),
        Health::Degraded => Style::new().yellow(),
        Health::Paused => Style::new(),
        _ => Style::new().red(),
    }
}

fn format_health(service: &Service) -> String {
    let since = service.down_since.map(|since| format!(" since {since}")).unwrap_or_default();
    format!("{}{since}{}", service.health, if service.needs_person { ", and needs a person" } else { "" })
}

fn format_canary(service: &Service) -> Option<String> {
    let results = service.canary.iter().map(|result| {
        format!(
            "from {} to {} {}",
            result.from,
            result.side,
            if result.failure.is_some() { "fails" } else { "succeeds" }
        )
    });
    (!service.canary.is_empty()).then(|| Vec::from_iter(results).join(", "))
}

/// Each recent outage, with its receipt.
fn render_outages(service: &Service) -> String {
    let outages = service.outages.iter().take(MAX_OUTAGES).map(|outage| {
        let runs =
            if outage.runs.is_empty() { String::new() } else { format!(" ({})", outage.runs.join(", ")) };
        format!(
            "outage at {}: {}{runs}\n  {}\n",
            outage.began_at,
            printable(&outage.cause),
            format_receipt(outage)
        )
    });
    outages.collect()
}

/// A row for each side of a managed service.
fn render_sides(service: &Service) -> String {
    if service.sides.iter().any(|side| side.share.is_some()) {
        return render_shares(service);
    }
    let mut table = Table::new(&["SIDE", "SHOULD BE", "STATUS", "CLIENTS", "POSITION", "LINEAGE", "BEHIND"]);
    let has_primary = service.sides.iter().any(|side| side.primary);
    for side in &service.sides {
        let other = match side.open {
            Some(_) if !side.may_take_over => "replica, never primary",
            Some(_) => "replica",
            None => "stopped",
        };
        let cells = [
            side.region.clone(),
            or_dash(has_primary.then_some(if side.primary { "primary" } else { other })),
            format!("{}{}", usual_word(&side.role), if side.follows { ", follows" } else { "" }),
            or_dash(side.open.map(|is_open| if is_open { "allowed" } else { "refused" })),
            or_dash(side.position),
            or_dash(side.lineage.as_ref()),
            or_dash(side.behind_ms.or(side.loss_ms).map(describe)),
        ];
        table.row(cells.map(Cell::from));
        for member in &side.members {
            let detail =
                [(member.leads, ", leads"), (member.follows, ", follows")].into_iter().find(|(is, _)| *is);
            let clients = match member.keeper.as_str() {
                "open" => "allowed",
                "closed" => "refused",
                _ => "no keeper",
            };
            let status = format!("{}{}", usual_word(&member.role), detail.map_or("", |(_, text)| text));
            let cells = [&format!("  {}", member.agent), "", &status, clients, "", "", ""];
            table.row(cells.map(|text| Cell::from(text.to_owned())));
        }
    }
    if service.sides.is_empty() { String::new() } else { table.text() }
}

fn render_shares(service: &Service) -> String {
    let mut table = Table::new(&["SIDE", "SHARE", "STATUS", "DRAINED BY"]);
    for side in &service.sides {
        let status = match side.role.to_string() {
            _ if side.sick => "sick".to_owned(),
            _ if side.share == Some(0) => "drained".to_owned(),
            role if role == "primary" => "healthy".to_owned(),
            role => role,
        };
        let drained_by = side.drained_by.as_deref().or((side.share == Some(0)).then_some("Baton"));
        let share = or_dash(side.share.map(|percent| format!("{percent} %")));
        table.row([side.region.clone(), share, status, or_dash(drained_by)].map(Cell::from));
    }
    table.text()
}

/// A row for each region, with the recovery from its loss, and the reasons below the table.
fn render_regions(service: &Service) -> String {
    let mut table = Table::new(&["REGION", "STATE", "PLAN IF LOST", "READY", "WOULD TAKE", "WOULD LOSE"]);
    for (region, state) in &service.regions {
        let recovery = match service.if_lost.get(region) {
            Some(recovery) => {
                let [plan, _, ready, takes, losses, _] = row(recovery);
                [if recovery.plan.is_empty() { Cell::from("none") } else { plan }, ready, takes, losses]
            }
            None => ["–"; 4].map(Cell::from),
        };
        table
            .row([Cell::from(format_region(service, region)), Cell::from(state)].into_iter().chain(recovery));
    }
    let mut reasons = String::new();
    for (region, reason) in &service.reasons {
        let _ = writeln!(reasons, "{region}: {}", printable(reason));
    }
    join_paragraphs([table.text(), reasons])
}

pub(super) fn join_paragraphs<const N: usize>(texts: [String; N]) -> String {
    texts.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n")
}

fn format_region(service: &Service, region: &str) -> String {
    let is_silent = service.silent.iter().any(|silent| silent == region);
    format!("{region}{}", if is_silent { " (unreachable)" } else { "" })
}

fn format_limits(limits: ServiceLimits) -> Option<String> {
    match (limits.at_least, limits.at_most) {
        (Some(least), Some(most)) => Some(format!("at least {least}, at most {most}")),
        (Some(least), None) => Some(format!("at least {least}")),
        (None, Some(most)) => Some(format!("at most {most}")),
        (None, None) => None,
    }
}
