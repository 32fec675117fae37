//! Implements the commands: one test, a replay, a check, shrinking, and the CI profile, which is several tests.

mod args;
mod binary;
mod ci;
mod sabotage;
mod scenario;
mod shrink;
mod tally;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use clap::ValueEnum as _;

use crate::checker::{self, NamedVerdict, Valid};
use crate::sandbox::{self, Sandbox};
use crate::store::{Store, Test};
use crate::summary::Summary;
use crate::test::Setup;
use crate::workload::Workload;
use crate::{edn, generator, nemesis, report};

pub(crate) use args::{PathArgs, Profile, TestArgs};
pub(crate) use ci::{ci, regions};
pub(crate) use sabotage::{SabotageArgs, sabotage};
pub(crate) use shrink::{ShrinkArgs, shrink};
pub(crate) use tally::{TallyArgs, tally};

/// Runs one test with the given flags.
///
/// # Errors
/// If the suite itself could not do its work.
pub(crate) fn run_one(flags: &TestArgs) -> anyhow::Result<ExitCode> {
    let binary = binary::find(flags.place.binary.as_deref())?;
    let sandbox = sandbox::enter()?;
    let mut random = fastrand::Rng::with_seed(flags.seed);
    let (mut cards, insisted) = flags.cards();
    if flags.profile == Profile::Soak {
        cards = generator::swarm(&cards, &mut random);
    }
    let rounds = generator::rounds(&cards, &mut random);
    let nemeses = nemesis::names(&cards);
    let workloads = flags.workloads();
    let test = Test {
        name: flags.name.clone(),
        seed: flags.seed,
        workloads: workloads.iter().map(|workload| workload.name()).collect(),
        nemeses: nemeses.clone(),
        insisted: if insisted { nemeses } else { Vec::new() },
        time_limit_ms: flags.time_limit.as_millis() as u64,
        round_trip_ms: flags.wan.as_millis() as u64,
        jitter_ms: flags.jitter.as_millis() as u64,
        secure: flags.secure,
        ..Test::default()
    };
    let from = binary::released(&flags.place)?;
    run_test(Setup { test, rounds, workloads, binary, from, sandbox }, &flags.place)
}

/// Repeats a test with its stored schedule of faults.
///
/// # Errors
/// If it is not there, or the suite itself could not do its work.
pub(crate) fn replay(folder: &Path, place: &PathArgs) -> anyhow::Result<ExitCode> {
    let old = Store { folder: folder.to_owned() };
    let (test, rounds) = (old.read_test()?, old.read_plan()?);
    let binary = binary::find(place.binary.as_deref())?;
    let sandbox = sandbox::enter()?;
    let workloads = test.workloads.iter().filter_map(|name| Workload::from_str(name, false).ok()).collect();
    let from = binary::released(place)?;
    run_test(Setup { test, rounds, workloads, binary, from, sandbox }, place)
}

fn run_test(mut setup: Setup, place: &PathArgs) -> anyhow::Result<ExitCode> {
    let store = Store::create(&place.store, &setup.test.name)?;
    setup.test.sandbox = match &setup.sandbox {
        Sandbox::Isolated => "isolated".into(),
        Sandbox::Loopback(why) => {
            eprintln!("on the loopback device, without partitions, power cuts and full disks: {why}");
            why.clone()
        }
    };
    setup.test.again = format!("cargo run --release -p baton-jepsen -- replay {}", store.folder.display());
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    // Run on this thread, because child processes die with the thread that started them.
    let verdicts = runtime.block_on(crate::test::run(setup, &store))?;
    drop(runtime);
    conclude(&store, &verdicts)
}

/// Writes the verdicts and the report page, and prints the verdicts.
fn conclude(store: &Store, verdicts: &[NamedVerdict]) -> anyhow::Result<ExitCode> {
    let evidence = store.evidence("history.edn")?;
    let overall = checker::overall(verdicts);
    let summary = Summary::of(&evidence);
    let values: Vec<_> = verdicts.iter().map(|(checker, verdict)| verdict.value(checker)).collect();
    let results = serde_json::json!({"valid": overall.as_str(), "checkers": values, "summary": serde_json::to_value(&summary)?});
    store.write("results.edn", &edn::encode(&results))?;
    let page = report::page(&store.read_test().unwrap_or_default(), &evidence, verdicts);
    store.write("index.html", &page)?;
    println!("{summary}");
    print_verdicts(verdicts);
    println!("{}  {}", overall.as_str(), store.path("index.html").display());
    Ok(ExitCode::from(overall.exit_code()))
}

fn print_verdicts(verdicts: &[NamedVerdict]) {
    for (checker, verdict) in verdicts {
        println!("  {:<8} {checker:<14} {}", verdict.valid.as_str(), verdict.note);
        for finding in verdict.findings.iter().take(8) {
            println!("           {finding}");
        }
        if verdict.findings.len() > 8 {
            println!("           and {} more", verdict.findings.len() - 8);
        }
    }
}

/// The newest test of a name.
fn newest(folder: &Path) -> anyhow::Result<PathBuf> {
    let mut tests: Vec<PathBuf> =
        std::fs::read_dir(folder)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>()?;
    tests.sort();
    tests.pop().context("there is none")
}

/// Reads `results.edn` of a test.
fn results_of(test: &Path) -> anyhow::Result<serde_json::Value> {
    edn::read_first(&std::fs::read_to_string(test.join("results.edn"))?)
}

/// The laws that a test found broken. One that the suite could not finish has found none.
fn broken_laws(folder: &Path) -> anyhow::Result<Vec<String>> {
    if !folder.join("results.edn").exists() {
        return Ok(Vec::new());
    }
    let results = results_of(folder)?;
    let verdicts = results["checkers"].as_array().cloned().unwrap_or_default();
    let wrong = verdicts.iter().filter(|verdict| verdict["valid"] == "false");
    Ok(wrong.filter_map(|verdict| verdict["checker"].as_str().map(str::to_owned)).collect())
}

/// Judges a history again.
///
/// # Errors
/// If it cannot be read.
pub(crate) fn check(history: &Path) -> anyhow::Result<ExitCode> {
    let name = history.file_name().context("a file is expected")?.to_string_lossy().into_owned();
    let folder = history.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let store = Store { folder: folder.to_owned() };
    let evidence = store.evidence(&name)?;
    let mut verdicts = checker::all(&evidence);
    if evidence.last.is_none() {
        // A history alone contains neither the cluster's final state nor the faults.
        verdicts.retain(|(checker, verdict)| verdict.valid != Valid::Unknown || *checker == "linearizable");
    }
    let overall = checker::overall(&verdicts);
    print_verdicts(&verdicts);
    println!("{}", overall.as_str());
    Ok(ExitCode::from(overall.exit_code()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_a_checker_that_says_false_has_caught_a_bug() {
        let folder = std::env::temp_dir().join(format!("baton-jepsen-sabotage-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        assert!(broken_laws(&folder).unwrap().is_empty(), "no results");
        let verdict = |name: &str, valid: &str| format!("{{:checker \"{name}\" :valid \"{valid}\"}}");
        let checkers = [verdict("tokens", "false"), verdict("faults", "unknown"), verdict("order", "true")];
        fs::write(folder.join("results.edn"), format!("{{:checkers [{}]}}", checkers.join(" "))).unwrap();
        assert_eq!(broken_laws(&folder).unwrap(), ["tokens"]);
        fs::remove_dir_all(&folder).unwrap();
    }
}
