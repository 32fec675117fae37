//! Founds a cluster and changes its members, while commands are interrupted and coordinators are killed. The world of
//! `baton-sim` has a fixed number of members, so this has hosts and laws of its own.
//!
//! `machines` starts and kills coordinators, `operator` changes the members, and `laws` says what must hold.

mod laws;
mod machines;
mod operator;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use self::machines::{Hosts, Machines};
use self::operator::Operator;
use crate::coordinator::Setup;
use crate::{driver, people, play};

/// Most of the time here is spent waiting for timeouts, and each step costs processor time.
const TICK: Duration = Duration::from_millis(4);

/// How often each thing happened.
#[derive(Debug, Clone, Default)]
struct Tally(Rc<RefCell<BTreeMap<String, u64>>>);

impl Tally {
    fn count(&self, what: &str) {
        *self.0.borrow_mut().entry(what.to_owned()).or_default() += 1;
    }
}

/// Plays a seed in this process. The last line has the counts.
pub(crate) fn play_and_print(seed: u64, traced: bool) -> anyhow::Result<ExitCode> {
    if traced {
        let format = tracing_subscriber::fmt().with_env_filter(play::LOG_FILTER);
        format.without_time().with_ansi(false).init();
    }
    let folder = std::env::temp_dir().join(format!("baton-whole-{}", std::process::id()));
    let setup = Setup {
        members: [3, 2, 3, 1, 5][(seed % 5) as usize],
        delay_ms: fastrand::u64(5..10),
        sync_ms: fastrand::u64(1..10),
        snapshot_after: [4, 15, 70][(seed % 3) as usize],
        folder: folder.clone(),
    };
    let tally = Tally::default();
    let played = play(seed, setup, &tally);
    let _ = std::fs::remove_dir_all(&folder);
    if let Err(broken) = &played {
        println!("BROKEN {broken}");
    }
    println!("{}", serde_json::to_string(&*tally.0.borrow())?);
    Ok(if played.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn play(seed: u64, setup: Setup, tally: &Tally) -> turmoil::Result {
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

/// Plays each of these seeds in a process of its own, and adds up the counts.
pub(crate) fn play_seeds(seeds: &str, jobs: usize) -> anyhow::Result<ExitCode> {
    let (seeds, mut sum, mut passed) = (driver::parse_seeds(seeds)?, BTreeMap::<String, u64>::new(), 0);
    driver::for_each_seed(seeds.clone(), &["--changes"], jobs, |seed, output| {
        let text = String::from_utf8_lossy(&output.stdout);
        if !output.status.success() {
            let broken = text.lines().find(|line| line.starts_with("BROKEN"));
            println!("seed {seed} {}", broken.unwrap_or(&String::from_utf8_lossy(&output.stderr)));
        }
        passed += u64::from(output.status.success());
        let counts = serde_json::from_str::<BTreeMap<String, u64>>(text.lines().last().unwrap_or_default());
        counts.into_iter().flatten().for_each(|(what, count)| *sum.entry(what).or_default() += count);
    });
    sum.iter().for_each(|(what, count)| println!("{count:6} {what}"));
    let is_pass = passed == seeds.end - seeds.start && sum.contains_key(laws::PROMISES);
    Ok(if is_pass { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
