//! Real runs go first: they stop the drills in their way, and no drill begins beside them.

use std::sync::Arc;

use crate::locks::{Owner, lock_of_drill};
use crate::log::{Moment, Rejection};
use crate::plans::kind::PlanKind;
use crate::run::foresee;
use crate::run::state::Run;
use crate::sabotage::{self, Bug};
use crate::state::State;

impl State {
    /// Refuses a new drill that a real run forbids. Gives it the plan that it practises, and the lock that real runs wait for.
    pub(crate) fn admit_drill(&self, at: Moment, run: &mut Run, queue: bool) -> Result<(), Rejection> {
        if run.kind() == PlanKind::Drill && self.rules().credits_drills() {
            run.drilled = self.version_of(run).plan.children().next().cloned();
        }
        if !run.drill || !self.rules().waits_for_drills() {
            return Ok(());
        }
        if !queue || self.locks.blocker(self.rules(), &run.locks, |_| false).is_none() {
            self.require_no_real_run(at, run, "begin")?;
        }
        run.locks.push(lock_of_drill(&run.id));
        Ok(())
    }

    /// Stops the drills that are in the way of a run that begins. True if the run must wait for them.
    pub(crate) fn clear_way_for(&mut self, at: Moment, run: &mut Run) -> bool {
        self.meet_expectations(at, run);
        if run.drill || !self.rules().puts_real_runs_first() || run.kind() == PlanKind::Notification {
            return false;
        }
        let drills = self.stop_drills_for(at, run);
        if self.rules().waits_for_drills() {
            run.precedence.await_only(drills.iter().map(|drill| lock_of_drill(drill)));
        }
        !drills.is_empty()
    }

    /// Refuses to continue a failed drill that a real run has ended, or forbids.
    pub(crate) fn check_drill_may_continue(&self, at: Moment, run: &Run) -> Result<(), Rejection> {
        if run.precedence.yields() {
            let why = if run.drill {
                "it is a drill that ended for a real run"
            } else {
                "it gave its locks to a recovery"
            };
            return Err(Rejection::Refused(format!(
                "run `{}` cannot continue: {why}; start a new one",
                run.id
            )));
        }
        self.require_no_real_run(at, run, "continue now")
    }

    /// Refuses a drill while a real run of its plan is under way, because the drill's undos would take back what that run
    /// does.
    pub(crate) fn require_no_real_run(&self, at: Moment, drill: &Run, action: &str) -> Result<(), Rejection> {
        if !drill.drill || !self.rules().waits_for_drills() {
            return Ok(());
        }
        let is_real =
            |run: &&Arc<Run>| !run.drill && run.is_due(at.stamp.wall_ms) && self.shares_plan(drill, run);
        match self.active_runs().find(is_real) {
            None => Ok(()),
            Some(run) => Err(Rejection::Refused(format!(
                "a drill of plan `{}` cannot {action}: {} is a real run of it; wait for its end with `baton run wait {}`",
                PlanKind::Drill.file(&drill.plan).unwrap_or(&drill.plan),
                run.id,
                run.id
            ))),
        }
    }

    /// Stops the drills that are in the way of a real run that was to begin later, or that a person has agreed to.
    pub(crate) fn clear_drills_for(&mut self, at: Moment, id: &str) {
        let Some(run) =
            self.runs.get(id).filter(|run| run.queued && !run.drill && run.kind() != PlanKind::Notification)
        else {
            return;
        };
        if !self.rules().waits_for_drills() || run.not_before_wall_ms > at.stamp.wall_ms {
            return;
        }
        let run = Arc::clone(run);
        let drills = self.stop_drills_for(at, &run);
        if let Some(run) = self.runs.get_mut(id).filter(|_| !drills.is_empty()) {
            let drills = drills.iter().map(|drill| lock_of_drill(drill));
            Arc::make_mut(run).precedence.await_too(drills);
            self.notify_drills(at, id);
        }
    }

    /// Passes the regions that a real run isolates to the drills that it waits for. It need not wait for their attempts
    /// there.
    pub(crate) fn notify_drills(&mut self, at: Moment, id: &str) {
        let Some(run) = self.runs.get(id).filter(|run| !run.precedence.awaited().is_empty()) else { return };
        let regions = foresee::isolated_regions(run, &self.plans, self.rules());
        for drill in self.active_ids(|drill| run.precedence.awaited().contains(&lock_of_drill(&drill.id))) {
            self.transition_and_wake(at, &drill, |transition| {
                transition.run.precedence.give_way(regions.clone());
            });
        }
    }

    /// The drills of a real run's plans, and the runs that hold its locks and give way.
    fn drills_in_the_way(&self, real: &Run) -> Vec<String> {
        let gives_way =
            |owner: &Owner| self.runs.get(&owner.run).is_some_and(|run| self.gives_way(run, real));
        // Another real run holds a lock too, so this run does not begin, and the drills may continue.
        if self.locks.blocker(self.rules(), &real.locks, gives_way).is_some()
            || sabotage::planted(Bug::StubbornDrill)
        {
            return Vec::new();
        }
        let holders: Vec<_> =
            real.locks.iter().filter_map(|lock| Some(&self.locks.by_name.get(lock)?.owner.run)).collect();
        self.active_ids(|run| {
            let shares_plan = || {
                if self.rules().waits_for_drills() {
                    self.shares_plan(run, real)
                } else {
                    carries_out_plan(run, &real.plan)
                }
            };
            self.gives_way(run, real) && (holders.contains(&&run.id) || shares_plan())
        })
    }

    /// The locks for which a real run must wait if it is continued now.
    pub(crate) fn locks_of_drills_in_the_way(&self, real: &Run) -> Vec<String> {
        if real.drill || !self.rules().guards_steps() {
            return Vec::new();
        }
        self.drills_in_the_way(real).iter().map(|drill| lock_of_drill(drill)).collect()
    }

    /// A real run goes first: stops the drills in its way. Returns them: it must wait until they have ended, because they
    /// still undo what they did.
    fn stop_drills_for(&mut self, at: Moment, real: &Run) -> Vec<String> {
        let plan = &real.plan;
        let drills = self.drills_in_the_way(real);
        if self.rules().waits_for_drills() {
            for drill in &drills {
                self.transition(at, drill, |transition| {
                    transition.run.precedence.give_way([]);
                });
            }
        }
        let why = format!("a real run of {plan} begins");
        drills.iter().for_each(|drill| self.cancel_unasked(at, drill, true, &why));
        drills
    }

    /// Whether the drill or the real run carries out the plan of the other, directly or as a child plan.
    fn shares_plan(&self, drill: &Run, real: &Run) -> bool {
        let drilled = self.automations.plan_behind(&drill.plan);
        carries_out_plan(drill, &real.plan) || drilled.is_some_and(|plan| real.pins.contains_key(&plan))
    }
}

/// Whether a drill carries out this plan, by itself or as a child plan.
fn carries_out_plan(drill: &Run, plan: &str) -> bool {
    drill.plan == plan || drill.pins.contains_key(plan)
}
