//! The environment of a step's process: what the plan gives it, and without the secrets of other steps.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;
use std::{env, fs, io};

use baton_storage::sabotage::{self, Bug};

use super::limits;
use crate::attempt::{ASKS_TO_BEGIN, JOURNALS_DIRECTION};
use crate::attempt::{Assignment, ENDS_WITHOUT_CONTACT, SUCCESS};
use crate::attempt_dir::AttemptDir;
use crate::secret::{KnownSources, Secrets};

/// A variable from the coordinator: the names, separated by spaces, of the agent's variables that the step uses as
/// secrets in its action, its probe or its undo. Only the supervisor reads it.
const NAMED_SECRETS: &str = "BATON_SECRETS";
/// Parts of the words with which programs report a failed login. Many read their variable without naming it.
const LOGIN_WORDS: [&str; 7] = ["auth", "credential", "password", "secret", "token", "401", "403"];

/// The environment of one process.
#[derive(Debug, Default)]
pub(in crate::supervisor) struct Environment {
    /// Set in addition to the agent's own variables, or in place of them.
    pub(super) variables: Vec<(String, OsString)>,
    /// The agent's variables that the process does not get, because other steps use them as secrets.
    pub(super) withheld: Vec<String>,
    /// Those of them that its arguments name.
    withheld_in_arguments: Vec<String>,
    /// With secrets of its own, a failed login is about those.
    has_secrets: bool,
    /// Variables that are too long for Linux.
    left_out: Vec<String>,
}

impl Environment {
    /// The environment of a process with these arguments and secrets. For the `first` process of an attempt, also
    /// writes the outputs of earlier steps to a file.
    ///
    /// # Errors
    /// If that file cannot be written.
    pub(in crate::supervisor) fn of(
        assignment: &Assignment,
        argv: &[String],
        secrets: &Secrets,
        attempt: &AttemptDir,
        first: bool,
    ) -> io::Result<Environment> {
        let home = attempt.home();
        let has_secrets = !secrets.variables().is_empty();
        let mut given = assignment.environment.clone();
        let withheld = withheld(assignment, home);
        given.remove(NAMED_SECRETS);
        given.remove(ENDS_WITHOUT_CONTACT);
        given.remove(ASKS_TO_BEGIN);
        given.remove(JOURNALS_DIRECTION);
        given.remove(SUCCESS);
        let all = given.clone();
        let left_out = match limits::size_of_variables(&given) > limits::MAX_TEXT_LEN {
            true => limits::leave_out(&mut given, room_for_variables(argv, secrets)),
            false => Vec::new(),
        };
        let is_there = |name: &String| name.starts_with("BATON_OUTPUT_") || left_out.contains(name);
        let outputs: BTreeMap<_, _> = all.iter().filter(|(name, _)| is_there(name)).collect();
        let place = attempt.outputs();
        if first && !outputs.is_empty() {
            fs::write(&place, serde_json::to_vec(&outputs)?)?;
        }
        let file = (!outputs.is_empty()).then(|| ("BATON_OUTPUTS_FILE".to_owned(), place.into()));
        let token = match sabotage::planted(Bug::IgnoreFence) {
            true => assignment.key.attempt.to_string(),
            false => assignment.key.token.to_string(),
        };
        let own = [
            ("BATON_OUTPUT".to_owned(), attempt.output().into()),
            // This path still works after an upgrade has replaced the file.
            ("BATON_PROGRAM".to_owned(), format!("/proc/{}/exe", std::process::id()).into()),
            // These variables identify the attempt's processes (`orphans`).
            ("BATON_TOKEN".to_owned(), token.into()),
            ("BATON_AGENT_HOME".to_owned(), home.into()),
        ];
        let secrets = secrets.variables().iter().map(|(name, value)| (name.clone(), OsString::from(value)));
        let given = given.into_iter().map(|(name, value)| (name, OsString::from(value)));
        let variables = given.chain(secrets).chain(file).chain(own).collect();
        let is_named = |name: &&String| argv.iter().any(|argument| argument.contains(*name));
        let withheld_in_arguments = withheld.iter().filter(is_named).cloned().collect();
        Ok(Environment { variables, withheld, withheld_in_arguments, has_secrets, left_out })
    }

    /// Whether a step gets a secret variable of the agent. An older coordinator does not say which ones a step names. It
    /// gets all of them then, because a probe without its password could wrongly report that nothing happened.
    pub(in crate::supervisor) fn inherits(assignment: &Assignment, name: &str) -> bool {
        assignment.environment.get(NAMED_SECRETS).is_none_or(|named| named.split(' ').any(|one| one == name))
    }

    /// Notes for people about missing variables. `failure` is the output of a program that has failed.
    pub(in crate::supervisor) fn notes(&self, failure: Option<&str>) -> impl Iterator<Item = String> {
        let named = |what: &str, names: &[String]| {
            (!names.is_empty()).then(|| format!("{what}: {}", names.join(", ")))
        };
        let left_out = "too long for a variable, so only in the file that BATON_OUTPUTS_FILE names";
        let withheld = "the step did not get these variables, which are secrets of other steps (name them in its `secrets` if it needs them)";
        let withheld = failure.and_then(|output| named(withheld, &self.suspects(output)));
        named(left_out, &self.left_out).into_iter().chain(withheld)
    }

    /// The withheld variables that may explain a failure with this output.
    fn suspects(&self, output: &str) -> Vec<String> {
        let lowercase = output.to_lowercase();
        let is_about_login = !self.has_secrets && LOGIN_WORDS.iter().any(|word| lowercase.contains(word));
        let is_suspect = |name: &&String| {
            is_about_login || output.contains(*name) || self.withheld_in_arguments.contains(name)
        };
        self.withheld.iter().filter(is_suspect).cloned().collect()
    }
}

/// The agent's variables that are secrets of other steps.
fn withheld(assignment: &Assignment, home: &Path) -> Vec<String> {
    let known = KnownSources::read(home);
    let others = known
        .variables()
        .filter(|name| !Environment::inherits(assignment, name) && env::var_os(name).is_some());
    others.map(str::to_owned).collect()
}

/// Bytes that arguments, inherited variables and secrets leave for other variables.
fn room_for_variables(argv: &[String], secrets: &Secrets) -> usize {
    let inherited = env::vars_os().map(|(name, value)| name.len() + 1 + value.len());
    let secrets = secrets.variables().iter().map(|(name, value)| name.len() + 1 + value.len());
    let texts = argv.iter().map(String::len).chain(inherited).chain(secrets);
    limits::max_total_len().saturating_sub(texts.map(limits::size_of_text).sum())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_password_is_not_blamed_on_the_secrets_of_other_steps() {
        let suspects = |has_secrets, output: &str| {
            let withheld = vec!["REDIS_PASSWORD".to_owned()];
            Environment { withheld, has_secrets, ..Environment::default() }.suspects(output).len()
        };
        assert_eq!(suspects(true, "password authentication failed"), 0);
        assert_eq!(suspects(false, "password authentication failed"), 1);
        assert_eq!(suspects(true, "REDIS_PASSWORD is not set"), 1);
    }
}
