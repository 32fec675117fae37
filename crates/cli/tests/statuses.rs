//! The client knows every status and kind that the engine can name.

use std::fmt::Display;

use baton_client::view;
use baton_engine::{automations, command, event, run, scope, step};
use baton_plan::automation::Kind;
use baton_plan::native;
use baton_plan::plan::Action;
use serde::de::DeserializeOwned;
use serde::de::value::{Error, U32Deserializer};

/// All values of an enum without fields.
fn values<T: DeserializeOwned>() -> impl Iterator<Item = T> {
    (0..).map_while(|index| T::deserialize(U32Deserializer::<Error>::new(index)).ok())
}

/// The names of all variants of an enum, in `snake_case`. Serde lists them when it finds an unknown one.
fn variants<T: DeserializeOwned>() -> Vec<String> {
    let error = serde_json::from_str::<T>("\"?\"").err().expect("an error").to_string();
    let snake_case = |name: &str| {
        let words = name.chars().map(|letter| {
            if letter.is_uppercase() { format!("_{}", letter.to_lowercase()) } else { letter.to_string() }
        });
        words.collect::<String>().trim_start_matches('_').to_owned()
    };
    error.split('`').skip(3).step_by(2).map(snake_case).collect()
}

#[track_caller]
fn assert_known<T: Display>(names: impl IntoIterator<Item = impl AsRef<str>>, from_name: fn(&str) -> T) {
    let names: Vec<_> = names.into_iter().collect();
    assert!(names.len() > 1, "the variants were not found");
    for name in names {
        assert_eq!(from_name(name.as_ref()).to_string(), name.as_ref());
    }
}

#[test]
fn statuses() {
    assert_known(values().map(run::Status::word), view::RunStatus::from_name);
    assert_known(values().map(step::Status::word), view::StepStatus::from_name);
    assert_known(values().map(step::Outcome::word), view::Outcome::from_name);
    assert_known(values().map(step::Direction::word), view::Direction::from_name);
    assert_known(values::<command::Mode>().map(scope::mode_word), view::Mode::from_name);
    assert_known(variants::<automations::FiringResult>(), view::FiringResult::from_name);
}

#[test]
fn kinds() {
    assert_known(variants::<event::Event>(), view::EventKind::from_name);
    assert_known(values().map(Kind::word), view::AutomationKind::from_name);
    assert_known(values().map(native::Kind::word), view::StepKind::from_name);
    let actions = variants::<Action>().into_iter().map(|name| match name.as_str() {
        "wait_for" | "wait_until" | "wait_stable" => "wait".to_owned(),
        "child" => "plan".to_owned(),
        _ => name,
    });
    assert_known(actions, view::StepKind::from_name);
}

#[test]
fn a_name_from_a_newer_coordinator_is_kept() {
    let step = view::StepView { status: "hibernating".into(), ..Default::default() };
    assert_eq!(step.status(), view::StepStatus::Other);
    assert_eq!(serde_json::to_value(step).expect("JSON")["status"], "hibernating");
}
