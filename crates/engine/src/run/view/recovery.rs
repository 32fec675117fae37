//! The duration of a recovery: from the start of the run to the end of the step that the plan names, or of the run.

use baton_plan::plan::Plan;

use crate::log::{Event, RunStatus};
use crate::run::state::Run;

/// The duration of a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Recovery {
    /// Milliseconds, including outages of all coordinators.
    pub elapsed_ms: u64,
    /// The recovery is complete, so the duration is final.
    pub is_over: bool,
}

impl Run {
    /// The duration of the recovery until `now_ms`. If a run ends without success and without reaching the named step,
    /// it has not recovered, and its duration is that of the run.
    pub fn recovery(&self, plan: &Plan, now_ms: u64) -> Recovery {
        let stop = plan.recovery.stop().map(|stop| plan.steps[stop].name.as_str());
        let stopped = stop.and_then(|stop| {
            let is_done = |event: &Event| match event {
                Event::StepSucceeded { step, .. } | Event::StepSkipped { step, .. } => step == stop,
                _ => false,
            };
            self.timeline.iter().rev().find(|record| is_done(&record.event))
        });
        let elapsed_ms = |until_ms: u64, until_index: u64| {
            until_ms.saturating_sub(self.counts_from_ms()) + self.outages_ms(until_index)
        };
        match stopped {
            Some(record) => {
                Recovery { elapsed_ms: elapsed_ms(record.at.stamp.time_ms, record.at.index), is_over: true }
            }
            None => Recovery {
                elapsed_ms: elapsed_ms(self.ended.map_or(now_ms, |ended| ended.stamp.time_ms), u64::MAX),
                is_over: stop.is_none() && self.status == RunStatus::Succeeded,
            },
        }
    }
}
