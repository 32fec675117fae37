//! Follows the steps that stop the home of a dataset. They end its writes, and can report its final position.

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_plan::plan::StepIndex;

use crate::data::state::{DatasetState, Stop};
use crate::log::{Direction, Event, Moment};
use crate::regions::isolating;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::state::State;

impl State {
    /// Notes the stops of this entry, and forgets those after which the home may run again.
    pub(crate) fn follow_stops(&mut self, at: Moment) {
        if self.automations.datasets.is_empty() || !self.rules().compares_positions() {
            return;
        }
        for id in BTreeSet::clone(&self.touched) {
            let Some(run) = self.runs.get(&id).filter(|run| !run.drill).cloned() else { continue };
            let stops = self.new_stops(at, &run);
            let recovered = if stops.is_empty() { BTreeSet::new() } else { self.data_of_run(&run) };
            for (name, state) in &mut self.automations.datasets {
                for (region, stop) in stops.iter().filter(|_| recovered.contains(name)) {
                    if concerns(state, region, stop) {
                        let stop = stop.clone().after(state.stop.as_ref());
                        Arc::make_mut(state).stop = Some(stop);
                    }
                }
                if state.stop.as_ref().is_some_and(|stop| stop.run == id && !holds(&run, stop.step)) {
                    Arc::make_mut(state).stop = None;
                }
            }
        }
    }

    /// The datasets that the plans of a run recover. A clone of a home has its lineage, so the stops of other runs prove nothing.
    fn data_of_run(&self, run: &Run) -> BTreeSet<String> {
        let plans = isolating::versions(run, &self.plans).map(|version| &version.plan);
        let data = plans.flat_map(|plan| plan.data.0.iter().cloned().chain(self.data_of_services(plan)));
        data.map(|data| data.name).collect()
    }

    /// The servers that steps of this run have stopped in this entry, each with its region.
    fn new_stops(&self, at: Moment, run: &Run) -> Vec<(String, Stop)> {
        let entries = run.timeline.iter().rev().take_while(|entry| entry.at.index == at.index);
        let stop = |name: &str| {
            let step = scope::find(run, &self.plans, name)?;
            let outputs = &run.steps[step].outputs;
            let stop = Stop {
                run: run.id.clone(),
                step,
                at: at.stamp,
                lineage: outputs.get("final_lineage").filter(|lineage| !lineage.is_empty())?.clone(),
                position: outputs.get("final_position").and_then(|text| text.trim().parse().ok()),
            };
            Some((run.steps[step].region.clone()?, stop))
        };
        let stops = entries.filter_map(|entry| match &entry.event {
            Event::StepSucceeded { step, .. } => stop(step),
            _ => None,
        });
        stops.collect()
    }
}

/// Whether the stopped server can be the home of a dataset. Each copy checks its lineage again.
fn concerns(state: &DatasetState, region: &str, stop: &Stop) -> bool {
    let mut measured = state.copies.values().filter_map(|copy| copy.positions.as_ref()).peekable();
    state.home == region && (measured.peek().is_none() || measured.any(|positions| stop.ends(positions)))
}

fn holds(run: &Run, step: StepIndex) -> bool {
    let step = &run.steps[step];
    !run.status.has_ended() && step.status == Status::Succeeded && step.direction == Direction::Do
}
