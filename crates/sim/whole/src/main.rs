//! Simulates all of Baton under one seed: the real coordinators and agents, with openraft and gRPC. The network, disks
//! and machines are simulated, and so are time and randomness. Each seed runs in its own process and always gives the
//! same trace.
//!
//! `play` advances the network and the world in turn. `coordinator`, `agent` and `people` are the hosts, and `wire`,
//! `disk` and `links` are what they run on. The world comes from `baton-sim`: machines, supervisors, the target,
//! faults, people and all laws but `cluster_time`. `driver` plays seeds in separate processes. `changes` plays
//! changes of members instead, and `managed` a managed service. Each of these two is a `scenario`.

mod agent;
mod changes;
mod cluster_time;
mod coordinator;
mod disk;
mod driver;
mod links;
mod managed;
mod people;
mod play;
mod scenario;
mod script;
mod wire;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use rand::SeedableRng;
use rand::rngs::StdRng;

/// The whole of Baton under simulated faults.
#[derive(Debug, Parser)]
struct Args {
    /// Seeds to play, `A..B`, each in a process of its own.
    #[arg(long, default_value = "0..20")]
    seeds: String,
    /// One seed, in this process.
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// A script, as a failing seed was printed, in this process.
    #[arg(long, conflicts_with_all = ["seeds", "seed"])]
    script: Option<PathBuf>,
    /// Found a cluster and change its members, with interruptions and kills.
    #[arg(long, conflicts_with_all = ["script", "shrink", "twice", "require"])]
    changes: bool,
    /// Keep a managed database serving, while its hosts and the leader fail.
    #[arg(long, conflicts_with_all = ["script", "shrink", "twice", "require", "changes"])]
    managed: bool,
    /// Print what happened.
    #[arg(long)]
    trace: bool,
    /// Make a failing script short.
    #[arg(long)]
    shrink: bool,
    /// Play each seed twice, and compare the traces byte for byte.
    #[arg(long)]
    twice: bool,
    /// Seeds at the same time.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Rows of the matrix that have to be produced, or it is no pass: `M06,P04`.
    #[arg(long, value_delimiter = ',')]
    require: Vec<String>,
}

fn main() -> anyhow::Result<ExitCode> {
    // Before anything can draw a random number.
    let script = script::from_arguments(std::env::args());
    let seed = script.as_ref().map_or(0, |script| script.world.seed);
    mad_turmoil::rand::set_rng(StdRng::seed_from_u64(seed));
    fastrand::seed(seed);
    let arguments = Args::parse();
    if arguments.changes || arguments.managed {
        let scenario = if arguments.changes { changes::SCENARIO } else { managed::SCENARIO };
        return match script {
            Some(_) => scenario.play_and_print(seed, arguments.trace),
            None => scenario.play_seeds(&arguments.seeds, arguments.jobs),
        };
    }
    match script {
        Some(script) if arguments.shrink => driver::shrink(&script),
        Some(script) => play::play_and_print(&script, arguments.trace),
        None if arguments.twice => driver::play_twice(&arguments.seeds),
        None => driver::play_seeds(&arguments.seeds, &arguments.require, arguments.jobs),
    }
}

/// The result of one script, which its process prints in its last line.
#[derive(Debug, serde::Serialize, serde::Deserialize)]
struct Outcome {
    /// The name of the law that was broken, and what happened.
    broken: Option<(String, String)>,
    marks: baton_sim::marks::Marks,
    totals: baton_sim::Totals,
}

impl Outcome {
    fn new(played: &baton_sim::ScheduleResult) -> Outcome {
        let broken = played.violation.as_ref();
        Outcome {
            broken: broken.map(|one| (one.law.to_owned(), format!("at {} ms: {}", one.at_ms, one.what))),
            marks: played.marks.clone(),
            totals: played.totals.clone(),
        }
    }
}
