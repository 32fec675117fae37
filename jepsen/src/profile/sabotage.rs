//! Tests the suite itself: runs a binary with a planted bug under the workloads and nemeses that should reveal it, seed
//! after seed, until a checker returns *false*.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio};
use std::time::Instant;

use anyhow::{Context as _, ensure};

use super::scenario::{self, Scenario};
use super::{PathArgs, broken_laws};

/// The environment variable that selects the planted bug.
const SABOTAGE_VARIABLE: &str = "BATON_SABOTAGE";

/// Each planted bug, and what should show it.
const ALL: [Scenario; 19] = [
    ("ack-before-commit", "effects,registers,storm", "leader", 30),
    ("send-before-commit", "effects", "partition", 50),
    ("skip-begin-gate", "effects", "partition,pause", 50),
    ("no-intent-fsync", "effects", "power/agent/applied", 25),
    ("retry-unknown", "effects", "kill", 30),
    ("ignore-fence", "fencing", "leader", 20),
    ("reuse-fence-after-restore", "effects,fencing", "restore", 25),
    ("stale-read", "effects,registers", "leader,partition", 30),
    ("wall-clock-lease", "effects", "clock/agent", 20),
    ("plain-flush", "effects,registers", "power", 40),
    ("empty-data-dir", "effects", "data/wipe", 25),
    ("drop-late-result", "effects", "leader,partition", 30),
    ("adopt-by-pid", "effects", "kill/host/pids-reused", 15),
    ("one-way-heartbeat", "effects", "replies/agent-unheard", 25),
    ("probe-before-quiescence", "probed", "pause/host/unapplied", 40),
    ("early-append-ack", "effects,registers", "power/coordinators/slow-sync", 30),
    ("any-silence", "teams", "region/restarted", 40),
    ("unconfirmed-isolation", "teams", "region/killed", 40),
    ("repeated-alert", "teams", "none", 20),
];

/// Flags of `sabotage`.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct SabotageArgs {
    /// Some of the planted bugs; without it all of them
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', value_parser = clap::builder::PossibleValuesParser::new(ALL.map(|(name, ..)| name)))]
    only: Vec<String>,
    /// How many seeds may pass before a bug counts as not caught
    #[arg(long, value_name = "N", default_value_t = 3)]
    seeds: u64,
    #[command(flatten)]
    place: PathArgs,
}

/// Tests the planted bugs one after the other, and prints which were caught.
///
/// # Errors
/// If a test cannot be started, or the binary carries no bug.
pub(crate) fn sabotage(flags: &SabotageArgs) -> anyhow::Result<ExitCode> {
    let binary = super::binary::find_sabotaged(flags.place.binary.as_deref())?;
    println!("| bug | workloads | nemeses | caught by | seeds | seconds |\n|---|---|---|---|---|---|");
    let mut missed = 0;
    for bug @ (name, workloads, nemeses, _) in ALL {
        if !flags.only.is_empty() && !flags.only.iter().any(|only| only == name) {
            continue;
        }
        let began = Instant::now();
        let (checkers, seeds) = hunt(bug, flags, &binary)?;
        missed += u32::from(checkers.is_empty());
        let caught = if checkers.is_empty() { "**not caught**".into() } else { checkers.join(", ") };
        let seconds = began.elapsed().as_secs();
        println!("| `{name}` | {workloads} | {nemeses} | {caught} | {seeds} | {seconds} |");
        std::io::stdout().flush()?;
    }
    Ok(ExitCode::from(u8::from(missed > 0)))
}

/// Returns the checkers that caught the bug, and how many seeds were tried.
fn hunt(bug: Scenario, flags: &SabotageArgs, binary: &Path) -> anyhow::Result<(Vec<String>, u64)> {
    for seed in 1..=flags.seeds {
        let folder = test(bug, seed, flags, binary)?;
        let checkers = broken_laws(&folder)?;
        if !checkers.is_empty() || seed == flags.seeds {
            return Ok((checkers, seed));
        }
    }
    anyhow::bail!("--seeds 0 tries nothing")
}

/// Runs one test in its own process, as in CI, and returns its folder.
fn test(planted: Scenario, seed: u64, flags: &SabotageArgs, binary: &Path) -> anyhow::Result<PathBuf> {
    let (bug, workloads, nemeses, seconds) = planted;
    let name = format!("sabotage-{bug}");
    let mut command =
        scenario::command((&name, workloads, nemeses, seconds), seed, binary, &flags.place.store)?;
    command.env(SABOTAGE_VARIABLE, bug).stdout(Stdio::null());
    command.status().context("a test cannot be started")?;
    let folder = super::newest(&flags.place.store.join(name))?;
    let log = fs::read_to_string(folder.join("logs/c1.log")).unwrap_or_default();
    ensure!(
        log.contains(&format!("planted bug `{bug}`")),
        "{} carries no planted bugs: build it with `cargo build -p baton-cli --features sabotage`",
        binary.display()
    );
    Ok(folder)
}
