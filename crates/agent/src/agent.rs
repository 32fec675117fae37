//! The main loop: passes every event to the ledger and carries out what the ledger decides.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context;
use baton_identity::connect::Tls;
use baton_identity::credentials::Credentials;
use baton_identity::folder::Folder;
use baton_identity::renewal::keep_renewed;
use baton_transport::connect::{Connect, Tcp};
use futures::future::LocalBoxFuture;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep};
use tracing::{Span, debug_span};

use crate::attempt::{Key, Outcome, Report};
use crate::canary::Canaries;
use crate::config::Config;
use crate::data_dir::DataDir;
use crate::journal::{Fact, Journal};
use crate::launcher::{Launcher, Settings};
use crate::ledger::{Decision, Event, Ledger};
use crate::observe::Observation;
use crate::os::host;
use crate::platform::{LocalPlatform, Notifier, Platform, Recovered};
use crate::query::Queries;
use crate::routes::Routes;
use crate::routes::answers::{self, Questions};
use crate::secret::KnownSources;
use crate::session::{self, AgentIdentity, DrainState, ToLeader};

/// The longest that a stopped agent waits until the cluster knows it. A new leader may have to be elected first. Coordinators
/// that had no leader for this long do not count the agent's silence as a loss.
const GOODBYE_TIMEOUT: Duration = Duration::from_secs(15);

/// Runs steps for the cluster until `shutdown` completes. Steps that are running then continue under their supervisors,
/// and the next agent on the same data directory takes them over.
///
/// # Errors
/// If another agent uses the data directory, or it cannot be read or written. The text says what to do.
pub async fn run(config: Config, shutdown: impl Future<Output = ()>) -> anyhow::Result<()> {
    run_locally(config, shutdown, Duration::ZERO).await
}

/// Runs steps as [`run`] does. After `shutdown` completes, it takes no more steps, and waits at most for `drain_timeout` until
/// those that are running have ended. Use this if the steps die with the agent, as in a container.
///
/// # Errors
/// As for [`run`].
pub fn run_and_drain(
    config: Config,
    shutdown: LocalBoxFuture<'_, ()>,
    drain_timeout: Duration,
) -> LocalBoxFuture<'_, anyhow::Result<()>> {
    // The box keeps the agent's code in this crate, which is optimised more than the one that polls the future.
    Box::pin(run_locally(config, shutdown, drain_timeout))
}

async fn run_locally(
    config: Config,
    shutdown: impl Future<Output = ()>,
    drain_timeout: Duration,
) -> anyhow::Result<()> {
    #[cfg(feature = "sabotage")]
    baton_storage::sabotage::announce();
    let home = DataDir::open(&config.data_dir, "agent")?;
    let boot = host::boot_id().context("cannot read the boot id from the kernel")?;
    // Recovery blocks, and the agent must not start before it is complete.
    let recover = move || home.recover().map(|contents| (home, contents));
    let (home, contents) = tokio::task::spawn_blocking(recover).await??;
    let secrets: Vec<_> = config.secrets.iter().map(|name| format!("env:{name}")).collect();
    KnownSources::configure(home.path(), &secrets)
        .with_context(|| format!("{} cannot be written", home.path().display()))?;
    let recovered = Recovered {
        incarnation: contents.incarnation.clone(),
        facts: contents.facts.clone(),
        place: host::host_identity(home.path()),
        boot: boot.clone(),
    };
    let journal = Journal::open(&home.journal(), contents)
        .with_context(|| format!("{} cannot be opened", home.journal().display()))?;
    let (name, supervisor) = (config.name.clone(), config.supervisor.clone());
    let path = home.path().to_owned();
    let (events, inbox) = mpsc::unbounded_channel();
    let settings = Settings { agent: name, home: path.clone(), boot: boot.clone(), supervisor };
    let launcher = Launcher::new(settings, events.clone())?;
    let queries = Queries::new(&path, launcher.clone());
    let canaries = Canaries::start(queries.with_own_limit()).context("cannot start a thread for canaries")?;
    let platform = move |notifier| {
        Arc::new(LocalPlatform { home: path, boot, journal, launcher, queries, notifier })
            as Arc<dyn Platform>
    };
    let (connect, renewing): (Arc<dyn Connect>, _) = match &config.certs {
        None => (Arc::new(Tcp), None),
        Some(folder) => {
            let credentials = Credentials::open(Folder::at(folder))?;
            let renewing = tokio::spawn(keep_renewed(credentials.clone(), config.servers.clone()));
            (Arc::new(Tls::new(credentials)), Some(renewing))
        }
    };
    let ending = (shutdown, drain_timeout);
    let ended =
        run_with((events, inbox), config, recovered, platform, (connect, Some(canaries)), ending).await;
    if let Some(renewing) = renewing {
        renewing.abort();
    }
    ended
}

/// Runs steps as [`run`] does, on any platform and over any connections.
///
/// # Errors
/// If the journal can no longer be written.
pub async fn run_on(
    config: Config,
    recovered: Recovered,
    platform: impl FnOnce(Notifier) -> Arc<dyn Platform>,
    connect: Arc<dyn Connect>,
    shutdown: impl Future<Output = ()>,
) -> anyhow::Result<()> {
    let ending = (shutdown, Duration::ZERO);
    run_with(mpsc::unbounded_channel(), config, recovered, platform, (connect, None), ending).await
}

type Events = (mpsc::UnboundedSender<Event>, mpsc::UnboundedReceiver<Event>);

async fn run_with(
    (events, inbox): Events,
    config: Config,
    recovered: Recovered,
    platform: impl FnOnce(Notifier) -> Arc<dyn Platform>,
    (connect, canaries): (Arc<dyn Connect>, Option<Canaries>),
    ending: (impl Future<Output = ()>, Duration),
) -> anyhow::Result<()> {
    let Recovered { incarnation, facts, place, boot } = recovered;
    let owner = facts.owner.clone();
    let newest_token = Arc::new(AtomicU64::new(facts.newest_token()));
    let ledger = Ledger::restore(facts, config.slots, &boot);
    let (failures, failed) = mpsc::unbounded_channel();
    let (held, held_now) = watch::channel(ledger.held().into_iter().map(|key| (key.token, key)).collect());
    let (up, outbound) = mpsc::unbounded_channel();
    let platform = platform(Notifier { events: events.clone(), failures });
    let leased_until_ns = Arc::new(AtomicU64::new(0));
    let drain = Arc::new(DrainState::default());
    let serves_routes = config.observe.or(config.agent_check).is_some() || config.sentinel.is_some();
    let (routes, served) = serves_routes.then(|| Routes::open(&config.data_dir)).unzip();
    let (questions, is_sentinel) =
        (config.agent_check.map(|_| Questions::default()), config.sentinel.is_some());
    let answering = served.clone().filter(|_| questions.is_some() || is_sentinel);
    let answers = answering.map(|routes| answers::report(routes, questions.clone(), is_sentinel));
    if let Some(((address, routes), questions)) = config.agent_check.zip(served.clone()).zip(questions) {
        crate::routes::agent_check::serve(address, routes, questions)
            .await
            .with_context(|| format!("cannot answer HAProxy on {address}; does another process use it?"))?;
    }
    let mut sentinel = None;
    if let Some((settings, routes)) = config.sentinel.clone().zip(served.clone()) {
        let serving = crate::routes::sentinel::serve(settings, &config.servers, routes);
        sentinel = Some(serving.await.context("cannot answer as a sentinel")?);
    }
    if let Some((address, routes)) = config.observe.zip(served) {
        let observation = Observation {
            platform: Arc::clone(&platform),
            leased_until_ns: Arc::clone(&leased_until_ns),
            held: held_now.clone(),
            routes,
            slots: config.slots,
            data_dir: config.data_dir.clone(),
            credentials: config.certs.as_ref().map(Folder::at).map(Credentials::open).transpose()?,
        };
        let address = baton_observe::serve(address, Arc::new(observation))
            .await
            .with_context(|| format!("cannot serve metrics on {address}; does another process use it?"))?;
        tracing::info!(%address, "answers monitoring");
    }
    let identity = AgentIdentity {
        config,
        incarnation,
        host: place,
        boot,
        held: held_now,
        owner,
        newest_token: Arc::clone(&newest_token),
        platform: Arc::clone(&platform),
        connect,
        answers,
        drain: Arc::clone(&drain),
        routes,
        sentinel,
        canaries,
    };
    let reporting = BTreeMap::new();
    let agent = Agent { ledger, platform, up, held, newest_token, leased_until_ns, reporting };
    let session = session::run(identity, events, outbound);
    agent.run(inbox, failed, session, &drain, ending).await
}

struct Agent {
    ledger: Ledger,
    platform: Arc<dyn Platform>,
    up: mpsc::UnboundedSender<ToLeader>,
    /// The attempts that the ledger holds, by token. Each session asks for all of them, and there may be thousands.
    held: watch::Sender<BTreeMap<u64, Key>>,
    newest_token: Arc<AtomicU64>,
    /// Until when it may start steps, for monitoring.
    leased_until_ns: Arc<AtomicU64>,
    /// Reports that wait for their acknowledgement; filled only while the stages of steps are traced.
    reporting: BTreeMap<u64, Span>,
}

impl Agent {
    async fn run(
        mut self,
        mut inbox: mpsc::UnboundedReceiver<Event>,
        mut failed: mpsc::UnboundedReceiver<String>,
        session: impl Future<Output = ()>,
        drain: &DrainState,
        (shutdown, drain_timeout): (impl Future<Output = ()>, Duration),
    ) -> anyhow::Result<()> {
        self.inspect_started();
        baton_observe::started();
        let (mut session, mut shutdown) = (pin!(session), pin!(shutdown));
        let (mut is_leaving, mut drain_deadline) = (false, pin!(sleep(drain_timeout)));
        let mut watchdog = pin!(baton_observe::feed_watchdog());
        loop {
            tokio::select! {
                biased;
                _ = &mut watchdog => {}
                () = &mut shutdown, if !is_leaving => {
                    if drain_timeout.is_zero() {
                        break;
                    }
                    tracing::info!(steps = self.held.borrow().len(), "shutting down: accepting no new steps, and waiting for the running ones");
                    drain.begin();
                    is_leaving = true;
                    drain_deadline.as_mut().reset(Instant::now() + drain_timeout);
                }
                () = drain.may_end.notified(), if is_leaving => break,
                () = &mut drain_deadline, if is_leaving => {
                    tracing::warn!(steps = self.held.borrow().len(), "exiting, because its steps take too long to end");
                    break;
                }
                Some(failure) = failed.recv() => anyhow::bail!(
                    "{failure}; running steps continue; fix this, then restart the agent"
                ),
                Some(event) = inbox.recv() => self.handle(event),
                () = &mut session => anyhow::bail!("the leader ended the session permanently; start the agent again"),
            }
        }
        let up = self.up;
        let _ = up.send(ToLeader::Goodbye);
        let repeated = async {
            while let Some(event) = inbox.recv().await {
                // A new session drops what was sent before it.
                if matches!(event, Event::Connected) {
                    let _ = up.send(ToLeader::Goodbye);
                }
            }
        };
        tokio::select! {
            () = repeated => {}
            () = &mut session => {}
            () = sleep(GOODBYE_TIMEOUT) => tracing::warn!("could not tell the leader that this agent is shutting down"),
        }
        Ok(())
    }

    /// Handles the attempts that an earlier agent started.
    fn inspect_started(&mut self) {
        for token in self.ledger.unsettled() {
            if let Some(assignment) = self.platform.assignment(token) {
                self.ledger.restore_limit(&assignment);
            }
            match self.platform.inspect(token) {
                Ok(seen) => self.handle(Event::Inspected { token, seen }),
                Err(error) => {
                    tracing::error!(token, %error, "the attempt cannot be inspected yet");
                    self.platform.adopt(token);
                }
            }
        }
    }

    fn handle(&mut self, event: Event) {
        tracing::trace!(?event);
        match &event {
            Event::Acknowledged(key) => drop(self.reporting.remove(&key.token)),
            Event::Disconnected => self.reporting.clear(),
            Event::Renewed { until_ns } => self.leased_until_ns.store(*until_ns, Ordering::Relaxed),
            _ => {}
        }
        for decision in self.ledger.apply(event, self.platform.boottime_ns()) {
            tracing::trace!(?decision);
            self.perform(decision);
        }
    }

    fn perform(&mut self, decision: Decision) {
        match decision {
            Decision::AskBegin(key) => self.send(ToLeader::Begin(key)),
            Decision::Journal { token, facts } => {
                facts.iter().for_each(log);
                self.track_held(token, &facts);
                self.platform.journal(token, facts);
            }
            Decision::Note(fact) => self.platform.journal_lazily(vec![fact]),
            Decision::Forget { token, journaled, has_folder } => {
                if journaled {
                    self.held.send_modify(|held| _ = held.remove(&token));
                    self.platform.journal_lazily(vec![Fact::Acknowledged { token }]);
                }
                if has_folder {
                    self.platform.forget(token);
                }
            }
            Decision::Start(assignment) => {
                tracing::info!(key = %assignment.key, probe = assignment.probe, "starts");
                self.platform.start(assignment);
            }
            Decision::Adopt(key) => {
                tracing::info!(%key, "the attempt is still running; watching it again");
                self.platform.adopt(key.token);
            }
            Decision::End { token, reason } => self.platform.end(token, &reason),
            Decision::PreventStart(key) => self.platform.prevent_start(key),
            Decision::EndOrphans(key) => {
                tracing::warn!(%key, "its supervisor is gone; stopping its remaining processes");
                self.platform.end_orphans(key);
            }
            Decision::Recount { held, over, is_undo } => {
                tracing::info!(
                    held = held.len(),
                    over = over.len(),
                    "the cluster was restored; reporting the journal"
                );
                self.send(ToLeader::Recount { held, over, is_undo });
            }
            Decision::Ready { key, outputs } => self.send(ToLeader::Ready { key, outputs }),
            Decision::Report(report) => {
                tracing::debug!(key = %report.key, "reports");
                let stage = debug_span!(target: "stage", "report", token = report.key.token);
                if !stage.is_disabled() {
                    self.reporting.insert(report.key.token, stage);
                }
                self.send(ToLeader::Report(report));
            }
            Decision::Refuse { key, reason } => tracing::warn!(%key, reason, "not started"),
        }
    }

    fn track_held(&self, token: u64, facts: &[Fact]) {
        self.newest_token.fetch_max(token, Ordering::Relaxed);
        let key = facts.iter().find_map(Fact::key).cloned();
        self.held.send_modify(|held| held.extend(key.map(|key| (token, key))));
    }

    fn send(&self, up: ToLeader) {
        // Without a session the message is dropped. The ledger repeats it to the next leader.
        let _ = self.up.send(up);
    }
}

/// Logs the end of an attempt once, however often it is reported.
fn log(fact: &Fact) {
    match fact {
        Fact::Finished(Report { key, outcome, reason, .. }) => match outcome {
            Outcome::Succeeded => tracing::info!(%key, "succeeded"),
            Outcome::Failed => tracing::info!(%key, reason, "failed"),
            Outcome::Unknown => tracing::warn!(%key, reason, "ended with an unknown outcome"),
            Outcome::NotStarted => tracing::info!(%key, reason, "never started"),
        },
        Fact::Abandoned { key, reason } => tracing::info!(%key, reason, "never started"),
        Fact::Started(_)
        | Fact::Acknowledged { .. }
        | Fact::Remembered { .. }
        | Fact::Belongs(_)
        | Fact::Directed { .. }
        | Fact::Asked { .. } => {}
    }
}
