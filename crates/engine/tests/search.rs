//! Searches a small world exhaustively for harm, on the real engine.
//!
//! Agents and time make progress in every possible order. In between, the search tries every disturbance at every moment, up
//! to a number of them: `DISTURBANCES=3 cargo test -p baton-engine search -- --nocapture`.

mod moves;
mod serving;
mod setting;
mod trail;
mod world;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};

use baton_plan::stored::NEWEST;
use stateright::{Checker, Model, Property};

use self::serving::{Opening, ServiceWorld};
use self::setting::{Setting, Story};
use self::trail::Trail;
use self::world::{Harm, World};

/// How many counterexamples of a story are named. The shortest one is printed as a script.
const MAX_REPORTED: usize = 20;

/// The engine, with a model of what really happens around it.
trait SmallWorld: Clone + Send + Sync + 'static {
    type Move: Clone + Debug + PartialEq + Send + Sync;

    /// The moves of a world in which nothing goes wrong.
    fn progress(&self) -> Vec<Self::Move>;
    fn possible_disturbances(&self) -> Vec<Self::Move>;
    /// Makes a move. False if it is not possible.
    fn make(&mut self, chosen: &Self::Move) -> bool;
    fn harm(&self) -> Option<Harm>;
    fn trail(&self) -> &Trail;
    /// Everything outside of the trail that can influence what happens next.
    fn fingerprint(&self, hasher: &mut impl Hasher);
}

#[derive(Clone)]
struct Visited<W>(W);

impl<W: SmallWorld> Hash for Visited<W> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.fingerprint(hasher);
        self.0.trail().fingerprint(hasher);
    }
}

impl<W: SmallWorld> PartialEq for Visited<W> {
    fn eq(&self, other: &Self) -> bool {
        baton_engine::chain::digest(self) == baton_engine::chain::digest(other)
    }
}

/// A script for each harm and each set of disturbances that leads to it.
type Counterexamples = BTreeMap<(Harm, Vec<String>), String>;

#[derive(Debug, Clone, Copy)]
enum Budget {
    /// This many disturbances of any kind.
    Any(usize),
    /// Each of these once.
    Only(&'static [&'static str]),
}

impl Budget {
    fn most(self) -> usize {
        match self {
            Budget::Any(most) => most,
            Budget::Only(names) => names.len(),
        }
    }
}

struct Search<W> {
    start: W,
    budget: Budget,
    found: std::sync::Mutex<Counterexamples>,
}

impl<W: SmallWorld> Model for Search<W> {
    type State = Visited<W>;
    type Action = W::Move;

    fn init_states(&self) -> Vec<Visited<W>> {
        vec![Visited(self.start.clone())]
    }

    fn actions(&self, Visited(world): &Visited<W>, moves: &mut Vec<W::Move>) {
        let trail = world.trail();
        if let Some(harm) = world.harm() {
            let mut found = self.found.lock().expect("no thread has panicked");
            found.entry((harm, trail.disturbances.clone())).or_insert_with(|| trail.script_text());
            return;
        }
        moves.extend(world.progress());
        if trail.disturbances.len() < self.budget.most() {
            moves.extend(world.possible_disturbances());
        }
    }

    fn next_state(&self, world: &Visited<W>, chosen: W::Move) -> Option<Visited<W>> {
        let mut next = world.clone();
        next.0.make(&chosen).then_some(next)
    }

    fn within_boundary(&self, Visited(world): &Visited<W>) -> bool {
        let Budget::Only(names) = self.budget else { return true };
        let made = &world.trail().disturbances;
        names.iter().filter(|name| made.iter().any(|made| made == **name)).count() == made.len()
    }

    // The checker would stop at the first counterexample of a property, so `actions` collects all of them instead.
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("the budget is kept", |search: &Self, world: &Visited<W>| {
            world.0.trail().disturbances.len() <= search.budget.most()
        })]
    }
}

#[expect(clippy::disallowed_macros, reason = "a test, which reports its depth and its states")]
fn search(name: impl Debug, start: impl SmallWorld, budget: Budget) -> Counterexamples {
    let checker = Search { start, budget, found: Default::default() }.checker().spawn_dfs().join();
    assert!(checker.discoveries().is_empty());
    let found = checker.model().found.lock().expect("no thread has panicked").clone();
    let (states, depth) = (checker.unique_state_count(), checker.max_depth());
    println!(
        "{name:?}: {} disturbances, depth {depth}, {states} states, {} counterexamples",
        budget.most(),
        found.len()
    );
    found
}

/// How many disturbances are tried. Each further one multiplies the states by about 25.
fn budget(usual: usize) -> Budget {
    let usual = usual + crate::scaled(0, 1);
    Budget::Any(std::env::var("DISTURBANCES").map_or(usual, |number| number.parse().expect("a number")))
}

/// The counterexamples of a world, for people.
fn report(name: impl Debug, start: impl SmallWorld, budget: Budget) -> String {
    let mut found = Vec::from_iter(search(&name, start, budget));
    found.sort_by_key(|((_, disturbances), _)| disturbances.len());
    let mut report = String::new();
    for (number, ((harm, disturbances), script)) in found.iter().enumerate().take(MAX_REPORTED) {
        report += &format!(
            "# {name:?}: {harm:?} after {disturbances:?}\n{}",
            if number == 0 { script } else { "" }
        );
    }
    report
}

fn assert_harmless(settings: impl Iterator<Item = Setting>) {
    let report = String::from_iter(settings.map(|setting| {
        let is_small = matches!(setting.story, Story::Person | Story::Traffic) && !setting.is_child;
        report(setting, World::new(setting), budget(if is_small { 2 } else { 1 }))
    }));
    assert!(report.is_empty(), "{report}");
}

#[test]
fn the_guard_leaves_no_harm() {
    assert_harmless(Setting::all(NEWEST, false));
}

#[test]
fn the_guard_leaves_no_harm_in_a_child_plan() {
    assert_harmless(Setting::all(NEWEST, true));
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
        let mut found = Setting::all(3, false)
            .flat_map(|setting| search(setting, World::new(setting), Budget::Only(causes)).into_keys());
        assert!(found.any(|one| is_class(&one)), "not found: {class}");
    }
}

#[test]
fn a_service_is_neither_harmed_nor_ignored() {
    let reports = Opening::ALL.map(|opening| report(opening, ServiceWorld::new(NEWEST, opening), budget(1)));
    assert!(reports.concat().is_empty(), "{}", reports.concat());
}

#[test]
fn version_5_loses_more_than_the_objective_and_version_6_does_not() {
    for opening in [Opening::LossWithObjective, Opening::MoveWithObjective] {
        let harms = |version| {
            let found = search(opening, ServiceWorld::new(version, opening), Budget::Only(&["lag"]));
            Vec::from_iter(found.into_keys().map(|(harm, _)| harm))
        };
        assert_eq!((harms(5), harms(6)), (vec![Harm::UnacceptedLoss], vec![]), "{opening:?}");
    }
}

#[test]
fn version_4_breaks_each_law_of_serving_and_version_5_does_not() {
    let breaches: [(Harm, Opening, &[&str]); 7] = [
        (Harm::NoSuccessor, Opening::Loss, &["second start"]),
        (Harm::NoSuccessor, Opening::Loss, &["alert"]),
        (Harm::NoSuccessor, Opening::MoveWithData, &["broken copy"]),
        (Harm::NoSuccessor, Opening::Move, &["lost standby"]),
        (Harm::RepeatedMove, Opening::Move, &["cancel-undo", "lost standby"]),
        (Harm::SilentWait, Opening::LossWithLongStep, &["fail"]),
        (Harm::SilentWait, Opening::Loss, &["cancel"]),
    ];
    for (harm, opening, causes) in breaches {
        let found = search(opening, ServiceWorld::new(4, opening), Budget::Only(causes));
        assert!(
            found.keys().any(|(other, made)| *other == harm && !made.is_empty()),
            "no {harm:?} after {causes:?}"
        );
    }
    for (_, opening, causes) in breaches {
        let report = report(opening, ServiceWorld::new(5, opening), Budget::Only(causes));
        assert!(report.is_empty(), "{report}");
    }
}
