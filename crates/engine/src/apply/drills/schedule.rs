//! Starts scheduled drills.

use std::collections::BTreeMap;

use baton_plan::Automation;
use baton_plan::automation::{Drill, Kind, NotificationEvent};

use crate::apply::start::Start;
use crate::automations::state::Registered;
use crate::log::{Answer, Mode, Moment, Rejection, Request};
use crate::plans::kind::PlanKind;
use crate::plans::retention::DAY_MS;
use crate::state::State;
use crate::triggers::firing::{Firing, FiringResult};
use crate::triggers::message::NotificationMessage;
use crate::wording::Phrase;

/// A drill that could not begin for this long is skipped until its next time.
const MISSED_AFTER_MS: i64 = 600_000;
/// A drill with `between` that could not begin is tried again after this.
const RETRY_INTERVAL_MS: i64 = 60_000;
/// The longest wait before the schedule is checked again, because the wall clock may change.
const RECHECK_MS: u64 = 3_600_000;

impl State {
    /// Refuses a drill that could not be carried out, or that would act in production unasked.
    pub(crate) fn check_drill(&self, drill: &Drill) -> Result<(), Rejection> {
        let target = &drill.target;
        let version = self.require_plan(target)?;
        if let Some(expected) =
            drill.expected_plan.0.as_ref().filter(|plan| self.newest_version(plan).is_none())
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
                    .check(value, self.rules().version())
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
        self.require_harmless(drill)
    }

    /// Starts the drills whose time has come. Returns when to look again, in cluster time.
    pub(crate) fn begin_due_drills(&mut self, at: Moment) -> Option<u64> {
        let wall_ms = at.stamp.wall_ms;
        let due = self.automations.enabled(Kind::Drill).filter(|(_, one)| one.state.due_wall_ms() > 0);
        let due: Vec<_> = due.map(|(name, one)| (name.clone(), self.next_start(one, wall_ms))).collect();
        let mut next: Option<i64> = None;
        for (name, mut due_ms) in due {
            if due_ms <= wall_ms {
                due_ms = self.begin_drill(at, &name);
            } else if self
                .automations
                .get(Kind::Drill, &name)
                .is_some_and(|one| one.state.due_wall_ms() != due_ms)
                && let Some(one) = self.automations.state_mut(Kind::Drill, &name)
            {
                one.schedule(due_ms);
            }
            next = Some(next.map_or(due_ms, |next_ms| next_ms.min(due_ms)));
        }
        let wait_ms = next.map(|next_ms| u64::try_from(next_ms - wall_ms).unwrap_or(0).clamp(1, RECHECK_MS));
        wait_ms.map(|wait_ms| at.stamp.time_ms + wait_ms)
    }

    /// When a drill starts next. A time that was computed from a wrong clock gives way to the schedule.
    fn next_start(&self, one: &Registered, wall_ms: i64) -> i64 {
        let Some(drill) = one.drill().filter(|_| self.rules().rechecks_automations()) else {
            return one.state.due_wall_ms();
        };
        // A clock that was put back a little must not repeat the last start.
        let last = one
            .state
            .firings()
            .back()
            .map(|firing| firing.at.stamp.wall_ms)
            .filter(|last_ms| last_ms - wall_ms < DAY_MS.cast_signed());
        let scheduled = drill.next_start_ms(last.map_or(wall_ms, |last_ms| last_ms.max(wall_ms)));
        scheduled.map_or(one.state.due_wall_ms(), |scheduled_ms| scheduled_ms.min(one.state.due_wall_ms()))
    }

    /// The next start of a drill that is registered again with the same times.
    pub(crate) fn unchanged_start(&self, known: &Registered, automation: &Automation) -> Option<i64> {
        let (old, Automation::Drill(new)) = (known.drill()?, automation) else { return None };
        let has_same_times = (&old.schedule, &old.between, &old.time_zone, &old.except)
            == (&new.schedule, &new.between, &new.time_zone, &new.except);
        (self.rules().rechecks_automations() && has_same_times).then_some(known.state.due_wall_ms())
    }

    /// Whether `between` lets a drill start. If summer time skips its hours, it starts when the clocks change.
    pub(super) fn is_within_hours(&self, drill: &Drill, wall_ms: i64) -> bool {
        let is_scheduled = || {
            drill
                .next_start_ms(wall_ms - MISSED_AFTER_MS)
                .is_some_and(|start_ms| start_ms <= wall_ms && !drill.may_start_at(start_ms))
        };
        drill.may_start_at(wall_ms) || self.rules().rechecks_automations() && is_scheduled()
    }

    /// Starts one drill, or says why not. Returns the wall time of the next.
    fn begin_drill(&mut self, at: Moment, name: &str) -> i64 {
        let Some(one) = self.automations.get(Kind::Drill, name).cloned() else { return i64::MAX };
        let Automation::Drill(drill) = &one.automation else { return i64::MAX };
        let wall_ms = at.stamp.wall_ms;
        let patience_ms = drill.between.0.map_or(MISSED_AFTER_MS, |hours| hours.length_ms());
        let is_missed = wall_ms - one.state.due_wall_ms() > patience_ms
            || !self.is_within_hours(drill, wall_ms)
            || drill.is_excepted(wall_ms);
        let result = match self.automations.off_reason() {
            _ if is_missed => FiringResult::Held(Phrase::NoLeader.text(self.rules()).into()),
            Some(reason) => FiringResult::Held(reason),
            None => self.start_drill(at, name, drill),
        };
        let retry_ms = wall_ms + RETRY_INTERVAL_MS;
        let has_time = !is_missed
            && drill.between.0.is_some()
            && drill.may_start_at(retry_ms)
            && !drill.is_excepted(retry_ms);
        if let FiringResult::Held(why) = &result {
            if has_time && let Some(one) = self.automations.state_mut(Kind::Drill, name) {
                one.schedule(retry_ms);
                return retry_ms;
            }
            let plan = drill.target.clone();
            let reason = format!("drill {name} did not begin: {why}");
            let next = format!("baton drill run {name}");
            let held = NotificationMessage::of(NotificationEvent::Held, &format!("{name}-{}", at.index));
            self.notify(at, &NotificationMessage { plan, reason, next, ..held });
        }
        let cause = Phrase::Scheduled.text(self.rules());
        self.audit_start(at, &format!("drill {name}"), &result, cause);
        let due_wall_ms = drill.next_start_ms(wall_ms).unwrap_or(i64::MAX);
        if let Some(one) = self.automations.state_mut(Kind::Drill, name) {
            one.schedule(due_wall_ms);
            one.note(Firing::new(at, cause.into(), result));
        }
        due_wall_ms
    }

    fn start_drill(&mut self, at: Moment, name: &str, drill: &Drill) -> FiringResult {
        if let Some(run) = self.active_runs().find(|run| run.plan == drill.target && !run.drill) {
            return FiringResult::Held(format!("{} is a real run of the plan", run.id));
        }
        if let Err(refusal) = self.require_harmless(drill) {
            return FiringResult::Held(refusal.to_string());
        }
        let request = Request::new(&format!("drill-{name}-{}", at.index), &format!("drill {name}"));
        let plan = PlanKind::Drill.plan(name);
        let salt = self.automations.salt(Kind::Drill, name, at);
        let mode = if drill.graceful { Mode::Graceful } else { Mode::Ungraceful };
        let params = BTreeMap::new();
        let start = Start { mode, drill: true, ..Start::new(&request, &plan, &params, &salt) };
        match self.start_run(at, &start) {
            Ok(Answer::Started { run }) => FiringResult::Started(run),
            Ok(_) => FiringResult::Held("the run did not begin".into()),
            Err(rejection) => FiringResult::Held(rejection.to_string()),
        }
    }
}
