//! The steps `canary-before` and `canary-after` of a registered drill.

use baton_plan::automation::Drill;
use baton_plan::plan::StepIndex;

use crate::drills::canary::Finding;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Decides one of these steps. False if the step is another wait.
    pub(crate) fn check_canary(&mut self, index: StepIndex) -> bool {
        let Some(canary) = self.run.drill_checks.as_ref().and_then(|checks| checks.canary()) else {
            return false;
        };
        let (now_ms, state) = (self.now_ms(), &self.run.steps[index]);
        let (until_ms, is_late) = (state.not_before_ms, now_ms >= state.not_before_ms);
        let (finding, outputs) = if self.drill_step(Drill::CANARY_BEFORE_STEP) == Some(index) {
            (canary.judge_start(is_late), None)
        } else if self.drill_step(Drill::CANARY_AFTER_STEP) == Some(index) {
            let began_ms = self.run.recovery_start().map_or(now_ms, |(began_ms, _)| began_ms);
            let ended_ms = state.times().0.map_or(now_ms, |began| began.time_ms);
            (canary.judge_end((began_ms, ended_ms), now_ms, is_late, self.rules), Some(canary.outputs()))
        } else {
            return false;
        };
        if let (Some(Finding::Met(text) | Finding::Missed(text)), Some(outputs)) = (&finding, outputs) {
            self.state(index).outputs.extend(outputs.chain([("summary".to_owned(), text.clone())]));
        }
        match finding {
            None => self.alarm_at(until_ms),
            Some(Finding::Met(reason)) => self.succeed(index, Some(reason.into())),
            Some(Finding::Missed(reason)) => self.fail(index, reason),
            Some(Finding::Unknown(reason)) => {
                self.run.drill_checks.iter_mut().for_each(|checks| checks.note_canary_flaw(&reason));
                self.fail(index, reason);
            }
        }
        true
    }
}
