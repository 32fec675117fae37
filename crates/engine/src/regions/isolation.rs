//! Decides when a run may isolate a silent region without a person, and asks a person otherwise.

use std::collections::BTreeSet;

use baton_plan::plan::{RegionLoss, Setting, StepIndex};

use crate::log::{Choice, Direction, Event, Rejection};
use crate::regions::isolating;
use crate::regions::objection::Objection;
use crate::regions::silence::NOTICED_WITHIN_MS;
use crate::regions::standing;
use crate::run::decide::decision::StepDecision;
use crate::run::reason::Reason;
use crate::run::schedule::blocker::Blocker;
use crate::run::schedule::transition::Transition;
use crate::run::step::{Signoff, Status};
use crate::wording::Phrase;

/// Agents that fell silent at the same moment lose their leases within this time. Only then it is known who is left.
const LEASES_END_WITHIN_MS: u64 = 2000;

impl Transition<'_> {
    /// The steps that isolate a region, in order.
    pub(super) fn isolating_steps(&self) -> Vec<StepIndex> {
        isolating::isolating_steps(self.run, self.plans)
    }

    /// The region that a step isolates, as soon as it is known.
    pub(crate) fn isolates(&self, index: StepIndex) -> Option<String> {
        isolating::isolates(self.run, self.plans, index)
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
        if standing::region(self.run, self.plans, index).as_ref() == Some(&region) {
            self.fail(index, format!("it isolates region {region}, in which it runs itself"));
            return Ok(IsolationCheck::Settled);
        }
        let loss = self.region_loss(index);
        if self.run.unattended && !self.lost.contains_key(&region) {
            let from_ms = loss.and_then(|loss| self.loss_known_from_ms(&region, loss));
            if let Some(from_ms) = from_ms.filter(|from_ms| *from_ms > self.now_ms()) {
                return Err(Blocker::Until(from_ms));
            }
            if let Some(question) = self.isolation_question(&region, loss)
                && !self.run.steps[index].approvals.iter().any(|said| said.reason.is(&question))
            {
                self.await_people(index, question, None);
                return Ok(IsolationCheck::Settled);
            }
        }
        // The mark is cleared when the region answers again, so it would stay forever on a region that answers already.
        if self.rules.scopes_isolations() && !self.run.drill && self.is_silent(&region, loss) {
            self.contacts.isolating.insert(region);
        }
        Ok(IsolationCheck::Allowed)
    }

    /// The cluster time from which it is known whether a silent region is lost, and whether others are lost too.
    fn loss_known_from_ms(&self, region: &str, loss: RegionLoss) -> Option<u64> {
        let silent_ms = self.contacts.silent_from(region, loss);
        if !self.rules.scopes_isolations() {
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
        let end_ms = self.agents.in_region(region).map(|agent| {
            if agent.live {
                // Probably a lease that has not ended yet.
                silent_ms + NOTICED_WITHIN_MS
            } else if others_are_there {
                0
            } else {
                agent.since_ms + LEASES_END_WITHIN_MS
            }
        });
        Some(silent_ms.max(end_ms.max().unwrap_or(0)))
    }

    /// The other regions in which the run has steps left.
    fn other_needed_regions(&self, region: &str) -> BTreeSet<String> {
        self.regions_in_use().filter(|needed| needed != region).collect()
    }

    /// What a person is asked before the region is isolated, if there is an objection.
    fn isolation_question(&self, region: &str, loss: Option<RegionLoss>) -> Option<Reason> {
        Some(Reason::Isolation(Box::new((region.to_owned(), self.objection(region, loss)?))))
    }

    /// Updates the open questions about isolations: each names the current objection, and is withdrawn if there is
    /// none.
    pub(super) fn review_isolations(&mut self) {
        if !self.rules.scopes_isolations() || !self.run.unattended {
            return;
        }
        for index in self.isolating_steps() {
            let state = &self.run.steps[index];
            if state.status != Status::AwaitingApproval {
                continue;
            }
            let Some(region) = self.isolates(index) else { continue };
            let question = self
                .isolation_question(&region, self.region_loss(index))
                .filter(|_| !self.lost.contains_key(&region));
            match question {
                None => {
                    self.set_status(index, Status::Waiting, None);
                    let step = self.name(index);
                    let reason = Phrase::ObjectionGone.text(self.rules).into();
                    self.record(Event::QuestionWithdrawn { step, reason });
                }
                Some(question) if !self.run.steps[index].has_reason(&question) => {
                    self.await_people(index, question, None);
                }
                Some(_) => {}
            }
        }
    }

    /// A person decides whether Baton may isolate a region. The answer counts for what was asked: if something else
    /// speaks against it by then, it is asked again.
    pub(crate) fn answer_isolation(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        match decision.choice {
            Choice::Approve => {
                let question = self.run.steps[index].reason.clone().unwrap_or_else(|| self.recorded(""));
                let recorded =
                    Signoff { operator: decision.request.operator.clone(), reason: question, at: self.at };
                self.record_decision(index, decision);
                self.state(index).approvals.push(recorded);
                self.set_status(index, Status::Waiting, None);
            }
            Choice::Decline => self.decline(index, decision),
            _ => return Err(decision.refused("it asks whether to isolate a region; approve or decline that")),
        }
        Ok(())
    }

    fn has_drill_variant(&self, index: StepIndex) -> bool {
        self.step(index).variants.iter().any(|variant| variant.setting == Setting::Drill)
    }

    /// Why the region must not be isolated without a person, if there is a reason.
    fn objection(&self, region: &str, loss: Option<RegionLoss>) -> Option<Objection> {
        let witnesses = loss.and_then(|loss| loss.witnesses.0);
        let caveat = self.contacts.caveat(region, witnesses).map(|caveat| Objection::Caveat(caveat.reason));
        if !self.is_silent(region, loss) {
            let is_heard =
                self.contacts.by_region.get(region).is_some_and(|contact| !contact.heard_by.is_empty());
            return Some(match caveat {
                _ if !self.rules.scopes_isolations() => Objection::NotSilent,
                _ if self.agents.has_live_in(region) => Objection::AgentLive,
                _ if is_heard => Objection::Heard,
                Some(caveat) => caveat,
                None => Objection::TooBrief,
            });
        }
        if caveat.is_some() {
            return caveat;
        }
        let isolated =
            self.lost.iter().filter(|(_, lost)| lost.isolated_by.is_some()).map(|(other, _)| other);
        let by_others = self.contacts.isolated.keys().map(|(other, _)| other);
        if let Some(other) = isolated.chain(by_others).find(|other| *other != region) {
            return Some(Objection::OtherIsolated(other.clone()));
        }
        if let Some(other) = self.contacts.isolating.iter().find(|other| *other != region) {
            return Some(Objection::OtherBeingIsolated(other.clone()));
        }
        let absent =
            self.other_needed_regions(region).into_iter().find(|needed| !self.agents.has_live_in(needed))?;
        Some(Objection::OtherAbsent(absent))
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
