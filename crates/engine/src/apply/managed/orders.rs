//! Carries out the pilot's orders as far as they are safe.

use std::collections::BTreeMap;

use baton_lease::Lease;
use baton_plan::automation::{Kind, NotificationEvent};
use baton_plan::managed::{COMMITS, COPIES, DISCARD, FROM, Job, RUNNER, SHARE, TO, Verb};
use baton_plan::plan::StepIndex;
use baton_plan::service::ServiceDefault;

use crate::apply::start::Start;
use crate::log::{Answer, Mode, Moment, Rejection, Reply, Request, SYSTEM_OPERATOR, Stamp};
use crate::managed::{Commits, EndedTask, Order, Question, Relation, Report, Role, SideState, Task};
use crate::run::state::{Heading, Run};
use crate::services::managed::ManagedService;
use crate::state::State;
use crate::triggers::message::NotificationMessage;
use crate::wording::Term;

impl State {
    /// A managed service at this time, which is not before the last entry.
    pub fn managed(&self, name: &str, now: Stamp) -> Option<ManagedService<'_>> {
        let mut service = self.records().managed(name)?;
        service.now = Stamp { time_ms: now.time_ms.max(self.stamp.time_ms), ..now };
        Some(service)
    }

    pub(super) fn require_managed(&self, name: &str) -> Result<ManagedService<'_>, Rejection> {
        self.registered(Kind::Service, name)?;
        let why = || {
            format!(
                "service `{name}` has no `sides`, so Baton does not manage it; disable its triggers instead"
            )
        };
        self.records().managed(name).ok_or_else(|| Rejection::Refused(why()))
    }

    /// The plan whose operators steer a managed service, and whose followers get its pages.
    pub fn move_plan_of(&self, name: &str) -> String {
        let own = self.service(name).and_then(|(service, _)| service.move_plan.clone());
        own.unwrap_or_else(|| Job::Move.plan(name))
    }

    /// Whether a run is in the state, and is neither being canceled nor failing.
    pub fn goes_on(&self, run: &str) -> bool {
        self.runs.get(run).is_some_and(|run| run.heading() == Heading::Through)
    }

    /// The run of a `follow` that has outlasted the silence of its agent, and its step. The run has ended, and nobody has stopped the attempt.
    pub fn abandoned_follow(&self, service: &ManagedService<'_>, region: &str) -> Option<(&Run, StepIndex)> {
        let (token, _) =
            service.record.sides.get(region)?.attempts.iter().find(|(_, verb)| **verb == Verb::Follow)?;
        let (id, index) =
            service.file.servers_in(region).find_map(|server| service.agent_of(server)?.open.get(token))?;
        let run = self
            .runs
            .get(id)
            .filter(|_| self.rules().records_progress() && !service.record.tasks.contains_key(id))?;
        (!run.steps[*index].attempt()?.stopping).then_some((&**run, *index))
    }

    /// The planned move of a service, from the moment at which it is about to stop the primary.
    pub fn switchover(&self, name: &str) -> Option<&Task> {
        let (id, task) = self.managed_move(name)?;
        let (before, _) = self.steps_around(id, Verb::Stop)?;
        (self.runs[id].mode == Mode::Graceful && before.iter().all(|step| step.status.is_settled()))
            .then_some(task)
    }

    /// Whether a run of a managed service has failed like the one before it. The service's question covers both.
    pub(crate) fn is_repeated_failure(&self, run: &Run) -> bool {
        let ended =
            self.records().owner_of_plan(&run.plan).into_iter().flat_map(|service| &service.record.ended);
        let mut own =
            ended.rev().filter(|one| Job::of_plan(&run.plan).is_some_and(|(_, job)| job == one.task.job));
        own.next().is_some_and(|last| last.run == run.id && last.failure.is_some() && last.task.is_automatic)
            && own.next().is_some_and(EndedTask::has_failed)
    }

    /// Carries out orders, unless the service has changed since the pilot read it.
    pub(crate) fn steer(
        &mut self,
        at: Moment,
        name: &str,
        generation: u64,
        orders: &[Order],
        salt: &str,
    ) -> Reply {
        self.require_managed(name)?;
        if self.service(name).is_none_or(|(_, record)| record.generation != generation) {
            return Err(Rejection::NotCurrent(format!("service `{name}` has changed meanwhile")));
        }
        let results = Vec::from_iter(orders.iter().map(|order| self.obey_pilot(at, name, order, salt)));
        results.into_iter().collect::<Result<(), _>>().map(|()| Answer::Done)
    }

    fn obey_pilot(&mut self, at: Moment, name: &str, order: &Order, salt: &str) -> Result<(), Rejection> {
        let service = self.require_managed(name)?;
        let is_held = service.record.pause.is_some() || self.automations.off().is_some();
        let is_stopped =
            is_held && !self.continues_failover(name, order) || self.reconciliation.unconfirmed.is_some();
        match order {
            Order::Report(report) => self.report_health(at, name, report),
            _ if service.file.is_watched => self.record_watch(at, name, order)?,
            Order::Close(region) => self.services.change_lease(at, (name, region), Lease::revoke),
            Order::Cancel(run) if let Some(task) = service.record.tasks.get(run) => {
                let reason = if service.is_primary_back(task) {
                    "the old primary is back with all data"
                } else if service.record.sides.get(&task.side).is_some_and(SideState::is_stuck) {
                    "it makes no progress"
                } else {
                    "its primary has changed or restarted"
                };
                self.withdraw(at, (name, run), reason);
            }
            Order::Cancel(id)
                if let Some((_, index)) = service
                    .record
                    .sides
                    .keys()
                    .filter_map(|region| self.abandoned_follow(&service, region))
                    .find(|(run, _)| run.id == *id) =>
            {
                self.transition_and_wake(at, id, |transition| transition.stop_attempt(index));
            }
            Order::Adopt(region) if may_adopt(&service, region) => {
                self.services.change_managed(at, name, Some("its status"), |record| {
                    // The permit has closed the others, so only one that has not answered may have served since.
                    record.adopt(region, |side| side.status.is_some(), at.stamp.time_ms);
                });
            }
            Order::Open(region)
                if self.managed_move(name).is_none() && self.reconciliation.unconfirmed.is_none() =>
            {
                let change = opening(&service, region).ok_or_else(|| {
                    Rejection::Refused(format!("{region} must stay {}", Term::Fenced.text(self.rules())))
                })?;
                self.services.change_lease(at, (name, region), change);
            }
            Order::Run(job, region) if !is_stopped => {
                // The fence of an earlier failover hides why Baton leaves the primary.
                let earlier = self.managed_move(name).filter(|(_, task)| task.is_automatic);
                let was_down = earlier.map_or(service.quiet_since_ms().is_none(), |(_, task)| task.may_yield);
                let may_yield = was_down && self.rules().yields_to_primary();
                let task = Task { is_automatic: true, may_yield, ..self.new_task(at, name, *job, region)? };
                self.start_task(at, &Request::new("", SYSTEM_OPERATOR), name, task, Mode::Ungraceful, salt)?;
            }
            Order::Await(copies) if !is_stopped => {
                let task =
                    self.new_task(at, name, Job::Synchronize, service.primary().unwrap_or_default())?;
                let task = Task { is_automatic: true, copies: copies.iter().cloned().collect(), ..task };
                self.start_task(at, &Request::new("", SYSTEM_OPERATOR), name, task, Mode::Ungraceful, salt)?;
            }
            Order::Share(region, percent) if !is_stopped => {
                self.change_share(at, None, (name, region), *percent, salt)?;
            }
            Order::Restart(step) if !is_stopped => self.continue_restart(at, name, step, salt)?,
            Order::Clear(clearance) => self.clear(at, name, *clearance)?,
            Order::Judge(region, symptom) => self.services.change_managed(at, name, None, |record| {
                if let Some(side) = record.sides.get_mut(region) {
                    side.share.judge(symptom.as_ref(), at.stamp.time_ms);
                }
            }),
            Order::Remember(region, overload) if self.rules().weighs_overloads() => {
                self.services.change_managed(at, name, None, |record| {
                    if let Some(side) = record.sides.get_mut(region) {
                        side.share.remember(*overload);
                    }
                });
            }
            _ => return Err(Rejection::Refused(format!("service `{name}` does not allow {order:?} now"))),
        }
        Ok(())
    }

    fn report_health(&mut self, at: Moment, name: &str, report: &Report) {
        let is_failing_over = self.steered_move(name).is_some();
        self.services
            .change_managed(at, name, None, |record| record.note_report(report, is_failing_over, at.stamp));
        if let Some(Question { text, next }) = report.page.clone() {
            let overview =
                match self.records().managed(name).and_then(|one| Some((one.file, one.lost_primary()?))) {
                    Some((file, lost)) if file.is_automatic => {
                        format!("baton service move --from {lost} --dry-run")
                    }
                    Some((_, lost)) => format!("baton service move --from {lost}"),
                    None => "baton service list".to_owned(),
                };
            let message =
                NotificationMessage::of(NotificationEvent::NeedsPerson, &format!("{name}/{}", at.index))
                    .with_subject(name, &overview);
            let plan = self.move_plan_of(name);
            self.notify_selected(at, &NotificationMessage { reason: text, next, ..message }, |one| {
                one.concerns(name) || one.concerns(&plan)
            });
        }
    }

    pub(crate) fn new_task(&self, at: Moment, name: &str, job: Job, side: &str) -> Result<Task, Rejection> {
        self.require_side(name, side)?;
        let unknown = || {
            Rejection::Refused(format!("the primary of {name} is not known; see `baton service show {name}`"))
        };
        let from = self.services.defaults(name, None).remove(ServiceDefault::ACTIVE);
        let from = self
            .records()
            .managed(name)
            .map_or(from, |service| service.record.primary.clone())
            .ok_or_else(unknown)?;
        Ok(Task::new(job, &from, side, at.stamp.time_ms))
    }

    /// A plan has the values of each side's first member, unless these replace them.
    fn params_of_actors(&self, name: &str, plan: &str) -> Vec<(String, String)> {
        let service = self.records().managed(name).filter(|service| service.file.has_members());
        let Some((service, version)) = service.zip(self.newest_version(plan)) else { return Vec::new() };
        let actors = service.file.sides.iter().filter_map(|side| service.actor(&side.region));
        let all = actors.flat_map(|actor| {
            let values = actor
                .values
                .iter()
                .map(|(name, value)| (name.as_str(), value))
                .chain([("agent", &actor.agent)]);
            values.map(|(name, value)| (format!("{name}-in-{}", actor.region), value.clone()))
        });
        all.filter(|(name, _)| version.plan.params.iter().any(|param| param.name == *name)).collect()
    }

    /// Starts the run of a task, and returns its id. A move replaces an earlier one.
    pub(crate) fn start_task(
        &mut self,
        at: Moment,
        request: &Request,
        name: &str,
        task: Task,
        mode: Mode,
        salt: &str,
    ) -> Result<String, Rejection> {
        let record = self.service(name).and_then(|(_, record)| record.managed());
        let discards_all = record.is_some_and(|record| record.discards_all(&task.side, self.rules()));
        let mut params = BTreeMap::from([(FROM, task.from.as_str()), (TO, task.side.as_str())]);
        let copies = task.copies.join(",");
        let share = task.share.as_ref().map(|share| (share.percent.to_string(), share.agent.as_str()));
        params
            .extend(share.iter().flat_map(|(percent, agent)| [(SHARE, percent.as_str()), (RUNNER, *agent)]));
        match task.job {
            Job::Follow => params.extend([(DISCARD, if discards_all { "all" } else { "announced" })]),
            Job::Synchronize => {
                let commits = if copies.is_empty() { Commits::Alone } else { Commits::Synchronous };
                params.extend([(COMMITS, commits.word()), (COPIES, &copies)]);
            }
            _ => {}
        }
        let mut params =
            BTreeMap::from_iter(params.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())));
        let plan = task.job.plan(name);
        params.extend(self.params_of_actors(name, &plan));
        self.require_plan(&plan)?;
        if let Some(earlier) =
            self.managed_move(name).filter(|_| task.job == Job::Move).map(|(id, _)| id.to_owned())
        {
            self.withdraw(at, (name, &earlier), "another move replaces it");
        }
        self.call_keepers(at, name, &task);
        match self
            .start_run(at, &Start { mode, task: Some(task), ..Start::new(request, &plan, &params, salt) })?
        {
            Answer::Started { run } => Ok(run),
            _ => Err(Rejection::Refused("the run did not begin".into())),
        }
    }
}

/// With data, the first primary must report that role, and hold the permit if there is one.
fn may_adopt(service: &ManagedService<'_>, region: &str) -> bool {
    let holds = service
        .lease_of(region)
        .is_none_or(|(lease, side)| lease.permit().is_none_or(|permit| permit.holder == side));
    service.primary().is_none()
        && service.file.side(region).is_some()
        && (!service.file.has_data() || holds && service.role(region) == Some(Role::Primary))
}

/// How the lease opens a side, if that is safe.
fn opening(service: &ManagedService<'_>, region: &str) -> Option<fn(&mut Lease, baton_lease::Side, u64)> {
    let is_copy =
        service.primary() != Some(region) && service.record.sides.get(region)?.relation == Relation::Copy;
    match service.role(region)? {
        Role::Primary if service.has_all_data(region) => Some(Lease::claim),
        Role::Standby if is_copy => Some(Lease::note_following),
        _ => None,
    }
}
