//! Watches a run across changes of leader.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use baton_api as api;
use tokio::time::{Instant, sleep, timeout};
use tonic::Streaming;

use crate::next_call::describe;
use crate::view::RunView;
use crate::{Client, Error, convert};

/// Limit for the first message of a new stream, which has the whole run. Then another coordinator is asked.
const FIRST_MESSAGE_TIMEOUT: Duration = Duration::from_millis(2500);
/// Pause before the next stream is opened after one has failed. Also limits the wait for the end of a stream.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(50);

/// A message of a watch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WatchEvent {
    /// The whole run, after a change.
    Changed(Arc<RunView>),
    /// The connection to the coordinator was lost, for this reason. The watch looks for another.
    Lost(String),
}

/// Reports the current state of a run, and its new state after every change.
#[derive(Debug)]
pub struct Watch {
    client: Client,
    run: String,
    stream: Option<OpenStream>,
    view: Option<Arc<RunView>>,
    /// Since when no coordinator has sent a message.
    silent_since: Option<Instant>,
}

/// An open stream.
#[derive(Debug)]
struct OpenStream {
    stream: Streaming<api::RunView>,
    has_first_message: bool,
}

impl Client {
    /// The current state of a run, and its new state after every change until it has ended.
    pub fn watch(&self, run: &str) -> Watch {
        Watch { client: self.clone(), run: run.to_owned(), stream: None, view: None, silent_since: None }
    }
}

impl Watch {
    /// The next message; `None` once the run has ended. Dropping the future loses no message. But a search for a leader
    /// then starts again, with a new deadline. So if you also wait for something else, keep the future instead of
    /// calling this again.
    ///
    /// # Errors
    /// [`Error::NoQuorum`] if no coordinator continues the watch within the client's deadline, [`Error::NotFound`] if
    /// the run does not exist.
    pub async fn next(&mut self) -> Result<Option<WatchEvent>, Error> {
        if self.view.as_ref().is_some_and(|view| view.has_ended()) {
            return Ok(None);
        }
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => self.open().await?,
        };
        match stream.next_message().await {
            Ok((update, whole)) => {
                self.silent_since = None;
                let update = convert::run(update)?;
                let known = self.view.take().filter(|_| !whole);
                let view = Arc::new(match known {
                    Some(known) => merge(Arc::unwrap_or_clone(known), update),
                    None => update,
                });
                self.view = Some(Arc::clone(&view));
                if view.has_ended() {
                    self.wait_for_stream_end().await;
                }
                Ok(Some(WatchEvent::Changed(view)))
            }
            Err(why) => {
                self.stream = None;
                self.silent_since.get_or_insert_with(Instant::now);
                Ok(Some(WatchEvent::Lost(why)))
            }
        }
    }

    /// Waits for the coordinator to end the stream, which it does when the run has ended. If many runs end at the same
    /// time, the coordinator would mistake many cancelled streams for an attack.
    async fn wait_for_stream_end(&mut self) {
        if let Some(mut open) = self.stream.take() {
            // The run has ended, so neither a message nor an error matters.
            let _ = timeout(RECONNECT_INTERVAL, open.stream.message()).await;
        }
    }

    async fn open(&mut self) -> Result<&mut OpenStream, Error> {
        if let Some(since) = self.silent_since {
            // Give up at the deadline. Otherwise coordinators that accept a stream and drop it again would cause an
            // endless loop.
            if since.elapsed() >= self.client.deadline() {
                let mut failure = self.client.no_quorum(None);
                failure.waited = since.elapsed();
                failure.last = Some("the stream ended before its first message".into());
                return Err(Error::NoQuorum(failure));
            }
            sleep(RECONNECT_INTERVAL).await;
        }
        let request = api::GetRunRequest { run: self.run.clone(), stale: false };
        let stream = self.client.ask(None, request, rpc!(watch_run)).await?;
        Ok(self.stream.insert(OpenStream { stream, has_first_message: false }))
    }
}

impl OpenStream {
    /// The next message, and whether it has the whole run.
    async fn next_message(&mut self) -> Result<(api::RunView, bool), String> {
        let message = if self.has_first_message {
            // There are only messages after changes. Keepalive pings detect a dead connection.
            self.stream.message().await
        } else {
            timeout(FIRST_MESSAGE_TIMEOUT, self.stream.message())
                .await
                .map_err(|_| "it sent no message".to_owned())?
        };
        match message {
            Ok(Some(message)) => Ok((message, !std::mem::replace(&mut self.has_first_message, true))),
            Ok(None) => Err("it is no longer the leader".into()),
            Err(status) => Err(describe(&status)),
        }
    }
}

/// Replaces the changed steps in the known run, and appends the new ones.
fn merge(known: RunView, mut update: RunView) -> RunView {
    // A map, because thousands of steps may have changed at the same time.
    let changed = update.steps.drain(..).enumerate().map(|(place, step)| (step.step.clone(), (place, step)));
    let mut changed: HashMap<_, _> = changed.collect();
    let mut steps = known.steps;
    for step in &mut steps {
        if let Some((_, now)) = changed.remove(&step.step) {
            *step = now;
        }
    }
    let mut new: Vec<_> = changed.into_values().collect();
    new.sort_unstable_by_key(|(place, _)| *place);
    steps.extend(new.into_iter().map(|(_, step)| step));
    RunView { steps, ..update }
}
