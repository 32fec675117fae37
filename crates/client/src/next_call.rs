//! Interprets failed calls.

use baton_api::LEADER_METADATA;
use tonic::{Code, Status};

use crate::Error;

/// Beginnings of HTTP/2 error messages that only mean that the connection has ended.
const CONNECTION_END_PREFIXES: [&str; 2] = ["h2 protocol error", "stream closed because"];

/// The error that HTTP/2 reports when it receives a TLS alert instead of a frame.
const TLS_ALERT_ERROR: &str = "frame with invalid size";

/// What to do after a call has failed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NextCall {
    /// The error is the final answer.
    Final(Error),
    /// Another coordinator is the leader. Its address, if it is known.
    AskLeader(Option<String>),
    /// The outcome is unknown: ask again, with the same request ID.
    Again(String),
    /// The coordinator accepts only TLS. Another one may still serve callers without a certificate.
    AsksForCertificate,
}

/// Interprets a status by the rules at the top of `operator.proto`.
pub(crate) fn classify(status: &Status) -> NextCall {
    let text = status.message().to_owned();
    match status.code() {
        Code::FailedPrecondition => NextCall::AskLeader(leader_in(status)),
        Code::NotFound => NextCall::Final(Error::NotFound(text)),
        Code::Aborted | Code::AlreadyExists | Code::PermissionDenied => NextCall::Final(Error::Refused(text)),
        Code::InvalidArgument => NextCall::Final(Error::Usage(text)),
        _ if root_cause(status).contains(TLS_ALERT_ERROR) => NextCall::AsksForCertificate,
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown => {
            NextCall::Again(describe(status))
        }
        // A connection that breaks inside a frame has the code "internal" and a source error.
        Code::Internal if std::error::Error::source(status).is_some() => NextCall::Again(describe(status)),
        Code::Unimplemented => NextCall::Final(Error::Other(text)),
        code => NextCall::Final(Error::Other(format!("{text} ({code:?})"))),
    }
}

fn leader_in(status: &Status) -> Option<String> {
    let value = status.metadata().get(LEADER_METADATA)?.to_str().ok()?;
    (!value.is_empty()).then(|| value.to_owned())
}

/// The innermost cause, because it says more than "transport error". Protocol messages about a closed connection are
/// replaced by a plain sentence.
pub(crate) fn describe(status: &Status) -> String {
    match root_cause(status).as_str() {
        "" => format!("{:?}", status.code()),
        text if CONNECTION_END_PREFIXES.iter().any(|words| text.starts_with(words)) => {
            "the connection was lost".into()
        }
        text => text.to_owned(),
    }
}

fn root_cause(status: &Status) -> String {
    match std::error::Error::source(status) {
        Some(cause) => baton_transport::connect::root_cause(cause),
        None => status.message().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_of_the_contract_has_its_meaning() {
        let final_with = |code, error| assert_eq!(classify(&Status::new(code, "so")), NextCall::Final(error));
        final_with(Code::NotFound, Error::NotFound("so".into()));
        final_with(Code::Aborted, Error::Refused("so".into()));
        final_with(Code::InvalidArgument, Error::Usage("so".into()));
        for code in [Code::Unavailable, Code::DeadlineExceeded, Code::Cancelled] {
            assert_eq!(classify(&Status::new(code, "so")), NextCall::Again("so".into()), "{code:?}");
        }
        assert_eq!(classify(&Status::unavailable("")), NextCall::Again("Unavailable".into()));
    }

    #[test]
    fn the_leader_is_read_from_the_metadata() {
        let mut status = Status::failed_precondition("ask the leader");
        assert_eq!(classify(&status), NextCall::AskLeader(None));
        status.metadata_mut().insert(LEADER_METADATA, "127.0.0.1:7001".parse().unwrap());
        assert_eq!(classify(&status), NextCall::AskLeader(Some("127.0.0.1:7001".into())));
    }
}
