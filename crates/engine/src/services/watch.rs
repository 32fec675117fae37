//! Keeps the record of a watched service, and lets its lease follow the primary that another tool chooses.

use std::sync::Arc;

use baton_lease::Lease;

use crate::log::Moment;
use crate::managed::Watch;
use crate::services::state::{ServiceState, Services};

impl ServiceState {
    /// What Baton has found while it watched, also after it has taken charge.
    pub fn watch(&self) -> Option<&Watch> {
        self.watch.as_deref()
    }

    /// The same, only while it watches.
    pub fn present_watch(&self) -> Option<&Watch> {
        self.watch().filter(|watch| watch.until_wall_ms().is_none())
    }
}

impl Services {
    /// Forgets all about a service but its reports, before it gets a file.
    pub(crate) fn keep_only_reports(&mut self, at: Moment, name: &str, is_watched: bool) {
        let Some(record) = self.get_mut(name) else { return };
        let ServiceState { clients, watch, generation, .. } = std::mem::take(record);
        let mut watch = watch.unwrap_or_default();
        Arc::make_mut(&mut watch).register(is_watched, at.index, at.stamp);
        *record = ServiceState { clients, watch: Some(watch), generation, ..ServiceState::default() };
    }

    pub(crate) fn change_watch(&mut self, name: &str, change: impl FnOnce(&mut Watch)) {
        if let Some(record) = self.get_mut(name)
            && let Some(watch) = &mut record.watch
        {
            change(Arc::make_mut(watch));
            record.generation += 1;
        }
    }

    /// No person needs to vouch for a keeper that closes nothing.
    pub(crate) fn follow_watched_primary(&mut self, at: Moment, name: &str) {
        let record = self.by_name.get(name).filter(|record| record.present_watch().is_some());
        let Some(managed) = record.and_then(|record| record.managed()) else { return };
        let (regions, primary) = (Vec::from_iter(managed.sides.keys().cloned()), managed.primary.clone());
        for region in &regions {
            self.change_lease(at, (name, region), Lease::replace_keeper);
        }
        if let Some(primary) = &primary {
            self.change_lease(at, (name, primary), Lease::transfer);
        }
    }
}
