//! Keeps a correction from passing an approval, through `finally` or with another version of the approval.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Plan;
use baton_plan::plan::{Action, Approval, Step, StepIndex, TimeoutAnswer};

use crate::apply::decide::differences::require_same_shape;
use crate::guard::corrections::ApprovedValues;
use crate::log::Rejection;
use crate::plans::kind::PlanKind;
use crate::run::scope;
use crate::run::state::{Frame, Run};
use crate::schedule::guard::protection::depends_on;
use crate::state::State;

impl Run {
    /// Whether it is a `finally` whose values an approval of another run may cover.
    pub(crate) fn follows_approval(&self) -> bool {
        self.kind() == PlanKind::Finally && !self.guard.corrections.follows_no_approval()
    }
}

impl State {
    /// The approvals of a run in its present mode. A fan-out counts as one.
    pub(crate) fn approvals(&self, run: &Run) -> impl Iterator<Item = StepIndex> {
        (0..run.steps.len()).filter(move |index| {
            matches!(scope::forward_work(run, &self.plans, *index).action, Action::Approval(_))
                && run.steps[*index].origin.item.is_none()
                && !run.is_replaced(*index)
                && scope::is_in_mode(run, &self.plans, *index, self.rules())
        })
    }

    /// `finally` follows all approvals of its plan, and those that the plan itself has waited for.
    pub(crate) fn precedes_finally(&self, run: &Run, approval: StepIndex, frame: usize) -> bool {
        run.is_within(approval, frame)
            || run.frames[frame].parent.is_some_and(|step| depends_on(run, &self.plans, step, approval))
    }

    /// The frames whose `finally` may do something else after a correction.
    pub(super) fn changed_finally(&self, old: &Run, new: &Run) -> Vec<usize> {
        let changes = |frame: &usize| {
            let [before, after] =
                [old, new].map(|run| &scope::version(run, &self.plans, *frame).plan.finally.0);
            let is_current = |step| !old.is_replaced(step) && old.frame_of(step) == Some(*frame);
            after.is_some()
                && (before != after || old.frames[*frame].params != new.frames[*frame].params)
                && old.frames[*frame].parent.is_none_or(is_current)
        };
        (0..old.frames.len()).filter(changes).collect()
    }

    /// What the `finally` of these frames uses until the approvals that were given are given again.
    pub(super) fn approved_values(&self, run: &Run, frames: &[usize]) -> BTreeMap<usize, ApprovedValues> {
        let given = Vec::from_iter(self.approvals(run).filter(|approval| run.steps[*approval].done));
        let of_frame = |frame: &usize| {
            let before = given.iter().filter(|approval| self.precedes_finally(run, **approval, *frame));
            let missing =
                BTreeSet::from_iter(before.map(|approval| scope::name(run, &self.plans, *approval)));
            let Frame { version, params, .. } = &run.frames[*frame];
            (!missing.is_empty()).then(|| {
                (
                    *frame,
                    ApprovedValues { version: *version, params: params.clone(), token: self.tokens, missing },
                )
            })
        };
        frames.iter().filter_map(of_frame).collect()
    }

    /// Whether a new version changes who may give an approval. One that could avoid the approval is refused.
    pub(super) fn changes_approvers(&self, old: &Run, new: &Run) -> Result<bool, Rejection> {
        let children = old.pins.iter().map(|(plan, version)| (plan, [*version, new.pins[plan]]));
        let mut changes = false;
        for (plan, versions) in children.chain([(&old.plan, [old.version, new.version])]) {
            if let [Some(before), Some(after)] =
                versions.map(|version| self.plans[plan].version(Some(version)))
                && before.version != after.version
            {
                for (before, after) in before.plan.sections().zip(after.plan.sections()) {
                    changes |= has_other_approvers(before, after)?;
                }
            }
        }
        Ok(changes)
    }
}

fn has_other_approvers(old: &Plan, new: &Plan) -> Result<bool, Rejection> {
    let is_restricted = |step: &Step| {
        approvals_of(step).flatten().any(|one| one.two_person || one.approvers > 1 || !one.roles.is_empty())
    };
    if !old.steps.iter().any(is_restricted) {
        return Ok(false);
    }
    require_same_shape(old, new)?;
    let conditions = |step: &Step| {
        let silence = |one: &Approval| one.timeout_ms.filter(|_| one.on_timeout == TimeoutAnswer::Approve);
        let parts = Vec::from_iter(approvals_of(step).map(|one| one.map(silence)));
        (step.when.clone(), step.modes.clone(), step.for_each.clone(), step.optional, parts)
    };
    let approvers = |step: &Step| {
        Vec::from_iter(
            approvals_of(step).flatten().map(|one| (one.two_person, one.approvers, one.roles.clone())),
        )
    };
    let mut changes = false;
    for (before, after) in old.steps.iter().zip(&new.steps).filter(|(before, _)| is_restricted(before)) {
        if conditions(before) != conditions(after) {
            return Err(Rejection::Refused(format!(
                "the new version of plan `{}` changes when the run goes on without approval `{}`; register one that keeps its \
                 conditions, `optional` and `onTimeout`, or start a new run",
                old.name, before.name
            )));
        }
        changes |= approvers(before) != approvers(after);
    }
    Ok(changes)
}

/// For the step itself and each of its modes.
fn approvals_of(step: &Step) -> impl Iterator<Item = Option<&Approval>> {
    let works = [&step.work].into_iter().chain(step.variants.iter().map(|variant| &variant.work));
    works.map(|work| if let Action::Approval(approval) = &work.action { Some(approval) } else { None })
}
