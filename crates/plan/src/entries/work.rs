//! The entries of a work: an action, and how its outcome is decided.

use super::{List, json, quoted};
use crate::duration::format;
use crate::expression::Expression;
use crate::native::{FieldValue, NOTHING_HAPPENED, Native};
use crate::plan::work::SINGLE_ATTEMPT;
use crate::plan::{
    Action, Approval, Barrier, Child, Command, Gate, Manual, Plan, Probe, Retry, TimeoutAnswer, Work,
};
use crate::ready::ReadyCheck;
use crate::reference::Template;

pub(super) fn ready(check: &ReadyCheck, list: &mut List<'_>) {
    match check {
        ReadyCheck::Off => list.add("ready", "off"),
        ReadyCheck::Ask(probe) => question("ready", probe, list),
    }
}

pub(super) fn work(work: &Work, list: &mut List<'_>) {
    let Work { action, idempotent, strict, fenced, no_effect, probe, success, timeout_ms, retry } = work;
    self::action(action, list);
    list.add("idempotent", idempotent);
    list.add_flag("strict", *strict);
    list.add_flag("fenced", *fenced);
    // Every native action has this code by default, and plans do not set it.
    let codes = no_effect.iter().filter(|code| !action.is_native() || **code != NOTHING_HAPPENED);
    list.add_words("noEffect", codes);
    if let Some(probe) = probe {
        self::probe(probe, list);
    }
    list.add_some("success", success.as_ref().map(Expression::source));
    list.add_duration("timeout", Some(*timeout_ms));
    list.add_some("retry", self::retry(*retry, list.plan));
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
        Action::Approval(Approval { message, approvers, roles, timeout_ms, on_timeout, two_person }) => {
            list.add("approval", message);
            list.add("approval.approvers", approvers);
            list.add_texts("approval.roles", roles);
            list.add_duration("approval.timeout", *timeout_ms);
            list.add_some("approval.onTimeout", (*on_timeout == TimeoutAnswer::Approve).then_some("approve"));
            list.add_flag("approval.twoPerson", *two_person);
        }
        Action::Manual(Manual { instructions, roles, timeout_ms }) => {
            list.add("manual", instructions);
            list.add_texts("manual.roles", roles);
            list.add_duration("manual.timeout", *timeout_ms);
        }
        Action::Gate(Gate { expression, timeout_ms }) => {
            list.add("gate", expression.source());
            list.add_duration("gate.timeout", *timeout_ms);
        }
        Action::Barrier(Barrier { at_least, timeout_ms, proceed }) => {
            list.add_number("barrier.atLeast", Some(*at_least));
            list.add_duration("barrier.timeout", *timeout_ms);
            list.add_some("barrier.onTimeout", proceed.then_some("proceed"));
        }
        Action::Child(Child { plan, params }) => {
            list.add("plan", plan);
            list.add_pairs("plan.params", params);
        }
    }
}

fn until(probe: &Command, interval_ms: u64, stable_ms: Option<u64>, list: &mut List<'_>) {
    match process(probe) {
        Some(text) => list.add("wait.until", text),
        None => list.within("wait.until", |list| command(probe, list)),
    }
    list.add_duration("wait.every", Some(interval_ms));
    list.add_duration("wait.stableFor", stable_ms);
}

fn command(command: &Command, list: &mut List<'_>) {
    match command {
        Command::Secretive { run, secrets } => {
            self::command(run, list);
            list.add_pairs("command.secrets", secrets);
        }
        Command::Placed { run, env, workdir, user } => {
            self::command(run, list);
            list.add_pairs("command.env", env);
            list.add_some("command.workdir", workdir.as_ref());
            list.add_some("command.user", user.as_ref());
        }
        Command::Native(Native { kind, fields }) => native_entries(kind.word(), fields, list),
        Command::Shell(_) | Command::Argv(_) => list.add_some("command", process(command)),
    }
}

/// The entries of a native action's values: one for each text, but only one for a whole list.
fn native_entries(field: &str, values: &[(String, FieldValue)], list: &mut List<'_>) {
    let is_json = |text: &Template| serde_json::from_str::<serde_json::Value>(&text.to_string()).is_ok();
    for (name, value) in values {
        let field = format!("{field}.{name}");
        match value {
            FieldValue::Map(inner) if !inner.is_empty() => native_entries(&field, inner, list),
            // In a body, the text "1" is not the number 1.
            FieldValue::Text(text) if field.starts_with("http.json") && is_json(text) => {
                list.add(&field, quoted(&text.to_string()))
            }
            other => list.add(&field, in_one_line(other)),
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

/// The text of a shell string or of arguments; `None` if the command needs several entries.
fn process(command: &Command) -> Option<String> {
    match command {
        // In quotes if it looks like arguments or quoted text.
        Command::Shell(text) if text.starts_with(['[', '"']) => Some(quoted(text)),
        Command::Shell(text) => Some(text.clone()),
        Command::Argv(arguments) => Some(json(arguments)),
        Command::Secretive { .. } | Command::Placed { .. } | Command::Native(_) => None,
    }
}

/// One entry for the probe if it is a process, several if it is a native action.
fn probe(probe: &Probe, list: &mut List<'_>) {
    let Probe { command, timeout_ms } = probe;
    match process(command) {
        Some(text) => {
            list.add("probe", format!("{text}, at most {}", list.plan.written_duration(*timeout_ms)))
        }
        None => question("probe", probe, list),
    }
}

fn question(field: &str, Probe { command, timeout_ms }: &Probe, list: &mut List<'_>) {
    list.within(field, |list| {
        self::command(command, list);
        list.add_duration("timeout", Some(*timeout_ms));
    });
}

/// The retry settings; `None` for the default, a single attempt.
fn retry(retry: Retry, plan: &Plan) -> Option<String> {
    let Retry { attempts, backoff_ms, max_backoff_ms, jitter_percent } = retry;
    let [first, longest] = [backoff_ms, max_backoff_ms].map(|ms| plan.written_duration(ms));
    let pauses = format!("{first} to {longest}, jitter {jitter_percent}%");
    (retry != SINGLE_ATTEMPT).then(|| format!("{} attempts, pauses {pauses}", plan.written_number(attempts)))
}
