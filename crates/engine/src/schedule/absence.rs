//! Steps that wait because no agent is available. They never fail for that, but a person is told before long.

use baton_plan::plan::StepIndex;

use crate::agents::missing::{Advice, NoAgent};
use crate::run::reason::Reason;
use crate::run::step::Absence;
use crate::schedule::transition::Transition;

/// How long a step waits for its region before the run needs a person, if the plan has no `regionLoss`.
const ADVICE_AFTER_MS: u64 = 30_000;

impl Transition<'_> {
    /// Notes that a step waits for an agent. Returns its reason, with advice for people once it has waited too long.
    pub(super) fn wait_for_agent(&mut self, index: StepIndex, mut missing: NoAgent) -> Reason {
        if self.rules.records_absence() {
            let now_ms = self.now_ms();
            let known = self.run.steps[index].absence.as_deref().copied();
            let absence = known.unwrap_or(Absence { since_ms: now_ms, is_overdue: false });
            let patience_ms = self.region_loss(index).map_or(ADVICE_AFTER_MS, |loss| loss.after_ms);
            let until_ms = absence.since_ms.saturating_add(patience_ms);
            let is_overdue = absence.is_overdue || until_ms <= now_ms;
            if known.is_none() || absence.is_overdue != is_overdue {
                self.state(index).absence = Some(Box::new(Absence { is_overdue, ..absence }));
            }
            if is_overdue {
                missing.overdue = Some((patience_ms, self.advice_for_absence(&missing.region)));
            } else {
                self.alarm_at(until_ms);
            }
        }
        Reason::NoAgent(Box::new(missing))
    }

    fn advice_for_absence(&self, region: &str) -> Advice {
        if self.lost.contains_key(region) {
            Advice::StartElsewhere
        } else if self.agents.has_live_in(region) {
            Advice::Start
        } else {
            Advice::StartOrDeclareLost
        }
    }
}
