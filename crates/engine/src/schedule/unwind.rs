//! Undoes steps, in reverse order of the graph. An undo is granted, begun, reported and probed like any other attempt
//! (`grant`, `doubt`); only the order is different.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, Event, Outcome, RunStatus};
use crate::run::index::dirty_steps::undo_rank;
use crate::run::index::queue::{Rank, Shortage};
use crate::run::reason::Reason;
use crate::run::state::Heading;
use crate::run::step::{Attempt, Status};
use crate::schedule::blocker::Blocker;
use crate::schedule::runnable_steps::is_scarcity;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Undoes everything that a frame did. Nothing new starts in it.
    pub(crate) fn unwind_frame(&mut self, frame: usize, reason: String) {
        self.run.frames[frame].heading = Heading::Unwinding;
        self.run.dirty_steps.mark_frame(frame);
        self.run.frames[frame].reason = Some(reason.clone());
        if frame == 0 {
            self.run.status = RunStatus::Unwinding;
            self.run.reason = Some(reason.clone());
            (self.run.ended, self.run.frames[0].ended) = (None, false);
            self.run.paused_by = None;
        }
        self.set_inner_headings(frame, Heading::Canceling);
        let step = self.run.frames[frame].parent.map(|parent| self.name(parent));
        self.record(Event::UnwindingBegan { step, reason });
        self.cancel_pending(frame);
        // Pending repetitions are dropped.
        for index in 0..self.run.steps.len() {
            if self.run.steps[index].repeat_after_undo && self.run.is_within(index, frame) {
                self.state(index).repeat_after_undo = false;
            }
        }
        let first = self.run.frames[frame].first;
        let steps = self.version(frame).plan.steps.len();
        (first..first + steps).for_each(|index| self.mark_for_undo(index));
    }

    /// Undoes what was done for this step alone.
    pub(super) fn unwind_branch(&mut self, index: StepIndex) {
        let origin = self.run.steps[index].origin.clone();
        let first = self.run.frames[origin.frame].first;
        let branch = self.version(origin.frame).graph.branch_of(origin.definition);
        self.record(Event::BranchUnwinding { step: self.name(index) });
        branch.into_iter().for_each(|definition| self.mark_for_undo(first + definition));
    }

    /// Marks a step for undo.
    pub(super) fn mark_for_undo(&mut self, index: StepIndex) {
        // Steps without an effect are marked as well, because the order of the undos goes through them.
        let state = self.state(index);
        if state.status != Status::Undone {
            state.unwind = true;
            self.await_undo(index);
        }
    }

    /// Queues a step to be undone once everything that depended on it is undone.
    pub(crate) fn await_undo(&mut self, index: StepIndex) {
        if self.run.undoing.insert(index) {
            self.pass.mark_to_undo(index);
            if let Some(queue) = self.run.dirty_steps.undo_queue() {
                queue.add(undo_rank(index));
            }
        }
    }

    /// Notes that nothing of the step is left to undo.
    pub(crate) fn end_undo(&mut self, index: StepIndex) {
        if self.run.undoing.remove(&index) {
            if let Some(queue) = self.run.dirty_steps.undo_queue() {
                queue.remove(undo_rank(index));
            }
            self.run.dirty_steps.mark_frame(self.run.steps[index].origin.frame);
            self.check_undos_around(index);
        }
    }

    /// Checks the undos that may have waited for this step: those of what it needed, and of what contains it.
    pub(super) fn check_undos_around(&mut self, index: StepIndex) {
        if self.run.undoing.is_empty() {
            return;
        }
        let needs = self.needs(index).filter(|_| self.run.steps[index].origin.item.is_none());
        let waiting: Vec<_> = needs.chain(self.run.chain(index).nth(1)).collect();
        for index in waiting.into_iter().filter(|index| self.run.undoing.contains(index)) {
            if let Some(queue) = self.run.dirty_steps.undo_queue() {
                queue.add(undo_rank(index));
            }
        }
    }

    /// Continues every undo that can continue. True if one needs something that others hold.
    pub(super) fn continue_undos(&mut self) -> bool {
        self.pass.begin_undos();
        let now_ms = self.now_ms();
        if let Some(queue) = self.run.dirty_steps.undo_queue() {
            queue.wake(now_ms);
        }
        let mut is_blocked = false;
        let mut last = None;
        let is_over = |transition: &Self, shortage: &Shortage| {
            transition.run.status != RunStatus::Paused && transition.is_over(shortage)
        };
        while let Some(rank) = self.run.dirty_steps.next_undo(last, |shortage| is_over(self, shortage)) {
            last = Some(rank);
            is_blocked |= self.pass.was_to_undo(rank.1) && self.check_undo(rank);
        }
        if self.run.status == RunStatus::Paused {
            return is_blocked;
        }
        let alarm_ms = self.run.dirty_steps.undo_queue().and_then(|queue| queue.next_alarm());
        if let Some(alarm_ms) = alarm_ms {
            self.alarm_at(alarm_ms);
        }
        let mut blocked = self.run.dirty_steps.blocked_undos();
        is_blocked || blocked.any(|shortage| is_scarcity(shortage, self.rules))
    }

    /// Continues one undo. True if it needs something that others hold.
    fn check_undo(&mut self, rank: Rank) -> bool {
        let index = rank.1;
        if let Some(queue) = self.run.dirty_steps.undo_queue() {
            queue.remove(rank);
        }
        let before_ms = self.run.alarm_ms.take();
        let blocker = self.continue_undo(index).err();
        let is_blocked = blocker.as_ref().is_some_and(|blocker| self.note_blocker(index, blocker));
        let until_ms = self.run.alarm_ms;
        if let Some(alarm_ms) = before_ms {
            self.alarm_at(alarm_ms);
        }
        let state = &self.run.steps[index];
        let waits = blocker.is_some() || state.status == Status::Undoing && state.idle;
        if waits && self.run.undoing.contains(&index) {
            let shortage = blocker.filter(|_| !self.is_group(index));
            let shortage = shortage.and_then(|blocker| self.shortage(index, &blocker));
            if let Some(queue) = self.run.dirty_steps.undo_queue() {
                match shortage.clone() {
                    Some(shortage) => queue.block(rank, shortage, until_ms),
                    None => queue.add(rank),
                };
            }
        }
        is_blocked
    }

    /// Continues one undo, or says what hinders it.
    fn continue_undo(&mut self, index: StepIndex) -> Result<(), Blocker> {
        if !self.may_undo(index) {
            return Ok(());
        }
        let state = &self.run.steps[index];
        if self.is_group(index) && state.status != Status::Waiting {
            return self.continue_group_undo(index);
        }
        match (state.status, state.direction) {
            (Status::Succeeded, _) => self.begin_undo(index),
            (Status::InDoubt, Direction::Do) => self.undo_in_doubt(index),
            // The step had not begun, or was waiting for another attempt.
            (Status::Waiting | Status::AwaitingApproval, _) => self.cancel_step(index),
            (Status::Failed | Status::Canceled | Status::Skipped, Direction::Do)
                if state.may_have_acted() =>
            {
                self.undo_what_may_have_happened(index);
            }
            (Status::Failed | Status::Canceled | Status::Skipped | Status::Undone, _) => {
                self.end_undo(index);
            }
            _ => {}
        }
        let state = &self.run.steps[index];
        if state.status != Status::Undoing || !state.idle {
            return Ok(());
        }
        if self.rules.guards_steps() && self.awaits_locks(index) {
            return Err(Blocker::Guard("it waits for the locks of its run".into()));
        }
        self.grant_undo(index)
    }

    /// Whether everything that depended on the step is undone, or has nothing to undo (P3).
    pub(crate) fn may_undo(&self, index: StepIndex) -> bool {
        let clear = |index: StepIndex| !self.run.undoing.contains(&index) && !self.run.open.contains(&index);
        self.dependents(index).all(clear)
    }

    pub(super) fn begin_undo(&mut self, index: StepIndex) {
        // An activation that the run only found is not its own to take back.
        if self.stays_for_repetition(index) || self.run.steps[index].has_reason(&Reason::AlreadyActive) {
            self.end_undo(index);
            return;
        }
        if self.undo_of(index).is_none() {
            self.end_undo(index);

            let is_check =
                self.is_steady_check(index) || self.is_restoring() && self.run.steps[index].origin.frame == 0;
            if !self.run.steps[index].attempts.is_empty() && !self.is_lasting(index) && !is_check {
                let text = match self.run.steps[index].status {
                    Status::Succeeded => "it has no undo: its effect stays",
                    _ => "it has no undo: if it happened, its effect stays",
                };
                self.set_reason(index, text);
            }
            return;
        }
        if self.rules.guards_steps()
            && let Some(region) = self.isolates(index)
        {
            self.drop_probing(index);
            self.contacts.note_undone(region, self.run.id.clone());
        }
        let state = self.state(index);
        state.direction = Direction::Undo;
        (state.failures, state.losses, state.not_before_ms) = (0, 0, 0);
        (state.probing, state.idle) = (None, true);
        self.set_status(index, Status::Undoing, None);
        self.record(Event::UndoBegan { step: self.name(index) });
    }

    /// Undoes a step in doubt if that is harmless. Its undo must be idempotent, and the old attempt must provably be
    /// unable to act, because an effect after the undo would remain. Otherwise a person decides first.
    fn undo_in_doubt(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let gone = state.attempt().is_some_and(|attempt| attempt.gone) || self.work(index).fenced;
        let harmless = self.undo_of(index).is_some_and(|undo| undo.idempotent);
        if gone && harmless {
            self.end_attempt(index, Outcome::Unknown, None);
            self.release_step(index);
            self.begin_undo(index);
        }
    }

    /// Undoes a step that was given up without an answer (decision 4 of the engine's rules).
    fn undo_what_may_have_happened(&mut self, index: StepIndex) {
        let known = self.run.steps[index].attempts.iter().any(Attempt::took_effect_without_outputs);
        self.begin_undo(index);
        if self.stays_for_repetition(index) {
            return;
        }
        let repeatable = self.undo_of(index).is_none_or(|undo| undo.idempotent);
        if !repeatable && !known {
            let why = "whether the step happened is not known, and its undo is not idempotent";
            self.fail_undo(index, why.into());
        }
    }

    fn grant_undo(&mut self, index: StepIndex) -> Result<(), Blocker> {
        if self.run.status == RunStatus::Paused {
            return Ok(());
        }
        let until_ms = self.run.steps[index].not_before_ms;
        if until_ms > self.now_ms() {
            return Err(Blocker::Until(until_ms));
        }
        if !self.is_agent_checked_first(index) {
            self.available().check_fan_out_limit(index)?;
        }
        // Only the undo of `revoke` is manual.
        let Action::Manual(manual) = &self.work(index).action else { return self.grant_to_agent(index) };
        if self.obey(index, self.guard(index))? && self.revoke(index)? {
            self.fail(index, manual.instructions.as_literal().unwrap_or_default().to_owned());
        }
        Ok(())
    }

    /// Undoes a group, which is undone when all of its members are.
    fn continue_group_undo(&mut self, index: StepIndex) -> Result<(), Blocker> {
        let members = self.run.steps[index].members.clone();
        // A child plan is undone like a run: steps that are over do not wait for those under way.
        let undoes_at_once = self.rules.runs_whole_child_plans() && !self.fans_out(index);
        match self.run.steps[index].status {
            Status::Running if !undoes_at_once => {}
            Status::Undoing => {
                let moving = self.run.open.range(members.clone()).next().is_some();
                if !moving && self.run.undoing.range(members).next().is_none() {
                    self.mark_undone(index, None);
                }
            }
            status
                if status != Status::Running
                    && members.clone().all(|member| self.run.steps[member].status == Status::Undone) =>
            {
                self.end_undo(index);
            }
            _ => {
                self.open_for_undo(index)?;
                if let Some(frame) = self.run.frame_of(index) {
                    self.owe_finally(frame);
                }
                members.for_each(|member| self.mark_for_undo(member));
                self.measure(index, Status::Canceled);
                self.state(index).direction = Direction::Undo;
                self.set_status(index, Status::Undoing, None);
                self.record(Event::UndoBegan { step: self.name(index) });
            }
        }
        Ok(())
    }

    /// Checks whether the undo of a group can begin. Its own fan-out must have room for one more item, and a child plan
    /// needs the locks under which it was done. The items of a fan-out take their own locks.
    fn open_for_undo(&mut self, index: StepIndex) -> Result<(), Blocker> {
        self.available().check_fan_out_limit(index)?;
        let is_child = matches!(self.work(index).action, Action::Child(_)) && !self.fans_out(index);
        if is_child { self.lock(index) } else { Ok(()) }
    }

    /// Records that the step is undone.
    pub(crate) fn mark_undone(&mut self, index: StepIndex, reason: Option<Reason>) {
        self.set_status(index, Status::Undone, reason);
        self.end_undo(index);
        self.record(Event::StepUndone {
            step: self.name(index),
            reason: self.run.steps[index].reason_text(),
        });
    }

    /// Records that the undo failed for good. Only a person can decide how the run continues.
    pub(super) fn fail_undo(&mut self, index: StepIndex, reason: Reason) {
        self.set_status(index, Status::UndoFailed, Some(reason));
        self.record(Event::UndoFailed { step: self.name(index), reason: self.reason_text(index) });
    }

    /// Marks the run as stuck while an undo waits for a person. If only a branch is being undone, the run is stuck only
    /// when nothing else moves.
    pub(super) fn update_stuck(&mut self) {
        let whole = self.run.heading() == Heading::Unwinding;
        let hangs = |index: &StepIndex| {
            let state = &self.run.steps[*index];
            match state.status {
                Status::UndoFailed => self.run.undoing.contains(index),
                Status::InDoubt => whole || state.direction == Direction::Undo,
                _ => false,
            }
        };
        // What must be undone comes first.
        let doubtful = || self.run.dirty_steps.doubtful().filter(hangs);
        let first = doubtful().find(|index| self.run.undoing.contains(index)).or_else(|| doubtful().next());
        let next = match (self.run.status, first) {
            (RunStatus::Unwinding, Some(_)) => RunStatus::Stuck,
            (RunStatus::Running, Some(_)) if !whole && !self.run.is_moving() => RunStatus::Stuck,
            (RunStatus::Stuck, None) if whole => RunStatus::Unwinding,
            (RunStatus::Stuck, None) => RunStatus::Running,
            _ => return,
        };
        self.run.status = next;
        self.record(first.map_or(Event::RunUnstuck, |index| Event::RunStuck { step: self.name(index) }));
    }
}
