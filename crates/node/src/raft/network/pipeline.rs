//! Sends entries to one follower. Several messages are under way in one stream, which keeps their order, so that the
//! next ones travel while one is being made durable. The stream ends with the first message that the follower does not
//! accept, and Raft continues from what was acknowledged.

use std::pin::Pin;
use std::time::Duration;

use baton_api::Frame;
use baton_storage::codec;
use futures::stream::{self, BoxStream, Fuse};
use futures::{StreamExt as _, TryFutureExt as _};
use openraft::errors::RPCError;
use openraft::network::{RPCOption, stream_append_sequential};
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep, sleep_until};
use tonic::{Code, Status};
use tracing::debug_span;

use super::acknowledged::SentAppend;
use super::in_flight::{InFlight, MAX_MESSAGES, Sent};
use super::link::{CallError, Link};
use crate::blocking::in_place_if;
use crate::raft::store::convert;
use crate::raft::store::formats::{Payload, WireEntry};
use crate::raft::types::*;

/// How long a commit without entries waits for entries that can carry it. This saves every other message. A follower
/// applies the commit that much later.
const COMMIT_DELAY: Duration = Duration::from_millis(2);

type Requests = BoxStream<'static, AppendRequest>;
type Answer = Result<AppendResult, RPCError<Types>>;

/// Sends Raft's requests, and returns the results in order.
pub(crate) fn replicate<'s>(link: &'s mut Link, input: Requests, option: RPCOption) -> BoxStream<'s, Answer> {
    let pipeline = Transport::Stream(Box::new(Pipeline::new(link, input, option)));
    Box::pin(stream::unfold(Some(pipeline), |way| async { way?.next().await }))
}

/// How the messages are sent.
enum Transport<'s> {
    Stream(Box<Pipeline<'s>>),
    /// To an older member: one call after the other.
    Calls(BoxStream<'s, Answer>),
}

impl<'s> Transport<'s> {
    async fn next(self) -> Option<(Answer, Option<Self>)> {
        let mut pipeline = match self {
            Self::Stream(pipeline) => pipeline,
            Self::Calls(mut appended) => return Some((appended.next().await?, Some(Self::Calls(appended)))),
        };
        match pipeline.next_progress().await {
            Progress::Answer(appended) => Some((Ok(appended), Some(Self::Stream(pipeline)))),
            Progress::Ends(appended) => Some((appended.map_err(RPCError::from), None)),
            Progress::Finished => None,
            Progress::Unsupported(first) => {
                let appended = pipeline.send_sequentially(first).await;
                let mut appended = appended.unwrap_or_else(|error| stream::iter([Err(error)]).boxed());
                Some((appended.next().await?, Some(Self::Calls(appended))))
            }
        }
    }
}

/// The progress of a pipeline.
enum Progress {
    /// An answer; the pipeline continues.
    Answer(AppendResult),
    /// The last answer, or why there is none.
    Ends(Result<AppendResult, CallError>),
    /// Everything was answered, and there is no more.
    Finished,
    /// The member does not support the stream, and this message still has to be sent.
    Unsupported(AppendRequest),
}

enum Event {
    Answer(Option<Result<Frame, Status>>),
    Request(Option<AppendRequest>),
    Alarm,
}

/// A stream to a member.
struct PeerStream {
    frames: mpsc::Sender<Frame>,
    answers: BoxStream<'static, Result<Frame, Status>>,
}

struct Pipeline<'s> {
    link: &'s mut Link,
    /// Raft's requests. They are taken only while there is room, and never by another task, because Raft waits until
    /// they are dropped after the pipeline has ended.
    input: Fuse<Requests>,
    option: RPCOption,
    /// Opened with the first message. If it breaks while nothing is under way, the next message opens it again.
    peer_stream: Option<PeerStream>,
    in_flight: InFlight,
    /// A commit without entries, and when it is sent by itself.
    held: Option<(AppendRequest, Instant)>,
    /// Never fires later than the next deadline. It is reset when it fires, not with each message.
    alarm: Pin<Box<Sleep>>,
    /// The message that opened the stream, until it is answered.
    first: Option<AppendRequest>,
    /// The last index that the member has acknowledged in this stream.
    taken: Option<u64>,
}

impl<'s> Pipeline<'s> {
    fn new(link: &'s mut Link, input: Requests, option: RPCOption) -> Self {
        let now = Instant::now();
        let in_flight = InFlight::new(link.append_timeout(&option), now);
        let alarm = Box::pin(sleep_until(now));
        Self {
            link,
            input: input.fuse(),
            option,
            peer_stream: None,
            in_flight,
            held: None,
            alarm,
            first: None,
            taken: None,
        }
    }

    async fn next_progress(&mut self) -> Progress {
        while !self.input.is_done() || self.next_deadline().is_some() {
            let event = self.event().await;
            if let Err(turn) = self.handle_event(event) {
                return turn;
            }
        }
        Progress::Finished
    }

    /// The next deadline, if there is one.
    fn next_deadline(&self) -> Option<Instant> {
        let held = self.held.as_ref().filter(|_| self.in_flight.has_room());
        let held = held.map(|(_, send_at)| *send_at);
        held.into_iter().chain(self.in_flight.due()).min()
    }

    async fn event(&mut self) -> Event {
        let is_due = self.next_deadline().is_some();
        let answer = async {
            match &mut self.peer_stream {
                Some(peer_stream) => peer_stream.answers.next().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            answer = answer => Event::Answer(answer),
            request = self.input.next(), if !self.input.is_done() && self.in_flight.has_room() => Event::Request(request),
            () = self.alarm.as_mut(), if is_due => Event::Alarm,
        }
    }

    /// # Errors
    /// Returns the progress to report to Raft, if there is any.
    fn handle_event(&mut self, event: Event) -> Result<(), Progress> {
        match event {
            Event::Answer(Some(Ok(frame))) => Err(self.handle_answer(&frame)),
            Event::Answer(broken) => self.handle_closed(broken.and_then(Result::err)),
            Event::Request(Some(commit)) if commit.entries.is_empty() => {
                let now = Instant::now();
                let send_at = self.held.take().map_or(now + COMMIT_DELAY, |(_, send_at)| send_at);
                self.held = Some((commit, send_at));
                self.set_alarm();
                Ok(())
            }
            Event::Request(Some(entries)) => {
                if let Some(known) = self.link.log_ends.last_known(self.link.id, &entries) {
                    return Err(Progress::Ends(Ok(Ok(Some(known)))));
                }
                // Entries carry the newest commit.
                self.held = None;
                self.send(entries)
            }
            Event::Request(None) => self.held.take().map_or(Ok(()), |(commit, _)| self.send(commit)),
            Event::Alarm => self.handle_alarm(Instant::now()),
        }
    }

    fn handle_alarm(&mut self, now: Instant) -> Result<(), Progress> {
        if self.in_flight.due().is_some_and(|due| due <= now) {
            return Err(Progress::Ends(Err(CallError::Late(self.in_flight.within()))));
        }
        if let Some((commit, _)) =
            self.held.take_if(|(_, send_at)| *send_at <= now && self.in_flight.has_room())
        {
            return self.send(commit);
        }
        self.set_alarm();
        Ok(())
    }

    /// Makes sure that the alarm fires in time. It may fire too early, which costs less than a reset with each message.
    fn set_alarm(&mut self) {
        if let Some(due) = self.next_deadline()
            && (self.alarm.is_elapsed() || due < self.alarm.deadline())
        {
            self.alarm.as_mut().reset(due);
        }
    }

    fn send(&mut self, request: AppendRequest) -> Result<(), Progress> {
        self.write_frame(request).map_err(|error| Progress::Ends(Err(error)))?;
        self.set_alarm();
        Ok(())
    }

    fn write_frame(&mut self, request: AppendRequest) -> Result<(), CallError> {
        let link = &*self.link;
        link.check_trusted()?;
        let record = convert::append_record(&request);
        let is_long =
            |entry: &WireEntry| matches!(&entry.payload, Payload::Batch(batch, _) if has_file(batch));
        let body = in_place_if(record.entries.iter().any(is_long), || codec::encode(&record));
        let peer_stream = match &mut self.peer_stream {
            Some(peer_stream) => peer_stream,
            None => self.peer_stream.insert(open(link)?),
        };
        let last = request.entries.last().map(|last| last.log_id.index);
        let stage = last.map(|through| debug_span!(target: "stage", "replicate", to = link.id, through));
        let sent = Sent { asked: link.acknowledged.ask(link.id, &record), bytes: body.len(), stage };
        self.in_flight.push(sent, Instant::now());
        // The channel has room for all messages that may be under way. If it is closed, the answers say why.
        let _ = peer_stream.frames.try_send(link.frame(body));
        self.first = (!self.in_flight.is_proven()).then_some(request);
        Ok(())
    }

    fn handle_answer(&mut self, frame: &Frame) -> Progress {
        let Some(Sent { asked, stage, .. }) = self.in_flight.answered(Instant::now()) else {
            return Progress::Ends(Err(CallError::Unasked));
        };
        drop(stage);
        self.first = None;
        // A held commit may have waited for room.
        self.set_alarm();
        // A stream is answered in order, so what was acknowledged earlier in it counts as well.
        let asked = SentAppend { acknowledged: asked.acknowledged.max(self.taken), ..asked };
        match self.link.appended(&asked, frame) {
            Ok(appended) if appended == Ok(asked.through.map(convert::log_id)) => {
                self.taken = asked.through.map(|last| last.index);
                Progress::Answer(appended)
            }
            other => Progress::Ends(other),
        }
    }

    /// Handles a stream that was cut or refused. If nothing is under way, the next message opens another one.
    fn handle_closed(&mut self, status: Option<Status>) -> Result<(), Progress> {
        self.peer_stream = None;
        if self.in_flight.is_empty() {
            status.inspect(|status| self.link.handle_refusal(status));
            self.in_flight.reset();
            return Ok(());
        }
        let Some(status) = status else { return Err(Progress::Ends(Err(CallError::Ended))) };
        if status.code() == Code::Unimplemented
            && let Some(first) = self.first.take()
        {
            return Err(Progress::Unsupported(first));
        }
        self.link.handle_refusal(&status);
        Err(Progress::Ends(Err(status.into())))
    }

    async fn send_sequentially(self, first: AppendRequest) -> Result<BoxStream<'s, Answer>, RPCError<Types>> {
        let held = self.held.map(|(commit, _)| commit);
        let requests = stream::iter([first]).chain(stream::iter(held)).chain(self.input);
        stream_append_sequential(self.link, requests, self.option).await
    }
}

fn open(link: &Link) -> Result<PeerStream, CallError> {
    let mut client = link.client(link.purpose)?;
    let (frames, sent) = mpsc::channel(MAX_MESSAGES);
    let sent = stream::unfold((sent, link.peers.clone()), |(mut sent, peers)| async move {
        let frame = sent.recv().await?;
        peers.wait_for_network().await;
        Some((frame, (sent, peers)))
    });
    let call = async move { client.replicate(sent).await };
    let answers = call.map_ok(tonic::Response::into_inner).try_flatten_stream();
    Ok(PeerStream { frames, answers: answers.boxed() })
}

#[cfg(test)]
#[path = "pipeline_tests.rs"]
mod tests;
