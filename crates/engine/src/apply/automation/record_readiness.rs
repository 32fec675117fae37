//! Keeps the changed result of a check of readiness, and notifies people of new problems.

use baton_plan::automation::NotificationEvent;

use super::notify::NotificationMessage;
use crate::log::{Answer, Moment, Rejection, Reply};
use crate::state::State;
use crate::state::readiness::{CheckResult, Problem};

impl State {
    pub(in crate::apply) fn record_readiness(
        &mut self,
        at: Moment,
        plan: &str,
        result: &CheckResult,
    ) -> Reply {
        let newest = self.newest_version(plan);
        if newest.is_none_or(|newest| newest.version != result.version) {
            return Err(Rejection::Refused(format!("plan `{plan}` has changed since it was checked")));
        }
        let before = self.readiness.0.results.0.insert(plan.to_owned(), result.clone());
        let known = before.filter(|before| before.ready == Some(false)).map(|before| before.problems);
        let is_known = |problem: &Problem| {
            known.iter().flatten().any(|known| (&known.step, &known.agent) == (&problem.step, &problem.agent))
        };
        let new = result.problems.iter().find(|problem| !is_known(problem));
        if let (Some(false), Some(problem)) = (result.ready, new) {
            let message = NotificationMessage {
                plan: plan.to_owned(),
                step: problem.step.clone().unwrap_or_default(),
                region: problem.region.clone().unwrap_or_default(),
                reason: problem.what.clone(),
                next: problem.next.clone(),
                ..NotificationMessage::of(NotificationEvent::NotReady, &format!("{plan}/{}", at.index))
            };
            self.notify(at, &message);
        }
        Ok(Answer::Done)
    }
}
