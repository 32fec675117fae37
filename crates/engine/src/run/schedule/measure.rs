//! Measures how long steps take that no agent does: people, barriers, waits and groups. All others have attempts.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, Stamp};
use crate::run::schedule::transition::Transition;
use crate::run::step::{Span, Status};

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

    /// Since when a barrier has waited: the first of the steps that it needs could begin then.
    fn waited_since(&self, index: StepIndex) -> Option<Stamp> {
        if !matches!(self.work(index).action, Action::Barrier(_)) {
            return None;
        }
        let time_ms = self.needs(index).filter_map(|need| self.run.steps[need].runnable_ms).min()?;
        let ago_ms = self.now_ms().saturating_sub(time_ms);
        Some(Stamp { time_ms, wall_ms: self.at.stamp.wall_ms - ago_ms.cast_signed() })
    }
}
