//! Fills a feed with data from the cluster. A run is watched, and all other pages are polled.

use std::time::Duration;

use baton_client::view::{Event, RunView};
use baton_client::{Client, Error, WatchEvent};
use tokio::time::{Instant, sleep, timeout};

use super::PAUSE_FACTOR;
use super::feed::Feed;
use crate::pages::{PageData, PageId, run};

/// A new leader answers within this time. After it, the page says that there is none.
const LEADER_TIMEOUT: Duration = Duration::from_millis(1500);
/// An ended run is polled, because a person can reopen it or add a note.
const ENDED_POLL_INTERVAL: Duration = Duration::from_secs(1);
const FORECAST_POLL_INTERVAL: Duration = Duration::from_millis(500);
const EVENTS_PER_REQUEST: u32 = 10_000;

/// Keeps a feed up to date. Never returns.
pub(super) async fn follow(client: &Client, page: &PageId, feed: &Feed) {
    if let Some(id) = page.run() {
        tokio::join!(follow_changes(client, id, feed), follow_forecast(client, id, feed));
    }
    loop {
        let began = Instant::now();
        let before = feed.latest();
        let is_first = before.is_none();
        match (PageData::fetch(client, page, before.as_ref().map(|before| &before.data)).await, before) {
            (Ok(data), _) => feed.publish(data),
            (Err(_), Some(before)) => feed.publish(before.data.clone().into_stale()),
            (Err(error), None) => feed.fail(error),
        }
        // The first fetch also reads what later ones reuse.
        let pause =
            if is_first && feed.latest().is_some() { Duration::ZERO } else { began.elapsed() * PAUSE_FACTOR };
        sleep(page.poll_interval().max(pause)).await;
    }
}

/// The run as the page shows it now.
fn published_run(feed: &Feed) -> Option<run::Data> {
    feed.latest()?.data.run().cloned()
}

/// Polls the time left. A watch does not carry it, so that changes never wait for a forecast.
async fn follow_forecast(client: &Client, id: &str, feed: &Feed) {
    loop {
        let began = Instant::now();
        if published_run(feed).is_some_and(|data| !data.run.has_ended() && !data.is_stale)
            && let Ok(run) = client.get_run(id, true).await
            // The coordinator that answered may be behind the watch.
            && let Some(data) = published_run(feed).filter(|data| data.run.revision <= run.revision)
        {
            feed.publish(PageData::Run(data.with_forecast_of(&run)));
        }
        sleep(FORECAST_POLL_INTERVAL.max(began.elapsed() * PAUSE_FACTOR)).await;
    }
}

async fn follow_changes(client: &Client, id: &str, feed: &Feed) {
    let mut events = Vec::new();
    let mut watch = client.watch(id);
    let mut is_connected = false;
    loop {
        let next = async {
            let next = watch.next();
            tokio::pin!(next);
            if let Ok(event) = timeout(LEADER_TIMEOUT, &mut next).await {
                return event;
            }
            if !is_connected {
                publish_stale_read(client, id, feed).await;
            }
            next.await
        };
        match next.await {
            Ok(Some(WatchEvent::Changed(run))) => {
                is_connected = true;
                if let Err(error) = fetch_new_events(client, id, &mut events).await {
                    tracing::debug!(run = id, %error, "cannot read events; the next change tries again");
                }
                let has_ended = run.has_ended();
                let mut data = run::Data::new(run, &events);
                data.measured_loss_ms = fetch_measured_loss(client, &data.run).await;
                data.failed_commands = timeout(LEADER_TIMEOUT, client.get_failed_commands(&data.run, false))
                    .await
                    .unwrap_or_default();
                feed.publish(PageData::Run(match published_run(feed) {
                    _ if has_ended => data,
                    Some(before) => data.keep_forecast_of(&before),
                    // The first page must show the same time left as all later ones.
                    None => match client.get_run(id, true).await {
                        Ok(run) => data.with_forecast_of(&run),
                        Err(_) => data,
                    },
                }));
                if has_ended {
                    wait_for_event(client, id, events.last().map_or(0, |event| event.sequence)).await;
                    watch = client.watch(id);
                }
            }
            Ok(Some(WatchEvent::Lost(_))) => is_connected = false,
            Ok(None) => watch = client.watch(id),
            Err(error @ Error::NoQuorum(_)) => {
                is_connected = false;
                feed.fail(error);
                watch = client.watch(id);
            }
            Err(error) => {
                feed.fail(error);
                sleep(ENDED_POLL_INTERVAL).await;
                watch = client.watch(id);
            }
        }
    }
}

/// Without a dataset, only the plan says which output is the loss.
async fn fetch_measured_loss(client: &Client, run: &RunView) -> Option<u64> {
    if !run.promotions.is_empty() || run.objectives.rpo_ms.is_none() || !run.has_ended() {
        return None;
    }
    let plan = client.get_plan(&run.plan, Some(run.plan_version), true).await.ok()?;
    baton_report::loss_ms(&baton_report::parse_plan(&plan).ok()?, run)
}

/// Publishes what any coordinator knows of a run, while the watch has no answer from a leader.
async fn publish_stale_read(client: &Client, id: &str, feed: &Feed) {
    let has_leader = client.cluster_status().await.is_ok_and(|status| status.leader.is_some());
    if has_leader && feed.latest().is_some() {
        return;
    }
    let read = async {
        let run = client.get_run(id, true).await?;
        Ok((run, client.get_events(id, 0, EVENTS_PER_REQUEST, true).await?.events))
    };
    match (read.await, feed.latest()) {
        // The coordinator that answered may be behind the watch.
        (Ok((run, _)), Some(latest)) if latest.data.revision() >= Some(run.revision) => {
            feed.publish(latest.data.clone().into_stale());
        }
        (Ok((run, events)), _) => {
            let data = PageData::Run(run::Data::new(run.into(), &events));
            feed.publish(if has_leader { data } else { data.into_stale() });
        }
        (Err(_), Some(latest)) => feed.publish(latest.data.clone().into_stale()),
        (Err(error), None) => feed.fail(error),
    }
}

async fn fetch_new_events(client: &Client, id: &str, events: &mut Vec<Event>) -> Result<(), Error> {
    loop {
        let after = events.last().map_or(0, |event| event.sequence);
        let read = |stale| client.get_events(id, after, EVENTS_PER_REQUEST, stale);
        // A follower may lack the newest events, and no later change may come to fetch them.
        let list = match timeout(LEADER_TIMEOUT, read(false)).await {
            Ok(Ok(list)) => list,
            _ => read(true).await?,
        };
        events.extend(list.events);
        if !list.more {
            return Ok(());
        }
    }
}

async fn wait_for_event(client: &Client, id: &str, after: u64) {
    loop {
        sleep(ENDED_POLL_INTERVAL).await;
        if client.get_events(id, after, 1, true).await.is_ok_and(|list| !list.events.is_empty()) {
            return;
        }
    }
}
