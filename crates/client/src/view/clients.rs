//! What clients have seen: canaries, outages and their receipts.

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// What the canary of a service gets, from one region on one side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CanaryResult {
    /// The region that sends it.
    pub from: String,
    /// The region of the side.
    pub side: String,
    /// Why it fails; `None` while it succeeds.
    pub failure: Option<String>,
}

/// For how long a service was down in the last 30 days.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Availability {
    /// The beginning of that time. It is later if Baton has not kept all outages since.
    pub since: Time,
    /// The length of that time.
    pub watched_ms: u64,
    /// The length of all outages in it.
    pub down_ms: u64,
    /// The time in it without an outage in which Baton could not tell, was paused, or had its canary refused.
    pub unmeasured_ms: u64,
}

/// A time in which a service did not serve.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Outage {
    /// The service.
    pub service: String,
    /// The last success of a client, or else the last renewal or check.
    pub began_at: Time,
    /// The first success of a client, or else when Baton found it serving.
    pub ended_at: Option<Time>,
    /// Its length so far.
    pub lasted_ms: u64,
    /// What Baton noticed first.
    pub cause: String,
    /// The runs that have changed the service meanwhile, once they have ended.
    pub runs: Vec<String>,
    /// Whether one of them has promoted a copy.
    pub has_promoted: bool,
    /// The time of writes that this could lose at most, if that is known.
    pub announced_loss_ms: Option<u64>,
    /// One for each region whose canary has seen it.
    pub receipts: Vec<Receipt>,
    /// What its moves have lost apart from the newest writes: findings of `examine`, each `NAME` or `NAME:OBJECT,…`.
    pub further_losses: Vec<String>,
    /// The size of the log that a copy has got from the disk of the old primary.
    pub rescued_bytes: u64,
}

/// What the canary of one region has seen of an outage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Receipt {
    /// The region.
    pub from: String,
    /// Its last success before the outage.
    pub last_success_at: Time,
    /// Its first success afterwards; `None` if it still failed when others succeeded.
    pub first_success_at: Option<Time>,
    /// The time between them.
    pub gap_ms: Option<u64>,
    /// How many of its requests had succeeded before.
    pub acknowledged: u64,
    /// How many of these writes are missing; `None` if the canary has no output `count`.
    pub missing: Option<u64>,
}

/// What happened around a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct RunContext {
    /// The outages of its services during it.
    pub outages: Vec<Outage>,
    /// The alerts that reached Baton from 15 minutes before its outage until a minute after its end.
    pub alerts: Vec<Message>,
    /// The messages about trouble that Baton sent in that time.
    pub pages: Vec<Message>,
    /// For a drill: the requests of its canary.
    pub canary: Vec<CanaryLane>,
}

/// An alert or a page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Message {
    /// When it came.
    pub at: Time,
    /// What it said.
    pub text: String,
}

/// The requests of a drill's canary from one region to one target. Times count from the start of the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CanaryLane {
    /// The region that sent them.
    pub from: String,
    /// The target, if the canary names any.
    pub target: Option<String>,
    /// When the first one was sent.
    pub began_ms: u64,
    /// When they were last reported.
    pub ended_ms: u64,
    /// The times in which they succeeded.
    pub successes: Vec<Successes>,
}

/// Requests that have succeeded in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Successes {
    /// When the first was answered.
    pub first_ms: u64,
    /// When the last was answered.
    pub last_ms: u64,
    /// Their number.
    pub requests: u64,
}
