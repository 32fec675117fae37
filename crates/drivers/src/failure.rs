//! Why a request to a server has failed.

use std::io::{self, ErrorKind};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Nothing listens.
    Absent,
    /// No answer has come in time.
    Silent,
    /// The connection has broken.
    Lost,
    /// The server is loading its data, or shutting down.
    Starting,
    /// The server refuses this client. Another server would answer the same.
    Refused,
    /// The server has answered with another error.
    Failed,
}

#[derive(Debug, thiserror::Error)]
#[error("{text}")]
pub(crate) struct Failure {
    pub(crate) cause: Cause,
    /// The server's own word or number for it, if the server has answered.
    pub(crate) code: String,
    pub(crate) text: String,
}

impl Failure {
    pub(crate) fn new(cause: Cause, text: impl ToString) -> Failure {
        Failure { cause, code: String::new(), text: text.to_string() }
    }

    pub(crate) fn silence() -> Failure {
        Failure::new(Cause::Silent, "it does not answer")
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        let cause = match error.kind() {
            ErrorKind::NotFound | ErrorKind::ConnectionRefused => Cause::Absent,
            // TLS reports a certificate that either end rejects as invalid data.
            ErrorKind::InvalidData | ErrorKind::PermissionDenied => Cause::Refused,
            _ => Cause::Lost,
        };
        Failure::new(cause, error)
    }
}

pub(crate) fn has_cause(error: &anyhow::Error, causes: &[Cause]) -> bool {
    error.downcast_ref::<Failure>().is_some_and(|failure| causes.contains(&failure.cause))
}

pub(crate) fn has_code(error: &anyhow::Error, codes: &[&str]) -> bool {
    error.downcast_ref::<Failure>().is_some_and(|failure| codes.contains(&failure.code.as_str()))
}

/// Whether a server has answered, whatever it has said.
pub(crate) fn is_answer<T>(result: &anyhow::Result<T>) -> bool {
    !result.as_ref().is_err_and(|error| has_cause(error, &[Cause::Absent, Cause::Silent, Cause::Lost]))
}
