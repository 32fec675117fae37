//! The operator who is recorded with a request: `--operator` or `BATON_OPERATOR`, otherwise `USER@HOST`. Also the
//! roles.

use baton_client::{Origin, new_request_id};

use crate::arguments::connection::{unquoted, variable};
use crate::failure::Failure;
use crate::output::terminal::is_terminal_control;

/// The default name of the operator.
fn name() -> Result<String, Failure> {
    let user = match variable("USER").or_else(|| variable("LOGNAME")) {
        Some(user) => user.into_string().map_err(|user| {
            Failure::usage(format!("the user's name `{}` is not UTF-8", user.to_string_lossy()))
                .hint("give your name with --operator NAME")
        })?,
        None => format!("uid-{}", rustix::process::getuid().as_raw()),
    };
    let system = rustix::system::uname();
    Ok(format!("{user}@{}", system.nodename().to_string_lossy()))
}

/// The flags of every command that changes something.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Request {
    /// Makes it safe to repeat the command: requests with the same id take effect only once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    #[command(flatten)]
    person: Person,
}

/// The flag that names a person.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Person {
    /// Your name, recorded with the request [default: USER@HOST]
    #[arg(long, value_name = "NAME", env = "BATON_OPERATOR", hide_env_values = true)]
    operator: Option<String>,
}

/// The flags of every command that records a person's decision.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Decider {
    /// Your role, for decisions that require one; may be repeated, or list several with commas
    ///
    /// With certificates, this flag is ignored and you have the roles that an administrator granted. Without
    /// certificates, names and roles are not verified.
    #[arg(
        long = "role",
        value_name = "ROLE",
        env = "BATON_ROLES",
        value_delimiter = ',',
        hide_env_values = true
    )]
    roles: Vec<String>,
    #[command(flatten)]
    request: Request,
}

impl Request {
    /// The operator, with the given request ID or a new one.
    pub(crate) fn origin(&self) -> Result<Origin, Failure> {
        let request_id = match &self.request_id {
            Some(id) => require_printable("a request id", id)?,
            None => new_request_id(),
        };
        Ok(Origin { request_id, operator: self.person.name()?, roles: Vec::new() })
    }
}

impl Person {
    pub(crate) fn name(&self) -> Result<String, Failure> {
        // An empty variable counts as not set.
        match self.operator.as_deref().filter(|operator| !operator.is_empty()) {
            Some(operator) => require_printable("an operator's name", unquoted(operator)),
            None => name(),
        }
    }
}

impl Decider {
    /// The operator and the roles.
    pub(crate) fn origin(&self) -> Result<Origin, Failure> {
        let roles = self.roles.iter().map(|role| unquoted(role)).filter(|role| !role.is_empty());
        let roles = roles.map(|role| require_printable("a role", role)).collect::<Result<_, _>>()?;
        Ok(Origin { roles, ..self.request.origin()? })
    }
}

/// The origin of one of several requests that a command sends. Its id is derived from the command's, so that the whole
/// command can be repeated.
pub(crate) fn derived_origin(origin: &Origin, part: &str) -> Origin {
    Origin { request_id: format!("{}.{part}", origin.request_id), ..origin.clone() }
}

fn require_printable(what: &str, text: &str) -> Result<String, Failure> {
    if text.trim().is_empty() || text.len() > 200 || text.chars().any(is_terminal_control) {
        return Err(Failure::usage(format!("{what} must have 1 to 200 printable characters")));
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decider(operator: Option<&str>, roles: &[&str]) -> Decider {
        let person = Person { operator: operator.map(str::to_owned) };
        let request = Request { request_id: Some("r-1".into()), person };
        Decider { roles: roles.iter().map(|role| (*role).to_owned()).collect(), request }
    }

    #[test]
    fn names_and_roles_are_taken_as_given() {
        let origin = decider(Some("ada"), &["sre", " dba ", ""]).origin().unwrap();
        assert_eq!((origin.request_id.as_str(), origin.operator.as_str()), ("r-1", "ada"));
        assert_eq!(origin.roles, ["sre", "dba"]);
        let quoted = decider(Some("\"ada\""), &["\"sre", "dba\""]).origin().unwrap();
        assert_eq!((quoted.operator, quoted.roles), (origin.operator, origin.roles), "as in an env file");
        assert!(decider(Some(""), &[]).origin().unwrap().operator.contains('@'), "as if it was not set");
    }

    #[test]
    fn what_would_garble_the_record_is_refused() {
        for wrong in [decider(Some("a\nb"), &[]), decider(Some("  "), &[]), decider(None, &["s\u{1b}re"])] {
            assert_eq!(wrong.origin().unwrap_err().exit, crate::failure::Exit::Usage, "{wrong:?}");
        }
    }
}
