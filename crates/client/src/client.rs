//! The client's requests: finds the leader, repeats unanswered requests, and gives up at the deadline.

mod access;
mod apply;
mod automations;
mod compatibility;
mod corrections;
mod drills;
mod hosts;
mod logins;
mod loss;
mod members;
mod moves;
mod notes;
mod plans;
mod readiness;
mod runs;
mod services;
mod shared;
mod status;

pub use access::AccessChange;
pub use apply::ApplyOptions;
pub use corrections::Correction;
pub use moves::MoveOptions;
pub use runs::{EventFilter, Filter, Search, Start, StartOptions};

use std::any::Any;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use baton_api::REUSED_ID_METADATA;
use baton_api::operator_client::OperatorClient;
use baton_identity::folder::Folder;
use baton_transport::connect::{Connect, Tcp};
use baton_transport::connections::Connections;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, TryFutureExt};
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::Channel;
use tonic::{Code, Response, Status};

use crate::endpoint::endpoint;
use crate::next_call::{NextCall, classify};
use crate::route::{NextStep, Route};
use crate::{Error, NoQuorum};

/// How long a whole request may take before it ends with [`Error::NoQuorum`].
const DEFAULT_DEADLINE: Duration = Duration::from_secs(10);
/// How long one coordinator may take, so that a paused one does not use up the whole deadline.
const DEFAULT_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(2500);
/// After this time without an answer, the next coordinator is asked as well. RFC 8305 (section 5) does the same for
/// connections over two address families.
const ASK_ANOTHER_INTERVAL: Duration = Duration::from_millis(250);
/// Milliseconds to pause, chosen at random, after a round in which no coordinator could act.
const PAUSE_MS: std::ops::Range<u64> = 40..120;
/// Limit for one message. A run of ten thousand steps with their outputs fits.
const MAX_MESSAGE_BYTES: usize = 256 << 20;
/// Tells [`Client::ask`] that a request is a write that needs no request ID, because repeating it changes nothing.
const WRITE_WITHOUT_ID: Option<&str> = Some("");

/// A client of a cluster. Clones share connections and the address of the leader.
///
/// Every request can end with [`Error::NoQuorum`]. A write can also end with [`Error::Refused`], if its request ID was
/// used for something else.
#[derive(Debug, Clone)]
pub struct Client {
    servers: Arc<Vec<String>>,
    /// The members' addresses, as [`Client::follow_members`] saw them last.
    members: Arc<Mutex<Vec<String>>>,
    /// The certificate folder from which `servers` were read.
    folder: Option<Arc<Folder>>,
    cluster_name: Option<Arc<str>>,
    connections: Connections,
    leader: Arc<Mutex<Option<String>>>,
    deadline: Duration,
    attempt: Duration,
    denied: Arc<AtomicBool>,
    reused: Arc<AtomicBool>,
}

/// Sends one request to the coordinator that it is given.
type Call<'a, T> = &'a (dyn Fn(OperatorClient<Channel>) -> BoxFuture<'static, Result<T, Status>> + Sync);

/// An answer of any type, so that the search for a coordinator is compiled once, and not for each request.
type Answer = Box<dyn Any + Send>;

/// The result of asking one coordinator.
enum CallResult<T> {
    Answered(T),
    /// The request did not leave this process.
    NotSent(String),
    Failed(Box<Status>),
    /// The coordinator did not answer in time. If the request was `sent`, it may have arrived.
    Silent {
        sent: bool,
    },
}

impl Client {
    /// Creates a client for the coordinators at these addresses, `HOST:PORT` each. It connects at the first request.
    ///
    /// # Errors
    /// [`Error::Usage`] if there is no address, or if one is invalid.
    pub fn connect<S: AsRef<str>>(servers: &[S]) -> Result<Self, Error> {
        Self::connect_over(Arc::new(Tcp), servers)
    }

    /// As [`Client::connect`], but over connections that `connect` makes instead of TCP.
    ///
    /// # Errors
    /// As [`Client::connect`].
    pub fn connect_over<S: AsRef<str>>(connect: Arc<dyn Connect>, servers: &[S]) -> Result<Self, Error> {
        let servers: Vec<String> = servers.iter().map(|address| address.as_ref().trim().to_owned()).collect();
        for address in &servers {
            endpoint(address).map_err(Error::Usage)?;
        }
        if servers.is_empty() {
            return Err(Error::Usage("no coordinator address was given: pass at least one HOST:PORT".into()));
        }
        Ok(Self {
            servers: Arc::new(servers),
            members: Arc::default(),
            folder: None,
            cluster_name: None,
            connections: Connections::new(connect, endpoint),
            leader: Arc::default(),
            deadline: DEFAULT_DEADLINE,
            attempt: DEFAULT_ATTEMPT_TIMEOUT,
            denied: Arc::default(),
            reused: Arc::default(),
        })
    }

    /// The same client with another deadline for each request.
    pub fn with_deadline(self, deadline: Duration) -> Self {
        Self { deadline, ..self }
    }

    /// The same client with another time limit for each single coordinator.
    pub fn with_attempt(self, attempt: Duration) -> Self {
        Self { attempt, ..self }
    }

    /// The same client, which sets `denied` when a coordinator refuses the caller's certificate or roles. [`Error::Refused`]
    /// alone does not tell that from a refusal because of the cluster's state.
    pub fn with_denial_flag(self, denied: Arc<AtomicBool>) -> Self {
        Self { denied, ..self }
    }

    /// The same client, which sets `reused` when a request is refused because its ID was used for another request.
    pub fn with_reuse_flag(self, reused: Arc<AtomicBool>) -> Self {
        Self { reused, ..self }
    }

    /// The same client with another name for its cluster.
    pub fn with_cluster_name(self, name: &str) -> Self {
        Self { cluster_name: Some(name.into()), ..self }
    }

    /// The name of the cluster for people: by default, the one in the client's certificate.
    pub fn cluster_name(&self) -> Option<&str> {
        self.cluster_name.as_deref()
    }

    /// The configured addresses of the coordinators.
    pub fn servers(&self) -> &[String] {
        &self.servers
    }

    /// The addresses to ask: those of the members, if the client follows them, and then the configured ones.
    fn known_servers(&self) -> Vec<String> {
        let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
        let others = self.servers.iter().filter(|server| !members.contains(server));
        members.iter().chain(others).cloned().collect()
    }

    /// A client that gives a single coordinator the whole deadline. For requests that need a quorum, a second
    /// coordinator or a long answer.
    fn with_whole_deadline(&self) -> Client {
        self.clone().with_attempt(self.deadline)
    }

    pub(crate) fn deadline(&self) -> Duration {
        self.deadline
    }

    /// Asks one coordinator after another until one answers or the deadline has passed. While one does not answer, the
    /// next one is asked as well. Repeating a write is harmless, because every attempt has the same request ID and the
    /// same bytes.
    pub(crate) async fn ask<Q, T, F>(
        &self,
        write: Option<&str>,
        request: Q,
        rpc: fn(OperatorClient<Channel>, Q) -> F,
    ) -> Result<T, Error>
    where
        Q: Clone + Sync,
        T: Send + 'static,
        F: Future<Output = Result<Response<T>, Status>> + Send + 'static,
    {
        let erase = |response: Response<T>| -> Answer { Box::new(response.into_inner()) };
        let call = |operator| rpc(operator, request.clone()).map_ok(erase).boxed();
        let answer = self.search(write, &call).await?;
        Ok(*answer.downcast().expect("only `call` makes answers"))
    }

    /// Boxed, because an `async fn` is compiled again in each crate that awaits it.
    fn search<'a>(
        &'a self,
        write: Option<&'a str>,
        call: Call<'a, Answer>,
    ) -> BoxFuture<'a, Result<Answer, Error>> {
        self.ask_until_answered(write, call).boxed()
    }

    async fn ask_until_answered(&self, write: Option<&str>, call: Call<'_, Answer>) -> Result<Answer, Error> {
        let deadline = Instant::now() + self.deadline;
        let left = || deadline.saturating_duration_since(Instant::now());
        let mut route = Route::new(&self.known_servers(), self.known_leader());
        let mut failure = self.no_quorum(write);
        let mut asked = FuturesUnordered::new();
        let mut wait_time = Duration::ZERO;
        while !left().is_zero() {
            if wait_time.is_zero() {
                wait_time = match route.next() {
                    NextStep::Ask(address) => {
                        let limit = left().min(self.attempt);
                        asked.push(async move {
                            let result = self.try_one(&address, limit, call).await;
                            let result = self.explain_unimplemented(&address, result).await;
                            (address, result)
                        });
                        ASK_ANOTHER_INTERVAL
                    }
                    NextStep::Pause if asked.is_empty() => match &route.requires_certificate {
                        Some(address) => return Err(missing_certificate_error(address)),
                        None => Duration::from_millis(fastrand::u64(PAUSE_MS)),
                    },
                    NextStep::Pause => ASK_ANOTHER_INTERVAL,
                };
            }
            let completed = first_completed(&mut asked, wait_time.min(left())).await;
            wait_time = Duration::ZERO;
            let Some((address, result)) = completed else { continue };
            route.mark_answered(&address);
            if let Some(answer) = self.handle_result(&address, result, &mut route, &mut failure) {
                return answer;
            }
            // If a known leader is slow because it is busy, asking all the others does not help.
            if !asked.is_empty() && !route.has_untried_hint() {
                wait_time = ASK_ANOTHER_INTERVAL;
            }
        }
        // The deadline has passed for the remaining requests too. Their results tell whether the write may have
        // happened.
        while let Some((address, result)) = asked.next().await {
            if let Some(answer) = self.handle_result(&address, result, &mut route, &mut failure) {
                return answer;
            }
        }
        failure.request_id.take_if(|id| id.is_empty());
        failure.waited = self.deadline;
        failure.reasons = self.collect_warnings().await;
        Err(Error::NoQuorum(failure))
    }

    async fn try_one<T>(&self, address: &str, limit: Duration, call: Call<'_, T>) -> CallResult<T> {
        let started = Instant::now();
        let channel = match timeout(limit, self.connections.to(address)).await {
            Ok(Ok(channel)) => channel,
            Ok(Err(text)) => return CallResult::NotSent(format!("{address}: {text}")),
            Err(_) => return CallResult::Silent { sent: false },
        };
        let operator = OperatorClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
        match timeout(limit.saturating_sub(started.elapsed()), call(operator)).await {
            Ok(Ok(answer)) => CallResult::Answered(answer),
            Ok(Err(status)) => {
                self.denied.fetch_or(status.code() == Code::PermissionDenied, Ordering::Relaxed);
                self.reused.fetch_or(status.metadata().contains_key(REUSED_ID_METADATA), Ordering::Relaxed);
                CallResult::Failed(Box::new(status))
            }
            Err(_) => CallResult::Silent { sent: true },
        }
    }

    /// Evaluates the result of one coordinator. Returns an answer if that ends the search.
    fn handle_result(
        &self,
        address: &str,
        result: CallResult<Answer>,
        route: &mut Route,
        failure: &mut NoQuorum,
    ) -> Option<Result<Answer, Error>> {
        let verdict = match result {
            CallResult::Answered(answer) => {
                self.remember_leader(Some(address.to_owned()));
                return Some(Ok(answer));
            }
            CallResult::NotSent(text) => {
                self.remember_leader(None);
                failure.last = Some(text);
                return None;
            }
            CallResult::Silent { sent } => {
                tracing::debug!(address, sent, "no answer; asking again");
                self.connections.forget(address);
                self.remember_leader(None);
                // Keep an earlier message, because it explains more: the deadline cuts off the last attempt.
                failure.last.get_or_insert_with(|| format!("{address}: no answer"));
                failure.may_be_written |= sent && failure.request_id.is_some();
                return None;
            }
            CallResult::Failed(status) => classify(&status),
        };
        match verdict {
            NextCall::Final(error) => return Some(Err(error)),
            NextCall::AskLeader(leader) => {
                failure.last = Some(match &leader {
                    Some(leader) => format!("{address}: {leader} leads"),
                    None => format!("{address}: no leader is known"),
                });
                self.remember_leader(leader.clone());
                route.hint(leader);
                route.requires_certificate = None;
            }
            NextCall::AsksForCertificate => {
                self.remember_leader(None);
                failure.last = Some(missing_certificate_error(address).to_string());
                route.requires_certificate = Some(address.to_owned());
            }
            NextCall::Again(text) => {
                tracing::debug!(address, text, "asking again");
                self.connections.forget(address);
                self.remember_leader(None);
                failure.last = Some(format!("{address}: {text}"));
                failure.may_be_written |= failure.request_id.is_some();
            }
        }
        None
    }

    pub(crate) fn no_quorum(&self, write: Option<&str>) -> NoQuorum {
        NoQuorum {
            servers: self.known_servers(),
            waited: Duration::ZERO,
            last: None,
            request_id: write.map(str::to_owned),
            may_be_written: false,
            reasons: Vec::new(),
        }
    }

    fn known_leader(&self) -> Option<String> {
        self.leader.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn remember_leader(&self, leader: Option<String>) {
        *self.leader.lock().unwrap_or_else(PoisonError::into_inner) = leader;
    }
}

fn missing_certificate_error(address: &str) -> Error {
    Error::Refused(format!(
        "{address} asks for a certificate: set BATON_CERTS to yours, or get one with `baton login INVITATION`"
    ))
}

/// The first of the futures that completes within this time. Without futures, waits for the whole time.
async fn first_completed<F: Future>(of: &mut FuturesUnordered<F>, within: Duration) -> Option<F::Output> {
    if of.is_empty() {
        sleep(within).await;
        return None;
    }
    timeout(within, of.next()).await.ok().flatten()
}
