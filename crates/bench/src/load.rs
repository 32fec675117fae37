//! A closed-loop load: each client sends its next request as soon as it has an answer.

use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::figures::Times;

/// The result of a load.
pub(crate) struct LoadResult {
    /// Answers per second.
    pub(crate) rate: f64,
    /// The latencies of the requests.
    pub(crate) times: Times,
}

/// When a client stops.
#[derive(Clone, Copy)]
pub(crate) enum Until {
    /// At that time.
    Time(Instant),
    /// After this many requests.
    Count(usize),
}

impl Until {
    pub(crate) fn after(span: Duration) -> Until {
        Until::Time(Instant::now() + span)
    }

    fn is_over(self, sent: usize) -> bool {
        match self {
            Until::Time(end) => Instant::now() >= end,
            Until::Count(count) => sent >= count,
        }
    }
}

/// Runs `clients` for this long. `send` gets the client's number. Requests that are in progress at the end are awaited
/// and counted, and so is their time: one request may take as long as the whole span.
pub(crate) async fn run<F>(
    clients: usize,
    span: Duration,
    send: impl Fn(usize) -> F + Clone + Send + 'static,
) -> anyhow::Result<LoadResult>
where
    F: Future<Output = anyhow::Result<()>> + Send,
{
    send_until(clients, Until::after(span), send).await
}

/// Lets each of `clients` send this many requests.
pub(crate) async fn repeat<F>(
    clients: usize,
    times: usize,
    send: impl Fn(usize) -> F + Clone + Send + 'static,
) -> anyhow::Result<LoadResult>
where
    F: Future<Output = anyhow::Result<()>> + Send,
{
    send_until(clients, Until::Count(times), send).await
}

pub(crate) async fn send_until<F>(
    clients: usize,
    until: Until,
    send: impl Fn(usize) -> F + Clone + Send + 'static,
) -> anyhow::Result<LoadResult>
where
    F: Future<Output = anyhow::Result<()>> + Send,
{
    let begin = Instant::now();
    let mut asking = JoinSet::new();
    for client in 0..clients {
        let send = send.clone();
        asking.spawn(async move {
            let mut times = Vec::new();
            while !until.is_over(times.len()) {
                let sent_at = Instant::now();
                send(client).await?;
                times.push(sent_at.elapsed());
            }
            anyhow::Ok(times)
        });
    }
    let mut all = Vec::new();
    while let Some(times) = asking.join_next().await {
        all.extend(times??);
    }
    let rate = all.len() as f64 / begin.elapsed().as_secs_f64();
    Ok(LoadResult { rate, times: Times::of(all) })
}
