//! The state that all handlers share, and how a page becomes a response.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use baton_client::{Client, Error};
use maud::html;

use crate::feeds::{Feeds, PageVersion};
use crate::forecaster::Forecaster;
use crate::pages::PageId;
use crate::pages::form::{Draft, FormOptions};
use crate::pages::layout::{self, Head};
use crate::peer_consoles::PeerConsoles;

/// How long coordinators may take to answer for a page. After that, the page shows the last known state.
pub(crate) const PAGE_TIMEOUT: Duration = Duration::from_secs(3);

/// The configuration of a console.
#[derive(Clone)]
pub struct Console {
    /// The connection to the cluster. All visitors act through it.
    pub client: Client,
    /// The client has a certificate, from which the cluster takes the roles.
    pub has_certificate: bool,
    /// The name under which decisions are recorded; `None` if each visitor enters one.
    pub operator: Option<String>,
    /// The roles that are claimed with each decision. Without roles and a certificate, visitors choose their role.
    pub roles: Vec<String>,
    /// The key that visitors need in the address of their first request; `None` if the pages are open to everybody.
    pub key: Option<String>,
    /// Forecasts how long plans take; `None` hides the forecasts.
    pub forecaster: Option<Forecaster>,
}

pub(crate) struct App {
    pub(crate) console: Console,
    /// The client for reads, which gives up after [`PAGE_TIMEOUT`].
    pub(crate) reader: Client,
    pub(crate) feeds: Arc<Feeds>,
    pub(crate) peers: PeerConsoles,
    /// It serves one person who has logged in, and `secured` checks each request first.
    pub(crate) is_login: bool,
    pub(crate) forms: FormOptions,
}

pub(crate) type AppState = State<Arc<App>>;

/// How one visitor's page differs from the one that all visitors share.
#[derive(Debug, Default)]
pub(crate) struct PageOptions {
    /// Wait for this revision, so that visitors see their own decision.
    pub(crate) min_revision: u64,
    /// The input of one of the forms.
    pub(crate) draft: Option<Draft>,
    /// The step that is opened on the page of a run.
    pub(crate) step: Option<String>,
    /// The forecast on the page of a plan.
    pub(crate) forecast: Option<maud::Html>,
}

impl App {
    pub(crate) fn new(console: Console, is_login: bool) -> Arc<App> {
        let forms = FormOptions {
            asks_name: console.operator.is_none(),
            asks_role: !console.has_certificate && console.roles.is_empty(),
            ..FormOptions::default()
        };
        let reader = console.client.clone().with_deadline(PAGE_TIMEOUT);
        let feeds = Feeds::new(reader.clone(), forms.clone());
        let peers = PeerConsoles::default();
        Arc::new(App { console, reader, feeds, peers, is_login, forms })
    }

    pub(crate) async fn latest(&self, page: &PageId, min_revision: u64) -> Result<Arc<PageVersion>, Error> {
        self.feeds.subscribe(page).latest(min_revision).await
    }

    pub(crate) async fn page(&self, page: &PageId, options: PageOptions) -> Response {
        if self.console.has_certificate {
            self.forms.rights.refresh(&self.reader).await;
        }
        let forms = FormOptions { draft: options.draft, ..self.forms.clone() };
        let latest = match self.latest(page, options.min_revision).await {
            Ok(latest) => latest,
            Err(error) => return error_page_with(&error, &forms.unplaced_notice("")),
        };
        let mut rendered = latest.data.render(true, &forms);
        if let Some(name) = &options.step {
            match latest.data.render_step(name, &forms) {
                Ok(step) => rendered.replace("step", step),
                Err(error) => return error_page(&error),
            }
        }
        if let Some(forecast) = options.forecast {
            rendered.replace("forecast", forecast);
        }
        // A console with a key belongs to one person, who must not be sent to a public one.
        if self.console.key.is_none() {
            self.peers.refresh(&self.reader, if self.is_login { "https" } else { "http" }).await;
        }
        let head = Head {
            title: &rendered.title,
            section: page.section(),
            live: Some((page.live_address(), latest.version)),
            now_ms: Some(latest.data.now_ms()),
            peers: &self.peers.addresses(),
            run: page.run(),
            search: "",
        };
        let content = rendered.markup();
        let body = html! { (forms.unplaced_notice(&content.clone().into_string())) (content) };
        Html(layout::render(&head, &body).into_string()).into_response()
    }
}

pub(crate) fn error_page(error: &Error) -> Response {
    error_page_with(error, &html! {})
}

fn error_page_with(error: &Error, notice: &maud::Html) -> Response {
    let status = match error {
        Error::NotFound(_) => StatusCode::NOT_FOUND,
        Error::Usage(_) => StatusCode::BAD_REQUEST,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };
    (status, Html(layout::render_error(&error.to_string(), notice).into_string())).into_response()
}
