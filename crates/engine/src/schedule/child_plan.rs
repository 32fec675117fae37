//! Child plans: steps that carry out another plan.

use std::collections::BTreeMap;

use baton_plan::plan::{Child, StepIndex};
use baton_plan::reference::Template;
use baton_plan::size;

use crate::effect::render::why_missing;
use crate::log::Event;
use crate::plans::size_limits::SizeLimits;
use crate::run::scope::{OuterScope, RunScope};
use crate::run::state::Frame;
use crate::run::step::Status;
use crate::schedule::blocker::Blocker;
use crate::schedule::group::MAX_NODES;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Asks the guard about a child plan whose locks are free. True if it begins.
    pub(super) fn admit_child(&mut self, index: StepIndex) -> Result<bool, Blocker> {
        if self.run.services.requested().is_none() {
            return Ok(true);
        }
        self.available().locks_to_take(index)?;
        self.obey(index, self.guard(index))
    }

    /// Begins the child plan of a step.
    pub(super) fn begin_child(&mut self, index: StepIndex, child: &Child) {
        match self.child_frame(index, child).and_then(|frame| self.require_room_for_frame(index, frame)) {
            Err(reason) => self.fail(index, reason),
            Ok(frame) => {
                let plan = frame.plan.clone();
                let version = frame.version;
                self.set_status(index, Status::Running, None);
                self.record(Event::ChildBegan { step: self.name(index), plan, version });
                self.add_frame(frame);
            }
        }
    }

    /// The outputs of a child plan. An output whose references have no value is left out.
    pub(crate) fn outputs_of(
        &mut self,
        parent: StepIndex,
        frame: usize,
    ) -> Result<BTreeMap<String, String>, String> {
        let outputs = &self.version(frame).plan.outputs.0;
        let index = self.run.frames[frame].first;
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let bytes =
            size::of_texts(outputs.iter().map(|(_, text)| text), &|reference| scope.length(reference));
        SizeLimits::of(self.rules).check_texts("the outputs of its plan", bytes)?;
        if !outputs.is_empty() {
            self.require_room(parent, bytes)?;
        }
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let value = |text: &Template| text.render(&OuterScope(&scope)).ok();
        Ok(outputs.iter().filter_map(|(name, text)| Some((name.clone(), value(text)?))).collect())
    }

    fn require_room_for_frame(&mut self, index: StepIndex, frame: Frame) -> Result<Frame, String> {
        let plan = &self.plans[&frame.plan].versions[frame.version as usize - 1].plan;
        SizeLimits::of(self.rules).check_locks(plan, &frame.params)?;
        let planned = {
            let lengths = size::known_lengths(&frame.params, self.run.item(index));
            self.planned_bytes(plan.steps.iter().map(|step| step.size(false, &lengths)))
        };
        self.require_room(index, planned.saturating_add(size::of(&frame.params)))?;
        Ok(frame)
    }

    fn child_frame(&self, index: StepIndex, child: &Child) -> Result<Frame, String> {
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let mut given = BTreeMap::new();
        for (name, value) in &child.params {
            let why = |missing| why_missing(&scope, &missing, self.rules);
            given.insert(name.clone(), value.render(&scope).map_err(why)?);
        }
        let missing = || format!("there was no plan `{}` when the run began", child.plan);
        let version = *self.run.pins.get(&child.plan).ok_or_else(missing)?;
        let plan = &self.plans[&child.plan].versions[version as usize - 1].plan;
        if self.run.steps.len() + plan.steps.len() > MAX_NODES {
            return Err(format!("the run would grow beyond {MAX_NODES} steps"));
        }
        let params = self
            .present_child_params(index)
            .map_or_else(|| self.run.params_of_child(plan, &given, self.rules), Ok)
            .map_err(|problems| problems.join("; "))?;
        let plan = child.plan.clone();
        let first = self.run.steps.len();
        Ok(Frame::new(plan, version, Some(index), first, params, self.now_ms()))
    }
}
