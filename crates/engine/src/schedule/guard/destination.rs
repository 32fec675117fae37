//! Guard rule 11: a move has a destination. Work that the record of a service shows as done is not repeated.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, ProbeAnswer};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::state::{Activity, Doubt};
use crate::services::warning::{Breach, LimitWarning};

impl Transition<'_> {
    /// Objects if the step must not be repeated, and activates a side that this run did not make active.
    pub(super) fn judge_repeated_activation(&self, index: StepIndex) -> Option<Verdict> {
        let work = self.work(index);
        if work.idempotent || !matches!(work.action, Action::Command(_)) {
            return None;
        }
        let changes = self.service_changes(index);
        let is_repeated = |change: &&Change| {
            self.services.side(&change.service, &change.region).is_some_and(|side| {
                let is_active = matches!(
                    self.earlier_activity(index, change, &changes).unwrap_or(&side.activity),
                    Activity::Active
                        | Activity::Unknown(
                            Doubt::Drift { found_active: true } | Doubt::Restored { was_active: Some(true) }
                        )
                );
                change.activates && is_active && !side.is_activated_by(&self.run.id)
            })
        };
        let Change { service, region, .. } = changes.iter().find(is_repeated)?;
        let ask =
            self.ask_unless_overridden(index, LimitWarning::new(service, region, Breach::AlreadyActive))?;
        if work.probe.is_none() || self.direction(index) == Direction::Undo {
            return Some(ask);
        }
        Some(match self.run.steps[index].probing.as_ref().map(|asked| asked.answer) {
            None => Verdict::Probe(index),
            Some(None) => Verdict::Wait(awaits_own_probe()),
            Some(Some(ProbeAnswer::Happened)) => Verdict::Confirmed,
            Some(Some(_)) => ask,
        })
    }
}

pub(super) fn awaits_own_probe() -> Blocker {
    Blocker::Guard("its probe is asked first, because the service is active there already".into())
}
