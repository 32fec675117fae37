//! What an attempt does, how its outcome is decided, and how often it is made.

use serde::{Deserialize, Serialize};

use super::action::Action;
use super::command::{Command, Probe};
use crate::expression::Expression;
use crate::native::{FieldValue, Kind};
use crate::reference::Template;

/// The default timeout of an attempt, in milliseconds.
pub(crate) const DEFAULT_TIMEOUT_MS: u64 = 300_000;

/// A single attempt, and the defaults of the other fields.
pub(crate) const SINGLE_ATTEMPT: Retry =
    Retry { attempts: 1, backoff_ms: 1000, max_backoff_ms: 60_000, jitter_percent: 20 };

/// What an attempt does, and how its outcome is decided. A step has one for itself and may have one for its undo, and
/// the engine handles both in the same way.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Work {
    /// The action.
    pub action: Action,
    /// Whether it can safely be repeated.
    pub idempotent: bool,
    /// For an idempotent step: whether a new attempt waits for quiescence, as it does for all others (rule R5).
    pub strict: bool,
    /// Whether the target refuses older tokens, so that an old attempt can do no harm (rule R5).
    pub fenced: bool,
    /// The exit codes which mean that nothing happened.
    pub no_effect: Vec<i32>,
    /// The question whether the effect has happened.
    pub probe: Option<Probe>,
    /// Decides whether an attempt succeeded. Without it, exit code 0 means success.
    pub success: Option<Expression>,
    /// The timeout of one attempt, in milliseconds. Approvals, manual steps, gates and barriers have their own timeout
    /// in their action. The default for a child plan is 366 days.
    pub timeout_ms: u64,
    /// How often to attempt it, and how long to wait between attempts.
    pub retry: Retry,
}

/// How often to attempt a step, and how long to wait between attempts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Retry {
    /// The total number of attempts, at least 1.
    pub attempts: u32,
    /// The pause after the first failure, in milliseconds. It doubles with each further failure.
    pub backoff_ms: u64,
    /// The longest pause, in milliseconds.
    pub max_backoff_ms: u64,
    /// The random part of a pause, in percent: with 20, it lasts 80 to 100 percent of its length. The random number is
    /// derived from the attempt's identity, so it is the same on every coordinator.
    pub jitter_percent: u32,
}

impl Work {
    /// Whether it injects a fault.
    pub fn is_fault(&self) -> bool {
        matches!(&self.action, Action::Command(Command::Native(native)) if native.kind == Kind::Fault)
    }

    /// Whether it is a fault that kills a process. Its effect does not end with its step.
    pub fn is_kill(&self) -> bool {
        let Action::Command(Command::Native(native)) = &self.action else { return false };
        let is_kill =
            |kind: &FieldValue| matches!(kind, FieldValue::Text(text) if text.as_literal() == Some("kill"));
        self.is_fault() && native.get("kind").is_some_and(is_kill)
    }

    /// Whether it can notice what a fault does: it runs a command, or asks a person.
    pub fn is_check(&self) -> bool {
        use Action::{Approval, Command, Manual, WaitStable, WaitUntil};
        matches!(self.action, Command(_) | WaitUntil { .. } | WaitStable { .. } | Approval(_) | Manual(_))
            && !self.is_fault()
    }

    /// All commands: that of the action or the question of a wait, and that of the probe.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        let own = match &self.action {
            Action::Command(command) => Some(command),
            action => action.question(),
        };
        own.into_iter().chain(self.probe.as_ref().map(|probe| &probe.command))
    }

    fn commands_mut(&mut self) -> impl Iterator<Item = &mut Command> {
        let own = match &mut self.action {
            Action::Command(command)
            | Action::WaitUntil { probe: command, .. }
            | Action::WaitStable { probe: command, .. } => Some(command),
            _ => None,
        };
        own.into_iter().chain(self.probe.as_mut().map(|probe| &mut probe.command))
    }

    /// Whether a command has an environment, a folder or a user of its own.
    pub(crate) fn has_placed_commands(&self) -> bool {
        self.commands().any(|command| match command {
            Command::Secretive { run, .. } => matches!(**run, Command::Placed { .. }),
            command => matches!(command, Command::Placed { .. }),
        })
    }

    /// All texts of the action and the probe in which references are filled in.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &Template> {
        let for_people = match &self.action {
            Action::Approval(approval) => Some(&approval.message),
            Action::Manual(manual) => Some(&manual.instructions),
            _ => None,
        };
        for_people.into_iter().chain(self.commands().flat_map(Command::texts))
    }

    /// The same work with each of these texts changed.
    pub(crate) fn with_texts(mut self, change: &dyn Fn(&mut Template)) -> Self {
        match &mut self.action {
            Action::Approval(approval) => change(&mut approval.message),
            Action::Manual(manual) => change(&mut manual.instructions),
            _ => {}
        }
        self.commands_mut().for_each(|command| command.change_texts(change));
        self
    }

    /// The same work without optional fields of a step template that the plan leaves empty.
    pub(crate) fn without_unused(mut self, filled: &dyn Fn(&Template) -> Template) -> Self {
        for command in self.commands_mut() {
            if let Command::Native(native) = command {
                native.remove_unused(filled);
                native.mark_secret_url(filled);
            }
        }
        self
    }
}
