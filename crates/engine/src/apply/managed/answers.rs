//! Records the answers of `status` and `examine`, the progress of other verbs, the results of a rescue, and the state of entry points.

use baton_plan::finding::Finding;
use baton_plan::managed::Capability;

use crate::log::{Answer, Moment, Reply, Stamp};
use crate::managed::{
    EntryPoint, Observation, PoolerState, ProgressReport, Status, Surroundings, Transfer, TransferResult,
};
use crate::state::State;

impl State {
    pub(crate) fn record_status(
        &mut self,
        at: Moment,
        (name, region): (&str, &str),
        asked: Stamp,
        answer: &Result<Status, String>,
    ) -> Reply {
        let (service, rules) = (self.require_managed(name)?, self.rules());
        let surroundings = Surroundings {
            is_open: service.file.has_data() && service.is_open(region),
            unserved_ms: service.unserved_after_ms(region, answer.as_ref().ok()),
            may_start_writing: rules.doubts_unseen_starts() && !service.file.can(Capability::ReadOnlyStart),
            has_exact_end: match rules.stores_drivers() {
                true => service.file.can(Capability::ExactPosition),
                false => service.file.has_verbs_of_0_7(),
            },
        };
        let was_promoting = service.record.is_promoting() && service.primary() == Some(region);
        let (is_watched, lossy_elections) = (service.file.is_watched, service.record.history.lossy_elections);
        self.services.change_managed(at, name, Some("its status"), |record| {
            if is_watched {
                record.forget_divergence(region);
            }
            record.note_status(region, answer.clone(), surroundings, asked, at.stamp, rules);
            if rules.records_entry_points() {
                record.note_arrival();
            }
        });
        if self.require_managed(name)?.record.history.lossy_elections > lossy_elections {
            self.services.change_clients(name, |clients| clients.note_lossy_election(at.stamp.wall_ms));
        }
        if was_promoting
            && rules.keeps_whole_losses()
            && let Some((run, loss_ms)) = self.late_promotion(name, region)
        {
            self.services.change_clients(name, |clients| clients.note_late_promotion(&run, loss_ms));
        }
        Ok(Answer::Done)
    }

    pub(crate) fn record_findings(
        &mut self,
        at: Moment,
        (name, region): (&str, &str),
        asked_ms: u64,
        answer: &Result<Vec<Finding>, String>,
    ) -> Reply {
        let rules = self.require_managed(name)?.rules;
        self.services.change_managed(at, name, None, |record| {
            record.note_findings(region, answer.clone(), asked_ms, at.stamp.time_ms, rules)
        });
        Ok(Answer::Done)
    }

    pub(crate) fn record_progress(
        &mut self,
        at: Moment,
        name: &str,
        token: u64,
        report: &ProgressReport,
    ) -> Reply {
        self.require_managed(name)?;
        self.services.change_managed(at, name, None, |record| {
            record.note_progress(token, report.clone(), at.stamp.time_ms)
        });
        Ok(Answer::Done)
    }

    pub(crate) fn record_pooler(
        &mut self,
        at: Moment,
        name: &str,
        index: usize,
        state: &PoolerState,
    ) -> Reply {
        self.require_managed(name)?;
        self.services.change_managed(at, name, None, |record| record.note_pooler(index, state.clone()));
        Ok(Answer::Done)
    }

    pub(crate) fn record_entry_point(
        &mut self,
        at: Moment,
        name: &str,
        entry_point: &EntryPoint,
        seen: Option<&Observation>,
    ) -> Reply {
        let service = self.require_managed(name)?;
        let seen = seen.filter(|_| service.can_observe(entry_point));
        self.services.change_managed(at, name, None, |record| record.note_entry_point(entry_point, seen));
        Ok(Answer::Done)
    }

    pub(crate) fn record_rescue(
        &mut self,
        at: Moment,
        name: &str,
        transfer: &Transfer,
        result: &TransferResult,
    ) -> Reply {
        self.require_managed(name)?;
        self.services
            .change_managed(at, name, None, |record| record.note_transfer(transfer, result, at.stamp));
        Ok(Answer::Done)
    }

    /// The run and its announced loss, if a side has become the primary only after the end of that run.
    fn late_promotion(&self, name: &str, region: &str) -> Option<(String, Option<u64>)> {
        let record = self.service(name)?.1.managed()?;
        let is_open = record.is_promoting() || record.tasks.values().any(|task| task.loss_ms.is_some());
        if is_open || record.primary.as_deref() != Some(region) {
            return None;
        }
        let last = record.ended.iter().rfind(|ended| ended.task.loss_ms.is_some())?;
        Some((last.run.clone(), last.task.loss_ms?))
            .filter(|(_, loss_ms)| last.task.from != region || *loss_ms != Some(0))
    }
}
