//! Guard rule 1: a step that depends on an isolation begins only while that isolation holds.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, ProbeAnswer};
use crate::plans::versions::Plans;
use crate::regions::state::InheritedIsolation;
use crate::run::reason::Reason;
use crate::run::state::Run;
use crate::run::step::{Signoff, Status};
use crate::run::{isolating, scope, standing};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Objects if an isolation that protects the step does not hold, or if a step before it may have been undone.
    pub(super) fn judge_protection(&self, index: StepIndex) -> Option<Verdict> {
        if let Some(blocker) =
            self.restore_blocker(index, |other| depends_on(self.run, self.plans, index, other))
        {
            return Some(Verdict::Wait(blocker));
        }
        let acts = matches!(self.work(index).action, Action::Command(_) | Action::Manual(_));
        if !acts || self.run.drill || self.direction(index) == Direction::Undo {
            return None;
        }
        if let Some(question) = self.inherited_objection(index) {
            return Some(Verdict::Ask { question, about: index });
        }
        let imposing =
            self.isolating_steps().into_iter().filter(|other| *other != index && self.imposes(*other));
        let mut with_region = imposing.filter_map(|isolation| Some((isolation, self.isolates(isolation)?)));
        let (isolation, region) = with_region.find(|(isolation, region)| {
            !self.is_satisfied(*isolation, region) && self.protects(*isolation, region, index)
        })?;
        Some(self.verdict_about(isolation, region))
    }

    /// Lets a run of `finally` depend on the isolations in the plan of a frame, and on those before that plan.
    pub(crate) fn pass_on_isolations(&mut self, frame: usize, finally: &str) {
        let first = self.run.frames[frame].first;
        let protects = |isolation: &StepIndex| {
            (self.run.is_within(*isolation, frame) || depends_on(self.run, self.plans, first, *isolation))
                && self.imposes(*isolation)
                && !self.has_promoted(*isolation, first)
        };
        let inherited =
            Vec::from_iter(self.isolating_steps().into_iter().filter(protects).filter_map(|isolation| {
                let region = self.isolates(isolation)?;
                Some(InheritedIsolation {
                    step: self.name(isolation),
                    has_succeeded: self.run.steps[isolation].status == Status::Succeeded,
                    has_held: self.is_satisfied(isolation, &region),
                    region,
                })
            }));
        if !inherited.is_empty() {
            self.contacts.pass_on(finally.to_owned(), inherited);
        }
    }

    /// The question for a step of `finally`. An isolation that failed or was undone holds back only promotions, because
    /// `finally` must be able to report that.
    fn inherited_objection(&self, index: StepIndex) -> Option<Reason> {
        let is_lacking = |isolation: &&InheritedIsolation| {
            let region = &isolation.region;
            let since = self.facts_known_from(region).max(self.contacts.joined_at(region));
            let accepts = |said: &Signoff| {
                said.at.index > since
                    && matches!(&*said.reason.cause(), Reason::NotIsolated(about) if about.0 == *region)
            };
            let is_satisfied = isolation.has_held && self.run.started.index > since
                || self.lost.get(region).is_some_and(|lost| lost.at.index > since)
                || self.run.steps.iter().any(|state| state.approvals.iter().any(accepts));
            let own = [standing::region(self.run, self.plans, index), self.isolates(index)];
            !is_satisfied
                && (isolation.has_succeeded || self.step(index).promotes())
                && !own.iter().flatten().any(|own| own == region)
        };
        let InheritedIsolation { region, step, .. } =
            self.contacts.inherited().get(&self.run.id)?.iter().find(is_lacking)?;
        Some(Reason::NotIsolated(Box::new((region.clone(), step.clone(), self.region_answers(region)))))
    }

    /// Whether other steps rely on an isolating step. They do not if it was skipped, or if the run went on without it.
    fn imposes(&self, isolation: StepIndex) -> bool {
        let state = &self.run.steps[isolation];
        let has_probe = state.status != Status::Succeeded || self.work(isolation).probe.is_some();
        let is_left_out = state.origin.item.is_some() && state.status != Status::Succeeded;
        has_probe
            && !is_left_out
            && !self.is_group(isolation)
            && !self.run.is_replaced(isolation)
            && !self.run.chain(isolation).any(|step| self.run.steps[step].is_passed_over())
    }

    /// Whether the isolation holds, or a person has taken the responsibility for it.
    fn is_satisfied(&self, isolation: StepIndex, region: &str) -> bool {
        let since = self.facts_known_from(region);
        let accepts =
            |said: &Signoff| said.at.index > since && matches!(*said.reason.cause(), Reason::NotIsolated(_));
        self.isolation_holds(isolation, region)
            || self.lost.get(region).is_some_and(|lost| self.contacts.is_still_declared(region, lost))
            || self.run.steps[isolation].approvals.iter().any(accepts)
    }

    /// Whether the probe has confirmed the isolation, and the region was not heard since.
    pub(crate) fn isolation_holds(&self, isolation: StepIndex, region: &str) -> bool {
        let state = &self.run.steps[isolation];
        let confirms = state.probing.as_ref().is_some_and(|asked| {
            asked.answer == Some(ProbeAnswer::Happened) && asked.asked_at > self.facts_known_from(region)
        });
        state.status == Status::Succeeded && confirms && self.proves_isolation(isolation)
    }

    /// The log index of a region's last return, or of the last restore. What probes and people said before has lapsed.
    pub(super) fn facts_known_from(&self, region: &str) -> u64 {
        let returned = self.contacts.heard_again_at(region);
        returned.max(self.reconciliation.began.index)
    }

    fn protects(&self, isolation: StepIndex, region: &str, index: StepIndex) -> bool {
        let is_there = standing::region(self.run, self.plans, index).as_deref() == Some(region);
        !is_there
            && self.isolates(index).as_deref() != Some(region)
            && !self.has_promoted(isolation, index)
            && depends_on(self.run, self.plans, index, isolation)
    }

    /// Whether all promotions and activations have succeeded in the nearest plan that has any: around the isolation, or else
    /// around the step.
    fn has_promoted(&self, isolation: StepIndex, index: StepIndex) -> bool {
        let around = |step: StepIndex| self.run.frames_around(self.run.steps[step].origin.frame);
        let promotions = |frame: usize| {
            let (version, first) = (self.version(frame), self.run.frames[frame].first);
            let activates = |step: &&StepIndex| {
                version.plan.steps[**step].service_changes.0.iter().any(|change| change.activates)
            };
            let activations = version.changing.iter().filter(activates).map(|step| Some(*step));
            let steps = version.plan.data.0.iter().map(|data| data.step).chain(activations);
            Vec::from_iter(steps.map(|step| step.map(|step| self.run.steps[first + step].status)))
        };
        let nearest =
            around(isolation).chain(around(index)).map(promotions).find(|statuses| !statuses.is_empty());
        nearest.is_some_and(|statuses| statuses.iter().all(|status| *status == Some(Status::Succeeded)))
    }

    fn verdict_about(&self, isolation: StepIndex, region: String) -> Verdict {
        let state = &self.run.steps[isolation];
        let is_asked = state.probing.as_ref().is_some_and(|asked| asked.answer.is_none());
        if !state.status.is_settled() || is_asked {
            return Verdict::Wait(self.awaits_isolation(isolation));
        }
        let joined = self.contacts.joined_at(&region);
        let is_answer_old = state
            .probing
            .as_ref()
            .is_none_or(|asked| asked.asked_at <= joined.max(self.facts_known_from(&region)));
        if state.status == Status::Succeeded
            && is_answer_old
            && !self.agents.has_live_in(&region)
            && self.probe_agent(isolation).is_some()
        {
            return Verdict::Probe(isolation);
        }
        let answers = self.region_answers(&region);
        Verdict::Ask {
            question: Reason::NotIsolated(Box::new((region, self.name(isolation), answers))),
            about: isolation,
        }
    }

    pub(super) fn awaits_isolation(&self, isolation: StepIndex) -> Blocker {
        Blocker::Guard(
            format!("it waits until the isolation by {} is confirmed", self.name(isolation)).into(),
        )
    }
}

/// Whether a step depends on another one, directly or through other steps and child plans. A barrier passes on only
/// the steps that are done.
pub(crate) fn depends_on(run: &Run, plans: &Plans, index: StepIndex, other: StepIndex) -> bool {
    let targets: BTreeSet<_> = run.chain(other).collect();
    let mut open: Vec<_> = run.chain(index).collect();
    let mut seen = BTreeSet::new();
    while let Some(step) = open.pop() {
        let is_barrier = matches!(scope::step(run, plans, step).work.action, Action::Barrier(_));
        for need in scope::needs(run, plans, step).filter(|need| !is_barrier || run.steps[*need].done) {
            if targets.contains(&need) {
                return true;
            }
            if seen.insert(need) {
                open.push(need);
            }
        }
    }
    false
}

/// Whether a step that depends on an isolating step may have taken effect, and is not undone.
pub(super) fn may_have_promoted(run: &Run, plans: &Plans) -> bool {
    let isolations = isolating::isolating_steps(run, plans);
    let stands = |index: &StepIndex| {
        let state = &run.steps[*index];
        let is_begun =
            state.attempt().is_some_and(|attempt| attempt.is_under_way() && attempt.begun.is_some());
        state.status != Status::Undone && (is_begun || state.may_have_acted())
    };
    let mut standing = (0..run.steps.len()).filter(stands);
    standing.any(|index| isolations.iter().any(|isolation| depends_on(run, plans, index, *isolation)))
}
