//! Follows the steps that stop the home of a dataset. They end its writes, and can report its final position.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;

use crate::data::state::Stop;
use crate::log::{Direction, Event, Moment, Stamp};
use crate::run::state::Run;
use crate::run::step::Status;
use crate::run::{isolating, scope};
use crate::state::State;

/// What the outputs of a step say about the server that it has stopped.
struct StopReport {
    region: String,
    stop: Stop,
    was_down: bool,
}

impl State {
    /// Notes the stops of this entry, and forgets those after which the home may run again.
    pub(crate) fn follow_stops(&mut self, at: Moment) {
        if self.datasets.is_empty() || !self.rules().compares_positions() {
            return;
        }
        for id in BTreeSet::clone(&self.touched) {
            let Some(run) = self.runs.get(&id).filter(|run| !run.drill).cloned() else { continue };
            let stops = self.new_stops(at, &run);
            let recovered = if stops.is_empty() { BTreeSet::new() } else { self.data_of_run(&run) };
            for StopReport { region, stop, was_down } in &stops {
                for name in &recovered {
                    let at =
                        if *was_down { self.found_dead(name, at.stamp).unwrap_or(stop.at) } else { stop.at };
                    self.datasets.note_stop(name, region, &Stop { at, ..stop.clone() });
                }
            }
            self.datasets.end_stops(|stop| stop.run == id && !holds(&run, stop.step));
        }
    }

    /// When the check of its service found the home of a dataset dead, unless the home has answered since.
    fn found_dead(&self, name: &str, now: Stamp) -> Option<Stamp> {
        if !self.rules().discounts_downtime() {
            return None;
        }
        let (_, state) = self.dataset(name)?;
        let time_ms = self.services.side(self.service_of(name)?, &state.home)?.history.denied_ms?;
        let wall_ms = now.wall_ms.saturating_sub_unsigned(now.time_ms.saturating_sub(time_ms));
        state.is_home_quiet_since(time_ms).then_some(Stamp { time_ms, wall_ms })
    }

    /// The datasets that the plans of a run recover. A clone of a home has its lineage, so the stops of other runs prove nothing.
    fn data_of_run(&self, run: &Run) -> BTreeSet<String> {
        let plans = isolating::versions(run, &self.plans).map(|version| &version.plan);
        let data = plans.flat_map(|plan| plan.data.0.iter().cloned().chain(self.data_of_services(plan)));
        data.map(|data| data.name).collect()
    }

    /// The servers that steps of this run have stopped in this entry.
    fn new_stops(&self, at: Moment, run: &Run) -> Vec<StopReport> {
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
            let was_down = outputs.get("was_down").and_then(|text| text.parse().ok()).unwrap_or(false);
            Some(StopReport { region: run.steps[step].region.clone()?, stop, was_down })
        };
        let stops = entries.filter_map(|entry| match &entry.event {
            Event::StepSucceeded { step, .. } => stop(step),
            _ => None,
        });
        stops.collect()
    }
}

fn holds(run: &Run, step: StepIndex) -> bool {
    let step = &run.steps[step];
    !run.status.has_ended() && step.status == Status::Succeeded && step.direction == Direction::Do
}
