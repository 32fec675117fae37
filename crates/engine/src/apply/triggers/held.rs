//! Starts that were held back are tried again while their condition lasts.

use std::sync::Arc;

use baton_plan::Automation;
use baton_plan::automation::{Kind, NotificationEvent, When};

use crate::apply::triggers::fire::{Obstacle, ObstacleKind};
use crate::automations::state::{Registered, matches_signal};
use crate::log::{Event, Moment, RunStatus, SYSTEM_OPERATOR};
use crate::run::state::Run;
use crate::sabotage::{self, Bug};
use crate::schedule::guard::repeated_work::RESOLVED_WITHIN_MS;
use crate::state::State;
use crate::triggers::alerts::REMEMBERED_MS;
use crate::triggers::firing::{Cause, FiringEnd, FiringResult};
use crate::triggers::held_starts::{Again, Condition, HeldStart};
use crate::triggers::message::NotificationMessage;

/// How soon an obstacle without a known end is checked again: for an alert, and for a silent region.
const RECHECK_MS: u64 = 60_000;
const QUICK_RECHECK_MS: u64 = 10_000;

const DONE_MEANWHILE: &str = ". BEWARE: since then, ";

impl State {
    /// Schedules another try for a start that a temporary obstacle holds back.
    pub(super) fn hold_back(
        &mut self,
        at: Moment,
        trigger: &str,
        condition: Condition,
        obstacle: &Obstacle,
        asks: bool,
    ) {
        if obstacle.kind == ObstacleKind::Lasting || sabotage::planted(Bug::ForgottenStart) {
            return;
        }
        let is_alert = matches!(condition, Condition::Alert(_));
        let under_way = obstacle.run.as_ref().filter(|run| is_alert && self.active.contains(*run));
        let again = match (&obstacle.again, under_way) {
            (Some(_), Some(run)) => Again::After(run.clone()),
            (Some(Again::At(at_ms)), None) => {
                let run = obstacle.run.as_ref().filter(|_| is_alert);
                let ended =
                    run.and_then(|run| self.registered(Kind::Trigger, trigger).ok()?.state.end_of(run));
                // The end of a run is noted only after all commands of its entry.
                let in_this_entry = run.filter(|_| self.rules().awaits_own_run()).map(|_| at.stamp.time_ms);
                let ended_ms = ended.map(FiringEnd::at_ms).or(in_this_entry);
                let settled_ms = ended_ms.map_or(0, |ms| ms + RESOLVED_WITHIN_MS);
                Again::At(settled_ms.max(*at_ms))
            }
            (Some(after), _) => after.clone(),
            (None, _) => Again::At(at.stamp.time_ms + if is_alert { RECHECK_MS } else { QUICK_RECHECK_MS }),
        };
        // No signal reports the end of an event, so the work may be done by the next try.
        let is_event = match condition {
            Condition::Alert(number) => {
                let alert = self.alerts.firing(number, at.stamp.time_ms);
                alert.is_some_and(|alert| alert.is_event)
            }
            Condition::Silence | Condition::Side(_) => false,
        };
        // What another run has done is judged when the start is tried again.
        let is_judged_later = self.rules().guards_steps() && obstacle.run.is_some();
        let asks = asks || is_event || obstacle.kind == ObstacleKind::Other && !is_judged_later;
        self.held_starts.keep(trigger, condition, HeldStart { again, asks });
        self.wake_for_held_starts();
    }

    /// Lets a trigger ask soon whether to begin, if its condition still holds by then.
    pub(super) fn ask_later(&mut self, at: Moment, trigger: &str, condition: Condition) {
        let start = HeldStart { again: Again::At(at.stamp.time_ms), asks: true };
        self.held_starts.keep(trigger, condition, start);
        self.wake_for_held_starts();
    }

    fn wake_for_held_starts(&mut self) {
        let next_ms = self.held_starts.next_ms();
        self.automations.alarm_at(next_ms);
    }

    /// Schedules the starts that waited for a run that this entry has ended.
    pub(crate) fn free_held_starts(&mut self, at: Moment) {
        if !self.rules().has_lasting_conditions() {
            return;
        }
        self.note_failures(at);
        let ended =
            self.touched.iter().filter(|id| self.runs.get(*id).is_some_and(|run| run.ended == Some(at)));
        let ended: Vec<_> = ended.cloned().collect();
        for run in ended {
            self.note_end(at, &run);
            self.update_questions(at, &run);
            // A start waits either for this run, or for any run of the trigger that started it.
            let held = &mut self.held_starts;
            let operator = self.runs.get(&run).map(|run| run.operator.as_str()).unwrap_or_default();
            let freed = [held.take_after(&run), held.take_after(operator)].concat();
            for (trigger, condition, start) in freed {
                let is_alert = matches!(condition, Condition::Alert(_));
                let may_be_solved = is_alert && self.may_have_solved(at, &trigger, condition, &run);
                let again = Again::At(at.stamp.time_ms + if may_be_solved { RESOLVED_WITHIN_MS } else { 0 });
                self.held_starts.keep(&trigger, condition, HeldStart { again, ..start });
            }
        }
        self.wake_for_held_starts();
    }

    /// Schedules the starts that waited until automation is on.
    pub(crate) fn free_starts_for_automation(&mut self, at: Moment) {
        for (trigger, condition, start) in self.held_starts.take_for_automation() {
            self.held_starts.keep(
                &trigger,
                condition,
                HeldStart { again: Again::At(at.stamp.time_ms), ..start },
            );
            self.wake_for_held_starts();
        }
    }

    /// Tries the starts again that wait for a run, because that run may give way now.
    pub(crate) fn try_starts_held_by(&mut self, at: Moment, run: &str) {
        for (trigger, condition, start) in self.held_starts.take_after(run) {
            self.held_starts.keep(
                &trigger,
                condition,
                HeldStart { again: Again::At(at.stamp.time_ms), ..start },
            );
        }
        self.try_held_starts(at);
    }

    /// Records in the firing how its run ended, because the run itself will be archived.
    fn note_end(&mut self, at: Moment, id: &str) {
        let Some(run) = self.runs.get(id) else { return };
        let canceled = run.timeline.iter().rev().find_map(|record| match &record.event {
            Event::RunCanceling { operator, .. } => Some(operator),
            _ => None,
        });
        let at_ms = at.stamp.time_ms;
        let end = match canceled.filter(|_| run.status == RunStatus::Canceled) {
            None => FiringEnd::Done(at_ms),
            Some(operator) if operator == SYSTEM_OPERATOR => FiringEnd::Withdrawn(at_ms),
            Some(_) => FiringEnd::Declined(at_ms),
        };
        let Some(name) = run.trigger() else { return };
        let Some(one) = self.automations.state_mut(Kind::Trigger, name) else { return };
        one.note_end(id, end);
    }

    /// Adds a warning to each run that asks whether to begin, if this run has just done the same work.
    fn update_questions(&mut self, at: Moment, id: &str) {
        let Some(done) = self.runs.get(id).filter(|run| run.status == RunStatus::Succeeded && !run.drill)
        else {
            return;
        };
        let triggers = self.automations.by_name().iter().filter(|((kind, _), _)| *kind == Kind::Trigger);
        let runs = triggers.flat_map(|(_, one)| one.state.firings()).filter_map(|firing| firing.result.run());
        let is_same = |run: &Run| run.plan == done.plan && run.frames[0].params == done.frames[0].params;
        let open = runs.filter(|run| {
            run.starts_with(&done.plan) && self.is_open_question(run) && is_same(&self.runs[*run])
        });
        let number = self.rules().guards_steps().then_some(done.number);
        for question in open.map(str::to_owned).collect::<Vec<_>>() {
            self.transition_and_wake(at, &question, |transition| {
                let asked = transition.run.plain_question(DONE_MEANWHILE);
                let reason = format!("{asked}{DONE_MEANWHILE}{id} has done the same");
                transition.run.reason = Some(reason.clone());
                transition.run.guard.note_warning(number);
                transition.record(Event::RunPaused { reason });
            });
        }
    }

    /// Withdraws the question whether a run shall begin, because its reason is over.
    pub(super) fn withdraw_question(&mut self, at: Moment, run: &str, why: &str) {
        if self.is_open_question(run) {
            self.cancel_unasked(at, run, false, why);
        }
    }

    /// Whether a run only asks whether to begin, and nobody has answered.
    pub fn is_open_question(&self, run: &str) -> bool {
        let is_question = |run: &Arc<Run>| run.queued && run.status == RunStatus::Paused && !run.has_begun(0);
        self.active.contains(run) && self.runs.get(run).is_some_and(is_question)
    }

    /// Whether a person has said "no" to a trigger's run. That is valid until its condition has been over for a while.
    pub(super) fn is_declined(&self, trigger: &str, run: &str) -> bool {
        let one = self.registered(Kind::Trigger, trigger).ok();
        matches!(one.and_then(|one| one.state.end_of(run)), Some(FiringEnd::Declined(_)))
    }

    /// Whether a run may have solved what a trigger would act on. A run for another service has not.
    fn may_have_solved(&self, at: Moment, name: &str, condition: Condition, run: &str) -> bool {
        let Ok(one) = self.registered(Kind::Trigger, name) else { return false };
        let Automation::Trigger(trigger) = &one.automation else { return false };
        let cause = self.lasting_cause(at, one, &trigger.when, condition);
        let Some(params) = cause.and_then(|cause| trigger.params(&cause.labels).ok()) else { return true };
        match one.state.firings().iter().find(|firing| firing.result.run() == Some(run)) {
            Some(firing) => trigger.hold.counts(&firing.params, &params),
            None => self.runs.get(run).is_none_or(|run| {
                let did_the_work = run.plan == trigger.then.plan && run.status == RunStatus::Succeeded;
                (did_the_work || !self.rules().guards_steps())
                    && trigger.hold.counts(&run.frames[0].params, &params)
            }),
        }
    }

    /// Tries the starts again whose time has come.
    pub(crate) fn try_held_starts(&mut self, at: Moment) {
        for (name, condition, start) in self.held_starts.take_due(at.stamp.time_ms) {
            let Ok(one) = self.registered(Kind::Trigger, &name).cloned() else { continue };
            let Automation::Trigger(trigger) = &one.automation else { continue };
            let Some(cause) = self.lasting_cause(at, &one, &trigger.when, condition) else { continue };
            // It asks once it is enabled again.
            if one.disabled.is_some() {
                continue;
            }
            // The region is still silent, but other observers have restarted the count.
            if condition == Condition::Silence && !self.holds_for(at, &trigger.when) {
                let again = Again::At(at.stamp.time_ms + QUICK_RECHECK_MS);
                self.held_starts.keep(&name, condition, HeldStart { again, ..start });
                continue;
            }
            let may_be_over = self.rules().restarts_alerts()
                && matches!(condition, Condition::Alert(number) if self.alerts.may_be_over(number, at.stamp.time_ms));
            match self.try_start(at, &one, trigger, &cause, start.asks || may_be_over) {
                Ok(result) => {
                    self.note_acted(&name, condition, &result);
                    self.note_firing(at, &name, &cause, result);
                }
                Err(obstacle) if obstacle.kind == ObstacleKind::Lasting => {
                    self.note_firing(at, &name, &cause, FiringResult::Held(obstacle.reason));
                }
                // People know already that it is held back.
                Err(obstacle) => self.hold_back(at, &name, condition, &obstacle, start.asks),
            }
        }
        self.wake_for_held_starts();
    }

    /// Remembers that a trigger has acted on an alert, so that it does so once.
    pub(super) fn note_acted(&mut self, name: &str, condition: Condition, result: &FiringResult) {
        if matches!(result, FiringResult::Held(_)) {
            return;
        }
        if let Some(one) = self.automations.state_mut(Kind::Trigger, name) {
            one.drop_page(condition);
        }
        let Condition::Alert(number) = condition else { return };
        self.alerts.note(number, name, result.run());
        if self.rules().guards_steps()
            && let Some(run) = result.run().and_then(|run| self.runs.get_mut(run))
        {
            let run = Arc::make_mut(run);
            let alert = self.alerts.firing(number, run.started.stamp.time_ms);
            run.guard.note_alert(number);
            run.guard.add_initiators(alert.and_then(|alert| alert.sender.clone()));
        }
    }

    /// What a trigger acts on, if that still holds.
    pub(crate) fn lasting_cause(
        &self,
        at: Moment,
        one: &Registered,
        when: &When,
        condition: Condition,
    ) -> Option<Cause> {
        match (condition, when) {
            // `has_fired` is reset as soon as the region answers.
            (Condition::Silence, When::Region { region, .. } | When::Returned { region, .. })
                if one.state.has_fired() =>
            {
                Some(self.cause_of(at, one.automation.about().name.as_str(), region))
            }
            (Condition::Side(side), When::Service(condition)) => {
                self.cause_of_repeat(at, one, side).or_else(|| {
                    let (since_ms, cause) = self.cause_on_side(at, condition, side)?;
                    one.state.has_fired_for(side, since_ms).then_some(cause)
                })
            }
            (Condition::Alert(number), When::Signal { .. }) => {
                let alert = self.alerts.firing(number, at.stamp.time_ms)?;
                let labels = (*alert.labels).clone();
                matches_signal(when, &labels).then(|| Cause {
                    text: alert.cause.clone(),
                    labels,
                    began_wall_ms: alert.began_wall_ms,
                    began_ms: alert.began_ms,
                })
            }
            _ => None,
        }
    }

    /// Whether a person has said "no" to what a trigger did in a silence that was over only a moment ago.
    pub(super) fn is_silence_declined(&self, at: Moment, name: &str, cause: &Cause) -> bool {
        let Ok(one) = self.registered(Kind::Trigger, name) else { return false };
        let is_recent = |heard_ms: u64| at.stamp.time_ms.saturating_sub(heard_ms) < REMEMBERED_MS;
        let last = one.state.last_run();
        one.state.heard_again_ms().is_some_and(is_recent)
            && last.is_some_and(|run| self.is_declined(name, run))
            && !one
                .trigger()
                .and_then(|trigger| self.draft_for(at, trigger, cause))
                .is_some_and(|run| self.is_judged_by_record(&run))
    }

    /// Sends the summaries of held starts whose hour is over.
    pub(crate) fn report_held_starts(&mut self, at: Moment) {
        let triggers = self.automations.enabled(Kind::Trigger);
        let counted = triggers.filter(|(_, one)| one.state.summary_due_ms().is_some());
        let counted: Vec<_> = counted.map(|(name, _)| name.clone()).collect();
        let next = counted.iter().filter_map(|name| self.report_other_starts(at, name)).min();
        self.automations.alarm_at(next);
    }

    /// Counts a start that was held back within an hour. `None` if people are told about it later, with others.
    pub(super) fn count_held(&mut self, at: Moment, name: &str) -> Option<u32> {
        self.report_other_starts(at, name);
        let state = self.automations.state_mut(Kind::Trigger, name)?;
        let (number, due_ms) = (state.count_held(at), state.summary_due_ms());
        self.automations.alarm_at(due_ms);
        number
    }

    /// Notifies people of the held starts that were not reported singly, once the hour is over. Until then, returns
    /// when the hour ends.
    fn report_other_starts(&mut self, at: Moment, name: &str) -> Option<u64> {
        let plan = self.automations.get(Kind::Trigger, name)?.trigger()?.then.plan.clone();
        let state = self.automations.state_mut(Kind::Trigger, name)?;
        let (others, due_ms) = (state.take_summary(at), state.summary_due_ms());
        if others > 0 {
            let reason = format!("trigger {name} held back {others} more starts within an hour");
            let next = format!("baton trigger show {name}");
            let held = NotificationMessage::of(NotificationEvent::Held, &format!("{name}-{}", at.index));
            self.notify(at, &NotificationMessage { plan, reason, next, ..held });
        }
        due_ms
    }
}
