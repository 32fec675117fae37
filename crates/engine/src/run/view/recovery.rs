//! The duration of a recovery: from the start of the plan to the end of the step that the plan names, or of the plan.

use baton_plan::plan::StepIndex;

use crate::log::{Event, Moment, RunStatus};
use crate::plans::versions::Plans;
use crate::run::forecast::Objective;
use crate::run::scope;
use crate::run::state::{Heading, Run};

/// The duration of a recovery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    /// Milliseconds, including outages of all coordinators.
    pub elapsed_ms: u64,
    /// The recovery is complete, so the duration is final.
    pub is_over: bool,
    /// The step with which it ends; `None` means the end of the run.
    pub stop: Option<String>,
}

impl Run {
    /// The recovery time objective in milliseconds. A registered drill without one has that of its plan.
    pub fn objective_ms(&self, plans: &Plans) -> Option<u64> {
        let own = scope::version(self, plans, 0).plan.recovery.rto_ms();
        own.or_else(|| self.drilled_plan(plans)?.1.recovery.rto_ms())
            .filter(|_| self.objective != Objective::Exempt)
    }

    /// The step with which the recovery ends; `None` means the end of the run.
    pub fn recovery_stop(&self, plans: &Plans) -> Option<StepIndex> {
        let Some((step, plan)) = self.drilled_plan(plans) else {
            return scope::version(self, plans, 0).plan.recovery.stop();
        };
        plan.recovery.stop().and_then(|stop| self.steps[step].members.clone().nth(stop)).or(Some(step))
    }

    /// The cluster time from which the recovery counts, and the outages of coordinators before it. The checks before the
    /// plan of a registered drill do not count.
    pub(crate) fn recovery_start(&self) -> Option<(u64, u64)> {
        if self.drilled.is_none() {
            return Some((self.counts_from_ms(), 0));
        }
        let began = self.timeline.iter().find(|entry| matches!(entry.event, Event::ChildBegan { .. }))?.at;
        Some((began.stamp.time_ms, self.outages_ms(began.index)))
    }

    /// The duration of the recovery until `now_ms`. If a run ends without success and without reaching the named step,
    /// it has not recovered, and its duration is that of the run.
    pub fn recovery(&self, plans: &Plans, now_ms: u64) -> Recovery {
        let stop = self.recovery_stop(plans).map(|stop| scope::name(self, plans, stop));
        let stopped = stop.as_ref().and_then(|stop| {
            let is_done = |event: &Event| matches!(event, Event::StepSucceeded { step, .. } | Event::StepSkipped { step, .. } if step == stop);
            self.timeline.iter().rfind(|entry| is_done(&entry.event)).map(|entry| entry.at)
        });
        let stopped = stopped.or_else(|| self.success_before_undo());
        let until_ms = stopped.or(self.ended).map_or(now_ms, |at| at.stamp.time_ms);
        let outages_ms = self.outages_ms(stopped.map_or(u64::MAX, |at| at.index));
        let elapsed =
            |(from_ms, before_ms)| until_ms.saturating_sub(from_ms) + outages_ms.saturating_sub(before_ms);
        Recovery {
            elapsed_ms: self.recovery_start().map_or(0, elapsed),
            is_over: stopped.is_some() || stop.is_none() && self.status == RunStatus::Succeeded,
            stop,
        }
    }

    /// When a run succeeded that is undone later. The undo does not change how long the recovery took.
    fn success_before_undo(&self) -> Option<Moment> {
        if self.objective.is_open() || self.heading() != Heading::Unwinding {
            return None;
        }
        let is_success =
            |event: &Event| matches!(event, Event::RunEnded { status: RunStatus::Succeeded, .. });
        self.timeline.iter().rfind(|entry| is_success(&entry.event)).map(|entry| entry.at)
    }
}
