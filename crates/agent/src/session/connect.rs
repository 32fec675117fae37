//! Finds the leader: asks every coordinator at once, and the leader answers with `Welcome`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use baton_api::agents_client::AgentsClient;
use baton_api::{
    FromAgent, LARGEST_TO_AGENT, LEADER_METADATA, REGION_METADATA, ToAgent, Welcome, from_agent, to_agent,
};
use baton_transport::connect::{Connect, endpoint};
use baton_transport::connections::Connections;
use baton_transport::dial::DIAL_TIMEOUT;
use baton_transport::search::{LastAnswer, Search};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

use crate::journal::Owner;

/// After one coordinator refuses this agent, how long another may still welcome it. The refusing one may be in the list
/// by mistake.
const REFUSAL_GRACE: Duration = Duration::from_millis(500);

/// How long the search may take before a warning is logged.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// An open session and what the leader said about it in its Welcome.
pub(super) struct Link {
    pub(super) inbound: Streaming<ToAgent>,
    pub(super) outbound: mpsc::UnboundedSender<FromAgent>,
    pub(super) welcome: Welcome,
}

impl Link {
    fn epoch_and_term(&self) -> (u64, u64) {
        (self.welcome.epoch, self.welcome.term)
    }

    /// Refuses a leader that does not name its cluster, if the journal has an owner. Such a cluster has not finalized
    /// version 2, but the owner has, and that cannot be undone. So it is a different cluster.
    pub(super) fn require_own_cluster(self, owner: Option<&Owner>) -> Result<Link, String> {
        match owner {
            Some(Owner { cluster, .. }) if self.welcome.cluster.is_empty() => Err(format!(
                "this agent's journal belongs to the cluster {cluster}, and coordinator {} leads another, of an \
                 older version: start the agent with the addresses of its own cluster, or with an empty --data-dir",
                self.welcome.leader
            )),
            _ => Ok(self),
        }
    }
}

/// When a leader or a coordinator of another region answered last. Coordinators of the agent's own region may be cut off
/// together with it.
#[derive(Clone)]
pub(super) struct Contact {
    region: String,
    last: Arc<Mutex<Instant>>,
}

impl Contact {
    pub(super) fn new(region: String) -> Contact {
        Contact { region, last: Arc::new(Mutex::new(Instant::now())) }
    }

    /// Records that the last contact was `ago` before now.
    pub(super) fn note(&self, ago: Duration) {
        let now = Instant::now();
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = now.checked_sub(ago).unwrap_or(now);
    }

    /// Notes the answer of a coordinator that does not lead.
    fn note_answer(&self, status: &Status) {
        let region = status.metadata().get(REGION_METADATA).and_then(|region| region.to_str().ok());
        // Coordinators of earlier releases do not send their region.
        if status.code() == Code::FailedPrecondition && region != Some(&self.region) {
            self.note(Duration::ZERO);
        }
    }

    pub(super) fn lost_for(&self) -> Duration {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).elapsed()
    }
}

/// The answer of one coordinator.
enum CoordinatorAnswer {
    Welcome(Box<Link>),
    Refused(String),
    /// It is not the leader, and names the address of the leader.
    Leader(String),
    /// It cannot help, for this reason.
    Nothing(String),
    /// No connection could be made, for this reason.
    Unreachable(String),
    /// The same, because its host is silent.
    CutOff(String),
    /// It does not answer in time.
    Silent(String),
}

impl CoordinatorAnswer {
    fn last(&self) -> LastAnswer {
        match self {
            Self::Leader(leader) => LastAnswer::Named(leader.clone()),
            Self::Unreachable(_) => LastAnswer::Unreachable,
            Self::CutOff(_) => LastAnswer::CutOff,
            Self::Silent(_) => LastAnswer::Silent,
            Self::Welcome(_) | Self::Refused(_) | Self::Nothing(_) => LastAnswer::Answered,
        }
    }
}

/// Searches for the leader, and remembers addresses and terms between searches.
pub(super) struct LeaderSearch {
    connections: Connections,
    /// The configured addresses.
    servers: Vec<String>,
    /// The members that the last leader named.
    learned: Vec<String>,
    /// The address at which the last leader answered.
    leader: String,
    /// The newest epoch, and the highest term in it. Terms begin anew after a restore.
    highest: (u64, u64),
    contact: Contact,
}

impl LeaderSearch {
    pub(super) fn new(servers: Vec<String>, connect: Arc<dyn Connect>, contact: Contact) -> LeaderSearch {
        LeaderSearch {
            connections: Connections::new(connect, endpoint),
            servers,
            learned: Vec::new(),
            leader: String::new(),
            highest: (0, 0),
            contact,
        }
    }

    /// Stores the members' addresses that the last leader sent.
    pub(super) fn learn(&mut self, servers: Vec<String>) {
        self.learned = servers;
    }

    /// Keeps connections to the other members open while one leads, so that each of them can be asked at once.
    pub(super) async fn keep_connections_open(&self) -> ! {
        let others = self.learned.iter().filter(|server| **server != self.leader);
        self.connections.keep_open(&others.cloned().collect::<Vec<_>>()).await
    }

    /// Asks all known coordinators, and those that they name, until one of them is the leader. Asks them in parallel,
    /// so that a silent one delays nothing. The error is the reason for which a coordinator refuses this agent.
    pub(super) async fn find_leader(&mut self, hello: impl Fn() -> FromAgent) -> Result<Link, String> {
        let mut asked = BTreeSet::new();
        let mut asking = JoinSet::new();
        let search = Search::after(&self.leader);
        let contact = self.contact.clone();
        let ask = |server| ask(self.connections.clone(), search.clone(), contact.clone(), server, hello());
        for server in self.servers.iter().chain(&self.learned) {
            if asked.insert(server.clone()) {
                asking.spawn(ask(server.clone()));
            }
        }
        let mut last_reason = String::new();
        let (mut refused, mut has_warned, since) = (None, false, Instant::now());
        loop {
            let next = match &refused {
                None => asking.join_next().await,
                Some((reason, until)) => match timeout_at(*until, asking.join_next()).await {
                    Ok(Some(next)) => Some(next),
                    _ => return Err(String::clone(reason)),
                },
            };
            let Some(Ok((server, answer))) = next else {
                // This happens only to an agent without configured servers.
                sleep(Duration::from_secs(1)).await;
                continue;
            };
            search.record_answer(&server, answer.last());
            let reason = match answer {
                CoordinatorAnswer::Welcome(link) if link.epoch_and_term() >= self.highest => {
                    self.highest = link.epoch_and_term();
                    self.learned.clone_from(&link.welcome.servers);
                    // Only the session uses this connection from now on.
                    self.connections.forget(&server);
                    self.leader = server;
                    return Ok(*link);
                }
                CoordinatorAnswer::Refused(reason) => {
                    refused.get_or_insert_with(|| (reason, Instant::now() + REFUSAL_GRACE));
                    continue;
                }
                CoordinatorAnswer::Welcome(_) => format!("{server} has been replaced by another leader"),
                CoordinatorAnswer::Leader(leader) => {
                    if asked.insert(leader.clone()) {
                        asking.spawn(ask(leader.clone()));
                    }
                    format!("{server} says that {leader} leads")
                }
                CoordinatorAnswer::Nothing(reason)
                | CoordinatorAnswer::Unreachable(reason)
                | CoordinatorAnswer::CutOff(reason)
                | CoordinatorAnswer::Silent(reason) => reason,
            };
            if !has_warned && since.elapsed() >= WARN_AFTER {
                has_warned = true;
                tracing::warn!(reason, "no coordinator has accepted this agent yet");
            }
            if reason != last_reason {
                tracing::debug!(reason, "not connected");
                last_reason = reason;
            }
            asking.spawn(ask(server));
        }
    }
}

/// Asks a coordinator, on its open connection if there is one.
async fn ask(
    connections: Connections,
    search: Search,
    contact: Contact,
    server: String,
    hello: FromAgent,
) -> (String, CoordinatorAnswer) {
    search.pause(&server).await;
    let began = Instant::now();
    let channel = match connections.to(&server).await {
        Ok(channel) => channel,
        Err(reason) => {
            let reason = format!("{server} cannot be reached: {reason}");
            return match began.elapsed() < DIAL_TIMEOUT {
                true => (server, CoordinatorAnswer::Unreachable(reason)),
                false => (server, CoordinatorAnswer::CutOff(reason)),
            };
        }
    };
    let answer = match timeout(search.patience(&server), handshake(channel, &server, hello)).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(status)) => {
            connections.forget_if_broken(&server, &status);
            contact.note_answer(&status);
            parse_refusal(&server, &status)
        }
        Err(_) => {
            // It may only be busy, and a new connection would make that worse.
            if search.times(&server) > 0 {
                connections.forget(&server);
            }
            CoordinatorAnswer::Silent(format!("{server} does not answer"))
        }
    };
    if let CoordinatorAnswer::Refused(_) = answer {
        // A new connection picks up a renewed certificate.
        connections.forget(&server);
    }
    (server, answer)
}

async fn handshake(channel: Channel, server: &str, hello: FromAgent) -> Result<CoordinatorAnswer, Status> {
    let (outbound, messages) = mpsc::unbounded_channel();
    let region = match &hello.message {
        Some(from_agent::Message::Hello(hello)) => hello.region.parse().ok(),
        _ => None,
    };
    // This end of the stream is open, so sending cannot fail.
    let _ = outbound.send(hello);
    let mut stream = Request::new(UnboundedReceiverStream::new(messages));
    // A coordinator that does not lead reads no message. The metadata tells it that the region is alive.
    if let Some(region) = region {
        stream.metadata_mut().insert(REGION_METADATA, region);
    }
    let mut client = AgentsClient::new(channel).max_decoding_message_size(LARGEST_TO_AGENT);
    let mut inbound = client.session(stream).await?.into_inner();
    Ok(match inbound.message().await?.and_then(|first| first.message) {
        Some(to_agent::Message::Welcome(welcome)) => {
            CoordinatorAnswer::Welcome(Box::new(Link { inbound, outbound, welcome }))
        }
        Some(to_agent::Message::Refused(refused)) => CoordinatorAnswer::Refused(refused.reason),
        _ => CoordinatorAnswer::Nothing(format!("{server} accepted the connection, but did not answer")),
    })
}

fn parse_refusal(server: &str, status: &Status) -> CoordinatorAnswer {
    // The coordinator does not accept this agent's certificate.
    if status.code() == Code::PermissionDenied {
        return CoordinatorAnswer::Refused(status.message().to_owned());
    }
    if status.code() != Code::FailedPrecondition {
        return CoordinatorAnswer::Nothing(format!("{server}: {}", status.message()));
    }
    let leader = status.metadata().get(LEADER_METADATA);
    match leader.and_then(|leader| leader.to_str().ok()).filter(|leader| !leader.is_empty()) {
        Some(leader) => CoordinatorAnswer::Leader(leader.to_owned()),
        None => CoordinatorAnswer::Nothing("no coordinator leads".into()),
    }
}
