//! What the plan says about a step of a run, and what the step's references and expressions can see.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use baton_plan::dataset::RecoveredData;
use baton_plan::expression::{Expression, StepFacts};
use baton_plan::open_number::is_open_duration;
use baton_plan::plan::{Action, Limits, Setting, Step, StepIndex, Work};
use baton_plan::reference::{RunField, Scope};
use baton_plan::since::Rules;

use crate::log::{Direction, Mode};
use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::plans::versions::{PlanVersion, Plans};
use crate::run::state::Run;
use crate::run::step::Status;

/// The plan version that a frame carries out.
pub fn version<'a>(run: &Run, plans: &'a Plans, frame: usize) -> &'a PlanVersion {
    let frame = &run.frames[frame];
    &plans[&frame.plan].versions[frame.version as usize - 1]
}

/// A duration in the plan of a step, in milliseconds.
pub fn duration_ms(run: &Run, plans: &Plans, index: StepIndex, stored: u64) -> u64 {
    if !is_open_duration(stored) {
        return stored;
    }
    let frame = run.steps[index].origin.frame;
    version(run, plans, frame).plan.duration_ms(stored, &run.frames[frame].params)
}

/// How long the step's process may keep running once it is ready; `None` if its current work has no `lasts`.
pub fn lasts_ms(run: &Run, plans: &Plans, index: StepIndex) -> Option<u64> {
    let stored = step(run, plans, index).lasts_ms.0?;
    let has_process = matches!(work(run, plans, index).action, Action::Command(_));
    (has_process && run.steps[index].direction == Direction::Do)
        .then(|| duration_ms(run, plans, index, stored))
}

/// The limits of the plan that a frame carries out.
pub fn limits(run: &Run, plans: &Plans, frame: usize) -> Limits {
    let plan = &version(run, plans, frame).plan;
    let most = |stored: Option<u32>| stored.map(|stored| plan.number(stored, 0, &run.frames[frame].params));
    Limits { parallel: most(plan.limits.parallel), per_region: most(plan.limits.per_region) }
}

/// The definition of a step in its plan.
pub fn step<'a>(run: &Run, plans: &'a Plans, index: StepIndex) -> &'a Step {
    let origin = &run.steps[index].origin;
    &version(run, plans, origin.frame).plan.steps[origin.definition]
}

/// The steps of the run that a step needs. An item has the needs of its fan-out.
pub(crate) fn needs<'a>(
    run: &Run,
    plans: &'a Plans,
    index: StepIndex,
) -> impl Iterator<Item = StepIndex> + use<'a> {
    let first = run.frame(index).first;
    step(run, plans, index).needs.iter().map(move |need| first + need)
}

/// The steps of the same plan that need this one. Others need a whole fan-out, never one of its items.
pub(crate) fn dependents<'a>(
    run: &Run,
    plans: &'a Plans,
    index: StepIndex,
) -> impl Iterator<Item = StepIndex> + use<'a> {
    let origin = &run.steps[index].origin;
    let first = run.frames[origin.frame].first;
    let direct: &'a [StepIndex] = match origin.item {
        None => version(run, plans, origin.frame).graph.dependents(origin.definition),
        Some(_) => &[],
    };
    direct.iter().map(move |definition| first + definition)
}

/// The steps with `lasts` that a step, or the step of its child plan, needs directly. Faults are not among them.
pub(crate) fn needed_processes<'a>(
    run: &'a Run,
    plans: &'a Plans,
    index: StepIndex,
) -> impl Iterator<Item = StepIndex> + 'a {
    let direct = run.chain(index).flat_map(move |step| needs(run, plans, step));
    direct.filter(move |need| lasts_ms(run, plans, *need).is_some() && !work(run, plans, *need).is_fault())
}

/// A step's name in the run: `promote`, `restore[shard-1]`, `move-db/promote`.
pub fn name(run: &Run, plans: &Plans, index: StepIndex) -> String {
    let origin = &run.steps[index].origin;
    if let (Some(parent), Some(item)) = (origin.parent, &origin.item) {
        return format!("{}[{item}]", name(run, plans, parent));
    }
    let own = &step(run, plans, index).name;
    match run.frames[origin.frame].parent {
        Some(parent) => format!("{}/{own}", name(run, plans, parent)),
        None => own.clone(),
    }
}

/// Finds a step by its name in the run.
pub fn find(run: &Run, plans: &Plans, name: &str) -> Option<StepIndex> {
    run.named.get(name).copied().or_else(|| version(run, plans, 0).step(name))
}

/// The mode that applies to a step: the run's, unless the step or something that contains it was escalated.
pub fn mode(run: &Run, index: StepIndex) -> Mode {
    if run.chain(index).any(|index| run.steps[index].escalated) { Mode::Ungraceful } else { run.mode }
}

/// The setting whose variant the step would use now; `None` if no variant applies.
pub fn variant(run: &Run, plans: &Plans, index: StepIndex) -> Option<Setting> {
    let variant = step(run, plans, index).variant_in(mode_setting(run, index), run.drill);
    variant.map(|variant| variant.setting)
}

pub(crate) fn mode_setting(run: &Run, index: StepIndex) -> Setting {
    setting(mode(run, index))
}

pub(crate) fn setting(mode: Mode) -> Setting {
    match mode {
        Mode::Graceful => Setting::Graceful,
        Mode::Ungraceful => Setting::Ungraceful,
    }
}

/// Whether a step is done in the run's mode. In older clusters, a drill also does every step of a real run.
pub fn is_in_mode(run: &Run, plans: &Plans, index: StepIndex, rules: Rules) -> bool {
    let step = step(run, plans, index);
    let mode = mode_setting(run, index);
    step.runs_in(mode, run.drill) || (!rules.puts_real_runs_first() && step.runs_in(mode, false))
}

/// The work of a step in its current direction: its undo, its variant, or its ordinary work.
pub fn work<'a>(run: &Run, plans: &'a Plans, index: StepIndex) -> &'a Work {
    match (run.steps[index].direction, &step(run, plans, index).undo) {
        (Direction::Undo, Some(undo)) => undo,
        _ => forward_work(run, plans, index),
    }
}

/// The undo of a step in this run. After a stand-in, it would reverse work that was never done.
pub(crate) fn undo<'a>(run: &Run, plans: &'a Plans, index: StepIndex, rules: Rules) -> Option<&'a Work> {
    let step = step(run, plans, index);
    let is_meant = || {
        version(run, plans, run.steps[index].origin.frame).plan.drills_as_written.0
            && step.service_changes.0.is_empty()
    };
    let undo = step.undo.as_deref()?;
    if run.drill && step.has_stand_in() && rules.skips_undos_of_stand_ins() && !is_meant() {
        return None;
    }
    Some(undo)
}

/// What the step does in the forward direction, also while it is being undone.
pub fn forward_work<'a>(run: &Run, plans: &'a Plans, index: StepIndex) -> &'a Work {
    let step = step(run, plans, index);
    let chosen = match run.steps[index].status {
        Status::Waiting => variant(run, plans, index),
        _ => run.steps[index].variant,
    };
    let variant = step.variants.iter().find(|variant| Some(variant.setting) == chosen);
    variant.map_or(&step.work, |variant| &variant.work)
}

/// The datasets whose copy a step promotes.
pub(crate) fn promoted_data<'a>(
    run: &Run,
    plans: &'a Plans,
    index: StepIndex,
) -> impl Iterator<Item = &'a RecoveredData> + use<'a> {
    let origin = &run.steps[index].origin;
    let step = (!run.drill && origin.item.is_none()).then(|| index - run.frames[origin.frame].first);
    version(run, plans, origin.frame)
        .plan
        .data
        .0
        .iter()
        .filter(move |data| step.is_some() && data.step == step)
}

/// The expression that decides whether a step, or an item, is done at all. A promotion always has one, because the leader
/// measures its copy before it answers.
pub(crate) fn condition<'a>(
    run: &Run,
    plans: &'a Plans,
    index: StepIndex,
    rules: Rules,
) -> Option<&'a Expression> {
    static ALWAYS: LazyLock<Option<Expression>> = LazyLock::new(|| Expression::parse("true").ok());
    let step = step(run, plans, index);
    match run.steps[index].origin.item {
        None if step.when.is_none() && rules.compares_positions() => {
            promoted_data(run, plans, index).next().and_then(|_| ALWAYS.as_ref())
        }
        None => step.when.as_ref(),
        Some(_) => step.for_each.as_ref().and_then(|each| each.when.0.as_ref()),
    }
}

/// Whether the run continues if the step fails, according to its variant.
pub fn is_optional(run: &Run, plans: &Plans, index: StepIndex) -> bool {
    let step = step(run, plans, index);
    let chosen = run.steps[index].variant;
    let variant = step.variants.iter().find(|variant| Some(variant.setting) == chosen);
    variant.map_or(step.optional, |variant| variant.optional)
}

/// The key in `Run::follows` for the status of a step of the ended run. Names of steps have no dots.
pub(crate) fn ended_status(step: &str) -> String {
    format!("steps.{step}.status")
}

/// [`ended_status`] for an output.
pub(crate) fn ended_output(step: &str, key: &str) -> String {
    format!("steps.{step}.outputs.{key}")
}

/// The steps about which [`ended_status`] and [`ended_output`] say something.
pub(crate) fn ended_steps(run: &Run) -> BTreeMap<String, StepFacts> {
    let mut steps: BTreeMap<String, StepFacts> = BTreeMap::new();
    for (name, value) in &run.follows {
        let Some((step, field)) = name.strip_prefix("steps.").and_then(|name| name.split_once('.')) else {
            continue;
        };
        let facts = steps.entry(step.to_owned()).or_default();
        match field.strip_prefix("outputs.") {
            Some(key) => _ = facts.outputs.insert(key.to_owned(), value.clone()),
            None => facts.status.clone_from(value),
        }
    }
    steps
}

/// Resolves the `${…}` references in a step of a run.
pub struct RunScope<'a> {
    /// The run.
    pub run: &'a Run,
    /// Every plan.
    pub plans: &'a Plans,
    /// The step with the references.
    pub index: StepIndex,
}

impl RunScope<'_> {
    fn frame(&self) -> usize {
        self.run.steps[self.index].origin.frame
    }

    pub(crate) fn local(&self, step: &str) -> Option<StepIndex> {
        let definition = version(self.run, self.plans, self.frame()).step(step)?;
        Some(self.run.frames[self.frame()].first + definition)
    }

    pub(super) fn find_output(&self, step: &str, key: &str) -> Option<&String> {
        match self.local(step) {
            Some(step) => self.run.steps[step].outputs.get(key),
            None => self.run.follows.get(&ended_output(step, key)),
        }
    }

    /// The parameters that the step sees: those of its template if it uses one, otherwise the plan's.
    pub(crate) fn params(&self) -> BTreeMap<String, String> {
        let step = step(self.run, self.plans, self.index);
        if step.uses.is_none() {
            return self.run.frames[self.frame()].params.clone();
        }
        if self.size() > MAX_BYTES_BEFORE_LIMITS {
            return BTreeMap::new();
        }
        let outer = OuterScope(self);
        let bound = step.with.iter().filter_map(|binding| {
            let value = binding.value.render(&outer).ok()?;
            Some((binding.name.clone(), value))
        });
        bound.collect()
    }
}

/// The scope around a step template: the parameters of the plan. Without a template, the same as [`RunScope`].
pub(crate) struct OuterScope<'a>(pub(crate) &'a RunScope<'a>);

impl Scope for OuterScope<'_> {
    fn param(&self, name: &str) -> Option<String> {
        self.0.run.frames[self.0.frame()].params.get(name).cloned()
    }
    fn run(&self, field: RunField) -> String {
        self.0.run(field)
    }
    fn output(&self, step: &str, key: &str) -> Option<String> {
        self.0.output(step, key)
    }
    fn item(&self) -> Option<String> {
        self.0.item()
    }
}

impl Scope for RunScope<'_> {
    fn param(&self, name: &str) -> Option<String> {
        let step = step(self.run, self.plans, self.index);
        match step.with.iter().find(|binding| binding.name == name) {
            Some(binding) => binding.value.render(&OuterScope(self)).ok(),
            None => OuterScope(self).param(name),
        }
    }
    fn run(&self, field: RunField) -> String {
        // In the steps of `finally`, `run` means the run that has ended.
        if let Some(known) = self.run.follows.get(field.name()) {
            return known.clone();
        }
        run_field(self.run, mode(self.run, self.index), field)
    }
    fn output(&self, step: &str, key: &str) -> Option<String> {
        self.find_output(step, key).cloned()
    }
    fn item(&self) -> Option<String> {
        self.run.item(self.index).map(str::to_owned)
    }
}

/// Whether a node with this name is the step, one of its items, or a step of its child plan.
pub fn is_part_of(name: &str, step: &str) -> bool {
    let rest = name.strip_prefix(step);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || rest.starts_with('['))
}

/// The mode as people and plans write it.
pub fn mode_word(mode: Mode) -> &'static str {
    match mode {
        Mode::Graceful => "graceful",
        Mode::Ungraceful => "ungraceful",
    }
}

/// The value of a `${run.…}` reference in a run that has not ended.
fn run_field(run: &Run, mode: Mode, field: RunField) -> String {
    match field {
        RunField::Id => run.id.clone(),
        RunField::Mode => mode_word(mode).into(),
        RunField::Drill => run.drill.to_string(),
        RunField::Plan => run.started_plan().to_owned(),
        RunField::Operator => run.operator.clone(),
        RunField::Status | RunField::Reason | RunField::Failed => String::new(),
    }
}

/// The scope for the names of a run's locks: its parameters and the run itself.
pub(crate) struct LockScope<'a> {
    pub(crate) run: &'a Run,
    pub(crate) params: &'a BTreeMap<String, String>,
}

impl Scope for LockScope<'_> {
    fn param(&self, name: &str) -> Option<String> {
        self.params.get(name).cloned()
    }
    fn run(&self, field: RunField) -> String {
        run_field(self.run, self.run.mode, field)
    }
    fn output(&self, _step: &str, _key: &str) -> Option<String> {
        None
    }
    fn item(&self) -> Option<String> {
        None
    }
}

/// Cluster time at which the time for a step is over. It counts from its first attempt; an undo has no deadline.
pub(crate) fn deadline_ms(run: &Run, plans: &Plans, index: StepIndex) -> Option<u64> {
    let stored = step(run, plans, index).deadline_ms.0?;
    let state = &run.steps[index];
    let first_ms = state.first_ms.filter(|_| state.direction == Direction::Do)?;
    Some(first_ms.saturating_add(duration_ms(run, plans, index, stored)))
}
