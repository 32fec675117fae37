//! A plan means the same wherever it runs. Each law plays generated plans with generated faults and decisions in two ways,
//! and compares what agents did, what people were asked, and how the plan ended.

mod generate;
mod world;

use baton_engine::readiness::Scenario;
use generate::Case;
use world::{Observed, StartedAs, World};

const SEEDS: u64 = 400;

/// Plays every case both ways, and returns what the plans did by themselves.
fn compare(alone: StartedAs, other: StartedAs, adjust: impl Fn(&mut Observed)) -> Vec<Observed> {
    let mut observed = Vec::new();
    let mut differences = Vec::new();
    for seed in 0..SEEDS {
        let case = Case::new(seed);
        let [mut expected, mut actual] = [alone, other].map(|started_as| World::play(&case, started_as));
        adjust(&mut expected);
        adjust(&mut actual);
        if expected != actual {
            let only = |one: &Observed, other: &Observed| {
                Vec::from_iter(one.lines().difference(&other.lines()).take(4).cloned())
            };
            let first = only(&expected, &actual);
            let second = only(&actual, &expected);
            differences.push(format!(
                "seed {seed}, {:?}\n  {alone:?}: {first:?}\n  {other:?}: {second:?}",
                case.decisions
            ));
        }
        observed.push(expected);
    }
    assert!(differences.is_empty(), "{} cases differ:\n{}", differences.len(), differences.join("\n"));
    observed
}

/// A law proves nothing about what its cases never do.
fn assert_covered(observed: &[Observed], parts: &[&str]) {
    for part in parts {
        let count = observed.iter().filter(|one| format!("{one:?}").contains(part)).count();
        assert!(count >= 3, "only {count} cases have `{part}`");
    }
}

#[test]
fn a_plan_does_the_same_by_itself_and_as_the_only_child_of_another() {
    // The objective of a child plan does not apply, and `plan check` says so.
    let observed = compare(StartedAs::Alone, StartedAs::Child, |observed| observed.record = None);
    let ends = ["tidy succeeded", "tidy failed", "tidy undone", "tidy canceled"];
    assert_covered(&observed, &ends);
    assert_covered(&observed, &["probe power-off", "isolate region", "in_doubt", "undo s", "shop-lock"]);
}

#[test]
fn a_registered_drill_does_the_same_as_a_drill_of_its_plan() {
    let observed = compare(StartedAs::Drill, StartedAs::RegisteredDrill, |_| ());
    assert_covered(&observed, &["tidy succeeded", "tidy failed", "missed: 1", "last_drill_ms: Some"]);
}

#[test]
fn restarts_of_agents_and_coordinators_change_nothing() {
    let observed = compare(StartedAs::Alone, StartedAs::WithRestarts, |_| ());
    assert_covered(&observed, &["probe power-off", "in_doubt", "undo s"]);
}

#[test]
fn readiness_checks_a_command_wherever_it_stands() {
    for seed in 0..50 {
        let work = generate::work(seed);
        let other = "idempotent: true, command: [other]";
        let places = [
            format!("steps: [{{name: a, region: west, {work}}}]"),
            format!("steps: [{{name: a, region: west, {other}, undo: {{{work}}}}}]"),
            format!("steps: [{{name: a, region: west, {other}, inMode: {{ungraceful: {{{work}}}}}}}]"),
            format!("steps: [{{name: a, wait: 1s}}]\nfinally: [{{name: b, region: west, {work}}}]"),
            "steps: [{name: a, plan: shop0}]".to_owned(),
            "steps: [{name: a, plan: shop3}]".to_owned(),
        ];
        let mut world = World::new();
        let mut queries = Vec::new();
        for (number, spec) in places.iter().enumerate() {
            let name = format!("shop{number}");
            world.register(&name, spec);
            let mut survey = world.state.begin_survey(&Scenario::regular(&name)).unwrap();
            baton_forecast::rehearse(&mut survey, &world.state, &[]);
            queries.push(Vec::from_iter(survey.queries().map(|(_, query)| query.clone())));
        }
        assert!(!queries[0].is_empty(), "{work}");
        for (spec, found) in places.iter().zip(&queries) {
            assert!(queries[0].iter().all(|query| found.contains(query)), "{spec}");
        }
    }
}
