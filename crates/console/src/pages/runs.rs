//! The list of all runs, with filters, a search and older pages.

use std::time::Duration;

use baton_client::view::{RunStatus, RunSummary, Time};
use baton_client::{Client, Error, Filter, Search};
use maud::{Html, html};
use serde::Deserialize;

use super::form::FormOptions;
use super::layout::Card;
use super::page_clock::{PageClock, date_time};
use super::plans::is_generated;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::address::{self, encode};
use crate::badge::summary_badge;
use crate::format::{optional_duration, shorten};
use crate::rendered_page::{Part, RenderedPage};
use crate::text::prose;

const RUNS_PER_PAGE: usize = 50;
/// The cluster cannot filter by text or by drills, so the console reads up to this many runs for one page.
const MAX_SCANNED_RUNS: u32 = 2000;
const MAX_REASON_CHARS: usize = 140;

/// The statuses of runs that have not ended.
const ACTIVE_STATUSES: [RunStatus; 4] =
    [RunStatus::Running, RunStatus::Paused, RunStatus::Unwinding, RunStatus::Stuck];

const STATUS_OPTIONS: [(&str, &str); 7] = [
    ("", "Any"),
    ("active", "Active"),
    ("needs-decision", "Needs a decision"),
    ("succeeded", "Succeeded"),
    ("failed", "Failed"),
    ("undone", "Undone"),
    ("canceled", "Canceled"),
];
const KIND_OPTIONS: [(&str, &str); 3] = [("", "Any"), ("real", "Real runs"), ("drill", "Drills")];
const DAYS_OPTIONS: [(&str, &str); 5] = [
    ("", "Any time"),
    ("1", "Last 24 hours"),
    ("7", "Last 7 days"),
    ("30", "Last 30 days"),
    ("365", "Last year"),
];

/// The filters, as they appear in the address. An empty one matches all runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(default)]
pub(crate) struct RunQuery {
    /// A text in the run's id or in the reason for its status.
    pub(super) q: String,
    pub(super) plan: String,
    pub(super) status: String,
    pub(super) kind: String,
    pub(super) days: String,
    /// Only runs that are older than this one.
    pub(super) after: String,
}

/// One page of runs, newest first.
#[derive(Debug, Clone)]
pub(super) struct RunPage {
    pub(super) runs: Vec<RunSummary>,
    /// The run after which the next page begins.
    pub(super) next: Option<String>,
    pub(super) revision: u64,
}

impl RunQuery {
    pub(super) fn active() -> RunQuery {
        RunQuery { status: "active".into(), ..RunQuery::default() }
    }

    pub(super) fn address(&self) -> String {
        let RunQuery { q, plan, status, kind, days, after } = self;
        let fields =
            [("q", q), ("plan", plan), ("status", status), ("kind", kind), ("days", days), ("after", after)];
        let fields = fields.iter().filter(|(_, value)| !value.is_empty());
        let query: Vec<_> = fields.map(|(name, value)| format!("{name}={}", encode(value))).collect();
        if query.is_empty() { "/runs".to_owned() } else { format!("/runs?{}", query.join("&")) }
    }

    pub(super) async fn fetch(&self, client: &Client) -> Result<RunPage, Error> {
        let given = |text: &String| (!text.is_empty()).then(|| text.clone());
        let limit =
            if self.q.is_empty() && self.kind.is_empty() { RUNS_PER_PAGE as u32 } else { MAX_SCANNED_RUNS };
        let mut search = Search::default();
        search.filter = Filter { limit, after: given(&self.after), plan: given(&self.plan), status: None };
        match self.status.as_str() {
            "active" => search.statuses = ACTIVE_STATUSES.map(|status| status.to_string()).to_vec(),
            "needs-decision" => (search.needs_person, search.or_question) = (true, true),
            _ => search.filter.status = given(&self.status),
        }
        if let Some(days) = given(&self.days) {
            let invalid =
                |_| Error::Usage(format!("The filter `days` must be a number up to 65535, not `{days}`."));
            search.since =
                Some(Duration::from_secs(86_400) * u32::from(days.parse::<u16>().map_err(invalid)?));
        }
        let list = client.find_runs(&search, true).await?;
        let (runs, next) = self.select(list.runs, list.more);
        Ok(RunPage { runs, next, revision: list.revision })
    }

    /// Applies the filters that the cluster does not have. Returns a page of runs, and where the next one begins.
    fn select(&self, runs: Vec<RunSummary>, has_older: bool) -> (Vec<RunSummary>, Option<String>) {
        let wanted = self.q.trim().to_lowercase();
        let last_scanned = runs.last().filter(|_| has_older).map(|run| run.run.clone());
        let is_match = |run: &RunSummary| {
            let mut texts = [&run.run].into_iter().chain(&run.reason);
            let is_kind = self.kind.is_empty() || run.drill == (self.kind == "drill");
            is_kind && texts.any(|text| text.to_lowercase().contains(&wanted))
        };
        let mut runs: Vec<_> = runs.into_iter().filter(is_match).collect();
        let next =
            if runs.len() > RUNS_PER_PAGE { Some(runs[RUNS_PER_PAGE - 1].run.clone()) } else { last_scanned };
        runs.truncate(RUNS_PER_PAGE);
        (runs, next)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Data {
    query: RunQuery,
    plans: Vec<String>,
    page: RunPage,
}

impl Data {
    pub(super) async fn fetch(client: &Client, query: &RunQuery) -> Result<Data, Error> {
        let (plans, page) = tokio::try_join!(client.list_plans(true), query.fetch(client))?;
        let plans = plans.plans.into_iter().map(|plan| plan.plan).collect();
        Ok(Data { query: query.clone(), plans, page })
    }

    pub(super) fn render(&self, clock: PageClock, forms: &FormOptions) -> RenderedPage {
        RenderedPage::new("Runs", vec![self.render_filters(), self.render_list(clock, forms)])
    }

    fn render_filters(&self) -> Part {
        let query = &self.query;
        let plans = self.plans.iter().map(|plan| (plan.as_str(), plan.as_str()));
        let plans: Vec<_> = [("", "Any")].into_iter().chain(plans).collect();
        Card::new("filters", "Runs").first().render(html! {
            form class="fields" id="run-filters" action="/runs" {
                label class="wide" { "Name or reason contains" input type="search" name="q" value=(query.q); }
                (select("Plan", "plan", &plans, &query.plan))
                (select("Status", "status", &STATUS_OPTIONS, &query.status))
                (select("Type", "kind", &KIND_OPTIONS, &query.kind))
                (select("Started", "days", &DAYS_OPTIONS, &query.days))
                button class="button" { "Filter" }
            }
        })
    }

    fn render_list(&self, clock: PageClock, forms: &FormOptions) -> Part {
        let Data { query, page, .. } = self;
        let from = |after: &str| RunQuery { after: after.to_owned(), ..query.clone() }.address();
        let columns = [
            Text("Run"),
            Text("Status"),
            Short("Started"),
            Short("Duration"),
            Short("Steps done"),
            Short("Actions"),
        ];
        Card::new("runs", "History").note(html! { small { "Newest first" } }).render(html! {
            @if !page.runs.is_empty() { (table(columns, page.runs.iter().map(|run| row(run, clock, forms)))) }
            @else if page.next.is_some() { p { "None of " (MAX_SCANNED_RUNS) " runs matches the filters. Older runs may." } }
            @else if *query == RunQuery::default() { p { "There are no runs yet. Start one from the page of a " a href="/plans" { "plan" } "." } }
            @else { p { "No run matches the filters." } }
            p class="links" {
                @if let Some(next) = &page.next { a href=(from(next)) { "Older runs" } }
                @if !query.after.is_empty() { a href=(from("")) { "Newest runs" } }
                @if from("") != "/runs" { a href="/runs" { "Clear the filters" } }
            }
        })
    }
}

fn select(label: &str, name: &str, options: &[(&str, &str)], selected: &str) -> Html {
    html! {
        label {
            (label)
            select name=(name) { @for (value, text) in options { option value=(value) selected[*value == selected] { (text) } } }
        }
    }
}

fn row(run: &RunSummary, clock: PageClock, forms: &FormOptions) -> [Html; 6] {
    [
        run_link(&run.run, run.drill),
        html! { (summary_badge(run)) @if let Some(reason) = &run.reason { br; small { (prose(&shorten(reason, MAX_REASON_CHARS))) } } },
        date_time(run.started_at),
        html! { @match (run.started_at, run.ended_at) { (Some(from), None) => (clock.since(from)), _ => (optional_duration(duration_ms(run))) } },
        html! { (run.steps_done) " of " (run.steps) },
        html! { @if run.ended_at.is_some() { (start_again_link(&run.plan, &run.run, forms)) } },
    ]
}

pub(super) fn start_again_link(plan: &str, run: &str, forms: &FormOptions) -> Html {
    html! { @if !is_generated(plan) && forms.rights.has_role("operator", Some(plan)) { a href=(address::start_again(plan, run)) { "Start again…" } } }
}

pub(super) fn run_link(run: &str, is_drill: bool) -> Html {
    html! { a class="run-link" href=(address::run(run)) { (run) } @if is_drill { " " small class="tag" { "drill" } } }
}

/// How long an ended run took.
pub(super) fn duration_ms(run: &RunSummary) -> Option<u64> {
    let (from, to) = (run.started_at.map(Time::as_ms)?, run.ended_at.map(Time::as_ms)?);
    Some(u64::try_from(to - from).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::summary;

    /// `shop-120` down to `shop-1`. Those with an even number are drills.
    fn runs() -> Vec<RunSummary> {
        let run = |number| RunSummary { drill: number % 2 == 0, ..summary(&format!("shop-{number}")) };
        (1..=120).rev().map(run).collect()
    }

    #[test]
    fn the_next_page_begins_after_the_last_run_that_is_shown() {
        let (page, next) = RunQuery { kind: "drill".into(), ..RunQuery::default() }.select(runs(), false);
        assert_eq!((page.len(), page.iter().all(|run| run.drill)), (RUNS_PER_PAGE, true));
        assert_eq!(next.as_deref(), Some("shop-22"));
    }

    #[test]
    fn a_search_with_few_matches_continues_after_the_last_run_that_was_read() {
        let query = RunQuery { q: " SHOP-77".into(), ..RunQuery::default() };
        assert_eq!(query.select(runs(), true), (vec![summary("shop-77")], Some("shop-1".into())));
        assert_eq!(query.select(runs(), false).1, None);
    }

    #[test]
    fn the_address_has_the_filters_that_are_set() {
        let query = RunQuery { q: "a&b".into(), days: "7".into(), ..RunQuery::default() };
        assert_eq!(query.address(), "/runs?q=a%26b&days=7");
    }
}
