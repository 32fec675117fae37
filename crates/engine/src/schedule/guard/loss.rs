//! Guard rule 16: no side is activated with a loss that is unknown or beyond the objective, and none is stopped for such a side.

use baton_lease::Ports;
use baton_plan::plan::{Action, LeaseChange, StepIndex};

use crate::log::Direction;
use crate::run::isolating;
use crate::run::reason::Reason;
use crate::run::step::{Attempt, Status, StepState};
use crate::schedule::guard::protection::depends_on;
use crate::schedule::guard::stall::PATIENCE_MS;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::{Change, Intent};
use crate::services::standing::Serves;
use crate::services::state::Activity;
use crate::services::warning::LimitWarning;

/// For how long a step waits for a newer or a better measurement. The leader measures twice a second meanwhile.
const MEASUREMENT_TIMEOUT_MS: u64 = 5000;

impl Transition<'_> {
    /// Objects if the step, or its undo, leads to a loss that nobody has accepted.
    pub(super) fn judge_losses(&self, index: StepIndex) -> Option<Verdict> {
        if !self.rules.guards_losses() || self.datasets.is_empty() {
            return None;
        }
        let changes = self.changes_with_isolation(index);
        changes.iter().filter(|change| !self.has_tried(index, change)).find_map(|change| {
            let (service, _) = self.records().find(&change.service)?;
            service.data.iter().find_map(|data| match change.activates {
                true => self.judge_activation(index, change, data),
                false => self.judge_stop_of_home(index, change, &changes, data),
            })
        })
    }

    /// Whether an attempt may have done the work, and nobody has said otherwise since. The measurements no longer say what it loses then.
    fn has_tried(&self, index: StepIndex, change: &Change) -> bool {
        let finished = self.run.services.progress().get(&index).map_or(0, |progress| progress.attempts);
        let is_only_granted = |attempt: &Attempt| attempt.is_under_way() && attempt.is_assumed_begun();
        self.awaits_step(change, index)
            && self.run.steps[index].attempts.iter().skip(finished).any(|attempt| {
                attempt.direction == self.direction(index)
                    && !is_only_granted(attempt)
                    && !self.is_without_effect(index, attempt)
            })
    }

    fn judge_activation(&self, index: StepIndex, change: &Change, data: &str) -> Option<Verdict> {
        let (records, Change { service, region, .. }) = (self.records(), change);
        let limit_ms = records.loss_limit_ms(data, region)?;
        let home = &records.dataset(data)?.1.home;
        // Rule 14 asks about a side that has not followed.
        let is_stale = self.direction(index) == Direction::Do
            && self.services.lease((service, region)).is_some_and(|(lease, own)| lease.is_stale(own));
        if is_stale
            || records.serving(service).any(|other| other == home)
            || self.has_passed_gate(index, (data, region), limit_ms)
        {
            return None;
        }
        match records.find_loss((service, region), data, self.has_revoked(service, home)) {
            Some(warning) => self.ask_about_loss(index, warning),
            None => {
                let waited_ms = self.now_ms().saturating_sub(self.runnable_since_ms(index));
                let is_fresh = records.copy(data, region)?.is_fresh(waited_ms, self.at.stamp.wall_ms);
                if is_fresh { None } else { self.await_measurement(index, data, region) }
            }
        }
    }

    /// Asks while the home can still go on serving, if every side that the run may activate would lose too much.
    fn judge_stop_of_home(
        &self,
        index: StepIndex,
        stop: &Change,
        all: &[Change],
        data: &str,
    ) -> Option<Verdict> {
        let (records, Change { service, region, .. }) = (self.records(), stop);
        if records.dataset(data)?.1.home != *region || !self.can_go_on(index, stop, all) {
            return None;
        }
        let intent = Intent::of_run(self.run, self.plans, self.rules);
        let targets = match self.direction(index) {
            Direction::Do => intent.activations(service).map(|one| &*one.change.region).collect(),
            Direction::Undo => intent.stops(service),
        };
        let is_target = |other: &&String| targets.contains(other.as_str()) || targets.contains("");
        let successors =
            records.find(service)?.0.regions.iter().filter(is_target).filter(|other| *other != region);
        let objections = successors.map(|successor| {
            let warning = records.find_loss((service, successor), data, self.is_revocation(index))?;
            if self.has_passed_gate(index, (data, successor), warning.loss()?.limit_ms) {
                return None;
            }
            self.ask_about_loss(index, warning)
        });
        objections.collect::<Option<Vec<Verdict>>>()?.into_iter().next()
    }

    /// Whether a side would serve without this stop. The stop of a dead server can lower the loss, but a revocation cannot.
    fn can_go_on(&self, index: StepIndex, stop: &Change, all: &[Change]) -> bool {
        let (regions, Change { service, region, .. }) = (self.regions(), stop);
        let Some(side) = self.services.side(service, region) else { return false };
        let activity =
            self.earlier_activity(index, stop, all).unwrap_or_else(|| regions.activity(region, side));
        let is_silent = regions.is_silent(region) || self.contacts.is_falling_silent(region, self.now_ms());
        match side.history.health {
            Ports::Closed => false,
            _ if self.is_revocation(index) => *activity != Activity::Inactive,
            Ports::RunOut | Ports::Unheard => *activity == Activity::Active && !is_silent,
            _ => regions.serves_as(region, side, activity) == Serves::Yes,
        }
    }

    /// Whether the run has stopped a side through its lease.
    fn has_revoked(&self, service: &str, region: &str) -> bool {
        isolating::listed_steps(self.run, self.plans, |version| &version.changing).into_iter().any(|other| {
            self.run.steps[other].status == Status::Succeeded
                && self
                    .side_with_lease(other, LeaseChange::Revoke)
                    .is_some_and(|side| side.service == service && side.region == region)
        })
    }

    /// Whether a gate before the step has judged the loss of a copy, or a person has let the run pass that gate.
    fn has_passed_gate(&self, index: StepIndex, (data, region): (&str, &str), limit_ms: u64) -> bool {
        let is_passed = |(other, state): (StepIndex, &StepState)| {
            state.gate.is_some()
                && !state.ignores_losses
                && matches!(state.status, Status::Succeeded | Status::Skipped)
                && matches!(&self.work(other).action, Action::Gate(gate) if gate.expression.judges_loss(data, region))
                && state.times().1.is_some_and(|at| self.still_counts(at.time_ms, (data, region), limit_ms))
                && depends_on(self.run, self.plans, index, other)
        };
        self.direction(index) == Direction::Do && self.run.steps.iter().enumerate().any(is_passed)
    }

    /// A judgement says nothing about a home that has gone on writing for long.
    fn still_counts(&self, judged_ms: u64, (data, region): (&str, &str), limit_ms: u64) -> bool {
        let end_ms = self.records().copy(data, region).and_then(|copy| copy.home_end_ms());
        end_ms.unwrap_or(self.now_ms()).saturating_sub(judged_ms) <= limit_ms.max(PATIENCE_MS)
    }

    fn ask_about_loss(&self, index: StepIndex, warning: LimitWarning) -> Option<Verdict> {
        let (loss, region) = (warning.loss()?, &warning.region);
        let is_accepted = self.run.guard.overridden().iter().any(|(at, accepted)| {
            accepted.covers_loss(&warning)
                && at.index > self.reconciliation.began.index
                && self.still_counts(at.stamp.time_ms, (&loss.data, region), loss.limit_ms)
        });
        if is_accepted {
            return None;
        }
        self.await_measurement(index, &loss.data, region)
            .or_else(|| self.ask_unless_overridden(index, warning))
    }

    /// An earlier step, or the return of an agent, may have changed what the last measurement has shown.
    fn await_measurement(&self, index: StepIndex, data: &str, region: &str) -> Option<Verdict> {
        self.records().copy(data, region)?.copy.behind.as_ref()?;
        let joined_ms =
            self.agents.in_region(region).filter(|agent| agent.live).map(|agent| agent.since_ms).min();
        let until_ms = self.runnable_since_ms(index).max(joined_ms.unwrap_or(0)) + MEASUREMENT_TIMEOUT_MS;
        (self.now_ms() < until_ms && self.run.steps[index].status != Status::AwaitingApproval)
            .then(|| Verdict::WaitUntil(until_ms, Reason::Measurement(data.to_owned())))
    }

    pub(super) fn runnable_since_ms(&self, index: StepIndex) -> u64 {
        self.run.steps[index].runnable_ms.unwrap_or(self.run.frame(index).started_ms)
    }
}
