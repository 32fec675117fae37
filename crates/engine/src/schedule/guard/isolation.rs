//! Guard rules 3 and 4: a region is isolated only if it is silent and the run can finish, or if a person has confirmed it.

use std::collections::BTreeSet;

use baton_plan::plan::{RegionLoss, Setting, StepIndex};

use crate::log::Direction;
use crate::regions::objection::Objection;
use crate::regions::state::Lost;
use crate::run::reason::Reason;
use crate::run::step::{Signoff, Status};
use crate::run::{foresee, isolating, scope, standing};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::regions::silence::NOTICED_WITHIN_MS;
use crate::schedule::transition::Transition;

/// Agents that fell silent at the same moment lose their leases within this time. Only then it is known who is left.
const LEASES_END_WITHIN_MS: u64 = 2000;

impl Transition<'_> {
    /// The steps that isolate a region, in order.
    pub(crate) fn isolating_steps(&self) -> Vec<StepIndex> {
        isolating::isolating_steps(self.run, self.plans)
    }

    /// The region that a step isolates, as soon as it is known.
    pub(crate) fn isolates(&self, index: StepIndex) -> Option<String> {
        isolating::isolates(self.run, self.plans, index)
    }

    /// Skips or fails an isolating step that can never begin, and asks the guard about any other. True if it begins.
    pub(crate) fn admit_isolation(&mut self, index: StepIndex) -> Result<bool, Blocker> {
        let Some(region) = self.isolates(index) else { return Ok(true) };
        let has_drill_variant =
            self.step(index).variants.iter().any(|variant| variant.setting == Setting::Drill);
        if self.run.drill && !has_drill_variant {
            self.skip(index, format!("it isolates region {region}, which a drill does not do"));
            return Ok(false);
        }
        if standing::region(self.run, self.plans, index).as_ref() == Some(&region) {
            self.fail(index, format!("it isolates region {region}, in which it runs itself"));
            return Ok(false);
        }
        if !self.obey(index, self.guard(index))? {
            return Ok(false);
        }
        // The mark is cleared when the region answers again, so it would stay forever on a region that answers already.
        if self.rules.scopes_isolations()
            && !self.run.drill
            && self.is_silent(&region, self.region_loss(index))
        {
            self.contacts.note_isolating(region);
        }
        Ok(true)
    }

    /// Objects if the step isolates a region, nobody has confirmed that, and Baton may not decide it alone.
    pub(super) fn judge_isolation(&self, index: StepIndex) -> Option<Verdict> {
        let region = self.isolates(index)?;
        if self.direction(index) != Direction::Do || self.is_confirmed(&region) {
            return None;
        }
        let state = &self.run.steps[index];
        let question = self.isolation_question(index, &region);
        let since = self.facts_known_from(&region);
        let is_answered = question.as_ref().is_some_and(|question| {
            state.approvals.iter().any(|said: &Signoff| said.reason.is(question) && said.at.index > since)
        });
        // An open question stays open, and an answered one is not followed by a wait.
        let is_asked = self.rules.guards_steps() && (is_answered || state.status == Status::AwaitingApproval);
        let from_ms = self.region_loss(index).and_then(|loss| self.loss_known_from_ms(&region, loss));
        if let Some(from_ms) = from_ms.filter(|from_ms| *from_ms > self.now_ms() && !is_asked) {
            return Some(Verdict::Wait(Blocker::Until(from_ms)));
        }
        if is_answered {
            return None;
        }
        question.map(|question| Verdict::Ask { question, about: index })
    }

    /// Whether the region is lost already, or a person has started or escalated the run since it was last heard again.
    fn is_confirmed(&self, region: &str) -> bool {
        if !self.rules.guards_steps() {
            return !self.run.unattended || self.lost.contains_key(region);
        }
        let since = self.facts_known_from(region);
        let is_current = |lost: &Lost| self.contacts.is_still_declared(region, lost) || lost.at.index > since;
        self.run.drill
            || self.run.guard.confirmed_at().is_some_and(|index| index > since)
            || self.lost.get(region).is_some_and(is_current)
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
        let observers = &self.contacts.by_region().get(region)?.unanswered;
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

    /// The other regions without which the run cannot finish.
    fn other_needed_regions(&self, region: &str) -> BTreeSet<String> {
        if !self.rules.guards_steps() {
            return self.regions_in_use().filter(|needed| needed != region).collect();
        }
        let mut needed = BTreeSet::new();
        for (index, state) in self.run.steps.iter().enumerate() {
            let is_optional = |step: StepIndex| self.step(step).optional;
            if !state.status.is_settled()
                && !self.run.chain(index).any(is_optional)
                && scope::is_in_mode(self.run, self.plans, index, self.rules)
            {
                needed.extend(standing::region(self.run, self.plans, index));
                needed.extend(foresee::needed_regions(self.run, self.plans, index, self.rules));
            }
        }
        needed.retain(|needed| needed != region);
        needed
    }

    /// What a person is asked before the region is isolated, if there is an objection.
    pub(crate) fn isolation_question(&self, index: StepIndex, region: &str) -> Option<Reason> {
        let objection = self
            .objection_to_silence(region, self.region_loss(index))
            .or_else(|| self.objection_of_trigger())
            .or_else(|| self.objection_of_other_regions(region))?;
        Some(Reason::Isolation(Box::new((region.to_owned(), objection))))
    }

    fn objection_to_silence(&self, region: &str, loss: Option<RegionLoss>) -> Option<Objection> {
        let witnesses = loss.and_then(|loss| loss.witnesses.0);
        let caveat = self.contacts.caveat(region, witnesses).map(|caveat| Objection::Caveat(caveat.reason));
        if self.is_silent(region, loss) {
            return caveat;
        }
        Some(match caveat {
            _ if !self.rules.scopes_isolations() => Objection::NotSilent,
            _ if self.agents.has_live_in(region) => Objection::AgentLive,
            _ if self.contacts.is_heard(region) => Objection::Heard,
            Some(caveat) => caveat,
            None => Objection::TooBrief,
        })
    }

    fn objection_of_trigger(&self) -> Option<Objection> {
        if self.run.trigger().is_none() || !self.rules.guards_steps() {
            return None;
        }
        if self.automations.off().is_some() {
            return Some(Objection::AutomationOff);
        }
        let alert = self.alerts.firing(self.run.guard.alert()?, self.now_ms());
        alert.is_none().then_some(Objection::AlertOver)
    }

    fn objection_of_other_regions(&self, region: &str) -> Option<Objection> {
        let is_retired =
            |other: &str| self.rules.guards_steps() && self.agents.in_region(other).next().is_none();
        let counts = |other: &&String| *other != region && !is_retired(other);
        let isolated =
            self.lost.iter().filter(|(_, lost)| lost.isolated_by.is_some()).map(|(other, _)| other);
        let by_others = self.contacts.isolated().keys().map(|(other, _)| other);
        if let Some(other) = isolated.chain(by_others).find(counts) {
            return Some(Objection::OtherIsolated(other.clone()));
        }
        if let Some(other) = self.contacts.isolating().iter().find(counts) {
            return Some(Objection::OtherBeingIsolated(other.clone()));
        }
        self.other_needed_regions(region).into_iter().find_map(|needed| {
            if !self.agents.has_live_in(&needed) {
                return Some(Objection::OtherAbsent(needed));
            }
            let accepts_work = self.agents.in_region(&needed).any(|agent| agent.live && !agent.is_drained());
            (self.rules.guards_steps() && !accepts_work).then_some(Objection::OtherDrained(needed))
        })
    }
}
