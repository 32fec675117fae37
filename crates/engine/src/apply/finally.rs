//! Starts the `finally` steps of a plan that has ended, whether it was started by itself or as a child plan. They are a run of
//! their own, so nothing that they do can change how the plan ended.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::plan::{Plan, StepIndex};

use crate::apply::start::Start;
use crate::log::{Answer, Event, Moment, Rejection, Request, RunStatus};
use crate::plans::kind::PlanKind;
use crate::run::state::{Frame, Heading, Run};
use crate::run::step::{Status, StepState};
use crate::run::{finally_id, scope};
use crate::sabotage::{self, Bug};
use crate::schedule::transition::Transition;
use crate::state::State;

/// Limits the texts about a failure that `finally` steps get, because each must fit into one argument of a command.
const MAX_TEXT_BYTES: usize = 16 << 10;

impl State {
    /// Records the runs that this entry has ended, and starts the `finally` of all plans that it has ended.
    pub(crate) fn follow_ended_runs(&mut self, at: Moment) {
        for id in BTreeSet::clone(&self.touched) {
            let Some(run) = self.runs.get(&id).filter(|run| run.ended == Some(at)).cloned() else { continue };
            self.note_outcome(&run, at);
            self.note_proof(&run, at);
            if self.rules().has_retention() {
                self.note_use(&run, at);
            }
            self.start_finally(at, &id, 0);
        }
        // A `finally` that has just begun may have child plans that end at once.
        while let Some((id, step)) = self.next_ended_child() {
            let Some(run) = self.runs.get_mut(&id).map(Arc::make_mut) else { break };
            run.owes_finally.remove(&step);
            if let Some(frame) = run.frame_of(step).filter(|_| !run.is_replaced(step)) {
                self.start_finally(at, &id, frame);
            }
        }
    }

    /// A step whose child plan has ended since its `finally` last began. One that will be undone or repeated has not.
    fn next_ended_child(&self) -> Option<(String, StepIndex)> {
        self.touched.iter().filter_map(|id| self.runs.get(id)).find_map(|run| {
            let goes_back =
                |index: StepIndex| run.undoing.contains(&index) || run.steps[index].repeat_after_undo;
            let has_ended = |step: &&StepIndex| {
                run.status.has_ended()
                    || run.steps[**step].status.is_settled() && !run.chain(**step).any(goes_back)
            };
            Some((run.id.clone(), *run.owes_finally.iter().find(has_ended)?))
        })
    }

    /// Starts the `finally` of a frame's plan, if it has one.
    fn start_finally(&mut self, at: Moment, id: &str, frame: usize) {
        let run = &self.runs[id];
        let Frame { plan, version, params, parent, .. } = &run.frames[frame];
        let approved = run.guard.corrections.approved().get(&frame);
        let (version, params) =
            approved.map_or((*version, params), |values| (values.version, &values.params));
        let Some(own) = self.plans[plan].version(Some(version)).and_then(|version| self.finally_of(version))
        else {
            return;
        };
        let (params, parent) = (params.clone(), *parent);
        let was_stopped = matches!(ending(run, frame, false).0, RunStatus::Canceled | RunStatus::Undone);
        if self.rules().guards_steps() && was_stopped && !run.has_begun(frame) {
            return;
        }
        let plan = &own.plan.name;
        let request = Request::new(&format!("{plan}/{id}/{}", at.index), &run.operator);
        let is_stable = self.rules().reconciles_finally();
        // A run of the first release has no salt. The request cannot replace it, because a restore changes the index.
        let salt = if run.salt.is_empty() && !is_stable { request.id.clone() } else { run.salt.clone() };
        let new_id = match parent {
            Some(step) => finally_id::of_child(run, &scope::name(run, &self.plans, step)),
            None => finally_id::of_run(run, self.plans[plan].runs),
        };
        let is_reconciled = is_stable && !sabotage::planted(Bug::RepeatedFinally);
        let start = Start {
            id: is_stable.then(|| new_id.clone()),
            version: Some(own.version),
            mode: parent.map_or(run.mode, |step| scope::mode(run, step)),
            drill: run.drill,
            // That of a drill would get ahead of the real run that has ended the drill.
            queue: self.rules().guards_finally() && !run.drill,
            follows: self.outcome(run, frame, &own.plan),
            follows_number: is_reconciled.then(|| run.follows_number.unwrap_or(run.number)),
            ..Start::new(&request, plan, &params, &salt)
        };
        let corrections = self.rules().approves_finally().then(|| {
            let follows_approval = run.follows_approval()
                || self.approvals(run).any(|approval| self.precedes_finally(run, approval, frame));
            run.guard.corrections.of_finally(!follows_approval)
        });
        if self.rules().guards_finally() {
            self.transition(at, id, |transition| transition.pass_on_isolations(frame, &new_id));
        }
        let reply = self.require_finite(&own.plan).and_then(|()| self.start_run(at, &start));
        if reply.is_err() {
            self.contacts.forget_inherited(&new_id);
        }
        let event = match reply {
            Ok(Answer::Started { run }) => {
                if let Some((started, corrections)) = self.runs.get_mut(&run).zip(corrections) {
                    Arc::make_mut(started).guard.corrections = corrections;
                }
                Event::FinallyBegan { run }
            }
            Err(why) if self.rules().runs_whole_child_plans() => {
                Event::FinallyRefused { plan: plan.clone(), reason: why.to_string() }
            }
            _ => return,
        };
        self.transition(at, id, |transition| transition.record(event));
    }

    /// Refuses a `finally` that carries out its own plan, because the end of that would start it again.
    fn require_finite(&self, finally: &Plan) -> Result<(), Rejection> {
        let owner = PlanKind::Finally.file(&finally.name).filter(|_| self.rules().runs_whole_child_plans());
        match owner.filter(|name| self.with_descendants(finally.child_plans()).contains_key(*name)) {
            Some(name) => Err(Rejection::Refused(format!(
                "they carry out plan `{name}` again, whose `finally` would follow without end"
            ))),
            None => Ok(()),
        }
    }

    /// What the steps of `finally` know of the plan that has ended, and of those of its steps about which they ask.
    fn outcome(&self, run: &Run, frame: usize, finally: &Plan) -> BTreeMap<String, String> {
        let Frame { plan, parent, first, .. } = &run.frames[frame];
        let prefix_length = parent.map_or(0, |step| scope::name(run, &self.plans, step).len() + 1);
        let failed = run.steps_in(Status::Failed).filter(|index| run.is_within(*index, frame));
        let failed: Vec<_> =
            failed.map(|index| scope::name(run, &self.plans, index).split_off(prefix_length)).collect();
        let (status, reason) = ending(run, frame, !failed.is_empty());
        let failed = failed.join(",");
        let (failed, reason) = if self.rules().shortens_texts() {
            (shorten(failed, ','), shorten(reason, ' '))
        } else {
            (failed, reason)
        };
        let told = [
            ("id", run.id.clone()),
            ("plan", plan.clone()),
            ("status", status.word().to_owned()),
            ("reason", reason),
            ("failed", failed),
        ];
        let mut known = BTreeMap::from(told.map(|(name, value)| (name.to_owned(), value)));
        let approved = run.guard.corrections.approved().get(&frame);
        // A group takes its outputs from its members.
        let is_unapproved = |state: &StepState| {
            approved.is_some_and(|values| {
                let members = run.steps[state.members.clone()].iter();
                members
                    .chain([state])
                    .any(|one| one.attempt().is_some_and(|attempt| attempt.token > values.token))
            })
        };
        for (step, state) in
            scope::version(run, &self.plans, frame).plan.steps.iter().zip(&run.steps[*first..])
        {
            if finally.may_refer_to(&step.name, self.rules().version()) {
                known.insert(scope::ended_status(&step.name), state.status.word().to_owned());
                if is_unapproved(state) {
                    continue;
                }
                for (key, value) in state.outputs.iter() {
                    known.insert(scope::ended_output(&step.name, key), value.clone());
                }
            }
        }
        known
    }
}

/// Cuts a long text after its last whole part, and marks that.
fn shorten(mut text: String, separator: char) -> String {
    if text.len() > MAX_TEXT_BYTES {
        let start = &text[..text.floor_char_boundary(MAX_TEXT_BYTES)];
        text.truncate(start.rfind(separator).map_or(start.len(), |last| last + 1));
        text.push('…');
    }
    text
}

impl Transition<'_> {
    /// Notes that the child plan of a frame does something, so that its `finally` follows the end of that.
    pub(crate) fn owe_finally(&mut self, frame: usize) {
        if self.rules.runs_whole_child_plans() && self.version(frame).plan.finally.0.is_some() {
            self.run.owes_finally.extend(self.run.frames[frame].parent);
        }
    }
}

/// The status and the reason with which the plan of a frame has ended.
fn ending(run: &Run, frame: usize, has_exceptions: bool) -> (RunStatus, String) {
    let Frame { parent, heading, reason, .. } = &run.frames[frame];
    let Some(step) = parent else { return (run.status, run.reason.clone().unwrap_or_default()) };
    let status = match (run.steps[*step].status, heading) {
        (Status::Undone, _) | (_, Heading::Unwinding) => RunStatus::Undone,
        (Status::UndoFailed, _) | (_, Heading::Failing) => RunStatus::Failed,
        (_, Heading::Canceling) => RunStatus::Canceled,
        (_, Heading::Through) => {
            return (RunStatus::Succeeded, if has_exceptions { "with exceptions" } else { "" }.into());
        }
    };
    (status, reason.clone().or(run.reason.clone()).unwrap_or_default())
}
