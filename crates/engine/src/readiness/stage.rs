//! Prepares the run that a check plays: copies the state, lets the region fall silent, and starts the plan as its trigger or a
//! person would.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::automation::{self, Kind, ServiceCondition, ServiceEvent, Trigger, When};
use baton_plan::shell::quoted;

use crate::apply::automations::misfits::Misfit;
use crate::apply::start::Start;
use crate::apply::triggers::fire::ObstacleKind;
use crate::automations::state::Registered;
use crate::command::{Batch, Command};
use crate::log::{Answer, Decision, Mode, Moment, Reply, Request, Stamp};
use crate::readiness::scenario::Survey;
use crate::readiness_results::Problem;
use crate::state::State;
use crate::triggers::firing::{FiringResult, silent_region};

/// Entries of the copy come after all that its state refers to.
const FIRST_INDEX: u64 = 1 << 47;
/// A trigger that has not acted after so many deadlines is not going to.
const MAX_TICKS: usize = 100;

/// A coordinator with a vote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    /// Its region.
    pub region: String,
    /// Whether it answers now, and accepts writes.
    pub is_able: bool,
}

/// A copy of the state with a log of its own.
struct Stage {
    state: State,
    index: u64,
}

impl Stage {
    fn apply(&mut self, time_ms: u64, command: Command) -> Reply {
        let before = self.state.stamp;
        let wall_ms = before.wall_ms.saturating_add_unsigned(time_ms.saturating_sub(before.time_ms));
        let batch = Batch {
            stamp: Stamp { time_ms, wall_ms },
            term: self.state.leader.term,
            commands: vec![command],
        };
        self.index += 1;
        self.state.apply(self.index, &batch).remove(0)
    }

    /// Lets time pass until the trigger acts.
    fn await_firing(&mut self, trigger: &str) -> Option<FiringResult> {
        for _ in 0..MAX_TICKS {
            let last = self.state.automations.get(Kind::Trigger, trigger)?.state.firings().back();
            if let Some(firing) = last.filter(|firing| firing.at.index > FIRST_INDEX) {
                return Some(firing.result.clone());
            }
            let _ = self.apply(self.state.next_deadline_ms()?, Command::Tick);
        }
        None
    }
}

pub(super) fn request(id: &str) -> Request {
    Request::new(id, "readiness")
}

impl Survey {
    /// A copy of the state in which the region has fallen silent, and the run that has begun there. `None` if none can begin.
    pub fn stage(&mut self, state: &State, voters: &[Voter]) -> Option<(State, String)> {
        let params = self.params.clone().filter(|_| self.obstacle().is_none())?;
        self.check_quorum(voters);
        self.check_leases(state, voters);
        let trigger = self.check_triggers(state, &params);
        let mut stage = Stage { state: self.world(state, trigger), index: FIRST_INDEX };
        for region in self.assumed_lost() {
            let able = || voters.iter().filter(|voter| voter.is_able).map(|voter| &voter.region);
            let observers = able().filter(|own| !self.assumes_lost(own)).cloned();
            for command in
                stage.state.silence(region, observers, able().filter(|own| *own == region).count() as u32)
            {
                let _ = stage.apply(0, command);
            }
        }
        let triggered = trigger.and_then(|trigger| self.start_by_trigger(&mut stage, trigger));
        let run = triggered.or_else(|| self.start_by_person(&mut stage, params))?;
        // If the run lacks a successor, its steps show the cause.
        if stage.state.is_open_question(&run) {
            let (request, reason) = (request("resume"), "assumed".to_owned());
            let _ = stage.apply(
                0,
                Command::Decide {
                    request,
                    run: run.clone(),
                    decision: Decision::Resume,
                    reason,
                    question: None,
                },
            );
        }
        Some((stage.state, run))
    }

    fn check_quorum(&mut self, voters: &[Voter]) {
        let Some(lost) = &self.if_lost else { return };
        let left = voters.iter().filter(|voter| voter.is_able && !self.assumes_lost(&voter.region)).count();
        if left * 2 <= voters.len() {
            let what = format!(
                "without {lost}, {left} of {} coordinators would answer, which is no majority, so no run could start",
                voters.len()
            );
            self.problems.push(Problem::new(what, "baton cluster status"));
        }
    }

    /// Warns of triggers that would not start the plan. Returns one that would start it with these parameters.
    fn check_triggers<'a>(
        &mut self,
        state: &'a State,
        params: &BTreeMap<String, String>,
    ) -> Option<&'a Trigger> {
        let version = Arc::clone(&self.version);
        let plan = &version.plan;
        let misfits = state.misfits(&plan.name).into_iter();
        self.warnings.extend(misfits.map(|Misfit { what, next, .. }| Problem::new(what, next)));
        let mut starting = None;
        for one in state.automations.by_name().values() {
            let Some(trigger) = one.trigger().filter(|trigger| trigger.then.plan == plan.name) else {
                continue;
            };
            self.check_hold(state, one, trigger);
            let region = silent_region(trigger);
            if matches!(trigger.when, When::Returned { .. } | When::Service(_))
                || region.is_some_and(|region| !self.assumes_lost(region))
            {
                continue;
            }
            let name = &trigger.about.name;
            if one.disabled.is_some() {
                let next = format!("baton trigger enable {} --reason readiness", quoted(name));
                self.warnings.push(Problem::new(format!("trigger {name} is disabled"), next));
            } else if state.automations.off().is_some() {
                let what = format!("automation is off, so trigger {name} would start nothing");
                self.warnings.push(Problem::new(what, "baton automation on"));
            } else if let Some(region) = region
                && !one.state.has_fired()
                && trigger.then.start != automation::Start::Watch
            {
                let labels =
                    [("region", region), ("since", "0")].map(|(label, value)| (label.into(), value.into()));
                let given = state.with_service_params(
                    plan,
                    &trigger.params(&labels.into()).unwrap_or_default(),
                    Some(region),
                );
                let own = plan.resolve_params(&given, state.rules().version());
                starting = starting.or(own.is_ok_and(|own| own == *params).then_some(trigger));
            }
        }
        starting
    }

    /// Warns if the `hold` of a `down` trigger would prevent the failover.
    fn check_hold(&mut self, state: &State, one: &Registered, trigger: &Trigger) {
        let When::Service(ServiceCondition { event: ServiceEvent::Down, .. }) = trigger.when else { return };
        let Some(region) = self.assumed_lost().next().filter(|_| one.disabled.is_none()) else { return };
        let params = trigger.params(&[("region".to_owned(), region.to_owned())].into()).unwrap_or_default();
        let obstacle =
            state.find_obstacle(Moment { index: FIRST_INDEX, stamp: state.stamp }, trigger, one, &params);
        if let Some(obstacle) = obstacle.filter(|obstacle| obstacle.kind == ObstacleKind::Hold) {
            let name = &trigger.about.name;
            let what = format!("the `hold` of trigger {name} would prevent a failover: {}", obstacle.reason);
            self.warnings.push(Problem::new(what, format!("baton trigger show {}", quoted(name))));
            self.is_passing = true;
        }
    }

    /// The part of the state that the run can meet: its plans, services and trigger, and the runs that may hold something.
    fn world(&self, state: &State, trigger: Option<&Trigger>) -> State {
        let others = state.active_runs().filter(|run| !run.queued && !run.kind().is_unlisted());
        let others: Vec<_> = others.map(|run| &**run).collect();
        let mut world = state.part(&others, &self.plans.keys().cloned().collect());
        if let Some(trigger) = trigger {
            world.automations.copy_from(&state.automations, Kind::Trigger, &trigger.about.name);
        }
        // What other runs hold stays held: that one of them times out in some hours does not make a plan ready.
        world.alarms.clear();
        world.reconciliation = state.reconciliation.clone();
        if trigger.is_some() {
            world.recent_work = state.recent_work.clone();
        }
        world
    }

    fn start_by_trigger(&mut self, stage: &mut Stage, trigger: &Trigger) -> Option<String> {
        let name = &trigger.about.name;
        let show = format!("baton trigger show {}", quoted(name));
        let why = match stage.await_firing(name) {
            Some(FiringResult::Started(run)) => return Some(run),
            Some(FiringResult::Asked(run)) => {
                if trigger.then.start == automation::Start::Ask {
                    self.waits.push(Problem::new(format!("trigger {name} asks whether to begin"), show));
                } else if !stage.state.runs[&run].guard.start_warnings().resumes_itself {
                    let question = stage.state.runs[&run].reason.clone().unwrap_or_default();
                    self.problems.push(Problem::new(format!("it would wait for a person: {question}"), show));
                }
                return Some(run);
            }
            Some(FiringResult::Held(why)) => why,
            Some(FiringResult::Watched) | None => "too few coordinators would report the silence".to_owned(),
        };
        self.warnings.push(Problem::new(format!("trigger {name} would start nothing: {why}"), show));
        self.is_passing = true;
        stage.state.automations.delete(Kind::Trigger, name);
        None
    }

    fn start_by_person(&mut self, stage: &mut Stage, params: BTreeMap<String, String>) -> Option<String> {
        let (plan, request) = (&self.scenario.plan, request("start"));
        let start = Command::StartRun {
            request: request.clone(),
            plan: plan.clone(),
            version: None,
            params: params.clone(),
            mode: Mode::Ungraceful,
            drill: false,
            queue: false,
            salt: String::new(),
            not_before_wall_ms: 0,
            disturbances: Default::default(),
        };
        let refusal = match stage.apply(0, start) {
            Ok(Answer::Started { run }) => return Some(run),
            reply => reply.err()?,
        };
        let state = &stage.state;
        let draft = state.draft_run(Moment::default(), &Start::new(&request, plan, &params, ""));
        // The refusal says for how long the lock is held, which would make every result a new one.
        let held = draft.and_then(|run| state.locks.blocker(state.rules(), &run.locks, |_| false));
        self.problems.push(match held {
            Some((name, lock)) => Problem::new(lock.text(name), format!("baton run show {}", lock.owner.run)),
            None => Problem::new(refusal.to_string(), format!("baton plan show {plan}")),
        });
        None
    }
}
