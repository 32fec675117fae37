//! Connects a run that has ended with the outages of its services.

use baton_plan::managed::Job;

use crate::clients::EndedRun;
use crate::managed::Task;
use crate::run::intent::changed_services;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// `task` is the one that the run had, with its service.
    pub(super) fn note_in_outages(&mut self, task: Option<(String, Task)>) {
        if !self.rules.watches_clients() {
            return;
        }
        let further_losses = task.as_ref().map(|(_, task)| task.further_losses.clone()).unwrap_or_default();
        let rescued_bytes = task.as_ref().map_or(0, |(_, task)| task.rescued_bytes);
        let managed = task
            .filter(|(_, task)| matches!(task.job, Job::Move | Job::Admit) || task.side == task.from)
            .map(|(name, _)| name);
        let names = changed_services(self.run, self.plans).into_iter().map(str::to_owned).chain(managed);
        let began_wall_ms = self.run.started.stamp.wall_ms;
        for name in Vec::from_iter(names) {
            let Some((service, record)) = self.records().find(&name) else { continue };
            let own =
                self.run.promotions.iter().filter(|one| one.data == name || service.data.contains(&one.data));
            let losses = own.map(|one| one.loss_ms.map(|ms| ms.max(one.loss_if_writing_ms.unwrap_or(0))));
            let announced_ms = losses.max_by_key(|ms| ms.unwrap_or(u64::MAX));
            let outage =
                record.clients().outages.iter().rfind(|one| one.overlaps(began_wall_ms, began_wall_ms));
            // A client knows better than a trigger when the outage began.
            let of_trigger =
                self.run.outage_began_wall_ms.filter(|_| outage.is_none() || service.canary.is_none());
            self.run.outage_began_wall_ms =
                outage.map(|one| one.began_wall_ms).into_iter().chain(of_trigger).min();
            let ended_wall_ms = self.at.stamp.wall_ms;
            let run = EndedRun {
                id: self.run.id.clone(),
                began_wall_ms,
                ended_wall_ms,
                announced_ms,
                further_losses: further_losses.clone(),
                rescued_bytes,
            };
            self.services.change_clients(&name, |clients| clients.note_run(run, self.rules));
        }
    }
}
