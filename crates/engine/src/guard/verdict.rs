//! The guard. It is asked when an attempt is granted, and again when the agent asks to begin.

use baton_plan::plan::StepIndex;

use crate::plans::versions::Plans;
use crate::regions::isolating;
use crate::run::reason::Reason;
use crate::run::schedule::blocker::Blocker;
use crate::run::schedule::transition::Transition;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;

/// What the guard says about a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The step begins.
    Go,
    /// The step waits, and is judged again.
    Wait(Blocker),
    /// The step waits until the probe of this isolating step has answered again.
    Probe(StepIndex),
    /// The step waits until the process of this step runs again.
    Restart(StepIndex),
    /// A person decides. Their consent is kept with the step that the question is about.
    Ask { question: Reason, about: StepIndex },
}

impl Transition<'_> {
    /// Judges a step, or its undo, that is about to begin.
    pub(crate) fn guard(&self, index: StepIndex) -> Verdict {
        let rules: &[fn(&Self, StepIndex) -> Option<Verdict>] = if self.rules.guards_steps() {
            &[Self::judge_isolation, Self::judge_protection, Self::judge_processes, Self::judge_limits]
        } else {
            &[Self::judge_isolation]
        };
        rules.iter().find_map(|rule| rule(self, index)).unwrap_or(Verdict::Go)
    }
}

/// Whether the verdict about an attempt can change between its grant and its start. Its agent then asks to begin, even if
/// the step is idempotent.
pub(crate) fn can_change(run: &Run, plans: &Plans, index: StepIndex) -> bool {
    let is_relied_on = |other: StepIndex| other == index || run.steps[other].status == Status::Succeeded;
    scope::needed_processes(run, plans, index).next().is_some()
        || !scope::step(run, plans, index).service_changes.0.is_empty()
        || !run.drill && isolating::isolating_steps(run, plans).into_iter().any(is_relied_on)
}
