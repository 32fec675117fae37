//! The commands of failed steps, with their values filled in. The state has only the sources of secrets.

use std::collections::BTreeMap;

use baton_plan::plan::{Action, StepIndex};
use baton_plan::shell::quoted;
use baton_plan::size;

use crate::effect::orders::Call;
use crate::effect::render;
use crate::run::scope::{self, RunScope};
use crate::run::state::Run;
use crate::run::step::Status;
use crate::state::State;

const MAX_STEPS: usize = 10;
const MAX_BYTES: usize = 2000;

impl State {
    /// The commands of the first steps that have failed or are in doubt, by step.
    pub fn failed_commands(&self, run: &Run) -> BTreeMap<String, String> {
        let has_failed = |index: &StepIndex| {
            let state = &run.steps[*index];
            matches!(state.status, Status::Failed | Status::InDoubt | Status::UndoFailed)
                && state.current().is_some()
                && !run.is_replaced(*index)
        };
        let failed = (0..run.steps.len()).filter(has_failed).take(MAX_STEPS);
        let commands = failed.filter_map(|index| {
            let mut text = format_command(&RunScope { run, plans: &self.plans, index })?;
            size::cut(&mut text, MAX_BYTES);
            Some((scope::name(run, &self.plans, index), text))
        });
        commands.collect()
    }
}

fn format_command(scope: &RunScope<'_>) -> Option<String> {
    let RunScope { run, plans, index } = *scope;
    if let Some(template) = &scope::step(run, plans, index).uses {
        let values = scope
            .params()
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!(" {name}={}", quoted(&value)));
        return Some(template.name.clone() + &String::from_iter(values));
    }
    let action = &scope::work(run, plans, index).action;
    let command = if let Action::Command(command) = action { command } else { action.question()? };
    Some(match render::call(command, |text| text.render_start(scope, MAX_BYTES)).ok()? {
        Call::Process { argv, secrets } => {
            let masked = secrets.keys().map(|name| format!("{name}=***"));
            Vec::from_iter(masked.chain(argv.iter().map(|word| quoted(word).to_string()))).join(" ")
        }
        Call::Native { kind, asked } => format!("{} {asked}", kind.word()),
    })
}
