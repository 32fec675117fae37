//! Guard rule 11: a move has a destination. Work that the record of a service shows as done is not repeated.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, ProbeAnswer};
use crate::run::step::{Attempt, Status};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::state::{Activity, Doubt};
use crate::services::warning::{Breach, LimitWarning};

impl Transition<'_> {
    /// Objects if the step must not be repeated, and its side may have been activated already.
    pub(super) fn judge_repeated_activation(&self, index: StepIndex) -> Option<Verdict> {
        let work = self.work(index);
        if work.idempotent || !matches!(work.action, Action::Command(_)) {
            return None;
        }
        let changes = self.service_changes(index);
        let mut activations = changes.iter().filter(|change| change.activates);
        let (Change { service, region, .. }, is_settled_by_probe) = activations.find_map(|change| {
            let side = self.services.side(&change.service, &change.region)?;
            match self.earlier_activity(index, change, &changes).unwrap_or(&side.activity) {
                Activity::Active if side.is_activated_by(&self.run.id) => {
                    self.has_twin(index).then_some((change, false))
                }
                Activity::Active
                | Activity::Unknown(
                    Doubt::Drift { found_active: true } | Doubt::Restored { was_active: Some(true) },
                ) => Some((change, false)),
                doubt @ Activity::Unknown(Doubt::Attempt { may_act, .. })
                    if !doubt.awaits(&self.run.id, index) =>
                {
                    Some((change, !may_act))
                }
                Activity::Unknown(Doubt::Returned) => Some((change, true)),
                Activity::Inactive | Activity::Unknown(_) => None,
            }
        })?;
        let ask =
            self.ask_unless_overridden(index, LimitWarning::new(service, region, Breach::AlreadyActive))?;
        if work.probe.is_none() || self.direction(index) == Direction::Undo {
            return Some(ask);
        }
        // The probe was asked before this attempt was granted.
        if is_settled_by_probe && self.run.steps[index].current().is_some_and(Attempt::is_under_way) {
            return None;
        }
        Some(match self.run.steps[index].probing.as_ref().map(|asked| asked.answer) {
            None => Verdict::Probe(index),
            Some(None) => Verdict::Wait(awaits_own_probe()),
            Some(Some(ProbeAnswer::Happened)) => Verdict::Confirmed,
            Some(Some(ProbeAnswer::DidNotHappen)) if is_settled_by_probe => return None,
            Some(Some(_)) => ask,
        })
    }

    /// Whether the step has succeeded in another execution of its plan, with the same parameters.
    fn has_twin(&self, index: StepIndex) -> bool {
        let (own, definition) = (self.run.frame(index), self.run.steps[index].origin.definition);
        let twins =
            self.run.frames.iter().filter(|other| {
                other.first != own.first && other.plan == own.plan && other.params == own.params
            });
        twins
            .map(|other| other.first + definition)
            .any(|twin| self.run.steps[twin].status == Status::Succeeded && !self.run.is_replaced(twin))
    }
}

pub(super) fn awaits_own_probe() -> Blocker {
    Blocker::Guard("its probe is asked first, because the service may be active there already".into())
}
