//! Plays ten thousand schedules. No law is broken, and every row of the matrix is produced.

use std::path::Path;
use std::{fs, thread};

use baton_plan::stored::NEWEST;
use baton_sim::script::{FIRST_SEED_WITH_BUSY_PEOPLE, FIRST_SEED_WITH_SERVICES, FIRST_SEED_WITH_UPGRADES};
use baton_sim::{Script, Summary, generate, play, play_range, shrink};

const SCHEDULES: u64 = 10_000;
const HALVES: u64 = 2;

#[test]
fn no_law_is_broken_and_every_row_of_the_matrix_is_produced() {
    let part = SCHEDULES / HALVES;
    // Violated invariants of the engine panic; they are reported below.
    let play_half = |half| thread::spawn(move || play_range(half * part..(half + 1) * part, None, 1));
    let halves: Vec<_> = (0..HALVES).map(play_half).collect();
    let mut whole = Summary::default();
    for half in halves {
        let half = half.join().expect("a range is played");
        whole.marks.add(&half.marks);
        whole.totals.add(&half.totals);
        whole.violations.extend(half.violations);
    }
    println!("{}\n{}", whole.marks, whole.totals);
    if let Some((seed, violation)) = whole.violations.first() {
        let short = shrink(&generate(*seed), None);
        panic!("seed {seed} broke `{}`: {}\n# seed {seed}\n{short}", violation.law, violation.what);
    }
    assert_eq!(whole.marks.missing(), [], "rows of the matrix that no schedule produced");
    assert_eq!(whole.totals.schedules, SCHEDULES);
}

/// Seeds from a million on also have steps with `lasts`, and seeds from two million on also have `finally`.
#[test]
fn no_law_is_broken_with_lasts_or_finally() {
    for first in [1_000_000, 2_000_000] {
        let summary = play_range(first..first + 500, None, 1);
        if let Some((seed, violation)) = summary.violations.first() {
            panic!("seed {seed} broke `{}`: {}", violation.law, violation.what);
        }
        assert_eq!(summary.totals.schedules, 500);
    }
}

#[test]
fn no_law_is_broken_when_the_version_is_raised_during_runs() {
    let summary = play_range(FIRST_SEED_WITH_UPGRADES..FIRST_SEED_WITH_UPGRADES + 500, None, 1);
    if let Some((seed, violation)) = summary.violations.first() {
        panic!("seed {seed} broke `{}`: {}", violation.law, violation.what);
    }
    assert!(summary.totals.upgraded_runs >= 250, "only {} runs were upgraded", summary.totals.upgraded_runs);
}

#[test]
fn no_law_is_broken_when_people_decide_at_any_moment() {
    let summary = play_range(FIRST_SEED_WITH_BUSY_PEOPLE..FIRST_SEED_WITH_BUSY_PEOPLE + 500, None, 1);
    if let Some((seed, violation)) = summary.violations.first() {
        panic!("seed {seed} broke `{}`: {}", violation.law, violation.what);
    }
    assert_eq!(summary.totals.schedules, 500);
}

#[test]
fn no_law_is_broken_when_steps_change_a_service() {
    let summary = play_range(FIRST_SEED_WITH_SERVICES..FIRST_SEED_WITH_SERVICES + 300, None, 1);
    if let Some((seed, violation)) = summary.violations.first() {
        panic!("seed {seed} broke `{}`: {}", violation.law, violation.what);
    }
    assert!(
        summary.totals.service_changes >= 300,
        "only {} changes were checked",
        summary.totals.service_changes
    );
}

/// A seed always gives the same trace, byte for byte.
#[test]
fn a_seed_played_twice_is_the_same() {
    for seed in (0..40).map(|number| number * 97) {
        let script = generate(seed);
        let (first, second) = (play(&script, None, true), play(&script, None, true));
        assert_eq!(first.trace, second.trace, "seed {seed}");
        assert!(!first.trace.is_empty());
    }
}

/// Scripts that once showed a bug in the product or in this simulator. They are files, because a seed gives another script
/// after a change of the generator. `baton-sim --seed S` begins its output with the script of a seed.
#[test]
fn scripts_that_found_bugs_still_pass() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/regressions");
    let paths: Vec<_> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!paths.is_empty());
    for path in paths {
        let mut script: Script = fs::read_to_string(&path).unwrap().parse().expect("a script");
        for version in script.world.cluster_version..=NEWEST {
            script.world.cluster_version = version;
            assert_eq!(play(&script, None, false).violation, None, "{}, version {version}", path.display());
        }
    }
}
