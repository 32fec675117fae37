//! Registers a managed service, and keeps the record that other features read in step with it.

use baton_plan::finding::Finding;
use baton_plan::managed::Job;
use baton_plan::service::Service;
use baton_plan::since::Rules;

use crate::log::Moment;
use crate::managed::{ManagedState, Relation, Task, Topology};
use crate::services::state::{Activity, Doubt, Services};

impl Services {
    /// The service and the task of a run.
    pub(crate) fn task<'a>(&self, plan: &'a str, run: &str) -> Option<(&'a str, &Task)> {
        let (name, _) = Job::of_plan(plan)?;
        Some((name, self.by_name.get(name)?.managed()?.tasks.get(run)?))
    }

    pub(crate) fn is_managed(&self, name: &str) -> bool {
        self.by_name.get(name).is_some_and(|record| record.managed.is_some())
    }

    pub(crate) fn note_maintenance(&mut self, name: &str) {
        self.maintained = Some(name.to_owned());
    }

    /// Changes the record of a managed service. The sides that other features read follow its primary, or its shares.
    pub(crate) fn change_managed(
        &mut self,
        at: Moment,
        name: &str,
        by: Option<&str>,
        change: impl FnOnce(&mut ManagedState),
    ) {
        let Some(record) = self.get_mut(name) else { return };
        let Some(managed) = record.managed.as_mut() else { return };
        let before = digest(managed);
        change(managed);
        record.generation += u64::from(digest(managed) != before);
        let activity = |region: &String| {
            let is_in = managed.sides.get(region).and_then(|side| side.share.is_in());
            let is_active = is_in.or(managed.primary.as_ref().map(|primary| primary == region));
            is_active.map_or(Activity::Unknown(Doubt::Restored { was_active: None }), Activity::of)
        };
        for (region, activity) in
            Vec::from_iter(record.sides.keys().map(|region| (region.clone(), activity(region))))
        {
            if record.sides[&region].activity != activity {
                record.change(at, &region, by, |side| {
                    side.activate(at);
                    side.activity = activity;
                });
            }
        }
    }

    /// Follows the file of a service. One that becomes managed keeps its active side.
    pub(crate) fn register_managed(&mut self, at: Moment, service: &Service, is_new: bool, rules: Rules) {
        let name = &service.about.name;
        let Some(record) = self.get_mut(name) else { return };
        let Some(file) = service.managed.as_deref() else { return record.managed = None };
        let mut standing = record.sides.iter().filter(|(_, side)| side.may_be_active());
        let only = standing
            .next()
            .filter(|(_, side)| !is_new && side.activity == Activity::Active && standing.next().is_none());
        let primary = only
            .filter(|_| record.managed.is_none() && Topology::of(service) != Some(Topology::ActiveActive))
            .map(|(region, _)| region.clone());
        (record.outage, record.managed) = (None, record.managed.take().or(Some(Box::default())));
        record.sides.values_mut().for_each(|side| (side.isolated_by, side.is_isolated) = (None, false));
        let diverged = record.sides.iter_mut().filter_map(|(region, side)| {
            std::mem::take(&mut side.history.has_own_writes).then(|| region.clone())
        });
        let diverged = Vec::from_iter(diverged);
        self.change_managed(at, name, None, |managed| {
            if rules.restarts_added_sides() {
                managed.add_to_restart(file);
            }
            managed.register(file, at.stamp.time_ms, rules);
            if let Some(primary) = &primary {
                managed.set_primary(primary);
            }
            managed
                .sides
                .iter_mut()
                .filter(|(region, _)| diverged.contains(region))
                .for_each(|(_, side)| side.relation = Relation::Diverged);
        });
    }
}

/// The facts to which an order of the pilot is tied. Positions and times change all the time, and the guard checks them.
fn digest(record: &ManagedState) -> impl PartialEq + use<> {
    let sides = record.sides.values().map(|side| {
        let answer = side
            .status
            .as_ref()
            .filter(|_| side.failure.is_none())
            .map(|status| (status.role, status.follows, status.commits, status.awaits.clone()));
        let findings = Vec::from_iter(side.examination.findings.iter().map(Finding::subject));
        let share = (side.share.percent, side.share.drained_by.is_some(), side.share.is_sick);
        (answer, side.is_current(), side.relation, side.has_all_data, side.may_discard, share, findings)
    });
    (
        record.primary.clone(),
        record.pause.is_some(),
        record.restart.clone(),
        Vec::from_iter(record.tasks.iter().map(|(run, task)| (run.clone(), task.clearance))),
        Vec::from_iter(sides),
    )
}
