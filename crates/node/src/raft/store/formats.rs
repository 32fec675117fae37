//! Every record that Raft puts on disk or on the wire, as types of our own: openraft's types change from one version to
//! the next, these do not. A shape that was ever written never changes. A new shape gets a new version, and the old one
//! stays readable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_engine::run::Run;
use baton_engine::summary::Summary;
use baton_engine::{Batch, State};
use baton_plan::stored::{self, FormatVersion};
use baton_storage::archive::{ArchivePosition, Entry};
use baton_storage::codec::{self, Record};
use baton_storage::position::{Position, Vote};
use serde::{Deserialize, Serialize};

macro_rules! record {
    ($name:ident, $magic:literal) => {
        impl Record for $name {
            const MAGIC: u8 = $magic;
            const VERSION: u16 = 1;
        }
    };
}

/// A record whose shape depends on the cluster version. Its format number is the cluster version plus `$ahead`.
macro_rules! versioned {
    ($name:ident, $magic:literal, $ahead:literal, $written:expr, $older:expr) => {
        impl Record for $name {
            const MAGIC: u8 = $magic;
            const VERSION: u16 = stored::NEWEST as u16 + $ahead;

            fn version(&self) -> u16 {
                let written: fn(&Self) -> FormatVersion = $written;
                written(self).0 as u16 + $ahead
            }

            fn in_version<T>(version: u16, act: impl FnOnce() -> T) -> T {
                stored::in_version(u32::from(version - $ahead), act)
            }

            fn upgrade(version: u16, body: &[u8]) -> Result<Self, codec::Error> {
                match version > $ahead {
                    true => Self::in_version(version, || codec::decode_body(body)),
                    false => $older(version, body),
                }
            }
        }
    };
}

/// For a format that was never written.
fn unreadable<R: Record>(found: u16, _: &[u8]) -> Result<R, codec::Error> {
    Err(codec::Error::Unreadable { found, known: R::VERSION })
}

/// The content of an entry. Its position is in the log's own record.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Payload {
    /// A new leader's first entry.
    Blank,
    /// Commands.
    Batch(Arc<Batch>, FormatVersion),
    /// A new membership.
    Membership(Members),
}
versioned!(Payload, 0xC1, 0, Payload::written, unreadable);

impl Payload {
    fn written(&self) -> FormatVersion {
        match self {
            Payload::Batch(_, written) => *written,
            Payload::Blank | Payload::Membership(_) => FormatVersion(stored::FIRST),
        }
    }
}

/// A membership: the sets of voters, where each set must have a majority, and all members' addresses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Members {
    pub(crate) voters: Vec<BTreeSet<u64>>,
    pub(crate) nodes: BTreeMap<u64, Member>,
}

/// A member as the membership knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// `HOST:PORT`.
    pub address: String,
    /// The region that it runs in.
    pub region: String,
    /// The incarnation of its data folder: another folder under the same id is not this member.
    pub incarnation: String,
}

/// An entry on the wire.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireEntry {
    pub(crate) at: Position,
    pub(crate) payload: Payload,
}

/// The leader's entries, or its heartbeat.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Append {
    pub(crate) vote: Vote,
    pub(crate) after: Option<Position>,
    pub(crate) entries: Vec<WireEntry>,
    pub(crate) committed: Option<Position>,
}
versioned!(Append, 0xC2, 0, Append::written, unreadable);

impl Append {
    /// The newest version among its entries.
    fn written(&self) -> FormatVersion {
        self.entries.iter().map(|entry| entry.payload.written()).max().unwrap_or_default()
    }
}

/// A follower's answer to entries.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AppendAnswer {
    /// All are durable.
    Taken,
    /// Those up to this position are durable.
    TakenUpTo(Option<Position>),
    /// The follower does not have the entry before them.
    Conflict,
    /// The follower has seen a newer vote.
    Newer(Vote),
}
record!(AppendAnswer, 0xC3);

/// A candidate's request for a vote; the body of `Vote` and `PreVote`.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteRequestRecord {
    pub(crate) vote: Vote,
    pub(crate) last: Option<Position>,
    pub(crate) transfer: bool,
}
record!(VoteRequestRecord, 0xC4);

/// The answer to a candidate.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteAnswer {
    pub(crate) vote: Vote,
    pub(crate) granted: bool,
    pub(crate) last: Option<Position>,
}
record!(VoteAnswer, 0xC5);

/// A part of a snapshot's file, in order. An empty part is the last one.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotPart {
    pub(crate) vote: Vote,
    #[serde(with = "baton_storage::codec::bytes")]
    pub(crate) bytes: Vec<u8>,
}
record!(SnapshotPart, 0xC6);

/// The follower's vote after it has received a snapshot.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotAnswer {
    pub(crate) vote: Vote,
}
record!(SnapshotAnswer, 0xC7);

/// A leader's request that another member take over.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Transfer {
    pub(crate) from: Vote,
    pub(crate) to: u64,
    pub(crate) last: Option<Position>,
}
record!(Transfer, 0xC8);

/// Whether that member can take over.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum TransferAnswer {
    /// It has begun an election.
    Accepted,
    /// It follows another vote.
    VoteChanged { expected: Vote, actual: Vote },
    /// Its log does not reach as far.
    LogBehind { expected: Option<Position>, actual: Option<Position> },
}
record!(TransferAnswer, 0xC9);

/// The head of a snapshot's file: its position in the log, the members, and the end of the archive that belongs to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotHead {
    pub(crate) last: Option<Position>,
    pub(crate) members_at: Option<Position>,
    pub(crate) members: Members,
    pub(crate) archived: ArchivePosition,
}

impl Record for SnapshotHead {
    const MAGIC: u8 = 0xCA;
    const VERSION: u16 = 2;

    fn upgrade(version: u16, body: &[u8]) -> Result<Self, codec::Error> {
        if version != 1 {
            return Err(codec::Error::Unreadable { found: version, known: Self::VERSION });
        }
        let (last, members_at, members) = codec::decode_body(body)?;
        Ok(Self { last, members_at, members, archived: ArchivePosition::default() })
    }
}

/// The state in a snapshot's file.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SnapshotState(pub(crate) State);

versioned!(SnapshotState, 0xCB, 1, |snapshot| snapshot.0.version, SnapshotState::without_preference);

impl SnapshotState {
    /// Format 1 has no preferred region. One more zero byte says that there is none.
    fn without_preference(version: u16, body: &[u8]) -> Result<Self, codec::Error> {
        match version {
            1 => stored::in_version(stored::FIRST, || codec::decode_body(&[body, &[0]].concat())),
            _ => unreadable(version, body),
        }
    }
}

/// A run at rest, as the archive keeps it.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ArchivedRun(pub(crate) Arc<Run>, pub(crate) FormatVersion);
versioned!(ArchivedRun, 0xCD, 0, |archived| archived.1, unreadable);

/// Stands in the place of a run that was deleted because of its age. Lists still have its summary.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DeletedRun;
record!(DeletedRun, 0xD1);

/// Whether these bytes are a whole run, or stand for a deleted one.
pub(crate) fn verify_run(bytes: &[u8]) -> Result<(), codec::Error> {
    codec::verify::<ArchivedRun>(bytes).or_else(|error| match codec::decode_first::<DeletedRun>(bytes) {
        Ok(_) => Ok(()),
        Err(_) => Err(error),
    })
}

/// The summary of an archived run, for lists.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ArchivedLine(pub(crate) Summary, pub(crate) FormatVersion);
versioned!(ArchivedLine, 0xCE, 0, |line| line.1, unreadable);

/// A member's request for the archive, from the end of its own to the end of the snapshot's.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ArchiveRequest {
    pub(crate) from: ArchivePosition,
    pub(crate) to: ArchivePosition,
}
record!(ArchiveRequest, 0xCF);

/// Some records of the archive, in order.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ArchivePart(pub(crate) Vec<Entry>);
record!(ArchivePart, 0xD0);

#[cfg(test)]
#[path = "formats_tests.rs"]
mod tests;

#[cfg(test)]
#[path = "stored_tests.rs"]
mod stored_tests;
