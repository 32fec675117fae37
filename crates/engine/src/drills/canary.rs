//! Judges a drill by the requests of its canary.
//!
//! Stored in the snapshot since cluster version 6: append only.

use std::collections::BTreeMap;

use baton_plan::canary::Canary;
use baton_plan::since::Rules;
use serde::{Deserialize, Serialize};

use crate::clients::Trace;

/// A server that the drill has just released gets this time to show what it does.
const SETTLE_MS: u64 = 2000;
/// An agent whose last report is older counts as silent.
const REPORT_TIMEOUT_MS: u64 = 5000;

/// The canary of one run of a drill.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DrillCanary {
    /// As in the file at the start of the run.
    pub file: Canary,
    /// By sender.
    pub traces: BTreeMap<String, Trace>,
    /// Why its requests say nothing about the drill.
    pub(crate) flaw: Option<String>,
}

/// The decision about `canary-before` or `canary-after`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Finding {
    Met(String),
    Missed(String),
    Unknown(String),
}

/// The worst gap and overlap of any sender, and the writes of all.
#[derive(Debug, Clone, Copy, Default)]
struct Figures {
    gap_ms: u64,
    overlap_ms: u64,
    acknowledged: u64,
    missing: Option<u64>,
}

impl DrillCanary {
    pub(super) fn new(file: Canary) -> DrillCanary {
        DrillCanary { file, traces: BTreeMap::new(), flaw: None }
    }

    /// The first sender without a success since this time.
    fn laggard(&self, since_ms: u64) -> Option<(&str, Option<&Trace>)> {
        let mut all = self.file.from.iter().map(|sender| (sender.as_str(), self.traces.get(sender)));
        all.find(|(_, trace)| trace.is_none_or(|trace| !trace.has_succeeded_since(since_ms)))
    }

    /// Whether the drill may begin. `None` means that it waits.
    pub(crate) fn judge_start(&self, is_late: bool) -> Option<Finding> {
        let lacks_count = self.file.objectives.lost_writes.is_some() && self.figures().missing.is_none();
        Some(match self.laggard(0) {
            None if !lacks_count => Finding::Met("the canary succeeds".to_owned()),
            _ if !is_late => return None,
            None => Finding::Unknown(
                "`lostWrites` needs a canary whose answers have the output `count`".to_owned(),
            ),
            Some((sender, None)) => Finding::Unknown(format!(
                "no agent in {sender} sends the canary; see `baton agent list`, and upgrade old agents"
            )),
            Some((sender, Some(trace))) => Finding::Unknown(format!(
                "the canary in {sender} did not succeed before the drill: {}",
                trace.failure.as_deref().unwrap_or("no answer")
            )),
        })
    }

    /// Judges a drill whose plan has run between these times. `None` means that it waits.
    pub(crate) fn judge_end(
        &self,
        (began_ms, ended_ms): (u64, u64),
        now_ms: u64,
        is_late: bool,
        rules: Rules,
    ) -> Option<Finding> {
        let mut traces = self.traces.iter();
        if let Some((sender, _)) =
            traces.find(|(_, trace)| trace.stamp(trace.began_ago_ms).time_ms > began_ms)
        {
            return Some(Finding::Unknown(format!(
                "the agent in {sender} was restarted or replaced, so its canary has missed a part of the drill"
            )));
        }
        Some(match self.laggard(ended_ms + SETTLE_MS) {
            None => self.judge_objectives(rules),
            Some(_) if !is_late => return None,
            Some((sender, Some(trace))) if now_ms < trace.at.time_ms + REPORT_TIMEOUT_MS => {
                Finding::Missed(format!(
                    "the canary in {sender} did not succeed again: {}",
                    trace.failure.as_deref().unwrap_or("no answer")
                ))
            }
            Some((sender, _)) => {
                Finding::Unknown(format!("the agent in {sender} has stopped reporting its canary"))
            }
        })
    }

    fn judge_objectives(&self, rules: Rules) -> Finding {
        let (Figures { gap_ms, overlap_ms, acknowledged, missing }, wanted) =
            (self.figures(), self.file.objectives);
        let has_succeeded = |target: &str| {
            self.traces.values().flat_map(|trace| &trace.spans).any(|span| span.target == target)
        };
        let idle = Vec::from_iter(
            self.file.targets.iter().map(String::as_str).filter(|target| !has_succeeded(target)),
        )
        .join(" and ");
        let mut overlap = match overlap_ms {
            0 => "no two targets succeeded together".to_owned(),
            ms => format!("several targets succeeded together for {}", rules.describe_duration(ms)),
        };
        if !idle.is_empty() && (overlap_ms == 0 || rules.names_idle_targets()) {
            overlap += &format!(", and {idle} never succeeded");
        }
        let limit = |value: u64, most: Option<u64>, text: fn(Rules, u64) -> String| {
            most.filter(|most| value > *most).map(|most| text(rules, most))
        };
        let facts = [
            Some((
                format!("the longest gap was {}", rules.describe_duration(gap_ms)),
                limit(gap_ms, wanted.gap_ms, Rules::describe_duration),
            )),
            missing.map(|missing| {
                let text = format!("{missing} of {acknowledged} acknowledged writes are missing");
                (text, limit(missing, wanted.lost_writes, |_, most| most.to_string()))
            }),
            (self.file.targets.len() > 1)
                .then(|| (overlap, limit(overlap_ms, wanted.overlap_ms, Rules::describe_duration))),
        ];
        let is_missed = facts.iter().flatten().any(|(_, objective)| objective.is_some());
        let texts = facts.into_iter().flatten().map(|(fact, objective)| match objective {
            Some(objective) => format!("{fact}, and the objective is {objective}"),
            None => fact,
        });
        (if is_missed { Finding::Missed } else { Finding::Met })(Vec::from_iter(texts).join("; "))
    }

    fn figures(&self) -> Figures {
        let (traces, spans) = (self.traces.values(), self.traces.values().flat_map(|trace| &trace.spans));
        // Successes within a span are about one interval apart.
        let gaps = traces.clone().flat_map(Trace::gaps).map(|gap| gap.ms).chain([self.file.interval_ms]);
        Figures {
            gap_ms: gaps.max().unwrap_or(0),
            overlap_ms: traces.clone().map(Trace::overlap_ms).max().unwrap_or(0),
            acknowledged: spans.clone().map(|span| span.requests).fold(0, u64::saturating_add),
            missing: traces
                .clone()
                .all(|trace| trace.counts_writes)
                .then(|| spans.map(|span| span.missing).fold(0, u64::saturating_add)),
        }
    }

    /// The figures for programs.
    pub(crate) fn outputs(&self) -> impl Iterator<Item = (String, String)> + use<> {
        let Figures { gap_ms, overlap_ms, acknowledged, missing } = self.figures();
        let all = [("gap_ms", gap_ms), ("overlap_ms", overlap_ms), ("acknowledged", acknowledged)];
        let all = all.into_iter().chain(missing.map(|missing| ("missing", missing)));
        all.map(|(name, value)| (name.to_owned(), value.to_string()))
    }
}
