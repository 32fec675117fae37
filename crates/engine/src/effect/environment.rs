//! The environment variables of a step.

use std::collections::BTreeMap;

use crate::effect::secrets;
use crate::log::Direction;
use crate::run::scope::{RunScope, mode, mode_word, name, needs, step};
use crate::run::state::Run;
use crate::run::step::Attempt;
use crate::run::view::trace::{trace_id, trace_parent};

/// The `BATON_…` variables of a step, except those that only its agent knows.
pub(crate) fn environment(scope: &RunScope<'_>, attempt: &Attempt) -> BTreeMap<String, String> {
    let RunScope { run, plans, index } = *scope;
    let name = name(run, plans, index);
    let state = &run.steps[index];
    let mut variables = BTreeMap::from([
        ("BATON_RUN".to_owned(), run.id.clone()),
        ("BATON_REQUEST_ID".into(), request_id(run, &name, attempt.direction)),
        ("BATON_STEP".into(), name),
        ("BATON_ATTEMPT".into(), attempt.number.to_string()),
        ("BATON_TOKEN".into(), attempt.token.to_string()),
        ("BATON_DIRECTION".into(), attempt.direction.word().into()),
        ("BATON_REGION".into(), state.region.clone().unwrap_or_default()),
        ("BATON_MODE".into(), mode_word(mode(run, index)).into()),
        ("BATON_DRILL".into(), run.drill.to_string()),
        // Only for the agent, which does not pass it on.
        ("BATON_SECRETS".into(), secrets::variables(scope)),
    ]);
    if let Some(trace) = trace_id(run) {
        variables.insert("TRACEPARENT".into(), trace_parent(&trace, attempt.token));
    }
    if let Some(item) = run.item(index) {
        variables.insert("BATON_ITEM".into(), item.to_owned());
    }
    for (name, value) in scope.params() {
        variables.insert(format!("BATON_PARAM_{}", variable(&name)), value);
    }
    variables.extend(outputs(scope, attempt.direction).map(|(name, output)| (name, output.value.to_owned())));
    variables
}

/// The idempotency key of a step: the same for all of its attempts, and unique everywhere else.
fn request_id(run: &Run, step: &str, direction: Direction) -> String {
    let undo = if direction == Direction::Undo { "/undo" } else { "" };
    let salt = if run.salt.is_empty() { String::new() } else { format!("/{}", run.salt) };
    format!("{}/{step}{undo}{salt}", run.id)
}

/// One output of a step.
struct Output<'a> {
    step: &'a str,
    key: &'a str,
    value: &'a str,
}

/// The outputs that a step gets as variables: those of its direct needs and, for an undo, its own. All outputs upstream
/// could exceed the size limit of a process's environment.
fn outputs<'a>(scope: &RunScope<'a>, direction: Direction) -> impl Iterator<Item = (String, Output<'a>)> {
    let RunScope { run, plans, index } = *scope;
    let own = (direction == Direction::Undo).then_some(index);
    needs(run, plans, index).chain(own).flat_map(move |source| {
        let step = step(run, plans, source).name.as_str();
        let outputs = run.steps[source].outputs.iter();
        outputs.map(move |(key, value)| {
            let name = format!("BATON_OUTPUT_{}_{}", variable(step), variable(key));
            (name, Output { step, key, value })
        })
    })
}

/// Finds two outputs with different values whose variables would have the same name. Which of them the step got would
/// be a matter of chance.
pub(crate) fn find_output_conflict(scope: &RunScope<'_>) -> Option<String> {
    let mut seen: BTreeMap<String, Output<'_>> = BTreeMap::new();
    for (name, output) in outputs(scope, Direction::Do) {
        if let Some(other) = seen.get(&name).filter(|other| other.value != output.value) {
            return Some(format!(
                "output `{}` of step `{}` and output `{}` of step `{}` both become {name}, and their values differ; \
                 give one of them another name",
                other.key, other.step, output.key, output.step
            ));
        }
        seen.insert(name, output);
    }
    None
}

pub(crate) fn variable(name: &str) -> String {
    name.to_ascii_uppercase().replace('-', "_")
}
