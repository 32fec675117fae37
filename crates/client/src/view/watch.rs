//! What Baton would have done for a service with `failover: watch`.

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// The report about a service that Baton watches, or has watched.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct WatchReport {
    /// When Baton began to watch.
    pub since: Time,
    /// When it took charge, unless it watches now.
    pub until: Option<Time>,
    /// For how long it has watched.
    pub watched_ms: u64,
    /// For how much of that time it could not have decided anything.
    pub blind_ms: u64,
    /// How often the lease would have fenced a primary that went on serving.
    pub needless_fences: u64,
    /// How often Baton would have begun to replace such a primary.
    pub needless_failovers: u64,
    /// The shortest lease that would have avoided those fences, if there is one.
    pub covering_lease_ms: Option<u64>,
    /// The real outages, the newest first. A list of all services has none.
    pub outages: Vec<WatchedOutage>,
    /// The last hundred episodes, the newest first. A list of all services has none.
    pub episodes: Vec<Episode>,
    /// How many further episodes there were.
    pub dropped_episodes: u64,
    /// What would stop a failover now, or hurt in one.
    pub to_fix: Vec<String>,
    /// What Baton could not look for.
    pub not_examined: Vec<String>,
}

/// A real outage beside Baton's decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct WatchedOutage {
    /// The last success of a client.
    pub began_at: Time,
    /// The first success after it.
    pub ended_at: Option<Time>,
    /// Its length so far.
    pub lasted_ms: u64,
    /// What Baton noticed first.
    pub cause: String,
    /// The time from its beginning to Baton's first action, if there would have been one.
    pub acted_after_ms: Option<u64>,
    /// The episode of the primary, if it has one.
    pub episode: Option<Episode>,
    /// Whether it went on for more than five seconds after Baton's first action.
    pub would_be_shorter: bool,
}

/// A time in which Baton would have acted on a side, or in which another tool has replaced the primary.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Episode {
    /// The region of the side.
    pub side: String,
    /// Whether it was the primary.
    pub is_primary: bool,
    /// When Baton noticed it.
    pub began_at: Time,
    /// When it ended.
    pub ended_at: Option<Time>,
    /// What Baton noticed.
    pub cause: String,
    /// Baton's first action: `start`, `promote`, `close`, `follow`, `commit_alone` or `ask`.
    pub action: Option<String>,
    /// When Baton would have begun it.
    pub action_at: Option<Time>,
    /// The side that it would have promoted.
    pub promotes: Option<String>,
    /// The maximum loss of that promotion, if it is known.
    pub loss_ms: Option<u64>,
    /// What it would have asked a person.
    pub question: Option<String>,
    /// When the lease would have fenced it.
    pub fenced_at: Option<Time>,
    /// Whether Baton would have fenced or replaced a primary that went on serving.
    pub is_needless: bool,
    /// The shortest lease that would have avoided a needless fence.
    pub covering_lease_ms: Option<u64>,
    /// Whether this side and the primary have both taken writes.
    pub has_two_primaries: bool,
    /// What really became of the side: `stayed`, `recovered` after a long outage, `restarted`, `reset` with other data,
    /// `replaced`, `follows`, `promoted`, or `unseen` after a new file.
    pub outcome: Option<String>,
    /// The side that has replaced it.
    pub replaced_by: Option<String>,
}
