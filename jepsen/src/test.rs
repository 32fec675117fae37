//! Runs one test: starts a cluster and clients, injects faults, heals everything, and collects the final state.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use baton_client::{Client, Origin};
use serde_json::{Value, json};

use crate::checker::{self, NamedVerdict};
use crate::cluster::latency::Distance;
use crate::cluster::switch::Switches;
use crate::cluster::{Cluster, Layout, wait_until_ready};
use crate::edn;
use crate::generator::Round;
use crate::history::{Kind, Process};
use crate::last::{self, Run};
use crate::nemesis::{self, Outcome, TestContext};
use crate::recorder::Recorder;
use crate::sandbox::{Sandbox, faketime};
use crate::secured;
use crate::store::{Store, Test};
use crate::witness;
use crate::workload::{Session, Workload, WorkloadContext};

/// How long the cluster may take to be ready, on a machine that does other things as well.
const READY_TIMEOUT: Duration = Duration::from_secs(40);
/// How long runs may take to be decided after everything was healed.
const DECISION_TIMEOUT: Duration = Duration::from_secs(45);
/// A person resolves the doubts that remain this long after the healing.
const DOUBT_TIMEOUT: Duration = Duration::from_secs(4);
/// How long a region stays off that is turned off after the healing.
const POWER_OFF_DURATION: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// How long a takeover is waited for.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(10);

/// The inputs of a test.
#[derive(Debug)]
pub(crate) struct Setup {
    pub(crate) test: Test,
    pub(crate) rounds: Vec<Round>,
    pub(crate) workloads: Vec<Workload>,
    pub(crate) binary: PathBuf,
    /// The binary that the cluster begins with, if it differs from `binary`.
    pub(crate) from: Option<PathBuf>,
    pub(crate) sandbox: Sandbox,
}

/// Runs the test, and returns the verdicts.
///
/// # Errors
/// If the suite itself, not Baton, could not do its work.
pub(crate) async fn run(mut setup: Setup, store: &Store) -> anyhow::Result<Vec<NamedVerdict>> {
    let data = match setup.sandbox {
        Sandbox::Isolated => PathBuf::from("/run/jepsen"),
        Sandbox::Loopback(_) => store.path("data"),
    };
    let cards = || setup.rounds.iter().flat_map(|round| &round.cards);
    let bends_clocks = cards().any(|card| card.starts_with("clock/"));
    let only_changes_members =
        cards().next().is_some() && cards().all(|card| card.starts_with("membership/"));
    let layout = Layout {
        secure: setup.test.secure,
        binary: setup.from.as_ref().unwrap_or(&setup.binary).clone(),
        logs: store.path("logs"),
        data,
        distance: Distance { round_trip_ms: setup.test.round_trip_ms, jitter_ms: setup.test.jitter_ms },
        snapshot_after: if only_changes_members { 30 } else { 300 },
        faketime: faketime().filter(|_| bends_clocks),
        outposts: setup.workloads.iter().flat_map(|workload| workload.outposts()).copied().collect(),
        has_keepers: setup.workloads.contains(&Workload::Lease),
    };
    let recorder = Arc::new(Recorder::create(&store.path("history.edn"))?);
    setup.test.origin_ns = recorder.origin_ns();
    store.write_edn("test.edn", &setup.test)?;
    store.write("plan.edn", &edn::encode_lines(&setup.rounds)?)?;

    let cluster = Cluster::start(&layout, &setup.sandbox).context("the cluster cannot be started")?;
    let client = secured::connect(&cluster.servers())?;
    let agents = cluster.agents().count();
    wait_until_ready(&client, agents, READY_TIMEOUT).await?;
    if setup.from.is_none() {
        // A new cluster needs a moment to agree on the newest cluster version.
        finalize_upgrade(&client).await?;
    }
    let world = WorkloadContext {
        client: with_test_timeouts(client.clone()),
        recorder: Arc::clone(&recorder),
        witness: store.path("witness"),
        program: std::env::current_exe()?,
        stop: Arc::new(AtomicBool::new(false)),
    };
    for plan in setup.workloads.iter().flat_map(|workload| workload.plans(&world)) {
        let registered = client.register_plan(&plan, &Origin::new("jepsen")).await;
        registered.with_context(|| format!("a plan of the suite is refused:\n{plan}"))?;
    }
    for (kind, file) in setup.workloads.iter().flat_map(|workload| workload.automations()) {
        let registered = client.register_automation(kind, &file, &Origin::new("jepsen")).await;
        registered.with_context(|| format!("a {kind} of the suite is refused:\n{file}"))?;
    }
    let clients = spawn_clients(&setup, &world, client.servers())?;
    let mut context = TestContext {
        cluster,
        client: with_timeouts(client.clone(), 600, 500),
        recorder: Arc::clone(&recorder),
        random: fastrand::Rng::with_seed(setup.test.seed ^ 0x5eed),
        witness: store.path("witness"),
        binary: setup.binary.clone(),
        from: setup.from.clone(),
        logs: store.path("logs"),
        strangers: Vec::new(),
        repairs: Vec::new(),
        switches: Switches::new(store.path("witness")),
        reachability: BTreeMap::new(),
        deposed: None,
        matched_agent: None,
    };
    let until = Instant::now() + Duration::from_millis(setup.test.time_limit_ms);
    inject_faults(&mut context, &setup.rounds, until).await?;
    world.stop.store(true, Ordering::Relaxed);
    futures::future::join_all(clients).await;
    heal(&mut context, &client, agents, &world).await?;
    if !context.strangers.is_empty() {
        let gone = context.strangers.iter().filter(|stranger| !stranger.is_running()).count();
        recorder.note("strangers", json!({"placed": context.strangers.len(), "gone": gone}));
    }
    match last::collect(&client).await {
        Ok(last) => store.write_edn("last.edn", &last)?,
        Err(error) => recorder.note("unanswered", json!({"why": error.to_string()})),
    }
    drop(context);
    let seen = witness::gather(&store.path("witness"), recorder.origin_ns())?;
    store.write("witness.edn", &edn::encode_lines(&seen)?)?;
    Ok(checker::all(&store.evidence("history.edn")?))
}

fn with_timeouts(client: Client, deadline_ms: u64, attempt_ms: u64) -> Client {
    client.with_deadline(Duration::from_millis(deadline_ms)).with_attempt(Duration::from_millis(attempt_ms))
}

fn with_test_timeouts(client: Client) -> Client {
    with_timeouts(client, 6000, 1200)
}

/// Starts the clients. Each tracks the leader separately, so that some keep asking a deposed leader.
fn spawn_clients(
    setup: &Setup,
    world: &WorkloadContext,
    servers: &[String],
) -> anyhow::Result<Vec<tokio::task::JoinHandle<()>>> {
    let mut random = fastrand::Rng::with_seed(setup.test.seed);
    let mut clients = Vec::new();
    for workload in &setup.workloads {
        for number in 0..workload.clients(setup.workloads.len()) {
            let mut own = servers.to_vec();
            own.rotate_left(clients.len() % servers.len());
            let world =
                WorkloadContext { client: with_test_timeouts(secured::connect(&own)?), ..world.clone() };
            let session = Session::new(world, random.fork(), number);
            clients.push(tokio::spawn(workload.client(session)));
        }
    }
    Ok(clients)
}

/// The safety phase: one round after the other.
async fn inject_faults(context: &mut TestContext, rounds: &[Round], until: Instant) -> anyhow::Result<()> {
    context.pass_time(Duration::from_millis(700)).await?;
    for round in rounds {
        if Instant::now() > until {
            break;
        }
        let began = Instant::now();
        for name in &round.cards {
            inject_fault(context, name).await;
        }
        if let Some((id, since)) = context.deposed.take() {
            measure_takeover(context, id, since).await;
        }
        let hold = Duration::from_millis(round.hold_ms);
        context.pass_time(hold.saturating_sub(began.elapsed())).await?;
        repair_all(context)?;
        context.pass_time(Duration::from_millis(round.gap_ms)).await?;
    }
    // The clients use the remaining time without faults.
    context.pass_time(until.saturating_duration_since(Instant::now())).await
}

async fn inject_fault(context: &mut TestContext, name: &str) {
    let Some(card) = nemesis::card(name) else { return };
    let met = nemesis::wait_for_trigger(context, card).await;
    let began = context.recorder.now();
    let value = json!({"card": name, "on_state": met});
    context.recorder.write(Kind::Invoke, Process::Nemesis, "fault", value, None);
    let outcome = nemesis::install(context, card).await;
    context.record_reachability();
    let (word, detail) = match outcome {
        Outcome::Installed(detail) => ("installed", detail),
        Outcome::Skipped(why) => ("skipped", why),
        Outcome::Indeterminate(why) => ("indeterminate", why),
    };
    // A row counts only where the fault met the state that it waited for.
    let rows: &[&str] = if met && word == "installed" { card.rows } else { &[] };
    let took_ms = (context.recorder.now() - began) / 1_000_000;
    let value = json!({"card": name, "outcome": word, "detail": detail, "rows": rows, "took_ms": took_ms});
    context.recorder.note("fault", value);
}

/// Waits until another coordinator leads, and records how long that took.
async fn measure_takeover(context: &mut TestContext, id: u64, since: Instant) {
    while since.elapsed() < TAKEOVER_TIMEOUT {
        if context.current_leader().await.is_some_and(|leader| leader != id) {
            let ms = since.elapsed().as_millis() as u64;
            context.recorder.note("takeover", json!({"from": id, "ms": ms}));
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

fn repair_all(context: &mut TestContext) -> anyhow::Result<()> {
    if let Some(network) = &context.cluster.network {
        context.recorder.note("dropped", json!({"packets": network.dropped()?}));
    }
    if let Some(packets) = context.cluster.delayed() {
        context.recorder.note("delayed", json!({"packets": packets}));
    }
    while let Some(repair) = context.repairs.pop() {
        nemesis::repair(&mut context.cluster, repair)?;
        context.record_reachability();
    }
    context.switches.broken = false;
    context.switches.turn_on(&mut context.cluster, Duration::ZERO)?;
    context.recorder.note("healed", Value::Null);
    context.cluster.heal()
}

/// The liveness phase: everything is healed, and everything must be decided.
async fn heal(
    context: &mut TestContext,
    client: &Client,
    agents: usize,
    world: &WorkloadContext,
) -> anyhow::Result<()> {
    repair_all(context)?;
    nemesis::complete_upgrade(context)?;
    let mut ready = std::pin::pin!(wait_until_ready(client, agents, READY_TIMEOUT));
    // A run may still ask to turn a region off.
    let ready = loop {
        tokio::select! {
            ready = &mut ready => break ready,
            rested = context.pass_time(POLL_INTERVAL) => rested?,
        }
        context.switches.turn_on(&mut context.cluster, POWER_OFF_DURATION)?;
    };
    if let Err(error) = ready {
        context.recorder.note("not-ready", json!({"why": error.to_string()}));
        return Ok(());
    }
    if context.from.is_some() {
        let version = finalize_upgrade(client).await?;
        context.recorder.note("upgraded", json!({"version": version}));
    }
    context.recorder.note("ready", Value::Null);
    let began = Instant::now();
    let mut person = Session::new(world.clone(), fastrand::Rng::with_seed(1), 0);
    loop {
        let views = last::runs(client).await.unwrap_or_default();
        let runs: Vec<Run> = views.iter().map(Run::of).collect::<Result<_, _>>()?;
        let settled = began.elapsed() > DOUBT_TIMEOUT;
        // A decision lets its run continue, so the runs must be checked again.
        let moving = settled && person.resolve_doubts(&runs).await;
        let open = runs.iter().filter(|run| !checker::is_decided(run, &runs)).count();
        if began.elapsed() > DECISION_TIMEOUT || (settled && !moving && open == 0 && !runs.is_empty()) {
            return Ok(());
        }
        context.pass_time(POLL_INTERVAL).await?;
        context.switches.turn_on(&mut context.cluster, POWER_OFF_DURATION)?;
    }
}

/// Raises the cluster version as soon as all upgraded nodes answer.
async fn finalize_upgrade(client: &Client) -> anyhow::Result<u32> {
    let began = Instant::now();
    loop {
        match client.finalize_upgrade().await {
            Ok(upgrade) => return Ok(upgrade.cluster_version),
            Err(error) if began.elapsed() > READY_TIMEOUT => {
                return Err(error).context("the upgrade cannot be finalized");
            }
            Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}
