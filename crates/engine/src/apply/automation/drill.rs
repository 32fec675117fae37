//! Starts scheduled drills, and stops drills for real runs and for alerts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::automation::{Drill, Kind, NotificationEvent};
use baton_plan::{Automation, since};

use super::notify::NotificationMessage;
use crate::apply::start_run::{DRILL_LOCK_PREFIX, Start, lock_of_drill};
use crate::log::{Answer, Mode, Moment, Rejection, Request};
use crate::sabotage::{self, Bug};
use crate::state::automations::{DRILL_PREFIX, Firing, FiringResult};
use crate::state::{Owner, Run, State, scope};

/// A drill that could not begin for this long is skipped until its next time.
const MISSED_AFTER_MS: i64 = 600_000;
/// A drill with `between` that could not begin is tried again after this.
const RETRY_INTERVAL_MS: i64 = 60_000;
/// The longest wait before the schedule is checked again, because the wall clock may change.
const RECHECK_MS: u64 = 3_600_000;

impl State {
    /// Refuses a drill that could not be carried out, or that would act in production unasked.
    pub(super) fn check_drill(&self, drill: &Drill) -> Result<(), Rejection> {
        let target = &drill.target;
        let version = self.require_plan(target)?;
        if let Some(expected) = drill.expected_plan.0.as_ref().filter(|plan| !self.plans.contains_key(*plan))
        {
            return Err(Rejection::NotFound(format!(
                "the drill expects a run of plan `{expected}`, which is not registered; register it first, with `baton plan \
                 register FILE`"
            )));
        }
        for one_of in &drill.plan.params {
            let Some(param) = version.plan.params.iter().find(|param| param.name == one_of.name) else {
                continue;
            };
            for value in &one_of.choices {
                param
                    .check(value, self.version.0)
                    .map_err(|why| Rejection::Invalid(format!("`oneOf`: {why}")))?;
            }
        }
        let acts = version.plan.steps_without_drill_mode();
        if drill.schedule.is_some() && !acts.is_empty() {
            return Err(Rejection::Refused(format!(
                "a drill of plan `{target}` would do these steps as in a real run, and nobody would be there: {}. Say what a \
                 drill does, with `inMode: {{drill: …}}` and `drill` among its `modes`, if it has any, or leave the step out \
                 with `modes: [graceful, ungraceful]`",
                acts.join(", ")
            )));
        }
        Ok(())
    }

    /// Starts the drills whose time has come. Returns when to look again, in cluster time.
    pub(super) fn begin_due_drills(&mut self, at: Moment) -> Option<u64> {
        let wall_ms = at.stamp.wall_ms;
        let due = self.automations.0.enabled(Kind::Drill).filter(|(_, one)| one.due_wall_ms > 0);
        let due: Vec<_> = due.map(|(name, one)| (name.clone(), one.due_wall_ms)).collect();
        let mut next: Option<i64> = None;
        for (name, mut due_ms) in due {
            if due_ms <= wall_ms {
                due_ms = self.begin_drill(at, &name);
            }
            next = Some(next.map_or(due_ms, |next_ms| next_ms.min(due_ms)));
        }
        let wait_ms = next.map(|next_ms| u64::try_from(next_ms - wall_ms).unwrap_or(0).clamp(1, RECHECK_MS));
        wait_ms.map(|wait_ms| at.stamp.time_ms + wait_ms)
    }

    /// Starts one drill, or says why not. Returns the wall time of the next.
    fn begin_drill(&mut self, at: Moment, name: &str) -> i64 {
        let Some(one) = self.automations.0.get(Kind::Drill, name).cloned() else { return i64::MAX };
        let Automation::Drill(drill) = &one.automation else { return i64::MAX };
        let wall_ms = at.stamp.wall_ms;
        let patience_ms = drill.between.0.map_or(MISSED_AFTER_MS, |hours| hours.length_ms());
        let is_missed = wall_ms - one.due_wall_ms > patience_ms || !drill.may_start_at(wall_ms);
        let result = match self.automations.0.off_reason() {
            _ if is_missed => FiringResult::Held("nobody led when its time came".into()),
            Some(reason) => FiringResult::Held(reason),
            None => self.start_drill(at, name, drill),
        };
        let retry_ms = wall_ms + RETRY_INTERVAL_MS;
        let has_time = !is_missed && drill.between.0.is_some() && drill.may_start_at(retry_ms);
        if let FiringResult::Held(why) = &result {
            if has_time && let Some(one) = self.automations.0.get_mut(Kind::Drill, name) {
                one.due_wall_ms = retry_ms;
                return retry_ms;
            }
            let (plan, reason) = (drill.target.clone(), format!("drill {name} did not begin: {why}"));
            let next = format!("baton drill run {name}");
            let held = NotificationMessage::of(NotificationEvent::Held, &format!("{name}-{}", at.index));
            self.notify(at, &NotificationMessage { plan, reason, next, ..held });
        }
        self.audit_start(at, &format!("drill {name}"), &result, "its time has come");
        let due_wall_ms = drill.next_start_ms(wall_ms).unwrap_or(i64::MAX);
        if let Some(one) = self.automations.0.get_mut(Kind::Drill, name) {
            one.due_wall_ms = due_wall_ms;
            one.note(Firing::new(at, "its time has come".into(), result));
        }
        due_wall_ms
    }

    fn start_drill(&mut self, at: Moment, name: &str, drill: &Drill) -> FiringResult {
        if let Some(run) = self.active_runs().find(|run| run.plan == drill.target && !run.drill) {
            return FiringResult::Held(format!("{} is a real run of the plan", run.id));
        }
        let request = Request::new(&format!("drill-{name}-{}", at.index), &format!("drill {name}"));
        let plan = format!("{DRILL_PREFIX}{name}");
        let salt = self.automations.0.salt(Kind::Drill, name, at);
        let mode = if drill.graceful { Mode::Graceful } else { Mode::Ungraceful };
        let params = BTreeMap::new();
        let start = Start { mode, drill: true, ..Start::new(&request, &plan, &params, &salt) };
        match self.start_run(at, &start) {
            Ok(Answer::Started { run }) => FiringResult::Started(run),
            Ok(_) => FiringResult::Held("the run did not begin".into()),
            Err(rejection) => FiringResult::Held(rejection.to_string()),
        }
    }

    /// Refuses a drill while an alert fires that would stop it.
    pub(in crate::apply) fn require_no_stopping_alert(
        &self,
        at: Moment,
        plan: &str,
    ) -> Result<(), Rejection> {
        let Some(name) = plan.strip_prefix(DRILL_PREFIX) else { return Ok(()) };
        let Ok(one) = self.registered(Kind::Drill, name) else { return Ok(()) };
        let Automation::Drill(drill) = &one.automation else { return Ok(()) };
        let mut firing = self.automations.0.alerts.0.all_firing(at.stamp.time_ms);
        match firing.find(|(_, alert)| drill.is_stopped_by(&alert.labels)) {
            None => Ok(()),
            Some((_, alert)) => Err(Rejection::Refused(format!(
                "drill `{name}` cannot begin, because an alert fires that would stop it: {}; start it again once the alert \
                 is resolved",
                alert.cause
            ))),
        }
    }

    /// Stops drills that a signal stops. What they did is undone.
    pub(super) fn stop_drills_by_signal(
        &mut self,
        at: Moment,
        labels: &BTreeMap<String, String>,
        spared_plans: &BTreeSet<String>,
    ) {
        let stopped = self.automations.0.drills_stopped_by(labels);
        let stopped = stopped.filter(|(_, drill)| !spared_plans.contains(&drill.target));
        let plans: Vec<_> = stopped.map(|(name, _)| format!("{DRILL_PREFIX}{name}")).collect();
        let runs = self.active_ids(|run| plans.contains(&run.plan));
        runs.iter().for_each(|run| self.cancel_unasked(at, run, true, "a signal stops the drill"));
    }

    /// Refuses a drill while a real run of its plan is under way, because the drill's undos would take back what that run
    /// does.
    pub(in crate::apply) fn require_no_real_run(
        &self,
        at: Moment,
        drill: &Run,
        action: &str,
    ) -> Result<(), Rejection> {
        let is_real =
            |run: &&Arc<Run>| !run.drill && run.is_due(at.stamp.wall_ms) && self.shares_plan(drill, run);
        match self.active_runs().find(is_real) {
            None => Ok(()),
            Some(run) => Err(Rejection::Refused(format!(
                "a drill of plan `{}` cannot {action}: {} is a real run of it; wait for its end with `baton run wait {}`",
                drill.plan.trim_start_matches(DRILL_PREFIX),
                run.id,
                run.id
            ))),
        }
    }

    /// Stops the drills that are in the way of a real run that was to begin later, or that a person has agreed to.
    pub(in crate::apply) fn clear_drills_for(&mut self, at: Moment, id: &str) {
        let Some(run) = self.runs.get(id).filter(|run| run.queued && !run.drill && !run.is_notification())
        else {
            return;
        };
        if self.version.0 < since::WAITING_FOR_DRILLS || run.not_before_wall_ms.0 > at.stamp.wall_ms {
            return;
        }
        let run = Arc::clone(run);
        let drills = self.stop_drills_for(at, &run);
        if let Some(run) = self.runs.get_mut(id).filter(|_| !drills.is_empty()) {
            let drills = drills.iter().map(|drill| lock_of_drill(drill));
            Arc::make_mut(run).awaits_drills.0.extend(drills);
            self.notify_drills(at, id);
        }
    }

    /// Passes the regions that a real run isolates to the drills that it waits for. It need not wait for their attempts
    /// there.
    pub(in crate::apply) fn notify_drills(&mut self, at: Moment, id: &str) {
        let Some(run) = self.runs.get(id).filter(|run| !run.awaits_drills.0.is_empty()) else { return };
        let regions: BTreeSet<_> = scope::isolated_regions(run, &self.plans).collect();
        let drills = run.awaits_drills.0.iter().filter_map(|lock| lock.strip_prefix(DRILL_LOCK_PREFIX));
        let drills = drills.filter(|drill| self.active.contains(*drill));
        for drill in drills.map(str::to_owned).collect::<Vec<_>>() {
            self.transition_and_wake(at, &drill, |transition| {
                transition.run.makes_way.0.get_or_insert_default().extend(regions.clone());
            });
        }
    }

    /// A real run goes first: stops the drills of its plans, and those that hold its locks. Returns them: it must wait until
    /// they have ended, because they still undo what they did.
    pub(in crate::apply) fn stop_drills_for(&mut self, at: Moment, real: &Run) -> Vec<String> {
        let (plan, locks) = (&real.plan, &real.locks);
        let is_drill = |owner: &Owner| self.runs.get(&owner.run).is_some_and(|run| run.drill);
        // Another real run holds a lock too, so this run does not begin, and the drills may continue.
        let is_held = self.locks.blocker(self.version.0, locks, is_drill).is_some();
        if is_held || sabotage::planted(Bug::StubbornDrill) {
            return Vec::new();
        }
        let holders: Vec<_> =
            locks.iter().filter_map(|lock| Some(&self.locks.by_name.get(lock)?.owner.run)).collect();
        let in_the_way = |run: &&Arc<Run>| {
            let shares_plan = match self.version.0 >= since::WAITING_FOR_DRILLS {
                true => self.shares_plan(run, real),
                false => carries_out_plan(run, plan),
            };
            run.drill && (shares_plan || holders.contains(&&run.id)) && self.active.contains(&run.id)
        };
        let drills: Vec<_> = self.runs.values().filter(in_the_way).map(|run| run.id.clone()).collect();
        if self.version.0 >= since::WAITING_FOR_DRILLS {
            for drill in &drills {
                self.transition(at, drill, |transition| {
                    transition.run.makes_way.0.get_or_insert_default();
                });
            }
        }
        let why = format!("a real run of {plan} begins");
        drills.iter().for_each(|drill| self.cancel_unasked(at, drill, true, &why));
        drills
    }

    /// Whether the drill or the real run carries out the plan of the other, directly or as a child plan.
    fn shares_plan(&self, drill: &Run, real: &Run) -> bool {
        let drilled = self.automations.0.plan_behind(&drill.plan);
        carries_out_plan(drill, &real.plan) || drilled.is_some_and(|plan| real.pins.contains_key(&plan))
    }
}

/// Whether a drill carries out this plan, by itself or as a child plan.
fn carries_out_plan(drill: &Run, plan: &str) -> bool {
    drill.plan == plan || drill.pins.contains_key(plan)
}
