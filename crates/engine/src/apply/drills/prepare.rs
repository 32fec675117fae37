//! Prepares the run of a registered drill, and tells it about the recovery that it expects.

use std::collections::BTreeMap;

use baton_plan::automation::{Drill, Kind, Shuffle};
use baton_plan::plan::StepIndex;
use baton_plan::{Automation, Plan};

use crate::drills::state::DrillChecks;
use crate::log::{Disturbances, Event, Moment, Rejection, RunStatus, TimelineEntry};
use crate::plans::kind::PlanKind;
use crate::plans::versions::Plans;
use crate::run::forecast::Objective;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::state::State;

impl State {
    /// The checks for a run of this plan, if it carries out a drill that has any. Refuses a drill outside of its hours.
    pub(crate) fn prepare_drill(
        &self,
        at: Moment,
        plan: &Plan,
    ) -> Result<Option<Box<DrillChecks>>, Rejection> {
        let Some(name) = PlanKind::Drill.file(&plan.name) else { return Ok(None) };
        let has_checks = plan.steps.iter().any(|step| {
            [Drill::DURING_STEP, Drill::EXPECT_STEP, Drill::CANARY_AFTER_STEP].contains(&&*step.name)
        });
        let drill = match self.registered(Kind::Drill, name).map(|one| &one.automation) {
            Ok(Automation::Drill(drill)) => drill,
            Err(deleted) if has_checks => return Err(deleted),
            _ => return Ok(None),
        };
        if let Some(hours) = drill.between.0.filter(|_| !self.is_within_hours(drill, at.stamp.wall_ms)) {
            return Err(Rejection::Refused(format!(
                "drill `{name}` may only start {hours} {}; start it then, or change `between` in its file",
                drill.time_zone.0.name()
            )));
        }
        let expected_plan = drill.expected_plan.0.clone();
        let mut active = self.active_runs();
        if let Some(run) = active.find(|run| !run.drill && expected_plan.as_ref() == Some(&run.plan)) {
            return Err(Rejection::Refused(format!(
                "drill `{name}` cannot start: it expects a run of plan `{}`, and {id} has not ended; wait for its end with \
                 `baton run wait {id}`",
                run.plan,
                id = run.id
            )));
        }
        let checks = DrillChecks::new(drill, expected_plan);
        Ok((has_checks || drill.undoes_afterwards.0).then(|| Box::new(checks)))
    }

    /// Gives a new run the disturbances of its start and of its drill's file.
    pub(crate) fn prepare_disturbances(&self, run: &mut Run, given: &Disturbances) -> Result<(), Rejection> {
        if !run.drill && !given.is_empty() {
            return Err(Rejection::Invalid("only a drill can be shuffled, or lose the leader".into()));
        }
        let of_file =
            || self.automations.get(Kind::Drill, PlanKind::Drill.file(&run.plan)?)?.drill()?.shuffle.0;
        let shuffle = match given.shuffle.or_else(of_file) {
            Some(Shuffle::Random) => Some(Shuffle::Seed(run.number)),
            other => other,
        };
        if shuffle.is_some() {
            run.objective = Objective::Exempt;
        }
        run.disturbances = Disturbances { shuffle, ..given.clone() };
        given.leader_loss.as_ref().map_or(Ok(()), |(step, _)| self.require_running_step(run, step))
    }

    /// Adds a value for each parameter of a drill that has `oneOf` and is not given. The runs take all combinations in turn.
    pub(crate) fn choose_params(
        &self,
        plan: &Plan,
        given: &BTreeMap<String, String>,
    ) -> BTreeMap<String, String> {
        let mut params = given.clone();
        if PlanKind::of(&plan.name) == PlanKind::Drill {
            let mut turn = self.plans.get(&plan.name).map_or(0, |history| history.runs) as usize;
            for param in plan.params.iter().filter(|param| !param.choices.is_empty()) {
                let choice = &param.choices[turn % param.choices.len()];
                params.entry(param.name.clone()).or_insert_with(|| choice.clone());
                turn /= param.choices.len();
            }
        }
        params
    }

    /// Tells the drills that expect this real run that it starts. This happens before it stops the drills in its way.
    pub(super) fn meet_expectations(&mut self, at: Moment, real: &Run) {
        if real.trigger().is_some() {
            let expects = |checks: &DrillChecks| {
                checks.recovery().is_none() && checks.expected_plan() == Some(&real.plan)
            };
            for drill in self.drills_with(expects) {
                self.transition_and_wake(at, &drill, |transition| transition.meet_expectation(real));
            }
        }
    }

    /// Tells drills how the runs that they wait for have ended. Only runs that this entry has changed count, because a member
    /// may have archived the others.
    pub(crate) fn follow_expected_runs(&mut self, at: Moment) {
        let touched = self.touched.iter().filter_map(|id| self.runs.get(id));
        let triggered = touched.filter(|run| run.trigger().is_some());
        let decided: Vec<_> =
            triggered.filter_map(|run| Some((run.id.clone(), self.recovery_outcome(run)?))).collect();
        for (id, outcome) in decided {
            let waits = |checks: &DrillChecks| checks.recovery() == Some(&id) && checks.outcome().is_none();
            for drill in self.drills_with(waits) {
                self.transition_and_wake(at, &drill, |transition| {
                    if let Some(checks) = &mut transition.run.drill_checks {
                        checks.note_outcome(outcome.clone());
                    }
                    transition.run.changed = at.index;
                });
            }
        }
    }

    /// The active runs whose checks fulfil a condition.
    fn drills_with(&self, condition: impl Fn(&DrillChecks) -> bool) -> Vec<String> {
        self.active_ids(|run| run.drill_checks.as_deref().is_some_and(&condition))
    }

    /// Whether a recovery has succeeded or why it has not. `None` while it can still succeed by itself.
    fn recovery_outcome(&self, run: &Run) -> Option<Result<(), String>> {
        let reason = run.reason.as_deref().unwrap_or_default();
        match run.status {
            _ if run.objective == Objective::Missed => Some(Err("missed its recovery time objective".into())),
            RunStatus::Succeeded => {
                let lack = run.lack_of_work(&self.plans).filter(|_| self.rules().founds_verdicts());
                Some(lack.map_or(Ok(()), |lack| Err(format!("succeeded, but {lack}"))))
            }
            RunStatus::Running if run.heading() == Heading::Through => None,
            RunStatus::Paused => Some(Err(format!("is paused: {reason}"))),
            _ => Some(Err(format!("did not succeed: {reason}"))),
        }
    }
}

impl Run {
    /// For a registered drill: the step that carries out the plan that it practises, and that plan.
    pub fn drilled_plan<'a>(&self, plans: &'a Plans) -> Option<(StepIndex, &'a Plan)> {
        let name = self.drilled.as_ref()?;
        let plan = &plans.get(name)?.version(self.pins.get(name).copied())?.plan;
        Some((scope::version(self, plans, 0).step(Drill::PLAN_STEP)?, plan))
    }

    /// The plan as its steps know it. For a registered drill, that is the plan that it drills.
    pub(crate) fn started_plan(&self) -> &str {
        self.drilled.as_ref().unwrap_or(&self.plan)
    }

    /// Whether this cancellation of a drill came from the recovery that it expects. The start of that run ends the step
    /// `expect` in the same log entry.
    pub fn was_canceled_for_expected_recovery(&self, cancel: &TimelineEntry) -> bool {
        let is_met = |entry: &TimelineEntry| {
            entry.at.index == cancel.at.index
                && matches!(&entry.event, Event::StepSucceeded { step, .. } if step == Drill::EXPECT_STEP)
        };
        self.precedence.yields() && self.drill_checks.is_some() && self.timeline.iter().any(is_met)
    }
}
