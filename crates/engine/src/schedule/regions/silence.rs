//! Follows the silence of the regions of a run, and lets the run continue without a region that its plan can isolate.

use baton_plan::plan::{RegionLoss, StepIndex};

use crate::log::{Event, Mode, SYSTEM_OPERATOR};
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::run::{isolating, scope, standing};
use crate::schedule::transition::Transition;

/// How long after its agents' leases a region may be found silent. Coordinators must notice it, and may have to elect a
/// leader first.
pub(crate) const NOTICED_WITHIN_MS: u64 = 10_000;

impl Transition<'_> {
    /// The rule for when a region counts as silent for a step.
    pub(crate) fn region_loss(&self, index: StepIndex) -> Option<RegionLoss> {
        isolating::region_loss(self.run, self.plans, isolating::watcher(self.run, index, self.rules))
    }

    /// Whether somebody in the region is heard.
    pub(crate) fn region_answers(&self, region: &str) -> bool {
        self.contacts.is_heard(region) || self.agents.has_live_in(region)
    }

    /// Whether the region has been silent for as long as this rule requires.
    pub(crate) fn is_silent(&self, region: &str, loss: Option<RegionLoss>) -> bool {
        let from_ms = loss.and_then(|loss| self.contacts.silent_from(region, loss));
        from_ms.is_some_and(|from_ms| from_ms <= self.now_ms()) && !self.agents.has_live_in(region)
    }

    /// Notes which of the run's regions fell silent or are heard again. A plan that was started with both sides treats a
    /// silent one as gone, if it can isolate it.
    pub(crate) fn follow_silence(&mut self) {
        if !isolating::watches_regions(self.run, self.plans, self.rules) {
            return;
        }
        self.expect_isolation();
        let mut unheard = Vec::new();
        for (region, contact) in
            self.contacts.by_region().iter().filter(|(_, contact)| contact.silent_since(1).is_some())
        {
            let from = |(frame, loss)| Some((region.clone(), frame, contact.silent_from(loss)?));
            unheard.extend(self.watchers().filter_map(from));
        }
        for region in self.lost.keys() {
            let others = self.watchers().filter(|(frame, _)| self.is_isolated_by_other_plan(region, *frame));
            unheard.extend(others.map(|(frame, _)| (region.clone(), frame, 0)));
        }
        if unheard.is_empty() && self.run.silent.is_empty() {
            return;
        }
        for (region, frame, from_ms) in unheard {
            if !self.is_own_region(&region) {
                continue;
            }
            if from_ms > self.now_ms() {
                self.alarm_at(from_ms);
            } else if !self.agents.has_live_in(&region) && self.note_silent(&region, frame) {
                self.isolate_if_planned(&region, frame);
            }
        }
        for region in self.run.silent.clone() {
            self.note_if_heard(region);
        }
        self.review_isolations();
    }

    /// The frames that follow silences, each with its rule.
    fn watchers(&self) -> impl Iterator<Item = (usize, RegionLoss)> {
        let frames = 0..if self.rules.runs_whole_child_plans() { self.run.frames.len() } else { 1 };
        frames.filter_map(|frame| Some((frame, isolating::region_loss(self.run, self.plans, frame)?)))
    }

    /// Whether another plan of this run has isolated the region. The frame's steps there then fail at once, so it needs its own
    /// isolation now, however long its `regionLoss` would wait.
    fn is_isolated_by_other_plan(&self, region: &str, frame: usize) -> bool {
        let isolation = self
            .lost
            .get(region)
            .and_then(|lost| lost.isolated_by.as_ref())
            .filter(|by| by.run == self.run.id);
        let step = isolation.and_then(|by| scope::find(self.run, self.plans, &by.step));
        step.is_some_and(|step| isolating::watcher(self.run, step, self.rules) != frame)
    }

    /// Notes that a region is silent for a frame. True if that is news to the frame.
    fn note_silent(&mut self, region: &str, frame: usize) -> bool {
        let is_news = self.run.silent.insert(region.to_owned());
        if is_news {
            let observers = self
                .contacts
                .by_region()
                .get(region)
                .into_iter()
                .flat_map(|contact| contact.unanswered.keys())
                .cloned()
                .collect();
            self.record(Event::RegionSilent { region: region.to_owned(), observers });
        }
        if self.rules.runs_whole_child_plans() {
            self.run.frames[frame].silent.insert(region.to_owned())
        } else {
            is_news
        }
    }

    /// Forgets the silence of a region for the frames for which it is over, and for the run once it is over for all.
    fn note_if_heard(&mut self, region: String) {
        // A silence is counted anew after a restore, and when its observers change.
        if self.rules.guards_steps() && !self.region_answers(&region) {
            return;
        }
        let is_silent = |(frame, loss): &(usize, RegionLoss)| {
            self.is_silent(&region, Some(*loss)) || self.is_isolated_by_other_plan(&region, *frame)
        };
        let (silent, heard): (Vec<_>, Vec<_>) = self.watchers().partition(is_silent);
        for (frame, _) in heard {
            self.run.frames[frame].silent.remove(&region);
        }
        if silent.is_empty() {
            self.run.silent.remove(&region);
            self.record(Event::RegionHeard { region });
        }
    }

    /// Notes whether the run may soon continue by itself, because it can isolate a region in which nobody is left.
    fn expect_isolation(&mut self) {
        let goes_on = self.run.heading() == Heading::Through && !self.run.drill;
        let needed = isolating::losses(self.run, self.plans, self.rules)
            .filter(|(index, ..)| goes_on && self.may_be_needed(*index));
        let until = |(_, region, loss): (StepIndex, String, RegionLoss)| {
            let left_ms = self.agents.in_region(&region).map(|agent| agent.since_ms).max()?;
            (!self.agents.has_live_in(&region))
                .then(|| left_ms.saturating_add(loss.after_ms + NOTICED_WITHIN_MS))
        };
        let until_ms = needed.filter_map(until).max().unwrap_or(0);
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
    fn isolate_if_planned(&mut self, region: &str, frame: usize) {
        // The outermost plan with a `regionLoss` has allowed Baton to go on without the region.
        let has_rule = |frame: &usize| self.version(*frame).plan.region_loss.0.is_some();
        let allowing =
            &self.run.frames[self.run.frames_around(frame).filter(has_rule).last().unwrap_or(frame)];
        if allowing.ended
            || self.run.frames_around(frame).any(|frame| self.run.frames[frame].heading != Heading::Through)
            || self.run.drill
        {
            return;
        }
        let within = allowing.parent;
        let own = self
            .isolating_steps()
            .into_iter()
            .filter(|index| isolating::watcher(self.run, *index, self.rules) == frame);
        let own = own.filter(|index| self.isolates(*index).as_deref() == Some(region));
        let mut own: Vec<_> = own.filter(|index| self.may_be_needed(*index)).collect();
        if !own.is_empty() && !self.regions_in_use().any(|used| used == region) {
            own.retain(|index| self.is_awaited(*index));
        }
        if own.is_empty() {
            return;
        }
        if within.map_or(self.run.mode, |step| scope::mode(self.run, step)) == Mode::Graceful {
            self.run.set_confirmation(None, self.rules);
            self.escalate(
                within,
                SYSTEM_OPERATOR,
                format!("region {region} is silent, and the plan can isolate it"),
            );
        }
        for index in own {
            if self.run.steps[index].status != Status::Skipped {
                continue;
            }
            self.run.set_confirmation(None, self.rules);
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
    pub(crate) fn regions_in_use(&self) -> impl Iterator<Item = String> {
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
            && self.is_silent(region, self.region_loss(index))
    }
}
