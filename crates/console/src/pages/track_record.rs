//! The track record of a plan: whether it has succeeded recently, and within its objective.

use baton_client::view::{LastSuccess, PlanSummary};

use super::page_clock::system_time_ms;
use crate::badge::Badge;

/// A plan that has not succeeded for this long may no longer work.
const MAX_AGE_MS: i64 = 90 * 86_400_000;

/// Ordered from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TrackRecord {
    NeverSucceeded,
    /// It has changed since its last success.
    Unproven,
    TooSlow(LastSuccess),
    LongAgo(LastSuccess),
    Recent,
}

/// The last successful run or drill.
pub(super) fn last_success(plan: &PlanSummary) -> Option<LastSuccess> {
    plan.last_run.into_iter().chain(plan.last_drill).max_by_key(|success| success.ended_at)
}

impl TrackRecord {
    pub(super) fn of(plan: &PlanSummary) -> TrackRecord {
        match last_success(plan) {
            None => TrackRecord::NeverSucceeded,
            Some(_) if !plan.is_proven() => TrackRecord::Unproven,
            Some(last) if plan.objective_ms.is_some_and(|ms| last.recovery_ms > ms) => {
                TrackRecord::TooSlow(last)
            }
            Some(last) if system_time_ms() - last.ended_at.as_ms() > MAX_AGE_MS => TrackRecord::LongAgo(last),
            Some(_) => TrackRecord::Recent,
        }
    }

    pub(super) fn badge(self) -> Badge {
        match self {
            TrackRecord::NeverSucceeded => Badge::new("bad", "risk", "never succeeded"),
            TrackRecord::Unproven => Badge::new("you", "risk", "untested since its change"),
            TrackRecord::TooSlow(_) => Badge::new("you", "risk", "too slow last time"),
            TrackRecord::LongAgo(_) => Badge::new("you", "risk", "succeeded long ago"),
            TrackRecord::Recent => Badge::new("done", "done", "succeeded recently"),
        }
    }
}
