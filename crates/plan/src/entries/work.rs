//! The entries of a work: an action, and how its outcome is decided.

use super::{List, json, quoted};
use crate::duration::format;
use crate::expression::Expression;
use crate::native::{FieldValue, NOTHING_HAPPENED};
use crate::plan::work::SINGLE_ATTEMPT;
use crate::plan::{Action, Command, Plan, Probe, Retry, TimeoutAnswer, Work};
use crate::ready::ReadyCheck;

pub(super) fn ready(check: &ReadyCheck, list: &mut List<'_>) {
    match check {
        ReadyCheck::Off => list.add("ready", "off"),
        ReadyCheck::Ask(probe) => question("ready", probe, list),
    }
}

pub(super) fn work(work: &Work, list: &mut List<'_>) {
    action(&work.action, list);
    list.add("idempotent", work.idempotent);
    list.add_flag("strict", work.strict);
    list.add_flag("fenced", work.fenced);
    // Every native action has this code by default, and plans do not set it.
    let codes = work.no_effect.iter().filter(|code| !work.action.is_native() || **code != NOTHING_HAPPENED);
    list.add_words("noEffect", codes);
    if let Some(probe) = &work.probe {
        self::probe(probe, list);
    }
    list.add_some("success", work.success.as_ref().map(Expression::source));
    list.add_duration("timeout", Some(work.timeout_ms));
    list.add_some("retry", retry(work.retry, list.plan));
}

fn action(action: &Action, list: &mut List<'_>) {
    match action {
        Action::Command(command) => self::command(command, list),
        Action::Noop => list.add("noop", "{}"),
        Action::WaitFor(ms) => list.add_duration("wait", Some(*ms)),
        Action::WaitUntil { probe, interval_ms } => until(probe, *interval_ms, None, list),
        Action::WaitStable { probe, interval_ms, stable_ms } => {
            until(probe, *interval_ms, Some(*stable_ms), list)
        }
        Action::Approval(approval) => {
            list.add("approval", &approval.message);
            list.add("approval.approvers", approval.approvers);
            list.add_texts("approval.roles", &approval.roles);
            list.add_duration("approval.timeout", approval.timeout_ms);
            let approves = approval.on_timeout == TimeoutAnswer::Approve;
            list.add_some("approval.onTimeout", approves.then_some("approve"));
            list.add_flag("approval.twoPerson", approval.two_person);
        }
        Action::Manual(manual) => {
            list.add("manual", &manual.instructions);
            list.add_texts("manual.roles", &manual.roles);
            list.add_duration("manual.timeout", manual.timeout_ms);
        }
        Action::Gate(gate) => {
            list.add("gate", gate.expression.source());
            list.add_duration("gate.timeout", gate.timeout_ms);
        }
        Action::Barrier(barrier) => {
            list.add_number("barrier.atLeast", Some(barrier.at_least));
            list.add_duration("barrier.timeout", barrier.timeout_ms);
            list.add_some("barrier.onTimeout", barrier.proceed.then_some("proceed"));
        }
        Action::Child(child) => {
            list.add("plan", &child.plan);
            list.add_by_name("plan.params", &child.params);
        }
    }
}

fn until(probe: &Command, interval_ms: u64, stable_ms: Option<u64>, list: &mut List<'_>) {
    match probe {
        Command::Shell(_) | Command::Argv(_) => list.add("wait.until", process(probe)),
        other => list.within("wait.until", |list| command(other, list)),
    }
    list.add_duration("wait.every", Some(interval_ms));
    list.add_duration("wait.stableFor", stable_ms);
}

fn command(command: &Command, list: &mut List<'_>) {
    match command {
        Command::Secretive { run, secrets } => {
            self::command(run, list);
            list.add_by_name("command.secrets", secrets);
        }
        Command::Placed { run, env, workdir, user } => {
            list.add("command", process(run));
            list.add_by_name("command.env", env);
            list.add_some("command.workdir", workdir.as_ref());
            list.add_some("command.user", user.as_ref());
        }
        Command::Native(native) => native_entries(native.kind.word(), &native.fields, list),
        command => list.add("command", process(command)),
    }
}

/// The entries of a native action's values: one for each text, but only one for a whole list.
fn native_entries(field: &str, values: &[(String, FieldValue)], list: &mut List<'_>) {
    for (name, value) in values {
        match value {
            FieldValue::Map(inner) => native_entries(&format!("{field}.{name}"), inner, list),
            other => list.add(&format!("{field}.{name}"), in_one_line(other)),
        }
    }
}

fn in_one_line(value: &FieldValue) -> String {
    match value {
        FieldValue::Text(text) => text.to_string(),
        FieldValue::Scalar(literal) => literal.clone(),
        FieldValue::Duration(ms) => format(*ms),
        FieldValue::Secret(place) => format!("{{secret: {place}}}"),
        FieldValue::List(items) => {
            let items = items.iter().map(|item| match item {
                FieldValue::Text(text) => quoted(&text.to_string()),
                other => in_one_line(other),
            });
            format!("[{}]", items.collect::<Vec<_>>().join(", "))
        }
        FieldValue::Map(entries) => {
            let entries = entries.iter().map(|(name, value)| format!("{name}: {}", in_one_line(value)));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
        }
    }
}

/// The text of a process: a shell string unchanged, and arguments in brackets.
fn process(command: &Command) -> String {
    match command {
        // In quotes if it looks like arguments or quoted text.
        Command::Shell(text) if text.starts_with(['[', '"']) => quoted(text),
        Command::Shell(text) => text.clone(),
        Command::Argv(arguments) => json(arguments),
        Command::Secretive { run, .. } | Command::Placed { run, .. } => process(run),
        Command::Native(native) => native.kind.word().to_owned(),
    }
}

/// One entry for the probe if it is a process, several if it is a native action.
fn probe(probe: &Probe, list: &mut List<'_>) {
    let (Command::Shell(_) | Command::Argv(_)) = probe.command else { return question("probe", probe, list) };
    let timeout = list.plan.written_duration(probe.timeout_ms);
    list.add("probe", format!("{}, at most {timeout}", process(&probe.command)));
}

fn question(field: &str, probe: &Probe, list: &mut List<'_>) {
    list.within(field, |list| {
        command(&probe.command, list);
        list.add_duration("timeout", Some(probe.timeout_ms));
    });
}

/// The retry settings; `None` for the default, a single attempt.
fn retry(retry: Retry, plan: &Plan) -> Option<String> {
    let Retry { attempts, backoff_ms, max_backoff_ms, jitter_percent } = retry;
    let [first, longest] = [backoff_ms, max_backoff_ms].map(|ms| plan.written_duration(ms));
    let pauses = format!("{first} to {longest}, jitter {jitter_percent}%");
    (retry != SINGLE_ATTEMPT).then(|| format!("{} attempts, pauses {pauses}", plan.written_number(attempts)))
}
