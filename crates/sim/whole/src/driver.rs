//! Plays scripts in separate processes, and adds up their results.

use std::io::Write;
use std::process::{Command, ExitCode, Output};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

use anyhow::{Context, bail};
use baton_sim::marks::Marks;
use baton_sim::{Script, Totals, shorten};
use rustix::time::{ClockId, clock_gettime};

use crate::Outcome;

/// The processor time of this process. The simulation does not control this clock.
pub(crate) fn cpu_seconds() -> f64 {
    let now = clock_gettime(ClockId::ProcessCPUTime);
    now.tv_sec as f64 + now.tv_nsec as f64 / 1e9
}

fn run_child(arguments: &[&str]) -> anyhow::Result<Output> {
    let program = std::env::current_exe()?;
    Command::new(program).args(arguments).output().context("a process for the seed cannot be started")
}

/// The result that a process prints in its last line. Without one, the process has crashed.
fn parse_outcome(output: &Output) -> Outcome {
    let text = String::from_utf8_lossy(&output.stdout);
    let last = text.lines().last().unwrap_or_default();
    serde_json::from_str(last).unwrap_or_else(|_| {
        let error = String::from_utf8_lossy(&output.stderr);
        let end = error.lines().last().unwrap_or("it printed nothing").to_owned();
        Outcome {
            broken: Some(("the process ended".into(), end)),
            marks: Marks::default(),
            totals: Totals::default(),
        }
    })
}

/// The processor time that a seed took, seconds.
fn parse_cpu_seconds(output: &Output) -> f64 {
    let text = String::from_utf8_lossy(&output.stderr);
    text.lines().last().and_then(|line| line.parse().ok()).unwrap_or_default()
}

pub(crate) fn parse_seeds(text: &str) -> anyhow::Result<std::ops::Range<u64>> {
    let (from, to) = text.split_once("..").context("write seeds as `A..B`")?;
    Ok(from.parse()?..to.parse()?)
}

/// Plays these seeds with these flags, `jobs` at a time, and passes on what each has printed.
pub(crate) fn for_each_seed(
    seeds: std::ops::Range<u64>,
    flags: &[&str],
    jobs: usize,
    record: impl FnMut(u64, Output) + Send,
) {
    let (next, record) = (AtomicU64::new(seeds.start), Mutex::new(record));
    thread::scope(|scope| {
        for _ in 0..jobs.max(1) {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    let Ok(output) = run_child(&[flags, &["--seed", &seed.to_string()]].concat()) else {
                        return;
                    };
                    record.lock().unwrap_or_else(PoisonError::into_inner)(seed, output);
                }
            });
        }
    });
}

/// Plays these seeds, `jobs` at a time.
pub(crate) fn play_seeds(seeds: &str, required: &[String], jobs: usize) -> anyhow::Result<ExitCode> {
    let seeds = parse_seeds(seeds)?;
    let (mut marks, mut totals, mut broken, mut cpu_s) =
        (Marks::default(), Totals::default(), Vec::new(), 0.0);
    for_each_seed(seeds.clone(), &[], jobs, |seed, output| {
        let played = parse_outcome(&output);
        marks.add(&played.marks);
        totals.add(&played.totals);
        cpu_s += parse_cpu_seconds(&output);
        if let Some((law, what)) = played.broken {
            println!("seed {seed} BROKEN {law} {what}");
            broken.push(seed);
        }
    });
    println!("{marks}");
    println!("{}", serde_json::to_string(&totals)?);
    let simulated_s = totals.simulated_ms as f64 / 1000.0;
    println!(
        "{totals}; {simulated_s:.0} simulated seconds in {cpu_s:.0} s of processor time: {:.1} times real time a core",
        simulated_s / cpu_s
    );
    let produced: Vec<String> = baton_sim::marks::Mark::ALL
        .into_iter()
        .filter(|mark| marks.has(*mark))
        .map(|mark| format!("{mark:?}"))
        .collect();
    let missing: Vec<&String> = required.iter().filter(|mark| !produced.contains(mark)).collect();
    if !missing.is_empty() {
        println!("required and never produced: {missing:?}");
    }
    let passed = broken.is_empty() && missing.is_empty() && totals.schedules == seeds.end - seeds.start;
    Ok(if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Plays each seed twice. The traces must be equal, byte for byte.
pub(crate) fn play_twice(seeds: &str) -> anyhow::Result<ExitCode> {
    for seed in parse_seeds(seeds)? {
        let number = seed.to_string();
        let play = || run_child(&["--seed", &number, "--trace"]);
        let (first, second) = (play()?.stdout, play()?.stdout);
        if first.len() < 1000 {
            bail!("seed {seed} has no trace: {}", String::from_utf8_lossy(&first));
        }
        if first != second {
            let (first, second) = (String::from_utf8_lossy(&first), String::from_utf8_lossy(&second));
            let differs = first.lines().zip(second.lines()).find(|(one, other)| one != other);
            println!("seed {seed} is not the same twice; the first line that differs: {differs:#?}");
            return Ok(ExitCode::FAILURE);
        }
        println!("seed {seed}: {} bytes, twice the same", first.len());
    }
    Ok(ExitCode::SUCCESS)
}

/// Shortens a failing script and prints it.
pub(crate) fn shrink(script: &Script) -> anyhow::Result<ExitCode> {
    let Some((law, _)) = play_in_child(script)?.broken else {
        println!("{script}");
        println!("no law is broken");
        return Ok(ExitCode::SUCCESS);
    };
    let fails = |candidate: &Script| {
        let played = play_in_child(candidate);
        played.is_ok_and(|played| played.broken.is_some_and(|(broken, _)| broken == law))
    };
    let short = shorten(script, fails);
    println!("{short}");
    if let Some((law, what)) = play_in_child(&short)?.broken {
        println!("# BROKEN {law} {what}");
    }
    Ok(ExitCode::FAILURE)
}

fn play_in_child(script: &Script) -> anyhow::Result<Outcome> {
    let mut file = tempfile::NamedTempFile::new()?;
    file.write_all(script.to_string().as_bytes())?;
    let path = file.path().to_string_lossy().into_owned();
    Ok(parse_outcome(&run_child(&["--script", &path])?))
}
