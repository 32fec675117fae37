//! Draws the sides of a service, who follows whom, the lease and the canaries.

use baton_client::view::{Service, ServiceLease, ServiceSide};
use baton_report::services::{Duty, describe_side, may_be_down};
use maud::{Html, html};

use crate::badge::{Badge, duty_badge};
use crate::format::data_loss;
use crate::pages::layout::Card;
use crate::rendered_page::Part;
use crate::text::prose;

pub(super) fn render(service: &Service) -> Part {
    let primary = service.sides.iter().find(|side| side.primary);
    let regions: Vec<&String> = match service.sides.is_empty() {
        true => service.regions.keys().collect(),
        false => service.sides.iter().map(|side| &side.region).collect(),
    };
    Card::new("sides", "Sides").render(html! {
        @match primary {
            Some(primary) if service.sides.len() > 1 => div class="topology" {
                (render_side(service, &primary.region))
                ul { @for side in service.sides.iter().filter(|side| !side.primary) { li { (render_link(side)) (render_side(service, &side.region)) } } }
            },
            _ => div class="peers" { @for region in regions { (render_side(service, region)) } },
        }
        // During a failover, even a service with a canary can be without results.
        @if service.canary.is_empty() && !may_be_down(service) { p { small { "No canary reports what clients see." } } }
    })
}

/// The arrow from the primary to another side.
fn render_link(side: &ServiceSide) -> Html {
    html! {
        p.arrow.broken[!side.follows] {
            @if side.follows { "replicates to" } @else if side.open.is_some() { "no replication" } @else { "spare" }
        }
    }
}

fn render_side(service: &Service, region: &str) -> Html {
    let Some((duty, word)) = describe_side(service, region) else { return html! {} };
    let side = service.sides.iter().find(|side| side.region == region);
    let canaries = Vec::from_iter(service.canary.iter().filter(|result| result.side == region));
    html! {
        div.box.serves[duty == Duty::Serves].fails[duty == Duty::Fails] {
            header { h3 { (region) } (duty_badge(duty, &word)) }
            dl class="pairs" {
                @if let Some(side) = side { (render_facts(side)) }
                @if let Some(reason) = service.reasons.get(region) { dt { "Reason" } dd { (prose(reason)) } }
                @if let Some(lease) = &service.lease { (render_lease(lease, region)) }
                @if !canaries.is_empty() {
                    dt { "Canary" }
                    dd { @for result in canaries { p { @match &result.failure {
                        None => (Badge::new("done", "done", format!("served from {}", result.from))),
                        Some(why) => { (Badge::new("bad", "failed", format!("fails from {}", result.from))) br; small { (why) } },
                    } } } }
                }
            }
        }
    }
}

fn render_facts(side: &ServiceSide) -> Html {
    html! {
        @if let Some(host) = &side.host { dt { "Address" } dd { (host) @if let Some(port) = side.port { ":" (port) } } }
        @match side.share {
            Some(share) => { dt { "Share" } dd { progress max="100" value=(share) aria-label="Share" {} " " (share) "\u{a0}%" } },
            None => { dt { "Server" } dd { (baton_report::services::usual_word(&side.role)) } },
        }
        @if !side.members.is_empty() {
            dt { "Members" }
            dd { @for member in &side.members { p {
                (member.agent) ": " (baton_report::services::usual_word(&member.role))
                @if member.leads { ", leads" } @else if member.follows { ", follows" }
                @if member.keeper == "missing" { ", keeper not heard" }
            } } }
        }
        @if let Some(person) = &side.drained_by { dt { "Drained by" } dd { (person) } }
        @if !side.primary && side.open.is_some() { dt { "Would lose" } dd { (data_loss(side.loss_ms)) } }
        @if let Some(obstacle) = &side.obstacle { dt { "Failover" } dd { (prose(obstacle)) } }
    }
}

fn render_lease(lease: &ServiceLease, region: &str) -> Html {
    html! {
        @if lease.holder.as_deref() == Some(region) {
            dt { "Lease" }
            dd { (lease.summary) }
        }
        dt { "Keeper" }
        dd { @match lease.keepers.get(region).map(String::as_str) { Some("open") => "lets clients in", Some("closed") => "refuses clients", _ => "is not heard" } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_that_has_run_out_is_not_shown_as_renewed() {
        let mut lease = ServiceLease::default();
        (lease.holder, lease.lasts_ms) = (Some("east".into()), Some(5000));
        lease.summary = "has expired in east".into();
        let text = render_lease(&lease, "east").into_string();
        assert!(text.contains("has expired") && !text.contains("at a time"), "{text}");
    }

    #[test]
    fn the_arrow_reads_from_the_primary_to_the_copy() {
        let mut side = ServiceSide::default();
        (side.follows, side.open) = (true, Some(true));
        assert!(render_link(&side).into_string().contains("replicates to"));
    }
}
