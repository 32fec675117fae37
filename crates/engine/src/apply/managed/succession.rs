//! The phase of a service, and what the pilot may order in it.

use baton_lease::Lease;
use baton_plan::managed::{ANNOUNCED_POSITION, Job, Verb};

use crate::log::{Moment, Rejection};
use crate::managed::{Clearance, Order, Succession, Task};
use crate::run::state::Run;
use crate::run::step::StepState;
use crate::state::State;

/// How often a paused service tries the `route` of its last failover.
const MAX_ROUTES: usize = 6;

impl State {
    /// The move of a managed service that is under way, and that nobody has canceled.
    pub fn managed_move(&self, name: &str) -> Option<(&str, &Task)> {
        let mut tasks = self.service(name)?.1.managed()?.tasks.iter();
        tasks
            .find(|(id, task)| task.job == Job::Move && self.goes_on(id))
            .map(|(id, task)| (id.as_str(), task))
    }

    /// The steps of a run before the one with this verb, and the others.
    pub(super) fn steps_around(&self, id: &str, verb: Verb) -> Option<(&[StepState], &[StepState])> {
        let run = self.runs.get(id)?;
        let steps = &self.newest_version(&run.plan)?.plan.steps;
        run.steps.split_at_checked(steps.iter().take_while(|step| step.name != verb.step()).count())
    }

    /// The phase of a service. It follows from the run of its move, so the two cannot disagree.
    pub fn succession(&self, name: &str) -> Succession {
        let Some((id, task)) = self.managed_move(name) else { return Succession::Serving };
        match self.steps_around(id, Verb::Promote) {
            _ if task.loss_ms.is_some() => Succession::Promoting,
            Some((before, [promote, ..])) if before.iter().all(|step| step.status.is_settled()) => {
                Succession::Choosing { fenced_ms: promote.runnable_ms.unwrap_or(task.began_ms) }
            }
            _ => Succession::Fencing,
        }
    }

    /// The automatic move of a service, if its promotion depends on the pilot's word.
    pub fn steered_move(&self, name: &str) -> Option<(&str, &Task)> {
        self.managed_move(name).filter(|(_, task)| task.is_automatic && self.rules().has_succession())
    }

    /// Whether an order belongs to a failover that has begun. Neither a pause nor `automation off` holds that up.
    pub fn continues_failover(&self, name: &str, order: &Order) -> bool {
        let record = self.service(name).and_then(|(_, record)| record.managed());
        match order {
            Order::Run(Job::Route, _) => {
                let mut latest =
                    record.into_iter().flat_map(|record| record.ended.iter().rev()).take(MAX_ROUTES);
                latest.find(|one| one.task.job != Job::Route || one.failure.is_none()).is_some_and(|last| {
                    self.rules().has_succession()
                        && last.task.job == Job::Move
                        && last.task.is_automatic
                        && last.failure.is_none()
                })
            }
            Order::Run(Job::Move | Job::Stop, _) | Order::Open(_) | Order::Cancel(_) | Order::Clear(_) => {
                self.steered_move(name).is_some()
            }
            _ => false,
        }
    }

    pub(super) fn clear(&mut self, at: Moment, name: &str, clearance: Clearance) -> Result<(), Rejection> {
        let (id, _) = self
            .steered_move(name)
            .filter(|_| matches!(self.succession(name), Succession::Choosing { .. }))
            .ok_or_else(|| Rejection::NotCurrent(format!("service `{name}` is not choosing a primary")))?;
        let id = id.to_owned();
        self.services.change_managed(at, name, None, |record| {
            record.change_task(&id, |task| task.clearance = clearance);
        });
        Ok(())
    }

    /// A keeper that has just died still counts as heard, and only a person could take the permit back from it.
    pub(super) fn call_keepers(&mut self, at: Moment, name: &str, task: &Task) {
        if task.job == Job::Move && self.rules().has_succession() {
            self.services.change_lease(at, (name, &task.side), Lease::reconfirm);
        }
    }

    /// Cancels a run of a service. It has failed only if its command stands still.
    pub(super) fn withdraw(&mut self, at: Moment, (name, id): (&str, &str), reason: &str) {
        if self.rules().has_succession() {
            self.services.change_managed(at, name, None, |record| {
                let side = record.tasks.get(id).and_then(|task| record.sides.get(&task.side));
                let is_stuck = side.is_some_and(|side| side.is_stuck());
                record.change_task(id, |task| task.is_withdrawn = !is_stuck);
            });
        }
        self.cancel_unasked(at, id, false, reason);
    }

    /// The variables that a step of a managed service gets from its record. A plan that was generated earlier has no parameters for them.
    pub(crate) fn verb_variables(&self, run: &Run, step: &str) -> Vec<(String, String)> {
        let task = self.services.task(&run.plan, &run.id);
        let Some((service, task)) = task.and_then(|(name, task)| Some((self.records().managed(name)?, task)))
        else {
            return Vec::new();
        };
        let is_promotion = step == Verb::Promote.step() && self.rules().has_succession();
        let position =
            service.record.sides.get(&task.side).and_then(|side| side.position()).filter(|_| is_promotion);
        let announced = position.map(|position| (ANNOUNCED_POSITION.to_owned(), position.to_string()));
        service.variables(&task.side).chain(announced).collect()
    }
}
