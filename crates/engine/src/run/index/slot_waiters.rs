//! The runs that a free slot could help, by region. One report frees one slot, but a thousand runs can wait for it.
//!
//! Derived: neither stored nor compared. The index has every run that a free slot could help. It can have others too;
//! they are looked at without effect.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

/// The region of a slot; `None` means a slot anywhere.
pub(crate) type SlotRegion = Option<String>;

/// A waiting run: its number, its id, and the places where a free slot could help it.
pub(crate) type Waiter = (u64, String, BTreeSet<SlotRegion>);

/// The runs that wait for a slot; `None` until the index is needed.
#[derive(Debug, Clone, Default)]
pub(crate) struct SlotWaiters(Option<Box<WaiterIndex>>);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct WaiterIndex {
    /// By place: the ids of runs, in the order of their starts.
    runs: BTreeMap<SlotRegion, BTreeMap<u64, String>>,
    places: BTreeMap<u64, BTreeSet<SlotRegion>>,
}

impl SlotWaiters {
    /// Builds the index from all waiting runs.
    pub(crate) fn of(waiters: impl IntoIterator<Item = Waiter>) -> SlotWaiters {
        let mut known = WaiterIndex::default();
        waiters.into_iter().for_each(|waiter| known.put(waiter));
        SlotWaiters(Some(Box::new(known)))
    }

    /// Drops the index, so that it is built again when needed.
    pub(crate) fn forget(&mut self) {
        self.0 = None;
    }

    pub(crate) fn is_known(&self) -> bool {
        self.0.is_some()
    }

    /// Updates the entry of a run that has changed. `waiter` returns `None` if the run waits for nothing.
    pub(crate) fn update(&mut self, number: u64, waiter: impl FnOnce() -> Option<Waiter>) {
        if let Some(known) = &mut self.0 {
            known.take(number);
            if let Some(waiter) = waiter() {
                known.put(waiter);
            }
        }
    }

    /// All runs that wait for a slot where one is free. A run can come more than once.
    pub(crate) fn all(&self, is_free: impl Fn(&str) -> bool) -> impl Iterator<Item = (u64, &str)> {
        let places = self.0.iter().flat_map(|known| &known.runs);
        let here = places.filter(move |(place, _)| place.as_deref().is_none_or(&is_free));
        here.flat_map(|(_, runs)| runs).map(|(number, id)| (*number, id.as_str()))
    }

    /// The oldest run after `last` that waits for a slot where one is free.
    pub(crate) fn next(&self, last: Option<u64>, is_free: impl Fn(&str) -> bool) -> Option<(u64, &str)> {
        let known = self.0.as_ref()?;
        let here = known.runs.iter().filter(|(place, _)| place.as_deref().is_none_or(&is_free));
        let after = (last.map_or(Unbounded, Excluded), Unbounded);
        let (number, id) = here.filter_map(|(_, runs)| runs.range(after).next()).min()?;
        Some((*number, id))
    }

    /// Whether the index equals a newly built one. A dropped index always does.
    pub(crate) fn agrees_with(&self, other: &SlotWaiters) -> bool {
        self.0.is_none() || self.0 == other.0
    }
}

impl WaiterIndex {
    fn put(&mut self, (number, id, places): Waiter) {
        for place in &places {
            self.runs.entry(place.clone()).or_default().insert(number, id.clone());
        }
        self.places.insert(number, places);
    }

    fn take(&mut self, number: u64) {
        for place in self.places.remove(&number).into_iter().flatten() {
            if let Some(runs) = self.runs.get_mut(&place) {
                runs.remove(&number);
                if runs.is_empty() {
                    self.runs.remove(&place);
                }
            }
        }
    }
}
