//! The part of a run that concerns services.
//!
//! Stored in the snapshot since cluster version 4: append only.

use std::collections::BTreeMap;

use baton_plan::plan::StepIndex;
use baton_plan::service::ServiceDefaults;
use baton_plan::stored::{since_4, since_5};
use serde::{Deserialize, Serialize};

use crate::services::direction::Requested;
use crate::services::moves::{MoveState, Wait};
use crate::services::state::Progress;

/// What a run has taken from services, and done to them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceUse {
    /// The defaults that services supplied when it was requested.
    #[serde(with = "since_4")]
    defaults: ServiceDefaults,
    /// How much of each step's work the records of services reflect.
    #[serde(with = "since_4")]
    progress: BTreeMap<StepIndex, Progress>,
    /// Its request, if its plans use services.
    #[serde(with = "since_5")]
    requested: Option<Box<Requested>>,
    #[serde(with = "since_5")]
    moving: Option<Box<MoveState>>,
    /// The region of the returned side, if the run was started only to stop that.
    #[serde(with = "since_5")]
    returned: Option<String>,
}

impl ServiceUse {
    pub(crate) fn new(defaults: ServiceDefaults, requested: Option<Requested>) -> ServiceUse {
        ServiceUse { defaults, requested: requested.map(Box::new), ..ServiceUse::default() }
    }

    /// Its state as a move, if its plan is the `move` or `join` of a service.
    pub(crate) fn moving(&self) -> Option<&MoveState> {
        self.moving.as_deref()
    }

    pub(crate) fn set_moving(&mut self, moving: Option<MoveState>) {
        self.moving = moving.map(Box::new);
    }

    pub(crate) fn reverse_move(&mut self, index: u64) {
        if let Some(moving) = &mut self.moving {
            std::mem::swap(&mut moving.from, &mut moving.to);
            moving.reversed = moving.reversed.xor(Some(index));
        }
    }

    pub(crate) fn returned_region(&self) -> Option<&str> {
        self.returned.as_deref()
    }

    pub(crate) fn set_returned_region(&mut self, region: Option<String>) {
        self.returned = region;
    }

    pub(crate) fn wait(&self) -> Option<&Wait> {
        self.moving()?.wait.as_ref()
    }

    pub(crate) fn set_wait(&mut self, wait: Option<Wait>) {
        if let Some(moving) = &mut self.moving {
            moving.wait = wait;
        }
    }

    pub(crate) fn override_needs(&mut self) {
        self.moving.iter_mut().for_each(|moving| moving.is_overridden = true);
    }

    /// The defaults that services supplied when the run was requested.
    pub fn defaults(&self) -> &ServiceDefaults {
        &self.defaults
    }

    pub(crate) fn requested(&self) -> Option<&Requested> {
        self.requested.as_deref()
    }

    /// The region whose loss the run was started for.
    pub(crate) fn lost_region(&self) -> Option<&str> {
        self.requested()?.lost.as_deref()
    }

    pub(crate) fn progress(&self) -> &BTreeMap<StepIndex, Progress> {
        &self.progress
    }

    pub(crate) fn set_progress(&mut self, index: StepIndex, progress: Progress) {
        self.progress.insert(index, progress);
    }
}
