//! One simulated agent: it finds the leader, renews its lease, and finds the next leader.

use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::bail;
use baton_api::agents_client::AgentsClient;
use baton_api::{
    FromAgent, Hello, LEADER_METADATA, REGION_METADATA, Recount, Renew, ToAgent, Welcome, from_agent,
    to_agent,
};
use baton_transport::connections::Connections;
use baton_transport::search::{LastAnswer, Search};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use super::REGION;
use super::count::{Lease, LiveAgents};

/// The reply to any message but a renewal.
pub(crate) trait Answer: FnMut(to_agent::Message) -> Option<from_agent::Message> {}
impl<F: FnMut(to_agent::Message) -> Option<from_agent::Message>> Answer for F {}

/// Why a coordinator cannot be reached.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Unreachable(String);

/// The connection to one coordinator.
#[derive(Clone)]
pub(crate) enum Route {
    Shared(Channel, String),
    Own(Connections, String),
}

impl Route {
    fn server(&self) -> &str {
        match self {
            Route::Shared(_, server) | Route::Own(_, server) => server,
        }
    }

    /// Says Hello, on a connection that stays open if this coordinator does not lead.
    async fn greet(&self, hello: Hello, search: &Search) -> anyhow::Result<Link> {
        let limit = search.patience(self.server());
        let (connections, server) = match self {
            Route::Shared(channel, _) => return timeout(limit, greet(channel.clone(), hello)).await?,
            Route::Own(connections, server) => (connections, server),
        };
        let channel = connections.to(server).await.map_err(Unreachable)?;
        let greeted = timeout(limit, greet(channel, hello)).await;
        match &greeted {
            Ok(Err(error)) => match error.downcast_ref() {
                Some(status) => connections.forget_if_broken(server, status),
                None => connections.forget(server),
            },
            Err(_) if search.times(server) == 0 => {}
            _ => connections.forget(server),
        }
        greeted?
    }

    /// Keeps connections to all these coordinators open.
    async fn keep_connections_open(routes: &[Route]) -> ! {
        let own = routes.iter().filter_map(|route| match route {
            Route::Own(connections, server) => Some((connections, server.clone())),
            Route::Shared(..) => None,
        });
        let (connections, servers): (Vec<_>, Vec<_>) = own.unzip();
        match connections.first() {
            Some(connections) => connections.keep_open(&servers).await,
            None => pending().await,
        }
    }
}

pub(super) fn name(number: usize) -> String {
    format!("crowd-{number:06}")
}

pub(crate) fn hello(number: usize) -> Hello {
    Hello {
        name: name(number),
        agent: name(number),
        region: REGION.into(),
        incarnation: format!("{number:032x}"),
        host: format!("host-{number}"),
        boot: "1".into(),
        slots: 8,
        protocol: 1,
        swept: true,
        ..Hello::default()
    }
}

fn wrap(message: from_agent::Message) -> FromAgent {
    FromAgent { message: Some(message) }
}

/// A stream on which the leader has welcomed the agent.
struct Link {
    outbound: mpsc::UnboundedSender<FromAgent>,
    inbound: Streaming<ToAgent>,
    welcome: Welcome,
}

/// Finds the leader, talks to it, and finds the next one.
pub(crate) async fn run_agent(
    hello: Hello,
    routes: Vec<Route>,
    live: Arc<LiveAgents>,
    mut answer: impl Answer,
) {
    let mut leader = String::new();
    loop {
        let link;
        (leader, link) = find_leader(&hello, &routes, &leader).await;
        let others: Vec<_> = routes.iter().filter(|route| route.server() != leader).cloned().collect();
        tokio::select! {
            // Look for the next leader, whatever ended the stream.
            _ = renew_lease(link, &live, &mut answer) => {}
            never = Route::keep_connections_open(&others) => never,
        }
    }
}

/// Asks all coordinators at once, and again after a pause, like a real agent. Returns the leader.
async fn find_leader(hello: &Hello, routes: &[Route], before: &str) -> (String, Link) {
    let (search, mut asking) = (Search::after(before), JoinSet::new());
    let ask = |route: Route| {
        let (hello, search) = (hello.clone(), search.clone());
        async move {
            search.pause(route.server()).await;
            let greeted = route.greet(hello, &search).await;
            (route, greeted)
        }
    };
    for route in routes {
        asking.spawn(ask(route.clone()));
    }
    loop {
        match asking.join_next().await {
            Some(Ok((route, Ok(link)))) => return (route.server().to_owned(), link),
            Some(Ok((route, Err(error)))) => {
                search.record_answer(route.server(), classify(&error));
                asking.spawn(ask(route));
            }
            _ => pending().await,
        }
    }
}

fn classify(error: &anyhow::Error) -> LastAnswer {
    if error.is::<Unreachable>() {
        return LastAnswer::Unreachable;
    }
    if error.is::<Elapsed>() {
        return LastAnswer::Silent;
    }
    let leader = error.downcast_ref::<Status>().and_then(|status| status.metadata().get(LEADER_METADATA));
    match leader.and_then(|leader| leader.to_str().ok()).filter(|leader| !leader.is_empty()) {
        Some(leader) => LastAnswer::Named(leader.to_owned()),
        None => LastAnswer::Answered,
    }
}

/// Opens a stream and says Hello.
///
/// # Errors
/// If this coordinator does not lead, or cannot be reached.
async fn greet(route: Channel, hello: Hello) -> anyhow::Result<Link> {
    let (outbound, messages) = mpsc::unbounded_channel();
    let region = MetadataValue::try_from(&hello.region)?;
    outbound.send(wrap(from_agent::Message::Hello(hello)))?;
    let mut stream = Request::new(UnboundedReceiverStream::new(messages));
    stream.metadata_mut().insert(REGION_METADATA, region);
    let mut inbound = AgentsClient::new(route).session(stream).await?.into_inner();
    match inbound.message().await? {
        Some(ToAgent { message: Some(to_agent::Message::Welcome(welcome)) }) => {
            Ok(Link { outbound, inbound, welcome })
        }
        _ => bail!("not welcome"),
    }
}

/// Renews as often as it is told to, until the stream breaks or the leader falls silent.
async fn renew_lease(mut link: Link, live: &LiveAgents, answer: &mut impl Answer) -> anyhow::Result<()> {
    if link.welcome.recount {
        link.outbound.send(wrap(from_agent::Message::Recount(Recount::default())))?;
    }
    let base = Duration::from_millis(link.welcome.renew_ms);
    // The same value as in the agent's `session/pace.rs`.
    let unhurried = Duration::from_secs(1);
    let (mut sequence, mut answered, mut pace) = (0, 0, base.max(unhurried));
    let (mut next, mut heard) = (Instant::now(), Instant::now());
    let mut lease = None;
    loop {
        tokio::select! {
            message = link.inbound.message() => {
                let Some(message) = message? else { return Ok(()) };
                let Some(to_agent::Message::Renewed(renewed)) = message.message else {
                    if let Some(reply) = message.message.and_then(&mut *answer) {
                        link.outbound.send(wrap(reply))?;
                    }
                    continue;
                };
                (answered, heard) = (renewed.sequence, Instant::now());
                pace = renewed.renew_ms.map_or(base, Duration::from_millis);
                live.with_count(|count| count.renewals += 1);
                if lease.is_none() {
                    lease = Some(Lease::of(live, link.welcome.term));
                    next = heard + pace.mul_f64(fastrand::f64());
                }
            }
            () = tokio::time::sleep_until(next.into()) => {
                if heard.elapsed() > pace + 2 * pace.min(unhurried) {
                    return Ok(());
                }
                sequence += 1;
                link.outbound.send(wrap(from_agent::Message::Renew(Renew { sequence, answered, leaving: false })))?;
                next = Instant::now() + pace;
            }
        }
    }
}
