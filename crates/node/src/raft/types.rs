//! openraft's type parameters in this program.

use std::fmt;
use std::sync::Arc;

use baton_engine::{Batch, Command, Reply};
use baton_plan::stored::FormatVersion;
use openraft::impls::leader_id_std;
use serde::{Deserialize, Serialize};

pub use super::store::formats::Member;

openraft::declare_raft_types!(
    /// The types that Raft works with.
    pub(crate) Types:
        D = Proposal,
        R = Vec<Reply>,
        Node = Member,
        LeaderId = leader_id_std::LeaderId<Self::Term, Self::NodeId>,
);

pub(crate) type Vote = openraft::alias::VoteOf<Types>;
pub(crate) type LogId = openraft::alias::LogIdOf<Types>;
pub(crate) type Entry = openraft::alias::EntryOf<Types>;
pub(crate) type StoredMembership = openraft::alias::StoredMembershipOf<Types>;
pub(crate) type SnapshotMeta = openraft::alias::SnapshotMetaOf<Types>;
/// What a leader asks a follower to append.
pub(crate) type AppendRequest = openraft::raft::AppendEntriesRequest<Types>;
/// The last entry that the follower has accepted, or why it has refused.
pub(crate) type AppendResult = openraft::raft::AppendResult<Types>;
/// The result of one request in a stream.
pub(crate) type Appended = Result<AppendResult, openraft::errors::Fatal<Types>>;
pub(crate) type Membership = openraft::Membership<u64, Member>;

/// The members whose ids are wanted, by id.
pub(crate) fn members_where(membership: &Membership, is_wanted: impl Fn(u64) -> bool) -> Vec<(u64, Member)> {
    membership.nodes().filter(|(id, _)| is_wanted(**id)).map(|(id, member)| (*id, member.clone())).collect()
}

pub(crate) fn is_voter(membership: &Membership, id: u64) -> bool {
    membership.voter_ids().any(|voter| voter == id)
}

/// Whether a batch registers a file. Such a batch can have megabytes, and others cannot.
pub(crate) fn has_file(batch: &Batch) -> bool {
    batch.commands.iter().any(|command| {
        matches!(
            command,
            Command::RegisterPlan { .. }
                | Command::Apply { .. }
                | Command::RegisterTemplate { .. }
                | Command::RegisterAutomation { .. }
        )
    })
}

/// A batch on its way through the log; shared, because several tasks hold it at once.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Proposal {
    pub(crate) batch: Arc<Batch>,
    /// The cluster version whose format it is written in.
    pub(crate) written: FormatVersion,
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} commands", self.batch.commands.len())
    }
}
