//! Fills in the references of actions.

use std::collections::BTreeMap;

use baton_plan::plan::{Action, Command};
use baton_plan::reference::{Missing, Reference, Template};
use baton_plan::since::Rules;

use crate::effect::environment::variable;
use crate::effect::orders::{AgentAction, Call};
use crate::run::scope::RunScope;
use crate::run::step::Status;

/// Runs its arguments as the user `$0`. That user cannot enter the agent's data directory, so it gets the files there as
/// open descriptors.
const RUN_AS_USER_SCRIPT: &str = r#"
if [ -n "${BATON_OUTPUT-}" ]; then
  : >> "$BATON_OUTPUT" && chown -- "$0" "$BATON_OUTPUT" && exec 8>> "$BATON_OUTPUT" || exit
  export BATON_OUTPUT=/dev/fd/8
fi
if [ -n "${BATON_OUTPUTS_FILE-}" ]; then
  chown -- "$0" "$BATON_OUTPUTS_FILE" && exec 9< "$BATON_OUTPUTS_FILE" || exit
  export BATON_OUTPUTS_FILE=/dev/fd/9
fi
exec runuser -u "$0" -- "$@""#;

/// The plan's action as an agent performs it; `None` if it needs no agent.
pub(crate) fn agent_action<E>(
    action: &Action,
    fill: impl FnMut(&Template) -> Result<String, E>,
) -> Option<Result<AgentAction, E>> {
    let until =
        |question, interval_ms, stable_ms| AgentAction::WaitUntil { question, interval_ms, stable_ms };
    match action {
        Action::Command(command) => Some(call(command, fill).map(AgentAction::Call)),
        Action::Noop => Some(Ok(AgentAction::Noop)),
        Action::WaitUntil { probe, interval_ms } => {
            Some(call(probe, fill).map(|question| until(question, *interval_ms, 0)))
        }
        Action::WaitStable { probe, interval_ms, stable_ms } => {
            Some(call(probe, fill).map(|question| until(question, *interval_ms, *stable_ms)))
        }
        Action::WaitFor(_)
        | Action::Approval(_)
        | Action::Manual(_)
        | Action::Gate(_)
        | Action::Barrier(_)
        | Action::Child(_) => None,
    }
}

/// A command as an agent performs it; `fill` fills in references.
pub(crate) fn call<E>(
    command: &Command,
    mut fill: impl FnMut(&Template) -> Result<String, E>,
) -> Result<Call, E> {
    match command {
        Command::Native(native) => Ok(Call::Native { kind: native.kind, asked: native.render(fill)? }),
        Command::Secretive { run, secrets } => {
            let secrets = secrets.iter().map(|(name, place)| Ok((name.clone(), fill(place)?)));
            let secrets = secrets.collect::<Result<_, E>>()?;
            Ok(Call::Process { argv: argv(run, &mut fill)?, secrets })
        }
        process => Ok(Call::Process { argv: argv(process, &mut fill)?, secrets: BTreeMap::new() }),
    }
}

/// The arguments of a process; empty for a command that starts none.
fn argv<E>(
    command: &Command,
    fill: &mut impl FnMut(&Template) -> Result<String, E>,
) -> Result<Vec<String>, E> {
    match command {
        Command::Shell(text) => Ok(vec!["sh".into(), "-c".into(), text.clone()]),
        Command::Argv(elements) => elements.iter().map(fill).collect(),
        Command::Placed { run, env, workdir, user } => {
            let inner = argv(run, fill)?;
            let mut whole: Vec<String> = Vec::new();
            if let Some(user) = user {
                whole.extend(["sh".into(), "-c".into(), RUN_AS_USER_SCRIPT.into(), fill(user)?]);
            }
            // `env` is on every host, so agents of older releases do the same.
            whole.push("env".into());
            if let Some(workdir) = workdir {
                whole.push(format!("--chdir={}", fill(workdir)?));
            }
            for (name, value) in env {
                whole.push(format!("{name}={}", fill(value)?));
            }
            whole.extend(inner);
            Ok(whole)
        }
        Command::Secretive { .. } | Command::Native(_) => Ok(Vec::new()),
    }
}

/// Explains why a reference has no value, with the result of the step that it names.
pub(crate) fn why_missing(scope: &RunScope<'_>, missing: &Missing, rules: Rules) -> String {
    let Reference::Output { step, key } = &missing.0 else { return missing.to_string() };
    let Some(source) = scope.local(step).filter(|_| rules.checks_outputs()) else {
        return missing.to_string();
    };
    let state = &scope.run.steps[source];
    let reason = state.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    let became = match state.status {
        Status::Skipped => "was skipped",
        Status::Failed => "failed",
        _ if state.lacks_outputs() => "took effect, but its outputs are not all there",
        _ => return missing.to_string(),
    };
    let name = format!("BATON_OUTPUT_{}_{}", variable(step), variable(key));
    format!(
        "`{}` has no value: step `{step}` {became}{reason}; where that may be, leave this step out by a `when` as well, or \
         let its command take `${{{name}:-DEFAULT}}` in a shell",
        missing.0
    )
}
