//! Registers and deletes managed services. Their plans belong to them, and nothing else may start or change those.

use baton_plan::automation::Kind;
use baton_plan::managed::{FROM, Job, Managed, ManagedSide, TO};
use baton_plan::service::{Service, lock_of_service};
use baton_plan::shell::quoted;
use baton_plan::{Automation, Plan};

use crate::apply::start::Start;
use crate::log::{Answer, Moment, Rejection, Reply, Request};
use crate::managed::{Next, NextFile, Role, Topology};
use crate::plans::document::{ChangeSet, Conflict, Document, DocumentId, DocumentKind};
use crate::plans::kind::PlanKind;
use crate::run::intent::changed_services;
use crate::run::state::Run;
use crate::services::managed::ManagedService;
use crate::state::State;
use crate::wording::Term;

fn belongs(plan: &str, service: &str, advice: &str) -> Rejection {
    Rejection::Refused(format!("plan `{plan}` belongs to the managed service `{service}`; {advice}"))
}

/// The side in a region, unless a new file keeps it with its agent.
fn lost_side<'a>(
    service: &ManagedService<'a>,
    region: &str,
    new: Option<&Managed>,
) -> Option<&'a ManagedSide> {
    let agent = new.and_then(|new| new.side(region)).map(|side| &side.agent);
    service.file.side(region).filter(|side| Some(&side.agent) != agent)
}

/// Refuses to forget a host that may still run `maintain`, or reboot. That outlasts the restart and its run.
fn require_maintained_side(service: &ManagedService<'_>, new: Option<&Managed>) -> Result<(), Rejection> {
    let region =
        service.record.restart.as_ref().and_then(|restart| restart.maintained_side(service.now.time_ms));
    match region
        .filter(|region| service.is_maintained(region))
        .and_then(|region| lost_side(service, region, new))
    {
        Some(ManagedSide { region, agent, .. }) => Err(Rejection::Refused(format!(
            "`{}` must keep its host in {region} until ten seconds after the end of `maintain`; wait, or run `baton agent remove {} --reason \"…\"` if that host is off",
            service.name,
            quoted(agent)
        ))),
        None => Ok(()),
    }
}

/// Refuses to remove the copies that follow, and to keep only those that do not. A new side may replace them.
fn require_last_copy(service: &ManagedService<'_>, new: &Managed) -> Result<(), Rejection> {
    let is_usable = |side: &&ManagedSide| side.may_take_over && service.follows(&side.region);
    let is_new = |side: &ManagedSide| service.file.side(&side.region).is_none();
    let removed = service.file.sides.iter().filter(is_usable).find(|side| new.side(&side.region).is_none());
    match removed {
        Some(ManagedSide { region, .. })
            if service.record.pause.is_none()
                && !new.sides.iter().any(|side| is_usable(&side) || is_new(side)) =>
        {
            Err(Rejection::Refused(format!(
                "the file removes {region}, and leaves `{}` no {} that could take over; wait until another one follows, or run `baton service pause {0}` first",
                service.name,
                Term::Replica.text(service.rules)
            )))
        }
        _ => Ok(()),
    }
}

impl State {
    /// The managed service for which a plan was generated.
    pub fn owner_of_plan(&self, plan: &str) -> Option<&str> {
        self.records().owner_of_plan(plan).map(|service| service.name)
    }

    /// Refuses to replace or delete a generated plan.
    pub(crate) fn require_unowned(&self, plan: &str) -> Result<(), Rejection> {
        self.owner_of_plan(plan)
            .map_or(Ok(()), |service| Err(belongs(plan, service, "change the file of the service instead")))
    }

    /// Refuses a run that would change a managed service past its pilot. A drill of its move only checks the sides.
    pub(crate) fn require_unmanaged(&self, run: &Run, start: &Start<'_>) -> Result<(), Rejection> {
        if let Some(name) =
            changed_services(run, &self.plans).into_iter().find(|name| self.services.is_managed(name))
        {
            return Err(Rejection::Refused(format!(
                "plan `{}` would change `{name}`, which Baton manages; move it with `baton service move {name} --to REGION`",
                run.plan
            )));
        }
        let is_plain_drill = start.drill && start.params.keys().all(|name| name == FROM || name == TO);
        for plan in run.pins.keys().chain([&run.plan]).filter(|_| start.task.is_none()) {
            if let Some(name) =
                self.owner_of_plan(plan).filter(|name| !(is_plain_drill && *plan == Job::Move.plan(name)))
            {
                let advice = format!(
                    "Baton starts it when it is needed, and `baton service move {name} --to REGION` asks for a move"
                );
                return Err(belongs(plan, name, &advice));
            }
        }
        Ok(())
    }

    /// Refuses a decision about a run of a managed service.
    pub(crate) fn require_own_run(&self, id: &str) -> Result<(), Rejection> {
        let run = self.run(id)?;
        self.owner_of_plan(&run.plan).filter(|_| !run.drill).map_or(Ok(()), |name| {
            Err(belongs(
                &run.plan,
                name,
                &format!(
                    "its runs can only be canceled, and `baton service show {name}` says what happens next"
                ),
            ))
        })
    }

    /// The plans of an apply whose names a managed service has afterwards.
    pub(crate) fn owned_plans_in(&self, changes: &ChangeSet) -> Vec<Conflict> {
        let stored = changes.stored.iter().filter(|(document, _)| matches!(document, Document::Plan(_)));
        let plans = stored.map(|(document, _)| document.id()).chain(changes.unchanged.iter().cloned());
        let conflicts = plans.filter(|id| id.kind == DocumentKind::Plan).filter_map(|id| {
            Some(Conflict::of(&id, belongs(&id.name, self.owner_of_plan(&id.name)?, "remove this file")))
        });
        conflicts.collect()
    }

    /// Refuses a file that would take a plan of somebody else, remove the primary, or change a service under a run.
    pub(crate) fn check_managed_file(&self, new: &Service) -> Result<(), Rejection> {
        let name = &new.about.name;
        if self.rules().owns_servers() {
            self.require_own_servers(new)?;
        }
        if let Some(file) = new.managed.as_deref().filter(|_| self.rules().matches_hosts()) {
            self.require_matching_hosts(name, file)?;
        }
        let refuse = |why: String| Err(Rejection::Refused(why));
        let old = self.service(name).map(|(old, _)| old);
        let is_own = |plan: &Plan| {
            self.owner_of_plan(&plan.name).is_some()
                || plan.changed_services().contains(&**name)
                || old.is_some_and(|old| old.plans().any(|own| *own == plan.name))
        };
        let mut taken = new.generated_plans().iter().filter_map(|plan| self.newest_version(&plan.name));
        if let Some(other) = taken.find(|other| !is_own(&other.plan)) {
            let plan = &other.plan.name;
            return refuse(format!(
                "the service needs the name `{plan}` for a plan of its own; delete that plan with `baton plan delete {plan}`, or rename the service"
            ));
        }
        if new.is_watched() || self.is_watched(name) {
            return self.check_change_of_mode(new);
        }
        let managed = self.records().managed(name);
        let holder = self.locks.holder(self.rules(), &lock_of_service(name)).map(|lock| &lock.owner.run);
        let moves = managed
            .iter()
            .flat_map(|service| &service.record.tasks)
            .filter(|(_, task)| task.job == Job::Move || new.managed.is_none());
        if let Some(run) = holder.or(moves.map(|(run, _)| run).next()) {
            return refuse(format!(
                "{run} is changing service `{name}`; wait for its end with `baton run wait {run}`"
            ));
        }
        let Some(service) = managed else {
            return self
                .records()
                .require_active_regions(new)
                .and_then(|()| self.records().check_lease_change(name, Some(new)))
                .and_then(|()| self.records().check_new_sides(new));
        };
        if let Some(primary) =
            service.primary().filter(|primary| !new.regions.iter().any(|region| region == primary))
        {
            return refuse(format!(
                "the primary of `{name}` is in {primary}, so that side cannot be removed; move the service first"
            ));
        }
        // The restart would go on with the next host, while this one may still be stopped.
        if let Some(turn) = service.record.open_restart().and_then(|restart| restart.turn.as_ref())
            && lost_side(&service, &turn.side, new.managed.as_deref()).is_some()
        {
            return refuse(format!(
                "`{name}` is being restarted in {}, so that side must keep its host; wait, or run `{}` first",
                turn.side,
                Next::CancelRestart(name)
            ));
        }
        require_maintained_side(&service, new.managed.as_deref())?;
        if let Some(new) = new.managed.as_deref().filter(|_| self.rules().keeps_last_copy()) {
            require_last_copy(&service, new)?;
        }
        if Topology::of(new).is_some_and(|new| {
            (new == Topology::ActiveActive) != (service.topology == Topology::ActiveActive)
        }) {
            return refuse(format!(
                "a service cannot gain or lose `drain`; delete it with `baton service delete {name}`, and apply the file again"
            ));
        }
        if new.managed.as_ref().is_some_and(|new| new.has_members() != service.file.has_members()) {
            return refuse(format!(
                "the sides of a service cannot become clusters, or stop being clusters; apply the file with `failover: watch` first, or delete it with `baton service delete {name}`"
            ));
        }
        let is_kept = |agent: &String| {
            new.managed.iter().flat_map(|new| &new.members).any(|member| member.agent == *agent)
        };
        if let Some((region, agent)) = service.record.sides.iter().find_map(|(region, side)| {
            Some((region, side.lost_actor.as_ref().filter(|agent| !is_kept(agent))?))
        }) {
            return refuse(format!(
                "{agent} may still be changing {name}; switch its host off, and first run `{}`",
                Next::DeclareOff(name, region)
            ));
        }
        let address = |file: &Managed| {
            let leader = service.server(service.primary()?)?;
            let side = file
                .servers_in(&leader.region)
                .find(|own| !file.has_members() || own.agent == leader.agent)?;
            Some(["host", "port"].map(|key| side.values.get(key).cloned()))
        };
        if service.record.pause.is_none()
            && new.managed.as_deref().is_some_and(|new| address(new) != address(service.file))
        {
            return refuse(format!(
                "the file changes the host or the port of the primary of `{name}`; if that is right, run `baton service pause {name}` first"
            ));
        }
        if let Some(new) = new.managed.as_deref().filter(|_| self.rules().binds_hosts()) {
            self.require_own_keepers(&service, new)?;
        }
        match service.lease {
            _ if new.managed.as_ref().is_some_and(|new| new.has_data() != service.file.has_data()) => {
                refuse(format!(
                    "a service cannot gain or lose `promote`; delete it with `baton service delete {name}`, and apply the file again"
                ))
            }
            Some(_) if new.managed.is_none() => self.records().check_lease_change(name, Some(new)),
            _ => self.records().check_new_sides(new),
        }
    }

    /// Replaces the generated plans of a service. A plan that a file has replaced meanwhile stays.
    pub(crate) fn replace_generated_plans(
        &mut self,
        at: Moment,
        request: &Request,
        name: &str,
        new: Option<(&Service, &str)>,
    ) {
        let kept = new.map_or(&[][..], |(service, _)| service.generated_plans());
        let old = self.service(name).map_or(&[][..], |(old, _)| old.generated_plans());
        let is_registered =
            |plan: &&Plan| self.newest_version(&plan.name).is_some_and(|newest| newest.plan == **plan);
        let gone =
            old.iter().filter(is_registered).filter(|plan| kept.iter().all(|own| own.name != plan.name));
        for plan in Vec::from_iter(gone.map(|plan| plan.name.clone())) {
            self.mark_deleted(at.stamp.time_ms, &plan);
        }
        for plan in kept {
            self.replace_plan(at, request, plan, new.map_or("", |(_, source)| source));
            if !self.rules().has_many_services() {
                self.empty_deleted_plans();
            }
            self.sets.remove(&DocumentKind::Plan.id(&plan.name));
        }
    }

    /// Releases the servers of a managed service, and ends its lease. The service is then deleted, or gets the `next` file.
    /// Each step that has to wait calls this again.
    pub(crate) fn release_managed(
        &mut self,
        at: Moment,
        name: &str,
        next: Option<Box<NextFile>>,
    ) -> Result<(), Rejection> {
        if !self.is_watched(name) && !self.end_management(at, name, next.clone())? {
            return Ok(());
        }
        self.replace_generated_plans(at, &Request::new("", ""), name, None);
        if let Some(next) = next {
            let NextFile { service, source, operator } = *next;
            self.services.keep_only_reports(at, name, true);
            // Another service may have taken one of its new sides meanwhile.
            if self
                .store_automation(at, &Request::new("", &operator), &Automation::Service(service), &source)
                .is_ok()
            {
                return Ok(());
            }
        }
        self.services.delete(name);
        self.forget_automation(Kind::Service, name);
        Ok(())
    }

    /// False while a server is not released, or a keeper has not opened its ports.
    fn end_management(
        &mut self,
        at: Moment,
        name: &str,
        next: Option<Box<NextFile>>,
    ) -> Result<bool, Rejection> {
        let Some((service, record)) = self.service(name) else { return Ok(true) };
        if let Some(run) = record.managed().and_then(|managed| managed.tasks.keys().next()) {
            return Err(Rejection::Refused(format!(
                "service `{name}` cannot be {} while {run} changes it; run `baton service pause {name}`, and wait for the run's end",
                if next.is_some() { "released" } else { "deleted" }
            )));
        }
        self.records().managed(name).map_or(Ok(()), |service| require_maintained_side(&service, None))?;
        // A keeper may still fence one of them, which the record has not known since Baton began to watch.
        if let Some(managed) = self.records().managed(name).filter(|_| record.watch().is_some())
            && managed.record.sides.keys().filter(|side| managed.role(side) == Some(Role::Primary)).count()
                > 1
        {
            return Err(Rejection::Refused(format!(
                "service `{name}` has two primaries, and both would take writes without Baton; stop one of them first"
            )));
        }
        let mut unleased = service.clone();
        unleased.lease_ms = None;
        self.records().check_lease_change(name, Some(&unleased))?;
        self.services.change_managed(at, name, None, |record| record.next_file = next);
        if !self.release_servers(at, name) {
            return Ok(false);
        }
        self.services.register_lease(at, &unleased, self.tokens, self.rules());
        Ok(self.service(name).is_none_or(|(_, record)| record.lease().is_none()))
    }

    /// True once no side is left to release. A repeated deletion gives up the sides on which that cannot work.
    /// A repeated `apply` tries them again, because programs repeat it without a person.
    fn release_servers(&mut self, at: Moment, name: &str) -> bool {
        let Some(service) = self.records().managed(name).filter(|service| service.file.release.is_some())
        else {
            return true;
        };
        let left = service.record.sides.iter().filter(|(region, side)| match &service.record.unreleased {
            None => side.status.is_some(),
            Some(left) if service.record.is_going_down() => left.contains_key(*region),
            Some(left) => left.get(*region) == Some(&None) && service.role(region).is_some(),
        });
        // The end of the lease forgets which hosts are off.
        let left =
            left.filter(|(region, _)| !(service.record.is_going_down() && service.is_declared_off(region)));
        let left = left.map(|(region, _)| region.clone()).collect();
        self.services.change_managed(at, name, None, |record| record.await_release(left));
        self.records()
            .managed(name)
            .is_none_or(|service| service.due_releases().is_empty() && service.unheard_keeper().is_none())
    }

    pub(crate) fn record_release(
        &mut self,
        at: Moment,
        name: &str,
        region: &str,
        failure: Option<&String>,
    ) -> Reply {
        self.require_managed(name)?;
        self.services.change_managed(at, name, None, |record| record.note_release(region, failure));
        self.finish_deletion(at, name);
        Ok(Answer::Done)
    }

    /// Continues a deletion once the servers are released, and again once the lease has ended.
    pub(crate) fn finish_deletion(&mut self, at: Moment, name: &str) {
        let is_due = self.records().managed(name).is_some_and(|service| match service.lease {
            Some(lease) => {
                lease.lasts_ms().is_some()
                    && service.record.unreleased.is_some()
                    && service.due_releases().is_empty()
            }
            None => service.file.has_data(),
        });
        if is_due {
            let next = self.records().managed(name).and_then(|service| service.record.next_file.clone());
            let _ = self.release_managed(at, name, next);
        }
    }

    /// The documents that have operated a service before it was managed.
    pub fn leftovers(&self, name: &str) -> Vec<DocumentId> {
        let plans =
            self.plans_changing(name).into_iter().filter(|plan| PlanKind::of(plan) == PlanKind::Registered);
        let plans = Vec::from_iter(plans.filter(|plan| self.owner_of_plan(plan).is_none()));
        let triggers = self.automations.of_kind(Kind::Trigger).filter(|(_, one)| {
            one.trigger()
                .map(|trigger| &trigger.then.plan)
                .is_some_and(|plan| plans.contains(plan) || self.owner_of_plan(plan) == Some(name))
                || one.automation.service_condition().is_some_and(|condition| condition.service == name)
        });
        let mut all = Vec::from_iter(triggers.map(|(own, _)| DocumentKind::Trigger.id(own)));
        if self.automations.dataset(name).is_some() && self.service_of(name).is_none() {
            all.push(DocumentKind::Dataset.id(name));
        }
        all.extend(plans.iter().map(|plan| DocumentKind::Plan.id(plan)));
        all.sort_by(|one, other| other.cmp(one));
        all
    }
}
