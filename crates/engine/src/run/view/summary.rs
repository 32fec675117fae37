//! Summarizes a run for people: whether it needs somebody, and what it waits for.

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;
use baton_plan::stored::{since_2, since_4};
use serde::{Deserialize, Serialize};

use crate::log::{Moment, RunStatus};
use crate::plans::versions::Plans;
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::run::step::{Status, StepState};

/// A run as one line of a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// Its id.
    pub id: String,
    /// Its position in the order of all starts.
    pub number: u64,
    /// The plan's name.
    pub plan: String,
    /// The plan's version.
    pub version: u32,
    /// The run's status.
    pub status: RunStatus,
    /// The reason of the status.
    pub reason: Option<String>,
    /// When it began.
    pub started: Moment,
    /// When it ended.
    pub ended: Option<Moment>,
    /// How many steps it has.
    pub steps: u32,
    /// How many of them are done.
    pub done: u32,
    /// It is a drill.
    #[serde(with = "since_2")]
    pub drill: bool,
    /// For a registered drill: the plan that it practises.
    #[serde(with = "since_4")]
    pub drilled: Option<String>,
}

/// How many steps are named in one sentence at most. A run can have thousands.
const MAX_NAMED: usize = 20;

/// Joins the names, up to the limit.
pub(crate) fn listed(names: &[String], between: &str) -> String {
    let more = names.len().saturating_sub(MAX_NAMED);
    let named = names[..names.len() - more].join(between);
    if more > 0 { format!("{named}{between}and {more} more") } else { named }
}

impl Run {
    /// The run as one line of a list. Groups are not counted, only their members.
    pub fn summary(&self, plans: &Plans) -> Summary {
        let parts = || self.steps.iter().filter(|step| step.members.is_empty());
        let done =
            parts().filter(|step| step.done || matches!(step.status, Status::Succeeded | Status::Skipped));
        Summary {
            id: self.id.clone(),
            number: self.number,
            plan: self.plan.clone(),
            version: self.version,
            status: self.status,
            reason: self.why(plans),
            started: self.started,
            ended: self.ended,
            steps: parts().count() as u32,
            done: done.count() as u32,
            drill: self.drill,
            drilled: self.drilled.clone(),
        }
    }

    /// Whether nothing moves until a person decides: the run is paused or stuck, or everything left waits for people.
    pub fn needs_operator(&self) -> bool {
        self.is_halted_apart_from(StepState::is_holding)
    }

    /// The same as a cluster version judges it. Before version 5, a process with `lasts` counted as work.
    pub(crate) fn needs_operator_under(&self, rules: Rules) -> bool {
        if rules.notifies_each_question() {
            self.needs_operator()
        } else {
            self.is_halted_apart_from(|_| false)
        }
    }

    fn is_halted_apart_from(&self, is_left_out: fn(&StepState) -> bool) -> bool {
        if self.status.has_ended() {
            return false;
        }
        if self.lacks_needs()
            || self.needs_data_confirmation()
            || self.guard.stall().is_some_and(|stall| stall.is_overdue)
        {
            return true;
        }
        match self.status {
            RunStatus::Paused | RunStatus::Stuck => !self.is_working_apart_from(is_left_out),
            _ => {
                (self.has_open_question() || self.is_overdue())
                    && !self.is_working_apart_from(is_left_out)
                    && !self.can_begin_step()
                    && !self.expects_isolation
            }
        }
    }

    /// Whether a step waits for a person. Other steps may continue meanwhile.
    pub fn has_question(&self) -> bool {
        let undo_failed = self.undoing.iter().any(|index| self.steps[*index].status == Status::UndoFailed);
        !self.status.has_ended() && (undo_failed || self.has_open_question())
    }

    fn has_open_question(&self) -> bool {
        self.open
            .iter()
            .any(|index| matches!(self.steps[*index].status, Status::InDoubt | Status::AwaitingApproval))
    }

    /// Whether a step waits until a person has said whether machines were restored.
    pub(super) fn needs_data_confirmation(&self) -> bool {
        let mut left = self.open.iter().chain(self.runnable.iter().map(|(_, index)| index));
        // Only a new leader asks about the data, for the runs that it took over and for their `finally`.
        let may_wait = self.takeovers > 0 || self.follows_number.is_some();
        may_wait && left.any(|index| self.steps[*index].has_reason(&Reason::DataConfirmation))
    }

    /// Whether a step has waited for its region for so long that a person should know.
    pub(crate) fn is_overdue(&self) -> bool {
        let runnable = self.runnable.iter().map(|(_, index)| index);
        runnable.chain(&self.open).any(|index| self.steps[*index].is_overdue())
    }

    /// Whether a step is with an agent, or waits for a point in time.
    pub(crate) fn is_working(&self) -> bool {
        self.is_working_apart_from(|_| false)
    }

    /// The same, if some steps do not count.
    pub(crate) fn is_working_apart_from(&self, is_left_out: fn(&StepState) -> bool) -> bool {
        // Usually one of the steps with an attempt is, so the others need not be searched.
        self.dirty_steps.attempted(&self.open).iter().chain(&self.open).any(|index| {
            let state = &self.steps[*index];
            let lapsed = state.current().is_some_and(|attempt| attempt.lapsed && attempt.is_under_way());
            let is_silent = lapsed && state.status != Status::Probing;
            state.members.is_empty()
                && !is_silent
                && !state.idle
                && !is_left_out(state)
                && matches!(state.status, Status::Running | Status::Probing | Status::Undoing)
        })
    }

    /// Whether a step is under way, or could begin without a person.
    pub(crate) fn is_moving(&self) -> bool {
        self.is_working() || self.can_begin_step()
    }

    fn can_begin_step(&self) -> bool {
        let through = |index: StepIndex| self.frame(index).heading == Heading::Through;
        let could = |index: StepIndex| through(index) && !self.steps[index].cannot_begin;
        !self.blocks_itself && self.runnable.iter().any(|(_, index)| could(*index))
    }

    /// Why the run has its status: its own reason, and what it waits for. [`State::why`] also says what steps lack now.
    pub fn why(&self, plans: &Plans) -> Option<String> {
        self.explain(plans, |index| self.steps[index].reason_text())
    }

    /// The same, with the reasons of steps given by `reason`.
    pub(crate) fn explain(
        &self,
        plans: &Plans,
        reason: impl Fn(StepIndex) -> Option<String>,
    ) -> Option<String> {
        if self.status.has_ended() {
            return self.reason.clone();
        }
        let named = |status: Status| -> Vec<String> {
            self.steps_in(status).map(|index| scope::name(self, plans, index)).collect()
        };
        let mut parts: Vec<String> = self.reason.iter().cloned().collect();
        for (status, text) in [
            (Status::InDoubt, "in doubt"),
            (Status::UndoFailed, "undo failed"),
            (Status::AwaitingApproval, "waiting for people"),
        ] {
            let names = named(status);
            if !names.is_empty() {
                parts.push(format!("{text}: {}", listed(&names, ", ")));
            }
        }
        if self.heading() == Heading::Canceling {
            let in_doubt = |index: &&StepIndex| self.steps[**index].status == Status::InDoubt;
            let open = self.open.iter().filter(|index| !in_doubt(index));
            let open: Vec<_> = open.map(|index| scope::name(self, plans, *index)).collect();
            if !open.is_empty() {
                parts.push(format!("being canceled, waiting for the end of: {}", listed(&open, ", ")));
            } else if !self.open.is_empty() {
                parts.push("being canceled, and ends when somebody says what became of that".into());
            }
        }
        // Only a run that should be moving also says what it waits for. In one that is paused, waiting is expected.
        let should_move = matches!(self.status, RunStatus::Running | RunStatus::Unwinding) && !self.queued;
        parts.extend(should_move.then(|| self.waits_for(plans, reason)).flatten());
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    /// What keeps a run from moving at all, such as a missing agent, lock or resource. A run never waits silently (P7).
    fn waits_for(&self, plans: &Plans, reason: impl Fn(StepIndex) -> Option<String>) -> Option<String> {
        if self.is_working() && !self.needs_data_confirmation() && self.guard.stall().is_none() {
            return None;
        }
        let waits = |index: &StepIndex| {
            let state = &self.steps[*index];
            state.members.is_empty() && matches!(state.status, Status::Running | Status::Undoing)
        };
        let open = self.open.iter().copied().filter(waits);
        let held = open.chain(self.runnable.iter().map(|(_, index)| *index));
        let held: Vec<_> = held.filter(|index| self.steps[*index].reason.is_some()).collect();
        let named = held.iter().take(MAX_NAMED).map(|index| {
            format!("{}: {}", scope::name(self, plans, *index), reason(*index).unwrap_or_default())
        });
        let more = held.len().saturating_sub(MAX_NAMED);
        let more = (more > 0).then(|| format!("and {more} more"));
        let texts: Vec<_> = named.chain(more).collect();
        (!texts.is_empty()).then(|| format!("waiting: {}", texts.join("; ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_of_steps_is_shortened() {
        let names: Vec<_> = (0..MAX_NAMED + 3).map(|step| format!("s{step}")).collect();
        assert_eq!(listed(&names[..2], ", "), "s0, s1");
        assert!(listed(&names[..MAX_NAMED], ", ").ends_with(", s19"));
        assert!(listed(&names, ", ").ends_with(", s19, and 3 more"));
    }
}
