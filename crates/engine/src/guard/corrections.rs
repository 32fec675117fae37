//! What keeps a correction from passing the approvals of a run.
//!
//! Stored in the snapshot since cluster version 6: append only.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Corrections {
    /// By frame. `finally` also runs if the corrected run is canceled or declined, and must then use these.
    approved: BTreeMap<usize, ApprovedValues>,
    /// A new version has changed who may approve.
    needs_second_person: bool,
    /// It is a `finally`, and it is known that no approval covers its values.
    follows_no_approval: bool,
}

/// The values that a plan had before a correction which is not approved yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ApprovedValues {
    pub(crate) version: u32,
    pub(crate) params: BTreeMap<String, String>,
    /// The last token before the correction. The outputs of later attempts may have the new values.
    pub(crate) token: u64,
    /// The approvals that are missing, by name, because a child plan that is repeated gets new steps.
    pub(crate) missing: BTreeSet<String>,
}

impl Corrections {
    pub(crate) fn approved(&self) -> &BTreeMap<usize, ApprovedValues> {
        &self.approved
    }

    /// Keeps the values of a frame, unless older ones are still the last that were approved.
    pub(crate) fn keep_approved(&mut self, frame: usize, values: &ApprovedValues) {
        let kept = self.approved.entry(frame).or_insert_with(|| values.clone());
        kept.missing.extend(values.missing.iter().cloned());
    }

    pub(crate) fn note_done(&mut self, step: &str) {
        self.approved.retain(|_, values| {
            values.missing.remove(step);
            !values.missing.is_empty()
        });
    }

    pub(crate) fn needs_second_person(&self) -> bool {
        self.needs_second_person
    }

    pub(crate) fn require_second_person(&mut self) {
        self.needs_second_person = true;
    }

    pub(crate) fn follows_no_approval(&self) -> bool {
        self.follows_no_approval
    }

    /// The state of a `finally` of this run.
    pub(crate) fn of_finally(&self, follows_no_approval: bool) -> Corrections {
        Corrections {
            approved: BTreeMap::new(),
            needs_second_person: self.needs_second_person,
            follows_no_approval,
        }
    }
}
