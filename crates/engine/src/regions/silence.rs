//! Follows the silence of the regions of a run, and lets the run continue without a region that its plan can isolate.

use std::collections::BTreeSet;

use baton_plan::plan::{RegionLoss, StepIndex};

use crate::log::{Event, Mode, SYSTEM_OPERATOR};
use crate::regions::isolating;
use crate::regions::standing;
use crate::run::schedule::transition::Transition;
use crate::run::scope;
use crate::run::state::Heading;
use crate::run::step::Status;

/// How long after its agents' leases a region may be found silent. Coordinators must notice it, and may have to elect a
/// leader first.
pub(super) const NOTICED_WITHIN_MS: u64 = 10_000;

impl Transition<'_> {
    /// The plan's rule for when a region counts as silent.
    pub(crate) fn region_loss(&self) -> Option<RegionLoss> {
        self.version(0).plan.region_loss.0
    }

    /// Whether the region has been silent for as long as the plan's `regionLoss` requires.
    pub(crate) fn is_silent(&self, region: &str) -> bool {
        let from_ms = self.region_loss().and_then(|loss| self.contacts.silent_from(region, loss));
        from_ms.is_some_and(|from_ms| from_ms <= self.now_ms()) && !self.agents.has_live_in(region)
    }

    /// Notes which of the run's regions fell silent or are heard again. A run that was planned with both sides treats a
    /// silent one as gone, if it can isolate it.
    pub(crate) fn follow_silence(&mut self) {
        let Some(loss) = self.region_loss() else { return };
        self.expect_isolation(loss);
        let unheard = self.contacts.by_region.iter().filter(|(_, contact)| contact.heard_by.is_empty());
        let silent: Vec<_> = unheard
            .filter_map(|(region, contact)| Some((region.clone(), contact.silent_from(loss)?)))
            .collect();
        if silent.is_empty() && self.run.silent.is_empty() {
            return;
        }
        for (region, from_ms) in &silent {
            if !self.is_own_region(region) {
                continue;
            }
            if *from_ms > self.now_ms() {
                self.alarm_at(*from_ms);
            } else if self.is_silent(region) && self.run.silent.insert(region.clone()) {
                let observers = self.contacts.by_region[region].unanswered.keys().cloned().collect();
                self.record(Event::RegionSilent { region: region.clone(), observers });
                self.isolate_if_planned(region);
            }
        }
        let heard: Vec<_> =
            self.run.silent.iter().filter(|region| !self.is_silent(region)).cloned().collect();
        for region in heard {
            self.run.silent.remove(&region);
            self.record(Event::RegionHeard { region });
        }
        self.review_isolations();
    }

    /// Notes whether the run may soon continue by itself, because it can isolate a region in which nobody is left.
    fn expect_isolation(&mut self, loss: RegionLoss) {
        let goes_on = self.run.heading() == Heading::Through && !self.run.drill;
        let steps = self.isolating_steps().into_iter().filter(|index| goes_on && self.may_be_needed(*index));
        let regions: BTreeSet<_> = steps.filter_map(|index| self.isolates(index)).collect();
        let left = |region: &String| {
            let there = self.agents.in_region(region);
            there.map(|agent| if agent.live { u64::MAX } else { agent.since_ms }).max()
        };
        let left = regions.iter().filter_map(left).filter(|left_ms| *left_ms < u64::MAX).max();
        let until_ms = left.map_or(0, |left_ms| left_ms.saturating_add(loss.after_ms + NOTICED_WITHIN_MS));
        let expects = until_ms > self.now_ms();
        if self.run.expects_isolation != expects {
            (self.run.expects_isolation, self.run.changed) = (expects, self.at.index);
        }
        if self.run.expects_isolation {
            self.alarm_at(until_ms);
        }
    }

    /// Whether the run has a step in the region, or can isolate it.
    fn is_own_region(&mut self, region: &str) -> bool {
        if self.run.silent.contains(region) || self.run.dirty_steps.is_foreign(region) {
            return self.run.silent.contains(region);
        }
        let is_there = |index| standing::region(self.run, self.plans, index).as_deref() == Some(region);
        let is_own = isolating::isolated_regions(self.run, self.plans).any(|isolated| isolated == region)
            || (0..self.run.steps.len()).any(is_there);
        if !is_own {
            self.run.dirty_steps.mark_foreign(region);
        }
        is_own
    }

    /// A region has fallen silent. If the plan can isolate it, the run treats it as gone from now on, and does what was
    /// left out while the region answered. Steps that needed that, and have not begun, wait for it; the others rely on
    /// another fence.
    fn isolate_if_planned(&mut self, region: &str) {
        if self.run.heading() != Heading::Through || self.run.drill {
            return;
        }
        let own = self.isolating_steps().into_iter();
        let own = own.filter(|index| self.isolates(*index).as_deref() == Some(region));
        let mut own: Vec<_> = own.filter(|index| self.may_be_needed(*index)).collect();
        if !own.is_empty() && !self.regions_in_use().any(|used| used == region) {
            own.retain(|index| self.is_awaited(*index));
        }
        if own.is_empty() {
            return;
        }
        if self.run.mode == Mode::Graceful {
            let reason = format!("region {region} is silent, and the plan can isolate it");
            self.record(Event::Escalated { step: None, operator: SYSTEM_OPERATOR.into(), reason });
            (self.run.mode, self.run.unattended) = (Mode::Ungraceful, true);
            self.follow_escalation(None);
        }
        for index in own {
            if self.run.steps[index].status != Status::Skipped {
                continue;
            }
            self.run.unattended = true;
            self.take_back_skip(index);
        }
    }

    /// Whether the step is waiting, or was skipped only by its mode or condition. A person's skip is final.
    fn may_be_needed(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let left_out =
            state.when == Some(false) || !scope::is_in_mode(self.run, self.plans, index, self.rules);
        state.status == Status::Waiting || state.status == Status::Skipped && left_out
    }

    /// The regions of the steps that are under way, or have still to begin.
    pub(super) fn regions_in_use(&self) -> impl Iterator<Item = String> {
        let left = (0..self.run.steps.len()).filter(|index| !self.run.steps[*index].status.is_settled());
        left.filter_map(|index| standing::region(self.run, self.plans, index))
    }

    /// Whether a step that needs the isolation has still to begin. What has begun relies on another fence.
    fn is_awaited(&self, index: StepIndex) -> bool {
        let mut dependents = self.dependents(index).peekable();
        dependents.peek().is_none()
            || dependents.any(|index| {
                let state = &self.run.steps[index];
                state.status == Status::Waiting && state.attempts.is_empty()
            })
    }

    /// A step may move to another region while its own is only silent, if its plan says so and no older attempt can do
    /// harm.
    pub(crate) fn may_move(&self, index: StepIndex, region: &str) -> bool {
        let step = self.step(index);
        let work = self.work(index);
        let begun = self.run.steps[index].current().is_some_and(|attempt| attempt.begun.is_some());
        step.moves_on_silence.0
            && (!begun || work.idempotent && !work.strict && work.fenced)
            && self.is_silent(region)
    }
}
