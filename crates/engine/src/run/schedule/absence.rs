//! Steps that wait because no agent is available. They never fail for that, but a person is told before long.

use baton_plan::duration::format;
use baton_plan::plan::StepIndex;

use crate::run::schedule::transition::Transition;
use crate::run::step::Absence;

/// How long a step waits for its region before the run needs a person, if the plan has no `regionLoss`.
const ADVICE_AFTER_MS: u64 = 30_000;

impl Transition<'_> {
    /// Notes that a step waits for an agent. Returns `reason`, with advice for people once the step has waited too
    /// long.
    pub(crate) fn wait_for_agent(&mut self, index: StepIndex, region: &str, reason: String) -> String {
        if !self.rules.records_absence() {
            return reason;
        }
        let now_ms = self.now_ms();
        let known = self.run.steps[index].absence.as_deref().copied();
        let absence = known.unwrap_or(Absence { since_ms: now_ms, is_overdue: false });
        let patience_ms = self.region_loss().map_or(ADVICE_AFTER_MS, |loss| loss.after_ms);
        let until_ms = absence.since_ms.saturating_add(patience_ms);
        let is_overdue = absence.is_overdue || until_ms <= now_ms;
        if known.is_none() || absence.is_overdue != is_overdue {
            self.state(index).absence = Some(Box::new(Absence { is_overdue, ..absence }));
        }
        if !is_overdue {
            self.alarm_at(until_ms);
            return reason;
        }
        format!("{reason}, for more than {}: {}", format(patience_ms), self.advice_for_absence(region))
    }

    fn advice_for_absence(&self, region: &str) -> String {
        if self.lost.contains_key(region) {
            "start an agent in a region that is not lost".into()
        } else if self.agents.has_live_in(region) {
            "start one there".into()
        } else {
            format!(
                "start one there; or, if nothing there can act any more, say so with `baton region declare-lost {region} \
                 --reason \"…\"`"
            )
        }
    }

    /// Notes that a step waits for something else than an agent. Returns `reason`.
    pub(crate) fn clear_absence(&mut self, index: StepIndex, reason: String) -> String {
        if self.run.steps[index].absence.is_some() {
            self.state(index).absence = None;
        }
        reason
    }
}
