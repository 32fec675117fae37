//! A `down` trigger fires again while its side is down, if its run has failed without an effect that must not happen twice.

use std::collections::BTreeMap;

use baton_plan::automation::{Kind, ServiceCondition, ServiceEvent};
use baton_plan::plan::{Action, OnFailure, Step};

use crate::automations::state::Registered;
use crate::log::{Choice, Event, Moment, Resolution, RunStatus, SYSTEM_OPERATOR};
use crate::run::intent::changed_services;
use crate::run::state::Run;
use crate::run::step::{Status, StepState};
use crate::run::{isolating, scope};
use crate::schedule::doubt::may_repeat_effect;
use crate::state::State;
use crate::triggers::firing::Cause;
use crate::triggers::held_starts::Condition;
use crate::triggers::state::Failures;

/// The pause doubles with each failure.
const MIN_BACKOFF_MS: u64 = 1000;
const MAX_BACKOFF_MS: u64 = 30_000;

impl Registered {
    /// Whether a firing for this cause repeats a failed run.
    pub(super) fn repeats_for(&self, cause: &Cause) -> bool {
        cause.labels.get("region").is_some_and(|region| self.state.failures(region).is_some())
    }
}

impl State {
    /// Notes the runs of `down` triggers that this entry has ended, and when they are repeated.
    pub(super) fn note_failures(&mut self, at: Moment) {
        if !self.rules().repeats_failovers() {
            return;
        }
        let ended =
            self.touched.iter().filter_map(|id| self.runs.get(id)).filter(|run| run.ended == Some(at));
        for run in Vec::from_iter(
            ended.filter(|run| run.services.requested().is_some() || run.trigger().is_some()).cloned(),
        ) {
            self.end_repeats_after(at, &run);
            self.doubt_recovery(at, &run);
            let Some((one, condition, region)) = self.down_trigger_of(&run) else { continue };
            let known = one.state.failures(region).unwrap_or_default();
            if known.index == at.index {
                continue;
            }
            let has_failed =
                is_unsuccessful(&run) && !self.records().is_outage_over(&condition.service, region);
            let backoff_ms = (MIN_BACKOFF_MS << known.count.min(u32::BITS)).min(MAX_BACKOFF_MS);
            let repeat_ms = (has_failed && self.can_repeat(&run)).then_some(at.stamp.time_ms + backoff_ms);
            let failures = Failures { count: known.count.saturating_add(1), index: at.index, repeat_ms };
            let name = one.automation.about().name.clone();
            let regions = self.service(&condition.service).map(|(service, _)| &service.regions);
            if has_failed && let Some(side) = regions.and_then(|all| all.iter().position(|own| own == region))
            {
                self.held_starts.remove(&name, Condition::Side(side));
            }
            self.set_failures(&name, region, has_failed.then_some(failures));
            self.automations.alarm_at(repeat_ms);
        }
    }

    /// Leaves an outage to the person whose run for that service was canceled, or has failed with a lasting effect.
    fn end_repeats_after(&mut self, at: Moment, run: &Run) {
        if run.drill || !is_unsuccessful(run) || self.can_repeat(run) {
            return;
        }
        let changed = changed_services(run, &self.plans);
        let mut ended = Vec::new();
        for (name, one) in self.automations.enabled(Kind::Trigger) {
            let condition = one.automation.service_condition().filter(|one| changed.contains(&*one.service));
            let Some((service, _)) = condition.and_then(|condition| self.service(&condition.service)) else {
                continue;
            };
            for (side, region) in service.regions.iter().enumerate() {
                let earlier = one.state.failures(region).filter(|failures| failures.index < at.index);
                ended.extend(earlier.map(|failures| (name.clone(), side, region.clone(), failures)));
            }
        }
        for (name, side, region, failures) in ended {
            self.held_starts.remove(&name, Condition::Side(side));
            self.set_failures(&name, &region, Some(Failures { repeat_ms: None, ..failures }));
        }
    }

    /// The undo of a stop makes the side active again, but only its check can tell that the outage is over.
    fn doubt_recovery(&mut self, at: Moment, run: &Run) {
        if let Some((_, condition, region)) = self.down_trigger_of(run)
            && is_unsuccessful(run)
            && let Some((service, _)) = self.service(&condition.service)
            && service.check.is_some()
            && self.records().active(&service.about.name).any(|active| active == region)
            && !self.is_check_due(&service.about.name, region)
        {
            self.services.expect_check(at, (&service.about.name.clone(), region));
        }
    }

    fn set_failures(&mut self, trigger: &str, region: &str, failures: Option<Failures>) {
        if let Some(state) = self.automations.state_mut(Kind::Trigger, trigger) {
            state.set_failures(region, failures);
        }
    }

    /// The trigger that has started a run because a side was down, and the region of that side.
    fn down_trigger_of<'a>(&self, run: &'a Run) -> Option<(&Registered, &ServiceCondition, &'a str)> {
        let one = self.automations.get(Kind::Trigger, run.trigger()?)?;
        let condition = one.automation.service_condition().filter(|one| one.event == ServiceEvent::Down)?;
        Some((one, condition, run.services.lost_region()?))
    }

    /// Whether a run has failed by itself, and another one would do nothing twice that must happen once.
    fn can_repeat(&self, run: &Run) -> bool {
        let is_refusal = |event: &Event| {
            matches!(
                event,
                Event::RunCanceling { .. }
                    | Event::PatienceEnded { .. }
                    | Event::StepDecided {
                        choice: Choice::Decline | Choice::Resolve(Resolution::Failed),
                        ..
                    }
            )
        };
        let has_unwound = |index: usize| scope::step(run, &self.plans, index).on_failure == OnFailure::Undo;
        let has_failed = run.status == RunStatus::Failed
            || run.status == RunStatus::Undone && run.steps_in(Status::Failed).any(has_unwound);
        let is_harmless = |(index, state): (usize, &StepState)| {
            state.attempts.iter().all(|attempt| attempt.idempotent)
                || !matches!(state.status, Status::Succeeded | Status::Undone | Status::UndoFailed)
                    && !state.may_have_acted()
                    && !may_repeat_effect(scope::work(run, &self.plans, index), state)
        };
        let happens_once = |step: &Step| match step.work.action {
            Action::Command(_) => !step.work.idempotent,
            Action::Child(_) => true,
            _ => false,
        };
        let finally =
            isolating::versions(run, &self.plans).filter_map(|version| version.plan.finally.0.as_ref());
        has_failed
            && !run.timeline.iter().any(|entry| is_refusal(&entry.event))
            && run.steps.iter().enumerate().all(is_harmless)
            && !finally.flat_map(|plan| &plan.steps).any(happens_once)
    }

    /// Whether a run has only failed like the one that it repeats, so that people know already.
    pub(super) fn has_failed_again(&self, run: &Run) -> bool {
        self.down_trigger_of(run).is_some_and(|(one, condition, region)| {
            one.state.firings().iter().any(|firing| firing.is_repeat && firing.result.run() == Some(&run.id))
                && self.can_repeat(run)
                && !self.records().is_outage_over(&condition.service, region)
        })
    }

    /// Follows the outage of a side after a failed run. Returns the cause if the trigger fires again now.
    pub(super) fn take_repeat(
        &mut self,
        at: Moment,
        one: &Registered,
        side: usize,
        region: &str,
    ) -> Option<Cause> {
        let (name, failures) = (&one.automation.about().name, one.state.failures(region)?);
        let repeat_ms = failures.repeat_ms?;
        if repeat_ms > at.stamp.time_ms {
            self.automations.alarm_at(Some(repeat_ms));
            return None;
        }
        let cause = self.cause_of_repeat(at, one, side)?;
        self.set_failures(name, region, Some(Failures { repeat_ms: None, ..failures }));
        Some(cause)
    }

    /// Forgets the failures for a side whose outage is over. True if it is not.
    pub(super) fn keep_failures(&mut self, one: &Registered, service: &str, region: &str) -> bool {
        let has_failed = one.state.failures(region).is_some();
        let is_over = has_failed && self.records().is_outage_over(service, region);
        if is_over {
            self.set_failures(&one.automation.about().name, region, None);
        }
        has_failed && !is_over
    }

    /// The cause for another run, if one has failed and the side is still down.
    pub(super) fn cause_of_repeat(&self, at: Moment, one: &Registered, side: usize) -> Option<Cause> {
        let name = &one.automation.service_condition()?.service;
        let region = self.service(name)?.0.regions.get(side)?;
        one.state.failures(region)?;
        let since_ms = one.state.fired_since_ms(side).unwrap_or(at.stamp.time_ms);
        self.records().is_still_down(name, region).then(|| Cause {
            text: format!("{name} is still down in {region}"),
            labels: BTreeMap::from([("region".to_owned(), region.clone())]),
            began_wall_ms: at.stamp.wall_ms.checked_sub_unsigned(at.stamp.time_ms.saturating_sub(since_ms)),
            began_ms: Some(since_ms),
        })
    }
}

/// Whether a run has ended without success, and not because Baton has found it needless.
fn is_unsuccessful(run: &Run) -> bool {
    let is_withdrawn =
        |event: &Event| matches!(event, Event::RunCanceling { operator, .. } if operator == SYSTEM_OPERATOR);
    run.status != RunStatus::Succeeded && !run.timeline.iter().any(|entry| is_withdrawn(&entry.event))
}
