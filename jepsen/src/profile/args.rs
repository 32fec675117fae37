//! The flags that define a test, and say where things are.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;

use crate::nemesis::{self, Fault, Nemesis};
use crate::workload::Workload;

/// Which profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Profile {
    /// One test, defined by the other flags
    One,
    /// Seven tests that reach every nemesis, in less than eight minutes, with least counts of faults, and an eighth with `--from`
    Ci,
    /// One test with nemeses drawn from the seed; `scripts/soak` repeats it
    Soak,
    /// Tests of several teams, each with the next seed, until regions were lost, back and restarted 200 times, among alerts
    Regions,
}

/// Where things are.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct PathArgs {
    /// The baton binary; without it the one beside this program, which cargo brings up to date
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
    /// A released baton that the cluster begins with; the nemesis `upgrade` replaces it by the other one, and puts it back
    #[arg(long, value_name = "PATH")]
    pub(crate) from: Option<PathBuf>,
    /// Where tests are kept
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub(crate) store: PathBuf,
}

/// Flags of `test`.
#[derive(Debug, clap::Args)]
pub(crate) struct TestArgs {
    /// What clients do: `all`, or some of them
    #[arg(long, value_name = "W,…", value_delimiter = ',', default_value = "all", value_parser = workloads)]
    pub(crate) workload: Vec<Vec<Workload>>,
    /// What goes wrong: `all`, `none`, some of them, or some of their cards (`power/agent`, `pause/host/executing`)
    #[arg(long, value_name = "F,…", value_delimiter = ',', default_value = "all", value_parser = cards)]
    pub(crate) nemesis: Vec<Vec<&'static Fault>>,
    /// How much of it
    #[arg(long, value_enum, default_value_t = Profile::One)]
    pub(crate) profile: Profile,
    /// Chooses the faults and what clients ask
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    /// How long clients and faults run: 45s, 10m
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = duration)]
    pub(crate) time_limit: Duration,
    /// How far regions are from each other all the time: a round trip (20ms, 80ms, 200ms)
    #[arg(long, value_name = "TIME", default_value = "0ms", value_parser = duration)]
    pub(crate) wan: Duration,
    /// How much longer a round trip may take
    #[arg(long, value_name = "TIME", default_value = "0ms", value_parser = duration)]
    pub(crate) jitter: Duration,
    /// With certificates: all connections use TLS
    #[arg(long)]
    pub(crate) secure: bool,
    /// The test's name in the store
    #[arg(long, default_value = "one")]
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) place: PathArgs,
}

fn workloads(text: &str) -> Result<Vec<Workload>, String> {
    let all = Workload::value_variants();
    if text == "all" {
        // Keepers need namespaces and the newest cluster version.
        return Ok(all.iter().copied().filter(|one| *one != Workload::Lease).collect());
    }
    let unknown = |_| unknown(text, &all.iter().map(|one| one.name()).collect::<Vec<_>>().join(", "));
    Ok(vec![Workload::from_str(text, true).map_err(unknown)?])
}

fn cards(text: &str) -> Result<Vec<&'static Fault>, String> {
    match text {
        "all" => Ok(nemesis::cards_of(&Nemesis::all())),
        "none" => Ok(Vec::new()),
        one => Some(nemesis::cards_below(one))
            .filter(|cards| !cards.is_empty())
            .ok_or_else(|| unknown(one, &Nemesis::EVERY.map(Nemesis::name).join(", "))),
    }
}

fn unknown(word: &str, names: &str) -> String {
    format!("there is no `{word}`: all, {names}")
}

fn duration(text: &str) -> Result<Duration, String> {
    let (digits, unit) =
        text.split_at(text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len()));
    let ms = match unit {
        "ms" => 1,
        "s" => 1000,
        "m" => 60_000,
        "h" => 3_600_000,
        _ => return Err("a number with a unit is expected: 80ms, 45s, 10m, 1h".into()),
    };
    digits.parse::<u64>().map(|count| Duration::from_millis(count * ms)).map_err(|error| error.to_string())
}

impl TestArgs {
    /// The workloads, each once.
    pub(crate) fn workloads(&self) -> Vec<Workload> {
        let asked = self.workload.concat();
        Workload::value_variants().iter().copied().filter(|workload| asked.contains(workload)).collect()
    }

    /// The selected faults without duplicates, and whether they were requested by name.
    pub(crate) fn cards(&self) -> (Vec<&'static Fault>, bool) {
        let every = nemesis::cards_of(&Nemesis::all()).len();
        let all = self.nemesis.iter().any(|some| some.len() == every);
        let asked = self.nemesis.concat();
        let cards = nemesis::cards_of(&Nemesis::EVERY);
        (cards.into_iter().filter(|card| asked.contains(card)).collect(), !all)
    }
}
