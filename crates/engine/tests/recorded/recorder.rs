//! Writes the logs of a release. `scripts/record-release` runs this as a test in a copy of that release, after the tests of
//! `datasets`. The other modules come from the tests of its engine and its pilot.

mod agent;
mod canary;
mod counterexamples;
mod datasets;
mod faults;
mod hints;
mod keeper;
mod laws;
mod log;
mod rescue;
mod sample;
mod script;
mod search;
mod server;
mod world;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::{env, fs, thread};

use baton_engine::tape::{TAPES, Tape};
use baton_engine::{Batch, Command, State};
use baton_plan::stored::NEWEST;

use self::faults::Fault;
use self::log::{Entry, Log, Stored, decode, encode, new_events};
use self::world::{Setting, TICK_MS, World};

const SEEDS: u64 = 12;

#[test]
fn record() {
    for file in fs::read_dir("../engine/tests/interactions").unwrap() {
        let path = file.unwrap().path();
        let name = format!("script/{}", path.file_stem().unwrap().display());
        capture(name, move || drop(script::Script::new().replay(&fs::read_to_string(path).unwrap())));
    }
    for seed in 0..SEEDS {
        capture(format!("seed/{seed}"), move || {
            drop(baton_sim::play(&baton_sim::generate(seed), None, false))
        });
    }
    for setting in Setting::ALL {
        for seed in 0..SEEDS {
            capture(format!("pilot/{setting:?}/{seed}"), move || play_story(setting, seed));
        }
    }
    let captured = std::mem::take(&mut *TAPES.lock().unwrap());
    let commit = env::var("COMMIT").unwrap();
    let mut logs = Vec::new();
    for (source, mut tapes) in captured {
        tapes.dedup();
        // A story tries each suggested command on a copy of the state, and that begins another tape.
        let is_story = source.starts_with("pilot/");
        if is_story {
            tapes.drain(..tapes.len() - 1);
        }
        for (number, tape) in (1..).zip(&tapes) {
            let suffix = if number == 1 { String::new() } else { format!(".{number}") };
            let name = format!("{commit}/{}{suffix}", source.replace("::", "/"));
            let version = tape.0.iter().map(|entry| entry.0).min().unwrap();
            logs.push(apply(name.clone(), tape, version, None));
            if version == NEWEST && !is_story {
                let older = NEWEST - 1;
                logs.push(apply(format!("{name}@{older}"), tape, older, None));
                logs.push(apply(format!("{name}@{older}-{NEWEST}"), tape, older, Some(tape.0.len() / 2)));
            }
        }
    }
    println!("{} logs", logs.len());
    fs::write("logs", encode(NEWEST, &Stored(logs)).0).unwrap();
}

/// Six random faults strike a managed service, and then it recovers.
fn play_story(setting: Setting, seed: u64) {
    let faults = Vec::from_iter(Fault::all(setting));
    let mut world = World::new(setting, &baton_pilot::ROWS);
    let mut chance = fastrand::Rng::with_seed(seed + SEEDS * setting as u64);
    while world.story.len() < 6 {
        let mut next = world.clone();
        if next.strike(faults[chance.usize(..faults.len())]) {
            world = next;
            world.wait(chance.u64(0..50) * TICK_MS);
        }
    }
    world.judge_progress();
    world.propose(Command::Tick);
}

fn capture(name: String, play: impl FnOnce() + Send + 'static) {
    thread::Builder::new().name(name).spawn(play).unwrap().join().unwrap();
}

/// Applies a tape to an empty state. The batch at `raise_at` also raises the version.
fn apply(name: String, tape: &Tape, first_version: u32, raise_at: Option<usize>) -> Log {
    let mut state = Stored(State::new(first_version));
    let mut seen = BTreeMap::new();
    let mut entries = Vec::new();
    for (position, entry) in tape.0.iter().enumerate() {
        let (_, index, mut batch) = (**entry).clone();
        let batch_version = state.0.version.0;
        batch.commands.retain(|command| exists_in(batch_version, command));
        if raise_at == Some(position) {
            batch.commands.push(Command::RaiseVersion { to: NEWEST });
        }
        let batch = encode(batch_version, &Stored(batch));
        let read: Batch = decode(batch_version, &batch);
        let Ok(replies) = catch_unwind(AssertUnwindSafe(|| state.0.apply(index, &read))) else {
            // An older cluster version keeps its bugs, and the script of a later rule can meet one.
            assert!(first_version < NEWEST, "{name} breaks an invariant");
            println!("{name} ends before index {index}");
            return apply(name, &Tape(tape.0[..position].to_vec()), first_version, raise_at);
        };
        let version = state.0.version.0;
        let events = new_events(&state.0, &mut seen).into_iter();
        entries.push(Entry {
            index,
            batch_version,
            batch,
            version,
            replies: replies.into_iter().map(|reply| encode(version, &Stored(reply))).collect(),
            events: events.map(|(run, event)| (run, encode(version, &Stored(event)))).collect(),
            state_checksum: crc32fast::hash(&encode(version, &state).0).to_le_bytes(),
        });
    }
    TAPES.lock().unwrap().clear();
    Log { name, first_version, entries, final_state: encode(state.0.version.0, &state) }
}

/// Whether a leader would propose the command in this cluster version.
fn exists_in(version: u32, command: &Command) -> bool {
    match command {
        Command::RaiseVersion { to } => *to <= NEWEST,
        Command::RegisterPlan { plan, .. } => plan.needs_version() <= version,
        _ => command.needs_version() <= version,
    }
}
