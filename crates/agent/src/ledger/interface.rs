//! The events that the ledger handles, and the decisions that it returns.

use std::collections::BTreeMap;

use crate::attempt::{Assignment, Key, Report};
use crate::journal::{Fact, Owner};

/// An event that the ledger handles.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// A leader accepted this agent.
    Connected,
    /// The agent belongs to this cluster, whose version is 2 or later. Comes before `Connected`.
    Belongs(Owner),
    /// The cluster was restored from a backup, and asks what this agent has done since then.
    AskedToRecount,
    /// The session ended.
    Disconnected,
    /// Neither a leader nor a coordinator of another region has answered for `for_ms` milliseconds.
    Unheard {
        for_ms: u64,
    },
    /// The lease runs until this instant of the boot clock, in nanoseconds.
    Renewed {
        until_ns: u64,
    },
    Assigned(Assignment),
    /// As `Assigned`, for an attempt that the cluster knows has begun and that must not be repeated.
    AssignedAsBegun(Assignment),
    BeginAnswered {
        key: Key,
        begun: bool,
        reason: String,
    },
    Stop {
        key: Key,
        reason: String,
    },
    Acknowledged(Key),
    /// The last [`Decision::Journal`] for this token is synced.
    Durable(u64),
    /// What the attempt's directory shows, at the agent's start or when the supervisor has released the lock.
    Inspected {
        token: u64,
        seen: AttemptFiles,
    },
    /// The process of a step with `lasts` is ready, and has written these outputs.
    Ready {
        token: u64,
        outputs: BTreeMap<String, String>,
    },
    /// The attempt is over, and none of its processes is left.
    Ended(Report),
}

/// What an attempt's directory and its lock show.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AttemptFiles {
    /// Its supervisor is alive.
    pub locked: bool,
    /// The file `executing` exists: the action may have happened.
    pub executing: bool,
    /// The exit record.
    pub exit: Option<Report>,
}

/// An instruction to the agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// Ask the leader whether the attempt may act.
    AskBegin(Key),
    /// Write the facts durably, then send [`Event::Durable`].
    Journal { token: u64, facts: Vec<Fact> },
    /// Write the fact at any time: nothing waits for it.
    Note(Fact),
    /// Write at any time that the attempt may be forgotten, and remove its directory if it may have one.
    Forget { token: u64, journaled: bool, has_folder: bool },
    /// Start the supervisor and watch it.
    Start(Assignment),
    /// Watch a supervisor that an earlier agent started.
    Adopt(Key),
    /// Tell the supervisor to end the attempt's tree.
    End { token: u64, reason: String },
    /// Make sure that an attempt which has not acted never will. Then send [`Event::Ended`].
    PreventStart(Key),
    /// End the processes of a dead supervisor, then send [`Event::Ended`].
    EndOrphans(Key),
    /// Tell the leader which attempts the journal holds, and which have ended.
    Recount { held: Vec<Key>, over: Vec<Key>, is_undo: BTreeMap<u64, bool> },
    /// Tell the leader that the process of a step with `lasts` is ready.
    Ready { key: Key, outputs: BTreeMap<String, String> },
    /// Offer the report to the leader.
    Report(Report),
    /// Log why the attempt does not start.
    Refuse { key: Key, reason: String },
}
