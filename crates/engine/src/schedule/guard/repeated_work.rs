//! Guard rule 5: a trigger, or a run that begins late, asks a person if another run may have done its work.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use baton_plan::automation::{Kind, Trigger, When};
use baton_plan::since::Rules;

use crate::access::name_matching;
use crate::guard::recent_work::{Params, RunWork};
use crate::log::{Moment, Rejection, RunStatus, Stamp, chain};
use crate::plans::kind::PlanKind;
use crate::plans::retention::DAY_MS;
use crate::plans::versions::Plans;
use crate::run::intent::{can_change_services, later_move};
use crate::run::state::{Frame, Run};
use crate::run::step::{Status, StepState};
use crate::run::{foresee, isolating};
use crate::schedule::transition::Transition;
use crate::services::intent::Intent;
use crate::state::State;

/// A run may have solved the problem, and an alert is resolved, or even sent, only some time later.
pub(crate) const RESOLVED_WITHIN_MS: u64 = 600_000;
/// How many child plans of one run are remembered with their parameters.
const MAX_CHILD_PLANS: usize = 100;

/// What a run works on. `is_kept` chooses the child plans that are described with their parameters.
fn work_of(run: &Run, plans: &Plans, rules: Rules, is_kept: impl Fn(&str) -> bool) -> RunWork {
    let digests = |frame: &Frame| -> Params {
        frame.params.iter().map(|(name, value)| (name.clone(), chain::json_digest(value))).collect()
    };
    let children = run.frames[1..].iter().filter(|frame| is_kept(&frame.plan)).take(MAX_CHILD_PLANS);
    RunWork {
        run: run.id.clone(),
        number: run.number,
        trigger: run.trigger().map(str::to_owned),
        plans: run.frames[..1]
            .iter()
            .chain(children)
            .map(|frame| (frame.plan.clone(), digests(frame)))
            .collect(),
        children: run.pins.keys().cloned().collect(),
        locks: run.locks.iter().map(|lock| name_matching::normalize(lock)).collect(),
        old_sides: foresee::isolated_regions(run, plans, rules),
        ended: run.ended.unwrap_or_default(),
        is_undone: run.status == RunStatus::Undone,
    }
}

fn is_real(run: &Run) -> bool {
    !run.drill && run.kind() == PlanKind::Registered
}

impl Transition<'_> {
    /// Remembers a run that has ended, if it has left an effect that a trigger or a recovery could repeat.
    pub(crate) fn record_work(&mut self) {
        if !is_real(self.run) {
            return;
        }
        let triggers = self.automations.by_name().iter().filter(|((kind, _), _)| *kind == Kind::Trigger);
        let triggered = LazyCell::new(|| {
            BTreeSet::from_iter(triggers.filter_map(|(_, one)| Some(&*one.trigger()?.then.plan)))
        });
        let concerns_trigger = || self.run.frames.iter().any(|frame| triggered.contains(&*frame.plan));
        if self.run.locks.is_empty() && !isolating::can_isolate(self.run, self.plans) && !concerns_trigger() {
            return;
        }
        self.recent_work.forget(self.run.number);
        let stands = |state: &StepState| state.has_begun() && state.status != Status::Undone;
        if !self.run.precedence.yields() && self.run.steps.iter().any(stands) {
            self.recent_work.keep(work_of(self.run, self.plans, self.rules, |plan| triggered.contains(plan)));
        }
    }

    /// Pauses a queued run that could begin now, if another run has done its work and nobody was told. True if it did.
    pub(crate) fn ask_about_late_start(&mut self) -> bool {
        if !is_real(self.run) {
            return false;
        }
        let moved = later_move(self.run, self.plans, self.services, self.run.started.index);
        let moved = moved.map(|last| (last.number, format!("{} has changed its service", last.run)));
        let other = moved.or_else(|| {
            self.later_repetition().map(|other| (other.number, format!("{} has ended", other.run)))
        });
        let Some((number, fact)) = other.filter(|(number, _)| self.run.guard.warned_of() != Some(*number))
        else {
            return false;
        };
        let question = format!("it asks whether to begin: {fact} meanwhile, so the work may be done");
        self.run.guard.note_warning(Some(number));
        self.pause(question);
        true
    }

    fn later_repetition(&self) -> Option<&RunWork> {
        let is_later = |other: &&RunWork| other.ended.index >= self.run.started.index;
        let mut later = self
            .recent_work
            .iter()
            .take_while(is_later)
            .filter(|other| other.number != self.run.number)
            .peekable();
        if later.peek().is_none() || !is_real(self.run) {
            return None;
        }
        let own = work_of(self.run, self.plans, self.rules, |_| false);
        let is_alike = |other: &&RunWork| !other.old_sides.is_empty() || own.shares_plan(other, |_| false);
        // After a failover and its way back, only the way back counts.
        later
            .filter(is_alike)
            .find(|other| own.is_related(other, |_| false))
            .filter(|newest| own.repeats(newest))
    }
}

impl State {
    /// Why the work of a trigger's run may be done. `began` is when the trigger's condition began.
    pub(crate) fn doubt_about_work(
        &self,
        at: Moment,
        trigger: &Trigger,
        run: &Run,
        began: Option<Stamp>,
    ) -> Option<String> {
        if self.predates_restore(&trigger.when, began) {
            return Some("that began before the cluster was restored".into());
        }
        if self.is_judged_by_record(run) || matches!(trigger.when, When::Service(_)) {
            return None;
        }
        let own = work_of(run, &self.plans, self.rules(), |_| false);
        let is_foreign = |other: &&RunWork| other.trigger.as_ref() != Some(&trigger.about.name);
        let counts = |name: &str| trigger.hold.per.0.iter().any(|per| per == name);
        // The start of an alert comes from its sender, and some send a constant.
        let began_wall_ms = began
            .map(|began| began.wall_ms)
            .filter(|wall_ms| at.stamp.wall_ms - wall_ms < DAY_MS.cast_signed());
        let has_ended_since = |other: &&RunWork| {
            let ended = other.ended.stamp;
            began.is_some_and(|began| ended.time_ms > began.time_ms)
                || began_wall_ms.is_some_and(|wall_ms| ended.wall_ms > wall_ms)
        };
        let mut since = self.recent_work.iter().filter(is_foreign).filter(has_ended_since);
        if let Some(other) = since.find(|other| own.is_related(other, counts)) {
            return Some(format!("{} has ended since then", other.run));
        }
        let newest =
            self.recent_work.iter().find(|other| own.shares_plan(other, counts)).filter(is_foreign)?;
        let is_recent = at.stamp.time_ms < newest.ended.stamp.time_ms + RESOLVED_WITHIN_MS;
        (is_recent && !newest.is_undone && own.shares_plan(newest, |_| true))
            .then(|| format!("{} has just run with the same parameters", newest.run))
    }

    /// Whether the records of services tell if a run is needed, so that earlier runs do not matter.
    pub(crate) fn is_judged_by_record(&self, run: &Run) -> bool {
        self.rules().judges_serving() && Intent::of_run(run, &self.plans, self.rules()).is_certain()
    }

    /// Whether a trigger's condition may have held in the time that a restore has lost.
    fn predates_restore(&self, when: &When, began: Option<Stamp>) -> bool {
        if self.reconciliation.epoch == 0 {
            return false;
        }
        if let When::Region { region, .. } = when {
            return !self
                .agents
                .in_region(region)
                .any(|agent| self.reconciliation.reported.contains(&agent.join.instance));
        }
        let restored = self.reconciliation.began.stamp;
        began.is_some_and(|began| began.time_ms < restored.time_ms || began.wall_ms < restored.wall_ms)
    }

    /// A run under way that does the work of a queued one, and that no lock keeps apart from it.
    pub(crate) fn run_doing_the_same(&self, queued: &Run) -> Option<String> {
        if !self.rules().guards_steps() || !queued.queued || !is_real(queued) {
            return None;
        }
        let could_repeat = |run: &&std::sync::Arc<Run>| {
            !run.queued
                && is_real(run)
                && (run.trigger().is_some() || isolating::can_isolate(run, &self.plans))
        };
        let mut others = self.active_runs().filter(could_repeat).peekable();
        others.peek()?;
        let own = work_of(queued, &self.plans, self.rules(), |_| false);
        others
            .map(|run| work_of(run, &self.plans, self.rules(), |plan| plan == queued.plan))
            .find(|other| !own.shares_lock(other) && own.is_related(other, |_| false) && own.repeats(other))
            .map(|other| other.run)
    }

    /// Pauses a delayed run whose time has come while another run does its work.
    pub(crate) fn hold_repetition(&mut self, at: Moment, id: &str) {
        let run = &self.runs[id];
        if run.is_due(at.stamp.wall_ms)
            && let Some(other) = self.run_doing_the_same(run)
        {
            self.transition(at, id, |transition| {
                transition.pause(format!("it asks whether to begin: {other} does the same work"))
            });
        }
    }

    /// Refuses to bring an ended run back after a later recovery, unless the decision answers this warning.
    pub(crate) fn require_no_later_recovery(
        &self,
        run: &Run,
        verb: &str,
        question: Option<u64>,
    ) -> Result<(), Rejection> {
        match self.later_recovery(run) {
            Some((other, number)) if question != Some(number) => Err(Rejection::Refused(format!(
                "cannot {verb} run `{id}`: {other} has run since it ended, so two sides may be active at once; look at that run, and \
                 confirm with `baton run {verb} {id} --question {number}`",
                id = run.id
            ))),
            _ => Ok(()),
        }
    }

    /// A recovery since the end of this run with which its undo or its retry would conflict, and the number that confirms
    /// them.
    pub fn later_recovery(&self, run: &Run) -> Option<(String, u64)> {
        if !self.rules().guards_steps() {
            return None;
        }
        let ended = run.ended?;
        let own = work_of(run, &self.plans, self.rules(), |_| false);
        let trusts_locks = self.rules().judges_serving() && !can_change_services(run, &self.plans);
        let conflicts = |other: &&RunWork| {
            let are_recoveries =
                !own.old_sides.is_empty() && (!other.old_sides.is_empty() || own.shares_lock(other));
            (are_recoveries || trusts_locks && own.shares_lock(other) || run.precedence.yields())
                && other.number != run.number
                && !other.is_undone
        };
        let later = self.recent_work.iter().take_while(|other| other.ended.index >= ended.index);
        let moved =
            later_move(run, &self.plans, &self.services, ended.index).map(|last| (&last.run, last.number));
        let recovered = later.filter(conflicts).find(|other| own.is_related(other, |_| false));
        moved
            .or(recovered.map(|other| (&other.run, other.number)))
            .map(|(other, number)| (other.clone(), number))
    }
}
