//! The CI profile: several tests, each in its own process and namespaces. Together they must reach minimum counts,
//! because a run with too few faults proves nothing.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use super::scenario::{self, Scenario};
use super::{PathArgs, TestArgs};
use crate::checker::Valid;
use crate::nemesis::{self, Fault, Nemesis};
use crate::summary::Summary;

const LEADER: Scenario = ("ci-leader", "effects,probed,undo,storm", "leader", 46);
const PARTITION: Scenario = ("ci-partition", "effects,registers,fencing", "partition", 48);
const TESTS: [Scenario; 7] = [
    LEADER,
    (
        "ci-kill",
        "effects,probed,undo",
        "kill/agent,kill/host,kill/supervisor,kill/leaders-region,kill/majority,kill/all,data,membership/transfer-leader,membership/replace",
        54,
    ),
    PARTITION,
    ("ci-power", "effects,registers,limits", "power,disk", 42),
    ("ci-pause", "effects,races,limits,registers,services", "pause,restart,clock", 42),
    ("ci-region", "isolation,effects", "region/killed,region/cut,region/half-heard", 50),
    ("ci-teams", "teams", "region/killed/with-another,region/cut,region/restarted/leader-killed", 38),
];

/// Runs only if a released binary is given. It uses the plans that both binaries support.
const UPGRADE: Scenario = ("ci-upgrade", "effects,probed,undo", "upgrade,leader", 45);

/// The tests whose cluster has certificates. Unoptimised handshakes are too slow to kill enough leaders in time. The
/// workload `races` needs several people, and a secured test has only one.
const SECURED: [&str; 3] = ["ci-partition", "ci-power", "ci-region"];

/// The minimum counts over all tests.
const MIN_LEADER_KILLS: u64 = 30;
const MIN_PARTITIONS: u64 = 20;
const MIN_POWER_CUTS: u64 = 6;
const MIN_NON_IDEMPOTENT_STEPS: u64 = 300;
const MIN_ISOLATIONS: u64 = 2;
const MIN_RESTARTS: u64 = 1;
const MIN_ALERTS: u64 = 5;

/// Extra rounds of tests, each with the next seed. They run if a slow machine had too few leader kills or partitions,
/// or missed a row of the matrix.
const MAX_EXTRA_ROUNDS: u64 = 3;

/// Rows of the matrix that the nemeses reach from outside; the others are the simulator's and the engine's scripts'.
const ROWS: [&str; 37] = [
    "M01", "M02", "M03", "M04", "M05", "M06", "M07", "A01", "A02", "A03", "A04", "A05", "A06", "A07", "A08",
    "A09", "A10", "P01", "P02", "P03", "P04", "P05", "Z01", "Z02", "Z03", "Z04", "Z05", "G01", "G02", "G03",
    "G04", "C01", "C02", "C03", "C04", "C05", "T01",
];

/// Runs all of them, and judges the sum.
///
/// # Errors
/// If a test cannot be started.
pub(crate) fn ci(flags: &TestArgs) -> anyhow::Result<ExitCode> {
    let mut series = Series::new(&flags.place)?;
    for test in TESTS {
        series.run(test, flags.seed)?;
    }
    if flags.place.from.is_some() {
        series.run(UPGRADE, flags.seed)?;
    }
    for more in 1..=MAX_EXTRA_ROUNDS {
        let (few_kills, few_partitions) =
            (series.sum.leader_kills < MIN_LEADER_KILLS, series.sum.partitions < MIN_PARTITIONS);
        if few_kills {
            series.run(LEADER, flags.seed + more)?;
        }
        if few_partitions {
            series.run(PARTITION, flags.seed + more)?;
        }
        let missed = missed_rows(&series.sum);
        if !missed.is_empty() {
            let cards = cards_of_rows(&missed).join(",");
            series.run(("ci-missed", "effects,probed,undo", &cards, 30), flags.seed + more)?;
        }
    }
    let Series { sum, mut worst, .. } = series;
    println!("== all\n{sum}");
    for shortfall in shortfalls(&sum) {
        println!("not enough: {shortfall}");
        worst = worst.max(Valid::Unknown);
    }
    println!("{}", worst.as_str());
    Ok(ExitCode::from(worst.exit_code()))
}

/// The automations of several teams while regions fail and return. The nemesis has more time than in CI.
const REGIONS: Scenario = ("regions", "teams", "region", 110);
const MIN_REGION_CHANGES: u64 = 200;

/// Runs tests with one seed after the other, until there were enough losses, returns and restarts of regions.
///
/// # Errors
/// If a test cannot be started.
pub(crate) fn regions(flags: &TestArgs) -> anyhow::Result<ExitCode> {
    let mut series = Series::new(&flags.place)?;
    let changes = |sum: &Summary| sum.lost + sum.returned + sum.restarted;
    for seed in flags.seed.. {
        let before = changes(&series.sum);
        series.run(REGIONS, seed)?;
        if changes(&series.sum) >= MIN_REGION_CHANGES || changes(&series.sum) == before {
            break;
        }
    }
    println!("== all\n{}\n{}", series.sum, series.worst.as_str());
    Ok(ExitCode::from(series.worst.exit_code()))
}

/// Several tests, one after the other.
struct Series<'a> {
    place: &'a PathArgs,
    binary: PathBuf,
    sum: Summary,
    worst: Valid,
}

impl Series<'_> {
    fn new(place: &PathArgs) -> anyhow::Result<Series<'_>> {
        let binary = super::binary::find(place.binary.as_deref())?;
        Ok(Series { place, binary, sum: Summary::default(), worst: Valid::True })
    }

    /// Runs one test in a process of its own, and adds its numbers and its verdict.
    fn run(&mut self, test: Scenario, seed: u64) -> anyhow::Result<()> {
        let (name, workloads, nemeses, _) = test;
        println!("== {name}: {workloads} with {nemeses}");
        let mut command = scenario::command(test, seed, &self.binary, &self.place.store)?;
        if SECURED.contains(&name) {
            command.arg("--secure");
        }
        if let Some(from) = self.place.from.as_ref().filter(|_| name == UPGRADE.0) {
            command.arg("--from").arg(from);
        }
        self.worst = self.worst.max(match command.status()?.code() {
            Some(0) => Valid::True,
            Some(1) => Valid::False,
            _ => Valid::Unknown,
        });
        match results(&self.place.store.join(name)) {
            Ok(summary) => self.sum.add(summary),
            Err(error) => println!("{name} left no results: {error:#}"),
        }
        Ok(())
    }
}

fn shortfalls(sum: &Summary) -> Vec<String> {
    let counts = [
        ("leader kills", sum.leader_kills, MIN_LEADER_KILLS),
        ("partitions", sum.partitions, MIN_PARTITIONS),
        ("power cuts", sum.power_cuts, MIN_POWER_CUTS),
        ("regions turned off", sum.turned_off, MIN_ISOLATIONS),
        ("regions restarted", sum.restarted, MIN_RESTARTS),
        ("alerts", sum.alerts, MIN_ALERTS),
        ("steps that must not be repeated", sum.once_steps, MIN_NON_IDEMPOTENT_STEPS),
    ];
    let few = counts.iter().filter(|(_, count, least)| count < least);
    let mut found: Vec<_> =
        few.map(|(what, count, least)| format!("{count} {what}, and {least} are wanted")).collect();
    let missed = missed_rows(sum);
    if !missed.is_empty() {
        found.push(format!("rows of the matrix that were not hit: {}", missed.join(" ")));
    }
    found
}

fn missed_rows(sum: &Summary) -> Vec<&'static str> {
    ROWS.into_iter().filter(|row| !sum.rows.contains(*row)).collect()
}

/// The names of the faults that put one of these rows to the test.
fn cards_of_rows(rows: &[&str]) -> Vec<&'static str> {
    let cards = nemesis::cards_of(&Nemesis::all());
    let reaches = |card: &&&Fault| card.rows.iter().any(|row| rows.contains(row));
    cards.iter().filter(reaches).map(|card| card.name).collect()
}

/// The numbers of the newest test of a name.
fn results(folder: &Path) -> anyhow::Result<Summary> {
    let results = super::results_of(&super::newest(folder)?)?;
    Ok(serde_json::from_value(results["summary"].clone())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_that_ci_asks_for_can_be_reached_by_a_fault_of_its_own() {
        for row in ROWS {
            assert!(!cards_of_rows(&[row]).is_empty(), "no fault reaches {row}");
        }
        assert_eq!(cards_of_rows(&["Z02"]), ["pause/supervisor/executing", "pause/host/granted"]);
    }
}
