//! The state of all datasets, and all changes to it.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use baton_plan::dataset::Dataset;
use serde::{Deserialize, Serialize};

use crate::data::state::{CopyState, DatasetState, Stop};
use crate::log::Moment;

/// The home of each dataset and what is known of its copies, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Datasets(BTreeMap<String, Arc<DatasetState>>);

impl Deref for Datasets {
    type Target = BTreeMap<String, Arc<DatasetState>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Datasets {
    /// Whether no flaw is known of a copy. Its lag does not count.
    pub(crate) fn can_take_over(&self, data: &str, region: &str, needs_measurement: bool) -> bool {
        let copy = self.get(data).and_then(|state| state.copies.get(region));
        !copy.is_some_and(|copy| {
            copy.problem.is_some() || needs_measurement && (copy.failure.is_some() || copy.is_incomparable())
        })
    }

    /// Whether a run has moved the home, and no measurement has shown yet that this copy follows the new one.
    pub(crate) fn is_unmeasured_since_move(&self, dataset: &Dataset, region: &str) -> bool {
        dataset.copies.get(region).is_some_and(|copy| copy.behind.is_some())
            && self.get(&dataset.about.name).is_some_and(|state| {
                state.moved_by.is_some() && state.home != region && !state.copies.contains_key(region)
            })
    }

    /// Prepares for a new or changed file. A home that a run has moved stays, unless the file names another one than before.
    pub(crate) fn register(&mut self, at: Moment, old: Option<&Dataset>, dataset: &Dataset) {
        let name = &dataset.about.name;
        match old.zip(self.0.get_mut(name)) {
            Some((old, _)) if old == dataset => {}
            Some((old, state)) if old.home == dataset.home || state.home == dataset.home => {
                let is_same = |region: &String| old.copies.get(region) == dataset.copies.get(region);
                let state = Arc::make_mut(state);
                state.generation = at.index;
                state.copies.retain(|region, _| is_same(region));
                state.reported.retain(is_same);
            }
            _ => self.move_home(at, name, &dataset.home, None),
        }
    }

    pub(crate) fn delete(&mut self, name: &str) {
        self.0.remove(name);
    }

    /// Gives a dataset a new home. Values that were measured against the old home say nothing about it.
    pub(crate) fn move_home(&mut self, at: Moment, name: &str, home: &str, run: Option<&str>) {
        let moved_by = run.map(|run| (run.to_owned(), at.stamp.wall_ms));
        let state =
            DatasetState { home: home.to_owned(), moved_by, generation: at.index, ..DatasetState::default() };
        self.0.insert(name.to_owned(), Arc::new(state));
    }

    /// Keeps a measurement. True if the copy has a problem, and had none before.
    pub(crate) fn record_copy(
        &mut self,
        (name, region): (&str, &str),
        measured: &CopyState,
        has_problem: bool,
    ) -> bool {
        let Some(state) = self.0.get_mut(name).map(Arc::make_mut) else { return false };
        state.copies.insert(region.to_owned(), measured.clone());
        if !has_problem {
            state.reported.remove(region);
        }
        has_problem && state.reported.insert(region.to_owned())
    }

    /// Notes that a step has stopped a server, if that can be the home of the dataset.
    pub(crate) fn note_stop(&mut self, name: &str, region: &str, stop: &Stop) {
        if let Some(state) =
            self.0.get_mut(name).filter(|state| concerns(state, region, stop)).map(Arc::make_mut)
        {
            state.stop = Some(stop.clone().after(state.stop.as_ref()));
        }
    }

    pub(crate) fn end_stops(&mut self, is_over: impl Fn(&Stop) -> bool) {
        for state in self.0.values_mut().filter(|state| state.stop.as_ref().is_some_and(&is_over)) {
            Arc::make_mut(state).stop = None;
        }
    }

    /// Corrects the times that hold only while Baton's clock runs. After a restore or an outage, a stop may have been undone too.
    pub(crate) fn note_gap(&mut self, gap_ms: Option<u64>, keeps_stops: bool) {
        self.end_stops(|_| !keeps_stops);
        for state in self.0.values_mut().filter(|state| state.copies.values().any(CopyState::has_positions)) {
            let copies = Arc::make_mut(state).copies.values_mut();
            copies
                .filter_map(|copy| copy.positions.as_mut())
                .for_each(|positions| positions.note_gap(gap_ms));
        }
    }
}

/// Whether the stopped server can be the home of a dataset. Each copy checks its lineage again.
fn concerns(state: &DatasetState, region: &str, stop: &Stop) -> bool {
    let mut measured = state.copies.values().filter_map(|copy| copy.positions.as_ref()).peekable();
    state.home == region && (measured.peek().is_none() || measured.any(|positions| stop.ends(positions)))
}
