//! Whether and when a step is attempted again.

use baton_plan::plan::StepIndex;
use baton_plan::reserved;

use crate::agents::missing::{NoAgent, NoAgentCause};
use crate::log::{AttemptResult, Direction, Event, Outcome, chain};
use crate::plans::kind::PlanKind;
use crate::run::reason::Reason;
use crate::run::step::Attempt;
use crate::schedule::transition::Transition;

/// How many attempts a step can lose before it counts as failed. Each loss was harmless, but a step that kills its host
/// must not be repeated forever.
const MAX_LOSSES: u32 = 10;
const MAX_REQUESTED_PAUSE_S: u64 = 300;

impl Transition<'_> {
    /// Schedules another attempt. After a failure it waits for the plan's backoff. After a first loss it starts at
    /// once, and after further losses with a growing pause.
    pub(crate) fn retry(&mut self, index: StepIndex, reason: String) {
        self.retry_after(index, reason, 0);
    }

    /// The pause that the receiver of a notification has asked for, milliseconds. No target may delay a recovery in this way.
    pub(crate) fn requested_pause_ms(&self, ending: &AttemptResult) -> u64 {
        if !self.rules.honours_retry_after() || self.run.kind() != PlanKind::Notification {
            return 0;
        }
        let seconds = ending.outputs.get(reserved::RETRY_AFTER).and_then(|text| text.parse().ok());
        MAX_REQUESTED_PAUSE_S.min(seconds.unwrap_or(0)) * 1000
    }

    /// [`Self::retry`] with a pause of at least `least_ms`.
    pub(crate) fn retry_after(&mut self, index: StepIndex, reason: String, least_ms: u64) {
        let direction = self.direction(index);
        if direction == Direction::Do && !self.is_going_forward(index) {
            return self.stop_retrying(index);
        }
        let lapsed =
            self.run.steps[index].attempt().is_some_and(|attempt| attempt.lapsed && attempt.is_under_way());
        if lapsed && self.work(index).idempotent && !self.has_another_agent(index) {
            // The silent agent may still return with the result.
            return self.await_silent_agent(index);
        }
        let (step, attempt) = self.end_attempt(index, Outcome::Unknown, None);
        self.release_step(index);
        if let Some(timeout) = self.timeout_without_effect(index) {
            let why = format!("{timeout}, and {reason}");
            self.state(index).failures += 1;
            if self.run.steps[index].failures >= self.retries(index).attempts {
                return self.fail(index, why);
            }
        }
        let after_ms = self.count_and_back_off(index).max(least_ms);
        if self.run.steps[index].losses > MAX_LOSSES {
            let lost = MAX_LOSSES + u32::from(self.rules.counts_timeouts());
            self.fail(index, format!("{lost} attempts were lost without an answer"));
            return;
        }
        self.set_reason(index, reason.clone());
        if self.ends_by_deadline(index, after_ms) {
            return;
        }
        let now_ms = self.now_ms();
        let state = self.state(index);
        state.not_before_ms = now_ms + after_ms;
        (state.probing, state.idle) = (None, true);
        let until = match after_ms {
            0 => String::new(),
            after_ms => format!("; attempted again after {}", self.rules.describe_duration(after_ms)),
        };
        self.set_status(index, self.idle_status(index), Some(format!("{reason}{until}").into()));
        self.record(Event::StepRetrying { step, attempt, after_ms, reason, direction });
    }

    /// The reason of the newest attempt, if it timed out and its probe found no effect. That is the step's own failure.
    fn timeout_without_effect(&self, index: StepIndex) -> Option<String> {
        let attempt = self.run.steps[index].current()?;
        let counts = self.rules.counts_timeouts()
            && attempt.outcome == Some(Outcome::Unknown)
            && attempt.had_no_effect;
        attempt
            .cause()
            .filter(|cause| counts && matches!(**cause, Reason::TimedOut(_)))
            .map(|cause| cause.to_string())
    }

    /// Leaves the step with its silent agent, which nobody can replace.
    fn await_silent_agent(&mut self, index: StepIndex) {
        let status = self.open_status(index);
        if self.run.steps[index].status != status {
            self.set_status(index, status, None);
        }
        let region = self.run.steps[index].region.clone().unwrap_or_default();
        let others_are_busy = !self.rules.takes_turns() || self.agents.has_live_in(&region);
        let reason =
            self.wait_for_agent(index, NoAgent::new(&region, NoAgentCause::Silent { others_are_busy }));
        if self.update_reason(index, reason) && self.run.steps[index].is_overdue() {
            let reason = self.reason_text(index);
            self.record(Event::StepHeldUp {
                step: self.name(index),
                reason,
                direction: self.direction(index),
            });
        }
    }

    /// Ends a step that must not be attempted again. If it may have taken effect and must be undone, it is undone,
    /// provided that its undo is idempotent; otherwise it is left in doubt (decision 4 of the engine's rules).
    fn stop_retrying(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let work = self.work(index);
        let under_way = state.current().is_some_and(Attempt::is_under_way);
        let may_have_happened = (under_way || state.may_have_acted()) && work.idempotent && state.unwind;
        let undo = if may_have_happened { self.undo_of(index) } else { None };
        match undo {
            Some(undo) if undo.idempotent => {
                self.end_attempt(index, Outcome::Unknown, None);
                self.release_step(index);
                self.begin_undo(index);
            }
            Some(_) => {
                let agent = state.current().map_or("its agent", |attempt| &attempt.instance.agent);
                let why = format!(
                    "{agent} did not finish it; whether it happened is not known, and its undo is not idempotent"
                );
                self.leave_in_doubt(index, why);
            }
            None => {
                self.end_attempt(index, Outcome::Unknown, None);
                self.cancel_step(index);
            }
        }
    }

    /// Whether another agent could do the step at once.
    fn has_another_agent(&self, index: StepIndex) -> bool {
        let region = self.run.steps[index].region.as_deref().unwrap_or_default();
        self.available().agent_for_step(index, region, 1).is_some()
    }

    /// Counts the attempt that ended, and returns the pause before the next, milliseconds.
    fn count_and_back_off(&mut self, index: StepIndex) -> u64 {
        let retry = self.retries(index);
        let chance = chain::chance(&self.run.id, [index, self.run.steps[index].attempts.len()]);
        let timed_out = self.timeout_without_effect(index).is_some();
        let state = self.state(index);
        let failed = |attempt: &Attempt| timed_out || attempt.outcome == Some(Outcome::Failed);
        if state.attempt().is_some_and(|attempt| failed(attempt) || attempt.took_effect_without_outputs()) {
            let doubled = 1u64.checked_shl(state.failures.saturating_sub(1)).unwrap_or(u64::MAX);
            let whole_ms = retry.backoff_ms.saturating_mul(doubled).min(retry.max_backoff_ms);
            return apply_jitter(whole_ms, retry.jitter_percent, chance);
        }
        state.losses += 1;
        match state.losses {
            1 => 0,
            losses => (250u64 << losses.min(7)).min(30_000),
        }
    }
}

/// Shortens a pause by a pseudo-random part, so that steps that failed together are not repeated together. `chance` is
/// derived from the attempt, so every member and every replay computes the same pause.
fn apply_jitter(whole_ms: u64, percent: u32, chance: u64) -> u64 {
    let most_ms = u128::from(whole_ms) * u128::from(percent.min(100)) / 100;
    // The low bits of FNV are the better ones, so the high half is folded into them. The division scales the result.
    let less_ms = most_ms * u128::from(chance >> 32 ^ chance & 0xffff_ffff) / u128::from(u32::MAX);
    whole_ms - less_ms as u64
}
