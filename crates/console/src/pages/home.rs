//! The overview: services, open questions, active runs, and risks for the next outage.

use std::sync::Arc;
use std::time::Duration;

use baton_client::view::{
    ClusterStatus, MoveList, PlanList, ReadinessList, Region, RegionList, RegionStatus, RunSummary, RunView,
    StepStatus, Time,
};
use baton_client::{Client, Error, Search};
use baton_plan::duration::describe;
use baton_report::services::{headline, worst};
use futures::future::try_join_all;
use maud::{Html, html};
use tokio::sync::watch;
use tokio::time::Instant;

use super::cluster::fetch_status;
use super::form::FormOptions;
use super::layout::{Card, render_headline, render_risk, stale_warning};
use super::moves;
use super::outlook::Outlook;
use super::page_clock::{PageClock, date_time, system_time_ms, time};
use super::plans::is_generated;
use super::question;
use super::readiness;
use super::run::paused_offers;
use super::runs::{RunPage, RunQuery, duration_ms, run_link};
use super::services;
use super::table::Column::{Short, Text};
use super::table::table;
use super::track_record::TrackRecord;
use crate::address;
use crate::badge::{Badge, glyph, health_badge, objective_badge, region_badge, run_badge, summary_badge};
use crate::forecast::RunForecast;
use crate::format::{self, optional_duration};
use crate::questions::{MAX_QUESTIONS, Question, open_questions};
use crate::rendered_page::{Part, RenderedPage};
use crate::text::prose;

/// This many active runs are read in full, for their questions and their time left.
const MAX_DETAILED_RUNS: usize = 20;
const MAX_ASKING_RUNS: u32 = 5000;
const MAX_ENDED_RUNS: usize = 10;
const MAX_PLAN_RISKS: usize = 10;
/// The status of the cluster is expensive: the leader asks every coordinator.
const HEALTH_INTERVAL: Duration = Duration::from_secs(1);
/// How often the time left is fetched while nothing changes.
const FORECAST_INTERVAL: Duration = Duration::from_secs(5);
const MAX_BACKUP_AGE_MS: i64 = 86_400_000;

#[derive(Debug, Clone)]
pub(crate) struct Data {
    health: Arc<Health>,
    runs: Arc<Runs>,
    outlook: watch::Receiver<Arc<Outlook>>,
}

#[derive(Debug, Clone)]
struct Health {
    fetched_at: Instant,
    fetched_ms: i64,
    status: ClusterStatus,
    regions: RegionList,
    plans: PlanList,
}

#[derive(Debug)]
struct Runs {
    fetched_at: Instant,
    active: RunPage,
    detailed: Vec<(RunView, RunForecast)>,
    ended: Vec<RunSummary>,
    moves: MoveList,
}

impl Health {
    async fn fetch(client: &Client, before: Option<&Arc<Health>>) -> Result<Arc<Health>, Error> {
        if let Some(before) = before.filter(|before| before.fetched_at.elapsed() < HEALTH_INTERVAL) {
            return Ok(Arc::clone(before));
        }
        let (status, regions, plans) =
            tokio::try_join!(fetch_status(client), client.list_regions(true), client.list_plans(true))?;
        let (fetched_at, fetched_ms) = (Instant::now(), system_time_ms());
        Ok(Arc::new(Health { fetched_at, fetched_ms, status, regions, plans }))
    }
}

impl Runs {
    async fn fetch(client: &Client, before: Option<&Arc<Runs>>) -> Result<Arc<Runs>, Error> {
        // Active runs have their own query: a run that has waited for long is not among the newest.
        let mut active = RunQuery::active().fetch(client).await?;
        let is_current = |before: &&Arc<Runs>| {
            let has_fresh_forecasts =
                before.detailed.is_empty() || before.fetched_at.elapsed() < FORECAST_INTERVAL;
            before.active.revision == active.revision && has_fresh_forecasts
        };
        if let Some(before) = before.filter(is_current) {
            return Ok(Arc::clone(before));
        }
        // A coordinator of an older release ignores the filter.
        active.runs.retain(|run| run.ended_at.is_none());
        // It has no moves either.
        let moves = client.list_moves(Vec::new(), true).await.unwrap_or_default();
        let covered = moves::covered_runs(&moves);
        if active.next.is_some() && !covered.is_empty() {
            // Many moves must not hide the question of another run.
            let mut search = Search::default();
            (search.filter.limit, search.needs_person, search.or_question) = (MAX_ASKING_RUNS, true, true);
            let mut asking = client.find_runs(&search, true).await?.runs;
            asking.retain(|run| active.runs.iter().all(|listed| listed.run != run.run));
            active.runs.extend(asking);
        }
        active.runs.retain(|run| !covered.contains(&*run.run));
        active.runs.sort_by_key(|run| !run.needs_operator);
        let detailed = active.runs.iter().take(MAX_DETAILED_RUNS).map(|run| client.get_run(&run.run, true));
        let newest = RunQuery::default();
        let (detailed, newest) = tokio::try_join!(try_join_all(detailed), newest.fetch(client))?;
        let forecasts: Vec<_> = detailed.iter().map(RunForecast::of).collect();
        let detailed = detailed.into_iter().zip(forecasts).collect();
        let ended =
            newest.runs.into_iter().filter(|run| run.ended_at.is_some()).take(MAX_ENDED_RUNS).collect();
        Ok(Arc::new(Runs { fetched_at: Instant::now(), active, detailed, ended, moves }))
    }

    fn details(&self, id: &str) -> Option<&(RunView, RunForecast)> {
        self.detailed.iter().find(|(run, _)| run.run == id)
    }
}

impl Data {
    pub(super) async fn fetch(client: &Client, before: Option<&Data>) -> Result<Data, Error> {
        let (health, runs) = tokio::try_join!(
            Health::fetch(client, before.map(|before| &before.health)),
            Runs::fetch(client, before.map(|before| &before.runs))
        )?;
        let outlook = match before {
            Some(before) => before.outlook.clone(),
            None => Outlook::follow(client).await,
        };
        Ok(Data { health, runs, outlook })
    }

    pub(super) fn into_stale(mut self) -> Data {
        let status = &mut Arc::make_mut(&mut self.health).status;
        status.leader = None;
        status.members.iter_mut().for_each(|member| member.reachable = false);
        self
    }

    pub(super) fn render(&self, clock: PageClock, forms: &FormOptions) -> RenderedPage {
        let (health, runs) = (&*self.health, &*self.runs);
        let outlook = Arc::clone(&self.outlook.borrow());
        let services = outlook.services.as_deref().unwrap_or_default();
        let mut questions: Vec<_> =
            runs.detailed.iter().flat_map(|(run, forecast)| open_questions(run, forecast)).collect();
        questions.sort_by_key(Question::urgency);
        let is_asking = |run: &RunSummary| questions.iter().any(|question| question.run.run == run.run);
        let blocked: Vec<_> =
            runs.active.runs.iter().filter(|run| run.needs_operator && !is_asking(run)).collect();
        let count = questions.len() + blocked.len() + moves::count_questions(&runs.moves);
        let is_stale = health.status.leader.is_none();
        let of_questions = (count > 0).then(|| format::count(count, "open question"));
        let (headline, badge) = match headline(services) {
            Some(_) if is_stale => {
                ("Baton has no leader, and cannot tell how the services are".to_owned(), None)
            }
            Some(headline) => (headline, worst(services).map(health_badge)),
            None if outlook.services.is_none() && count == 0 => ("Waiting for the services".to_owned(), None),
            None => (of_questions.clone().unwrap_or_else(|| "No open questions".to_owned()), None),
        };
        let of_questions = of_questions.filter(|_| !services.is_empty());
        let title = match &of_questions {
            Some(questions) => format!("{headline} · {questions}"),
            None if services.is_empty() && count == 0 => "Overview".to_owned(),
            None => headline.clone(),
        };
        let cards = html! {
            div class="stack" id="questions" {
                @for question in questions.iter().take(MAX_QUESTIONS) { (render_question(question, clock, forms)) }
                (question::render_overflow(questions.len()))
                @for run in blocked { (render_blocked(run)) }
            }
        };
        // On a phone, the services push the active runs out of sight.
        let active = Some(runs.active.runs.len()).filter(|count| *count > 0 && !services.is_empty());
        let lead = html! {
            section class="lead" id="lead" {
                (render_headline(&headline, badge))
                @if let Some(questions) = of_questions { (Badge::new("you", "asks", questions)) }
                @if let Some(count) = active { a href="#active" { (format::count(count, "active run")) } }
                p { (render_leader(&health.status)) }
            }
        };
        let parts = vec![
            stale_warning(health.status.leader.is_none().then_some(health.fetched_ms)),
            Part::new("lead", lead),
            moves::render(&runs.moves, &health.regions, forms),
            services::render_troubles(services, &moves::covered_services(&runs.moves), clock),
            Part::new("questions", cards),
            services::render(outlook.services.as_deref(), &health.regions),
            render_active(runs, clock),
            readiness::render_by_region(&health.regions, &outlook.readiness, services),
            render_regions(&health.regions, clock),
            render_ended(&runs.ended),
            render_risks(health, &outlook),
        ];
        let arrange = |parts: &[Html]| {
            let [stale, lead, moves, troubles, questions, services, active, if_lost, regions, ended, risks] =
                parts
            else {
                return html! {};
            };
            html! { (stale) (lead) (moves) (troubles) (questions) (services) (active) (if_lost) div class="half" { div class="stack" { (regions) (ended) } (risks) } }
        };
        RenderedPage { arrange, ..RenderedPage::new(&title, parts) }
    }
}

fn render_leader(status: &ClusterStatus) -> Html {
    let (reachable, all) =
        (status.members.iter().filter(|member| member.reachable).count(), status.members.len());
    html! {
        @match status.leading_member() {
            Some(leader) => { "Leader: coordinator " (leader.id) " in " (leader.region) },
            None => (Badge::new("bad", "risk", "No leader")),
        }
        @if reachable < all { " " (Badge::new("you", "risk", format!("{reachable} of {all} coordinators are reachable"))) }
    }
}

/// A question with links to its form on the page of the run.
fn render_question(question: &Question<'_>, clock: PageClock, forms: &FormOptions) -> Html {
    let run = question.run;
    let offers = forms.allowed(
        question.step.map_or_else(|| paused_offers(run), question::step_offers),
        run,
        question.step,
    );
    let form = format!("{}#{}", address::run(&run.run), question.form_id());
    html! {
        article class="question brief" {
            div {
                (question::heading(question, clock))
                p {
                    "In run " (run_link(&run.run, run.drill))
                    // The titles of other questions name their step.
                    @if let Some(step) = question.step.filter(|step| step.status() == StepStatus::AwaitingApproval) { ", step " (step.step) }
                }
                p { (prose(&question.step.map(question::step_details).or_else(|| run.reason.clone()).unwrap_or_default())) }
            }
            p class="links" {
                @for offer in &offers { a href=(form) { (offer.label) "…" } }
                @if offers.is_empty() { a href=(form) { "Open the run" } }
            }
        }
    }
}

/// A run that needs a person, although none of its steps is known to ask.
fn render_blocked(run: &RunSummary) -> Html {
    html! {
        article class="question brief" {
            div { h2 { (glyph("asks")) span { (run.run) " needs a decision" } } p { (prose(run.reason.as_deref().unwrap_or_default())) } }
            p class="links" { a href=(address::run(&run.run)) { "Open the run" } }
        }
    }
}

fn render_active(runs: &Runs, clock: PageClock) -> Part {
    let columns = [
        Text("Run"),
        Short("Status"),
        Short("Steps done"),
        Short("Elapsed"),
        Short("Time left"),
        Short("Expected end"),
        Text("Objective"),
    ];
    let row = |summary: &RunSummary| {
        let (run, forecast) = runs.details(&summary.run).map(|(run, forecast)| (run, forecast)).unzip();
        [
            run_link(&summary.run, summary.drill),
            html! { (run.map_or_else(|| summary_badge(summary), run_badge)) },
            html! { (summary.steps_done) " of " (summary.steps) },
            html! { @if let Some(from) = summary.started_at { (clock.since(from)) } },
            forecast.map_or(html! { "–" }, |forecast| html! { (clock.time_left(forecast)) @if forecast.assumes_answer { " " small { "if answered now" } } }),
            time(forecast.and_then(RunForecast::end_ms).map(Time::from_ms)),
            html! {
                (optional_duration(run.and_then(|run| run.objectives.rto_ms)))
                @if let Some(status) = forecast.and_then(|forecast| forecast.objective) { " " (objective_badge(status)) }
            },
        ]
    };
    Card::new("active", "Active runs").render(html! {
        @if runs.active.runs.is_empty() { p { "No " @if !moves::covered_runs(&runs.moves).is_empty() { "other " } "run is active." } } @else { (table(columns, runs.active.runs.iter().map(row))) }
        @if runs.active.next.is_some() { p class="links" { a href="/runs?status=active" { "All active runs" } } }
    })
}

fn render_ended(runs: &[RunSummary]) -> Part {
    let row = |run: &RunSummary| {
        let took = html! { (optional_duration(duration_ms(run))) };
        [run_link(&run.run, run.drill), html! { (summary_badge(run)) }, date_time(run.ended_at), took]
    };
    Card::new("ended", "Recent runs").note(html! { a href="/runs" { "All runs" } }).render(html! {
        @if runs.is_empty() { p { "No run has ended recently." } }
        @else { (table([Text("Run"), Short("Outcome"), Short("Ended"), Short("Duration")], runs.iter().map(row))) }
    })
}

fn render_regions(list: &RegionList, clock: PageClock) -> Part {
    let row = |region: &Region| {
        let members: Vec<_> = region.members.iter().map(u64::to_string).collect();
        let status = html! {
            (region_badge(region))
            @if let Some(from) = region.silent_since { " for " (clock.since(from)) }
            @if !region.unheard_by.is_empty() && region.status() != RegionStatus::Live { br; small { "No contact from " (region.unheard_by.join(" and ")) } }
        };
        [
            html! { b { (region.region) } },
            status,
            html! { (members.join(", ")) @if region.leads { " (has the leader)" } },
            html! { (region.agents_live) " of " (region.agents_live + region.agents_silent) },
            html! { (region.running) },
        ]
    };
    let columns = [
        Text("Region"),
        Text("Status"),
        Short("Coordinator IDs"),
        Short("Live agents"),
        Short("Running steps"),
    ];
    Card::new("regions", "Regions").render(table(columns, list.regions.iter().map(row)))
}

fn render_risks(health: &Health, outlook: &Outlook) -> Part {
    let warnings =
        health.status.warnings.iter().map(|warning| render_risk("bad", html! { (prose(warning)) }, html! {}));
    let risks: Vec<_> = warnings
        .chain(readiness_risks(&outlook.readiness))
        .chain(outlook.lock_holders.iter().map(|run| lock_risk(run)))
        .chain(backup_risk(&health.plans))
        .chain(plan_risks(&health.plans))
        .collect();
    Card::new("risks", "At risk").note(html! { small { "Fix these before the next outage, worst first" } }).render(html! {
        @if risks.is_empty() { p { "No known risks." } } @else { ul class="risks" { @for risk in risks { (risk) } } }
    })
}

/// The first problem of each plan whose last check did not pass.
fn readiness_risks(list: &ReadinessList) -> impl Iterator<Item = Html> {
    let checked = list.plans.iter().filter(|plan| plan.checked_at.is_some());
    let risks = checked.filter_map(|plan| {
        let problem = plan.problems.first()?;
        let (class, verdict) =
            if plan.ready.is_some() { ("bad", "is not ready") } else { ("you", "cannot be checked") };
        let headline = html! { (plan.plan) " " (verdict) ": " (prose(&problem.summary())) };
        Some(render_risk(class, headline, html! { "Next: " code { (problem.next) } }))
    });
    risks.take(MAX_PLAN_RISKS)
}

fn lock_risk(run: &str) -> Html {
    let remedy = html! { "Plans that need them cannot start or be checked until it ends." };
    render_risk("you", html! { (run_link(run, false)) " holds locks" }, remedy)
}

fn backup_risk(list: &PlanList) -> Option<Html> {
    let problem = match list.last_backup_at {
        None => html! { "The cluster has never been backed up" },
        Some(at) if system_time_ms() - at.as_ms() > MAX_BACKUP_AGE_MS => {
            html! { "The last backup of the cluster is from " (date_time(Some(at))) }
        }
        Some(_) => return None,
    };
    Some(render_risk("bad", problem, html! { "Run " code { "baton cluster backup FILE" } " on a schedule." }))
}

/// The plans with an objective that may fail in the next outage.
fn plan_risks(list: &PlanList) -> impl Iterator<Item = Html> {
    let mut plans: Vec<_> =
        list.plans.iter().filter(|plan| plan.objective_ms.is_some() && !is_generated(&plan.plan)).collect();
    plans.sort_by_key(|plan| TrackRecord::of(plan));
    let risks = plans.into_iter().filter_map(|plan| {
        let record = TrackRecord::of(plan);
        let problem = match record {
            TrackRecord::NeverSucceeded => html! { " has never succeeded, not even as a drill" },
            TrackRecord::Unproven => html! { " has not succeeded since it was changed. It is at version " (plan.plan_version) },
            TrackRecord::TooSlow(last) => {
                html! { " took " (describe(last.recovery_ms)) " last time, but its objective is " (optional_duration(plan.objective_ms)) }
            }
            TrackRecord::LongAgo(last) => html! { " last succeeded on " (date_time(Some(last.ended_at))) },
            TrackRecord::Recent => return None,
        };
        let remedy = html! { a href={ (address::plan(&plan.plan)) "#start-form" } { "Start a drill…" } };
        Some(render_risk(record.badge().class, html! { (plan.plan) (problem) }, remedy))
    });
    risks.take(MAX_PLAN_RISKS)
}
