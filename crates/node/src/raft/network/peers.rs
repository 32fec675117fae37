//! Connections to the other members. They are made at the first use, kept, and repaired automatically.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use baton_api::peer_client::PeerClient;
use baton_api::{IdentifyRequest, Identity};
use baton_storage::codec::BODY_LIMIT;
use baton_transport::connect::Connect;
use futures::FutureExt as _;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep_until};
use tonic::transport::{Channel, Endpoint};

use crate::locks::lock;
use crate::raft::types::Member;

/// The largest message between members, in bytes. Every record that can be written fits.
pub(crate) const MESSAGE_LIMIT: usize = BODY_LIMIT + (1 << 20);

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Pings detect a connection that was cut, so that it is replaced as soon as possible. TCP alone retries more and more
/// rarely, up to two minutes after a cut has healed.
const KEEPALIVE: Duration = Duration::from_secs(1);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// What a connection is for. Each purpose has its own, so that a long message does not delay a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    Log,
    Heartbeat,
    Snapshot,
}

/// Why a member does not answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NoAnswer {
    /// No answer has come in time.
    Timeout,
    /// The connection or the call failed.
    Unreachable,
}

type Clients = BTreeMap<(String, Purpose), PeerClient<Channel>>;

/// All connections; a clone shares them.
#[derive(Clone)]
pub(crate) struct Peers {
    connect: Arc<dyn Connect>,
    /// Raft's threads. A connection runs on them, whoever uses it first.
    runtime: Handle,
    clients: Arc<Mutex<Clients>>,
    refusals: Arc<Mutex<BTreeMap<String, String>>>,
    /// Where members are now, by the id of their data. Raft keeps the links of a member that moves.
    addresses: Arc<Mutex<BTreeMap<String, String>>>,
    /// Until when a drill has cut this member off.
    cut_until: Arc<Mutex<Option<Instant>>>,
}

impl Peers {
    /// Starts without connections.
    pub(crate) fn over(connect: Arc<dyn Connect>) -> Self {
        Self {
            connect,
            runtime: Handle::current(),
            clients: Arc::default(),
            refusals: Arc::default(),
            addresses: Arc::default(),
            cut_until: Arc::default(),
        }
    }

    /// Lets no message pass to or from other members for this time.
    pub(crate) fn cut_off(&self, duration: Duration) {
        *lock(&self.cut_until) = Some(Instant::now() + duration);
    }

    /// Waits until messages pass. As with dropped packets, the other side notices only silence.
    pub(crate) async fn wait_for_network(&self) {
        let until = lock(&self.cut_until).filter(|until| *until > Instant::now());
        if let Some(until) = until {
            sleep_until(until).await;
        }
    }

    /// Notes where a member is.
    pub(crate) fn note_address(&self, member: &Member) {
        let mut addresses = lock(&self.addresses);
        if addresses.get(&member.incarnation) != Some(&member.address) {
            addresses.insert(member.incarnation.clone(), member.address.clone());
        }
    }

    /// Where a member is now.
    pub(crate) fn address_of(&self, member: &Member) -> String {
        self.noted_address(&member.incarnation).unwrap_or_else(|| member.address.clone())
    }

    /// Where the member with this data folder was last noted to be.
    pub(crate) fn noted_address(&self, incarnation: &str) -> Option<String> {
        lock(&self.addresses).get(incarnation).cloned()
    }

    /// A client for the member at `address`.
    pub(crate) fn client(
        &self,
        address: &str,
        purpose: Purpose,
    ) -> Result<PeerClient<Channel>, tonic::transport::Error> {
        let mut clients = lock(&self.clients);
        Ok(match clients.entry((address.to_owned(), purpose)) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(new) => new.insert(self.new_client(address, KEEPALIVE, KEEPALIVE_TIMEOUT)?).clone(),
        })
    }

    /// A client with a connection of its own, which is pinged at this interval.
    pub(crate) fn new_client(
        &self,
        address: &str,
        ping_interval: Duration,
        ping_timeout: Duration,
    ) -> Result<PeerClient<Channel>, tonic::transport::Error> {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(ping_interval)
            .keep_alive_timeout(ping_timeout)
            .keep_alive_while_idle(true);
        let _entered = self.runtime.enter();
        Ok(PeerClient::new(self.connect.connect_lazy(&endpoint))
            .max_decoding_message_size(MESSAGE_LIMIT)
            .max_encoding_message_size(MESSAGE_LIMIT))
    }

    /// Logs why the member at `address` refuses this one, once for each reason, because it is asked many times a
    /// second.
    pub(crate) fn note_refusal(&self, address: &str, reason: &str) {
        let mut refusals = lock(&self.refusals);
        if refusals.get(address).map(String::as_str) != Some(reason) {
            tracing::warn!(address, reason, "a member refuses this one");
            refusals.insert(address.to_owned(), reason.to_owned());
        }
    }

    /// Asks who is at `address`.
    pub(crate) async fn ask(
        &self,
        purpose: Purpose,
        asker: IdentifyRequest,
        address: &str,
        within: Duration,
    ) -> Result<Identity, NoAnswer> {
        let mut client = self.client(address, purpose).map_err(|_| NoAnswer::Unreachable)?;
        let answer =
            tokio::time::timeout(within, self.wait_for_network().then(|()| client.identify(asker))).await;
        let answer = answer.map_err(|_| NoAnswer::Timeout)?;
        Ok(answer.map_err(|_| NoAnswer::Unreachable)?.into_inner())
    }

    /// Asks a member who it is over a new connection, because a firewall may let the old ones pass.
    pub(crate) async fn identify_anew(
        &self,
        asker: IdentifyRequest,
        member: &Member,
        within: Duration,
    ) -> Option<Identity> {
        let mut client = self.new_client(&member.address, within, within).ok()?;
        let answer =
            tokio::time::timeout(within, self.wait_for_network().then(|()| client.identify(asker))).await;
        Some(answer.ok()?.ok()?.into_inner()).filter(|answer| answer.incarnation == member.incarnation)
    }

    /// Opens the connection for the log, if it is not open. The next leader must not queue for it behind thousands of agents that
    /// look for the new leader.
    pub(crate) async fn open_for_log(&self, asker: IdentifyRequest, address: &str) {
        // Only the connection matters, not the answer. An error occurs again when the connection is needed.
        let _ = self.ask(Purpose::Log, asker, address, CONNECT_TIMEOUT).await;
    }

    /// Asks who is at `address`; `None` if there is no answer in time.
    pub(crate) async fn identify(
        &self,
        asker: IdentifyRequest,
        address: &str,
        within: Duration,
    ) -> Option<Identity> {
        self.ask(Purpose::Heartbeat, asker, address, within).await.ok()
    }
}
