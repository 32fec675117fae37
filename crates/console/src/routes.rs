//! The addresses of the console, and the handlers of those that only read.

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::{Uri, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{MethodRouter, get};
use axum::{Router, middleware};
use baton_client::Error;
use baton_report::fetch_report;
use serde::Deserialize;
use tokio::sync::Semaphore;

use crate::app::{App, AppState, PageOptions, error_page};
use crate::pages::runs::RunQuery;
use crate::pages::search::{self, SearchQuery};
use crate::pages::{self, PageId, graph};
use crate::text::replace_controls;
use crate::{forms, guard, live};

pub(crate) fn router(app: Arc<App>) -> Router {
    Router::new()
        .route("/", page_route(PageId::Home).post(forms::decide_moves))
        .route("/services/{service}/watch", get(watch))
        .route("/services/{service}", get(service).post(forms::steer_service))
        .route("/runs", get(runs))
        .route("/runs/{run}", get(run).post(forms::decide))
        .route("/runs/{run}/steps", get(find_step))
        .route("/runs/{run}/steps/{step}", get(step).post(forms::decide))
        .route("/runs/{run}/graph.svg", picture_route(|data| graph::render_file(&data.run)))
        .route("/runs/{run}/timeline.svg", picture_route(pages::run::Data::render_timeline_file))
        .route("/runs/{run}/report.html", get(report))
        .route("/plans", page_route(PageId::Plans))
        .route("/plans/{plan}", get(plan).post(forms::start))
        .route("/plans/{plan}/forecast", get(forecast))
        .route("/drills", page_route(PageId::Drills))
        .route("/automation", page_route(PageId::Automation).post(forms::change_automation))
        .route("/cluster", page_route(PageId::Cluster).post(forms::change_region))
        .route("/ready", get(check_readiness))
        .route("/search", get(search))
        .route("/live", get(live::home))
        .route("/live/{section}", get(live::section))
        .route("/services/{service}/watch/live", live::named(PageId::Watch))
        .route("/services/{service}/live", live::named(PageId::Service))
        .route("/runs/{run}/live", live::named(PageId::Run))
        .route("/plans/{plan}/live", live::named(PageId::Plan))
        .merge(assets())
        .fallback(not_found)
        .layer(middleware::from_fn_with_state(Arc::clone(&app), guard::check_request))
        .with_state(app)
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct PageQuery {
    /// The revision of the visitor's last decision.
    at: u64,
    /// Return only the step, for a page that is open already.
    alone: Option<String>,
    /// The run whose parameters fill the form that starts a plan.
    from: Option<String>,
    /// The plan whose readiness is checked.
    plan: Option<String>,
    /// The text to find in the names of steps.
    find: String,
}

impl PageQuery {
    fn options(&self) -> PageOptions {
        PageOptions { min_revision: self.at, ..PageOptions::default() }
    }
}

pub(crate) fn assets<S: Clone + Send + Sync + 'static>() -> Router<S> {
    Router::new()
        .route("/console.css", asset_route("text/css; charset=utf-8", include_str!("console.css")))
        .route("/console.js", asset_route("text/javascript; charset=utf-8", include_str!("console.js")))
        .route("/icon.svg", asset_route("image/svg+xml", include_str!("icon.svg")))
}

fn asset_route<S: Clone + Send + Sync + 'static>(
    content_type: &'static str,
    text: &'static str,
) -> MethodRouter<S> {
    get(async move || ([(header::CONTENT_TYPE, content_type), (header::CACHE_CONTROL, "max-age=600")], text))
}

fn page_route(page: PageId) -> MethodRouter<Arc<App>> {
    get(|State(app): AppState, Query(query): Query<PageQuery>| async move {
        app.page(&page, query.options()).await
    })
}

fn picture_route(render: fn(&pages::run::Data) -> String) -> MethodRouter<Arc<App>> {
    get(move |State(app): AppState, Path(id): Path<String>| async move {
        let headers = [(header::CONTENT_TYPE, "image/svg+xml"), (header::CACHE_CONTROL, "no-store")];
        match app.latest(&PageId::Run(id), 0).await {
            Ok(latest) => (headers, latest.data.run().map(render).unwrap_or_default()).into_response(),
            Err(error) => error_page(&error),
        }
    })
}

async fn not_found(uri: Uri) -> Response {
    error_page(&Error::NotFound(format!("The console has no page {}.", uri.path())))
}

async fn watch(State(app): AppState, Path(name): Path<String>, Query(query): Query<PageQuery>) -> Response {
    app.page(&PageId::Watch(name), query.options()).await
}

async fn service(State(app): AppState, Path(name): Path<String>, Query(query): Query<PageQuery>) -> Response {
    app.page(&PageId::Service(name), query.options()).await
}

async fn runs(State(app): AppState, Query(query): Query<RunQuery>) -> Response {
    app.page(&PageId::Runs(query), PageOptions::default()).await
}

async fn run(State(app): AppState, Path(id): Path<String>, Query(query): Query<PageQuery>) -> Response {
    app.page(&PageId::Run(id), query.options()).await
}

async fn step(
    State(app): AppState,
    Path((id, name)): Path<(String, String)>,
    Query(query): Query<PageQuery>,
) -> Response {
    let page = PageId::Run(id);
    if query.alone.is_none() {
        return app.page(&page, PageOptions { step: Some(name), ..query.options() }).await;
    }
    match app.latest(&page, query.at).await.and_then(|latest| latest.data.render_step(&name, &app.forms)) {
        Ok(step) => Html(replace_controls(step.into_string())).into_response(),
        Err(error) => error_page(&error),
    }
}

/// The visitor's assumptions about the steps are part of the address: `step.restore=2x`.
async fn plan(
    State(app): AppState,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
    Query(fields): Query<Vec<(String, String)>>,
) -> Response {
    let mut options = query.options();
    if fields.iter().any(|(name, _)| name.starts_with("step.")) {
        options.forecast = render_forecast(&app, &name, &fields).await;
    }
    if let Some(run) = &query.from {
        match app.reader.get_run(run, true).await.and_then(|run| pages::plan::draft_from(&name, &run)) {
            Ok(draft) => options.draft = Some(draft),
            Err(error) => return error_page(&error),
        }
    }
    app.page(&PageId::Plan(name), options).await
}

async fn forecast(
    State(app): AppState,
    Path(name): Path<String>,
    Query(fields): Query<Vec<(String, String)>>,
) -> Html<String> {
    Html(render_forecast(&app, &name, &fields).await.unwrap_or_default().into_string())
}

async fn render_forecast(app: &App, plan: &str, fields: &[(String, String)]) -> Option<maud::Html> {
    let forecaster = app.console.forecaster.as_ref()?;
    // A forecast occupies a processor for a second, so only one runs at a time.
    static PERMIT: Semaphore = Semaphore::const_new(1);
    let _permit = PERMIT.acquire().await.ok()?;
    Some(pages::plan_forecast::render(plan, forecaster, fields).await)
}

/// The report is a download: people write their review into it, and the policy of the pages would forbid its styles.
async fn report(State(app): AppState, Path(id): Path<String>) -> Response {
    let content_type = (header::CONTENT_TYPE, "text/html; charset=utf-8");
    let disposition = (header::CONTENT_DISPOSITION, "attachment; filename=\"report.html\"");
    match fetch_report(&app.console.client, &id, false).await {
        Ok((run, report)) => {
            let page = baton_report::html::page(&report, &crate::graph_of(&run));
            ([content_type, disposition], replace_controls(page)).into_response()
        }
        Err(error) => error_page(&Error::NotFound(error.to_string())),
    }
}

async fn check_readiness(State(app): AppState, Query(query): Query<PageQuery>) -> Response {
    let plan = query.plan.as_deref();
    match app.console.client.get_readiness(plan, Default::default(), None, false).await {
        Ok(list) => Html(pages::readiness::render_check(plan, &list).into_string()).into_response(),
        Err(error) => error_page(&error),
    }
}

async fn search(State(app): AppState, Query(query): Query<SearchQuery>) -> Response {
    show_results(search::find_everywhere(&app.console.client, query).await)
}

async fn find_step(State(app): AppState, Path(id): Path<String>, Query(query): Query<PageQuery>) -> Response {
    show_results(search::find_in_run(&app.console.client, SearchQuery { q: query.find, run: Some(id) }).await)
}

fn show_results(results: Result<search::Results, Error>) -> Response {
    match results {
        Ok(results) => match results.single_hit_address() {
            Some(address) => Redirect::to(address).into_response(),
            None => Html(results.render().into_string()).into_response(),
        },
        Err(error) => error_page(&error),
    }
}
