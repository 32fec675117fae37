//! The guard. It is asked when an attempt is granted, and again when the agent asks to begin.

use baton_lease::Lease;
use baton_plan::plan::{Action, StepIndex};

use crate::run::reason::Reason;
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;

/// What the guard says about a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The step begins.
    Go,
    /// The step waits, and is judged again.
    Wait(Blocker),
    /// The same, until this cluster time at the latest.
    WaitUntil(u64, Reason),
    /// The step has nothing to do.
    Skip(Reason),
    /// The step's probe shows its effect already, so it succeeds without an attempt.
    Confirmed,
    /// The step of a managed service has reached its goal without an agent.
    Done(Reason),
    /// The step of a managed service fails, and ends its run.
    Refuse(Reason),
    /// The step waits for an answer of this step's probe: an isolation's, or its own.
    Probe(StepIndex),
    /// The step waits until the process of this step runs again.
    Restart(StepIndex),
    /// The step waits until this manual stop has been repeated.
    RepeatFence(StepIndex, Change),
    /// The lease of this service changes, and the step is judged again.
    ChangeLease(String, Box<Lease>),
    /// A person decides. Their consent is kept with the step that the question is about.
    Ask { question: Reason, about: StepIndex },
}

impl Transition<'_> {
    /// Judges a step, or its undo, that is about to begin.
    pub(crate) fn guard(&self, index: StepIndex) -> Verdict {
        if let Some(verdict) = self.judge_managed(index) {
            return verdict;
        }
        let rules: &[fn(&Self, StepIndex) -> Option<Verdict>] =
            if self.rules.judges_serving() && matches!(self.work(index).action, Action::Child(_)) {
                &[Self::judge_child]
            } else if self.rules.judges_serving() {
                &[
                    Self::judge_isolation,
                    Self::judge_protection,
                    Self::judge_processes,
                    Self::judge_fences,
                    Self::judge_limits,
                    Self::judge_late_stops,
                    Self::judge_repeated_activation,
                    Self::judge_successors,
                    Self::judge_losses,
                    Self::judge_following,
                    Self::judge_permits,
                ]
            } else if self.rules.guards_steps() {
                &[Self::judge_isolation, Self::judge_protection, Self::judge_processes, Self::judge_limits]
            } else {
                &[Self::judge_isolation]
            };
        rules.iter().find_map(|rule| rule(self, index)).unwrap_or(Verdict::Go)
    }
}
