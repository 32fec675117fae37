//! The pages. Each has a module with its `Data`, which it fetches and renders. `maud` escapes all text from plans and people.

mod automation;
mod cluster;
mod data;
mod defaults;
mod drills;
mod firings;
pub(crate) mod form;
pub(crate) mod graph;
mod home;
pub(crate) mod layout;
pub(crate) mod moves;
mod outlook;
mod page_clock;
pub(crate) mod plan;
pub(crate) mod plan_forecast;
mod plans;
mod promotion;
mod question;
pub(crate) mod readiness;
pub(crate) mod run;
pub(crate) mod runs;
mod scale;
pub(crate) mod search;
pub(crate) mod service;
mod services;
mod svg;
mod table;
mod track_record;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use baton_client::{Client, Error};
use maud::Html;

use crate::address;
use crate::rendered_page::RenderedPage;
use form::FormOptions;
use page_clock::PageClock;

/// A page that receives updates.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum PageId {
    Home,
    Service(String),
    /// The report about a watched service.
    Watch(String),
    Runs(runs::RunQuery),
    Run(String),
    Plans,
    Plan(String),
    Drills,
    Automation,
    Cluster,
}

impl PageId {
    /// Where browsers get the updates. A plan can be called `live`, so the updates of `/plans` are not at `/plans/live`.
    pub(crate) fn live_address(&self) -> String {
        match self {
            PageId::Run(id) => format!("{}/live", address::run(id)),
            PageId::Service(name) => format!("{}/live", address::service(name)),
            PageId::Watch(name) => format!("{}/live", address::watch(name)),
            PageId::Plan(name) => format!("{}/live", address::plan(name)),
            PageId::Runs(query) => format!("/live{}", query.address()),
            _ => format!("/live{}", self.section().trim_end_matches('/')),
        }
    }

    /// The entry of the navigation bar that the page belongs to.
    pub(crate) fn section(&self) -> &'static str {
        match self {
            PageId::Home | PageId::Service(_) | PageId::Watch(_) => "/",
            PageId::Runs(_) | PageId::Run(_) => "/runs",
            PageId::Plans | PageId::Plan(_) => "/plans",
            PageId::Drills => "/drills",
            PageId::Automation => "/automation",
            PageId::Cluster => "/cluster",
        }
    }

    pub(crate) fn run(&self) -> Option<&str> {
        if let PageId::Run(id) = self { Some(id) } else { None }
    }

    pub(crate) fn poll_interval(&self) -> Duration {
        Duration::from_millis(if *self == PageId::Home { 50 } else { 1000 })
    }
}

/// What a page is rendered from.
#[derive(Debug, Clone)]
pub(crate) enum PageData {
    Home(Arc<home::Data>),
    Service(Arc<service::Data>),
    Watch(Arc<watch::Data>),
    Runs(Arc<runs::Data>),
    Run(run::Data),
    Plans(Arc<plans::Data>),
    Plan(Arc<plan::Data>),
    Drills(Arc<drills::Data>),
    Automation(Arc<automation::Data>),
    Cluster(Arc<cluster::Data>),
}

impl PageData {
    /// Fetches the data of a page. What cannot have changed is taken from `before`.
    pub(crate) async fn fetch(client: &Client, page: &PageId, before: Option<&Self>) -> Result<Self, Error> {
        Ok(match page {
            PageId::Home => {
                let before = if let Some(Self::Home(before)) = before { Some(&**before) } else { None };
                Self::Home(home::Data::fetch(client, before).await?.into())
            }
            PageId::Service(name) => {
                let before = if let Some(Self::Service(before)) = before { Some(&**before) } else { None };
                Self::Service(service::Data::fetch(client, name, before).await?.into())
            }
            PageId::Watch(name) => Self::Watch(watch::Data::fetch(client, name).await?.into()),
            PageId::Runs(query) => Self::Runs(runs::Data::fetch(client, query).await?.into()),
            PageId::Run(id) => Self::Run(run::Data::new(client.get_run(id, false).await?.into(), &[])),
            PageId::Plans => Self::Plans(plans::Data::fetch(client).await?.into()),
            PageId::Plan(name) => {
                let before = if let Some(Self::Plan(before)) = before { Some(&**before) } else { None };
                Self::Plan(plan::Data::fetch(client, name, before).await?.into())
            }
            PageId::Drills => {
                let before = if let Some(Self::Drills(before)) = before { Some(&**before) } else { None };
                Self::Drills(drills::Data::fetch(client, before).await?.into())
            }
            PageId::Automation => {
                let before = if let Some(Self::Automation(before)) = before { Some(&**before) } else { None };
                Self::Automation(automation::Data::fetch(client, before).await?.into())
            }
            PageId::Cluster => Self::Cluster(cluster::Data::fetch(client).await?.into()),
        })
    }

    /// The same data, marked as the last that is known because no leader answers.
    pub(crate) fn into_stale(self) -> Self {
        match self {
            Self::Run(data) => Self::Run(data.into_stale()),
            Self::Home(data) => Self::Home(Arc::unwrap_or_clone(data).into_stale().into()),
            Self::Cluster(data) => Self::Cluster(Arc::unwrap_or_clone(data).into_stale().into()),
            Self::Service(data) => Self::Service(Arc::unwrap_or_clone(data).into_stale().into()),
            data => data,
        }
    }

    pub(crate) fn run(&self) -> Option<&run::Data> {
        if let Self::Run(data) = self { Some(data) } else { None }
    }

    /// The log index of the data, if it is that of a run.
    pub(crate) fn revision(&self) -> Option<u64> {
        self.run().map(|data| data.run.revision)
    }

    /// Whether the data includes the change at this log index. True for pages to which no form leads back.
    pub(crate) fn has_revision(&self, revision: u64) -> bool {
        match self {
            Self::Service(data) => data.revision() >= revision,
            Self::Automation(data) => data.revision() >= revision,
            Self::Cluster(data) => data.revision() >= revision,
            data => data.revision().is_none_or(|own| own >= revision),
        }
    }

    /// The wall time by which the clocks on the page count.
    pub(crate) fn now_ms(&self) -> i64 {
        self.run().map_or_else(page_clock::system_time_ms, run::Data::now_ms)
    }

    /// Updates are rendered without the values of running clocks, because browsers count by themselves.
    pub(crate) fn render(&self, with_clocks: bool, forms: &FormOptions) -> RenderedPage {
        let clock = PageClock(with_clocks.then(|| self.now_ms()));
        match self {
            Self::Home(data) => data.render(clock, forms),
            Self::Service(data) => data.render(clock, forms),
            Self::Runs(data) => data.render(clock, forms),
            Self::Run(data) => data.render(clock, forms),
            Self::Watch(data) => data.render(),
            Self::Plans(data) => data.render(),
            Self::Plan(data) => data.render(forms),
            Self::Drills(data) => data.render(),
            Self::Automation(data) => data.render(forms),
            Self::Cluster(data) => data.render(forms),
        }
    }

    /// The details of one step of a run.
    pub(crate) fn render_step(&self, name: &str, forms: &FormOptions) -> Result<Html, Error> {
        let step = self.run().and_then(|data| data.render_step(name, PageClock(Some(self.now_ms())), forms));
        step.ok_or_else(|| Error::NotFound(format!("The run has no step {name}.")))
    }
}
