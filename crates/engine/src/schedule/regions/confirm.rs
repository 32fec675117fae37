//! An isolation counts only once its probe has confirmed it.

use baton_plan::plan::StepIndex;

use crate::log::{Direction, Outcome, ProbeAnswer};
use crate::regions::state::Isolation;
use crate::run::reason::Reason;
use crate::run::step::Attempt;
use crate::sabotage::{self, Bug};
use crate::schedule::transition::Transition;

/// Pause before a probe that did not confirm an isolation is asked again: machines need a moment to go off.
const REPROBE_MS: u64 = 1000;

impl Transition<'_> {
    /// An isolation that reported success counts once its probe confirms it: a request that was accepted proves nothing.
    pub(crate) fn awaits_confirmation(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let succeeded = |attempt: &Attempt| attempt.outcome == Some(Outcome::Succeeded);
        state.direction == Direction::Do
            && !self.run.drill
            && state.status.is_open()
            && state.current().is_some_and(succeeded)
            && self.work(index).probe.is_some()
            && self.isolates(index).is_some()
            && !sabotage::planted(Bug::UnconfirmedIsolation)
    }

    /// Asks the probe until it confirms the isolation, or the time of one more attempt is over.
    pub(crate) fn confirm_isolation(&mut self, index: StepIndex) {
        if !self.awaits_confirmation(index) {
            return;
        }
        // Only what follows relies on the isolation.
        if self.rules.scopes_isolations() && !self.is_going_forward(index) {
            self.drop_probing(index);
            return self.succeed(index, Some(Reason::IsolationUnneeded));
        }
        let state = &self.run.steps[index];
        let answer = state.probing.as_ref().map(|asked| asked.answer);
        let again_ms = state.not_before_ms;
        let ended_ms = state.attempt().and_then(|attempt| attempt.ended).map_or(0, |at| at.stamp.time_ms);
        let is_over = ended_ms + self.duration_ms(index, self.work(index).timeout_ms) <= self.now_ms();
        match answer {
            None if again_ms > self.now_ms() => self.alarm_at(again_ms),
            None => self.ask_probe(index),
            Some(None) => {}
            Some(Some(ProbeAnswer::Happened)) if self.proves_isolation(index) => {
                self.record_isolation(index);
                self.succeed(index, Some("its probe confirms it".into()));
            }
            Some(Some(answered)) => {
                let region = self.isolates(index).unwrap_or_default();
                let but = match answered {
                    ProbeAnswer::Happened if self.agents.has_live_in(&region) => {
                        "an agent there is live still"
                    }
                    ProbeAnswer::Happened => "an agent there has joined since the probe was asked",
                    _ => "its probe does not confirm it",
                };
                let why = format!("it reported that region {region} is isolated, and {but}");
                if is_over {
                    return self.leave_in_doubt(index, why);
                }
                self.ask_again_later(index);
                if self.rules.scopes_isolations() {
                    self.set_reason(index, why);
                }
            }
        }
    }

    /// Whether the answer "it happened" still holds: since the probe was asked, no agent of the region has joined. Other
    /// steps need no such proof.
    pub(crate) fn proves_isolation(&self, index: StepIndex) -> bool {
        if self.direction(index) == Direction::Undo || self.run.drill {
            return true;
        }
        let Some(region) = self.isolates(index) else { return true };
        let asked_at = self.run.steps[index].probing.as_ref().map_or(0, |asked| asked.asked_at);
        let joined_at = self.contacts.joined_at(&region);
        asked_at > joined_at && !self.agents.has_live_in(&region)
    }

    /// Takes the answer of a probe that the guard asked about an isolation that had succeeded earlier.
    pub(crate) fn renew_isolation(&mut self, index: StepIndex) {
        if self.isolates(index).is_some_and(|region| self.isolation_holds(index, &region)) {
            self.record_isolation(index);
        }
    }

    pub(crate) fn ask_again_later(&mut self, index: StepIndex) {
        self.drop_probing(index);
        let until_ms = self.now_ms() + REPROBE_MS;
        self.state(index).not_before_ms = until_ms;
        self.alarm_at(until_ms);
    }

    /// The step's probe says that the region is isolated: the run may rely on it, and all runs if its machines are off.
    pub(crate) fn record_isolation(&mut self, index: StepIndex) {
        if self.run.drill || self.direction(index) == Direction::Undo {
            return;
        }
        if let Some(region) = self.isolates(index) {
            let run = self.run.id.clone();
            let step = self.name(index);
            let stops_machines = self.step(index).stops_machines.0
                || !self.rules.scopes_isolations()
                || sabotage::planted(Bug::SharedIsolation);
            self.contacts.note_confirmed(Isolation { region, run, step }, stops_machines);
        }
    }
}
