//! What the guard knows about one run.
//!
//! Stored in the snapshot since cluster version 4: append only.

use std::collections::BTreeSet;

use baton_plan::stored::{since_4, since_5, since_6};
use serde::{Deserialize, Serialize};

use crate::guard::corrections::Corrections;
use crate::log::Moment;
use crate::services::warning::LimitWarning;

/// The confirmations that a run has got, and the warnings that it has given.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuardState {
    /// The log entry in which a person confirmed its isolations, by starting or escalating it.
    #[serde(with = "since_4")]
    confirmed_at: Option<u64>,
    /// The number of the alert for which a trigger started it.
    #[serde(with = "since_4")]
    alert: Option<u64>,
    /// Who sent that alert. For a `finally`, the initiators of the run that it follows.
    #[serde(with = "since_4")]
    initiated_by: BTreeSet<String>,
    /// The number of the run of which people were told that it may have done the work of this one.
    #[serde(with = "since_4")]
    warned_of: Option<u64>,
    /// It is a recovery, and no step runs or can begin.
    #[serde(with = "since_4")]
    stall: Option<Stall>,
    /// The warnings with which it has asked whether to begin.
    #[serde(with = "since_5")]
    start_warnings: StartWarnings,
    /// The approvals that a correction has asked for again.
    #[serde(with = "since_5")]
    renewed_approvals: BTreeSet<usize>,
    /// The warnings that people have overridden at any of its steps.
    #[serde(with = "since_6")]
    overridden: Vec<(Moment, LimitWarning)>,
    #[serde(with = "since_6")]
    pub(crate) corrections: Corrections,
}

/// A time in which a recovery can start no step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stall {
    pub(crate) since_ms: u64,
    /// It has lasted so long that the run needs a person.
    pub(crate) is_overdue: bool,
}

impl GuardState {
    /// The log entry in which a person confirmed the isolations of the run.
    pub fn confirmed_at(&self) -> Option<u64> {
        self.confirmed_at
    }

    pub(crate) fn confirm(&mut self, index: Option<u64>) {
        self.confirmed_at = index;
    }

    pub(crate) fn alert(&self) -> Option<u64> {
        self.alert
    }

    pub(crate) fn note_alert(&mut self, number: u64) {
        self.alert = Some(number);
    }

    pub(crate) fn initiated_by(&self) -> &BTreeSet<String> {
        &self.initiated_by
    }

    pub(crate) fn add_initiators(&mut self, names: impl IntoIterator<Item = String>) {
        self.initiated_by.extend(names);
    }

    pub(crate) fn warned_of(&self) -> Option<u64> {
        self.warned_of
    }

    pub(crate) fn note_warning(&mut self, other_run: Option<u64>) {
        self.warned_of = other_run;
    }

    pub(crate) fn stall(&self) -> Option<Stall> {
        self.stall
    }

    pub(crate) fn set_stall(&mut self, stall: Option<Stall>) {
        self.stall = stall;
    }

    pub(crate) fn start_warnings(&self) -> &StartWarnings {
        &self.start_warnings
    }

    pub(crate) fn set_start_warnings(&mut self, warnings: StartWarnings) {
        self.start_warnings = warnings;
    }

    pub(crate) fn renewed_approvals(&self) -> &BTreeSet<usize> {
        &self.renewed_approvals
    }

    pub(crate) fn set_renewed_approvals(&mut self, steps: BTreeSet<usize>) {
        self.renewed_approvals = steps;
    }

    pub(crate) fn overridden(&self) -> &[(Moment, LimitWarning)] {
        &self.overridden
    }

    pub(crate) fn note_override(&mut self, at: Moment, warning: LimitWarning) {
        self.overridden.retain(|(_, earlier)| *earlier != warning);
        self.overridden.push((at, warning));
    }

    pub(crate) fn leave_start_to_person(&mut self) {
        self.start_warnings.resumes_itself = false;
    }
}

/// The warnings with which a run has asked whether to begin.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StartWarnings {
    pub(crate) shown: Vec<LimitWarning>,
    /// The log entry in which it asked.
    pub(crate) asked_at: u64,
    /// It begins without a person once the warnings are over.
    pub(crate) resumes_itself: bool,
}

impl StartWarnings {
    pub(crate) fn new(at: Moment, shown: Vec<LimitWarning>, asks_anyway: bool) -> StartWarnings {
        let resumes_itself = !asks_anyway && shown.iter().all(LimitWarning::is_about_outage);
        StartWarnings { shown, asked_at: at.index, resumes_itself }
    }

    /// Whether a run that has begun was resumed in spite of this warning, after the log entry `restored`.
    pub(crate) fn is_accepted(&self, warning: &LimitWarning, restored: u64) -> bool {
        self.asked_at > restored && self.shown.contains(warning)
    }

    pub(crate) fn text(&self) -> String {
        Vec::from_iter(self.shown.iter().map(ToString::to_string)).join("; ")
    }
}
