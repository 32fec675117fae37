//! Applies `baton run retry` with `--param` or `--plan-version`: gives a run new values, and continues it.

use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::plan::{Action, StepIndex};

use crate::apply::decide::differences::{Differences, require_same_shape};
use crate::log::{Choice, Correction, Event, Moment, Rejection, Reply, Request, RunStatus, decided};
use crate::plans::kind::PlanKind;
use crate::plans::size_limits::check_start;
use crate::run::foresee;
use crate::run::scope::{self, RunScope};
use crate::run::state::{Heading, Run};
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::run::view::summary::listed;
use crate::schedule::transition::Transition;
use crate::state::State;

type Params = BTreeMap<String, String>;

impl State {
    /// The plan that a correction is about, and its frame if it has begun.
    pub fn corrected_plan(
        &self,
        run: &Run,
        correction: &Correction,
    ) -> Result<(String, Option<usize>), Rejection> {
        let Some(step) = &correction.step else { return Ok((run.plan.clone(), Some(0))) };
        let index = self.find_step(run, step)?;
        Ok(match &scope::forward_work(run, &self.plans, index).action {
            Action::Child(child) => (child.plan.clone(), run.frame_of(index)),
            _ => (run.frame(index).plan.clone(), Some(run.steps[index].origin.frame)),
        })
    }

    /// The changes that a correction would make, for people.
    pub fn preview_correction(&self, run: &Run, correction: &Correction) -> Result<Vec<String>, Rejection> {
        let differences = self.differences(run, &self.corrected(run, correction)?)?;
        let warning = self.correction_warning(run, &differences).map(|(text, _)| format!("warning: {text}"));
        Ok(differences.texts.into_iter().chain(warning).collect())
    }

    /// The risks of a correction, and the number that confirms them.
    fn correction_warning(&self, run: &Run, differences: &Differences) -> Option<(String, u64)> {
        let (mut texts, later) = (differences.warnings.clone(), self.later_recovery(run));
        texts.extend(later.iter().map(|(other, _)| {
            format!("{other} has run since it ended, so two sides may be active at once; look at that run")
        }));
        let newest_token = run.steps.iter().filter_map(|step| Some(step.attempt()?.token)).max();
        let number = later.map_or(0, |(_, number)| number) + newest_token.unwrap_or(0);
        let text =
            format!("{}, and confirm by adding `--question {number}` to this command", listed(&texts, "; "));
        (!texts.is_empty()).then_some((text, number))
    }

    pub(crate) fn correct_run(
        &mut self,
        at: Moment,
        request: &Request,
        id: &str,
        correction: &Correction,
        reason: &str,
        question: Option<u64>,
    ) -> Reply {
        let run = self.run(id)?;
        if reason.trim().is_empty() {
            return Err(Rejection::Invalid("a decision needs a reason; give it with `--reason`".into()));
        }
        let new = self.corrected(run, correction)?;
        let differences = self.differences(run, &new)?;
        if let Some((text, number)) = self.correction_warning(run, &differences)
            && question != Some(number)
        {
            return Err(Rejection::Refused(format!("run `{id}` was not corrected: {text}")));
        }
        let has_failed = run.status == RunStatus::Failed;
        if has_failed {
            self.check_reopenable(at, run)?;
            self.require_repeatable(run)?;
        }
        let awaits_drills = self.locks_of_drills_in_the_way(run);
        self.transition_and_wake(at, id, |transition| {
            let (operator, changes) = (request.operator.clone(), differences.texts.clone());
            (transition.run.version, transition.run.pins, transition.run.frames) =
                (new.version, new.pins, new.frames);
            transition.run.guard.add_initiators([operator.clone()]);
            transition.record(Event::RunCorrected { operator, reason: reason.to_owned(), changes });
            transition.rank_again();
            if has_failed {
                transition.reopen(request, reason, awaits_drills)
            } else {
                transition.retry_failures(request, reason)
            }
            transition.renew(&differences);
        });
        self.clear_drills_for(at, id);
        decided(id)
    }

    /// A copy of the run with the new versions and parameters in all of its plans.
    fn corrected(&self, old: &Run, correction: &Correction) -> Result<Run, Rejection> {
        let refuse =
            |why: &str| Err(Rejection::Refused(format!("run `{}` cannot be corrected: {why}", old.id)));
        if old.drill || old.queued || !matches!(old.kind(), PlanKind::Registered | PlanKind::Finally) {
            return refuse("only a real run that has begun can; start a new one instead");
        }
        if old.status != RunStatus::Failed
            && (old.status != RunStatus::Paused
                || old.heading() != Heading::Through
                || !old.undoing.is_empty())
        {
            return refuse(&format!(
                "its status is {}, and only a run that is paused or has failed can",
                old.status_text()
            ));
        }
        if old.started.index < self.reconciliation.began.index {
            return refuse(
                "it began before a restore, so its steps may have acted with values that Baton does not know; start a new run",
            );
        }
        if self.rules().approves_finally() && old.follows_approval() {
            return refuse(
                "the run that it follows may have had an approval, which cannot be asked again; retry it as it is, or start a new run",
            );
        }
        self.require_no_deleted_plan(old, "continue")?;
        let (plan, target) = self.corrected_plan(old, correction)?;
        if target.is_none() && !correction.params.is_empty() {
            return refuse(&format!(
                "plan `{plan}` has not begun; correct the plan that gives it its parameters"
            ));
        }
        let mut new = old.clone();
        if let Some(version) = correction.version {
            self.change_version(&mut new, &plan, version)?;
        }
        for frame in 0..old.frames.len() {
            let [before, after] = [old, &new].map(|run| &scope::version(run, &self.plans, frame).plan);
            let (passed, passes) =
                (self.params_from_parent(old, frame), self.params_from_parent(&new, frame));
            if target != Some(frame)
                && passed == passes
                && old.frames[frame].version == new.frames[frame].version
            {
                continue;
            }
            let mut given = self.without_defaults(before, &old.frames[frame].params, &passed);
            given.retain(|name, _| {
                after.params.iter().any(|param| param.name == *name) && passed.get(name) == passes.get(name)
            });
            passes.into_iter().for_each(|(name, value)| _ = given.entry(name).or_insert(value));
            given.extend(correction.params.clone().into_iter().filter(|_| target == Some(frame)));
            let params = after
                .resolve_params(&given, self.rules().version())
                .map_err(|problems| Rejection::Invalid(problems.join("\n")))?;
            check_start(after, &params).map_err(Rejection::Invalid)?;
            new.frames[frame].params = params;
        }
        Ok(new)
    }

    fn change_version(&self, run: &mut Run, plan: &str, version: u32) -> Result<(), Rejection> {
        let newest = self.require_plan(plan)?;
        if version != newest.version {
            let children = if run.pins.is_empty() { "" } else { "; for a child plan, name one of its steps" };
            return Err(Rejection::Refused(format!(
                "version {version} of plan `{plan}` is not the newest, which is {}{children}",
                newest.version
            )));
        }
        self.require_services(&newest.plan)?;
        for frame in 0..run.frames.len() {
            if run.frames[frame].plan == plan {
                require_same_shape(&scope::version(run, &self.plans, frame).plan, &newest.plan)?;
                run.frames[frame].version = version;
            }
        }
        let pinned = run.pins.get(plan).and_then(|pin| self.plans[plan].version(Some(*pin)));
        if pinned.is_some_and(|old| !old.plan.children().eq(newest.plan.children())) {
            return Err(Rejection::Refused(format!(
                "the new version of plan `{plan}` has other child plans; start a new run instead"
            )));
        }
        run.pins.entry(plan.to_owned()).and_modify(|pin| *pin = version);
        run.version = run.frames[0].version;
        Ok(())
    }

    /// The values that the plan of a frame gets from the step that carries it out.
    fn params_from_parent(&self, run: &Run, frame: usize) -> Params {
        let of_step = |index: StepIndex| match &scope::forward_work(run, &self.plans, index).action {
            Action::Child(child) => {
                foresee::known_params(child, &RunScope { run, plans: &self.plans, index })
            }
            _ => Params::new(),
        };
        run.frames[frame].parent.map(of_step).unwrap_or_default()
    }

    /// Leaves out the values that equal their defaults, so that they follow the correction.
    fn without_defaults(&self, plan: &Plan, params: &Params, passed: &Params) -> Params {
        let mut given = params.clone();
        for param in
            plan.params.iter().filter(|param| param.default.is_some() && !passed.contains_key(&param.name))
        {
            let removed = given.remove_entry(&param.name);
            if plan.resolve_params(&given, self.rules().version()).as_ref() != Ok(params) {
                given.extend(removed);
            }
        }
        given
    }
}

impl Transition<'_> {
    /// Another version can have other estimates, by which runnable steps are sorted.
    fn rank_again(&mut self) {
        self.run.runnable = self.run.runnable.iter().map(|(_, index)| self.rank(*index)).collect();
        self.run.dirty_steps.forget();
    }

    fn retry_failures(&mut self, request: &Request, reason: &str) {
        let run = self.run.id.clone();
        for index in
            Vec::from_iter(self.run.steps_in(Status::Failed).filter(|index| !self.run.is_replaced(*index)))
        {
            if self.run.steps[index].status == Status::Failed {
                // A step that cannot be retried keeps the run paused, and its question says why.
                let _ = self.decide_retry(
                    index,
                    &StepDecision {
                        request,
                        run: &run,
                        step: &self.name(index),
                        choice: Choice::Retry,
                        reason,
                    },
                );
            }
        }
        if self.undecided_failure().is_none() {
            self.resume(request.operator.clone(), reason.to_owned());
        }
    }

    /// Forgets what was derived from the old values, and asks for approvals again.
    fn renew(&mut self, differences: &Differences) {
        for index in differences.steps.iter().copied() {
            if self.run.steps[index].status == Status::AwaitingApproval {
                self.start_over(index);
            }
            if self.run.steps[index].status == Status::Waiting {
                self.state(index).when = None;
                self.state(index).region.take_if(|_| differences.relocated.contains(&index));
            }
        }
        let owed = self.run.owes_finally.clone();
        for index in differences.approvals.iter().copied() {
            self.reopen_around(index);
            self.reset_to_waiting(index);
        }
        // A child plan that only asks again does not repeat its `finally`.
        self.run.owes_finally = owed;
        self.run.guard.set_renewed_approvals(self.run.guard.renewed_approvals() | &differences.approvals);
        for (frame, values) in &differences.approved {
            self.run.guard.corrections.keep_approved(*frame, values);
        }
        if differences.needs_second_person {
            self.run.guard.corrections.require_second_person();
        }
    }
}
