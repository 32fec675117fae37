//! The errors of a request, by what a caller can do about them.

use std::fmt;
use std::time::Duration;

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// No coordinator could act within the deadline.
    #[error("{0}")]
    NoQuorum(NoQuorum),
    /// The plan, run or step does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The cluster refuses the request because of the run's state, a version, or a request ID that was used for
    /// something else.
    #[error("{0}")]
    Refused(String),
    /// The plan is invalid. The text lists all problems.
    #[error("{0}")]
    InvalidPlan(String),
    /// The request is invalid: for example, a parameter is missing or a value cannot be parsed.
    #[error("{0}")]
    Usage(String),
    /// Anything else: a defect in Baton, or a coordinator of another version.
    #[error("{0}")]
    Other(String),
}

/// No coordinator could act within the deadline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoQuorum {
    /// The coordinators that were tried.
    pub servers: Vec<String>,
    /// How long they were tried.
    pub waited: Duration,
    /// The last error message of a coordinator. `no answer` only if there was no other; `None` if no coordinator was
    /// asked.
    pub last: Option<String>,
    /// The request ID of a write; `None` for a read, and for a write that needs none, such as a change of members.
    pub request_id: Option<String>,
    /// The write reached a coordinator, so it may have happened.
    pub may_be_written: bool,
    /// Warnings from coordinators that still answer, one sentence each.
    pub reasons: Vec<String>,
}

impl fmt::Display for NoQuorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (servers, waited) = (self.servers.join(", "), self.waited.as_secs_f64());
        let last = self.last.as_deref().unwrap_or("no coordinator was asked");
        write!(f, "no quorum: none of {servers} could act within {waited:.1} s (last: {last})")?;
        match (&self.request_id, self.may_be_written) {
            (None, false) => Ok(()),
            (Some(_), false) => write!(f, "; nothing was written"),
            (_, true) => write!(f, "; the write may have taken effect"),
        }?;
        self.reasons.iter().try_for_each(|reason| write!(f, "; {reason}"))
    }
}

impl Error {
    /// For a request in which only a registered text can be invalid.
    pub(crate) fn usage_as_invalid_plan(self) -> Self {
        match self {
            Self::Usage(text) => Self::InvalidPlan(text),
            error => error,
        }
    }

    /// Whether no coordinator could act, so that the same request can be repeated.
    pub fn is_no_quorum(&self) -> bool {
        matches!(self, Self::NoQuorum(_))
    }
}
