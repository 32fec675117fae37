//! Queries: single actions that an agent runs for the leader outside of any run. Neither the log nor the agent's journal
//! records them, so they must not change anything.

use std::collections::BTreeMap;
use std::fmt;

use baton_plan::plan::Command;
use baton_plan::reference::Template;
use strum::IntoStaticStr;

use crate::effect::environment::variable;
use crate::effect::orders::Call;
use crate::effect::render;

/// One action for one agent, with references filled in.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Query {
    /// The process or the native action.
    pub call: Call,
    /// How a native action is run.
    pub purpose: Purpose,
    /// The `BATON_…` variables.
    pub environment: BTreeMap<String, String>,
    /// How long it may take, milliseconds.
    pub timeout_ms: u64,
}

/// How a native action is run. A process is always executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Purpose {
    /// As the action of a step.
    Perform,
    /// As a probe, which answers yes or no.
    Ask,
    /// It only connects and logs in.
    Connect,
}

impl Purpose {
    /// The value of `BATON_QUERY`.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl Query {
    /// The query for a command. `fill` fills in references.
    ///
    /// # Errors
    /// The first error of `fill`.
    pub fn new<E>(
        command: &Command,
        purpose: Purpose,
        timeout_ms: u64,
        mut fill: impl FnMut(&Template) -> Result<String, E>,
    ) -> Result<Query, E> {
        let sources = command.secret_sources().into_iter().map(&mut fill).collect::<Result<Vec<_>, E>>()?;
        let secrets: Vec<_> = sources.iter().filter_map(|source| source.strip_prefix("env:")).collect();
        let environment = BTreeMap::from([("BATON_SECRETS".to_owned(), secrets.join(" "))]);
        Ok(Query { call: render::call(command, fill)?, purpose, environment, timeout_ms })
    }

    /// The same query with `BATON_REGION`.
    #[must_use]
    pub fn with_region(mut self, region: &str) -> Query {
        self.environment.insert("BATON_REGION".to_owned(), region.to_owned());
        self
    }

    /// The same query with a `BATON_PARAM_…` variable for each parameter.
    #[must_use]
    pub fn with_params(mut self, params: impl IntoIterator<Item = (String, String)>) -> Query {
        let variables =
            params.into_iter().map(|(name, value)| (format!("BATON_PARAM_{}", variable(&name)), value));
        self.environment.extend(variables);
        self
    }
}

/// The result of a query. Secrets are masked in it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QueryAnswer {
    /// Whether the action succeeded.
    pub succeeded: bool,
    /// The exit code, if the action ended by itself.
    pub exit_code: Option<i32>,
    /// Why it did not succeed, in one line.
    pub message: String,
    /// Its outputs.
    pub outputs: BTreeMap<String, String>,
}

/// Why a query has no result. The text continues a sentence that begins with the agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unanswered {
    /// The agent has no session with the leader.
    NotConnected,
    /// The agent's release has no queries.
    OldAgent,
    /// The agent could not start the action, for this reason.
    Busy(String),
    /// No answer arrived in time.
    Silent,
}

impl fmt::Display for Unanswered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unanswered::NotConnected => f.write_str("is not connected to the leader"),
            Unanswered::OldAgent => f.write_str("is too old to run checks and must be upgraded"),
            Unanswered::Busy(reason) => write!(f, "could not start the check: {reason}"),
            Unanswered::Silent => f.write_str("did not answer in time"),
        }
    }
}
