//! What a leader keeps in memory during one term, and the leases and ticks that it proposes.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use baton_engine::Command;
use baton_engine::access::{AccessChange, Administrator};
use baton_engine::command::SilentCoordinators;
use baton_engine::command::{AdminAction, AgentChange, AgentInstance, Request};
use baton_engine::leader::leases::{LeaseConfig, Leases, Renewal, ReplacedLease};
use baton_storage::log::random_id;
use tokio::sync::watch;

use crate::clock::Clock;
use crate::config::Config;
use crate::leader::answers::Answers;
use crate::leader::canaries::Canaries;
use crate::leader::keepers::Keepers;
use crate::leader::measurements::Measurements;
use crate::leader::outdated::Outdated;
use crate::leader::propose::{ProposeError, Proposer, RETRY_INTERVAL};
use crate::leader::questions::Questions;
use crate::leader::readiness::Checker;
use crate::leader::remains::Remains;
use crate::leader::room::Room;
use crate::leader::routes::Routes;
use crate::leader::sentinels::Sentinels;
use crate::leader::sessions::Sessions;
use crate::locks::lock;
use crate::raft::Cluster;
use crate::tasks::spawn;

const SLOW_QUORUM: Duration = Duration::from_secs(2);

/// The longest time between two checks of the leases.
const LEASE_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The parts of one leader term.
pub(crate) struct LeaderTerm {
    /// Raft's number of the term.
    pub(crate) number: u64,
    /// The only way into the log.
    pub(crate) proposer: Proposer,
    /// Cluster time.
    pub(crate) clock: Clock,
    pub(crate) cluster: Cluster,
    /// See [`LeaseConfig::margin`].
    margin: Duration,
    leases: Mutex<Leases>,
    sessions: Mutex<Sessions>,
    over: watch::Sender<bool>,
    /// Open questions to the connected agents.
    pub(crate) questions: Questions,
    /// The checks of readiness in this term.
    pub(crate) readiness: Checker,
    pub(super) measurements: Measurements,
    pub(crate) room: Room,
    pub(crate) routes: watch::Sender<Routes>,
    pub(crate) sentinels: watch::Sender<Sentinels>,
    pub(super) keepers: Keepers,
    pub(super) outdated: Outdated,
    pub(crate) canaries: Canaries,
    pub(crate) answers: Answers,
    pub(crate) remains: Remains,
}

/// The current term, if this coordinator leads.
pub(crate) type CurrentTerm = watch::Receiver<Option<Arc<LeaderTerm>>>;

/// Waits until a flag is set, or its sender is gone.
pub(crate) async fn wait_until_set(flag: &mut watch::Receiver<bool>) {
    let _ = flag.wait_for(|set| *set).await;
}

impl LeaderTerm {
    pub(super) fn new(
        config: &Config,
        cluster: &Cluster,
        number: u64,
        proposer: Proposer,
        clock: Clock,
    ) -> Self {
        let lease_config = LeaseConfig::new(config.lease_ms, config.renew_ms, config.heartbeat_ms);
        let mut leases = Leases::new(lease_config);
        cluster.read(|state| leases.inherit(state, cluster.uptime()));
        let began_ms = clock.now().time_ms;
        LeaderTerm {
            number,
            answers: Answers::new(began_ms),
            proposer,
            clock,
            cluster: cluster.clone(),
            margin: lease_config.margin,
            leases: Mutex::new(leases),
            sessions: Mutex::default(),
            over: watch::Sender::new(false),
            questions: Questions::default(),
            readiness: Checker::default(),
            measurements: Measurements::default(),
            room: Room::default(),
            routes: watch::Sender::new(cluster.read(Routes::of)),
            sentinels: watch::Sender::default(),
            keepers: cluster.read(|state| Keepers::new(state, began_ms)),
            outdated: Outdated::default(),
            canaries: Canaries::default(),
            remains: Remains::default(),
        }
    }

    /// Records an action or a refusal in the audit. It has already happened, so a failure is only logged.
    pub(crate) async fn audit(&self, operator: String, done: AdminAction) {
        if !self.cluster.rules().has_audit() {
            return;
        }
        let noted = done.clone();
        if let Err(error) = self.propose_for(operator, |request| Command::Note { request, done }).await {
            tracing::warn!(done = ?noted, %error, "the action could not be recorded in the audit log");
        }
    }

    /// Lets an agent take steps again that was drained before its process was started.
    pub(crate) async fn end_drain(&self, agent: &str) -> Result<(), ProposeError> {
        let (agent, reason) = (agent.to_owned(), "its process was started again".to_owned());
        let change = AgentChange::Resume;
        let resume = |request| Command::ChangeAgent { request, agent: agent.clone(), change, reason };
        self.propose_for(format!("agent/{agent}"), resume).await
    }

    /// Records an administrator whose role comes from a certificate.
    pub(crate) async fn recognize(&self, name: String, administrator: Administrator) {
        let change = AccessChange::Recognize { name: name.clone(), administrator };
        // If this fails, the next call of the administrator does it.
        let _ = self.propose_for(name, |request| Command::ChangeAccess { request, change }).await;
    }

    /// Proposes a command that no client has requested, with a new request id.
    pub(super) async fn propose_for(
        &self,
        operator: String,
        command: impl FnOnce(Request) -> Command,
    ) -> Result<(), ProposeError> {
        let id = random_id().map_err(|error| ProposeError::Unknown(error.to_string()))?;
        self.proposer.propose(command(Request { id, operator, roles: Vec::new() })).await.map(drop)
    }

    /// Becomes true when this term is over.
    pub(crate) fn over(&self) -> watch::Receiver<bool> {
        self.over.subscribe()
    }

    /// Tells everything that runs in this term that it is over.
    pub(super) fn end(&self) {
        self.over.send_replace(true);
    }

    /// See [`Leases::grant_on_connect`].
    pub(crate) fn grant_lease(&self, instance: &AgentInstance) -> Option<ReplacedLease> {
        self.leases().grant_on_connect(instance, self.cluster.uptime())
    }

    /// Whether a quorum follows this leader, so that it can keep its promises to agents. A newer leader waits for a
    /// full lease and the margin from its election on, so a promise is safe until the margin after that election.
    /// Without a quorum the agent should look for the newer leader.
    pub(crate) fn is_followed(&self) -> bool {
        self.cluster.is_followed(self.margin)
    }

    /// Whether the quorum has been missing for longer than a slow disk explains.
    pub(crate) fn is_cut_off(&self) -> bool {
        !self.cluster.is_followed(self.margin + SLOW_QUORUM)
    }

    /// Handles a renewal as [`Leases::renew`]. Without a quorum there is no answer.
    pub(crate) fn renew_lease(&self, instance: &AgentInstance, renewal: Renewal) -> Option<Duration> {
        self.is_followed().then(|| self.leases().renew(instance, renewal, self.cluster.uptime())).flatten()
    }

    /// See [`Leases::shorten`].
    pub(crate) fn shorten_lease(&self, instance: &AgentInstance) {
        self.leases().shorten(instance, self.cluster.uptime());
    }

    pub(crate) fn sessions(&self) -> MutexGuard<'_, Sessions> {
        lock(&self.sessions)
    }

    pub(crate) fn leases(&self) -> MutexGuard<'_, Leases> {
        lock(&self.leases)
    }

    /// Proposes the expiry of leases that are over. One leader's opinion binds the cluster only through the log
    /// (rule R6).
    pub(super) async fn expire_leases(self: &Arc<Self>) {
        loop {
            let now = self.cluster.uptime();
            let longest = now + LEASE_CHECK_INTERVAL;
            let next =
                if self.is_followed() { self.leases().next_end(longest).min(longest) } else { longest };
            tokio::time::sleep(next.saturating_sub(now)).await;
            let expired = self.leases().take_expired(self.cluster.uptime(), self.is_followed());
            for instance in expired {
                tracing::warn!(agent = %instance.agent, "an agent's lease ran out");
                spawn(expire(Arc::clone(self), instance));
            }
        }
    }

    /// Proposes a command until it is applied or refused, or the term is over. A leader that loses its quorum for a moment
    /// refuses writes, and continues to lead.
    pub(super) async fn propose_until_known(&self, command: Command) {
        while let Err(ProposeError::Unknown(_) | ProposeError::NotLeader) =
            self.proposer.propose(command.clone()).await
            && !*self.over.borrow()
        {
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Proposes a tick only when a deadline of the state has passed, so that an idle cluster writes nothing.
    pub(super) async fn propose_ticks(&self) {
        let mut applied = self.cluster.machine().applied();
        loop {
            applied.borrow_and_update();
            let deadline = self.cluster.read(|state| state.next_deadline_ms());
            match deadline {
                None => {
                    if applied.changed().await.is_err() {
                        return;
                    }
                }
                Some(time_ms) => tokio::select! {
                    () = tokio::time::sleep(self.clock.until(time_ms)) => {
                        // A tick that fails is proposed again by the next round.
                        if self.proposer.propose(Command::Tick).await.is_err() {
                            tokio::time::sleep(RETRY_INTERVAL).await;
                        }
                    }
                    _ = applied.changed() => {}
                },
            }
        }
    }
}

/// Whether an agent that has fallen silent could not have announced a stop, and no coordinator in its region could either.
fn may_have_been_stopped(leader_term: &LeaderTerm, instance: &AgentInstance) -> bool {
    let is_old = leader_term.sessions().cannot_announce_stop(&instance.agent);
    is_old
        && leader_term.cluster.read(|state| {
            let contact = state
                .agents
                .instance(instance)
                .and_then(|agent| state.contacts.by_region().get(&agent.join.region));
            state.rules().doubts_silence()
                && contact.is_some_and(|contact| contact.coordinators == SilentCoordinators::default())
        })
}

/// Proposes an agent's expiry. Nothing else would, because its lease is gone.
async fn expire(leader_term: Arc<LeaderTerm>, instance: AgentInstance) {
    if may_have_been_stopped(&leader_term, &instance) {
        let _ = leader_term.proposer.propose(Command::StopAgent { instance: instance.clone() }).await;
    }
    leader_term.propose_until_known(Command::ExpireAgent { instance: instance.clone() }).await;
    leader_term.leases().finish_expiry(&instance);
}
