//! What an agent executes: a process or a native action.

use serde::{Deserialize, Serialize};

use crate::native::{FieldValue, Native};
use crate::reference::Template;

/// A process, or a native action.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Command {
    /// A script for `sh -c`. Baton does not fill in references, because `${…}` belongs to the shell.
    Shell(String),
    /// An argument list. References are filled in, and no shell is involved.
    Argv(Vec<Template>),
    /// A process with secrets in its environment.
    Secretive {
        /// The process.
        run: Box<Command>,
        /// Environment variables, each with the place of its value: `env:NAME` or `file:PATH`.
        secrets: Vec<(String, Template)>,
    },
    /// An action of the agent itself.
    Native(Native),
    /// A process with its own environment, working directory or user.
    Placed {
        /// The process.
        run: Box<Command>,
        /// Environment variables with their values.
        env: Vec<(String, Template)>,
        /// The working directory.
        workdir: Option<Template>,
        /// The user to run as. The agent must run as root.
        user: Option<Template>,
    },
}

/// The question whether a step's effect has happened. Exit code 0 means yes, 1 means no, and anything else means
/// unknown.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Probe {
    /// The command that asks. It must not change anything.
    pub command: Command,
    /// The time limit in milliseconds, after which the answer is unknown.
    pub timeout_ms: u64,
}

impl Command {
    /// Where its secrets come from.
    pub fn secret_sources(&self) -> Vec<&Template> {
        match self {
            Self::Secretive { secrets, .. } => secrets.iter().map(|(_, source)| source).collect(),
            Self::Native(native) => native.leaves().filter_map(FieldValue::secret_source).collect(),
            Self::Shell(_) | Self::Argv(_) | Self::Placed { .. } => Vec::new(),
        }
    }

    /// All texts in which references are filled in.
    pub fn texts(&self) -> Vec<&Template> {
        match self {
            Self::Argv(arguments) => arguments.iter().collect(),
            Self::Shell(_) => Vec::new(),
            Self::Secretive { run, secrets } => {
                run.texts().into_iter().chain(secrets.iter().map(|(_, place)| place)).collect()
            }
            Self::Native(native) => native.texts(),
            Self::Placed { run, env, workdir, user } => {
                let values = env.iter().map(|(_, value)| value).chain(workdir).chain(user);
                run.texts().into_iter().chain(values).collect()
            }
        }
    }

    /// Changes each of these texts.
    pub(crate) fn change_texts(&mut self, change: &dyn Fn(&mut Template)) {
        match self {
            Self::Argv(arguments) => arguments.iter_mut().for_each(change),
            Self::Shell(_) => {}
            Self::Secretive { run, secrets } => {
                run.change_texts(change);
                secrets.iter_mut().for_each(|(_, place)| change(place));
            }
            Self::Native(native) => {
                native.fields.iter_mut().for_each(|(_, value)| value.change_texts(change))
            }
            Self::Placed { run, env, workdir, user } => {
                run.change_texts(change);
                env.iter_mut().map(|(_, value)| value).chain(workdir).chain(user).for_each(change);
            }
        }
    }
}
