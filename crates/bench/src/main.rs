//! Measures Baton and the systems that a user would choose instead, in one run on one machine. Compare the ratios: the
//! absolute figures depend on the machine. All processes are real, have durable logs, and listen on loopback. Nothing
//! here is a test, so a slow machine fails nothing.
//!
//! | question | where it is answered |
//! |---|---|
//! | How many commands are committed per second? | `commands` |
//! | How many steps are done per second, and how long does one take? | `steps`; `against` compares two builds |
//! | Where does the time of one step go? | `trace` |
//! | How long does a takeover or a restart take? | `takeover`, `restart` |
//! | How long do the services of a lost region take to move? | `region` |
//! | What do large runs cost? | `large`, `growth` |
//! | What does a long history cost? | `idle`, `scale`, `join` |
//! | What do thousands of agents cost? | `agents`; `crowd` simulates them |
//! | What do certificates and distance cost? | `secured`, `wan` |
//! | What is Baton compared with? | `disk`, `etcd`, `peers` (Restate and DBOS), `bare` |
//! | Which plans are run, and by how many clients? | `plans`, `load`; `requests` starts the runs |
//! | How are the clusters started? | `local_cluster`; `wan_cluster`, with `delay` between its regions; `process` |
//! | How are results computed and shown? | `figures`, `machine`, `report`, `plot` |

mod against;
mod agents;
mod bare;
mod commands;
mod crowd;
mod delay;
mod disk;
mod etcd;
mod figures;
mod growth;
mod idle;
mod join;
mod large;
mod load;
mod local_cluster;
mod machine;
#[path = "../../cli/src/local/parent_death.rs"]
mod parent_death;
mod peers;
mod plans;
mod plot;
mod process;
mod region;
mod report;
mod requests;
mod restart;
mod scale;
mod secured;
mod steps;
mod takeover;
mod trace;
mod wan;
mod wan_cluster;

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::TypedValueParser as _;
use clap::{Parser, ValueEnum, value_parser};

use report::Report;

/// The same allocator as in `baton`, because thousands of simulated agents share a process.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures Baton and its peers side by side and prints one table.
#[derive(Clone, Parser)]
#[command(version, about, long_about = None)]
struct BenchArgs {
    /// Only these parts
    #[arg(long, value_name = "PART,…", value_delimiter = ',')]
    only: Vec<Part>,
    /// The binary to measure; built with --profile dist
    #[arg(long, value_name = "FILE", default_value = "target/dist/baton")]
    binary: PathBuf,
    /// Measure only steps, in turns with this other program
    #[arg(long, value_name = "PROGRAM", conflicts_with = "only")]
    against: Option<PathBuf>,
    /// The program that measures other engines; crates/bench/peers/install builds it
    #[arg(long, value_name = "FILE", default_value = "target/release/baton-peers")]
    peers: PathBuf,
    /// Seconds that each load runs
    #[arg(long = "seconds", value_name = "S", default_value = "5")]
    #[arg(value_parser = value_parser!(u64).map(Duration::from_secs))]
    span: Duration,
    /// Leaders to kill
    #[arg(long, value_name = "N", default_value_t = 50)]
    kills: usize,
    /// Runs that have ended before the part `scale` measures
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    runs: usize,
    /// Services of the part `region`
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "20,200,1000", value_parser = at_least_one)]
    services: Vec<usize>,
    /// Managed services of the part `region`
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "250,1000,2500", value_parser = at_least_one)]
    managed_services: Vec<usize>,
    /// Seconds between two calls of their `status`
    #[arg(long, value_name = "SECONDS,…", value_delimiter = ',', default_value = "10,2")]
    every: Vec<u64>,
    /// How many of them share a simulated host
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = at_least_one)]
    services_per_host: usize,
    /// Agents of the part `agents`
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = at_least_one)]
    agents: usize,
    /// How many of these share one connection; real agents have one each
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = at_least_one)]
    agents_a_connection: usize,
    /// The coordinators' `--distance` in the part `wan`; by default, the one that fits each distance
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
    /// The coordinators' `--config` in the part `wan`
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Where the data folders go; their disk is the one that is measured
    #[arg(long, value_name = "DIR", default_value = "target/bench")]
    dir: PathBuf,
    /// Where the table (bench.json, bench.svg) is written
    #[arg(long, value_name = "DIR", default_value = "target/bench")]
    out: PathBuf,
    /// Run simulated agents instead of measuring
    #[arg(long, hide = true)]
    crowd: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Committed commands, beside etcd's puts
    Commands,
    /// Whole steps, from grant to committed outcome
    Steps,
    /// Where the time of one step goes
    Trace,
    /// From the leader's death to the next step
    Takeover,
    /// From a start to serving
    Restart,
    /// Memory and disk
    Idle,
    /// Steps that wait for the same thing, more and more of them
    Growth,
    /// A long history and many active runs
    Scale,
    /// Thousands of idle agents
    Agents,
    /// What certificates cost
    Secured,
    /// The services of a lost region: with handwritten plans beside xargs, and managed ones
    Region,
    /// Only the managed ones
    Managed,
    /// Regions that are far apart
    Wan,
}

impl Part {
    async fn measure(self, bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
        match self {
            Part::Commands => commands::measure(bench, report).await,
            Part::Steps => steps::measure(bench, report).await,
            Part::Trace => trace::measure(bench, report).await,
            Part::Takeover => takeover::measure(bench, report).await,
            Part::Restart => restart::measure(bench, report).await,
            Part::Idle => idle::measure(bench, report).await,
            Part::Growth => growth::measure(bench, report).await,
            Part::Scale => scale::measure(bench, report).await,
            Part::Agents => agents::measure(bench, report).await,
            Part::Secured => secured::measure(bench, report).await,
            Part::Region => region::measure(bench, report).await,
            Part::Managed => region::measure_managed(bench, report).await,
            Part::Wan => wan::measure(bench, report).await,
        }
    }
}

fn at_least_one(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|number| *number > 0).ok_or_else(|| "a number above 0 is expected".into())
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let mut bench = BenchArgs::parse();
    if let Some(agent_group) = bench.crowd {
        return serde_json::from_str::<crowd::AgentGroup>(&agent_group)?.run().await;
    }
    std::fs::create_dir_all(&bench.dir)?;
    std::fs::create_dir_all(&bench.out)?;
    for path in [&mut bench.binary, &mut bench.dir].into_iter().chain(&mut bench.config) {
        *path = path.canonicalize()?;
    }
    let mut report = Report::new(machine::describe(&bench.dir)?);
    if let Some(program) = &bench.against {
        let other = BenchArgs { binary: program.canonicalize()?, ..bench.clone() };
        against::measure(&bench, &other, &mut report).await?;
    } else {
        let is_wanted =
            |part: &&Part| bench.only.is_empty() && **part != Part::Managed || bench.only.contains(part);
        for part in Part::value_variants().iter().filter(is_wanted) {
            part.measure(&bench, &mut report).await?;
        }
    }
    report.write(&bench.out)?;
    print!("{}", report.table());
    Ok(())
}
