//! The answers to commands.
//!
//! The order of the fields and variants is the format on disk: only append.

use serde::{Deserialize, Serialize};

use crate::log::moves::ServiceMove;
use crate::log::rejection::Rejection;

/// The answer to a command, or why it was rejected.
pub type Reply = Result<Answer, Rejection>;

/// The answer to an accepted command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// A plan or a template is registered.
    Registered {
        /// Its name.
        name: String,
        /// Its version.
        version: u32,
        /// It was the newest version already.
        unchanged: bool,
    },
    /// A run was started.
    Started {
        /// Its id.
        run: String,
    },
    /// A decision about a run was carried out.
    Decided {
        /// The run.
        run: String,
    },
    /// The attempt may act.
    Begun,
    /// The report is recorded: the agent may forget the attempt.
    Recorded,
    /// Carried out; there is nothing to return.
    Done,
    /// An invitation was used.
    Accepted {
        /// Whom it names.
        name: String,
    },
    /// The moves of services, in their order.
    Moves(Vec<ServiceMove>),
}

/// The reply to a decision about a run.
pub(crate) fn decided(run: &str) -> Reply {
    Ok(Answer::Decided { run: run.to_owned() })
}
