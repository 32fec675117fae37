//! Compares a run with its corrected copy, and refuses a correction that would rewrite its past or turn it around.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Plan;
use baton_plan::plan::{Action, Items, ParamKind, Step, StepIndex};
use baton_plan::reference::{Reference, Scope as _, Template};
use baton_plan::size::{self, MAX_NAME_BYTES};

use crate::apply::services::start::{FROM, TO};
use crate::effect::environment::variable;
use crate::effect::orders::Call;
use crate::effect::render;
use crate::guard::corrections::ApprovedValues;
use crate::log::{Mode, Rejection};
use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::run::foresee;
use crate::run::lock_names::locks_of;
use crate::run::scope::{self, LockScope, OuterScope, RunScope};
use crate::run::state::Run;
use crate::run::step::Status;
use crate::run::view::summary::listed;
use crate::schedule::doubt::{may_repeat_effect, must_probe_first};
use crate::schedule::guard::protection::depends_on;
use crate::services::intent::Intent;
use crate::state::State;

const MAX_TEXTS: usize = 100;
const MAX_TEXT_BYTES: usize = 500;

/// What a correction changes.
#[derive(Default)]
pub(super) struct Differences {
    /// The unfinished steps that may do something else now.
    pub(super) steps: BTreeSet<StepIndex>,
    /// Those of them that get another region.
    pub(super) relocated: BTreeSet<StepIndex>,
    /// The approvals that were asked before them.
    pub(super) approvals: BTreeSet<StepIndex>,
    /// By frame: what `finally` uses until they are given again.
    pub(super) approved: BTreeMap<usize, ApprovedValues>,
    /// A new version changes who may approve.
    pub(super) needs_second_person: bool,
    /// The risks that a person must confirm.
    pub(super) warnings: Vec<String>,
    pub(super) texts: Vec<String>,
}

/// The steps of a run are found by their positions, so both versions need the same graph.
pub(super) fn require_same_shape(old: &Plan, new: &Plan) -> Result<(), Rejection> {
    let shape = |step: &Step| {
        let kinds = step.parts().filter_map(|part| match &part.work.action {
            Action::Child(child) => Some(child.plan.clone()),
            action @ (Action::Barrier(_) | Action::Approval(_)) => Some(action.word().to_owned()),
            _ => None,
        });
        (step.name.clone(), step.needs.clone(), step.for_each.is_some(), Vec::from_iter(kinds))
    };
    if old.steps.iter().map(shape).eq(new.steps.iter().map(shape)) {
        return Ok(());
    }
    Err(Rejection::Refused(format!(
        "the new version of plan `{}` has other steps, needs or child plans; register one that changes only the content of steps",
        old.name
    )))
}

impl State {
    pub(super) fn differences(&self, old: &Run, new: &Run) -> Result<Differences, Rejection> {
        let refuse =
            |why: String| Err(Rejection::Refused(format!("run `{}` cannot be corrected: {why}", old.id)));
        let mut found = Differences { texts: describe_values(old, new), ..Differences::default() };
        if found.texts.is_empty() {
            return refuse("it has these values already; to attempt it again, leave them out".into());
        }
        if self.direction(old) != self.direction(new) {
            return refuse("its direction would change; cancel it, and start a new run".into());
        }
        if self.all_locks(old) != self.all_locks(new) {
            return refuse("its locks would change; cancel it, and start a new run".into());
        }
        let name = |index: &StepIndex| scope::name(old, &self.plans, *index);
        let steps = || (0..old.steps.len()).filter(|index| !old.is_replaced(*index));
        let mut named = Vec::new();
        for index in steps() {
            let pair = StepPair([old, new].map(|run| RunScope { run, plans: &self.plans, index }));
            if pair.0[1].size() > MAX_BYTES_BEFORE_LIMITS {
                return refuse(format!("step `{}` would be too large", name(&index)));
            }
            let differs = pair.differs();
            if let Some(state) = pair.fixed_by().filter(|_| differs) {
                return refuse(format!(
                    "step `{}` would change, and it {state}; change only the steps that are left",
                    name(&index)
                ));
            }
            if let Some(risk) = pair.risk_of_retry() {
                found.warnings.push(format!(
                    "step `{}` may have acted before it failed, and {risk}; check its target",
                    name(&index)
                ));
            }
            if !old.steps[index].done && old.steps[index].members.is_empty() && (differs || pair.may_differ())
            {
                found.steps.insert(index);
                found.relocated.extend(pair.is_relocated().then_some(index));
                named.extend(differs.then(|| name(&index)));
            }
        }
        let mut finally = Vec::new();
        if self.rules().approves_finally() {
            finally = self.changed_finally(old, new);
            found.approved = self.approved_values(old, &finally);
            found.needs_second_person = self.changes_approvers(old, new)?;
        }
        let is_asked = |index: &StepIndex| old.steps[*index].done || old.steps[*index].status.is_open();
        let precedes = |approval: &StepIndex| {
            found.steps.iter().any(|step| depends_on(old, &self.plans, *step, *approval))
                || finally.iter().any(|frame| self.precedes_finally(old, *approval, *frame))
        };
        found.approvals = self.approvals(old).filter(is_asked).filter(precedes).collect();
        if let Some(open) = found
            .approvals
            .iter()
            .find(|index| !old.steps[**index].done && !old.steps[**index].members.is_empty())
        {
            return refuse(format!("the items of `{}` are being approved; answer them first", name(open)));
        }
        for (label, names) in
            [("changed steps", named), ("asked again", found.approvals.iter().map(name).collect())]
        {
            found.texts.extend((!names.is_empty()).then(|| format!("{label}: {}", listed(&names, ", "))));
        }
        found.texts.extend(found.needs_second_person.then(|| "approvals take a second person".to_owned()));
        Ok(found)
    }

    /// The regions that a run leaves, enters and isolates, in both modes, and the data that it promotes.
    fn direction(&self, run: &Run) -> impl PartialEq + use<> {
        let of_mode = |mode: Mode| {
            let run = Run { mode, ..run.clone() };
            let of_frames = run.frames.iter().enumerate().map(|(number, frame)| {
                let plan = &scope::version(&run, &self.plans, number).plan;
                let intent =
                    Intent::of_plan(&run, &self.plans, self.rules(), (plan, &frame.params), |_| true);
                let sides = plan.params.iter().filter(|param| {
                    param.kind == ParamKind::Region
                        && (param.service_default().is_some() || [FROM, TO].contains(&&*param.name))
                });
                let sides = Vec::from_iter(sides.map(|param| frame.params.get(&param.name).cloned()));
                (Vec::from_iter(intent.changes.into_iter().map(|one| one.change)), sides, plan.data.clone())
            });
            (Vec::from_iter(of_frames), foresee::isolated_regions(&run, &self.plans, self.rules()))
        };
        [Mode::Graceful, Mode::Ungraceful].map(of_mode)
    }

    fn all_locks(&self, run: &Run) -> impl PartialEq + use<> {
        let of_frames = run.frames.iter().enumerate().flat_map(|(number, frame)| {
            let locks = scope::version(run, &self.plans, number).plan.locks.iter();
            locks.map(move |lock| lock.render(&LockScope { run, params: &frame.params }).ok())
        });
        (locks_of(run, &run.frames[0].params, &self.plans, self.rules()), Vec::from_iter(of_frames))
    }
}

/// The versions and the parameters that differ.
fn describe_values(old: &Run, new: &Run) -> Vec<String> {
    let versions = old.pins.iter().map(|(plan, version)| (plan, *version, new.pins[plan])).chain([(
        &old.plan,
        old.version,
        new.version,
    )]);
    let versions = versions
        .filter(|(_, before, after)| before != after)
        .map(|(plan, before, after)| format!("plan {plan}: version {before} → {after}"));
    let params = old.frames.iter().zip(&new.frames).flat_map(|(before, after)| {
        after.params.iter().filter(|(name, value)| before.params.get(*name) != Some(value)).map(
            |(name, value)| {
                let mut text = format!(
                    "{name} of {}: {} → {value}",
                    after.plan,
                    before.params.get(name).map_or("none", String::as_str)
                );
                size::cut(&mut text, MAX_TEXT_BYTES);
                text
            },
        )
    });
    let mut texts = Vec::from_iter(versions.chain(params).take(MAX_TEXTS));
    texts.dedup();
    texts
}

/// One step before and after a correction.
struct StepPair<'a>([RunScope<'a>; 2]);

impl StepPair<'_> {
    fn has_other<T: PartialEq>(&self, part: impl Fn(&Step, &RunScope<'_>) -> T) -> bool {
        let [old, new] = self.0.each_ref().map(|one| part(scope::step(one.run, one.plans, one.index), one));
        old != new
    }

    /// Whether its definition differs, or a parameter that it names.
    fn differs(&self) -> bool {
        self.has_other_definition()
            || self.has_other_scope()
            || self.has_other(|step, scope| {
                let calls = step
                    .commands()
                    .filter_map(|command| render::call(command, |text| Ok::<_, ()>(text.to_string())).ok());
                let words =
                    Vec::from_iter(calls.flat_map(|call| {
                        if let Call::Process { argv, .. } = call { argv } else { Vec::new() }
                    }));
                let words = BTreeSet::from_iter(
                    words
                        .iter()
                        .flat_map(|word| word.split(|c: char| !c.is_ascii_alphanumeric() && c != '_')),
                );
                let mut params = scope.params();
                params.retain(|name, _| {
                    step.uses.is_some()
                        || words.contains(&*format!("BATON_PARAM_{}", variable(name)))
                        || step.conditions().any(|one| one.may_read(&["params", name]))
                });
                (
                    params,
                    Vec::from_iter(step.texts().flat_map(Template::references).filter_map(|one| {
                        if let Reference::Param(name) = one { scope.param(name) } else { None }
                    })),
                )
            })
    }

    fn has_other_definition(&self) -> bool {
        self.has_other(|step, _| Step {
            description: None,
            owner: None,
            estimate_ms: None,
            ready: Default::default(),
            ..step.clone()
        })
    }

    /// Whether it differs in the parts that decide if it is done, where, and for which items.
    fn has_other_scope(&self) -> bool {
        self.is_relocated()
            || self.has_other(|step, scope| {
                let items = step.for_each.iter().flat_map(|each| match &each.items {
                    Items::Text(text) => std::slice::from_ref(text),
                    Items::List(items) => items,
                });
                let texts =
                    Vec::from_iter(items.chain(&step.locks).map(|text| text.render(&OuterScope(scope)).ok()));
                let mut params = scope.run.frame(scope.index).params.clone();
                params.retain(|name, _| {
                    step.when.as_ref().is_some_and(|when| when.may_read(&["params", name]))
                });
                (step.when.clone(), step.modes.clone(), step.for_each.clone(), texts, params)
            })
    }

    fn is_relocated(&self) -> bool {
        self.has_other(|step, scope| {
            step.region
                .as_ref()
                .and_then(|region| region.render_start(&OuterScope(scope), MAX_NAME_BYTES).ok())
        })
    }

    /// A program can read any parameter from its environment, and a child plan may have another version.
    fn may_differ(&self) -> bool {
        self.has_other(|step, scope| {
            let is_child = step.parts().any(|part| matches!(part.work.action, Action::Child(_)));
            (step.commands().next().map(|_| scope.params()), is_child.then(|| scope.run.pins.clone()))
        })
    }

    /// The harm that is possible if an attempt which did not succeed has had an effect.
    fn risk_of_retry(&self) -> Option<&'static str> {
        let RunScope { run, plans, index } = self.0[0];
        let (step, state) = (scope::step(run, plans, index), &run.steps[index]);
        let (work, changes) = (scope::forward_work(run, plans, index), self.differs() || self.may_differ());
        let has_undo = step.undo.is_some();
        if state.done || state.current().is_none_or(|attempt| attempt.outcome.is_none()) {
            None
        } else if work.idempotent {
            (changes && (has_undo || step.activity_changes().next().is_some()))
                .then_some("an effect of its old values would stay")
        } else if must_probe_first(work, state) {
            changes.then_some("its probe would use the new values")
        } else {
            may_repeat_effect(work, state).then_some("it is not idempotent")
        }
    }

    /// Why the step cannot change as it would.
    fn fixed_by(&self) -> Option<&'static str> {
        let RunScope { run, plans, index } = self.0[0];
        let (state, work) = (&run.steps[index], scope::forward_work(run, plans, index));
        let guards_repetition = |_: &Step, one: &RunScope<'_>| {
            must_probe_first(scope::forward_work(one.run, plans, index), state)
        };
        let may_act =
            state.attempt().is_some_and(|attempt| attempt.begun.is_some() && attempt.lapsed && !attempt.gone);
        match state.status {
            _ if !state.members.is_empty() => self.has_other_scope().then_some("has begun"),
            _ if matches!(work.action, Action::Approval(_) | Action::Manual(_) | Action::Gate(_))
                && self.has_other_scope() =>
            {
                Some("asks people, so it must keep its condition")
            }
            Status::Succeeded
                if matches!(work.action, Action::Approval(_)) && !self.has_other_definition() =>
            {
                None
            }
            Status::Succeeded | Status::UndoFailed => Some("has succeeded"),
            Status::InDoubt | Status::Probing => Some("is in doubt"),
            Status::Running | Status::Undoing => Some("is under way"),
            Status::Undone => None,
            _ if may_act => Some("may still act"),
            _ if !work.idempotent && state.may_have_acted() => Some("may have taken effect"),
            _ if must_probe_first(work, state)
                && (self.has_other(guards_repetition) || self.is_relocated()) =>
            {
                Some("must keep its probe and its region, because it may have taken effect")
            }
            _ if state.done => (self.has_other_scope() || self.has_other(|step, _| step.optional))
                .then_some("was left out already"),
            Status::Failed => self
                .has_other(|step, _| step.optional)
                .then_some("has failed, so only `run skip` can leave it out"),
            _ => None,
        }
    }
}
