//! Founds a cluster and changes its members, while commands are interrupted and coordinators are killed. The world of
//! `baton-sim` has a fixed number of members, so this has hosts and laws of its own.
//!
//! `machines` starts and kills coordinators, `operator` changes the members, and `laws` says what must hold.

mod laws;
mod machines;
mod operator;

use std::path::PathBuf;
use std::time::Duration;

use self::machines::{Hosts, Machines};
use self::operator::Operator;
use crate::coordinator::Setup;
use crate::scenario::{Scenario, Tally};
use crate::{people, play};

pub(crate) const SCENARIO: Scenario = Scenario { flag: "--changes", required: laws::PROMISES, play };

/// Most of the time here is spent waiting for timeouts, and each step costs processor time.
const TICK: Duration = Duration::from_millis(4);

fn play(seed: u64, folder: PathBuf, tally: &Tally) -> turmoil::Result {
    let setup = Setup {
        members: [3, 2, 3, 1, 5][(seed % 5) as usize],
        delay_ms: fastrand::u64(5..10),
        sync_ms: fastrand::u64(1..10),
        snapshot_after: [4, 15, 70][(seed % 3) as usize],
        folder,
    };
    let _clocks = mad_turmoil::time::SimClocksGuard::init();
    let mut sim = play::network(seed, setup.delay_ms).tick_duration(TICK).build();
    let machines = Machines::default();
    let operator = Operator::new(machines.clone(), setup.clone(), tally.clone());
    sim.client(people::NAME, async { Ok(operator.work().await?) });
    let mut hosts = Hosts::new(machines, setup);
    let played = loop {
        match sim.step() {
            Ok(false) => hosts.execute_orders(&mut sim),
            ended => break ended.map(drop),
        }
    };
    // Dropping the simulation would end all hosts, which is not part of the simulation.
    std::mem::forget(sim);
    played
}
