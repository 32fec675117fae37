//! Drills that remove the leader. The program that leads `baton drill leader` judges it, because it counts the effects at
//! the agents instead of trusting the coordinators. In the drill of a plan, the leader removes itself.

use std::sync::Arc;

use baton_plan::automation::Drill;
use baton_plan::plan::{Action, Setting, StepIndex};

use crate::command::{Batch, Command};
use crate::log::{Answer, LeaderDrill, LeaderFault, Mode, Moment, Rejection, Reply, Stamp};
use crate::run::forecast::kind;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::state::State;

/// The plan that `baton drill leader` registers.
const PLAN: &str = "drill-leader";

impl State {
    pub(crate) fn record_leader_drill(&mut self, at: Moment, id: &str, result: &LeaderDrill) -> Reply {
        let run = self.runs.get_mut(id).ok_or_else(|| State::no_run(id))?;
        let is_given_up = run.disturbances.leader_loss.is_some() && result.passed.is_none();
        let refusal = match () {
            () if !is_given_up && (!run.drill || run.plan != PLAN) => "it is no run of a leader drill",
            () if !is_given_up && !run.status.has_ended() => "it has not ended",
            () if run.leader_drill.is_some() => "it has one already",
            () => {
                let run = Arc::make_mut(run);
                (run.leader_drill, run.changed) = (Some(Box::new(result.clone())), at.index);
                return Ok(Answer::Done);
            }
        };
        Err(Rejection::Refused(format!("cannot record a verdict for run `{id}`: {refusal}")))
    }

    /// Refuses a step during which a new run could not lose the leader.
    pub(super) fn require_running_step(&self, run: &Run, name: &str) -> Result<(), Rejection> {
        let refuse =
            |why: &str| Rejection::Invalid(format!("cannot remove the leader during step `{name}`: {why}"));
        let mode = if run.mode == Mode::Graceful { Setting::Graceful } else { Setting::Ungraceful };
        let mut version = self.newest_version(run.started_plan());
        for part in kind(name).split('/') {
            let step = version.and_then(|version| version.plan.steps.get(version.step(part)?));
            let unknown =
                || format!("there is no such step; `baton plan show {}` lists them", run.started_plan());
            let step = step.ok_or_else(|| refuse(&unknown()))?;
            version = match &step.variant_in(mode, true).map_or(&step.work, |variant| &variant.work).action {
                _ if !step.runs_in(mode, true) => {
                    return Err(refuse("this drill skips it; name another step"));
                }
                Action::Child(child) => self.newest_version(&child.plan),
                Action::Noop | Action::Gate(_) | Action::Barrier(_) => {
                    return Err(refuse("it executes nothing in this drill; name another step"));
                }
                _ => None,
            };
        }
        Ok(())
    }

    /// Whether a run is a drill that has yet to lose the leader.
    pub fn awaits_leader_fault(&self, run: &str) -> bool {
        self.runs
            .get(run)
            .is_some_and(|run| run.disturbances.leader_loss.is_some() && run.leader_drill.is_none())
    }

    /// How the leader must remove itself now, because this drill has reached its step.
    pub fn due_leader_fault(&self, run: &str) -> Option<LeaderFault> {
        let run = self.runs.get(run).filter(|run| run.leader_drill.is_none())?;
        let (step, fault) = run.disturbances.leader_loss.as_ref()?;
        let step = if run.drilled.is_some() { format!("{}/{step}", Drill::PLAN_STEP) } else { step.clone() };
        let is_running = |index: &StepIndex| {
            let (state, name) = (&run.steps[*index], scope::name(run, &self.plans, *index));
            state.members.is_empty()
                && state.current().is_none_or(|attempt| attempt.idempotent || attempt.begun.is_some())
                && (scope::is_part_of(&name, &step) || scope::is_part_of(&kind(&name), &step))
        };
        (run.heading() == Heading::Through && run.open.iter().any(is_running)).then_some(*fault)
    }

    /// Records a new term in the drills that wait for one. The old leader wrote the entry `before` just before its fault.
    pub(crate) fn note_leader_losses(&mut self, before: Stamp, batch: &Batch) {
        let Some(Command::BeginTerm { node }) =
            batch.commands.first().filter(|_| batch.term > self.leader.term)
        else {
            return;
        };
        // Cluster time lacks the time in which the new leader was not running.
        let (gap_ms, change) = match self.leader.node {
            old if old == *node => {
                (self.stamp.wall_ms.abs_diff(before.wall_ms), "was elected again".to_owned())
            }
            old => (self.stamp.time_ms - before.time_ms, format!("took over from {old}")),
        };
        for id in self.active_ids(|run| self.due_leader_fault(&run.id).is_some()) {
            if let Some(run) = self.runs.get_mut(&id).map(Arc::make_mut)
                && let Some((step, fault)) = &run.disturbances.leader_loss
            {
                let reason = format!("coordinator {node} {change} after a {fault} during {step}");
                run.leader_drill =
                    Some(Box::new(LeaderDrill { passed: Some(true), reason, gap_ms: Some(gap_ms) }));
            }
        }
    }
}

impl Run {
    /// Why a drill that was to lose the leader has not.
    pub(crate) fn lack_of_takeover(&self) -> Option<String> {
        let (step, _) = self.disturbances.leader_loss.as_ref()?;
        match self.leader_drill.as_deref() {
            Some(drill) => {
                drill.passed.is_none().then(|| format!("the leader was not removed: {}", drill.reason))
            }
            None => Some(format!("the leader was not removed: {step} did not run, or was a very short wait")),
        }
    }
}
