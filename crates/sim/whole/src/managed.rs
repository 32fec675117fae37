//! Real coordinators and agents keep a database serving. Each round strikes the primary, and then kills the leader during the recovery.
//!
//! `database` has the servers, their clients and the laws. `host` runs an agent, and `keeper` the core of a keeper.

mod database;
mod host;
mod keeper;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use baton_client::{Client, Origin};
use turmoil::Sim;

use self::database::{Database, REGIONS, SERVICE, SharedDatabase};
use crate::coordinator::Setup;
use crate::scenario::{Scenario, Tally};
use crate::wire::SimulatedNetwork;
use crate::{agent, coordinator, people, play};

pub(crate) const SCENARIO: Scenario = Scenario { flag: "--managed", required: FAILOVERS, play };

const FAILOVERS: &str = "failovers";
const TICK: Duration = Duration::from_millis(4);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// A failover is over after this time.
const MAX_LEADER_DELAY_MS: u64 = 8000;
const SPEC: &str = "{failover: automatic, with: {port: 5432},
  sides: [{region: east, agent: a0, host: 10.0.0.1}, {region: west, agent: a1, host: 10.0.0.2}],
  commands: {status: [status], start: [start], stop: [stop], promote: [promote], follow: [follow]}}";

/// What happens to the primary.
#[derive(Debug, Clone, Copy)]
enum Fault {
    Crash,
    PowerCut,
    /// Only its clients still reach it.
    Partition,
}

struct Simulation<'a> {
    sim: Sim<'a>,
    database: SharedDatabase,
}

fn play(seed: u64, folder: PathBuf, tally: &Tally) -> turmoil::Result {
    let _clocks = mad_turmoil::time::SimClocksGuard::init();
    let (delay_ms, sync_ms) = (fastrand::u64(10..30), fastrand::u64(1..10));
    let setup = Setup { members: REGIONS.len(), delay_ms, sync_ms, snapshot_after: 40, folder };
    let mut simulation = Simulation::new(seed, &setup);
    let mut faults = [Fault::Crash, Fault::PowerCut, Fault::Partition];
    fastrand::shuffle(&mut faults);
    let played = faults.into_iter().try_for_each(|fault| simulation.play_round(fault, tally));
    // Dropping the simulation would end all hosts, which is not part of the simulation.
    std::mem::forget(simulation);
    played
}

async fn register() -> turmoil::Result {
    let servers = Vec::from_iter((0..REGIONS.len()).map(coordinator::address));
    let client = Client::connect_over(Arc::new(SimulatedNetwork), &servers)?;
    let source =
        format!("{{apiVersion: baton/v1, kind: Service, metadata: {{name: {SERVICE}}}, spec: {SPEC}}}");
    let origin = Origin { request_id: "file".into(), operator: "ana".into(), roles: Vec::new() };
    client.register_automation("service", &source, &origin).await?;
    Ok(())
}

impl Simulation<'_> {
    fn new(seed: u64, setup: &Setup) -> Self {
        let mut sim = play::network(seed, setup.delay_ms).tick_duration(TICK).build();
        let database = SharedDatabase::new();
        for (member, region) in REGIONS.into_iter().enumerate() {
            let database = database.clone();
            coordinator::start_with(&mut sim, setup, member, region.into(), move |_| {
                let database = database.clone();
                Arc::new(move |index, _, state| database.lock().note_state(index, state))
            });
        }
        (0..2).for_each(|side| host::start(&mut sim, &database, side));
        sim.client(people::NAME, register());
        Simulation { sim, database }
    }

    fn play_round(&mut self, fault: Fault, tally: &Tally) -> turmoil::Result {
        self.wait_for("a service that could fail over", Database::is_whole)?;
        let primary = self.database.lock().writer;
        self.set_fault(fault, primary, true);

        let due_ms = self.database.lock().now_ms + fastrand::u64(..MAX_LEADER_DELAY_MS);
        self.wait_for("the second fault", |database| database.now_ms >= due_ms || database.is_promoting)?;
        let leader = coordinator::name(self.database.lock().leader);
        self.sim.crash(leader.as_str());

        self.wait_for("writes while the faults last", Database::serves_all_clients)?;
        tally.count(if self.database.lock().writer == primary { "restarts" } else { FAILOVERS });
        self.sim.bounce(leader);
        self.set_fault(fault, primary, false);
        self.wait_for("a whole service after the faults", Database::is_whole)?;
        Ok(self.database.lock().check_loss()?)
    }

    /// Begins a fault, or repairs it. Only Baton starts a server.
    fn set_fault(&mut self, fault: Fault, side: usize, begins: bool) {
        match (fault, begins) {
            (Fault::Crash, true) => self.database.lock().servers[side].runs = false,
            (Fault::Crash, false) => {}
            (Fault::PowerCut, true) => {
                self.database.lock().servers[side].runs = false;
                self.sim.crash(agent::name(side));
            }
            (Fault::PowerCut, false) => self.sim.bounce(agent::name(side)),
            (Fault::Partition, _) => {
                self.database.lock().cut = begins.then_some(side);
                for member in (0..REGIONS.len()).map(coordinator::name) {
                    if begins {
                        self.sim.partition(agent::name(side), member);
                    } else {
                        self.sim.repair(agent::name(side), member);
                    }
                }
            }
        }
    }

    fn wait_for(&mut self, what: &str, holds: impl Fn(&Database) -> bool) -> turmoil::Result {
        let deadline = self.sim.elapsed() + RECOVERY_TIMEOUT;
        while self.sim.elapsed() < deadline {
            self.sim.step()?;
            let mut database = self.database.lock();
            database.advance(self.sim.elapsed().as_millis().try_into()?)?;
            if holds(&database) {
                return Ok(());
            }
        }
        Err(format!("waited {RECOVERY_TIMEOUT:?} for {what}").into())
    }
}
