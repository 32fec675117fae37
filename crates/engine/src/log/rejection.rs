//! Rejections of commands. A rejected command has changed nothing, but the guard takes back an attempt that it refuses.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Why a command was rejected, with a sentence for the client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rejection {
    /// There is no such plan, run or step.
    NotFound(String),
    /// A field of the request is wrong.
    Invalid(String),
    /// The state does not allow it.
    Refused(String),
    /// The request id was used before for something else.
    RequestReused(String),
    /// The attempt is not the step's current one, and must not act.
    NotCurrent(String),
    /// The proposer has been replaced as the leader; the client may send the same request to the new one.
    Deposed,
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Rejection::NotFound(text)
            | Rejection::Invalid(text)
            | Rejection::Refused(text)
            | Rejection::RequestReused(text)
            | Rejection::NotCurrent(text) => f.write_str(text),
            Rejection::Deposed => {
                f.write_str("another coordinator is the leader now; send the request to it")
            }
        }
    }
}

impl std::error::Error for Rejection {}
