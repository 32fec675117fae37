//! What the leader remembers of its checks of readiness.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use super::answers::Answers;
use super::outlooks::ForecastCache;
use crate::locks::lock;

#[derive(Default)]
pub(crate) struct Checker {
    /// Locked during a check, so that requests cannot multiply the load on agents.
    pub(super) answers: tokio::sync::Mutex<Answers>,
    pub(super) outlooks: Arc<ForecastCache>,
    /// The last regular check of each plan. The log has only those with a new result.
    pub(super) last: Mutex<BTreeMap<String, LastCheck>>,
}

#[derive(Clone, Copy)]
pub(super) struct LastCheck {
    pub(super) version: u32,
    /// Cluster time at which it began.
    pub(super) time_ms: u64,
    pub(super) wall_ms: i64,
    pub(super) is_unknown: bool,
}

impl Checker {
    /// When the regular check of a plan last ended in this term, Unix milliseconds.
    pub(crate) fn checked_wall_ms(&self, plan: &str) -> Option<i64> {
        lock(&self.last).get(plan).map(|last| last.wall_ms)
    }
}
