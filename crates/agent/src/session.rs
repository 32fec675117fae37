//! The stream to the leader. The agent keeps one open as long as it lives, and passes what arrives to the ledger. Wire
//! types stop in this module.

mod connect;
mod convert;
mod pace;

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use baton_api::{CanaryReports, FindDrillMarks, FromAgent, ReadOutput, Renewed, ToAgent};
use baton_identity::folder::{Folder, SERVERS};
use baton_transport::connect::Connect;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use crate::actions::add_fault_limits;
use crate::attempt::{Key, Report};
use crate::canary::Canaries;
use crate::config::Config;
use crate::journal::Owner;
use crate::lease::Renewals;
use crate::ledger::Event;
use crate::platform::Platform;
use crate::routes::Routes;
use connect::{Contact, LeaderSearch, Link};
use convert::FromLeader;
#[cfg(feature = "fuzzing")]
pub(crate) use convert::{FromLeader as Message, from_wire};
use pace::RenewalSchedule;

/// The agent's identity, for Hello.
pub(crate) struct AgentIdentity {
    pub(crate) config: Config,
    pub(crate) incarnation: String,
    pub(crate) host: String,
    pub(crate) boot: String,
    pub(crate) held: watch::Receiver<BTreeMap<u64, Key>>,
    /// The journal's owner when the agent started.
    pub(crate) owner: Option<Owner>,
    /// The newest token in the journal.
    pub(crate) newest_token: Arc<AtomicU64>,
    pub(crate) platform: Arc<dyn Platform>,
    pub(crate) connect: Arc<dyn Connect>,
    /// Only with a port for HAProxy or for the clients of Sentinel.
    pub(crate) answers: Option<watch::Receiver<baton_api::Answers>>,
    pub(crate) drain: Arc<DrainState>,
    /// Only with a port on which balancers can ask.
    pub(crate) routes: Option<watch::Sender<Routes>>,
    /// How the clients of Sentinel reach it, if it answers them.
    pub(crate) sentinel: Option<baton_drivers::sentinel::Peer>,
    /// A simulated agent has none.
    pub(crate) canaries: Option<Canaries>,
}

/// The state of a shutdown in which the agent waits for its running steps.
#[derive(Default)]
pub(crate) struct DrainState {
    has_begun: AtomicBool,
    /// The leader says that the agent has no steps, and will get none.
    pub(crate) may_end: Notify,
}

impl DrainState {
    pub(crate) fn begin(&self) {
        self.has_begun.store(true, Ordering::Relaxed);
    }

    fn has_begun(&self) -> bool {
        self.has_begun.load(Ordering::Relaxed)
    }
}

/// A message to the leader.
#[derive(Debug, Clone)]
pub(crate) enum ToLeader {
    Begin(Key),
    Recount {
        held: Vec<Key>,
        over: Vec<Key>,
        is_undo: BTreeMap<u64, bool>,
    },
    Report(Report),
    Ready {
        key: Key,
        outputs: BTreeMap<String, String>,
    },
    /// The agent is being stopped.
    Goodbye,
}

/// How often the deadline is written to disk per lease, at most. Renewals may be more frequent.
const MAX_WRITES_PER_LEASE: u64 = 5;

/// How often an agent without a leader checks for how long it has had no contact.
const CONTACT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Pause after a leader has refused this agent. Only a person can change that, so there is no hurry.
const PAUSE_AFTER_REFUSAL: Duration = Duration::from_secs(2);

/// Keeps a session with the leader, and finds the next leader when it ends. Returns when the cluster has noted that the agent
/// is being stopped.
pub(crate) async fn run(
    identity: AgentIdentity,
    events: UnboundedSender<Event>,
    mut outbound: UnboundedReceiver<ToLeader>,
) {
    let contact = Contact::new(identity.config.region.clone());
    let mut leader_search =
        LeaderSearch::new(identity.config.servers.clone(), Arc::clone(&identity.connect), contact.clone());
    let mut owner = identity.owner.clone();
    let mut starts = true;
    loop {
        let found = {
            let mut seeking =
                pin!(leader_search.find_leader(|| convert::hello(&identity, owner.as_ref(), starts)));
            loop {
                tokio::select! {
                    found = &mut seeking => break found,
                    () = sleep(CONTACT_CHECK_INTERVAL) => {
                        let for_ms = u64::try_from(contact.lost_for().as_millis()).unwrap_or(u64::MAX);
                        let _ = events.send(Event::Unheard { for_ms });
                    }
                }
            }
        };
        let link = match found.and_then(|link| link.require_own_cluster(owner.as_ref())) {
            Ok(link) => link,
            Err(reason) => {
                pause_after_refusal(reason).await;
                continue;
            }
        };
        starts = false;
        store_servers(&identity.config, &link.welcome.servers);
        if !link.welcome.cluster.is_empty() {
            let (cluster, agent) = (link.welcome.cluster.clone(), identity.config.name.clone());
            owner = Some(Owner { cluster, agent });
        }
        let now_ns = identity.platform.boottime_ns();
        let session = Session {
            identity: &identity,
            events: &events,
            renewals: Renewals::new(link.welcome.lease_ms, now_ns),
            pace: RenewalSchedule::new(link.welcome.renew_ms, now_ns),
            written_ns: 0,
            owner: owner.clone(),
            canary_reports: None,
            answers: None,
            link,
        };
        let (ended, silent, servers) = tokio::select! {
            ended = session.exchange_messages(&mut outbound) => ended,
            never = leader_search.keep_connections_open() => never,
        };
        leader_search.learn(servers);
        if let Some(routes) = &identity.routes {
            routes.send_modify(|routes| routes.is_current = false);
        }
        match ended {
            SessionEnd::Lost(why) => tracing::info!(why, "the session ended; looking for the leader"),
            SessionEnd::Refused(reason) => pause_after_refusal(reason).await,
            SessionEnd::Goodbye => return,
        }
        contact.note(silent);
        // The receiver is gone once the agent is ending.
        let _ = events.send(Event::Disconnected);
    }
}

async fn next_reports<T: Clone>(reports: &mut Option<watch::Receiver<T>>) -> Option<T> {
    let reports = reports.as_mut()?;
    reports.changed().await.ok()?;
    Some(reports.borrow_and_update().clone())
}

async fn pause_after_refusal(reason: String) {
    tracing::error!(reason, "the leader refuses this agent");
    sleep(PAUSE_AFTER_REFUSAL).await;
}

/// Stores the coordinators' addresses beside the agent's certificate: those in its command line may be gone at its next start.
fn store_servers(config: &Config, servers: &[String]) {
    let Some(folder) = config.certs.as_ref().map(Folder::at) else { return };
    let text = servers.join(",") + "\n";
    if !servers.is_empty()
        && folder.read(SERVERS).ok().as_ref() != Some(&text)
        && let Err(error) = folder.write(SERVERS, &text)
    {
        tracing::warn!(%error, "the coordinators' new addresses cannot be saved");
    }
}

/// Why a session ended.
enum SessionEnd {
    /// The stream broke or went silent, or the agent is ending.
    Lost(String),
    /// The leader refuses this agent.
    Refused(String),
    /// The cluster knows that the agent is being stopped.
    Goodbye,
}

struct Session<'a> {
    identity: &'a AgentIdentity,
    events: &'a UnboundedSender<Event>,
    renewals: Renewals,
    pace: RenewalSchedule,
    /// The deadline that was last written to disk.
    written_ns: u64,
    /// The owner of the journal from this session on.
    owner: Option<Owner>,
    /// Set once the leader has named canaries. An older one would end the session at a report.
    canary_reports: Option<watch::Receiver<CanaryReports>>,
    /// The same for the answers that it gives to others.
    answers: Option<watch::Receiver<baton_api::Answers>>,
    link: Link,
}

impl Session<'_> {
    /// Exchanges messages until the session ends. Returns why it ended, for how long the leader had been silent, and where the
    /// coordinators are.
    async fn exchange_messages(
        mut self,
        outbound: &mut UnboundedReceiver<ToLeader>,
    ) -> (SessionEnd, Duration, Vec<String>) {
        let Err(ended) = self.exchange(outbound).await;
        let silent_ns = self.renewals.silent_ns(self.identity.platform.boottime_ns());
        (ended, Duration::from_nanos(silent_ns), self.link.welcome.servers)
    }

    async fn exchange(&mut self, outbound: &mut UnboundedReceiver<ToLeader>) -> Result<!, SessionEnd> {
        // Drop messages for the previous leader. The ledger decides anew what to send to this one.
        while outbound.try_recv().is_ok() {}
        tracing::info!(leader = self.link.welcome.leader, term = self.link.welcome.term, "connected");
        if let Some(owner) = self.owner.take() {
            self.notify(Event::Belongs(owner))?;
        }
        // The ledger must answer this before it sends anything else to the leader.
        if self.link.welcome.recount {
            self.notify(Event::AskedToRecount)?;
        }
        self.notify(Event::Connected)?;
        loop {
            let due = self.until_next_check();
            tokio::select! {
                message = self.link.inbound.message() => match message {
                    Ok(Some(message)) => self.handle_message(message)?,
                    Ok(None) => return Err(SessionEnd::Lost("the leader closed the connection".into())),
                    Err(status) => return Err(SessionEnd::Lost(status.message().to_owned())),
                },
                Some(up) = outbound.recv() => self.send(convert::to_wire(up))?,
                Some(reports) = next_reports(&mut self.canary_reports) => self.send(convert::canary_reports(reports))?,
                Some(answers) = next_reports(&mut self.answers) => self.send(convert::answers(answers))?,
                () = sleep(due) => self.check_clock()?,
            }
        }
    }

    /// Passes an event to the ledger.
    fn notify(&self, event: Event) -> Result<(), SessionEnd> {
        self.events.send(event).map_err(|_| SessionEnd::Lost("the agent is ending".into()))
    }

    fn send(&self, message: FromAgent) -> Result<(), SessionEnd> {
        self.link.outbound.send(message).map_err(|_| SessionEnd::Lost("the stream is closed".into()))
    }

    /// Returns a callback that answers the leader's question. If the session has ended by then, the answer is dropped.
    fn answer<T: 'static>(
        &self,
        question: u64,
        encode: fn(u64, T) -> FromAgent,
    ) -> Box<dyn FnOnce(T) + Send> {
        let outbound = self.link.outbound.clone();
        Box::new(move |found| _ = outbound.send(encode(question, found)))
    }

    /// Time until the next renewal is due, or until the leader counts as gone.
    fn until_next_check(&self) -> Duration {
        let now_ns = self.identity.platform.boottime_ns();
        let silence_timeout_ns =
            self.pace.silence_timeout_ns().saturating_sub(self.renewals.silent_ns(now_ns));
        Duration::from_nanos(silence_timeout_ns.min(self.pace.next_ns().saturating_sub(now_ns)))
    }

    fn check_clock(&mut self) -> Result<(), SessionEnd> {
        let now_ns = self.identity.platform.boottime_ns();
        if self.renewals.silent_ns(now_ns) >= self.pace.silence_timeout_ns() {
            return Err(SessionEnd::Lost("the leader has become unreachable".into()));
        }
        if now_ns < self.pace.next_ns() {
            return Ok(());
        }
        self.pace.record_sent(now_ns);
        let (sequence, answered) = self.renewals.send(now_ns);
        self.send(convert::renew(sequence, answered, self.identity.drain.has_begun()))
    }

    fn handle_message(&mut self, message: ToAgent) -> Result<(), SessionEnd> {
        let platform = &self.identity.platform;
        let now_ns = platform.boottime_ns();
        self.renewals.record_message(now_ns);
        match convert::from_wire(message) {
            Ok(FromLeader::Event(mut event)) => {
                if let Event::Assigned(assignment) | Event::AssignedAsBegun(assignment) = &mut event {
                    add_fault_limits(assignment, &self.identity.config, &self.link.welcome.servers);
                    self.pace.renew_now(self.link.welcome.lease_ms, now_ns);
                }
                self.notify(event)?;
            }
            Ok(FromLeader::Renewed(Renewed { sequence, renew_ms, may_end, servers })) => {
                if !servers.is_empty() {
                    store_servers(&self.identity.config, &servers);
                    self.link.welcome.servers = servers;
                }
                let Some(until_ns) = self.renewals.record_answer(sequence) else { return Ok(()) };
                let drain = &self.identity.drain;
                // Leaders of earlier releases do not say whether more steps will follow.
                if drain.has_begun() && may_end.unwrap_or_else(|| self.identity.held.borrow().is_empty()) {
                    drain.may_end.notify_one();
                }
                self.pace.record_answer(renew_ms, now_ns, fastrand::f64());
                self.write_deadline(until_ns);
                self.notify(Event::Renewed { until_ns })?;
            }
            Ok(FromLeader::Refused(reason)) => return Err(SessionEnd::Refused(reason)),
            Ok(FromLeader::Goodbye) => return Err(SessionEnd::Goodbye),
            Ok(FromLeader::FindDrillMarks(FindDrillMarks { question, runs, remove })) => {
                platform.find_drill_marks(runs, remove, self.answer(question, convert::drill_marks));
            }
            Ok(FromLeader::ReadOutput(ReadOutput { question, token, offset, most })) => {
                platform.read_output(token, offset, most as usize, self.answer(question, convert::output));
            }
            Ok(FromLeader::LogRequest(request)) => {
                let answer = self.answer(request.question, convert::log_piece);
                platform.serve_log(request, answer);
            }
            Ok(FromLeader::Query(question, query)) => {
                platform.query(query, self.answer(question, convert::query_answer));
            }
            Ok(FromLeader::Routes { news, is_complete, wants_answers }) => {
                if wants_answers && self.answers.is_none() {
                    self.answers.clone_from(&self.identity.answers);
                }
                if let Some(routes) = &self.identity.routes {
                    routes.send_modify(|routes| routes.update(news, is_complete));
                }
            }
            Ok(FromLeader::Sentinels(others)) => {
                if let Some(routes) = &self.identity.routes {
                    routes.send_modify(|routes| routes.sentinels = Some(others));
                }
            }
            Ok(FromLeader::Canaries(orders)) => {
                if let Some(canaries) = &self.identity.canaries {
                    let _ = canaries.orders.send(orders);
                    // The times of a report count from its sending, so it must be new.
                    self.canary_reports.get_or_insert_with(|| canaries.reports.clone()).mark_unchanged();
                }
            }
            Err(what) => tracing::warn!(what, "a message of the leader is ignored"),
        }
        Ok(())
    }

    /// Stores the deadline, which supervisors read right before they execute. An older stored deadline is earlier, and
    /// therefore safe.
    fn write_deadline(&mut self, until_ns: u64) {
        let pause_ns = self.link.welcome.lease_ms.saturating_mul(1_000_000) / MAX_WRITES_PER_LEASE;
        if until_ns < self.written_ns.saturating_add(pause_ns) {
            return;
        }
        match self.identity.platform.keep_lease(until_ns) {
            Ok(()) => self.written_ns = until_ns,
            Err(error) => tracing::error!(%error, "the lease cannot be written, so nothing new will start"),
        }
    }
}
