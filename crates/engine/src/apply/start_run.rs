//! Starts a run: checks its parameters, names it, pins its child plans and takes its locks.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::plan::Items;
use baton_plan::size::known_lengths;
use baton_plan::stored::Since;
use baton_plan::{Plan, params, since};

use crate::log::{Answer, Event, Mode, Moment, Rejection, Reply, Request, RunStatus};
use crate::schedule::fan_out::first_duplicate;
use crate::schedule::group::{MAX_DEPTH, MAX_NODES};
use crate::schedule::limits::delayed_start_reason;
use crate::state::automations::is_part;
use crate::state::forecast::Objective;
use crate::state::scope::LockScope;
use crate::state::size::{self, SizeLimits};
use crate::state::{Frame, Owner, PlanVersion, Run, State};

/// The fields of a `StartRun` command.
pub(super) struct Start<'a> {
    pub(super) request: &'a Request,
    pub(super) plan: &'a str,
    /// The id of the run, if it does not get the plan's next number.
    pub(super) id: Option<String>,
    pub(super) version: Option<u32>,
    pub(super) params: &'a BTreeMap<String, String>,
    pub(super) mode: Mode,
    pub(super) drill: bool,
    pub(super) queue: bool,
    pub(super) salt: &'a str,
    /// The run was started without a person's decision.
    pub(super) unattended: bool,
    /// What a person must agree to before it begins. Until then it holds no locks.
    pub(super) question: Option<String>,
    /// Wall time before which it does not begin, Unix milliseconds; 0: at once.
    pub(super) not_before_wall_ms: i64,
    /// The outcome of the run that it follows, by the names of `run`.
    pub(super) follows: BTreeMap<String, String>,
    /// The number of that run.
    pub(super) follows_number: Option<u64>,
}

impl<'a> Start<'a> {
    /// A real, ungraceful run of the newest version that begins at once, or is refused.
    pub(super) fn new(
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
            queue: false,
            salt,
            unattended: false,
            question: None,
            not_before_wall_ms: 0,
            follows: BTreeMap::new(),
            follows_number: None,
        }
    }
}

impl State {
    /// Starts a run and grants the steps that need nothing.
    pub(super) fn start_run(&mut self, at: Moment, start: &Start<'_>) -> Reply {
        if self.version.0 >= since::LASTING_CONDITIONS {
            self.require_no_stopping_alert(at, start.plan)?;
        }
        let version = self.version_to_start(start)?;
        let drill_checks = self.prepare_drill(at, &version.plan)?;
        let params = version
            .plan
            .resolve_params(&self.choose_params(&version.plan, start.params), self.version.0)
            .map_err(|problems| Rejection::Invalid(problems.join("\n")))?;
        if self.version.0 >= since::SIZE_LIMITS {
            size::check_start(&version.plan, &params).map_err(Rejection::Invalid)?;
        }
        let pins = self.pin_child_plans(&version.plan)?;
        let number = self.plans.get(start.plan).map_or(0, |history| history.runs) + 1;
        let id = start.id.clone().unwrap_or_else(|| match self.reconciliation.epoch {
            0 => format!("{}-{number}", start.plan),
            // The next number may have been used in the lost time, so the epoch makes the id unique.
            epoch => format!("{}-{epoch}-{number}", start.plan),
        });
        let mut run = new_run(at, start, &version, id.clone(), params);
        let (plan, operator) = (start.plan.to_owned(), start.request.operator.clone());
        run.record(at, Event::RunStarted { plan, version: version.version, operator }, self.version.0);
        (run.number, run.pins) = (self.started + 1, pins);
        if self.version.0 >= since::SALTED_KEYS {
            run.salt = Since(start.salt.to_owned());
        }
        run.locks = self.locks_of(&run).map_err(Rejection::Invalid)?;
        if start.drill && self.version.0 >= since::WAITING_FOR_DRILLS {
            let waits = start.queue && self.locks.blocker(self.version.0, &run.locks, |_| false).is_some();
            if !waits {
                self.require_no_real_run(at, &run, "begin")?;
            }
            run.locks.push(lock_of_drill(&run.id));
        }
        if self.version.0 >= since::TURNS {
            check_fan_out_sizes(&version.plan, &run, self.version.0).map_err(Rejection::Invalid)?;
        }
        run.drill_checks.0 = drill_checks;
        (run.unattended.0, run.follows.0) = (start.unattended, start.follows.clone());
        run.follows_number.0 = start.follows_number;
        // The plan of `finally` keeps the objectives, because its conditions can read them.
        if self.version.0 >= since::UNJUDGED_FINALLY && !start.follows.is_empty() {
            run.objective.0 = Objective::Exempt;
        }
        let is_early = self.version.0 >= since::DELAYED_STARTS && start.not_before_wall_ms > at.stamp.wall_ms;
        match &start.question {
            None if is_early => {
                (run.queued, run.not_before_wall_ms.0) = (true, start.not_before_wall_ms);
                let reason = delayed_start_reason(start.not_before_wall_ms);
                run.record(at, Event::RunQueued { reason }, self.version.0);
            }
            None => {
                let goes_first =
                    !start.drill && self.version.0 >= since::REAL_RUNS_FIRST && !run.is_notification();
                self.meet_expectations(at, &run);
                let drills = if goes_first { self.stop_drills_for(at, &run) } else { Vec::new() };
                if self.version.0 >= since::WAITING_FOR_DRILLS {
                    run.awaits_drills.0 = drills.iter().map(|drill| lock_of_drill(drill)).collect();
                }
                self.take_locks(at, start, &mut run, start.queue || !drills.is_empty())?;
            }
            Some(question) => {
                (run.queued, run.status, run.reason) = (true, RunStatus::Paused, Some(question.clone()));
                run.record(at, Event::RunPaused { reason: question.clone() }, self.version.0);
            }
        }
        self.started += 1;
        if start.id.is_none() {
            self.plans.entry(start.plan.to_owned()).or_default().runs = number;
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

    /// Finds another operator's run that does the same work or holds a needed lock. Returns its id and the reason.
    /// Drills do not count, because they are stopped for real runs.
    pub(super) fn run_in_the_way(
        &self,
        at: Moment,
        start: &Start<'_>,
        needs_locks: bool,
    ) -> Option<(String, String)> {
        let version = self.version_to_start(start).ok()?;
        let params = version.plan.resolve_params(start.params, self.version.0).ok()?;
        let does_same = |run: &&Arc<Run>| {
            let mut frames = run.frames.iter().filter(|frame| !frame.ended && frame.plan == start.plan);
            !run.drill && run.operator != start.request.operator && frames.any(|frame| frame.params == params)
        };
        if let Some(run) = self.active_runs().find(does_same) {
            return Some((run.id.clone(), format!("{} does the same for {}", run.id, run.operator)));
        }
        if !needs_locks {
            return None;
        }
        let mut run = new_run(at, start, &version, String::new(), params);
        run.pins = self.pin_child_plans(&version.plan).ok()?;
        let locks = self.locks_of(&run).ok()?;
        let is_drill = |owner: &Owner| self.runs.get(&owner.run).is_some_and(|run| run.drill);
        let (name, lock) = self.locks.blocker(self.version.0, &locks, is_drill)?;
        Some((lock.owner.run.clone(), lock.text_with_age(name, at.stamp.time_ms)))
    }

    /// The newest versions of all child plans, including nested ones.
    fn pin_child_plans(&self, plan: &Plan) -> Result<BTreeMap<String, u32>, Rejection> {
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

    /// The locks of the plan and, as far as their names are known at the start, of its child plans.
    fn locks_of(&self, run: &Run) -> Result<Vec<String>, String> {
        let scope = LockScope { run, params: &run.frames[0].params };
        let plan = &self.version_of(run).plan;
        SizeLimits::of(self.version.0).check_locks(plan, scope.params)?;
        let own = plan.locks.iter().map(|lock| lock.render(&scope).map_err(|missing| missing.to_string()));
        let mut names: Vec<_> = own.collect::<Result<_, _>>()?;
        for (name, version) in &run.pins {
            let child = &self.plans[name].versions[*version as usize - 1].plan;
            names.extend(child.locks.iter().filter_map(|lock| lock.as_literal()).map(str::to_owned));
        }
        names.sort();
        names.dedup();
        Ok(names)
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
        match self.locks.blocker(self.version.0, &run.awaited_locks(), |holder| *holder == owner) {
            None => drop(self.locks.take(&run.locks, &owner, None, at)),
            Some((name, lock)) if queue => {
                run.queued = true;
                let reason = format!("it waits: {}", lock.text_with_age(name, at.stamp.time_ms));
                run.record(at, Event::RunQueued { reason }, self.version.0);
            }
            Some((name, lock)) => {
                let (holder, run) = (lock.text_with_age(name, at.stamp.time_ms), &lock.owner.run);
                let way_out = match self.runs.get(run).is_some_and(|run| run.needs_operator()) {
                    true => format!("it needs an operator: `baton run show {run}` says what can be decided"),
                    false if start.drill && self.version.0 >= since::WAITING_FOR_DRILLS => {
                        format!("wait for its end with `baton run wait {run}`")
                    }
                    false => format!(
                        "wait for its end with `baton run wait {run}`, or queue the run with `--queue`"
                    ),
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
            Some(asked) if is_part(name) => history.version(Some(asked)).cloned().ok_or_else(missing),
            Some(asked) if asked as usize != newest => Err(Rejection::Refused(format!(
                "version {asked} of plan `{name}` is not the newest, which is {newest}; look at it and start that one"
            ))),
            _ => history.version(None).cloned().ok_or_else(missing),
        }
    }
}

/// Refuses a run that would fail on the way, because a fan-out has more items than are possible. Lists that come from the
/// outputs of steps are checked when they are known.
fn check_fan_out_sizes(plan: &Plan, run: &Run, cluster_version: u32) -> Result<(), String> {
    let (scope, most) =
        (LockScope { run, params: &run.frames[0].params }, params::max_items(cluster_version));
    let lengths = known_lengths(scope.params, None);
    let mut steps = plan.steps.len();
    for step in plan.steps.iter().filter(|step| step.when.is_none() && step.modes.is_empty()) {
        let items = match step.for_each.as_ref().map(|each| &each.items) {
            None => continue,
            Some(Items::Text(text)) if text.size(&lengths) > size::MAX_BYTES_BEFORE_LIMITS => continue,
            Some(Items::List(items)) => items.len(),
            Some(Items::Text(text)) => {
                let Ok(text) = text.render(&scope) else { continue };
                let items = params::items(&text, cluster_version).unwrap_or_default();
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

/// The prefix of the lock that each drill holds.
pub(super) const DRILL_LOCK_PREFIX: &str = "drill ";

/// The lock that a drill holds until it has ended, and undone what it did.
pub(super) fn lock_of_drill(run: &str) -> String {
    format!("{DRILL_LOCK_PREFIX}{run}")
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
