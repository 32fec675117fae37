//! Measures how long steps take that no agent does: people, barriers, waits and groups; and isolations.
//! For all others, their attempts tell.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, Stamp};
use crate::run::step::{Span, Status};
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Notes the beginning or the end of such a step, whose status is now `next`.
    pub(crate) fn measure(&mut self, index: StepIndex, next: Status) {
        let now = self.at.stamp;
        let state = &self.run.steps[index];
        if !self.rules.has_forecasts() || state.direction == Direction::Undo {
            return;
        }
        let span = match state.span.as_deref() {
            Some(span) if next.is_settled() => {
                span.ended.is_none().then_some(Span { ended: Some(now), ..*span })
            }
            Some(span) if next.is_open() => span.ended.map(|_| Span { ended: None, ..*span }),
            None if next.is_open() && self.is_done_without_agent(index) => {
                Some(Span { began: now, ended: None })
            }
            None if next == Status::Succeeded => {
                self.waited_since(index).map(|began| Span { began, ended: Some(now) })
            }
            _ => None,
        };
        if let Some(span) = span {
            self.state(index).span = Some(Box::new(span));
        }
    }

    fn is_done_without_agent(&self, index: StepIndex) -> bool {
        let of_people = matches!(
            self.work(index).action,
            Action::Approval(_) | Action::Manual(_) | Action::Gate(_) | Action::Child(_) | Action::WaitFor(_)
        );
        of_people || self.fans_out(index)
    }

    /// Since when a barrier has waited: the first of the steps that it needs could begin then. A gate waits for its
    /// measurements, and an isolation for its probe, which can take much longer than its attempt.
    fn waited_since(&self, index: StepIndex) -> Option<Stamp> {
        let state = &self.run.steps[index];
        let time_ms = match self.work(index).action {
            Action::Barrier(_) => {
                self.needs(index).filter_map(|need| self.run.steps[need].runnable_ms).min()?
            }
            _ if !self.rules.plays_readiness() => return None,
            Action::Gate(_) => state.runnable_ms?,
            _ => return state.times().0.filter(|_| self.step(index).isolates.0.is_some()),
        };
        let ago_ms = self.now_ms().saturating_sub(time_ms);
        Some(Stamp { time_ms, wall_ms: self.at.stamp.wall_ms - ago_ms.cast_signed() })
    }
}
