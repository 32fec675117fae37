//! Finds shell texts that read a variable which the agent hides from them, because another step uses it as a secret.

use std::collections::BTreeSet;

use super::Reviewer;
use super::codes::HIDDEN_SECRET;
use crate::plan::{Command, Step, Uses};

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    let secrets: BTreeSet<_> = reviewer.whole_plan().all_steps().flat_map(secret_variables).collect();
    for (index, step) in
        reviewer.steps().filter(|(_, step)| !step.uses.as_ref().is_some_and(Uses::is_builtin))
    {
        let own: BTreeSet<_> = secret_variables(step).collect();
        for name in secrets.difference(&own) {
            if step.commands().any(|command| inherits(command, name)) {
                let message = format!(
                    "`{}` reads `${name}`, which it does not get, because another step uses it as a secret",
                    step.name
                );
                let help =
                    format!("name it here too: `command: {{run: …, secrets: {{{name}: env:{name}}}}}`");
                reviewer.add_finding(HIDDEN_SECRET, Some(index), message, &help);
            }
        }
    }
}

fn secret_variables(step: &Step) -> impl Iterator<Item = &str> {
    step.secret_sources().into_iter().filter_map(|source| source.as_literal()?.strip_prefix("env:"))
}

/// Whether a shell text reads a variable that its command does not set.
fn inherits(command: &Command, name: &str) -> bool {
    match command {
        Command::Secretive { run, secrets: set } | Command::Placed { run, env: set, .. } => {
            set.iter().all(|(variable, _)| variable != name) && inherits(run, name)
        }
        Command::Shell(text) => text.split('$').skip(1).any(|rest| {
            let after = rest.trim_start_matches('{').strip_prefix(name);
            after.is_some_and(|after| {
                !after.starts_with(|letter: char| letter.is_alphanumeric() || letter == '_')
            })
        }),
        Command::Argv(_) | Command::Native(_) => false,
    }
}
