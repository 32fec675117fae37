//! Starts a run: checks its parameters, names it, pins its child plans and takes its locks.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::managed::Job;
use baton_plan::plan::Items;
use baton_plan::reference::RunField;
use baton_plan::service::lock_of_service;
use baton_plan::since::Rules;
use baton_plan::size::known_lengths;
use baton_plan::{Plan, params};

use crate::locks::Owner;
use crate::log::{Answer, Disturbances, Event, Mode, Moment, Rejection, Reply, Request, RunStatus};
use crate::managed::Task;
use crate::plans::kind::PlanKind;
use crate::plans::size_limits::{MAX_BYTES_BEFORE_LIMITS, check_start};
use crate::plans::versions::PlanVersion;
use crate::run::forecast::Objective;
use crate::run::lock_names::locks_of;
use crate::run::scope::LockScope;
use crate::run::state::{Frame, Run, Starter};
use crate::schedule::fan_out::first_duplicate;
use crate::schedule::group::{MAX_DEPTH, MAX_NODES};
use crate::schedule::limits::delayed_start_reason;
use crate::state::State;

/// The fields of a `StartRun` command.
pub(crate) struct Start<'a> {
    pub(crate) request: &'a Request,
    pub(crate) plan: &'a str,
    /// The id of the run, if it does not get the plan's next number.
    pub(crate) id: Option<String>,
    pub(crate) version: Option<u32>,
    pub(crate) params: &'a BTreeMap<String, String>,
    pub(crate) mode: Mode,
    pub(crate) drill: bool,
    pub(crate) disturbances: Disturbances,
    pub(crate) queue: bool,
    pub(crate) salt: &'a str,
    /// The trigger that starts the run without a person's decision.
    pub(crate) trigger: Option<&'a str>,
    /// The region whose loss it is started for.
    pub(crate) lost: Option<&'a str>,
    /// The service and the region of a returned side that it only stops. It does without that service's lock if another run holds it.
    pub(crate) returned: Option<(&'a str, &'a str)>,
    /// What a person must agree to before it begins. Until then it holds no locks.
    pub(crate) question: Option<String>,
    /// Wall time before which it does not begin, Unix milliseconds; 0: at once.
    pub(crate) not_before_wall_ms: i64,
    /// The outcome of the run that it follows, by the names of `run`.
    pub(crate) follows: BTreeMap<String, String>,
    /// The number of that run.
    pub(crate) follows_number: Option<u64>,
    /// What it does for a managed service.
    pub(crate) task: Option<Task>,
}

impl<'a> Start<'a> {
    /// A real, ungraceful run of the newest version that begins at once, or is refused.
    pub(crate) fn new(
        request: &'a Request,
        plan: &'a str,
        params: &'a BTreeMap<String, String>,
        salt: &'a str,
    ) -> Start<'a> {
        Start {
            request,
            plan,
            id: None,
            version: None,
            params,
            mode: Mode::Ungraceful,
            drill: false,
            disturbances: Disturbances::default(),
            queue: false,
            salt,
            trigger: None,
            lost: None,
            returned: None,
            question: None,
            not_before_wall_ms: 0,
            follows: BTreeMap::new(),
            follows_number: None,
            task: None,
        }
    }
}

impl State {
    /// Starts a run and grants the steps that need nothing.
    pub(crate) fn start_run(&mut self, at: Moment, start: &Start<'_>) -> Reply {
        self.require_no_stopping_alert(at, start.plan)?;
        let version = self.version_to_start(start)?;
        let drill_checks = self.prepare_drill(at, &version.plan)?;
        self.require_services(&version.plan)?;
        let chosen = self.choose_params(&version.plan, start.params);
        let given = self.with_service_params(&version.plan, &chosen, start.lost);
        let params = version
            .plan
            .resolve_params(&given, self.rules().version())
            .map_err(|problems| Rejection::Invalid(problems.join("\n")))?;
        if self.rules().limits_sizes() {
            check_start(&version.plan, &params).map_err(Rejection::Invalid)?;
        }
        let pins = self.pin_child_plans(&version.plan)?;
        let number = self.plans.get(start.plan).map_or(0, |history| history.runs) + 1;
        let id = start.id.clone().unwrap_or_else(|| match self.reconciliation.epoch {
            0 => format!("{}-{number}", start.plan),
            // The next number may have been used in the lost time, so the epoch makes the id unique.
            epoch => format!("{}-{epoch}-{number}", start.plan),
        });
        let mut run = new_run(at, start, &version, id.clone(), params);
        let plan = start.plan.to_owned();
        let operator = start.request.operator.clone();
        run.record(at, Event::RunStarted { plan, version: version.version, operator }, self.rules());
        (run.number, run.pins) = (self.started + 1, pins);
        if self.rules().salts_keys() {
            run.salt = start.salt.to_owned();
        }
        run.services = self.service_use(&run, &chosen, start.lost);
        self.require_unmanaged(&run, start)?;
        let task = start.task.as_ref().zip(Job::of_plan(start.plan));
        run.services.set_moving(
            task.map_or_else(|| self.move_state(at, &run), |(task, (name, _))| task.as_move(at, name)),
        );
        run.services.set_returned_region(start.returned.map(|(_, region)| region.to_owned()));
        self.require_service_work(&run, start.not_before_wall_ms > at.stamp.wall_ms)?;
        run.locks = self.locks_for(&run, start).map_err(Rejection::Invalid)?;
        self.admit_drill(at, &mut run, start.queue)?;
        if self.rules().takes_turns() {
            check_fan_out_sizes(&version.plan, &run, self.rules()).map_err(Rejection::Invalid)?;
        }
        run.drill_checks = drill_checks;
        self.prepare_disturbances(&mut run, &start.disturbances)?;
        let followed = if self.rules().guards_steps() {
            start.follows.get(RunField::Id.name()).and_then(|id| self.runs.get(id))
        } else {
            None
        };
        let confirmed_at = followed
            .map_or(start.trigger.is_none().then_some(at.index), |followed| followed.guard.confirmed_at());
        run.guard.add_initiators(followed.iter().flat_map(|run| run.initiators(self.rules())).cloned());
        run.set_confirmation(confirmed_at, self.rules());
        if self.rules().types_causes() {
            run.starter = start.trigger.map_or(Starter::Other, |name| Starter::Trigger(name.to_owned()));
        }
        run.follows.clone_from(&start.follows);
        run.follows_number = start.follows_number;
        // The plan of `finally` keeps the objectives, because its conditions can read them.
        if self.rules().exempts_finally() && !start.follows.is_empty() {
            run.objective = Objective::Exempt;
        }
        let is_early = self.rules().delays_starts() && start.not_before_wall_ms > at.stamp.wall_ms;
        match &self.question_for_start(at, &mut run, start.question.clone(), is_early)? {
            None if is_early => {
                (run.queued, run.not_before_wall_ms) = (true, start.not_before_wall_ms);
                let reason = delayed_start_reason(start.not_before_wall_ms);
                run.record(at, Event::RunQueued { reason }, self.rules());
            }
            None => {
                let awaits_drills = self.clear_way_for(at, &mut run);
                self.take_locks(at, start, &mut run, start.queue || awaits_drills)?;
            }
            Some(question) => {
                (run.queued, run.status, run.reason) = (true, RunStatus::Paused, Some(question.clone()));
                run.record(at, Event::RunPaused { reason: question.clone() }, self.rules());
            }
        }
        self.started += 1;
        if let Some(history) = self.plans.get_mut(start.plan).filter(|_| start.id.is_none()) {
            history.runs = number;
        }
        if let Some((task, (name, _))) = task {
            self.services.change_managed(at, name, None, |record| record.begin_task(&id, task.clone()));
        }
        self.by_start.insert(run.number, id.clone());
        self.runs.insert(id.clone(), Arc::new(run));
        self.transition_and_wake(at, &id, |transition| {
            let frame = transition.run.frames.remove(0);
            transition.add_frame(frame);
        });
        self.notify_drills(at, &id);
        Ok(Answer::Started { run: id })
    }

    /// The run that a start would create, without steps. Its locks are missing if a child plan is.
    pub(crate) fn draft_run(&self, at: Moment, start: &Start<'_>) -> Option<Run> {
        let version = self.version_to_start(start).ok()?;
        let given = self.with_service_params(&version.plan, start.params, start.lost);
        let params = version.plan.resolve_params(&given, self.rules().version()).ok()?;
        let mut run = new_run(at, start, &version, String::new(), params);
        if let Ok(pins) = self.pin_child_plans(&version.plan) {
            run.pins = pins;
            run.locks = self.locks_for(&run, start).unwrap_or_default();
        }
        run.services = self.service_use(&run, start.params, start.lost);
        Some(run)
    }

    /// The newest versions of all child plans, including nested ones.
    pub(crate) fn pin_child_plans(&self, plan: &Plan) -> Result<BTreeMap<String, u32>, Rejection> {
        let mut pins = BTreeMap::new();
        let mut open = vec![(plan, vec![plan.name.clone()])];
        while let Some((plan, path)) = open.pop() {
            for name in plan.children() {
                let missing = || {
                    Rejection::NotFound(format!(
                        "plan `{}` carries out plan `{name}`, which is not registered; register it with \
                         `baton plan register FILE`",
                        plan.name
                    ))
                };
                let newest = self.newest_version(name).ok_or_else(missing)?;
                if path.contains(name) || path.len() >= MAX_DEPTH {
                    let circle = path.join(" → ");
                    return Err(Rejection::Refused(format!(
                        "plans carry out one another without end, or deeper than {MAX_DEPTH}: {circle} → {name}"
                    )));
                }
                if pins.insert(name.clone(), newest.version).is_none() {
                    let path = path.iter().chain([name]).cloned().collect();
                    open.push((&newest.plan, path));
                }
            }
        }
        Ok(pins)
    }

    fn locks_for(&self, run: &Run, start: &Start<'_>) -> Result<Vec<String>, String> {
        let mut locks = locks_of(run, &run.frames[0].params, &self.plans, self.rules())?;
        locks.retain(|lock| {
            start.returned.is_none_or(|(service, _)| lock_of_service(service) != *lock)
                || self.locks.holder(self.rules(), lock).is_none()
        });
        Ok(locks)
    }

    /// Takes the run's locks. If another run holds one, the run is queued or refused.
    fn take_locks(
        &mut self,
        at: Moment,
        start: &Start<'_>,
        run: &mut Run,
        queue: bool,
    ) -> Result<(), Rejection> {
        let owner = Owner { run: run.id.clone(), step: None };
        let wait =
            run.services.moving().and_then(|moving| self.records().judge_needs(&moving.service, at.index));
        match self.locks.blocker(self.rules(), &run.awaited_locks(), |holder| *holder == owner) {
            None if wait.is_some() => run.queued = true,
            None => drop(self.locks.take(&run.locks, &owner, None, at)),
            Some((name, lock)) if queue => {
                run.queued = true;
                let reason =
                    format!("it waits: {}", lock.text_with_age(self.rules(), name, at.stamp.time_ms));
                run.record(at, Event::RunQueued { reason }, self.rules());
            }
            Some((name, lock)) => {
                let holder = lock.text_with_age(self.rules(), name, at.stamp.time_ms);
                let run = &lock.owner.run;
                let way_out = if self.runs.get(run).is_some_and(|run| run.needs_operator_under(self.rules()))
                {
                    format!("it needs an operator: `baton run show {run}` says what can be decided")
                } else if start.drill && self.rules().waits_for_drills() {
                    format!("wait for its end with `baton run wait {run}`")
                } else {
                    format!("wait for its end with `baton run wait {run}`, or queue the run with `--queue`")
                };
                return Err(Rejection::Refused(format!(
                    "plan `{}` cannot start: {holder}; {way_out}",
                    start.plan
                )));
            }
        }
        Ok(())
    }

    fn version_to_start(&self, start: &Start<'_>) -> Result<Arc<PlanVersion>, Rejection> {
        let name = start.plan;
        let missing = || {
            Rejection::NotFound(format!(
                "there is no plan `{name}`; register it with `baton plan register FILE`"
            ))
        };
        let history = self.plans.get(name).ok_or_else(missing)?;
        let newest = history.versions.len();
        match start.version {
            // The `finally` steps come from the version that the ended run used.
            Some(asked) if PlanKind::of(name).is_internal() => {
                history.version(Some(asked)).cloned().ok_or_else(missing)
            }
            Some(asked) if asked as usize != newest && history.version(None).is_some() => {
                Err(Rejection::Refused(format!(
                    "version {asked} of plan `{name}` is not the newest, which is {newest}; look at it and start that one"
                )))
            }
            _ => history.version(None).cloned().ok_or_else(missing),
        }
    }
}

/// Refuses a run that would fail on the way, because a fan-out has more items than are possible. Lists that come from the
/// outputs of steps are checked when they are known.
fn check_fan_out_sizes(plan: &Plan, run: &Run, rules: Rules) -> Result<(), String> {
    let scope = LockScope { run, params: &run.frames[0].params };
    let most = params::max_items(rules.version());
    let lengths = known_lengths(scope.params, None);
    let mut steps = plan.steps.len();
    for step in plan.steps.iter().filter(|step| step.when.is_none() && step.modes.is_empty()) {
        let items = match step.for_each.as_ref().map(|each| &each.items) {
            None => continue,
            Some(Items::Text(text)) if text.size(&lengths) > MAX_BYTES_BEFORE_LIMITS => continue,
            Some(Items::List(items)) => items.len(),
            Some(Items::Text(text)) => {
                let Ok(text) = text.render(&scope) else { continue };
                let items = params::items(&text, rules.version()).unwrap_or_default();
                if let Some(twice) = first_duplicate(&items) {
                    return Err(format!(
                        "step `{}` would be repeated for `{twice}` twice: name it once",
                        step.name
                    ));
                }
                items.len()
            }
        };
        if items > most {
            return Err(format!(
                "step `{}` would be repeated for {items} items, and {most} is the most: use two steps, each with a part of \
                 the list",
                step.name
            ));
        }
        steps += items;
    }
    if steps > MAX_NODES {
        return Err(format!("the run would have {steps} steps with all items, and {MAX_NODES} is the most"));
    }
    Ok(())
}

/// Creates a run. Its frame has no steps yet.
fn new_run(
    at: Moment,
    start: &Start<'_>,
    version: &PlanVersion,
    id: String,
    params: BTreeMap<String, String>,
) -> Run {
    Run {
        id,
        plan: start.plan.to_owned(),
        version: version.version,
        mode: start.mode,
        drill: start.drill,
        frames: vec![Frame::new(start.plan.to_owned(), version.version, None, 0, params, at.stamp.time_ms)],
        operator: start.request.operator.clone(),
        started: at,
        changed: at.index,
        ..Run::default()
    }
}
