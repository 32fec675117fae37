//! Formats answers as text for people, without side effects. The text always has colours. They are removed when it is
//! written to something that is not a terminal.

mod access;
mod advice;
mod answers;
mod applied;
mod changed;
mod cluster;
mod columns;
mod data;
mod events;
mod forecast;
pub(crate) mod hosts;
mod members;
mod moves;
mod plans;
mod readiness;
mod reason;
mod remaining_effects;
mod remaining_time;
mod run;
mod runs;
mod services;
mod shared;
mod status;
mod summary;
mod tree;
mod triggers;
mod upgrade;

pub(crate) use access::Invited;
pub(crate) use advice::advice;
pub(crate) use answers::{CapacitySet, DecidedRuns, RegionSettled};
pub(crate) use applied::AppliedFiles;
pub(crate) use baton_report::footprint;
pub(crate) use baton_report::format::{format_promotion, or_dash, percent, percentiles, printable};
pub(crate) use changed::Changed;
pub(crate) use cluster::{AgentChange, AgentChanged, AgentList, NamedStatus};
pub(crate) use columns::{Cell, Table, join_or_dash};
pub(crate) use data::DatasetDetails;
pub(crate) use forecast::{Simulated, Sweep};
pub(crate) use members::{
    BackedUp, DataConfirmed, LeaderPreferred, LeaderTransferred, MemberChanged, NewRole, Restored, Retention,
};
pub(crate) use moves::{format_move_counts, render_move_questions};
pub(crate) use reason::{approval_progress, status_details};
pub(crate) use remaining_effects::{has_undone_effects, join_names, remaining_effects, run_badge};
pub(crate) use remaining_time::{forecast, objective_warning, remaining_time};
pub(crate) use services::ServiceSet;
pub(crate) use status::{StatusStyle, reason_suffix, status_verb};
pub(crate) use summary::Summary;
pub(crate) use tree::{Branch, MAX_SIMILAR_STEPS, MAX_UNFOLDED_STEPS, is_notable, status_label, tree};
pub(crate) use triggers::{AutomationDetails, AutomationSwitch, ScoredTest};

#[cfg(test)]
pub(crate) mod samples;
#[cfg(test)]
mod tests;
