//! Decides when a run may isolate a silent region without a person, and when a region counts as isolated.

use std::collections::BTreeSet;

use baton_plan::plan::{RegionLoss, Setting, StepIndex};
use baton_plan::since;

use crate::log::{Direction, Event, Mode, Outcome, ProbeAnswer, SYSTEM_OPERATOR};
use crate::sabotage::{self, Bug};
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;
use crate::state::contacts::Isolation;
use crate::state::{Attempt, Heading, Status, regions, scope};

/// How long after its agents' leases a region may be found silent. Coordinators must notice it, and may have to elect a
/// leader first.
const NOTICED_WITHIN_MS: u64 = 10_000;
/// Agents that fell silent at the same moment lose their leases within this time. Only then it is known who is left.
const LEASES_END_WITHIN_MS: u64 = 2000;
/// Pause before a probe that did not confirm an isolation is asked again: machines need a moment to go off.
const REPROBE_MS: u64 = 1000;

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
        if silent.is_empty() && self.run.silent.0.is_empty() {
            return;
        }
        for (region, from_ms) in &silent {
            if !self.is_own_region(region) {
                continue;
            }
            if *from_ms > self.now_ms() {
                self.alarm_at(*from_ms);
            } else if self.is_silent(region) && self.run.silent.0.insert(region.clone()) {
                let observers = self.contacts.by_region[region].unanswered.keys().cloned().collect();
                self.record(Event::RegionSilent { region: region.clone(), observers });
                self.isolate_if_planned(region);
            }
        }
        let heard: Vec<_> =
            self.run.silent.0.iter().filter(|region| !self.is_silent(region)).cloned().collect();
        for region in heard {
            self.run.silent.0.remove(&region);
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
        if self.run.expects_isolation.0 != expects {
            (self.run.expects_isolation.0, self.run.changed) = (expects, self.at.index);
        }
        if self.run.expects_isolation.0 {
            self.alarm_at(until_ms);
        }
    }

    /// Whether the run has a step in the region, or can isolate it.
    fn is_own_region(&mut self, region: &str) -> bool {
        if self.run.silent.0.contains(region) || self.run.dirty_steps.is_foreign(region) {
            return self.run.silent.0.contains(region);
        }
        let is_there = |index| regions::region(self.run, self.plans, index).as_deref() == Some(region);
        let is_own = scope::isolated_regions(self.run, self.plans).any(|isolated| isolated == region)
            || (0..self.run.steps.len()).any(is_there);
        if !is_own {
            self.run.dirty_steps.mark_foreign(region);
        }
        is_own
    }

    /// The steps that isolate a region, in order.
    pub(super) fn isolating_steps(&self) -> Vec<StepIndex> {
        scope::isolating_steps(self.run, self.plans)
    }

    /// The region that a step isolates, as soon as it is known.
    pub(crate) fn isolates(&self, index: StepIndex) -> Option<String> {
        scope::isolates(self.run, self.plans, index)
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
            (self.run.mode, self.run.unattended.0) = (Mode::Ungraceful, true);
            self.follow_escalation(None);
        }
        for index in own {
            if self.run.steps[index].status != Status::Skipped {
                continue;
            }
            self.run.unattended.0 = true;
            self.take_back_skip(index);
        }
    }

    /// Whether the step is waiting, or was skipped only by its mode or condition. A person's skip is final.
    fn may_be_needed(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let left_out = state.when == Some(false)
            || !scope::is_in_mode(self.run, self.plans, index, self.cluster_version);
        state.status == Status::Waiting || state.status == Status::Skipped && left_out
    }

    /// The regions of the steps that are under way, or have still to begin.
    fn regions_in_use(&self) -> impl Iterator<Item = String> {
        let left = (0..self.run.steps.len()).filter(|index| !self.run.steps[*index].status.is_settled());
        left.filter_map(|index| regions::region(self.run, self.plans, index))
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

    /// Checks whether a step that isolates a region may begin. In a run that a person started, that person has decided.
    /// Without a person, Baton isolates only one region, only while it is silent, and only while all other regions that
    /// the run needs are available.
    pub(crate) fn check_isolation(&mut self, index: StepIndex) -> Result<IsolationCheck, Blocker> {
        let Some(region) = self.isolates(index) else { return Ok(IsolationCheck::Allowed) };
        if self.run.drill && self.direction(index) == Direction::Do && !self.has_drill_variant(index) {
            self.skip(index, format!("it isolates region {region}, which a drill does not do"));
            return Ok(IsolationCheck::Settled);
        }
        if regions::region(self.run, self.plans, index).as_ref() == Some(&region) {
            self.fail(index, format!("it isolates region {region}, in which it runs itself"));
            return Ok(IsolationCheck::Settled);
        }
        if self.run.unattended.0 && !self.lost.contains_key(&region) {
            let loss = self.region_loss();
            let from_ms = loss.and_then(|loss| self.loss_known_from_ms(&region, loss));
            if let Some(from_ms) = from_ms.filter(|from_ms| *from_ms > self.now_ms()) {
                return Err(Blocker::Until(from_ms));
            }
            if let Some(question) = self.isolation_question(&region)
                && !self.run.steps[index].approvals.iter().any(|said| said.reason == question)
            {
                self.await_people(index, question, None);
                return Ok(IsolationCheck::Settled);
            }
        }
        // The mark is cleared when the region answers again, so it would stay forever on a region that answers already.
        if self.cluster_version >= since::OWN_ISOLATIONS && !self.run.drill && self.is_silent(&region) {
            self.contacts.isolating.0.insert(region);
        }
        Ok(IsolationCheck::Allowed)
    }

    /// The cluster time from which it is known whether a silent region is lost, and whether others are lost too.
    fn loss_known_from_ms(&self, region: &str, loss: RegionLoss) -> Option<u64> {
        let silent_ms = self.contacts.silent_from(region, loss);
        if self.cluster_version < since::OWN_ISOLATIONS {
            return silent_ms;
        }
        let Some(silent_ms) = silent_ms else {
            // Too few coordinators report it, such as while one of them is started again.
            let by_one_ms = self.contacts.silent_from(region, RegionLoss { agree: 1, ..loss })?;
            return Some(by_one_ms + NOTICED_WITHIN_MS);
        };
        // Regions whose coordinators report the silence are there. For others, leases tell.
        let observers = &self.contacts.by_region.get(region)?.unanswered;
        let others_are_there =
            self.other_needed_regions(region).iter().all(|needed| observers.contains_key(needed));
        let end_ms = self.agents.in_region(region).map(|agent| match agent.live {
            // Probably a lease that has not ended yet.
            true => silent_ms + NOTICED_WITHIN_MS,
            false if others_are_there => 0,
            false => agent.since_ms + LEASES_END_WITHIN_MS,
        });
        Some(silent_ms.max(end_ms.max().unwrap_or(0)))
    }

    /// The other regions in which the run has steps left.
    fn other_needed_regions(&self, region: &str) -> BTreeSet<String> {
        self.regions_in_use().filter(|needed| needed != region).collect()
    }

    /// What a person is asked before the region is isolated, if anything speaks against it.
    fn isolation_question(&self, region: &str) -> Option<String> {
        Some(format!("isolate region {region}? {}", self.reason_not_to_isolate(region)?))
    }

    /// Updates the open questions about isolations: each names the current objection, and is withdrawn if there is
    /// none.
    fn review_isolations(&mut self) {
        if self.cluster_version < since::OWN_ISOLATIONS || !self.run.unattended.0 {
            return;
        }
        for index in self.isolating_steps() {
            let state = &self.run.steps[index];
            if state.status != Status::AwaitingApproval {
                continue;
            }
            let Some(region) = self.isolates(index) else { continue };
            let question = self.isolation_question(&region).filter(|_| !self.lost.contains_key(&region));
            match question {
                None => {
                    self.set_status(index, Status::Waiting, None);
                    let (step, reason) = (self.name(index), "nothing speaks against it now".into());
                    self.record(Event::QuestionWithdrawn { step, reason });
                }
                Some(question) if self.run.steps[index].reason.as_ref() != Some(&question) => {
                    self.await_people(index, question, None);
                }
                Some(_) => {}
            }
        }
    }

    fn has_drill_variant(&self, index: StepIndex) -> bool {
        self.step(index).variants.iter().any(|variant| variant.setting == Setting::Drill)
    }

    /// Why the region must not be isolated without a person, if there is a reason.
    fn reason_not_to_isolate(&self, region: &str) -> Option<String> {
        let witnesses = self.region_loss().and_then(|loss| loss.witnesses.0);
        let doubt =
            self.contacts.doubt(region, witnesses).map(|doubt| format!("it is silent, but {}", doubt.reason));
        if !self.is_silent(region) {
            let is_heard =
                self.contacts.by_region.get(region).is_some_and(|contact| !contact.heard_by.is_empty());
            return Some(match doubt {
                _ if self.cluster_version < since::OWN_ISOLATIONS => {
                    format!("region {region} is not silent any more")
                }
                _ if self.agents.has_live_in(region) => "an agent there is live".into(),
                _ if is_heard => "a coordinator hears it".into(),
                Some(doubt) => doubt,
                None => "it does not count as silent by the plan's `regionLoss`".into(),
            });
        }
        if doubt.is_some() {
            return doubt;
        }
        let isolated =
            self.lost.iter().filter(|(_, lost)| lost.isolated_by.0.is_some()).map(|(other, _)| other);
        let by_others = self.contacts.isolated.0.keys().map(|(other, _)| other);
        if let Some(other) = isolated.chain(by_others).find(|other| *other != region) {
            return Some(format!("region {other} is isolated already"));
        }
        if let Some(other) = self.contacts.isolating.0.iter().find(|other| *other != region) {
            return Some(format!("region {other} is being isolated already"));
        }
        let absent =
            self.other_needed_regions(region).into_iter().find(|needed| !self.agents.has_live_in(needed))?;
        Some(format!("no agent in {absent} is live, which the run needs afterwards"))
    }

    /// An isolation that reported success counts once its probe confirms it: a request that was accepted proves nothing.
    pub(crate) fn awaits_confirmation(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let succeeded = |attempt: &Attempt| attempt.outcome == Some(Outcome::Succeeded);
        state.direction == Direction::Do
            && !self.run.drill
            && state.status.is_open()
            && state.current().is_some_and(succeeded)
            && self.work(index).probe.is_some()
            && self.isolates(index).is_some()
            && !sabotage::planted(Bug::UnconfirmedIsolation)
    }

    /// Asks the probe until it confirms the isolation, or the time of one more attempt is over.
    pub(crate) fn confirm_isolation(&mut self, index: StepIndex) {
        if !self.awaits_confirmation(index) {
            return;
        }
        // Only what follows relies on the isolation.
        if self.cluster_version >= since::OWN_ISOLATIONS && !self.is_going_forward(index) {
            self.drop_question(index);
            return self.succeed(index, Some("nothing follows that relies on it".into()));
        }
        let state = &self.run.steps[index];
        let (answer, again_ms) = (state.question.as_ref().map(|asked| asked.answer), state.not_before_ms);
        let ended_ms = state.attempt().and_then(|attempt| attempt.ended).map_or(0, |at| at.stamp.time_ms);
        let is_over = ended_ms + self.duration_ms(index, self.work(index).timeout_ms) <= self.now_ms();
        match answer {
            None if again_ms > self.now_ms() => self.alarm_at(again_ms),
            None => self.ask_probe(index),
            Some(None) => {}
            Some(Some(ProbeAnswer::Happened)) if self.proves_isolation(index) => {
                self.record_isolation(index);
                self.succeed(index, Some("its probe confirms it".into()));
            }
            Some(Some(answered)) => {
                let region = self.isolates(index).unwrap_or_default();
                let but = match answered {
                    ProbeAnswer::Happened if self.agents.has_live_in(&region) => {
                        "an agent there is live still"
                    }
                    ProbeAnswer::Happened => "an agent there has joined since the probe was asked",
                    _ => "its probe does not confirm it",
                };
                let why = format!("it reported that region {region} is isolated, and {but}");
                if is_over {
                    return self.leave_in_doubt(index, why);
                }
                self.ask_again_later(index);
                if self.cluster_version >= since::OWN_ISOLATIONS {
                    self.state(index).reason = Some(why);
                }
            }
        }
    }

    /// Whether the answer "it happened" still holds: since the probe was asked, no agent of the region has joined. Other
    /// steps need no such proof.
    pub(crate) fn proves_isolation(&self, index: StepIndex) -> bool {
        if self.direction(index) == Direction::Undo || self.run.drill {
            return true;
        }
        let Some(region) = self.isolates(index) else { return true };
        let asked_at = self.run.steps[index].question.as_ref().map_or(0, |asked| asked.asked_at.0);
        let joined_at = self.contacts.joined.get(&region).copied().unwrap_or(0);
        asked_at > joined_at && !self.agents.has_live_in(&region)
    }

    pub(crate) fn ask_again_later(&mut self, index: StepIndex) {
        self.drop_question(index);
        let until_ms = self.now_ms() + REPROBE_MS;
        self.state(index).not_before_ms = until_ms;
        self.alarm_at(until_ms);
    }

    /// The step's probe says that the region is isolated: the run may rely on it, and all runs if its machines are off.
    pub(crate) fn record_isolation(&mut self, index: StepIndex) {
        if self.run.drill || self.direction(index) == Direction::Undo {
            return;
        }
        if let Some(region) = self.isolates(index) {
            let (run, step) = (self.run.id.clone(), self.name(index));
            let stops_machines = self.step(index).stops_machines.0
                || self.cluster_version < since::OWN_ISOLATIONS
                || sabotage::planted(Bug::SharedIsolation);
            self.contacts.confirmed.push((Isolation { region, run, step }, stops_machines));
        }
    }

    /// A step may move to another region while its own is only silent, if its plan says so and no older attempt can do
    /// harm.
    pub(crate) fn may_move(&self, index: StepIndex, region: &str) -> bool {
        let (step, work) = (self.step(index), self.work(index));
        let begun = self.run.steps[index].current().is_some_and(|attempt| attempt.begun.is_some());
        step.moves_on_silence.0
            && (!begun || work.idempotent && !work.strict && work.fenced)
            && self.is_silent(region)
    }
}

/// The result of checking a ready step that may isolate a region.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum IsolationCheck {
    /// It begins.
    Allowed,
    /// It was skipped, it failed, or a person is asked.
    Settled,
}
