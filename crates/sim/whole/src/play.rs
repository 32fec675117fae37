//! Plays one script: advances the network and the world in turn, and carries out the world's orders on the network.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use baton_engine::Command;
use baton_sim::external::{ExternalWorld, Order, Site};
use baton_sim::{ScheduleResult, Script};
use tokio::sync::mpsc::UnboundedSender;
use turmoil::{Builder, Sim};

use crate::coordinator::Setup;
use crate::links::{Host, Links};
use crate::{Outcome, agent, coordinator, driver, people};

const TICK: Duration = Duration::from_millis(1);
/// Lost segments are never sent again in this network, so each loss costs a whole connection.
const LOSS_PER_PERCENT: f64 = 0.0001;
/// Longer than any script plays.
const MAX_DURATION: Duration = Duration::from_secs(100_000);
/// What a trace shows of the logs.
pub(crate) const LOG_FILTER: &str =
    "info,turmoil=error,baton_node=debug,baton_agent=debug,baton_client=debug";

/// The simulated world, shared by all hosts.
#[derive(Clone)]
pub(crate) struct SharedWorld(Arc<Mutex<ExternalWorld>>);

impl SharedWorld {
    pub(crate) fn lock(&self) -> MutexGuard<'_, ExternalWorld> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The first panic, in whichever process it happened.
static PANIC: Mutex<Option<String>> = Mutex::new(None);
/// The log output of all processes.
static LOG_OUTPUT: Mutex<Vec<u8>> = Mutex::new(Vec::new());

/// Plays a script in this process, prints the trace if asked for, and the result in the last line.
pub(crate) fn play_and_print(script: &Script, traced: bool) -> anyhow::Result<ExitCode> {
    let played = play(script, traced);
    if traced {
        println!("{script}");
    }
    played.trace.iter().for_each(|line| println!("{line}"));
    let outcome = Outcome::new(&played);
    if let Some((law, what)) = &outcome.broken {
        println!("BROKEN {law} {what}");
    }
    println!("{}", serde_json::to_string(&outcome)?);
    // Not on standard output, which must be the same every time.
    eprintln!("{}", driver::cpu_seconds());
    Ok(if outcome.broken.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn play(script: &Script, traced: bool) -> ScheduleResult {
    std::panic::set_hook(Box::new(|panic| {
        let mut first = PANIC.lock().unwrap_or_else(PoisonError::into_inner);
        first.get_or_insert(panic.to_string());
    }));
    if traced {
        capture_logs();
    }
    let _clocks = mad_turmoil::time::SimClocksGuard::init();
    let folder = std::env::temp_dir().join(format!("baton-whole-{}", std::process::id()));
    let mut simulation = Simulation::new(script, traced, &folder);
    if catch_unwind(AssertUnwindSafe(|| simulation.play())).is_err() {
        // In debug builds, a violated invariant of the engine panics.
        let what = PANIC.lock().unwrap_or_else(PoisonError::into_inner).take();
        simulation.world.lock().record_violation("the engine's own", what.unwrap_or_default());
    }
    let played = simulation.world.lock().conclude();
    // Dropping the simulation would end all hosts, which is not part of the simulation.
    std::mem::forget(simulation);
    let _ = std::fs::remove_dir_all(&folder);
    played
}

fn capture_logs() {
    struct LogWriter;
    impl std::io::Write for LogWriter {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            LOG_OUTPUT.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    let format = tracing_subscriber::fmt().with_env_filter(LOG_FILTER).without_time().with_ansi(false);
    format.with_writer(|| LogWriter).init();
}

/// A network without losses, on which a message takes up to `delay_ms`.
pub(crate) fn network(seed: u64, delay_ms: u64) -> Builder {
    let mut network = Builder::new();
    network
        .simulation_duration(MAX_DURATION)
        .tick_duration(TICK)
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(delay_ms.max(2)))
        .tcp_capacity(1 << 16)
        .rng_seed(seed);
    network
}

/// Everything that is needed to play one script.
struct Simulation<'a> {
    world: SharedWorld,
    sim: Sim<'a>,
    links: Links,
    setup: Setup,
    agents: BTreeMap<usize, agent::Handle>,
    members: BTreeSet<usize>,
    requests: UnboundedSender<(usize, Command)>,
    is_calm: bool,
}

impl Simulation<'_> {
    fn new(script: &Script, traced: bool, folder: &std::path::Path) -> Self {
        let setting = &script.world;
        let mut sim = network(setting.seed, setting.delay_ms)
            .fail_rate(f64::from(setting.drops) * LOSS_PER_PERCENT)
            .build();
        let world = SharedWorld(Arc::new(Mutex::new(ExternalWorld::new(script.clone(), traced))));
        let requests = people::start(&mut sim, &world, setting.members);
        let mut links = Links::default();
        links.add(&sim, Host::People);
        let setup = Setup {
            members: setting.members,
            delay_ms: setting.delay_ms,
            sync_ms: setting.sync_ms,
            snapshot_after: [40, 150, 5000][(setting.seed % 3) as usize],
            folder: folder.to_owned(),
        };
        Simulation {
            world,
            sim,
            links,
            setup,
            agents: BTreeMap::new(),
            members: BTreeSet::new(),
            requests,
            is_calm: false,
        }
    }

    fn play(&mut self) {
        self.execute_orders();
        while !self.world.lock().is_over() {
            if let Err(error) = self.sim.step() {
                self.world.lock().record_violation("a process ended", error.to_string());
            }
            if let Some(panic) = PANIC.lock().unwrap_or_else(PoisonError::into_inner).take() {
                self.world.lock().record_violation("a process broke off", panic);
            }
            self.trace_logs();
            let now_ms = u64::try_from(self.sim.elapsed().as_millis()).unwrap_or(u64::MAX);
            self.world.lock().advance(now_ms);
            self.execute_orders();
        }
    }

    fn trace_logs(&self) {
        let output = std::mem::take(&mut *LOG_OUTPUT.lock().unwrap_or_else(PoisonError::into_inner));
        for line in String::from_utf8_lossy(&output).lines() {
            self.world.lock().note(|| line.to_owned());
        }
    }

    fn execute_orders(&mut self) {
        let orders = self.world.lock().take_orders();
        orders.into_iter().for_each(|order| self.execute(order));
        if !self.is_calm && self.world.lock().is_calm() {
            self.is_calm = true;
            self.sim.set_fail_rate(0.0);
        }
    }

    fn execute(&mut self, order: Order) {
        match order {
            Order::Start(Site::Member(member)) => self.start_member(member),
            Order::Start(Site::Place(place)) => self.start_agent(place),
            Order::Stop(Site::Member(member)) => self.sim.crash(coordinator::name(member)),
            Order::Stop(Site::Place(place)) => self.sim.crash(agent::name(place)),
            Order::Freeze(site) => self.freeze(site, true),
            Order::Thaw(site) => self.freeze(site, false),
            Order::Cut(from, to) => self.links.cut(&self.sim, from, to, true),
            Order::Reconnect(from, to) => self.links.cut(&self.sim, from, to, false),
            Order::NotifyAgent(place, event) => {
                if let Some(agent) = self.agents.get(&place) {
                    agent.notify(event);
                }
            }
            // The host of the people lives as long as the simulation.
            Order::SendRequest(client, command) => drop(self.requests.send((client, *command))),
        }
    }

    fn start_member(&mut self, member: usize) {
        if !self.members.insert(member) {
            return self.sim.bounce(coordinator::name(member));
        }
        coordinator::start(&mut self.sim, &self.world, &self.setup, member);
        self.links.add(&self.sim, Host::At(Site::Member(member)));
    }

    fn start_agent(&mut self, place: usize) {
        if self.agents.contains_key(&place) {
            return self.sim.bounce(agent::name(place));
        }
        let handle = agent::start(&mut self.sim, &self.world, self.setup.members, place);
        self.agents.insert(place, handle);
        self.links.add(&self.sim, Host::At(Site::Place(place)));
    }

    fn freeze(&mut self, site: Site, freezes: bool) {
        self.links.freeze(&self.sim, site, freezes);
        if let Site::Place(place) = site
            && let Some(agent) = self.agents.get(&place)
        {
            agent.freeze(freezes);
        }
    }
}
