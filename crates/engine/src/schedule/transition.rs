//! A [`Transition`] borrows what one run needs from the state, and has the only changes that a run can make.

use std::cmp::Reverse;

use baton_plan::plan::{Retry, Step, StepIndex, Work};
use baton_plan::since::Rules;

use crate::agents::state::Agents;
use crate::automations::state::Automations;
use crate::data::datasets::Datasets;
use crate::guard::recent_work::RecentWork;
use crate::legacy::{Recorded, Worded};
use crate::locks::{Locks, Owner};
use crate::log::{AgentInstance, Direction, Event, Moment, Outcome, ProbeAnswer};
use crate::plans::versions::{PlanVersion, Plans};
use crate::regions::state::{Contacts, LostRegions};
use crate::restore::state::Reconciliation;
use crate::run::index::queue::Rank;
use crate::run::reason::Reason;
use crate::run::resources::Resources;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::run::step::{Attempt, Probing, Status, StepState};
use crate::schedule::availability::Availability;
use crate::schedule::pass::Pass;
use crate::services::state::Services;
use crate::triggers::alerts::Alerts;

/// The parts of the state that are borrowed while one run changes.
pub(crate) struct Transition<'a> {
    /// The run.
    pub(crate) run: &'a mut Run,
    /// All plans.
    pub(crate) plans: &'a Plans,
    /// Regions that were declared lost.
    pub(crate) lost: &'a LostRegions,
    /// All agents.
    pub(crate) agents: &'a mut Agents,
    /// All locks.
    pub(crate) locks: &'a mut Locks,
    /// All resources.
    pub(crate) resources: &'a mut Resources,
    /// What agents must still report after a restore.
    pub(crate) reconciliation: &'a mut Reconciliation,
    /// Which regions the coordinators hear.
    pub(crate) contacts: &'a mut Contacts,
    /// The files of triggers and services.
    pub(crate) automations: &'a Automations,
    /// The alerts that fire.
    pub(crate) alerts: &'a Alerts,
    /// What is known of the copies of datasets.
    pub(crate) datasets: &'a Datasets,
    /// What runs have done lately.
    pub(crate) recent_work: &'a mut RecentWork,
    /// Where each service is active.
    pub(crate) services: &'a mut Services,
    /// The last token granted; the next is one more.
    pub(crate) tokens: &'a mut u64,
    /// The changes that apply in the cluster's version.
    pub(crate) rules: Rules,
    /// When the change happens, and its log entry.
    pub(crate) at: Moment,
    /// Steps that have become open or runnable in this pass.
    pub(crate) pass: Pass,
}

impl<'a> Transition<'a> {
    /// Cluster time now.
    pub(crate) fn now_ms(&self) -> u64 {
        self.at.stamp.time_ms
    }

    /// The plan version that a frame carries out.
    pub(crate) fn version(&self, frame: usize) -> &'a PlanVersion {
        scope::version(self.run, self.plans, frame)
    }

    /// The definition of a step in its plan.
    pub(crate) fn step(&self, index: StepIndex) -> &'a Step {
        scope::step(self.run, self.plans, index)
    }

    /// The work of a step in its current direction.
    pub(crate) fn work(&self, index: StepIndex) -> &'a Work {
        scope::work(self.run, self.plans, index)
    }

    /// The undo of a step in this run.
    pub(crate) fn undo_of(&self, index: StepIndex) -> Option<&'a Work> {
        scope::undo(self.run, self.plans, index, self.rules)
    }

    /// The steps that a step needs.
    pub(crate) fn needs(&self, index: StepIndex) -> impl Iterator<Item = StepIndex> + use<'a> {
        scope::needs(self.run, self.plans, index)
    }

    /// A duration in the plan of a step, in milliseconds.
    pub(crate) fn duration_ms(&self, index: StepIndex, stored: u64) -> u64 {
        scope::duration_ms(self.run, self.plans, index, stored)
    }

    /// A number in the plan of a step. A share is one of `all`.
    pub(crate) fn number(&self, index: StepIndex, stored: u32, all: usize) -> u32 {
        let frame = self.run.steps[index].origin.frame;
        self.version(frame).plan.number(stored, all, &self.run.frames[frame].params)
    }

    /// How often a step is attempted in its current direction.
    pub(crate) fn retries(&self, index: StepIndex) -> Retry {
        let frame = self.run.steps[index].origin.frame;
        self.version(frame).plan.retry(self.work(index).retry, &self.run.frames[frame].params)
    }

    /// A step's name, for events.
    pub(crate) fn name(&self, index: StepIndex) -> String {
        scope::name(self.run, self.plans, index)
    }

    /// The state of a step, for changing it. Every change goes through here, so that settling the run checks the step.
    pub(crate) fn state(&mut self, index: StepIndex) -> &mut StepState {
        let is_undone = self.run.undoing.contains(&index);
        let state = &mut self.run.steps[index];
        self.run.dirty_steps.mark(index, state.origin.frame, is_undone);
        state.changed = self.at.index;
        state
    }

    /// What the step can be given, out of all that runs share.
    pub(crate) fn available(&self) -> Availability<'_> {
        Availability {
            run: self.run,
            plans: self.plans,
            lost: self.lost,
            contacts: self.contacts,
            agents: self.agents,
            locks: self.locks,
            resources: self.resources,
            rules: self.rules,
        }
    }

    /// The newest attempt of a step, for changing it.
    pub(crate) fn attempt(&mut self, index: StepIndex) -> Option<&mut Attempt> {
        self.state(index).attempts.last_mut()
    }

    /// Adds an event to the timeline.
    pub(crate) fn record(&mut self, event: Event) {
        self.run.record(self.at, event, self.rules);
    }

    /// A reason in the form that the cluster version stores.
    pub(crate) fn recorded(&self, reason: impl Into<Reason>) -> Recorded<Reason> {
        Recorded::new(reason.into(), self.rules)
    }

    /// Gives a step a reason, unless it has that one. True if it had another.
    pub(crate) fn update_reason(&mut self, index: StepIndex, reason: impl Into<Reason>) -> bool {
        let reason = reason.into();
        let is_new = !self.run.steps[index].has_reason(&reason);
        if is_new {
            self.set_reason(index, reason);
        }
        is_new
    }

    /// Gives a step a reason.
    pub(crate) fn set_reason(&mut self, index: StepIndex, reason: impl Into<Reason>) {
        self.state(index).reason = Some(self.recorded(reason));
    }

    /// A step's reason, for events.
    pub(crate) fn reason_text(&self, index: StepIndex) -> String {
        self.run.steps[index].reason_text().unwrap_or_default()
    }

    /// Whether a step is being done or undone.
    pub(crate) fn direction(&self, index: StepIndex) -> Direction {
        self.run.steps[index].direction
    }

    /// Grants a fencing token, which is larger than all earlier ones.
    pub(crate) fn next_token(&mut self) -> u64 {
        *self.tokens += 1;
        *self.tokens
    }

    /// The owner of locks: one of the run's steps, or the run itself.
    pub(crate) fn owner(&self, step: Option<StepIndex>) -> Owner {
        Owner { run: self.run.id.clone(), step }
    }

    /// Changes a step's status, within the transition table, and updates the run's sets of steps.
    pub(crate) fn set_status(&mut self, index: StepIndex, next: Status, reason: Option<Reason>) {
        let reason = reason.map(|reason| self.recorded(reason));
        if self.run.steps[index].is_holding() && !matches!(next, Status::Running | Status::Succeeded) {
            // A step with `lasts` was done only as long as its process ran.
            self.mark_left_to_do(index);
        }
        if self.run.steps[index].status == Status::Succeeded {
            self.drop_probing(index);
        }
        let rank = self.rank(index);
        let waiting = self.run.steps[index].status == Status::Waiting;
        let variant = waiting.then(|| scope::variant(self.run, self.plans, index));
        let state = self.state(index);
        debug_assert!(
            state.status == next || state.status.may_become(next),
            "{:?} may not become {next:?}",
            state.status
        );
        if let Some(variant) = variant {
            state.variant = variant;
        }
        (state.status, state.reason, state.cannot_begin) = (next, reason, false);
        state.absence = None;
        let runnable = next == Status::Waiting && state.unmet == 0;
        if runnable {
            self.mark_runnable(rank);
        } else {
            self.clear_runnable(rank);
        }
        self.run.dirty_steps.mark_status(index, &self.run.steps[index]);
        if next.is_open() && self.run.open.insert(index) {
            self.pass.mark_opened(index);
        } else if !next.is_open() && self.run.open.remove(&index) {
            self.pass.mark_closed(index);
            self.check_undos_around(index);
        }
        if next == Status::Waiting && self.run.steps[index].unwind {
            self.await_undo(index);
        }
        if next.is_settled() {
            self.unlock(index);
        }
        if next != Status::Waiting {
            self.run.barriers.remove(&index);
        }
        self.measure(index, next);
    }

    /// The step's rank among runnable ones. The one with the longest path to the end of the run comes first.
    pub(crate) fn rank(&self, index: StepIndex) -> Rank {
        let remaining_ms = |index: StepIndex| {
            let origin = &self.run.steps[index].origin;
            self.version(origin.frame).graph.remaining_ms(origin.definition)
        };
        let outermost = self.run.chain(index).last().unwrap_or(index);
        let inner_ms = if outermost == index { 0 } else { remaining_ms(index) };
        (Reverse(remaining_ms(outermost).saturating_add(inner_ms)), index)
    }

    /// Marks a step as runnable: everything that it needs is done.
    pub(super) fn mark_runnable(&mut self, rank: Rank) {
        if self.run.runnable.insert(rank) {
            if let Some(queue) = self.run.dirty_steps.runnable_queue() {
                queue.add(rank);
            }
            self.pass.mark_runnable(rank.1);
        }
    }

    /// Takes back [`Self::mark_runnable`].
    fn clear_runnable(&mut self, rank: Rank) {
        if self.run.runnable.remove(&rank)
            && let Some(queue) = self.run.dirty_steps.runnable_queue()
        {
            queue.remove(rank);
        }
    }

    /// The steps of the same plan that need this one.
    pub(crate) fn dependents(&self, index: StepIndex) -> impl Iterator<Item = StepIndex> + use<'a> {
        scope::dependents(self.run, self.plans, index)
    }

    /// Marks a step as done, which includes skipped and failed optional ones. Steps that need it may become runnable.
    pub(super) fn mark_done(&mut self, index: StepIndex) {
        if std::mem::replace(&mut self.state(index).done, true) {
            return;
        }
        if !self.run.guard.corrections.approved().is_empty() {
            let name = self.name(index);
            self.run.guard.corrections.note_done(&name);
        }
        if !self.run.steps[index].outputs.is_empty() {
            self.run.dirty_steps.mark_regions();
        }
        let now_ms = self.now_ms();
        for dependent in self.dependents(index) {
            let rank = self.rank(dependent);
            let state = self.state(dependent);
            state.unmet -= 1;
            if state.unmet == 0 && state.status == Status::Waiting {
                state.runnable_ms = Some(now_ms);
                self.mark_runnable(rank);
            }
        }
    }

    /// Takes back [`Self::mark_done`]. Steps that need this one, and have not begun, wait for it again.
    pub(crate) fn mark_left_to_do(&mut self, index: StepIndex) {
        if !std::mem::replace(&mut self.state(index).done, false) {
            return;
        }
        for dependent in self.dependents(index) {
            let rank = self.rank(dependent);
            self.state(dependent).unmet += 1;
            self.clear_runnable(rank);
        }
    }

    /// Ends a step, or its undo, with success.
    pub(crate) fn succeed(&mut self, index: StepIndex, reason: Option<Reason>) {
        let confirms = |asked: &&Probing| {
            asked.answer == Some(ProbeAnswer::Happened)
                && self.rules.guards_steps()
                && self.isolates(index).is_some()
                && self.proves_isolation(index)
        };
        // The guard judges by this answer whether the isolation still holds.
        let proof = self.run.steps[index].probing.as_deref().filter(confirms).cloned();
        self.release_step(index);
        if self.direction(index) == Direction::Undo {
            return self.mark_undone(index, reason);
        }
        self.set_status(index, Status::Succeeded, reason);
        self.state(index).probing = proof.map(Box::new);
        self.record(Event::StepSucceeded {
            step: self.name(index),
            reason: self.run.steps[index].reason_text(),
        });
        self.mark_done(index);
    }

    /// Leaves the step out. It counts as done.
    pub(crate) fn skip(&mut self, index: StepIndex, reason: impl Into<Reason>) {
        self.release_step(index);
        self.set_status(index, Status::Skipped, Some(reason.into()));
        self.record(Event::StepSkipped { step: self.name(index), reason: self.reason_text(index) });
        self.mark_done(index);
    }

    /// Takes back [`Self::skip`]: the step waits again, and its condition is evaluated anew.
    pub(crate) fn take_back_skip(&mut self, index: StepIndex) {
        self.state(index).when = None;
        self.mark_left_to_do(index);
        self.set_status(index, Status::Waiting, None);
    }

    /// Records the end of an attempt, unless it has one already. Returns the step's name and the attempt's number.
    pub(crate) fn end_attempt(
        &mut self,
        index: StepIndex,
        outcome: Outcome,
        reason: Option<Reason>,
    ) -> (String, u32) {
        let reason = reason.map(|reason| self.recorded(reason));
        let at = self.at;
        let step = self.name(index);
        let Some(attempt) = self.attempt(index) else { return (step, 0) };
        attempt.outcome = attempt.outcome.or(Some(outcome));
        attempt.ended = attempt.ended.or(Some(at));
        attempt.reason = reason.or(attempt.reason.take());
        (step, attempt.number)
    }

    /// Ends an attempt whose agent will never report it, and records that.
    pub(crate) fn end_unreported(&mut self, index: StepIndex, reason: Reason) {
        let text = Some(reason.sentence(self.rules));
        let (step, attempt) = self.end_attempt(index, Outcome::Unknown, Some(reason));
        let direction = self.direction(index);
        self.record(Event::AttemptEnded {
            step,
            attempt,
            outcome: Outcome::Unknown,
            exit_code: None,
            reason: text,
            direction,
        });
    }

    /// Makes the agents let go of the step, and gives back the units that it drew.
    pub(crate) fn release_step(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let attempt = state.attempt().map(|attempt| (AgentInstance::clone(&attempt.instance), attempt.token));
        let question = state.probing.as_ref().map(|asked| (asked.instance.clone(), asked.token));
        for (instance, token) in attempt.into_iter().chain(question) {
            self.agents.release(&instance, token, self.at.index);
        }
        // An answer to this question would come too late to matter.
        self.state(index).probing = None;
        if let Some(attempt) = self.attempt(index) {
            // The critical path needs to know that a process with `lasts` was stopped after it was runnable.
            attempt.stopping &= attempt.is_ready() && !attempt.is_under_way();
        }
        self.resources.give_back(&self.step(index).draws, &self.run.id, index);
    }

    /// Releases the step's locks.
    pub(super) fn unlock(&mut self, index: StepIndex) {
        let owner = self.owner(Some(index));
        let locks = std::mem::take(&mut self.state(index).locks);
        self.locks.release(&locks, &owner);
    }

    /// Whether every plan that contains the step is heading for its end, and nothing around the step must be undone.
    pub(crate) fn is_going_forward(&self, index: StepIndex) -> bool {
        self.run.chain(index).all(|index| {
            let state = &self.run.steps[index];
            self.run.frames[state.origin.frame].heading == Heading::Through && !state.unwind
        })
    }

    /// The status of a step in its current direction between two attempts.
    pub(super) fn idle_status(&self, index: StepIndex) -> Status {
        match self.direction(index) {
            Direction::Do => Status::Waiting,
            Direction::Undo => Status::Undoing,
        }
    }

    /// The status of a step in its current direction while an attempt is under way.
    pub(crate) fn open_status(&self, index: StepIndex) -> Status {
        match self.direction(index) {
            Direction::Do => Status::Running,
            Direction::Undo => Status::Undoing,
        }
    }
}
