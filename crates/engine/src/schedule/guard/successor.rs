//! Guard rule 10: the last side that may serve is stopped only if another side can take over.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, StepIndex};

use crate::guard::successor::LastStop;
use crate::log::{AttemptKey, Direction};
use crate::run::intent::changed_services;
use crate::run::isolating;
use crate::run::reason::Reason;
use crate::run::scope::{self, OuterScope, RunScope};
use crate::run::step::Status;
use crate::schedule::guard::stall::PATIENCE_MS;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::{Change, Intent, Planned};
use crate::services::standing::Serves;
use crate::services::state::{Activity, Side};
use crate::services::warning::{Breach, Unfit};
use crate::state::State;

impl Transition<'_> {
    /// Objects if the step, or its undo, stops the last side that may serve, and no other can take over.
    pub(super) fn judge_successors(&self, index: StepIndex) -> Option<Verdict> {
        let mut changes = self.service_changes(index);
        if let Some(region) =
            self.isolates(index).filter(|_| self.direction(index) == Direction::Do && !self.run.drill)
        {
            let stop =
                |name: &str| Change { service: name.to_owned(), region: region.clone(), activates: false };
            changes.extend(self.services_near(index).into_iter().map(stop));
        }
        let mut stops = changes.iter().filter(|change| !change.activates);
        stops.find_map(|stop| self.judge_stop(index, stop, &changes))
    }

    /// The services that the plan of an isolating step changes or, if there are none, that its run changes.
    fn services_near(&self, index: StepIndex) -> BTreeSet<&str> {
        let own = self.version(self.run.steps[index].origin.frame).plan.changed_services();
        if own.is_empty() { changed_services(self.run, self.plans) } else { own }
    }

    fn judge_stop(&self, index: StepIndex, stop: &Change, all: &[Change]) -> Option<Verdict> {
        let (records, Change { service, region, .. }) = (self.records(), stop);
        let side = self.services.side(service, region)?;
        let serves = match self.earlier_activity(index, stop, all) {
            Some(activity) => records.regions.serves_as(region, activity),
            None => records.regions.serves(region, side),
        };
        let is_stopped = |other: &str| {
            all.iter().any(|one| !one.activates && one.service == *service && one.region == other)
        };
        if serves == Serves::No || records.serving(service).any(|other| !is_stopped(other)) {
            return None;
        }
        let whole = Intent::of_run(self.run, self.plans, self.rules);
        let mut last =
            LastStop { service, region, serves: serves == Serves::Yes, stops: whole.stops(service) };
        let is_undo = self.direction(index) == Direction::Undo;
        let successors =
            if is_undo { self.undone_stops(index, &last)? } else { self.successors(index, &last, side)? };
        if is_undo {
            last.stops = whole.activations(service).map(|one| &*one.change.region).collect();
        }
        // A copy cannot be measured while its home is gone, or after the run has stopped it.
        let needs_measurement = last.serves && !is_undo;
        let warning = last
            .judge(&records, &successors, |region| self.judge_copies(service, region, needs_measurement))?;
        if !last.serves
            && self.run.guard.start_warnings().is_accepted(&warning, self.reconciliation.began.index)
        {
            return None;
        }
        // An earlier step may have repaired the copy, which the next measurement shows.
        let until_ms =
            self.run.steps[index].runnable_ms.unwrap_or(self.run.frame(index).started_ms) + PATIENCE_MS;
        let is_about_copy =
            matches!(warning.breach, Breach::NoSuccessor { successor: Some((_, Unfit::Copy(_))), .. });
        if needs_measurement && is_about_copy && self.now_ms() < until_ms {
            return Some(Verdict::WaitUntil(
                until_ms,
                format!("it waits for the next measurement: {warning}").into(),
            ));
        }
        self.ask_unless_overridden(index, warning)
    }

    fn judge_copies(&self, service: &str, region: &str, needs_measurement: bool) -> Option<Unfit> {
        let is_broken = |data: &&String| {
            let copy = self.datasets.get(*data).and_then(|state| state.copies.get(region));
            copy.is_some_and(|copy| copy.problem.is_some() || needs_measurement && copy.failure.is_some())
        };
        self.records().find(service)?.0.data.iter().find(is_broken).cloned().map(Unfit::Copy)
    }

    /// The activations that are left in the nearest plan that has any. `None` if the run is only meant to stop the service.
    fn successors(&self, index: StepIndex, last: &LastStop<'_>, side: &Side) -> Option<Intent> {
        let mut over = Intent::default();
        for frame in self.run.frames_around(self.run.steps[index].origin.frame) {
            let (mut left, first) = (Intent::default(), self.run.frames[frame].first);
            for step in first..first + self.version(frame).plan.steps.len() {
                self.collect_intent(step, &mut left, &mut over);
            }
            if left.activations(last.service).next().is_some() {
                return Some(left);
            }
        }
        let has_moved_here = side.history.activation.as_ref().is_some_and(|activation| {
            let is_own = activation.run.as_ref() == Some(&self.run.id);
            activation.at.index > self.run.started.index && (!is_own || self.has_predecessor(last))
        });
        let has_lost_successor = over.activations(last.service).any(|one| one.change.region != last.region);
        (has_moved_here || has_lost_successor).then(Intent::default)
    }

    fn collect_intent(&self, index: StepIndex, left: &mut Intent, over: &mut Intent) {
        let (state, step) = (&self.run.steps[index], self.step(index));
        if state.has_reason(&Reason::ConditionFalse)
            || !scope::is_in_mode(self.run, self.plans, index, self.rules)
        {
            return;
        }
        if !state.members.is_empty() {
            return state.members.clone().for_each(|member| self.collect_intent(member, left, over));
        }
        let intent = if state.status.is_settled() { over } else { left };
        if let Some(child) = self.child_request(index) {
            intent.changes.extend(child.intent.changes);
        } else if !self.service_changes(index).is_empty() {
            intent.add(step, &OuterScope(&RunScope { run: self.run, plans: self.plans, index }));
        }
    }

    /// Whether the service was active in another region before the run activated this one.
    fn has_predecessor(&self, last: &LastStop<'_>) -> bool {
        let mut sides =
            self.services.by_name().get(last.service).into_iter().flat_map(|record| &record.sides);
        sides.any(|(other, side)| {
            other != last.region && (last.stops.contains(&**other) || side.activity != Activity::Inactive)
        })
    }

    /// The activations that the remaining undos make. `None` if the service is meant to end as it began: nowhere.
    fn undone_stops(&self, index: StepIndex, last: &LastStop<'_>) -> Option<Intent> {
        if self.run.chain(index).any(|step| self.run.steps[step].repeat_after_undo)
            || !self.has_predecessor(last)
        {
            return None;
        }
        let mut intent = Intent::default();
        let changing = isolating::listed_steps(self.run, self.plans, |version| &version.changing);
        for other in changing.into_iter().chain(self.isolating_steps()) {
            let (state, step) = (&self.run.steps[other], self.step(other));
            if step.undo.as_ref().is_some_and(|undo| undo.action != Action::Noop)
                && state.status != Status::Undone
                && state.may_have_acted()
                && self.run.chain(other).any(|step| self.run.undoing.contains(&step))
            {
                intent.add(step, &OuterScope(&RunScope { run: self.run, plans: self.plans, index: other }));
            }
        }
        intent.changes.iter_mut().for_each(|one| one.change.activates ^= true);
        for region in std::mem::take(&mut intent.isolations) {
            let change = Change { service: last.service.to_owned(), region, activates: true };
            intent.changes.push(Planned { change, has_condition: false, agent_region: None, agents: None });
        }
        Some(intent)
    }
}

impl State {
    /// For an attempt that stops or isolates a side: the live agents that could activate each successor.
    pub fn agents_of_successors(&self, key: &AttemptKey) -> Vec<BTreeSet<String>> {
        let run = self.runs.get(&key.run).filter(|run| run.services.requested().is_some());
        let Some((run, index)) = run.and_then(|run| Some((run, self.locate(key).ok()?))) else {
            return Vec::new();
        };
        let (step, is_done) =
            (scope::step(run, &self.plans, index), run.steps[index].direction == Direction::Do);
        let stops = || step.service_changes.0.iter().filter(|change| change.activates != is_done);
        let isolates = is_done && step.isolates.0.is_some();
        if !isolates && stops().next().is_none() {
            return Vec::new();
        }
        let changes = Intent::of_run(run, &self.plans, self.rules()).changes.into_iter();
        let successors = changes.filter(|Planned { change, .. }| {
            change.activates == is_done && (isolates || stops().any(|stop| stop.service == change.service))
        });
        let agents = successors.map(|planned| planned.candidates(&self.agents).cloned().collect());
        agents.filter(|agents: &BTreeSet<String>| !agents.is_empty()).collect()
    }
}
