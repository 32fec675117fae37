//! Declares a region lost or restores it, and ends the attempts that were lost with it.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;

use crate::log::{AgentInstance, Answer, Direction, Event, Moment, Outcome, Rejection, Reply, Request};
use crate::regions::state::{Isolation, Lost};
use crate::run::step::{Attempt, Status};
use crate::sabotage::{self, Bug};
use crate::schedule::transition::Transition;
use crate::schedule::wake::WakeScope;
use crate::state::State;

/// How long a declaration also covers agents that were still live when it was made, milliseconds. That is much longer
/// than a lease with its margin and an election. An agent that falls silent later is only silent.
const DECLARATION_HOLDS_MS: u64 = 300_000;

impl State {
    /// Declares a region gone for good, by a person's decision: nothing there can act any more (rule R5, G01, G02).
    pub(crate) fn declare_lost(
        &mut self,
        at: Moment,
        request: &Request,
        region: &str,
        reason: &str,
    ) -> Reply {
        if !baton_plan::params::is_region(region) {
            return Err(Rejection::Invalid(format!(
                "`{region}` is not the name of a region: use lower-case letters, digits and dashes"
            )));
        }
        if reason.trim().is_empty() {
            return Err(Rejection::Invalid("a decision needs a reason; give it with `--reason`".into()));
        }
        self.require_known_region(region)?;
        let operator = request.operator.clone();
        let reason = reason.to_owned();
        self.lost.add(region.to_owned(), Lost { operator, reason, at, isolated_by: None });
        self.forget_return(region);
        self.judge_silence(region);
        self.apply_region_loss(at, region);
        if self.rules().doubts_silence() {
            self.review_automations(at);
        }
        Ok(Answer::Done)
    }

    /// Continues everything that waited for proof that nothing in the region can act any more.
    pub(super) fn apply_region_loss(&mut self, at: Moment, region: &str) {
        self.stop_awaiting_region(region);
        self.transition_all(at, |transition| transition.handle_region_lost(region));
        self.finish_reconciliation(at);
    }

    /// After a restore: stops waiting for the region's agents to report what they did in the lost time.
    fn stop_awaiting_region(&mut self, region: &str) {
        let there = self.agents.in_region(region);
        let names: Vec<_> = there.map(|agent| agent.join.instance.agent.clone()).collect();
        for name in names {
            self.stop_awaiting_journals(&name, region);
        }
    }

    /// Refuses a region that no agent was ever in and no step needs: it is a typing error.
    fn require_known_region(&self, region: &str) -> Result<(), Rejection> {
        let runs = self.active_runs().flat_map(|run| &run.steps);
        let asked = runs.filter_map(|state| state.region.as_deref());
        let known: BTreeSet<_> = self.served().chain(asked).collect();
        if known.contains(region) {
            return Ok(());
        }
        let known: Vec<_> = known.into_iter().collect();
        Err(Rejection::NotFound(format!(
            "no agent was ever in region `{region}`, and no run has a step there; the regions are {}",
            known.join(", ")
        )))
    }

    /// Takes back the declaration that a region is lost.
    pub(crate) fn restore_region(
        &mut self,
        at: Moment,
        request: &Request,
        region: &str,
        reason: &str,
    ) -> Reply {
        if self.lost.restore(region).is_none() {
            return Err(Rejection::Refused(format!("region `{region}` was not declared lost")));
        }
        if self.rules().scopes_isolations() {
            self.contacts.note_return(at, region, None);
        }
        let region = region.to_owned();
        let operator = request.operator.clone();
        let event = Event::RegionRestored { region, operator, reason: reason.to_owned() };
        self.transition_all(at, |transition| transition.record_new_region(event.clone()));
        self.wake_waiting_runs(at, WakeScope::Anything);
        if self.rules().scopes_isolations() {
            self.review_automations(at);
        }
        Ok(Answer::Done)
    }
}

impl Transition<'_> {
    /// Records the loss in the run, and ends the attempts and questions that went with the region.
    pub(super) fn handle_region_lost(&mut self, region: &str) {
        let Some(lost) = self.lost.get(region) else { return };
        self.run.dirty_steps.forget();
        let operator = lost.operator.clone();
        let reason = lost.reason.clone();
        let isolated_by = lost.isolated_by.clone();
        let there = self.agents.in_region(region).filter(|agent| agent.live);
        let answering = there.map(|agent| agent.join.instance.agent.clone()).collect();
        let region_name = region.to_owned();
        self.record(match isolated_by {
            Some(Isolation { run, step, .. }) => {
                Event::RegionIsolated { region: region_name, run, step, answering }
            }
            None => Event::RegionLost { region: region_name, operator, reason, answering },
        });
        for index in self.run.open.clone() {
            self.forget_probing_there(index, region);
            let attempt = self.run.steps[index].attempt().filter(|attempt| attempt.is_under_way());
            // An agent that still answers is not gone, whatever was declared: its lease must expire first. But an
            // attempt that has not begun has provably not started (R2), and is taken back at once.
            let gone = |attempt: &&Attempt| {
                self.was_there(index, &attempt.instance, region)
                    && (attempt.begun.is_none() || !self.answers(&attempt.instance))
            };
            if attempt.filter(gone).is_some() {
                self.end_attempt_in_lost_region(index, region);
            }
        }
    }

    /// Skips or fails a step that can only run in a region that is lost. True if it did.
    pub(crate) fn end_in_lost_region(&mut self, index: StepIndex, region: &str) -> bool {
        let step = self.step(index);
        if step.elsewhere
            || self.available().stops_returned_side(index, region)
            || sabotage::planted(Bug::AnyRegion)
        {
            return false;
        }
        let Some(lost) = self.lost.get(region) else { return false };
        let reason = match &lost.isolated_by {
            Some(_) => format!("region {region} is isolated"),
            None => format!("region {region} was declared lost by {}", lost.operator),
        };
        if self.rules.skips_stops() && step.only_stops.0 && self.direction(index) == Direction::Do {
            self.skip(index, format!("{reason}, so this step has stopped nothing there"));
        } else {
            self.fail(index, reason);
        }
        true
    }

    /// Records that steps may be done elsewhere than before, and has all of them checked.
    pub(super) fn record_new_region(&mut self, event: Event) {
        self.run.dirty_steps.forget();
        self.record(event);
    }

    fn answers(&self, instance: &AgentInstance) -> bool {
        self.agents.instance(instance).is_some_and(|agent| agent.live)
            && !sabotage::planted(Bug::LostWhileItAnswers)
    }

    /// Ends the attempt of an agent that fell silent shortly after its region was declared lost.
    pub(crate) fn end_attempt_if_region_lost(&mut self, index: StepIndex, instance: &AgentInstance) {
        let region = self.agents.by_name.get(&instance.agent).map(|agent| agent.join.region.clone());
        let Some(region) = region else { return };
        let Some(lost) = self.lost.get(&region) else { return };
        if self.now_ms().saturating_sub(lost.at.stamp.time_ms) <= DECLARATION_HOLDS_MS {
            self.end_attempt_in_lost_region(index, &region);
        }
    }

    /// Whether the agent is in the region, or was when it was last known.
    fn was_there(&self, index: StepIndex, instance: &AgentInstance, region: &str) -> bool {
        let place = self.agents.instance(instance).map(|agent| agent.join.region.as_str());
        place.or(self.run.steps[index].region.as_deref()) == Some(region)
    }

    /// Drops a question that an agent of the region was asked, so that an agent elsewhere can be asked. This includes
    /// questions that left the step in doubt.
    fn forget_probing_there(&mut self, index: StepIndex, region: &str) {
        let state = &self.run.steps[index];
        let Some(asked) = &state.probing else { return };
        let in_doubt = state.status == Status::InDoubt;
        if (asked.answer.is_none() || in_doubt) && self.was_there(index, &asked.instance, region) {
            self.drop_probing(index);
        }
    }

    fn end_attempt_in_lost_region(&mut self, index: StepIndex, region: &str) {
        let isolated_by = self.lost.get(region).and_then(|lost| lost.isolated_by.as_ref());
        let fate = match isolated_by {
            Some(_) if self.rules.scopes_isolations() => "isolated",
            _ => "declared lost",
        };
        let unbegun = format!("its region was {fate} before it began");
        self.end_lost_attempt(index, &unbegun, format!("region {region} was {fate}"));
    }

    /// Ends an attempt that can act no more, because its host is gone. One that has not begun is taken back.
    pub(crate) fn end_lost_attempt(&mut self, index: StepIndex, unbegun: &str, reason: String) {
        let Some(attempt) = self.attempt(index) else { return };
        if attempt.begun.is_none() {
            return self.withdraw(index, unbegun);
        }
        (attempt.gone, attempt.lapsed) = (true, false);
        let number = attempt.number;
        let instance = AgentInstance::clone(&attempt.instance);
        let token = attempt.token;
        self.end_attempt(index, Outcome::Unknown, Some(reason.into()));
        self.agents.release(&instance, token, self.at.index);
        let step = self.name(index);
        let direction = self.direction(index);
        self.record(Event::AttemptLost { step, attempt: number, agent: instance.agent, direction });
    }
}
