//! `baton-sim`: plays ranges of seeds, one seed with its trace, or a script, and makes failing ones short.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use baton_engine::sabotage::{self, Bug};
use baton_sim::{Sabotage, Script, generate, play, play_range, shrink};
use clap::{Parser, ValueEnum};

/// The core of Baton under simulated faults.
#[derive(Debug, Parser)]
struct Arguments {
    /// Seeds to play, `A..B`.
    #[arg(long, default_value = "0..1000")]
    seeds: String,
    /// One seed.
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// A script, as a failing seed was printed.
    #[arg(long, conflicts_with_all = ["seeds", "seed"])]
    script: Option<PathBuf>,
    /// Print what happened.
    #[arg(long)]
    trace: bool,
    /// Make a failing script short.
    #[arg(long)]
    shrink: bool,
    /// Break a part of the simulated shell or a rule of the engine, by its name.
    #[arg(long)]
    sabotage: Option<String>,
}

fn main() -> anyhow::Result<ExitCode> {
    let arguments = Arguments::parse();
    // In debug builds a violated invariant of the engine panics; it is reported like any other violation.
    std::panic::set_hook(Box::new(|_| ()));
    let sabotage = arguments.sabotage.as_deref().map(plant).transpose()?.flatten();
    let script = match (&arguments.script, arguments.seed) {
        (Some(path), _) => Some(std::fs::read_to_string(path)?.parse()?),
        (None, seed) => seed.map(generate),
    };
    match script {
        Some(script) => play_one(&script, sabotage, &arguments),
        None => play_many(&arguments.seeds, sabotage, arguments.shrink),
    }
}

/// Finds what to break in the simulated shell. A rule of the engine is broken at once, in the whole process.
fn plant(name: &str) -> anyhow::Result<Option<Sabotage>> {
    let name = name.replace('-', "");
    if let Some(bug) = Bug::ALL.into_iter().find(|bug| format!("{bug:?}").eq_ignore_ascii_case(&name)) {
        sabotage::plant(bug);
        return Ok(None);
    }
    let all = Sabotage::value_variants();
    let found = all.iter().find(|one| format!("{one:?}").eq_ignore_ascii_case(&name));
    let found =
        found.with_context(|| format!("no sabotage `{name}`; there are {all:?} and {:?}", Bug::ALL))?;
    Ok(Some(*found))
}

fn play_one(script: &Script, sabotage: Option<Sabotage>, arguments: &Arguments) -> anyhow::Result<ExitCode> {
    let script = if arguments.shrink { shrink(script, sabotage) } else { script.clone() };
    let played = play(&script, sabotage, arguments.trace);
    println!("{script}");
    played.trace.iter().for_each(|line| println!("{line}"));
    println!("{}", played.totals);
    let Some(violation) = played.violation else { return Ok(ExitCode::SUCCESS) };
    println!("BROKEN {} at {} ms: {}", violation.law, violation.at_ms, violation.what);
    Ok(ExitCode::FAILURE)
}

fn play_many(seeds: &str, sabotage: Option<Sabotage>, make_short: bool) -> anyhow::Result<ExitCode> {
    let (from, to) = seeds.split_once("..").context("write seeds as `A..B`")?;
    let summary = play_range(from.parse()?..to.parse()?, sabotage, 20);
    for (seed, violation) in &summary.violations {
        println!("seed {seed} BROKEN {}: {}", violation.law, violation.what);
    }
    if let Some((seed, _)) = summary.violations.first().filter(|_| make_short) {
        println!("# seed {seed}\n{}", shrink(&generate(*seed), sabotage));
    }
    println!("{}", summary.marks);
    println!("never produced: {:?}", summary.marks.missing());
    println!("{}", serde_json::to_string(&summary.totals)?);
    println!("{}", summary.totals);
    Ok(if summary.violations.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
