//! Records the wish for a restart, and takes the steps that the pilot orders for it.

use baton_plan::managed::{Capability, Job};

use crate::log::{Mode, Moment, Rejection, Request};
use crate::managed::{Next, Phase, Restart, RestartEnd, RestartStep, Task, Topology, Turn};
use crate::services::managed::ManagedService;
use crate::state::State;
use crate::wording::Term;

impl State {
    /// The other managed services with a side on the host of this side.
    pub fn neighbours(&self, service: &ManagedService<'_>, region: &str) -> Vec<ManagedService<'_>> {
        self.records().neighbours(service, region)
    }

    /// Whether a restart of this service or of a neighbour is taking a side away.
    pub fn is_leaving(&self, service: &ManagedService<'_>, region: &str) -> bool {
        self.records().is_leaving(service, region)
    }

    /// Whether `maintain` has failed on the host of a side, and no person has continued or canceled.
    pub fn is_unrepaired(&self, service: &ManagedService<'_>, region: &str) -> bool {
        self.records().is_unrepaired(service, region)
    }

    /// The same wish changes nothing while its restart goes on, and continues one that has stopped.
    pub(super) fn begin_restart(
        &mut self,
        at: Moment,
        operator: &str,
        name: &str,
        maintains: bool,
    ) -> Result<(), Rejection> {
        let service = self.require_managed(name)?;
        let left = match service.record.restart.as_ref().filter(|earlier| earlier.maintains == maintains) {
            Some(Restart { end: None, .. }) => return Ok(()),
            Some(Restart { end: Some(RestartEnd::Stopped(_)), left, .. }) => left.clone(),
            _ => service.file.sides.iter().map(|side| side.region.clone()).collect(),
        };
        if let Some(why) = self.restart_refusal(&service, maintains) {
            return Err(Rejection::Refused(format!("{name} was not restarted, because {why}")));
        }
        // Only another `maintain` may be able to repair that side, so it need not be whole first.
        let failed = service.record.restart.as_ref().filter(|_| maintains).and_then(Restart::failed_turn);
        let turn = failed
            .filter(|turn| !service.takes_traffic(&turn.side))
            .map(|turn| Turn { phase: Phase::Leaving, ..turn.clone() });
        let restart = Restart {
            operator: operator.to_owned(),
            maintains,
            left,
            turn,
            since_ms: at.stamp.time_ms,
            failure: None,
            end: None,
        };
        if maintains {
            self.services.note_maintenance(name);
        }
        self.services.change_managed(at, name, None, |record| record.restart = Some(restart));
        Ok(())
    }

    /// The pilot judges the servers, once it has examined them again.
    fn restart_refusal(&self, service: &ManagedService<'_>, maintains: bool) -> Option<String> {
        let ManagedService { name, file, record, .. } = service;
        let successors = file.sides.iter().filter(|side| side.may_take_over).count();
        let maintained = self.records().maintained_service().filter(|other| maintains || other == name);
        Some(if file.has_members() {
            "its sides restart their own members, as with `patronictl restart`".to_owned()
        } else if record.open_restart().is_some() {
            format!("another restart is under way; wait for it, or run `{}`", Next::CancelRestart(name))
        } else if let Some(other) = maintained {
            format!("a host of {other} is being maintained; wait for that, or see `baton status {other}`")
        } else if let Some((run, _)) = record.tasks.iter().find(|(_, task)| task.is_for_restart) {
            format!("{run} has not ended; wait for it")
        } else if record.pause.is_some() {
            format!("it is paused; run `{}` first", Next::Resume(name))
        } else if self.automations.off().is_some() {
            format!("automation is off; run `{}` first", Next::EnableAutomation)
        } else if maintains && !file.can_maintain() {
            "its file has no `maintain` under `commands`; add that, and apply the file".to_owned()
        } else if !maintains && service.topology == Topology::ActiveActive {
            "Baton cannot stop its servers; let the command `maintain` restart them, and give `--maintain`"
                .to_owned()
        } else if !file.can(Capability::Restart) {
            "it has the driver of an earlier release; apply its file again".to_owned()
        } else if file.beside.is_some() && file.has_running_spares {
            "it runs beside another service; restart its spare by hand, move both there, and restart the other side".to_owned()
        } else if let Some(other) = &file.beside {
            format!("it runs beside {other}; a restart or a move of that restarts it too")
        } else if successors < 2 {
            "no other side may take over; pause it, and restart its servers yourself".to_owned()
        } else if successors == 2 && !file.may_commit_alone() {
            format!(
                "`commit-alone: false` would let its commits wait for the only {}; remove that, or add a side",
                Term::Replica.text(self.rules())
            )
        } else {
            return None;
        })
    }

    /// A command that has begun goes on.
    pub(super) fn cancel_restart(&mut self, at: Moment, name: &str) -> Result<(), Rejection> {
        let restart = &self.require_managed(name)?.record.restart;
        if !matches!(
            restart,
            Some(Restart { end: None | Some(RestartEnd::Stopped(_) | RestartEnd::Canceled), .. })
        ) {
            return Err(Rejection::Refused(format!("{name} has no restart to cancel")));
        }
        self.change_restart(at, name, |restart| restart.end = Some(RestartEnd::Canceled));
        Ok(())
    }

    pub(super) fn continue_restart(
        &mut self,
        at: Moment,
        name: &str,
        step: &RestartStep,
        salt: &str,
    ) -> Result<(), Rejection> {
        let service = self.require_managed(name)?;
        let refusal = || Rejection::Refused(format!("the restart of {name} does not allow {step:?} now"));
        let restart = service.record.open_restart().ok_or_else(refusal)?;
        let request = Request::new("", &restart.operator);
        let task = |job: Job, side: &str| Task {
            is_for_restart: true,
            ..Task::new(job, service.primary().unwrap_or(side), side, at.stamp.time_ms)
        };
        match (step, &restart.turn) {
            (RestartStep::Choose(side), None) if !restart.is_done(side) => {
                let known = service.findings(side).map(|finding| finding.name.clone()).collect();
                let others = if restart.maintains { self.neighbours(&service, side) } else { Vec::new() };
                let serving = others
                    .iter()
                    .chain([&service])
                    .filter(|one| one.record.sides[side].share.is_in() == Some(true));
                for name in Vec::from_iter(serving.map(|one| one.name.to_owned())) {
                    self.change_share(at, None, (&name, side), 0, salt)?;
                    self.services.change_managed(at, &name, None, |record| record.excuse_drain(side));
                }
                let turn = Turn { side: side.clone(), known, phase: Phase::Leaving };
                self.change_restart(at, name, |restart| restart.turn = Some(turn));
            }
            (RestartStep::Stop, Some(Turn { side, phase: Phase::Leaving, .. })) => {
                let task = task(Job::Stop, side);
                self.change_restart(at, name, |restart| restart.enter(Phase::Stopping));
                self.start_task(at, &request, name, task, Mode::Graceful, salt)?;
            }
            (RestartStep::Move(side), None) if self.managed_move(name).is_none() => {
                self.require_side(name, side)?;
                let task = task(Job::Move, side);
                self.start_task(at, &request, name, task, Mode::Graceful, salt)?;
            }
            (RestartStep::Pass, _) if restart.maintained_side(at.stamp.time_ms).is_none() => {
                self.change_restart(at, name, |restart| {
                    (restart.turn, restart.failure) = (None, None);
                    restart.end = restart.left.is_empty().then_some(RestartEnd::Succeeded);
                });
            }
            (RestartStep::GiveUp(why), turn) => {
                let has_begun = turn.is_some() || restart.left.len() < service.file.sides.len();
                let end = if has_begun { RestartEnd::Stopped } else { RestartEnd::Refused };
                self.change_restart(at, name, |restart| restart.end = Some(end(why.clone())));
            }
            _ => return Err(refusal()),
        }
        Ok(())
    }

    fn change_restart(&mut self, at: Moment, name: &str, change: impl FnOnce(&mut Restart)) {
        self.services.change_managed(at, name, None, |record| {
            record.change_restart(|restart| {
                restart.since_ms = at.stamp.time_ms;
                change(restart);
            });
        });
    }
}
