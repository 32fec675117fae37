//! Waits and timeouts.

use baton_plan::plan::{OnFailure, StepIndex};

use crate::log::{Direction, Event, Mode, Outcome};
use crate::run::scope;
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Applies a plan's policy for failures when its timeout has expired.
    pub(super) fn check_plan_timeouts(&mut self) {
        let mut expired = Vec::new();
        while let Some((known_ms, frame)) = self.run.dirty_steps.take_timeout() {
            let Some(until_ms) = self.timeout_of(frame) else { continue };
            if until_ms <= self.now_ms() {
                expired.push(frame);
                continue;
            }
            self.run.dirty_steps.set_timeout(until_ms, frame);
            if until_ms == known_ms {
                self.alarm_at(until_ms);
                break;
            }
        }
        expired.sort_unstable();
        for frame in expired {
            // The policy of an outer plan may have ended this one.
            if self.timeout_of(frame).is_some() {
                self.time_out(frame);
            }
        }
    }

    /// When the time for a plan that is under way is over; `None` if it has no timeout.
    fn timeout_of(&self, frame: usize) -> Option<u64> {
        let plan = &self.version(frame).plan;
        let seen = &self.run.frames[frame];
        let timeout_ms = plan.timeout_ms?;
        if seen.ended || seen.timed_out || seen.heading != Heading::Through {
            return None;
        }
        let from_ms = match frame {
            0 => seen.started_ms.max(self.run.counts_from_ms()),
            _ => seen.started_ms,
        };
        Some(from_ms + plan.duration_ms(timeout_ms, &seen.params))
    }

    fn time_out(&mut self, frame: usize) {
        let plan = &self.version(frame).plan;
        let timeout_ms =
            plan.duration_ms(plan.timeout_ms.unwrap_or_default(), &self.run.frames[frame].params);
        self.run.frames[frame].timed_out = true;
        let parent = self.run.frames[frame].parent;
        let what = parent.map_or_else(|| "the run".into(), |step| format!("step {}", self.name(step)));
        let why = format!("{what} took longer than {}", self.rules.describe_duration(timeout_ms));
        self.record(Event::TimeOver { reason: why.clone() });
        let policy = match plan.on_failure {
            // `continue` would ignore the timeout, so the plan stops.
            OnFailure::Continue => OnFailure::Stop,
            other => other,
        };
        self.apply_policy(frame, policy, None, why);
    }

    /// Gives up an optional step that no agent could do within its timeout, unless the step is in doubt.
    pub(super) fn give_up_optional(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let undecided = !matches!(state.status, Status::Waiting | Status::Running);
        // Silence must not unblock dependent steps, because it does not prove that nothing happens in the region.
        let is_needed = |step: StepIndex| {
            (step == index || self.rules.guards_steps()) && self.dependents(step).next().is_some()
        };
        let releases = self.region_loss(index).is_some() && self.run.chain(index).any(is_needed);
        if undecided || releases || !scope::is_optional(self.run, self.plans, index) {
            return;
        }
        let since_ms = match state.attempt().filter(|attempt| attempt.is_under_way()) {
            Some(attempt) => attempt.granted.stamp.time_ms,
            None => state.runnable_ms.unwrap_or(self.run.started.stamp.time_ms),
        };
        let until_ms = since_ms + self.duration_ms(index, self.work(index).timeout_ms);
        // The outage goes on while the run waits to stop something on a host that is gone.
        let is_urgent = self.rules.abandons_stops()
            && self.step(index).only_stops.0
            && self.direction(index) == Direction::Do
            && scope::mode(self.run, index) == Mode::Ungraceful;
        if until_ms > self.now_ms() && !is_urgent {
            self.alarm_at(until_ms);
            return;
        }
        let region = state.region.clone().unwrap_or_default();
        self.end_attempt(index, Outcome::Unknown, Some("its agent did not come back".into()));
        let patience = if is_urgent { "" } else { " within its timeout" };
        self.fail(index, format!("no agent in {region} could be reached{patience}"));
    }

    pub(super) fn begin_wait(&mut self, index: StepIndex, wait_ms: u64) {
        let until_ms = self.now_ms() + self.duration_ms(index, wait_ms);
        self.state(index).not_before_ms = until_ms;
        self.alarm_at(until_ms);
        self.set_status(index, Status::Running, None);
        self.record(Event::WaitBegan { step: self.name(index), until_ms });
    }

    /// Ends a `wait` when its time is over.
    pub(super) fn check_wait(&mut self, index: StepIndex) {
        if self.check_expectation(index) || self.check_canary(index) {
            return;
        }
        let until_ms = self.run.steps[index].not_before_ms;
        if until_ms <= self.now_ms() {
            self.succeed(index, None);
        } else {
            self.alarm_at(until_ms);
        }
    }

    /// Makes sure that the run is looked at again at this cluster time.
    pub(crate) fn alarm_at(&mut self, time_ms: u64) {
        let earlier = self.run.alarm_ms.map_or(time_ms, |alarm_ms| alarm_ms.min(time_ms));
        self.run.alarm_ms = Some(earlier);
    }
}
