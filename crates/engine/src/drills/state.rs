//! The parts of a run that concern drills.
//!
//! Stored in the snapshot since cluster version 3: append only.

use std::collections::BTreeSet;

use baton_plan::automation::Drill;
use baton_plan::stored::{since_3, since_4, since_6};
use serde::{Deserialize, Serialize};

use crate::clients::Trace;
use crate::drills::canary::DrillCanary;

/// The checks of one run of a drill. They are copied at its start, so registering the drill again does not change them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillChecks {
    /// The pause between two checks of the steady state, in milliseconds.
    interval_ms: Option<u64>,
    /// The plan that a trigger must start.
    expected_plan: Option<String>,
    /// The run of that plan, once a trigger has started it.
    recovery: Option<String>,
    /// Whether that run has succeeded or why it has not, once that is decided.
    outcome: Option<Result<(), String>>,
    /// What becomes of the drill's steps once they have succeeded.
    #[serde(with = "since_4")]
    afterwards: Afterwards,
    #[serde(with = "since_6")]
    canary: Option<DrillCanary>,
}

/// What becomes of the steps of a drill once they have succeeded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Afterwards {
    /// Their effects stay.
    #[default]
    Keep,
    /// They will be undone.
    Undo,
    /// They have succeeded, and their undo has begun.
    Undoing,
}

impl DrillChecks {
    pub(crate) fn new(drill: &Drill, expected_plan: Option<String>) -> DrillChecks {
        let afterwards = if drill.undoes_afterwards.0 { Afterwards::Undo } else { Afterwards::Keep };
        DrillChecks {
            interval_ms: drill.check_interval_ms.0,
            expected_plan,
            recovery: None,
            outcome: None,
            afterwards,
            canary: drill.canary.0.as_deref().cloned().map(DrillCanary::new),
        }
    }

    /// The canary of the drill, if it has one.
    pub fn canary(&self) -> Option<&DrillCanary> {
        self.canary.as_ref()
    }

    pub(crate) fn note_trace(&mut self, sender: &str, trace: &Trace) {
        self.canary.iter_mut().for_each(|canary| _ = canary.traces.insert(sender.to_owned(), trace.clone()));
    }

    pub(crate) fn note_canary_flaw(&mut self, flaw: &str) {
        self.canary.iter_mut().for_each(|canary| canary.flaw = Some(flaw.to_owned()));
    }

    pub(crate) fn interval_ms(&self) -> Option<u64> {
        self.interval_ms
    }

    pub(crate) fn expected_plan(&self) -> Option<&str> {
        self.expected_plan.as_deref()
    }

    pub(crate) fn recovery(&self) -> Option<&str> {
        self.recovery.as_deref()
    }

    pub(crate) fn note_recovery(&mut self, run: &str) {
        self.recovery = Some(run.to_owned());
    }

    pub(crate) fn outcome(&self) -> Option<&Result<(), String>> {
        self.outcome.as_ref()
    }

    pub(crate) fn note_outcome(&mut self, outcome: Result<(), String>) {
        self.outcome = Some(outcome);
    }

    /// True if the drill must undo its steps now that they have succeeded.
    pub(crate) fn begin_restoring(&mut self) -> bool {
        let begins = self.afterwards == Afterwards::Undo;
        if begins {
            self.afterwards = Afterwards::Undoing;
        }
        begins
    }

    pub(crate) fn is_restoring(&self) -> bool {
        self.afterwards == Afterwards::Undoing
    }
}

/// Whether a run gives way to real runs, or others give way to it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Precedence {
    /// Set in a drill, or another run that gives way to real runs: the regions that those runs isolate.
    #[serde(with = "since_3")]
    yields_to_real_run: Option<BTreeSet<String>>,
    /// The locks of the runs that give way to it. It waits for them, and does not take them.
    #[serde(with = "since_3")]
    awaits_drills: BTreeSet<String>,
}

impl Precedence {
    pub(crate) fn yields(&self) -> bool {
        self.yields_to_real_run.is_some()
    }

    /// Whether a run to which it gives way isolates this region.
    pub(crate) fn is_left(&self, region: &str) -> bool {
        self.yields_to_real_run.as_ref().is_some_and(|regions| regions.contains(region))
    }

    pub(crate) fn give_way(&mut self, isolated: impl IntoIterator<Item = String>) {
        self.yields_to_real_run.get_or_insert_default().extend(isolated);
    }

    pub(crate) fn stop_yielding(&mut self) {
        self.yields_to_real_run = None;
    }

    pub(crate) fn awaited(&self) -> &BTreeSet<String> {
        &self.awaits_drills
    }

    pub(crate) fn await_only(&mut self, locks: impl IntoIterator<Item = String>) {
        self.awaits_drills = locks.into_iter().collect();
    }

    pub(crate) fn await_too(&mut self, locks: impl IntoIterator<Item = String>) {
        self.awaits_drills.extend(locks);
    }
}
