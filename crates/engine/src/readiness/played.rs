//! Reads a run that was played. Its outputs are placeholders, so whatever follows from them counts as unknown.

use std::cell::RefCell;
use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::graph::Graph;
use baton_plan::plan::{Action, Items, Step, StepIndex};
use baton_plan::ready::ReadyCheck;
use baton_plan::reference::Reference;

use crate::agents::wanted::WantedAgents;
use crate::plans::kind::PlanKind;
use crate::readiness::scope::{CheckScope, UNKNOWN, is_known};
use crate::readiness_results::Problem;
use crate::run::forecast::kind;
use crate::run::scope;
use crate::run::state::Run;
use crate::state::State;

/// A played run, or its `finally`.
pub(super) struct PlayedRun<'a> {
    pub(super) state: &'a State,
    pub(super) run: &'a Run,
    /// The parameters of each frame.
    params: Vec<BTreeMap<String, String>>,
    /// For each step of the plan: it follows the end of the recovery, and often waits for the lost region.
    is_later: Vec<bool>,
    /// Whether the list of a fan-out is known, by frame and definition. It can be long, and each of its items asks.
    known_lists: RefCell<BTreeMap<(usize, usize), bool>>,
}

impl<'a> PlayedRun<'a> {
    pub(super) fn new(state: &'a State, run: &'a Run) -> PlayedRun<'a> {
        let plan = &scope::version(run, &state.plans, 0).plan;
        let stop = plan.recovery.stop().filter(|_| run.kind() != PlanKind::Finally);
        let is_later = steps_after(plan, |index| stop == Some(index));
        let mut played =
            PlayedRun { state, run, params: Vec::new(), is_later, known_lists: RefCell::default() };
        for number in 0..run.frames.len() {
            played.params.push(played.params_of_frame(number));
        }
        played
    }

    fn params_of_frame(&self, number: usize) -> BTreeMap<String, String> {
        let frame = &self.run.frames[number];
        let action =
            frame.parent.map(|parent| (parent, &scope::work(self.run, &self.state.plans, parent).action));
        let Some((parent, Action::Child(child))) = action else { return frame.params.clone() };
        let given = child.params.iter().map(|(name, value)| (name.clone(), self.scope(parent).render(value)));
        let (known, unknown): (BTreeMap<_, _>, BTreeMap<_, _>) =
            given.partition(|(_, value)| is_known(value));
        if unknown.is_empty() {
            return frame.params.clone();
        }
        // A default may depend on a value that is not known.
        let plan = &scope::version(self.run, &self.state.plans, number).plan;
        let known = plan.with_service_defaults(&known, self.run.services.defaults());
        let mut params =
            BTreeMap::from_iter(frame.params.keys().map(|name| (name.clone(), UNKNOWN.to_owned())));
        params.extend(plan.known_params(&known).unwrap_or(known).into_iter().chain(unknown));
        params
    }

    pub(super) fn step(&self, index: StepIndex) -> &'a Step {
        scope::step(self.run, &self.state.plans, index)
    }

    pub(super) fn is_finally(&self) -> bool {
        self.run.kind() == PlanKind::Finally
    }

    pub(super) fn is_later(&self, index: StepIndex) -> bool {
        self.run.chain(index).last().is_some_and(|outermost| self.is_later[outermost])
    }

    /// The values that the step can refer to.
    pub(super) fn scope(&self, index: StepIndex) -> CheckScope<'_> {
        let origin = &self.run.steps[index].origin;
        let scope =
            CheckScope { plan: self.run.started_plan(), params: &self.params[origin.frame], item: None };
        let item = origin
            .item
            .as_deref()
            .map(|item| if self.has_known_items(index, scope) { item } else { UNKNOWN });
        CheckScope { item, ..scope }
    }

    fn has_known_items(&self, index: StepIndex, scope: CheckScope<'_>) -> bool {
        let state = &self.run.steps[index];
        let is_known = |text| scope.render_if_known(text).is_some();
        match (self.step(index).for_each.as_ref().map(|each| &each.items), state.origin.parent) {
            (Some(Items::Text(text)), _) => {
                let key = (state.origin.frame, state.origin.definition);
                *self.known_lists.borrow_mut().entry(key).or_insert_with(|| is_known(text))
            }
            (Some(Items::List(items)), Some(parent)) => {
                items.get(index - self.run.steps[parent].members.start).is_none_or(is_known)
            }
            _ => true,
        }
    }

    /// Whether only a real run knows where the step is done, for which items, or with which parameters of its child plan.
    pub(super) fn is_open_ended(&self, index: StepIndex) -> bool {
        let (step, scope) = (self.step(index), self.scope(index));
        let given = match &scope::work(self.run, &self.state.plans, index).action {
            Action::Child(child) => child.params.as_slice(),
            _ => &[],
        };
        let regions = step.service_changes.0.iter().map(|change| &change.region).chain(&step.region);
        let mut texts = given.iter().map(|(_, value)| value).chain(regions).chain(step.isolates.0.as_deref());
        texts.any(|text| scope.render_if_known(text).is_none())
            || self.wanted_agents(index).is_some_and(|wanted| !is_known(&wanted.to_string()))
            || self.run.steps[index].origin.item.is_none() && !self.has_known_items(index, scope)
    }

    pub(super) fn wanted_agents(&self, index: StepIndex) -> Option<WantedAgents> {
        let choice = self.step(index).agents.0.as_deref()?;
        Some(WantedAgents::new(choice, |text| self.scope(index).render(text)))
    }

    /// Whether another step of its plan reads its status or its outputs.
    pub(super) fn is_read(&self, index: StepIndex) -> bool {
        let name = self.step(index).name.as_str();
        let plan = &scope::version(self.run, &self.state.plans, self.run.steps[index].origin.frame).plan;
        plan.steps.iter().any(|step| {
            let (gate, command) = match &step.work.action {
                Action::Gate(gate) => (Some(&gate.expression), None),
                Action::Command(command) => (None, Some(command)),
                _ => (None, None),
            };
            let texts = command
                .into_iter()
                .flat_map(|command| command.texts())
                .chain(step.with.iter().map(|binding| &binding.value));
            step.when.iter().chain(gate).any(|condition| condition.may_read(&["steps", name]))
                || texts
                    .flat_map(|text| text.references())
                    .any(|one| matches!(one, Reference::Output { step, .. } if step == name))
        })
    }

    /// The step's own `ready`. `off` covers a whole child plan.
    pub(super) fn ready_check(&self, index: StepIndex) -> Option<&'a ReadyCheck> {
        let mut around = self.run.chain(index).filter_map(|index| self.step(index).ready.0.as_deref());
        around.find(|check| **check == ReadyCheck::Off).or(self.step(index).ready.0.as_deref())
    }

    /// The step's name for people.
    pub(super) fn name(&self, index: StepIndex) -> String {
        let name = scope::name(self.run, &self.state.plans, index);
        let has_placeholder = self.run.chain(index).any(|index| self.scope(index).item == Some(UNKNOWN));
        let name = if has_placeholder { kind(&name).into_owned() } else { name };
        if self.is_finally() { format!("finally/{name}") } else { name }
    }

    pub(super) fn problem(&self, index: StepIndex, what: String, next: String) -> Problem {
        let region = self.run.steps[index].region.clone().filter(|_| !self.is_open_ended(index));
        Problem { step: Some(self.name(index)), region, agent: None, what, next }
    }

    /// The command that shows the plan of a step.
    pub(super) fn show_command(&self, index: StepIndex) -> String {
        let plan = &self.run.frame(index).plan;
        format!("baton plan show {}", PlanKind::Finally.file(plan).unwrap_or(plan))
    }
}

/// For each step, whether it needs one of the chosen steps, directly or through others.
pub(super) fn steps_after(plan: &Plan, is_chosen: impl Fn(usize) -> bool) -> Vec<bool> {
    let mut is_after = vec![false; plan.steps.len()];
    if (0..plan.steps.len()).any(&is_chosen) {
        for index in Graph::of(plan).order() {
            is_after[*index] =
                plan.steps[*index].needs.iter().any(|need| is_chosen(*need) || is_after[*need]);
        }
    }
    is_after
}
