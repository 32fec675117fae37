//! Who waits for a leader's proposal, and what can become of it.

use baton_engine::command::{AgentInstance, AttemptKey, Subject};
use baton_engine::leader::leases::ReplacedLease;
use baton_engine::{Answer, Rejection, Reply};

/// Run, step and subject of an expression.
pub(super) type Question = (String, String, Subject);

/// Who gets the answer to a proposal.
#[derive(Debug, Clone)]
pub(crate) enum Caller {
    BeginTerm,
    Join { session: u64, before: ReplacedLease },
    Begin { session: u64, key: AttemptKey },
    Report { session: u64, key: AttemptKey },
    Expire(AgentInstance),
    Tick,
    Contacts,
    Nobody,
    Evaluate(Question),
    Client { client: usize, attempt: u32 },
}

/// The answer to a caller.
#[derive(Debug, Clone)]
pub(crate) enum ProposalResult {
    Done(Answer),
    Rejected(Rejection),
    NotLeader,
    Unknown,
}

impl From<Reply> for ProposalResult {
    fn from(reply: Reply) -> ProposalResult {
        match reply {
            Ok(answer) => ProposalResult::Done(answer),
            Err(Rejection::Deposed) => ProposalResult::NotLeader,
            Err(rejection) => ProposalResult::Rejected(rejection),
        }
    }
}
