//! The result of a drill.

use std::fmt::{self, Write};
use std::time::Duration;

use baton_client::view::Verdict;
use owo_colors::OwoColorize;
use serde::{Serialize, Serializer};

use super::effects::EffectCounts;

use crate::output::Data;
use crate::render::{Table, printable};

/// A coordinator in a round. It is serialized as its id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Coordinator {
    pub(super) id: u64,
    pub(super) region: String,
}

/// One change of leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Round {
    #[serde(skip)]
    pub(super) run: String,
    pub(super) how: &'static str,
    pub(super) from: Coordinator,
    pub(super) to: Coordinator,
    pub(super) gap_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
struct Gaps {
    median: Option<u64>,
    max: Option<u64>,
}

/// The whole result.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) verdict: Verdict,
    rounds: Vec<Round>,
    gap_ms: Gaps,
    steps: usize,
    repeated: usize,
    lost: usize,
    in_doubt: usize,
    /// Why it did not pass, and what else an operator should know.
    notes: Vec<String>,
}

impl Report {
    pub(super) fn new(
        rounds: Vec<Round>,
        seen: EffectCounts,
        mut notes: Vec<String>,
        (times, max_gap): (u32, Duration),
    ) -> Report {
        let mut sorted: Vec<_> = rounds.iter().map(|round| round.gap_ms).collect();
        sorted.sort_unstable();
        let gap_ms = Gaps { median: sorted.get(sorted.len() / 2).copied(), max: sorted.last().copied() };
        let named = |what: &str, steps: &[String]| {
            (!steps.is_empty()).then(|| format!("{what}: {}", steps.join(", ")))
        };
        let too_long = gap_ms.max.filter(|max| u128::from(*max) > max_gap.as_millis());
        let allowed = max_gap.as_millis();
        let faults = [
            named("took effect more than once", &seen.repeated),
            named("never took effect", &seen.lost),
            named("in doubt, and would have needed a person", &seen.in_doubt),
            too_long.map(|max| format!("the longest gap was {max} ms; the limit is {allowed} ms")),
        ];
        let faults: Vec<_> = faults.into_iter().flatten().collect();
        let verdict = match () {
            () if !faults.is_empty() => Verdict::Failed,
            () if rounds.len() < times as usize => Verdict::Inconclusive,
            () => Verdict::Passed,
        };
        if rounds.len() < times as usize {
            notes.insert(0, format!("the leader was taken away {} times instead of {times}", rounds.len()));
        }
        notes.splice(0..0, faults);
        let EffectCounts { steps, repeated, lost, in_doubt } = seen;
        let (repeated, lost, in_doubt) = (repeated.len(), lost.len(), in_doubt.len());
        Report { verdict, rounds, gap_ms, steps, repeated, lost, in_doubt, notes }
    }

    /// For how long no step of this run was granted.
    pub(super) fn gap_ms(&self, run: &str) -> Option<u64> {
        self.rounds.iter().find(|round| round.run == run).map(|round| round.gap_ms)
    }

    /// The findings, one per line.
    pub(super) fn findings(&self) -> Vec<String> {
        let Report { steps, repeated, lost, in_doubt, gap_ms, .. } = self;
        let gaps = gap_ms.median.zip(gap_ms.max);
        let gaps = gaps
            .map(|(median, max)| format!("no step was granted for {median} ms (median), {max} ms at most"));
        let counts = format!("{steps} steps: {repeated} repeated, {lost} lost, {in_doubt} in doubt");
        gaps.into_iter().chain([counts]).chain(self.notes.iter().cloned()).collect()
    }
}

impl Data for Report {
    fn table(&self) -> String {
        let mut page = String::new();
        if !self.rounds.is_empty() {
            let numbered: Vec<(usize, _)> = (1..).zip(&self.rounds).collect();
            let table = Table::of(&numbered)
                .column("ROUND", |(number, _)| number)
                .column("HOW", |(_, round)| round.how)
                .column("FROM", |(_, round)| &round.from)
                .column("TO", |(_, round)| &round.to)
                .column("GAP", |(_, round)| format!("{} ms", round.gap_ms));
            page = table.text() + "\n";
        }
        self.findings().iter().for_each(|finding| _ = writeln!(page, "{}", printable(finding)));
        let word = self.verdict.word();
        let _ = match self.verdict {
            Verdict::Passed => writeln!(page, "{}", word.green()),
            Verdict::Failed => writeln!(page, "{}", word.red().bold()),
            _ => writeln!(page, "{}", word.yellow()),
        };
        page
    }

    fn names(&self) -> Vec<String> {
        vec![self.verdict.word().to_owned()]
    }
}

impl fmt::Display for Coordinator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.id, self.region)
    }
}

impl Serialize for Coordinator {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(self.id)
    }
}

impl fmt::Display for Round {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Round { from, to, gap_ms, .. } = self;
        write!(f, "coordinator {to} took over from {from}; no step was granted for {gap_ms} ms")
    }
}
