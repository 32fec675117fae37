//! Totals over the schedules of many seeds.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Sums over schedules.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Totals {
    pub schedules: u64,
    pub commands: u64,
    pub simulated_ms: u64,
    pub leader_deaths: u64,
    pub terms: u64,
    /// Runs that a new leader took over.
    pub takeovers: u64,
    /// Executions of steps that are not idempotent.
    pub once_executed: u64,
    /// Repeated effects of such steps: allowed by a person, or caused by a sabotage.
    pub once_repeated: u64,
    pub runs: u64,
    pub doubts: u64,
    /// Runs that were active when the cluster version was raised.
    pub upgraded_runs: u64,
    /// Effects on a service whose limits were checked.
    pub service_changes: u64,
}

impl Totals {
    /// Adds the totals of another schedule.
    pub fn add(&mut self, other: &Totals) {
        self.schedules += other.schedules;
        self.commands += other.commands;
        self.simulated_ms += other.simulated_ms;
        self.leader_deaths += other.leader_deaths;
        self.terms += other.terms;
        self.takeovers += other.takeovers;
        self.once_executed += other.once_executed;
        self.once_repeated += other.once_repeated;
        self.runs += other.runs;
        self.doubts += other.doubts;
        self.upgraded_runs += other.upgraded_runs;
        self.service_changes += other.service_changes;
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} schedules, {} runs, {} commands, {:.1} simulated hours, {} leader deaths, {} terms, {} takeovers, \
             {} doubts; steps that are not idempotent: {} executed, {} repeated by a person's decision",
            self.schedules,
            self.runs,
            self.commands,
            self.simulated_ms as f64 / 3_600_000.0,
            self.leader_deaths,
            self.terms,
            self.takeovers,
            self.doubts,
            self.once_executed,
            self.once_repeated,
        )
    }
}
