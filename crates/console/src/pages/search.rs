//! Finds services, runs, steps, plans, automation, regions and agents by name.

use baton_client::view::{PlanSummary, RunView};
use baton_client::{Client, Error};
use futures::future::try_join_all;
use maud::{Html, html};
use serde::Deserialize;

use super::layout::{self, Head};
use super::runs::RunQuery;
use super::track_record::TrackRecord;
use crate::address;
use crate::badge::{agent_badge, health_badge, region_badge, step_badge, summary_badge};
use crate::format;
use crate::questions::needs_attention;

/// The steps of this many active runs are searched.
const MAX_ACTIVE_RUNS: usize = 10;
const MAX_HITS_PER_GROUP: usize = 1000;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SearchQuery {
    pub(crate) q: String,
    /// The run on whose page the search began. Its steps are searched even if it has ended.
    pub(crate) run: Option<String>,
}

struct Hit {
    name: String,
    address: String,
    detail: Html,
}

struct Group {
    title: String,
    hits: Vec<Hit>,
    /// A page that continues the search.
    more: Option<String>,
}

pub(crate) struct Results {
    query: SearchQuery,
    groups: Vec<Group>,
    /// What was searched, as a sentence.
    scope: &'static str,
}

pub(crate) async fn find_in_run(client: &Client, query: SearchQuery) -> Result<Results, Error> {
    let run = client.get_run(query.run.as_deref().unwrap_or_default(), true).await?;
    let mut results =
        Results { query, groups: Vec::new(), scope: "Only the steps of this run were searched." };
    results.add_steps(&run);
    Ok(results)
}

pub(crate) async fn find_everywhere(client: &Client, query: SearchQuery) -> Result<Results, Error> {
    let matching = RunQuery { q: query.q.clone(), ..RunQuery::default() };
    let active = RunQuery::active();
    let automations = |kind| client.list_automations(kind, None, true);
    let (runs, active, plans, status, regions, triggers, notifications, drills) = tokio::try_join!(
        matching.fetch(client),
        active.fetch(client),
        client.list_plans(true),
        client.cluster_status(),
        client.list_regions(true),
        automations("trigger"),
        automations("notification"),
        automations("drill"),
    )?;
    let others = active.runs.iter().map(|run| &run.run).filter(|run| query.run.as_ref() != Some(run));
    let ids = query.run.iter().chain(others.take(MAX_ACTIVE_RUNS));
    let views = try_join_all(ids.map(|id| client.get_kept_run(id, true))).await?;

    let scope = "The search covers services, plans, runs, automation, regions, agents, and the steps of the ten newest active runs. \
                 To find a step of another run, search from the page of that run.";
    let mut results = Results { query, groups: Vec::new(), scope };
    let hit = |name: &str, address: String, detail: Html| Hit { name: name.to_owned(), address, detail };
    let described = |plan: &&PlanSummary| {
        results.is_match(&plan.plan)
            || plan.description.iter().chain(&plan.owner).any(|text| results.is_match(text))
    };
    let plans = plans.plans.iter().filter(described);
    let plans = plans
        .map(|plan| hit(&plan.plan, address::plan(&plan.plan), html! { (TrackRecord::of(plan).badge()) }));
    let plans = Group { title: "Plans".into(), hits: plans.collect(), more: None };
    let more = runs.next.map(|after| RunQuery { after, ..matching }.address());
    let runs =
        runs.runs.iter().map(|run| hit(&run.run, address::run(&run.run), html! { (summary_badge(run)) }));
    // A coordinator of an older release has no services.
    let services = client.list_services(true).await.unwrap_or_default().services;
    let services =
        services.iter().map(|one| hit(&one.name, address::service(&one.name), html! { (health_badge(one)) }));
    results.add_matching("Services".into(), services);
    results.groups.extend([plans, Group { title: "Runs".into(), hits: runs.collect(), more }]);
    views.iter().flatten().for_each(|run| results.add_steps(run));
    for (title, address, list) in [
        ("Triggers", "/automation#triggers", triggers),
        ("Notifications", "/automation#notifications", notifications),
        ("Scheduled drills", "/drills#scheduled", drills),
    ] {
        let hits =
            list.automations.iter().map(|one| hit(&one.name, address.into(), html! { small { (one.when) } }));
        results.add_matching(title.into(), hits);
    }
    let regions = regions.regions.iter();
    let regions =
        regions.map(|one| hit(&one.region, "/cluster#regions".into(), html! { (region_badge(one)) }));
    results.add_matching("Regions".into(), regions);
    let agents = status.agents.iter();
    let agents = agents.map(|one| hit(&one.name, "/cluster#agents".into(), html! { (agent_badge(one)) }));
    results.add_matching("Agents".into(), agents);
    Ok(results)
}

impl Results {
    fn is_match(&self, text: &str) -> bool {
        text.to_lowercase().contains(&self.query.q.trim().to_lowercase())
    }

    fn add_matching(&mut self, title: String, candidates: impl Iterator<Item = Hit>) {
        let hits = candidates.filter(|hit| self.is_match(&hit.name)).collect();
        self.groups.push(Group { title, hits, more: None });
    }

    fn add_steps(&mut self, run: &RunView) {
        let mut steps: Vec<_> = run.steps.iter().collect();
        steps.sort_by_key(|step| !needs_attention(step));
        let hits = steps.into_iter().map(|step| Hit {
            name: step.step.clone(),
            address: address::step(&run.run, &step.step),
            detail: html! { (step_badge(step)) },
        });
        self.add_matching(format!("Steps of {}", run.run), hits);
    }

    /// The address of the result, if there is exactly one.
    pub(crate) fn single_hit_address(&self) -> Option<&str> {
        let mut hits = self.groups.iter().flat_map(|group| &group.hits);
        hits.next().filter(|_| hits.next().is_none()).map(|hit| hit.address.as_str())
    }

    pub(crate) fn render(&self) -> Html {
        let text = self.query.q.trim();
        let count = format::count(self.groups.iter().map(|group| group.hits.len()).sum(), "result");
        let body = html! {
            section class="lead" { h1 { (count) @if !text.is_empty() { " for “" (text) "”" } } p { (self.scope) } }
            @for group in self.groups.iter().filter(|group| !group.hits.is_empty() || group.more.is_some()) {
                section class="card" {
                    header { h2 { (group.title) } }
                    ul class="rows hits" {
                        @for hit in group.hits.iter().take(MAX_HITS_PER_GROUP) { li { a href=(hit.address) { (hit.name) } (hit.detail) } }
                    }
                    @if group.hits.len() > MAX_HITS_PER_GROUP { p { "Only the first " (MAX_HITS_PER_GROUP) " are shown. Search for a longer text." } }
                    @if let Some(more) = &group.more { p class="links" { a href=(more) { "Search older runs" } } }
                }
            }
        };
        let run = self.query.run.as_deref();
        layout::render(&Head { title: "Search · Baton", run, search: text, ..Head::default() }, &body)
    }
}
