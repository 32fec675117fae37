//! The page of a service: its health, its sides, its outages, and the decisions about it.

pub(crate) mod decisions;
mod gaps;
mod outages;
mod sides;

use baton_client::view::{Service, ServiceDetails};
use baton_client::{Client, Error};
use baton_report::services::{headline, remedy};
use futures::future::join_all;
use maud::html;

use super::form::FormOptions;
use super::layout::{Card, render_headline, render_risk, stale_warning};
use super::page_clock::{PageClock, system_time_ms};
use super::readiness::{plan_row, render_problems};
use super::services::{render_state, service_link};
use super::table::Column::{Short, Text};
use super::table::table;
use crate::badge::{Badge, health_badge};
use crate::rendered_page::{Part, RenderedPage};
use crate::text::prose;

const MAX_NEEDS: usize = 20;

#[derive(Debug, Clone)]
pub(crate) struct Data {
    details: ServiceDetails,
    /// Those that are registered.
    needs: Vec<Service>,
    /// When it was read, if no leader has answered since.
    stale_since_ms: Option<i64>,
    fetched_ms: i64,
    is_deleted: bool,
}

impl Data {
    pub(super) async fn fetch(client: &Client, name: &str, before: Option<&Data>) -> Result<Data, Error> {
        let (details, is_stale) = match (client.get_service(name, false).await, before) {
            (Err(Error::NoQuorum(_)), None) => (client.get_service(name, true).await?, true),
            (Err(Error::NotFound(_)), Some(before)) => {
                return Ok(Data { is_deleted: true, ..before.clone() });
            }
            (answer, _) => (answer?, false),
        };
        let needs = details.service.needs.iter().take(MAX_NEEDS).map(|need| client.get_service(need, true));
        let needs = join_all(needs).await.into_iter().flatten().map(|need| need.service).collect();
        let fetched_ms = system_time_ms();
        Ok(Data {
            details,
            needs,
            stale_since_ms: is_stale.then_some(fetched_ms),
            fetched_ms,
            is_deleted: false,
        })
    }

    pub(super) fn into_stale(self) -> Data {
        Data { stale_since_ms: self.stale_since_ms.or(Some(self.fetched_ms)), ..self }
    }

    pub(super) fn revision(&self) -> u64 {
        self.details.revision
    }

    pub(super) fn render(&self, clock: PageClock, forms: &FormOptions) -> RenderedPage {
        let service = &self.details.service;
        let (title, badge) = match self.stale_since_ms {
            _ if self.is_deleted => (format!("{} has been deleted", service.name), None),
            Some(_) => (format!("Baton cannot tell how {} is", service.name), None),
            None => {
                (headline(std::slice::from_ref(service)).unwrap_or_default(), Some(health_badge(service)))
            }
        };
        let owner = service.owner.as_ref().map(|owner| format!("Owner: {owner}"));
        let about = crate::format::join_with_dots(
            &[service.description.as_deref(), owner.as_deref()].map(Option::unwrap_or_default),
        );
        let lead = html! { section class="lead" id="lead" { (render_headline(&title, badge)) @if !about.is_empty() { p { (about) } }
            @if service.watch.is_some() {
                p { (if service.failover.as_deref() == Some("watch") { "Baton only watches it. " } else { "" }) a href=(crate::address::watch(&service.name)) { "What Baton would have done" } }
            }
        } };
        let mut parts = vec![
            stale_warning(self.stale_since_ms),
            Part::new("lead", lead),
            self.render_trouble(clock),
            sides::render(service),
            outages::render(service),
            decisions::render(service, forms),
            gaps::render(service.lease.as_ref().map_or(&[], |lease| &lease.gaps)),
            render_entry_points(service),
            self.render_needs(),
            render_recoveries(service),
            Card::new("file", "File").render(
                html! { details id="source" { summary { "Show the file" } pre { (service.source) } } },
            ),
        ];
        if self.is_deleted {
            parts.iter_mut().filter(|part| part.id != "lead").for_each(Part::clear);
        }
        let arrange = |parts: &[maud::Html]| {
            let [
                stale,
                lead,
                trouble,
                sides,
                outages,
                decisions,
                gaps,
                entry_points,
                needs,
                recoveries,
                file,
            ] = parts
            else {
                return html! {};
            };
            html! {
                (stale) (lead) (trouble)
                div class="half service" { div class="stack" { (sides) (entry_points) (outages) } div class="stack" { (decisions) (gaps) (needs) (recoveries) (file) } }
            }
        };
        RenderedPage { arrange, ..RenderedPage::new(&title, parts) }
    }

    fn render_trouble(&self, clock: PageClock) -> Part {
        let service = &self.details.service;
        let further = service.problems.iter().skip(1).map(|problem| {
            render_risk(
                "you",
                prose(&problem.what),
                html! { @if let Some(next) = remedy(service, problem) { "Next: " code { (next) } } },
            )
        });
        let card = html! {
            div id="trouble" {
                @if !service.problems.is_empty() || !service.work.is_empty() {
                    section class=(if service.needs_person { "question" } else { "card" }) {
                        (render_state(service, clock))
                        ul class="risks" { @for problem in further { (problem) } }
                    }
                }
            }
        };
        Part::new("trouble", card)
    }

    fn render_needs(&self) -> Part {
        if self.needs.is_empty() {
            return Part::new("needs", html! { div id="needs" {} });
        }
        let rows = self.needs.iter().map(|need| [service_link(&need.name), html! { (health_badge(need)) }]);
        Card::new("needs", "Needs").render(table([Text("Service"), Text("Health")], rows))
    }
}

fn render_entry_points(service: &Service) -> Part {
    if service.entry_points.is_empty() {
        return Part::new("entry-points", html! { div id="entry-points" hidden {} });
    }
    let rows = service.entry_points.iter().map(|one| {
        let badge = match one.is_in_line {
            true => Badge::new("done", "done", "in line"),
            false => Badge::new("you", "risk", "out of line"),
        };
        [html! { b { (one.name) } }, html! { (badge) }, prose(&one.summary)]
    });
    Card::new("entry-points", "Entry points")
        .render(table([Text("Name"), Short("State"), Text("Remark")], rows))
}

/// The recorded readiness for the loss of each region in which it is active.
fn render_recoveries(service: &Service) -> Part {
    if service.if_lost.is_empty() {
        return Part::new("recoveries", html! { div id="recoveries" {} });
    }
    let rows = service.if_lost.iter().map(|(region, recovery)| {
        let [_, plan, ready, time, loss] = plan_row(recovery);
        [
            html! { b { (region) } },
            if recovery.plan.is_empty() {
                html! { "–" }
            } else {
                plan
            },
            ready,
            time,
            loss,
        ]
    });
    let mut obstacles =
        Vec::from_iter(service.if_lost.values().flat_map(|recovery| recovery.problems.clone()));
    obstacles.retain(|obstacle| service.problems.iter().all(|problem| problem.what != obstacle.what));
    obstacles.dedup();
    let columns = [Short("Region"), Text("Plan"), Short("Ready"), Short("Would take"), Text("Would lose")];
    Card::new("recoveries", "If a region were lost").render(html! {
        (table(columns, rows))
        (render_problems("you", &obstacles))
    })
}
