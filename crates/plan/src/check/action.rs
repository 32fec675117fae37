//! Reads what a step does: exactly one action.

use super::field::{Field, all_valid, optional};
use super::fields::Fields;
use super::open_number::read_open_duration;
use super::texts::{condition, template};
use super::values::read_scalar;
use super::{kinds, native, people, service_change};
use crate::document::Value;
use crate::expression::ExpressionScope;
use crate::fault::shortened;
use crate::keys::{Object, SECRET_COMMAND, UNTIL, WAIT};
use crate::native::Kind;
use crate::plan::{Action, Command, Gate, Probe};
use crate::reference::Template;
use crate::shell::joined_by_odd_space;

/// The default timeout of a probe, in milliseconds.
const PROBE_TIMEOUT_MS: u64 = 30_000;
/// The default pause between two questions of `wait: {until: …}`, in milliseconds.
const DEFAULT_INTERVAL_MS: u64 = 2000;
/// The largest number of arguments of one process.
const MAX_ARGUMENTS: usize = 1000;

/// The context in which an action is read.
#[derive(Clone, Copy)]
pub(super) struct ActionReader<'a> {
    /// The name for the owner of the action in messages, such as "the step".
    pub(super) who: &'static str,
    /// The plan's name. A child plan must have a different one.
    pub(super) plan: Option<&'a str>,
    /// The number of steps that it needs.
    pub(super) needs: usize,
    /// The step's `timeout`, if it has one. An approval, a manual step, a gate or a barrier uses it.
    pub(super) timeout_ms: Option<u64>,
}

impl ActionReader<'_> {
    /// Reads the action. If there are several, reads all of them, to report all problems at once.
    pub(super) fn read(&self, fields: &Fields<'_>) -> Option<Action> {
        let mut given: Vec<_> =
            fields.actions().map(|(key, field)| (key, field.key_at, self.action(key, field))).collect();
        given.sort_by_key(|(_, at, _)| *at);
        if let [(first, ..), (second, second_at, _), ..] = given.as_slice() {
            let more = if given.len() > 2 { ", and more" } else { "" };
            let message = format!("{} has more than one action: `{first}` and `{second}`{more}", self.who);
            let help = match self.who {
                "the step" => "write one step for each, and let one need the other",
                _ => "keep one of them",
            };
            fields.report_at(*second_at, message, help);
            return None;
        }
        given.pop().and_then(|(.., action)| action)
    }

    /// [`Self::read`], but reports a missing action, unless a misspelt key was meant to be one.
    pub(super) fn require(&self, fields: &Fields<'_>) -> Option<Action> {
        if !fields.has_action() {
            let help = format!("{}; `noop: {{}}` does nothing", list_actions(fields));
            fields.report(format!("{} does nothing", self.who), help);
        }
        self.read(fields)
    }

    fn action(&self, key: &str, field: Field<'_>) -> Option<Action> {
        match key {
            "command" | "http" | "postgres" | "dns" | "haproxy" | "fault" => {
                read_command(key, field, false).map(Action::Command)
            }
            "wait" => wait(field),
            "noop" => noop(field),
            "approval" => people::approval(field, self.timeout_ms).map(Action::Approval),
            "manual" => people::manual(field, self.timeout_ms).map(Action::Manual),
            "revoke" => Some(service_change::fallback_fence(self.timeout_ms)),
            "gate" => condition(field, ExpressionScope::Run)
                .map(|expression| Action::Gate(Gate { expression, timeout_ms: self.timeout_ms })),
            "barrier" => kinds::barrier(field, self.needs, self.timeout_ms).map(Action::Barrier),
            "plan" => kinds::child(field, self.plan).map(Action::Child),
            _ => None,
        }
    }
}

fn list_actions(fields: &Fields<'_>) -> String {
    let names: Vec<_> = fields.object.actions().map(|key| format!("`{key}`")).collect();
    format!("give it one of {}", names.join(", "))
}

fn noop(field: Field<'_>) -> Option<Action> {
    let is_empty = field.is_empty_mapping() || matches!(field.node.value, Value::Null | Value::Bool(true, _));
    if is_empty { Some(Action::Noop) } else { field.refuse("noop takes nothing", "write `noop: {}`") }
}

/// Reads an action with an answer: a command or a native action.
fn read_command(key: &str, field: Field<'_>, is_question: bool) -> Option<Command> {
    match Kind::ALL.into_iter().find(|kind| kind.word() == key) {
        Some(kind) => native::read(kind, field, is_question).map(Command::Native),
        None if field.is_mapping() => read_command_mapping(field),
        None => read_process(field),
    }
}

/// Reads the one question in the fields.
fn read_question(fields: &Fields<'_>, who: &str) -> Option<Command> {
    let mut given: Vec<_> =
        fields.actions().map(|(key, field)| (field.key_at, read_command(key, field, true))).collect();
    if !fields.has_action() {
        fields.report(format!("{who} asks nothing"), list_actions(fields));
    }
    if let [_, (second_at, _), ..] = given.as_slice() {
        fields.report_at(*second_at, format!("{who} has more than one check"), &list_actions(fields));
        return None;
    }
    given.pop().and_then(|(_, command)| command)
}

/// The probe that some native actions have by default: it asks whether the wanted state is already there.
pub(super) fn default_probe(action: &Action) -> Option<Probe> {
    let Action::Command(Command::Native(native)) = action else { return None };
    native.as_question().map(|asked| Probe { command: Command::Native(asked), timeout_ms: PROBE_TIMEOUT_MS })
}

fn read_command_mapping(field: Field<'_>) -> Option<Command> {
    let fields = field.fields(&SECRET_COMMAND)?;
    let run = fields.get("run").and_then(read_process);
    let run = add_environment(run, &fields);
    let example = "write `secrets: {PGPASSWORD: env:PGPASSWORD}`";
    let secrets = fields.get("secrets").map(|field| variables(field, example, native::read_secret_source));
    Some(Command::Secretive { run: Box::new(run?), secrets: secrets.unwrap_or(Some(Vec::new()))? })
}

/// Adds the `env`, `workdir` and `user` of a process, if any is set.
fn add_environment(run: Option<Command>, fields: &Fields<'_>) -> Option<Command> {
    let env = fields.get("env").map(|field| variables(field, "write `env: {LC_ALL: C}`", template));
    let (workdir, user) = (fields.get("workdir").map(template), fields.get("user").map(template));
    if env.is_none() && workdir.is_none() && user.is_none() {
        return run;
    }
    Some(Command::Placed {
        run: Box::new(run?),
        env: env.unwrap_or(Some(Vec::new()))?,
        workdir: optional(workdir)?,
        user: optional(user)?,
    })
}

/// Reads variables, each with its value or the source of its secret value.
fn variables(
    field: Field<'_>,
    example: &str,
    read_value: fn(Field<'_>) -> Option<Template>,
) -> Option<Vec<(String, Template)>> {
    all_valid(field.read_entries(example)?.into_iter().map(|(name, entry)| {
        check_variable_name(entry, name);
        Some((name.to_owned(), read_value(entry)?))
    }))
}

/// Reports a name that is invalid or reserved for an environment variable.
fn check_variable_name(entry: Field<'_>, name: &str) {
    let letters = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_name = name.chars().all(letters) && !name.starts_with(|c: char| c.is_ascii_digit());
    if !is_name || name.is_empty() || name.starts_with("BATON_") {
        let message = format!("`{}` cannot be the name of a variable", shortened(name));
        let help = "use letters, digits and underscores; names that begin with `BATON_` are Baton's own";
        entry.report_at_key(message, help);
    }
}

fn read_process(field: Field<'_>) -> Option<Command> {
    match &field.node.value {
        Value::List(arguments) if arguments.is_empty() => {
            field.refuse("the command is empty", "name the program and its arguments")
        }
        Value::List(arguments) if arguments.len() > MAX_ARGUMENTS => {
            let message =
                format!("the command has {} arguments, and the limit is {MAX_ARGUMENTS}", arguments.len());
            field.refuse(message, "pass them in a file")
        }
        Value::List(_) => argv(field),
        Value::Text(text) if text.trim().is_empty() => {
            field.refuse("the command is empty", "write the shell command")
        }
        Value::Text(text) => {
            if let Some((word, name)) = joined_by_odd_space(text) {
                let message =
                    format!("a shell takes `{}` for one word: there is {name} in it", shortened(word));
                field.warn(message, "write an ordinary space");
            }
            read_scalar(field).map(Command::Shell)
        }
        value => {
            let message = format!("a command must be text or a list, and this is {}", value.kind());
            field.refuse(
                message,
                "write `command: ./promote.sh` for the shell, or `command: [pg_ctl, promote]` for a program",
            )
        }
    }
}

fn argv(field: Field<'_>) -> Option<Command> {
    let arguments = all_valid(field.items().into_iter().map(template))?;
    if arguments.first().and_then(Template::as_literal).is_some_and(|program| program.trim().is_empty()) {
        return field.refuse("the program's name is empty", "name the program first, then its arguments");
    }
    Some(Command::Argv(arguments))
}

fn wait(field: Field<'_>) -> Option<Action> {
    if !field.is_mapping() {
        return read_open_duration(field).map(Action::WaitFor);
    }
    let fields = field.fields(&WAIT)?;
    let interval = fields.get("every").map(read_open_duration);
    let stable = fields.get("stableFor").map(read_open_duration);
    let probe = read_question(&fields.get("until")?.fields(&UNTIL)?, "`until`")?;
    let interval_ms = interval.unwrap_or(Some(DEFAULT_INTERVAL_MS))?;
    Some(match stable {
        Some(stable_ms) => Action::WaitStable { probe, interval_ms, stable_ms: stable_ms? },
        None => Action::WaitUntil { probe, interval_ms },
    })
}

/// Reads a question with its timeout.
pub(super) fn read_timed_question(field: Field<'_>, object: &'static Object, who: &str) -> Option<Probe> {
    let fields = field.fields(object)?;
    let timeout = fields.get("timeout").map(read_open_duration);
    let command = read_question(&fields, who)?;
    Some(Probe { command, timeout_ms: timeout.unwrap_or(Some(PROBE_TIMEOUT_MS))? })
}
