//! Plays generated schedules. No law is broken, and every row of the matrix is produced.

use std::fs;
use std::ops::Range;
use std::path::Path;

use baton_plan::stored::NEWEST;
use baton_sim::script::{FIRST_SEED_WITH_BUSY_PEOPLE, FIRST_SEED_WITH_SERVICES, FIRST_SEED_WITH_UPGRADES};
use baton_sim::{Script, Summary, generate, play, play_range, shrink};

/// The number for `cargo test`, or the one for `scripts/soak`.
fn scaled(short: u64, long: u64) -> u64 {
    if std::env::var_os("BATON_SOAK").is_some() { long } else { short }
}

/// Plays these seeds, and panics with a short script if one breaks a law.
fn assert_lawful(seeds: Range<u64>) -> Summary {
    let summary = play_range(seeds.clone(), None, 1);
    if let Some((seed, violation)) = summary.violations.first() {
        let short = shrink(&generate(*seed), None);
        panic!("seed {seed} broke `{}`: {}\n# seed {seed}\n{short}", violation.law, violation.what);
    }
    assert_eq!(summary.totals.schedules, seeds.end - seeds.start);
    summary
}

#[test]
fn no_law_is_broken_and_every_row_of_the_matrix_is_produced() {
    const MAX_SEEDS: u64 = 10_000;
    let mut played = scaled(200, MAX_SEEDS);
    let mut marks = assert_lawful(0..played).marks;
    while played < MAX_SEEDS && !marks.missing().is_empty() {
        marks.add(&assert_lawful(played..played + 1).marks);
        played += 1;
    }
    println!("{played} seeds\n{marks}");
    assert_eq!(marks.missing(), [], "rows of the matrix that no schedule produced");
}

/// Seeds from a million on also have steps with `lasts`, and seeds from two million on also have `finally`.
#[test]
fn no_law_is_broken_with_lasts_or_finally() {
    for first in [1_000_000, 2_000_000] {
        assert_lawful(first..first + scaled(30, 500));
    }
}

#[test]
fn no_law_is_broken_when_the_version_is_raised_during_runs() {
    let totals = assert_lawful(FIRST_SEED_WITH_UPGRADES..FIRST_SEED_WITH_UPGRADES + scaled(30, 500)).totals;
    assert!(totals.upgraded_runs >= scaled(10, 250), "only {} runs were upgraded", totals.upgraded_runs);
}

#[test]
fn no_law_is_broken_when_people_decide_at_any_moment() {
    assert_lawful(FIRST_SEED_WITH_BUSY_PEOPLE..FIRST_SEED_WITH_BUSY_PEOPLE + scaled(30, 500));
}

#[test]
fn no_law_is_broken_when_steps_change_a_service() {
    let count = scaled(30, 300);
    let totals = assert_lawful(FIRST_SEED_WITH_SERVICES..FIRST_SEED_WITH_SERVICES + count).totals;
    assert!(totals.service_changes >= count, "only {} changes were checked", totals.service_changes);
}

/// A seed always gives the same trace, byte for byte.
#[test]
fn a_seed_played_twice_is_the_same() {
    for seed in (0..scaled(5, 40)).map(|number| number * 97) {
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
