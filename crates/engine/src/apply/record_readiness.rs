//! Records what is known about the readiness of plans: the results of checks, and the outcomes of runs.

use baton_plan::automation::NotificationEvent;

use crate::log::{Answer, Moment, Rejection, Reply, RunStatus};
use crate::plans::kind::PlanKind;
use crate::readiness_results::{CheckResult, Problem, Success};
use crate::run::forecast::Objective;
use crate::run::state::Run;
use crate::state::State;
use crate::triggers::message::NotificationMessage;

impl State {
    pub(crate) fn record_readiness(&mut self, at: Moment, plan: &str, result: &CheckResult) -> Reply {
        let newest = self.newest_version(plan);
        if newest.is_none_or(|newest| newest.version != result.version) || !self.has_same_services(result) {
            return Err(Rejection::Refused(format!("plan `{plan}` has changed since it was checked")));
        }
        // The recoveries of a service share a plan, and people are told of each of its problems once.
        let own =
            self.readiness.results.iter().filter(|(key, known)| key.strip_suffix(&known.flags) == Some(plan));
        let (valid, outdated): (Vec<_>, Vec<_>) = own.partition(|(_, known)| self.has_same_services(known));
        let known = valid
            .iter()
            .filter(|(_, known)| known.ready == Some(false))
            .flat_map(|(_, known)| &known.problems);
        let is_known = |problem: &Problem| {
            known.clone().any(|known| (&known.step, &known.agent) == (&problem.step, &problem.agent))
        };
        let is_away =
            |region: &String| self.contacts.expects_return(region) && self.is_silence_reported(region);
        let lacks_region = self.regions_of(result).any(is_away);
        let is_explained = |problem: &Problem| problem.region.as_ref().map_or(lacks_region, is_away);
        let new = result.problems.iter().find(|problem| !is_known(problem) && !is_explained(problem));
        let replaced = valid.iter().filter(|(_, known)| known.version != result.version);
        for key in Vec::from_iter(outdated.iter().chain(replaced).map(|(key, _)| (*key).clone())) {
            self.readiness.results.remove(&key);
        }
        self.readiness.results.insert(format!("{plan}{}", result.flags), result.clone());
        if let (Some(false), Some(problem)) = (result.ready, new) {
            let message = NotificationMessage {
                plan: plan.to_owned(),
                step: problem.step.clone().unwrap_or_default(),
                region: problem.region.clone().unwrap_or_default(),
                reason: problem.what.clone(),
                next: problem.next.clone(),
                ..NotificationMessage::of(NotificationEvent::NotReady, &format!("{plan}/{}", at.index))
            };
            self.notify(at, &message.with_subject(plan, "baton ready"));
        }
        Ok(Answer::Done)
    }

    /// The regions of a result's services and problems.
    fn regions_of<'a>(&'a self, result: &'a CheckResult) -> impl Iterator<Item = &'a String> {
        let services = result.services.keys().filter_map(|name| self.service(name));
        services
            .flat_map(|(service, _)| &service.regions)
            .chain(result.problems.iter().flat_map(|problem| &problem.region))
    }

    /// Lets plans be checked again when a region returns. A problem that remains then notifies people.
    pub(crate) fn forget_problems_in(&mut self, region: &str) {
        let concerned = self.readiness.results.iter().filter(|(_, result)| {
            self.rules().notifies_silence_once()
                && result.ready == Some(false)
                && self.regions_of(result).any(|own| own == region)
        });
        for key in Vec::from_iter(concerned.map(|(key, _)| key.clone())) {
            self.readiness.results.remove(&key);
        }
    }

    /// Remembers when a plan was last practised, and whether it met its objective.
    pub(crate) fn note_outcome(&mut self, run: &Run, at: Moment) {
        if run.objective == Objective::Missed {
            self.readiness.plans.entry(run.started_plan().to_owned()).or_default().missed += 1;
        }
        if run.status != RunStatus::Succeeded
            || run.kind().is_internal()
            || !run.disturbances.is_empty()
            || self.rules().has_lasting_steps() && self.missed_fault(run).is_some()
        {
            return;
        }
        let recovery_ms = run.recovery(&self.plans, at.stamp.time_ms).elapsed_ms;
        let success = Some(Success { wall_ms: at.stamp.wall_ms, recovery_ms });
        let practice = self.readiness.plans.entry(run.plan.clone()).or_default();
        *if run.drill { &mut practice.drill } else { &mut practice.run } = success;
        if self.rules().checks_readiness()
            && run.kind() == PlanKind::Drill
            && let Some(drilled) = run.drilled.clone().or_else(|| self.automations.plan_behind(&run.plan))
        {
            self.readiness.plans.entry(drilled).or_default().drill = success;
        }
    }
}
