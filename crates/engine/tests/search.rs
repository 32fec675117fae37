//! Searches a small world exhaustively for harm, on the real engine.
//!
//! Agents and time make progress in every possible order. In between, the search tries every disturbance at every moment, up
//! to a number of them: `DISTURBANCES=3 cargo test -p baton-engine search -- --nocapture`.

mod moves;
mod setting;
mod world;

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use stateright::{Checker, Model, Property};

use self::moves::Move;
use self::setting::{Setting, Story};
use self::world::{Harm, World};

/// How many counterexamples of a story are named. The shortest one is printed as a script.
const MAX_REPORTED: usize = 20;

impl Hash for World {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint(hasher);
    }
}

impl PartialEq for World {
    fn eq(&self, other: &World) -> bool {
        baton_engine::chain::digest(self) == baton_engine::chain::digest(other)
    }
}

struct Search {
    setting: Setting,
    disturbances: usize,
    /// If set, no other disturbances are tried, and each of these only once.
    only: Option<&'static [&'static str]>,
    /// A script for each harm and each set of disturbances that leads to it.
    found: std::sync::Mutex<BTreeMap<(Harm, Vec<String>), String>>,
}

impl Model for Search {
    type State = World;
    type Action = Move;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.setting)]
    }

    fn actions(&self, world: &World, moves: &mut Vec<Move>) {
        if let Some(harm) = world.harm() {
            let mut found = self.found.lock().expect("no thread has panicked");
            found.entry((harm, world.disturbances.clone())).or_insert_with(|| world.script_text());
            return;
        }
        moves.extend(world.progress());
        if world.disturbances.len() < self.disturbances {
            moves.extend(world.possible_disturbances());
        }
    }

    fn next_state(&self, world: &World, chosen: Move) -> Option<World> {
        let mut next = world.clone();
        next.make(&chosen).then_some(next)
    }

    fn within_boundary(&self, world: &World) -> bool {
        let is_made = |name: &&&str| world.disturbances.iter().any(|made| made == **name);
        self.only.is_none_or(|only| only.iter().filter(is_made).count() == world.disturbances.len())
    }

    // The checker would stop at the first counterexample of a property, so `actions` collects all of them instead.
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("the budget is kept", |search: &Search, world: &World| {
            world.disturbances.len() <= search.disturbances
        })]
    }
}

/// Every harm with its disturbances and its script.
#[expect(clippy::disallowed_macros, reason = "a test, which reports its depth and its states")]
fn search(setting: Setting, only: Option<&'static [&'static str]>) -> BTreeMap<(Harm, Vec<String>), String> {
    let disturbances = only.map_or_else(|| disturbances(setting), <[_]>::len);
    let search = Search { setting, disturbances, only, found: Default::default() };
    let checker = search.checker().spawn_dfs().join();
    assert!(checker.discoveries().is_empty());
    let found = checker.model().found.lock().expect("no thread has panicked").clone();
    let (states, depth) = (checker.unique_state_count(), checker.max_depth());
    println!(
        "{setting:?}: {disturbances} disturbances, depth {depth}, {states} states, {} counterexamples",
        found.len()
    );
    found
}

/// How many disturbances are tried. Each further one multiplies the states by about 25.
fn disturbances(setting: Setting) -> usize {
    let usual =
        if matches!(setting.story, Story::Person | Story::Traffic) && !setting.is_child { 2 } else { 1 };
    let usual = usual + crate::scaled(0, 1);
    std::env::var("DISTURBANCES").map_or(usual, |number| number.parse().expect("a number"))
}

fn assert_harmless(settings: impl Iterator<Item = Setting>) {
    let mut report = String::new();
    for setting in settings {
        let mut found = Vec::from_iter(search(setting, None));
        found.sort_by_key(|((_, disturbances), _)| disturbances.len());
        for (number, ((harm, disturbances), script)) in found.iter().enumerate().take(MAX_REPORTED) {
            report += &format!(
                "# {setting:?}: {harm:?} after {disturbances:?}\n{}",
                if number == 0 { script } else { "" }
            );
        }
    }
    assert!(report.is_empty(), "{report}");
}

#[test]
fn the_guard_leaves_no_harm() {
    assert_harmless(Setting::all(4, false));
}

#[test]
fn the_guard_leaves_no_harm_in_a_child_plan() {
    assert_harmless(Setting::all(4, true));
}

#[test]
fn no_limit_of_a_service_is_broken_without_an_override() {
    assert_harmless(Setting::with_service());
}

#[test]
fn the_rules_of_version_3_have_each_known_class_of_harm() {
    let classes: [(&str, Harm, &[&str]); 8] = [
        ("the region returns before the promotion", Harm::TwoSides, &["return"]),
        (
            "a retry trusts an isolation that was not confirmed",
            Harm::TwoSides,
            &["no effect", "fail", "reopen"],
        ),
        ("a trigger repeats a failover", Harm::TwoSides, &["start north"]),
        ("a late start switches a healthy region off", Harm::HealthyRegionOff, &["start later", "return"]),
        ("a restore switches a healthy region off", Harm::HealthyRegionOff, &["backup", "return", "restore"]),
        ("a drained target stalls the recovery", Harm::SilentWait, &["drain"]),
        ("a delayed run holds the recovery back", Harm::SilentWait, &["start later"]),
        ("a question runs `finally`", Harm::FinallyWithoutStart, &["start queued", "cancel"]),
    ];
    for (class, harm, causes) in classes {
        let is_class = |(other, disturbances): &(Harm, Vec<String>)| {
            *other == harm && causes.iter().all(|cause| disturbances.iter().any(|made| made == cause))
        };
        let mut found = Setting::all(3, false).flat_map(|setting| search(setting, Some(causes)).into_keys());
        assert!(found.any(|one| is_class(&one)), "not found: {class}");
    }
}
