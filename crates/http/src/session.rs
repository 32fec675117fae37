//! In whose name a request is sent to the cluster.

use baton_client::{Client, Origin, is_terminal_control};
use http::request::Parts;

use crate::guard::{self, MAX_NAME_CHARS};
use crate::problem::Problem;

/// The operator of a request that proves and claims no name.
const ANONYMOUS: &str = "anonymous";

/// What the sender of a request may use to reach the cluster.
#[derive(Debug, Clone)]
pub struct Session {
    /// A client with the sender's identity.
    pub client: Client,
    /// The operator and the roles, if the sender may not choose them. A certificate of `client` overrides both.
    pub operator: Option<(String, Vec<String>)>,
    /// The leader's `https://HOST:PORT`, if `client` cannot reach it. Requests that need the leader are redirected there.
    pub redirect: Option<String>,
}

/// A request on its way to a handler.
pub(crate) struct Call {
    pub(crate) session: Session,
    /// The name in the path, decoded. Empty if the path has none.
    pub(crate) name: String,
    pub(crate) head: Parts,
    /// The key of a write without `Idempotency-Key`.
    pub(crate) default_key: String,
}

impl Call {
    /// The path and the query of the request.
    fn target(&self) -> String {
        self.head.uri.path_and_query().map(ToString::to_string).unwrap_or_default()
    }

    /// The target for a redirect after the request was passed to the cluster. A write may have happened by then, so it
    /// must keep its key.
    pub(crate) fn target_for_repeat(&self, is_write: bool) -> String {
        match is_write && guard::idempotency_key(&self.head.headers).is_ok_and(|key| key.is_none()) {
            true => format!("{}?{}{}", self.head.uri.path(), guard::KEY_QUERY, self.default_key),
            false => self.target(),
        }
    }

    /// The client for a request that needs the leader, unless it is `stale`.
    pub(crate) fn client(&self, stale: bool) -> Result<&Client, Problem> {
        match &self.session.redirect {
            Some(leader) if !stale => Err(Problem::redirect(&format!("{leader}{}", self.target()))),
            _ => Ok(&self.session.client),
        }
    }

    /// The origin of a write, from `Idempotency-Key` and from what the body claims.
    pub(crate) fn origin(&self, operator: Option<String>, roles: Vec<String>) -> Result<Origin, Problem> {
        let operator = parse_name("`operator`", operator.as_deref().unwrap_or(ANONYMOUS))?;
        let roles = roles.iter().map(|role| parse_name("each of `roles`", role)).collect::<Result<_, _>>()?;
        let (operator, roles) = self.session.operator.clone().unwrap_or((operator, roles));
        let request_id =
            guard::idempotency_key(&self.head.headers)?.unwrap_or_else(|| self.default_key.clone());
        Ok(Origin { request_id, operator, roles })
    }
}

fn parse_name(field: &str, name: &str) -> Result<String, Problem> {
    if name.trim().is_empty() || name.chars().count() > MAX_NAME_CHARS || name.contains(is_terminal_control) {
        return Err(Problem::malformed(format!(
            "{field} must have 1 to {MAX_NAME_CHARS} printable characters"
        )));
    }
    Ok(name.trim().to_owned())
}
