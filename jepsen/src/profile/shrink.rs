//! Shrinks a failing test: fewer faults, then fewer workloads, then less time, as long as the same law is broken. Real
//! processes are not deterministic, so a candidate is repeated, and counts if it fails once.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};

use anyhow::ensure;

use super::{PathArgs, broken_laws};
use crate::edn;
use crate::generator::Round;
use crate::history::{Kind, Op};
use crate::store::{Store, Test};

/// Flags of `shrink`.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct ShrinkArgs {
    /// Its folder in the store
    #[arg(value_name = "STORE_DIR")]
    folder: PathBuf,
    /// How often a candidate is tried before it counts as harmless
    #[arg(long, value_name = "N", default_value_t = 5)]
    repeat: u32,
    #[command(flatten)]
    place: PathArgs,
}

/// A test that may still fail.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Candidate {
    rounds: Vec<Round>,
    workloads: Vec<String>,
    time_limit_ms: u64,
}

struct Shrinker<'a> {
    flags: &'a ShrinkArgs,
    binary: PathBuf,
    test: Test,
    /// The laws that were broken.
    wanted: BTreeSet<String>,
    tests: u32,
    /// The folder of the smallest test that failed.
    smallest: PathBuf,
}

/// The time that a round may need beyond its own durations, to wait for its condition and for the next leader.
const ROUND_MS: u64 = 4000;
/// How long clients continue after the last fault of a candidate began.
const AFTERWARDS_MS: u64 = 4000;
const MIN_DURATION_MS: u64 = 2000;

/// Shrinks a failing test, and prints the path of the smallest one.
///
/// # Errors
/// If the test broke no law, or the suite itself could not do its work.
pub(crate) fn shrink(flags: &ShrinkArgs) -> anyhow::Result<ExitCode> {
    let old = Store { folder: flags.folder.clone() };
    let test = old.read_test()?;
    let wanted: BTreeSet<_> = broken_laws(&flags.folder)?.into_iter().collect();
    ensure!(!wanted.is_empty(), "{} broke no law: there is nothing to shrink", flags.folder.display());
    let began = round_start_times(&old.evidence("history.edn")?.history);
    let mut rounds = old.read_plan()?;
    rounds.truncate(began.len());
    let time_limit_ms =
        began.last().map_or(test.time_limit_ms, |at| at + AFTERWARDS_MS).min(test.time_limit_ms);
    let whole = Candidate { rounds, workloads: test.workloads.clone(), time_limit_ms };
    let binary = super::binary::find(flags.place.binary.as_deref())?;
    let smallest = flags.folder.clone();
    let mut shrinker = Shrinker { flags, binary, test, wanted, tests: 0, smallest };
    let minimal = shrinker.minimize(whole)?;
    println!(
        "{} faults, {} and {} s are enough, after {} tests: {}",
        minimal.rounds.iter().map(|round| round.cards.len()).sum::<usize>(),
        minimal.workloads.join(" and "),
        minimal.time_limit_ms / 1000,
        shrinker.tests,
        shrinker.smallest.display()
    );
    for round in &minimal.rounds {
        println!("  {} for {} ms", round.cards.join(" and "), round.hold_ms);
    }
    Ok(ExitCode::SUCCESS)
}

/// The start time of each round that ran, in milliseconds.
fn round_start_times(history: &[Op]) -> Vec<u64> {
    let mut begun = Vec::new();
    let mut first = true;
    for op in history {
        match (&*op.f, op.kind) {
            ("fault", Kind::Invoke) if first => {
                begun.push(op.time / 1_000_000);
                first = false;
            }
            ("healed", _) => first = true,
            _ => {}
        }
    }
    begun
}

impl Shrinker<'_> {
    fn minimize(&mut self, mut minimal: Candidate) -> anyhow::Result<Candidate> {
        let cards = split_rounds(&minimal.rounds);
        let with = |cards: &[Round], minimal: &Candidate| Candidate {
            rounds: cards.to_vec(),
            time_limit_ms: minimal.time_limit_ms.min(time_for(cards)),
            ..minimal.clone()
        };
        let cards = ddmin(cards, |cards| self.fails(&with(cards, &minimal)))?;
        minimal = with(&cards, &minimal);
        let with = |workloads: &[String]| Candidate { workloads: workloads.to_vec(), ..minimal.clone() };
        minimal.workloads = ddmin(minimal.workloads.clone(), |workloads| self.fails(&with(workloads)))?;
        while minimal.time_limit_ms / 2 >= MIN_DURATION_MS {
            let shorter = Candidate { time_limit_ms: minimal.time_limit_ms / 2, ..minimal.clone() };
            if !self.fails(&shorter)? {
                break;
            }
            minimal = shorter;
        }
        Ok(minimal)
    }

    /// Whether it fails at least once, by one of the laws that the first one broke.
    fn fails(&mut self, candidate: &Candidate) -> anyhow::Result<bool> {
        for _ in 0..self.flags.repeat {
            let folder = self.test(candidate)?;
            if broken_laws(&folder)?.iter().any(|law| self.wanted.contains(law)) {
                let before = std::mem::replace(&mut self.smallest, folder);
                if before != self.flags.folder {
                    fs::remove_dir_all(before)?;
                }
                return Ok(true);
            }
            fs::remove_dir_all(folder)?;
        }
        Ok(false)
    }

    /// Runs one test in its own process, and returns its folder.
    fn test(&mut self, candidate: &Candidate) -> anyhow::Result<PathBuf> {
        self.tests += 1;
        let Candidate { rounds, workloads, time_limit_ms } = candidate.clone();
        let seconds = time_limit_ms / 1000;
        println!("test {}: {} rounds, {}, {seconds} s", self.tests, rounds.len(), workloads.join(","));
        let base = &self.flags.place.store;
        let name = format!("{}-shrunk", self.test.name);
        let case = base.join(&name).join("case");
        let test = Test { name: name.clone(), workloads, time_limit_ms, ..self.test.clone() };
        fs::create_dir_all(&case)?;
        fs::write(case.join("test.edn"), edn::encode(&serde_json::to_value(test)?))?;
        fs::write(case.join("plan.edn"), edn::encode_lines(&rounds)?)?;
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("replay").arg(&case).arg("--binary").arg(&self.binary).arg("--store").arg(base);
        command.stdout(Stdio::null()).stderr(Stdio::null()).status()?;
        fs::remove_dir_all(&case)?;
        super::newest(&base.join(name))
    }
}

/// A time limit that is long enough for these rounds.
fn time_for(rounds: &[Round]) -> u64 {
    rounds.iter().map(|round| round.hold_ms + round.gap_ms + ROUND_MS).sum::<u64>() + AFTERWARDS_MS
}

/// Splits the rounds so that each has one fault.
fn split_rounds(rounds: &[Round]) -> Vec<Round> {
    let alone = |round: &Round, card: &String| Round { cards: vec![card.clone()], ..round.clone() };
    rounds.iter().flat_map(|round| round.cards.iter().map(move |card| alone(round, card))).collect()
}

/// Zeller's delta debugging: repeatedly keeps a part, or all but a part, that still fails, until nothing can be
/// removed.
fn ddmin<T: Clone>(
    mut items: Vec<T>,
    mut fails: impl FnMut(&[T]) -> anyhow::Result<bool>,
) -> anyhow::Result<Vec<T>> {
    let mut parts = 2;
    'smaller: while items.len() > 1 {
        let size = items.len().div_ceil(parts);
        for part in items.chunks(size) {
            if fails(part)? {
                (items, parts) = (part.to_vec(), 2);
                continue 'smaller;
            }
        }
        for from in (0..items.len()).step_by(size).filter(|_| parts > 2) {
            let to = (from + size).min(items.len());
            let rest = [&items[..from], &items[to..]].concat();
            if fails(&rest)? {
                (items, parts) = (rest, (parts - 1).max(2));
                continue 'smaller;
            }
        }
        if size == 1 {
            break;
        }
        parts = (parts * 2).min(items.len());
    }
    Ok(items)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_needed_stays_and_nothing_else() {
        let needs = |wanted: &'static [u8]| {
            let mut tests = 0;
            let minimal = ddmin((0..40).collect(), |some: &[u8]| {
                tests += 1;
                Ok(wanted.iter().all(|one| some.contains(one)))
            });
            (minimal.unwrap(), tests)
        };
        assert_eq!(needs(&[17]).0, [17]);
        assert_eq!(needs(&[3, 31]).0, [3, 31]);
        assert_eq!(needs(&[0, 20, 39]).0, [0, 20, 39]);
        assert!(needs(&[17]).1 < 15, "{}", needs(&[17]).1);
    }

    #[test]
    fn rounds_are_counted_by_their_beginnings() {
        let fault = |time: u64, kind: &str| {
            format!(
                "{{:type :{kind} :time {time}000000 :process :nemesis :f :fault :value {{:card \"kill/all\"}}}} "
            )
        };
        let healed = "{:type :info :time 9 :process :nemesis :f :healed :value nil} ";
        let first = [fault(5, "invoke"), fault(6, "info"), fault(6, "invoke"), fault(7, "info")].concat();
        let text = first + healed + &fault(20, "invoke");
        assert_eq!(round_start_times(&crate::history::read(&text).unwrap()), [5, 20]);
        let round = Round { cards: vec!["a".into(), "b".into()], hold_ms: 1, gap_ms: 2 };
        assert_eq!(split_rounds(&[round]).len(), 2);
    }
}
