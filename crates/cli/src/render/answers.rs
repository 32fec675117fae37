//! The results of commands, in one line each.

use baton_client::view::{CorrectedRun, DecisionResult, OutputPiece, StartedRun, StepStatus};
use owo_colors::OwoColorize;
use serde::Serialize;

use super::reason::approval_count;
use super::{StatusStyle, printable, reason_suffix, status_verb};
use crate::output::Data;

impl Data for StartedRun {
    fn table(&self) -> String {
        format!("{} started; follow it with: baton run wait {}\n", self.run.bold(), self.run)
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

impl Data for DecisionResult {
    fn table(&self) -> String {
        let reason = reason_suffix(self.reason.as_deref());
        let run = format!(
            "{} {} {}{reason}",
            printable(&self.run),
            status_verb(&self.status),
            self.status.style(self.status().colour())
        );
        match step(self) {
            Some(step) => format!("{step}; {run}\n"),
            None => format!("{run}\n"),
        }
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

/// What was decided about several runs.
#[derive(Debug, Serialize)]
pub(crate) struct DecidedRuns {
    pub(crate) runs: Vec<DecisionResult>,
}

impl Data for CorrectedRun {
    fn table(&self) -> String {
        let changes = String::from_iter(self.changes.iter().map(|change| format!("{}\n", printable(change))));
        format!("{changes}run {}: {}\n", self.run, self.status)
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

impl Data for DecidedRuns {
    fn table(&self) -> String {
        self.runs.iter().map(Data::table).collect()
    }

    fn names(&self) -> Vec<String> {
        self.runs.iter().flat_map(Data::names).collect()
    }
}

impl Data for OutputPiece {
    fn table(&self) -> String {
        self.lines.iter().map(|line| format!("{}\n", printable(&line.text))).collect()
    }

    fn names(&self) -> Vec<String> {
        self.lines.iter().map(|line| line.text.clone()).collect()
    }
}

fn step(decided: &DecisionResult) -> Option<String> {
    let step = printable(decided.step.as_ref()?);
    let name = decided.step_status.as_ref()?;
    let status = decided.step_status()?;
    let pending = decided.approval.as_ref().filter(|_| status == StepStatus::AwaitingApproval);
    Some(match pending {
        Some(approval) => format!("{step} has {}", approval_count(approval)),
        None => format!("{step} {} {}", status_verb(name), name.style(status.colour())),
    })
}

/// A region that was declared lost or restored.
#[derive(Debug, Serialize)]
pub(crate) struct RegionSettled {
    pub(crate) region: String,
    pub(crate) lost: bool,
    pub(crate) revision: u64,
}

impl Data for RegionSettled {
    fn table(&self) -> String {
        if self.lost {
            format!(
                "region {0} is declared lost: its running steps are treated as ended. If it comes back: baton region \
                 restore {0}\n",
                self.region
            )
        } else {
            format!("region {} is back in service\n", self.region)
        }
    }

    fn names(&self) -> Vec<String> {
        vec![self.region.clone()]
    }
}

/// A resource whose capacity was set, or returned to that of the plans.
#[derive(Debug, Serialize)]
pub(crate) struct CapacitySet {
    pub(crate) resource: String,
    pub(crate) capacity: Option<u32>,
    pub(crate) revision: u64,
}

impl Data for CapacitySet {
    fn table(&self) -> String {
        match self.capacity {
            Some(units) => format!("{} has a capacity of {units} in the whole cluster\n", self.resource),
            None => format!("{} has the capacity that the plans define\n", self.resource),
        }
    }

    fn names(&self) -> Vec<String> {
        vec![self.resource.clone()]
    }
}
