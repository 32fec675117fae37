//! Sends the changes of a page to the browsers that show it, as server-sent events.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::sse::{Event, KeepAlive};
use axum::response::{IntoResponse, Response, Sse};
use axum::routing::{MethodRouter, get};
use baton_client::Error;
use futures::stream::{iter, unfold};
use serde::Deserialize;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Semaphore, broadcast};

use crate::app::{App, AppState};
use crate::feeds::{PageUpdate, Subscription};
use crate::pages::PageId;
use crate::pages::runs::RunQuery;

/// Open pages leave connections for forms. Each further page gets the present version, and asks again after a pause.
static STREAMS: Semaphore = Semaphore::const_new(160);
const POLL_INTERVAL: Duration = Duration::from_secs(3);

#[derive(Deserialize)]
pub(crate) struct LiveQuery {
    /// The version of the page that the browser shows.
    #[serde(default)]
    since: u64,
}

pub(crate) async fn home(State(app): AppState, query: Query<LiveQuery>, headers: HeaderMap) -> Response {
    stream(&app, &PageId::Home, &query, &headers).await
}

/// The page of the service, the run or the plan that the path names.
pub(crate) fn named(page: fn(String) -> PageId) -> MethodRouter<Arc<App>> {
    get(async move |State(app): AppState, Path(name), query: Query<LiveQuery>, headers: HeaderMap| {
        stream(&app, &page(name), &query, &headers).await
    })
}

/// One of the pages in the navigation bar.
pub(crate) async fn section(
    State(app): AppState,
    Path(section): Path<String>,
    query: Query<LiveQuery>,
    Query(runs): Query<RunQuery>,
    headers: HeaderMap,
) -> Response {
    let page = match section.as_str() {
        "runs" => PageId::Runs(runs),
        "plans" => PageId::Plans,
        "drills" => PageId::Drills,
        "automation" => PageId::Automation,
        "cluster" => PageId::Cluster,
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    stream(&app, &page, &query, &headers).await
}

async fn stream(app: &App, page: &PageId, query: &LiveQuery, headers: &HeaderMap) -> Response {
    // A browser that reconnects sends the last version that it received.
    let received = headers.get("last-event-id").and_then(|id| id.to_str().ok()?.parse().ok());
    let subscription = app.feeds.subscribe(page);
    let updates = subscription.updates();
    let mut stream = UpdateStream { subscription, updates, version: received.unwrap_or(query.since) };
    // nginx would hold the events back until its buffer is full.
    let unbuffered = [("x-accel-buffering", "no")];
    let Ok(permit) = STREAMS.try_acquire() else {
        let latest =
            stream.subscription.latest(0).await.ok().filter(|latest| latest.version != stream.version);
        let again = Event::default().event("poll").retry(POLL_INTERVAL).data("later");
        let events = latest.map(|latest| event(&latest.full_update())).into_iter().chain([again]);
        return (unbuffered, [(header::CONNECTION, "close")], Sse::new(iter(events.map(Ok::<_, !>))))
            .into_response();
    };
    let events = unfold((stream, permit, true), |(mut stream, permit, is_first)| async move {
        let update = if is_first { stream.first().await } else { stream.next().await }?;
        stream.version = update.version;
        Some((Ok::<_, !>(event(&update)), (stream, permit, false)))
    });
    (unbuffered, Sse::new(events).keep_alive(KeepAlive::new().interval(Duration::from_secs(5))))
        .into_response()
}

fn event(update: &PageUpdate) -> Event {
    Event::default().id(update.version.to_string()).data(&*update.patch)
}

/// The updates for one browser.
struct UpdateStream {
    subscription: Subscription,
    updates: broadcast::Receiver<PageUpdate>,
    /// The version that the browser shows.
    version: u64,
}

impl UpdateStream {
    /// The whole page, unless the browser already shows the latest version.
    async fn first(&mut self) -> Option<PageUpdate> {
        loop {
            match self.subscription.latest(0).await {
                Ok(latest) if latest.version == self.version => return self.next().await,
                Ok(latest) => return Some(latest.full_update()),
                Err(Error::NotFound(_)) => return None,
                Err(_) => tokio::time::sleep(Duration::from_secs(1)).await,
            }
        }
    }

    async fn next(&mut self) -> Option<PageUpdate> {
        loop {
            match self.updates.recv().await {
                Ok(update) if update.version > self.version => return Some(update),
                Ok(_) => {}
                Err(RecvError::Lagged(_)) => {
                    return Some(self.subscription.latest(0).await.ok()?.full_update());
                }
                Err(RecvError::Closed) => return None,
            }
        }
    }
}
