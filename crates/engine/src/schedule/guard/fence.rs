//! Guard rule 13: a person's fence lapses when the agent of its side returns, and attempts that may act late hold an activation.

use baton_plan::plan::{Action, StepIndex};
use baton_plan::since::Rules;

use crate::automations::state::Automations;
use crate::log::{Direction, Event, Join, Moment};
use crate::plans::versions::Plans;
use crate::run::intent::changed_services;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::run::{isolating, scope};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::protection::depends_on;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::standing;
use crate::services::state::Side;
use crate::services::warning::{Breach, LimitWarning};
use crate::state::State;

/// Whether an idempotent step, or its undo, is repeated only when its last attempt can no longer act.
pub(crate) fn is_strict(
    run: &Run,
    plans: &Plans,
    index: StepIndex,
    automations: &Automations,
    rules: Rules,
) -> bool {
    let (step, is_done) = (scope::step(run, plans, index), run.steps[index].direction == Direction::Do);
    let mut activations = step.activity_changes().filter(|change| change.activates == is_done);
    let has_limit =
        |name: &str| standing::file(automations, name).is_some_and(|service| service.at_most.is_some());
    scope::work(run, plans, index).strict
        || rules.judges_serving()
            && activations.any(|change| has_limit(&change.service))
            && !(run.drill && step.has_stand_in())
}

impl State {
    /// An agent is back after a silence or a boot, so a server that a person has turned off may run again.
    pub(crate) fn lapse_fences(&mut self, at: Moment, join: &Join) {
        let services = self.services_of_agent(join);
        let lapsed = services.iter().filter(|service| self.services.lapse_fence(at, (service, &join.region)));
        let lapsed = Vec::from_iter(lapsed.cloned());
        self.report_drift(at, &lapsed, &join.region);
        for id in self.active.clone() {
            let changed = changed_services(&self.runs[&id], &self.plans).into_iter().map(str::to_owned);
            for service in Vec::from_iter(changed.filter(|name| services.binary_search(name).is_ok())) {
                let stop = Change { service, region: join.region.clone(), activates: false };
                self.transition_and_wake(at, &id, |transition| {
                    // An answer to the open question could be about the time before the boot.
                    if let Some(fence) = transition.find_fence(Status::AwaitingApproval, |own| *own == stop) {
                        transition.repeat_fence(fence.0, &stop);
                    }
                });
            }
        }
    }
}

impl Transition<'_> {
    /// Objects to the first activation of a service if a manual fence of the run has lapsed. Until then, the old side may serve.
    pub(super) fn judge_fences(&self, index: StepIndex) -> Option<Verdict> {
        let changes = self.service_changes(index);
        let own = changes.iter().find(|change| change.activates && self.direction(index) == Direction::Do)?;
        let has_lapsed = |stop: &Change| {
            let side = self.services.side(&stop.service, &stop.region);
            stop.service == own.service && stop.region != own.region && side.is_some_and(Side::may_be_active)
        };
        if let Some((fence, stop)) = self.find_fence(Status::Succeeded, has_lapsed) {
            return Some(Verdict::RepeatFence(fence, stop));
        }
        // A step between them that cannot be repeated is still done.
        let is_awaited =
            |other: StepIndex| !self.run.steps[other].done && depends_on(self.run, self.plans, index, other);
        let is_repeating =
            self.run.timeline.iter().any(|entry| matches!(entry.event, Event::FenceLapsed { .. }));
        let mut left = self.run.open.iter().copied().chain(self.run.runnable.iter().map(|(_, other)| *other));
        (is_repeating && left.any(is_awaited)).then(|| Verdict::Wait(awaits_fence()))
    }

    /// Objects to an activation while a stop of that side, which Baton has given up, may still act.
    pub(super) fn judge_late_stops(&self, index: StepIndex) -> Option<Verdict> {
        self.service_changes(index).iter().filter(|change| change.activates).find_map(
            |Change { service, region, .. }| {
                let late = self.services.side(service, region)?.history.late_stops.values().next()?;
                let warning =
                    LimitWarning::new(service, region, Breach::LateStop(late.instance.agent.clone()));
                let waits =
                    format!("it waits for a report: {warning}; if it has ended, say so with `service set`");
                let ask = self.ask_unless_overridden(index, warning)?;
                Some(if self.regions().can_report(late) {
                    Verdict::Wait(Blocker::Guard(waits.into()))
                } else {
                    ask
                })
            },
        )
    }

    /// A manual stop with this status that can be repeated: its plan goes on, and no activation of its service has begun.
    fn find_fence(&self, status: Status, is_wanted: impl Fn(&Change) -> bool) -> Option<(StepIndex, Change)> {
        let changing = isolating::listed_steps(self.run, self.plans, |version| &version.changing);
        // The end of a plan has started its `finally`, which must not be repeated.
        let can_continue = |step: StepIndex| {
            !self.run.frame(step).ended
                || self.version(self.run.steps[step].origin.frame).plan.finally.0.is_none()
        };
        let is_manual = |index: &&StepIndex| {
            matches!(self.work(**index).action, Action::Manual(_))
                && self.run.steps[**index].status == status
                && !self.is_group(**index)
                && !self.run.is_replaced(**index)
                && self.run.chain(**index).all(can_continue)
                && self.is_going_forward(**index)
        };
        changing.iter().rev().filter(is_manual).find_map(|fence| {
            let stop = self
                .service_changes(*fence)
                .into_iter()
                .find(|change| !change.activates && is_wanted(change))?;
            let activates = |index: StepIndex| {
                self.service_changes(index)
                    .iter()
                    .any(|change| change.activates && change.service == stop.service)
            };
            (!changing.iter().any(|index| activates(*index) && self.has_acted(*index)))
                .then_some((*fence, stop))
        })
    }

    /// Repeats a manual stop, the stops on the host that it has replaced, and the steps that have relied on it.
    pub(super) fn repeat_fence(&mut self, fence: StepIndex, stop: &Change) {
        self.reopen_around(fence);
        let is_repeated = |index: &StepIndex| {
            let is_stop = self.service_changes(*index).contains(stop);
            let is_later = || depends_on(self.run, self.plans, *index, fence);
            *index == fence
                || self
                    .run
                    .holder(*index)
                    .is_none_or(|holder| self.run.steps[holder].status == Status::Running)
                    && self.is_going_forward(*index)
                    && self.can_repeat(*index)
                    && (is_later() || is_stop && self.run.steps[*index].is_passed_over())
        };
        let repeated = Vec::from_iter((0..self.run.steps.len()).filter(is_repeated));
        self.record(Event::FenceLapsed { step: self.name(fence), region: stop.region.clone() });
        for index in repeated {
            let state = &self.run.steps[index];
            self.run.exceptions =
                self.run.exceptions.saturating_sub(u32::from(state.status == Status::Failed));
            self.reset_to_waiting(index);
        }
    }

    /// Whether an attempt of the step has been allowed to begin, and is not known to have had no effect.
    fn has_acted(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let is_acting =
            state.current().is_some_and(|attempt| attempt.is_under_way() && attempt.has_begun_since_grant());
        is_acting || state.status == Status::Succeeded || state.may_have_acted()
    }

    /// Whether a step is at rest, and can be done again without harm. The old side may have taken writes that it has not seen.
    fn can_repeat(&self, index: StepIndex) -> bool {
        let (state, work) = (&self.run.steps[index], self.work(index));
        match work.action {
            _ if self.is_asked_by_guard(index) => true,
            _ if self.is_group(index) || self.is_lasting(index) || self.isolates(index).is_some() => false,
            Action::Gate(_) => state.done || state.status == Status::AwaitingApproval,
            Action::Approval(_) | Action::Manual(_) => false,
            _ => state.done && (work.idempotent || !state.may_have_acted()),
        }
    }
}

pub(super) fn awaits_fence() -> Blocker {
    Blocker::Guard("it waits until the old side is stopped again".into())
}
