//! Searches for a story that breaks a law.
//!
//! A fault strikes in every state that differs from all earlier ones in more than times and positions. From each such state,
//! the search also ends all faults, and requires that the service becomes whole.

use std::collections::{BTreeMap, HashSet};

use baton_pilot::{ROWS, Row};

use crate::counterexamples::{Counterexamples, parse};
use crate::faults::Fault;
use crate::laws::Harm;
use crate::sample::{scaled, second_faults};
use crate::world::{Setting, TICK_MS, World};

/// `cargo test` plays one in this many pairs of faults, with two sides and with three.
const SAMPLE_STEPS: [usize; 2] = [29, 79];
/// A world is at rest if its states have been known for this long.
const REST_MS: u64 = 65_000;

/// A story that breaks a law.
#[derive(Debug)]
struct Counterexample {
    harm: Harm,
    story: Vec<(u64, Fault)>,
    /// When all faults ended, or else when the law was broken.
    end_ms: u64,
}

#[derive(Default)]
struct Search {
    /// How many faults a story gets.
    faults: usize,
    /// Without them, any fault can strike.
    chosen: Option<Vec<Fault>>,
    /// Each with the number of faults that were left.
    seen: HashSet<(u64, usize)>,
    recovered: HashSet<u64>,
    found: Vec<Counterexample>,
}

impl Search {
    fn run(world: World, faults: usize) -> Search {
        let mut search = Search { faults, ..Search::default() };
        search.explore(world, faults);
        search
    }

    fn explore(&mut self, mut world: World, faults_left: usize) {
        // The laws about single faults need the whole story.
        let (is_first, mut own, mut news_ms) = (world.story.len() <= 1, HashSet::new(), world.now_ms);
        while world.ledger.harm.is_none() && world.now_ms < news_ms + REST_MS {
            let fingerprint = world.fingerprint();
            if own.insert(fingerprint) {
                if self.seen.insert((fingerprint, faults_left)) {
                    news_ms = world.now_ms;
                    self.branch(&world, fingerprint, faults_left);
                } else if is_first {
                    news_ms = world.now_ms;
                } else if own.len() > 2 {
                    return;
                }
            }
            world.tick();
        }
        world.judge_rest();
        self.note(&world, world.now_ms);
    }

    fn branch(&mut self, world: &World, fingerprint: u64, faults_left: usize) {
        if self.recovered.insert(fingerprint) {
            let mut repaired = world.clone();
            repaired.judge_progress();
            self.note(&repaired, world.now_ms);
        }
        for fault in self.next_faults(world, faults_left) {
            let mut next = world.clone();
            if next.strike(fault) {
                self.explore(next, faults_left - 1);
            }
        }
    }

    /// Each setting has another sample of the pairs.
    fn next_faults(&self, world: &World, faults_left: usize) -> Vec<Fault> {
        let all = Vec::from_iter(Fault::all(world.setting));
        match world.story.last() {
            _ if faults_left == 0 => Vec::new(),
            Some((_, first)) if faults_left < self.faults => {
                let number = all.iter().position(|fault| fault == first).expect("a fault");
                second_faults(all, number + 2 * world.setting as usize, SAMPLE_STEPS[world.hosts.len() - 2])
            }
            _ => self.chosen.clone().unwrap_or(all),
        }
    }

    fn note(&mut self, world: &World, end_ms: u64) {
        self.found.extend(world.ledger.harm.clone().map(|harm| Counterexample {
            harm,
            story: world.story.clone(),
            end_ms,
        }));
    }
}

fn play(mut world: World, story: &[(u64, Fault)], end_ms: u64) -> World {
    for (at_ms, fault) in story {
        world.wait(at_ms.saturating_sub(world.now_ms));
        world.strike(*fault);
    }
    world.wait(end_ms.saturating_sub(world.now_ms));
    world
}

/// Plays a counterexample again, and tells all that happens.
fn explain(setting: Setting, Counterexample { story, end_ms, .. }: &Counterexample) -> String {
    let mut world = World::new(setting, &ROWS);
    world.diary = Some(String::new());
    let mut world = play(world, story, *end_ms);
    if world.ledger.harm.is_none() {
        world.judge_progress();
    }
    format!("{}{:#?}", world.diary.unwrap_or_default(), world.decisions)
}

fn require_all_laws(setting: Setting, found: &[Counterexample]) {
    let mut by_harm = BTreeMap::<_, Vec<_>>::new();
    found.iter().for_each(|one| by_harm.entry(format!("{:?}", one.harm)).or_default().push(one));
    for examples in by_harm.values_mut() {
        examples.sort_by_key(|one| {
            (one.story.len(), format!("{:?}", Vec::from_iter(one.story.iter().map(|(_, fault)| fault))))
        });
        println!("{} times in {setting:?}:", examples.len());
        examples.dedup_by_key(|one| Vec::from_iter(one.story.iter().map(|(_, fault)| *fault)));
        examples.iter().take(40).for_each(|one| println!("  {one:?}"));
        println!("{}", explain(setting, examples[0]));
    }
    assert!(found.is_empty(), "{setting:?} breaks {:?}", by_harm.keys());
}

fn search(setting: Setting) {
    let search = Search::run(World::new(setting, &ROWS), 2);
    println!("{setting:?}: {} states", search.recovered.len());
    require_all_laws(setting, &search.found);
}

/// Strikes one more fault in each state that follows.
pub(crate) fn search_from(world: World, chosen: Option<Vec<Fault>>) {
    let (setting, mut search) = (world.setting, Search { faults: 1, chosen, ..Search::default() });
    search.explore(world, 1);
    require_all_laws(setting, &search.found);
}

#[test]
fn a_database_keeps_all_laws() {
    search(Setting::Database);
}

#[test]
fn a_database_with_an_application_beside_it_keeps_all_laws() {
    search(Setting::WithApplication);
}

#[test]
fn a_synchronous_pair_keeps_all_laws() {
    search(Setting::Synchronous);
}

#[test]
fn a_database_that_starts_as_a_standby_keeps_all_laws() {
    search(Setting::Guarded);
}

#[test]
fn a_database_with_a_canary_keeps_all_laws() {
    search(Setting::WithCanary);
}

#[test]
fn a_database_behind_a_pooler_keeps_all_laws() {
    search(Setting::WithPooler);
}

#[test]
fn a_broken_entry_point_and_any_other_fault_keep_all_laws() {
    use Fault::*;
    let of_pooler = [KillPooler, KillPoolerAgent, DropInclude].map(|fault| (Setting::WithPooler, fault));
    for (setting, fault) in of_pooler.into_iter().chain([(Setting::WithApplication, RefuseRoute)]) {
        let mut world = World::new(setting, &ROWS);
        assert!(world.strike(fault));
        search_from(world, scaled(Some(vec![PowerOff(0), Crash(0), Move(1), LoseQuorum]), None));
    }
}

/// Three sides at each moment between two calls of `status`, so that either copy seems to have more data.
fn phases(rows: &'static [Row]) -> impl Iterator<Item = World> {
    (1..4).map(move |ticks| {
        let mut world = World::new(Setting::Three, rows);
        world.wait(ticks * TICK_MS);
        world
    })
}

#[test]
fn three_sides_keep_all_laws() {
    phases(&ROWS).for_each(|world| require_all_laws(Setting::Three, &Search::run(world, 1).found));
    search(Setting::Three);
}

#[test]
fn three_synchronous_sides_keep_all_laws() {
    search(Setting::SynchronousThree);
}

#[test]
fn long_random_stories_keep_all_laws() {
    // A failure in one setting must not hide those in the others.
    std::thread::scope(|scope| {
        for setting in Setting::ALL {
            scope.spawn(move || play_random_stories(setting));
        }
    });
}

fn play_random_stories(setting: Setting) {
    let faults = Vec::from_iter(Fault::all(setting));
    let (start, mut search) = (World::new(setting, &ROWS), Search::default());
    for seed in 0..scaled(30, 10_000) {
        let (mut world, mut chance) = (start.clone(), fastrand::Rng::with_seed(seed));
        while world.story.len() < 6 && world.ledger.harm.is_none() {
            let mut next = world.clone();
            if next.strike(faults[chance.usize(..faults.len())]) {
                world = next;
                world.wait(chance.u64(0..[4, 20, 100][seed as usize % 3]) * TICK_MS);
            }
        }
        let end_ms = world.now_ms;
        world.judge_progress();
        search.note(&world, end_ms);
    }
    require_all_laws(setting, &search.found);
}

#[test]
fn rare_stories_keep_all_laws() {
    for (rule, story) in &Counterexamples::open("rare").stories {
        assert_eq!(replay(&ROWS, story), None, "{rule}");
    }
}

#[test]
fn a_database_that_is_in_trouble_already_keeps_all_laws() {
    troubled(&ROWS).into_iter().for_each(|world| search_from(world, None));
}

#[test]
fn a_new_primary_is_replaced_even_before_it_has_a_copy() {
    for setting in [Setting::Guarded, Setting::Three] {
        let mut world = World::new(setting, &ROWS);
        world.strike(Fault::Move(1));
        search_from(
            world,
            Some(vec![Fault::PowerOff(1), Fault::Cut(1), Fault::KillKeeper(1), Fault::Break(1)]),
        );
    }
}

/// Some rows are needed only after these first faults.
fn troubled(rows: &'static [Row]) -> [World; 4] {
    [
        (Setting::Database, Fault::Pause),
        (Setting::Database, Fault::Cut(0)),
        (Setting::WithCanary, Fault::Move(1)),
        (Setting::Three, Fault::StickPromotion(1)),
    ]
    .map(|(setting, fault)| {
        let mut world = World::new(setting, rows);
        world.strike(fault);
        world
    })
}

/// The harm of a stored story, if its faults end or if they last.
fn replay(rows: &'static [Row], text: &str) -> Option<Harm> {
    let parts = Vec::from_iter(text.split("; "));
    let [setting, faults @ .., end] = &parts[..] else { panic!("SETTING; FAULT at TIME; end at TIME") };
    let setting = parse(setting, Setting::ALL).expect("a setting");
    let split = |part: &str| {
        let (event, time) = part.split_once(" at ").expect("EVENT at TIME");
        (time.parse().expect("a time"), parse(event, Fault::all(setting).chain([Fault::Restart])))
    };
    let story = faults.iter().map(|part| split(part)).map(|(at_ms, fault)| (at_ms, fault.expect("a fault")));
    let mut lasting = play(World::new(setting, rows), &Vec::from_iter(story), split(end).0);
    let mut repaired = lasting.clone();
    repaired.judge_progress();
    lasting.wait(2 * REST_MS);
    lasting.judge_rest();
    repaired.ledger.harm.or(lasting.ledger.harm)
}

/// A story with one fault in which these rows do harm.
fn find_counterexample(rows: &'static [Row]) -> Option<String> {
    let calm = Setting::ALL.into_iter().map(|setting| World::new(setting, rows));
    calm.chain(troubled(rows)).chain(phases(rows)).find_map(|world| {
        let setting = world.setting;
        let Counterexample { story, end_ms, .. } = Search::run(world, 1).found.pop()?;
        let faults = story.iter().map(|(at_ms, fault)| format!("{fault:?} at {at_ms}; "));
        Some(format!("{setting:?}; {}end at {end_ms}", String::from_iter(faults)))
    })
}

#[test]
fn every_row_is_needed() {
    let mut stored = Counterexamples::open("rows");
    for row in ROWS {
        let others = &*Vec::from_iter(ROWS.into_iter().filter(|other| other.name != row.name)).leak();
        stored.require(row.name, |story| replay(others, story).is_some(), || find_counterexample(others));
    }
    for (row, story) in &stored.stories {
        assert_eq!(replay(&ROWS, story), None, "the table lacks `{row}`");
    }
}
