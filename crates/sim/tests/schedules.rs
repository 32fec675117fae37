//! Plays ten thousand schedules. No law is broken, and every row of the matrix is produced.

use std::thread;

use baton_sim::{Summary, generate, play, play_range, shrink};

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

/// Seeds that once showed a bug in the product or in this simulator.
#[test]
fn seeds_that_found_bugs_still_pass() {
    let seeds = [
        (152, "a run was undone while a branch of it was to be repeated, and the branch began again"),
        (
            435,
            "a step that had failed after its effect was repeated with its branch, and its probe was not asked",
        ),
        (628, "an item of a fan-out was repeated in a run that had ended, and waited for itself"),
        (2472, "an undo that may not be repeated was given up, although its step was to be done again"),
        (
            2942,
            "a drill that had ended for a real run continued, although nobody knew what its last step had done",
        ),
        (5833, "a member woke a run by a shortage that another had noticed in another order"),
        (7000, "an undo before a repetition was taken for one that came too early"),
        (7291, "a question was withdrawn without a line in the timeline"),
        (11239, "a member woke a run whose time had come, and another did not"),
        (8287, "a person let a drill be undone during a real run of its plan"),
        (1_000_488, "the branch of a step with `lasts` was undone before a step that had used it"),
        (8324, "a step was repeated without which the run had gone on"),
        (9295, "an item was repeated beside its fan-out, which had been undone and began anew"),
        (9999, "a person decided on a step whose place had been taken by its repetition"),
        (16399, "a ready step that isolates a region was not looked at again when the region was heard"),
        (16824, "a person let a step be undone whose own plan had ended, and the run ended meanwhile"),
        (
            878,
            "an agent that lost its leader searched several times at once, and threw its own sessions over",
        ),
        (1487, "a region was called lost after the healing had begun, and nobody restored it"),
        (1695, "the same, on the way to a run that waits"),
        (1755, "an agent whose streams came and went, and never held"),
        (1818, "an agent is kept out by another run's doubt, and what waits for it is parked"),
        (2096, "an isolation that was left out, and then needed and failed, counted as done"),
        (4552, "a term whose entry was committed without the answer coming back was given up"),
        (
            6460,
            "an agent came back while its lease's end was on its way into the log, and its step was given away",
        ),
        (12876, "a person's retry asked a probe beside what the plan's limits had under way already"),
        (18240, "the same, in a group"),
        (20020, "a fenced target refused a command, which ended well all the same"),
        (28689, "a step that ignored its end went on beside its successor, after its agent's lease"),
    ];
    for (seed, what) in seeds {
        assert_eq!(play(&generate(seed), None, false).violation, None, "seed {seed}: {what}");
    }
}
