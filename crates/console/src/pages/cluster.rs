//! The cluster: coordinators, agents, regions, locks and resources.

use std::time::Duration;

use baton_client::view::{
    Agent, ClusterStatus, LockList, Member, MemberRole, Region, RegionList, ResourceList,
};
use baton_client::{Client, Error};
use maud::html;

use super::form::{Form, FormOptions, Offer};
use super::layout::{Card, stale_warning};
use super::page_clock::{date_time, system_time_ms};
use super::runs::run_link;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::badge::{Badge, agent_badge, glyph, region_badge};
use crate::rendered_page::{Part, RenderedPage};
use crate::rights::ALL_PLANS;
use crate::text::prose;

/// A dead leader is replaced within this time.
const ELECTION_TIMEOUT: Duration = Duration::from_millis(1500);

#[derive(Debug, Clone)]
pub(crate) struct Data {
    status: ClusterStatus,
    regions: RegionList,
    locks: LockList,
    resources: ResourceList,
    fetched_ms: i64,
}

/// Fetches the status of the cluster. Waits for an election, so that a takeover raises no alarm.
pub(super) async fn fetch_status(client: &Client) -> Result<ClusterStatus, Error> {
    let status = client.cluster_status().await?;
    if status.leader.is_some() {
        return Ok(status);
    }
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    client.cluster_status().await
}

impl Data {
    pub(super) async fn fetch(client: &Client) -> Result<Data, Error> {
        let (status, regions, locks, resources) = tokio::try_join!(
            fetch_status(client),
            client.list_regions(true),
            client.list_locks(true),
            client.list_resources(true)
        )?;
        Ok(Data { status, regions, locks, resources, fetched_ms: system_time_ms() })
    }

    /// The log index of the regions, which are all that the page's forms change.
    pub(super) fn revision(&self) -> u64 {
        self.regions.revision
    }

    pub(super) fn into_stale(mut self) -> Data {
        self.status.leader = None;
        self
    }

    pub(super) fn render(&self, forms: &FormOptions) -> RenderedPage {
        let is_stale = self.status.leader.is_none();
        let parts = vec![
            stale_warning(is_stale.then_some(self.fetched_ms)),
            render_members(&self.status),
            render_agents(&self.status.agents),
            render_regions(&self.regions.regions, forms, is_stale),
            render_locks_and_resources(&self.locks, &self.resources),
        ];
        RenderedPage::new("Cluster", parts)
    }
}

fn render_members(status: &ClusterStatus) -> Part {
    let newest = status.members.iter().filter_map(|member| member.last_log).max();
    let row = |member: &Member| {
        let badge = match (member.reachable, member.role()) {
            (false, _) => Badge::new("bad", "failed", "unreachable"),
            (true, MemberRole::Leader) => Badge::new("done", "done", "leader"),
            (true, MemberRole::Learner) => Badge::new("work", "running", "learner, no vote yet"),
            (true, _) => Badge::new("done", "done", "follower"),
        };
        [
            html! { b { (member.id) } },
            html! { (member.region) },
            html! { (badge) @if let Some(why) = &member.cannot_write { br; small { (prose(why)) } } },
            html! { (member.address) @if let Some(console) = &member.console { " (" a href={ "http://" (console) "/" } { "console" } ")" } },
            html! { @match newest.zip(member.applied) { Some((newest, applied)) => (newest.saturating_sub(applied)), None => "–" } },
        ]
    };
    let columns =
        [Short("Coordinator"), Text("Region"), Text("Status"), Text("Address"), Short("Log entries behind")];
    let note = html! { @if let Some(region) = &status.preferred_region { small { "Preferred region of the leader: " (region) } } };
    Card::new("members", "Coordinators").first().note(note).render(html! {
        ul class="risks" { @for warning in &status.warnings { li class="bad" { (glyph("risk")) p { (prose(warning)) } } } }
        (table(columns, status.members.iter().map(row)))
    })
}

fn render_agents(agents: &[Agent]) -> Part {
    let row = |agent: &Agent| {
        [
            html! { b { (agent.name) } },
            html! { (agent.region) },
            html! { (agent_badge(agent)) },
            html! { (agent.running) " " small { "(at most " (agent.slots) ")" } },
            html! { @for (name, value) in &agent.labels { small { (name) "=" (value) " " } } },
        ]
    };
    let columns = [Text("Agent"), Text("Region"), Short("Status"), Short("Running steps"), Text("Labels")];
    Card::new("agents", "Agents").note(html! { small { (agents.len()) } }).render(html! {
        @if agents.is_empty() { p { "No agent has joined. Start one with " code { "baton agent" } "." } }
        @else { (table(columns, agents.iter().map(row))) }
    })
}

fn render_regions(regions: &[Region], forms: &FormOptions, is_stale: bool) -> Part {
    let form = |region: &Region| {
        let offer = match region.lost {
            Some(_) => Offer::new(
                "restore",
                "Restore the region",
                "Its agents get steps again. Steps that ran elsewhere in the meantime stay done.",
            ),
            None => Offer::new(
                "lost",
                "Declare the region lost",
                "Do this only if you are sure that nothing in the region can still run steps or take writes. Runs continue without it, and steps \
                 move to other regions where the plan allows it.",
            ),
        };
        let summary = html! { (offer.label) "…" };
        let form = Form::new(format!("region-{}", region.region), "/cluster", vec![offer]);
        Form { hidden: vec![("region", &region.region)], is_disabled: is_stale, ..form }
            .render_collapsed(forms, summary)
    };
    Card::new("regions", "Regions").render(html! {
        ul class="rows tiles" {
            @for region in regions {
                li {
                    b { (region.region) } " " (region_badge(region))
                    @if let Some(since) = region.silent_since { " since " (date_time(Some(since))) }
                    @if let Some(lost) = &region.lost { p { small { "Declared lost by " (lost.operator) " on " (date_time(lost.since)) ": " (lost.reason) } } }
                    @if forms.rights.has_role("operator", ALL_PLANS) { (form(region)) }
                }
            }
        }
    })
}

fn render_locks_and_resources(locks: &LockList, resources: &ResourceList) -> Part {
    Card::new("shared", "Locks and resources").render(html! {
        @if locks.locks.is_empty() && resources.resources.is_empty() { p { "No lock is held, and no plan declares a resource." } }
        ul class="rows" {
            @for lock in &locks.locks {
                li {
                    "Lock " b { (lock.lock) } ": held by " (run_link(&lock.run, false)) " since " (date_time(lock.since))
                    @if !lock.waiting.is_empty() { ". Waiting: " (lock.waiting.join(", ")) }
                }
            }
            @for resource in &resources.resources {
                li {
                    "Resource " b { (resource.resource) } ": " (resource.drawn) " of " (resource.capacity) " in use"
                    @for holder in &resource.holders { ", " (holder.units) " by " (run_link(&holder.run, false)) }
                }
            }
        }
    })
}
