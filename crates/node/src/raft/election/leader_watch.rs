//! What a follower knows of its leader: when it was last heard, and whether its process has ended.
//!
//! When a process ends, the system closes its connections and refuses new ones. A follower keeps one connection to the
//! leader on which nothing is sent, because the system resets a connection with unread data instead of closing it. A
//! firewall that rejects packets resets connections too, so a reset shows nothing.

use std::sync::Mutex;
use std::time::Duration;

use baton_api::peer_client::PeerClient;
use baton_transport::connect::is_closed_by_peer;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::Channel;

use crate::config::Config;
use crate::locks::lock;
use crate::raft::cluster::Cluster;
use crate::raft::network::peers::Peers;

/// The pause between two pings on the quiet connection. They keep it in the tables of firewalls.
const PING_INTERVAL: Duration = Duration::from_secs(15);

/// The evidence that the leader's process has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exit {
    None,
    /// The leader's host has closed the connection.
    Suspected,
    /// It has also refused a new one.
    Confirmed,
}

/// This member's view of the leader that it follows.
pub(crate) struct LeaderWatch {
    started: Instant,
    heard: Mutex<Option<Instant>>,
    exit: watch::Sender<Exit>,
    /// After this much silence, this member stops sending agents to the leader.
    missing_after: Duration,
    /// After this much silence, the leader counts as lost. Raft's random timeouts begin a little later.
    lost_after: Duration,
    /// How long the evidence of an exit counts. A leader that has really ended is lost by silence soon after.
    evidence_lasts: Duration,
}

impl LeaderWatch {
    pub(crate) fn new(config: &Config) -> Self {
        let (shortest_ms, longest_ms) = config.election_ms;
        Self {
            started: Instant::now(),
            heard: Mutex::default(),
            exit: watch::Sender::new(Exit::None),
            missing_after: Duration::from_millis(shortest_ms),
            lost_after: Duration::from_millis(longest_ms + shortest_ms - config.heartbeat_ms / 2),
            evidence_lasts: Duration::from_millis(longest_ms),
        }
    }

    /// Waits until there is this much evidence of the leader's exit, or it has been silent for too long.
    pub(super) async fn wait_for_loss(&self, evidence: Exit) {
        let mut exit = self.exit.subscribe();
        while let Some(left) = self.lost_after.checked_sub(self.silence()).filter(|left| !left.is_zero()) {
            if timeout(left, exit.wait_for(|exit| *exit >= evidence)).await.is_ok() {
                return;
            }
        }
    }

    /// Whether the leader counts as lost now.
    pub(super) fn is_lost(&self) -> bool {
        *self.exit.borrow() == Exit::Confirmed || self.silence() >= self.lost_after
    }

    /// Drops the evidence, which was about an earlier leader.
    pub(super) fn reset(&self) {
        self.exit.send_replace(Exit::None);
    }

    /// Collects the evidence that the process at `address` has ended.
    pub(super) async fn follow(&self, peers: &Peers, address: &str) -> ! {
        let connect = || peers.new_client(address, PING_INTERVAL, PING_INTERVAL).ok();
        let mut client = connect();
        loop {
            if let Some(watched) = wait_for_close(client.clone()).await {
                self.exit.send_replace(Exit::Suspected);
                client = connect();
                let has_ended = timeout(self.missing_after, has_ended(client.clone(), watched)).await;
                if has_ended == Ok(true) {
                    tracing::info!(address, "the leader's process has ended");
                    self.exit.send_replace(Exit::Confirmed);
                } else {
                    self.reset();
                }
            }
            sleep(self.evidence_lasts).await;
            self.reset();
        }
    }

    fn silence(&self) -> Duration {
        lock(&self.heard).unwrap_or(self.started).elapsed()
    }
}

/// Waits until the other side closes the connection, and returns when the watch began. `None` if the connection cannot
/// be made or fails in another way, or if the member is too old to be watched.
async fn wait_for_close(client: Option<PeerClient<Channel>>) -> Option<Instant> {
    let mut stream = client?.watch(baton_api::WatchRequest {}).await.ok()?.into_inner();
    let began = Instant::now();
    stream.message().await.err().is_none_or(|status| is_closed_by_peer(&status)).then_some(began)
}

/// Whether the process that has been `watched` since then is gone: nobody answers, or a younger process does.
async fn has_ended(client: Option<PeerClient<Channel>>, watched: Instant) -> bool {
    let Some(mut client) = client else { return false };
    let min_age_ms = watched.elapsed().as_millis();
    let answer = client.identify(baton_api::IdentifyRequest::default()).await;
    answer.map_or(true, |answer| u128::from(answer.get_ref().running_ms) < min_age_ms)
}

impl Cluster {
    /// Notes a message of the leader of this term.
    pub(crate) fn record_leader_message(&self, term: u64) {
        self.note_confirmation(term);
        if term >= self.0.leadership.borrow().term {
            *lock(&self.0.leader_watch.heard) = Some(Instant::now());
        }
    }

    /// Whether the leader may be gone, so that another one will probably be elected soon.
    pub(crate) fn is_leader_missing(&self) -> bool {
        let watch = &self.0.leader_watch;
        *watch.exit.borrow() != Exit::None || watch.silence() >= watch.missing_after
    }

    /// Returns how long ago another leader was last heard, and resets that, so that a re-election does not count as a
    /// takeover.
    pub(crate) fn take_time_since_last_leader(&self) -> Option<Duration> {
        lock(&self.0.leader_watch.heard).take().map(|heard| heard.elapsed())
    }
}
