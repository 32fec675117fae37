//! One step of a run: its attempts, its question to people, and its blocker.

use std::collections::BTreeMap;

use baton_api as api;
use baton_engine::choices::Prompt;
use baton_engine::locks::Owner;
use baton_engine::run::Run;
use baton_engine::run::region;
use baton_engine::scope::{self, RunScope, forward_work};
use baton_engine::step::{Attempt, Outcome, Status};
use baton_engine::{State, plans::Plans};
use baton_plan::plan::{Action, Step, StepIndex};
use baton_plan::reference::Template;
use baton_plan::size::MAX_STEP_BYTES;

use super::shared;
use crate::grpc::convert::{decision_name, footprint};

/// By this time after the timeout, the agent should have ended the attempt and reported it.
const OVERDUE_MS: u64 = 5000;

/// The size of a run covers only open questions. In a view, all others share so many bytes, and are cut.
const MAX_IDLE_QUESTIONS_BYTES: usize = 8 << 20;
const MIN_QUESTION_BYTES: usize = 1 << 10;

/// The critical path of a run.
#[derive(Default)]
pub(super) struct Paths {
    /// The steps that an ended run has really waited for, sorted.
    actual: Option<Vec<StepIndex>>,
    /// The longest paths by the estimates, by frame. Each is computed at its first use.
    by_frame: BTreeMap<usize, Vec<StepIndex>>,
}

impl Paths {
    pub(super) fn new(mut actual: Option<Vec<StepIndex>>) -> Paths {
        actual.iter_mut().for_each(|steps| steps.sort_unstable());
        Paths { actual, ..Paths::default() }
    }

    /// Whether the end of the run has changed if a step is critical.
    pub(super) fn has_changed(&mut self, run: &Run, plans: &Plans, index: StepIndex) -> bool {
        self.actual.is_some()
            && self.is_critical(run, plans, index) != self.is_critical_by_estimates(run, plans, index)
    }

    fn is_critical(&mut self, run: &Run, plans: &Plans, index: StepIndex) -> bool {
        match &self.actual {
            Some(steps) => steps.binary_search(&index).is_ok(),
            None => self.is_critical_by_estimates(run, plans, index),
        }
    }

    /// The step, and every group that it belongs to, must be on the longest path of its plan.
    fn is_critical_by_estimates(&mut self, run: &Run, plans: &Plans, index: StepIndex) -> bool {
        let chain: Vec<_> = run.chain(index).map(|index| &run.steps[index].origin).collect();
        chain.into_iter().all(|origin| {
            let found = || {
                let mut path = scope::version(run, plans, origin.frame).graph.critical_path();
                path.sort_unstable();
                path
            };
            let path = self.by_frame.entry(origin.frame).or_insert_with(found);
            path.binary_search(&origin.definition).is_ok()
        })
    }
}

/// The current view of a step.
pub(super) fn step(
    state: &State,
    run: &Run,
    index: StepIndex,
    paths: &mut Paths,
    now_ms: u64,
) -> api::StepView {
    let (plans, seen) = (&state.plans, &run.steps[index]);
    let described = scope::step(run, plans, index);
    let literal = || described.region.as_ref().map(ToString::to_string);
    let doubt = state.prompt(run, index, now_ms);
    let (began, ended) = seen.times();
    let usual = run.forecast.as_ref().and_then(|forecast| forecast.usual(&scope::name(run, plans, index)));
    let reason = state.reason(run, index).or_else(|| overdue_hint(state, run, index, now_ms));
    let not_before_ms = if seen.status.is_settled() { 0 } else { seen.not_before_ms };
    api::StepView {
        usual: usual.map(super::run::spread),
        started_at_ms: began.map_or(0, |began| began.wall_ms),
        ended_at_ms: ended.map_or(0, |ended| ended.wall_ms),
        elapsed_ms: began
            .map_or(0, |began| ended.map_or(now_ms, |ended| ended.time_ms).saturating_sub(began.time_ms)),
        step: scope::name(run, plans, index),
        parent: run.chain(index).nth(1).map(|group| scope::name(run, plans, group)).unwrap_or_default(),
        item: seen.origin.item.clone().unwrap_or_default(),
        status: seen.status.word().into(),
        reason: reason.unwrap_or_default(),
        region: region(run, plans, index).or_else(literal).unwrap_or_default(),
        idempotent: forward_work(run, plans, index).idempotent,
        optional: scope::is_optional(run, plans, index),
        critical: paths.is_critical(run, plans, index),
        kind: kind(run, plans, index).into(),
        direction: seen.direction.word().into(),
        undoable: described.undo.is_some(),
        retry_may_repeat: state.retry_may_repeat(run, index),
        modes: described.modes.iter().map(|setting| setting.word().to_owned()).collect(),
        mode: scope::mode_word(scope::mode(run, index)).into(),
        needs: needs(run, plans, index),
        estimate_ms: described.estimate_ms.unwrap_or(0),
        not_before_ms_left: not_before_ms.saturating_sub(now_ms),
        locks: seen.locks.to_vec(),
        waits_for_locks: awaited_locks(state, run, index, now_ms),
        draws: described.draws.iter().map(|draw| (draw.resource.clone(), draw.units)).collect(),
        approval: approval(state, run, index, now_ms),
        doubt: doubt.map(doubt_view),
        outputs: BTreeMap::clone(&seen.outputs),
        attempts: seen.attempts.iter().map(|seen| attempt(seen, now_ms)).collect(),
    }
}

/// A hint about an attempt that is long past its timeout although its agent is live. A hanging disk can have this
/// effect: the agent can neither end the attempt nor report it.
fn overdue_hint(state: &State, run: &Run, index: StepIndex, now_ms: u64) -> Option<String> {
    let attempt = run.steps[index].attempts.last().filter(|attempt| attempt.is_under_way())?;
    let agent = &attempt.instance.agent;
    let timeout_ms =
        scope::duration_ms(run, &state.plans, index, scope::work(run, &state.plans, index).timeout_ms);
    let due_ms = attempt.begun.unwrap_or(attempt.granted).stamp.time_ms + timeout_ms;
    let late_ms = now_ms.saturating_sub(due_ms) / 1000 * 1000;
    let is_live = state.agents.by_name.get(agent).is_some_and(|agent| agent.live);
    (is_live && timeout_ms > 0 && late_ms > OVERDUE_MS).then(|| {
        let late = baton_plan::duration::describe(late_ms);
        format!(
            "{agent} is connected, but has reported no result {late} after the timeout. The step may be done. Check that agent's disk and log. If you stop the agent, it counts as lost, and `baton run show {}` says how",
            run.id
        )
    })
}

/// The steps of the same plan that must be done first. Items of a fan-out have none, because they begin with the whole
/// fan-out.
fn needs(run: &Run, plans: &Plans, index: StepIndex) -> Vec<String> {
    let origin = &run.steps[index].origin;
    if origin.item.is_some() {
        return Vec::new();
    }
    let first = run.frames[origin.frame].first;
    let needs = scope::step(run, plans, index).needs.iter();
    needs.map(|need| scope::name(run, plans, first + need)).collect()
}

fn is_fan_out(run: &Run, described: &Step, index: StepIndex) -> bool {
    described.for_each.is_some() && run.steps[index].origin.item.is_none()
}

fn kind(run: &Run, plans: &Plans, index: StepIndex) -> &'static str {
    if is_fan_out(run, scope::step(run, plans, index), index) {
        return "for_each";
    }
    forward_work(run, plans, index).action.word()
}

/// The locks that keep a step or its undo from beginning.
fn awaited_locks(state: &State, run: &Run, index: StepIndex, now_ms: u64) -> Vec<api::LockView> {
    let names = shared::awaited(state, run, index);
    shared::held_by_others(state, &names, &Owner { run: run.id.clone(), step: Some(index) }, now_ms)
}

/// What people are asked by an approval, by manual work or by a gate that does not hold, and who has agreed.
pub(crate) fn approval(state: &State, run: &Run, index: StepIndex, now_ms: u64) -> Option<api::ApprovalView> {
    let seen = &run.steps[index];
    if is_fan_out(run, scope::step(run, &state.plans, index), index) {
        return None;
    }
    let scope = RunScope { run, plans: &state.plans, index };
    let most = match seen.status {
        Status::AwaitingApproval => usize::MAX,
        _ => (MAX_IDLE_QUESTIONS_BYTES / run.steps.len()).max(MIN_QUESTION_BYTES),
    };
    // The value of a step template's parameter is built as a whole.
    let can_render =
        || scope::step(run, &state.plans, index).with.is_empty() || scope.size() <= MAX_STEP_BYTES;
    let text = |template: &Template| {
        let rendered = can_render().then(|| template.render_start(&scope, most).ok());
        rendered.flatten().unwrap_or_else(|| template.to_string())
    };
    let (message, approvers, roles, two_person) = match &forward_work(run, &state.plans, index).action {
        Action::Approval(asked) => {
            (text(&asked.message), asked.approvers, asked.roles.clone(), asked.two_person)
        }
        Action::Manual(manual) => (text(&manual.instructions), 1, manual.roles.clone(), false),
        Action::Gate(gate) if seen.gate == Some(false) => (
            run.gate_question(&state.plans, index).unwrap_or_else(|| gate.expression.source().to_owned()),
            1,
            Vec::new(),
            false,
        ),
        _ => return None,
    };
    let deadline_ms = seen.deadline_ms.filter(|_| seen.status == Status::AwaitingApproval);
    Some(api::ApprovalView {
        message,
        approvers,
        roles,
        two_person,
        approved_by: seen.approvals.iter().map(|said| said.operator.clone()).collect(),
        deadline_ms_left: deadline_ms.map(|deadline_ms| deadline_ms.saturating_sub(now_ms)),
    })
}

fn doubt_view(doubt: Prompt) -> api::DoubtView {
    let choices = doubt.choices.into_iter().map(|choice| api::ChoiceView {
        decision: choice.decision.as_ref().and_then(decision_name).unwrap_or_default().into(),
        command: choice.command,
        what: choice.effect,
    });
    let choices = choices.collect();
    let (endangers, danger) = doubt.danger.map(|danger| (danger.region, danger.text)).unwrap_or_default();
    api::DoubtView { known: doubt.known, choices, endangers, danger, question: doubt.question }
}

fn attempt(attempt: &Attempt, now_ms: u64) -> api::AttemptView {
    let started = attempt.begun.unwrap_or(attempt.granted);
    let ended_ms = attempt.ended.map_or(now_ms, |ended| ended.stamp.time_ms);
    api::AttemptView {
        attempt: attempt.number,
        token: attempt.token,
        agent: attempt.instance.agent.clone(),
        direction: attempt.direction.word().into(),
        outcome: attempt.outcome.map_or("", Outcome::word).into(),
        exit_code: attempt.exit_code,
        started_at_ms: started.stamp.wall_ms,
        ended_at_ms: attempt.ended.map_or(0, |ended| ended.stamp.wall_ms),
        stdout: attempt.stdout.clone(),
        stderr: attempt.stderr.clone(),
        reason: attempt.reason_text().unwrap_or_default(),
        begun: attempt.begun.is_some(),
        footprint: attempt.footprint.as_deref().map(footprint::to_wire),
        elapsed_ms: ended_ms.saturating_sub(started.stamp.time_ms),
        ready_ms: attempt.ready_ms.map(|ready_ms| ready_ms.saturating_sub(started.stamp.time_ms)),
    }
}
