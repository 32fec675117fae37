//! Counts the operations, effects, faults and takeovers of a test.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::checker::Evidence;
use crate::history::pairs;
use crate::witness::by_effect;

/// The counts of one or more tests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Summary {
    pub(crate) operations: u64,
    pub(crate) runs: u64,
    /// Effects that must not be repeated.
    pub(crate) once_steps: u64,
    /// How many of these a target saw more than once.
    pub(crate) repeated: u64,
    pub(crate) leader_kills: u64,
    pub(crate) partitions: u64,
    pub(crate) power_cuts: u64,
    /// Regions that a run turned off.
    #[serde(default)]
    pub(crate) turned_off: u64,
    /// Regions that were lost, came back, and were restarted.
    #[serde(default)]
    pub(crate) lost: u64,
    #[serde(default)]
    pub(crate) returned: u64,
    #[serde(default)]
    pub(crate) restarted: u64,
    /// Alerts that were taken.
    #[serde(default)]
    pub(crate) alerts: u64,
    /// Installed faults, by nemesis.
    pub(crate) faults: BTreeMap<String, u64>,
    pub(crate) skipped: BTreeSet<String>,
    /// Rows of the matrix that were hit.
    pub(crate) rows: BTreeSet<String>,
    pub(crate) takeovers_ms: Vec<u64>,
    pub(crate) seconds: u64,
}

impl Summary {
    /// Counts the evidence of one test.
    pub(crate) fn of(evidence: &Evidence) -> Summary {
        let pairs = pairs(&evidence.history);
        let alerts = pairs.iter().filter(|pair| pair.invoke.f == "alert" && pair.ok().is_some());
        let mut summary = Summary {
            operations: pairs.len() as u64,
            turned_off: evidence.ops("turned-off").count() as u64,
            alerts: alerts.count() as u64,
            takeovers_ms: evidence.ops("takeover").filter_map(|op| op.number("ms")).collect(),
            runs: evidence.last.as_ref().map_or(0, |last| last.runs.len() as u64),
            seconds: evidence.history.last().map_or(0, |op| op.time / 1_000_000_000),
            ..Summary::default()
        };
        for lines in by_effect(&evidence.witness, "applied").values().filter(|lines| lines[0].class != "I") {
            summary.once_steps += 1;
            summary.repeated += u64::from(lines.len() > 1);
        }
        for fault in evidence.faults() {
            if fault.outcome == "skipped" {
                summary.skipped.insert(format!("{}: {}", fault.card, fault.detail));
            } else if fault.is_installed() {
                let nemesis = fault.nemesis();
                *summary.faults.entry(nemesis.to_owned()).or_default() += 1;
                let with_leader = ["kill/leaders-region", "kill/coordinators", "kill/all", "power/leader"];
                summary.leader_kills += u64::from(nemesis == "leader" || with_leader.contains(&&*fault.card));
                summary.partitions += u64::from(nemesis == "partition");
                summary.power_cuts += u64::from(nemesis == "power");
                summary.restarted += u64::from(fault.card.starts_with("region/restarted"));
                summary.rows.extend(fault.rows);
            }
        }
        let mut gone = BTreeSet::new();
        for op in evidence.ops("region") {
            match op.text("sight") {
                Some("heard") => summary.returned += u64::from(gone.remove(&op.text("region"))),
                _ => summary.lost += u64::from(gone.insert(op.text("region"))),
            }
        }
        summary.lost = summary.lost.saturating_sub(summary.restarted);
        summary.returned = summary.returned.saturating_sub(summary.restarted);
        summary.takeovers_ms.sort_unstable();
        summary
    }

    /// Adds another test.
    pub(crate) fn add(&mut self, other: Summary) {
        self.operations += other.operations;
        self.runs += other.runs;
        self.once_steps += other.once_steps;
        self.repeated += other.repeated;
        self.leader_kills += other.leader_kills;
        self.partitions += other.partitions;
        self.power_cuts += other.power_cuts;
        self.turned_off += other.turned_off;
        self.lost += other.lost;
        self.returned += other.returned;
        self.restarted += other.restarted;
        self.alerts += other.alerts;
        for (nemesis, count) in other.faults {
            *self.faults.entry(nemesis).or_default() += count;
        }
        self.skipped.extend(other.skipped);
        self.rows.extend(other.rows);
        self.takeovers_ms.extend(other.takeovers_ms);
        self.takeovers_ms.sort_unstable();
        self.seconds += other.seconds;
    }

    /// A percentile of the takeover times.
    pub(crate) fn takeover_ms(&self, percent: usize) -> u64 {
        let at = (self.takeovers_ms.len() * percent).div_ceil(100).saturating_sub(1);
        self.takeovers_ms.get(at).copied().unwrap_or(0)
    }

    pub(crate) fn format_takeovers(&self) -> String {
        let [median, p99, most] = [50, 99, 100].map(|percent| self.takeover_ms(percent));
        format!("{} takeovers: median {median} ms, p99 {p99} ms, longest {most} ms", self.takeovers_ms.len())
    }

    pub(crate) fn format_faults(&self) -> String {
        self.faults.iter().map(|(name, count)| format!("{count} {name}")).collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} operations, {} runs in {} s", self.operations, self.runs, self.seconds)?;
        writeln!(f, "{} effects that must not be repeated, {} repeated", self.once_steps, self.repeated)?;
        writeln!(f, "faults: {}", self.format_faults())?;
        let Summary { leader_kills, partitions, power_cuts, turned_off, .. } = self;
        write!(f, "{leader_kills} leader kills, {partitions} partitions, {power_cuts} power cuts, ")?;
        writeln!(f, "{turned_off} regions turned off")?;
        let Summary { lost, returned, restarted, alerts, .. } = self;
        writeln!(f, "regions: {lost} lost, {returned} returned, {restarted} restarted; {alerts} alerts")?;
        writeln!(f, "{}", self.format_takeovers())?;
        let rows: Vec<_> = self.rows.iter().map(String::as_str).collect();
        write!(f, "rows of the matrix: {}", rows.join(" "))?;
        self.skipped.iter().try_for_each(|skipped| write!(f, "\nskipped {skipped}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_of_what_was_measured() {
        let summary = Summary { takeovers_ms: (1..=100).collect(), ..Summary::default() };
        assert_eq!([50, 99, 100].map(|percent| summary.takeover_ms(percent)), [50, 99, 100]);
        assert_eq!(Summary::default().takeover_ms(50), 0);
    }
}
