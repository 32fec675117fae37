//! Guard rule 10: the last side that may serve is stopped only if another side can take over.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, StepIndex};

use crate::guard::successor::LastStop;
use crate::log::{AttemptKey, Direction};
use crate::run::intent::{can_activate, changed_services, recovered_side};
use crate::run::isolating;
use crate::run::scope::{self, OuterScope, RunScope};
use crate::run::standing;
use crate::run::step::Status;
use crate::schedule::guard::protection::depends_on;
use crate::schedule::guard::stall::PATIENCE_MS;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::{Change, Intent, Planned};
use crate::services::standing::Serves;
use crate::services::state::{Activity, Doubt, Side};
use crate::services::warning::{Breach, LimitWarning, Unfit};
use crate::state::State;

impl Transition<'_> {
    /// Objects if the step, or its undo, stops the last side that may serve, and no other can take over.
    pub(super) fn judge_successors(&self, index: StepIndex) -> Option<Verdict> {
        let changes = self.changes_with_isolation(index);
        let mut stops = changes.iter().filter(|change| !change.activates);
        stops.find_map(|stop| self.judge_stop(index, stop, &changes))
    }

    /// The changes of a step. Its isolation stops the services near it.
    pub(super) fn changes_with_isolation(&self, index: StepIndex) -> Vec<Change> {
        let mut changes = self.service_changes(index);
        if let Some(region) = self.isolates(index)
            && self.direction(index) == Direction::Do
            && !self.run.drill
        {
            let stop =
                |name: &str| Change { service: name.to_owned(), region: region.clone(), activates: false };
            changes.extend(self.services_near(index).into_iter().map(stop));
        }
        changes
    }

    /// The services that the plan of an isolating step changes or, if there are none, that its run changes.
    fn services_near(&self, index: StepIndex) -> BTreeSet<&str> {
        let own = self.version(self.run.steps[index].origin.frame).plan.changed_services();
        if own.is_empty() { changed_services(self.run, self.plans) } else { own }
    }

    fn judge_stop(&self, index: StepIndex, stop: &Change, all: &[Change]) -> Option<Verdict> {
        let (records, Change { service, region, .. }) = (self.records(), stop);
        let side = self.services.side(service, region)?;
        let activity =
            self.earlier_activity(index, stop, all).unwrap_or_else(|| records.regions.activity(region, side));
        let serves = records.regions.serves_as(region, side, activity);
        let is_stopped = |other: &str| {
            all.iter().any(|one| !one.activates && one.service == *service && one.region == other)
        };
        // A side that its check denies may start again by itself, and a stop would prevent that.
        if *activity == Activity::Inactive {
            return None;
        }
        if recovered_side(self.run, &records) == Some((service, region))
            && let Some(question) =
                self.ask_unless_overridden(index, LimitWarning::new(service, region, Breach::Recovered))
        {
            return Some(question);
        }
        let others = Vec::from_iter(records.serving(service).filter(|other| !is_stopped(other)));
        if !others.is_empty() {
            if serves != Serves::Yes {
                return None;
            }
            return others.into_iter().find_map(|other| self.await_check(service, other));
        }
        let whole = Intent::of_run(self.run, self.plans, self.rules);
        let mut last =
            LastStop { service, region, serves: serves == Serves::Yes, stops: whole.stops(service) };
        let is_undo = self.direction(index) == Direction::Undo;
        let successors = if is_undo {
            self.undone_stops(index, &last)?
        } else {
            self.successors(index, &last, side, activity)?
        };
        if is_undo {
            last.stops = whole.activations(service).map(|one| &*one.change.region).collect();
        }
        // A copy cannot be measured while its home is gone.
        let needs_measurement = last.serves;
        let warning = last.judge(&records, &successors, |region| {
            let stale = self
                .services
                .lease((service, region))
                .filter(|(lease, own)| !is_undo && lease.is_stale(*own));
            stale.map(|_| Unfit::Stale).or_else(|| self.judge_copies(service, region, needs_measurement))
        })?;
        if !last.serves
            && self.run.guard.start_warnings().is_accepted(&warning, self.reconciliation.began.index)
        {
            return None;
        }
        // An earlier step may have repaired the copy, which the next measurement shows.
        let until_ms = self.runnable_since_ms(index) + PATIENCE_MS;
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

    /// Waits until the check has looked at a side whose agent has just returned. Its server may not have.
    fn await_check(&self, service: &str, region: &str) -> Option<Verdict> {
        let until_ms = self.services.side(service, region)?.history.check_due_ms? + PATIENCE_MS;
        let reason =
            format!("it waits for the check of {service} in {region}, whose agent has just returned");
        (self.now_ms() < until_ms).then(|| Verdict::WaitUntil(until_ms, reason.into()))
    }

    fn judge_copies(&self, service: &str, region: &str, needs_measurement: bool) -> Option<Unfit> {
        let is_broken = |data: &&String| {
            !self.datasets.can_take_over(data, region, needs_measurement)
                || needs_measurement
                    && self
                        .automations
                        .dataset(data)
                        .is_some_and(|file| self.datasets.is_unmeasured_since_move(file, region))
        };
        self.records().find(service)?.0.data.iter().find(is_broken).cloned().map(Unfit::Copy)
    }

    /// The activations that are left in the nearest plan that has any. `None` if the run is only meant to stop the service.
    fn successors(
        &self,
        index: StepIndex,
        last: &LastStop<'_>,
        side: &Side,
        activity: &Activity,
    ) -> Option<Intent> {
        let frames = || self.run.frames_around(self.run.steps[index].origin.frame);
        let of_steps = frames().map(|frame| {
            let (mut left, first) = (Intent::default(), self.run.frames[frame].first);
            (first..first + self.version(frame).plan.steps.len())
                .for_each(|step| self.collect_intent(step, &mut left));
            left
        });
        let of_finally = frames().map(|frame| Intent::of_finally(self.run, self.plans, self.rules, frame));
        let left = of_steps.chain(of_finally).find(|left| left.activations(last.service).next().is_some());
        let requested =
            self.run.services.requested().map_or(self.run.started.index, |requested| requested.entry);
        let needs_successor = match &side.history.activation {
            // A plan may start a service for a while.
            _ if side.is_activated_by(&self.run.id) => self.has_predecessor(last),
            Some(activation) if activation.at.index > requested => true,
            // The record took it for a standby.
            _ if self.run.services.returned_region().is_none()
                && matches!(
                    activity,
                    Activity::Unknown(
                        Doubt::Drift { found_active: true }
                            | Doubt::Restored { was_active: None | Some(false) }
                    )
                ) =>
            {
                true
            }
            _ => can_activate(self.run, self.plans, last.service),
        };
        left.or_else(|| needs_successor.then(Intent::default))
    }

    /// Adds the changes of a step that can still happen.
    fn collect_intent(&self, index: StepIndex, left: &mut Intent) {
        let state = &self.run.steps[index];
        if state.status.is_settled() || !scope::is_in_mode(self.run, self.plans, index, self.rules) {
            return;
        }
        if !state.members.is_empty() {
            return state.members.clone().for_each(|member| self.collect_intent(member, left));
        }
        let mut own = self.child_request(index).map(|child| child.intent).unwrap_or_default();
        if !self.service_changes(index).is_empty() {
            own.add(self.step(index), &OuterScope(&RunScope { run: self.run, plans: self.plans, index }));
        }
        let is_needed = |other: &StepIndex| depends_on(self.run, self.plans, index, *other);
        let has_failed = |other: &StepIndex| {
            !self.run.steps[*other].done && self.run.holder(*other) == self.run.holder(index)
        };
        if own.has_activation()
            && !self.run.steps_in(Status::Failed).filter(has_failed).any(|other| is_needed(&other))
        {
            let stranded = self
                .run
                .steps_in(Status::Waiting)
                .filter_map(|other| Some((other, self.lacks_agent_in(other)?)));
            let absent =
                Vec::from_iter(stranded.filter(|(other, _)| is_needed(other)).map(|(_, region)| region));
            left.changes
                .extend(own.changes.into_iter().map(|planned| Planned { absent: absent.clone(), ..planned }));
        }
    }

    /// The region of a step that the run cannot leave out, if no agent is live there.
    fn lacks_agent_in(&self, index: StepIndex) -> Option<String> {
        let step = self.step(index);
        let is_required = !step.optional
            && step.when.is_none()
            && !step.moves_on_silence.0
            && matches!(
                self.work(index).action,
                Action::Command(_) | Action::WaitUntil { .. } | Action::WaitStable { .. }
            )
            && scope::is_in_mode(self.run, self.plans, index, self.rules);
        if !is_required {
            return None;
        }
        let region = standing::region(self.run, self.plans, index)?;
        (!self.agents.has_live_in(&region) && !self.lost.contains_key(&region)).then_some(region)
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
            if self.undo_of(other).is_some_and(|undo| undo.action != Action::Noop)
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
            intent.changes.push(Planned {
                change,
                has_condition: false,
                agent_region: None,
                agents: None,
                absent: Vec::new(),
            });
        }
        Some(intent)
    }
}

impl State {
    /// For an attempt that stops or isolates a side: the live agents that could activate each successor, and those of each side that serves.
    pub fn agents_of_successors(&self, key: &AttemptKey) -> Vec<BTreeSet<String>> {
        let run = self.runs.get(&key.run).filter(|run| run.services.requested().is_some());
        let Some((run, index)) = run.and_then(|run| Some((run, self.locate(key).ok()?))) else {
            return Vec::new();
        };
        let (step, is_done) =
            (scope::step(run, &self.plans, index), run.steps[index].direction == Direction::Do);
        let stops = || step.activity_changes().filter(|change| change.activates != is_done);
        let isolates = is_done && step.isolates.0.is_some();
        if !isolates && stops().next().is_none() {
            return Vec::new();
        }
        let changes = Intent::of_run(run, &self.plans, self.rules()).changes.into_iter();
        let successors = changes.filter(|Planned { change, .. }| {
            change.activates == is_done && (isolates || stops().any(|stop| stop.service == change.service))
        });
        let agents = successors.map(|planned| planned.candidates(&self.agents).cloned().collect());
        let records = self.records();
        let of_others = stops().flat_map(|stop| records.serving(&stop.service)).map(|region| {
            let live = self.agents.in_region(region).filter(|agent| agent.live);
            live.map(|agent| agent.join.instance.agent.clone()).collect()
        });
        agents.chain(of_others).filter(|agents: &BTreeSet<String>| !agents.is_empty()).collect()
    }
}
