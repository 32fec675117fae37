//! The requests of one canary from one agent.
//!
//! Stored since cluster version 6: append only.

use serde::{Deserialize, Serialize};

use crate::log::Stamp;

/// The successes of a canary. Its times count back from `at`, so the agent's clock does not matter.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Trace {
    /// When the leader received it.
    pub at: Stamp,
    /// When the agent began to send.
    pub began_ago_ms: u64,
    /// In the order of their beginnings.
    pub spans: Vec<Span>,
    /// The answers have the output `count`, so missing writes are noticed.
    pub counts_writes: bool,
    /// Why the last request that failed did so.
    pub failure: Option<String>,
}

/// Successes on one target, without a failure or a pause between them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Span {
    /// The target of a drill, or the region of a side.
    pub target: String,
    /// When the first answer came.
    pub first_ago_ms: u64,
    /// When the last answer came.
    pub last_ago_ms: u64,
    /// When the last of these requests was sent.
    pub sent_ago_ms: u64,
    /// How many requests have succeeded.
    pub requests: u64,
    /// How many writes were acknowledged before, and were missing in these answers.
    pub missing: u64,
}

/// A time between two successes, on any targets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    /// The last success before it.
    pub from: Stamp,
    /// The first success after it. `None` while it lasts.
    pub until: Option<Stamp>,
    /// Its length so far.
    pub ms: u64,
}

impl Trace {
    /// The time that lies so far back.
    pub fn stamp(&self, ago_ms: u64) -> Stamp {
        self.at.earlier_by(ago_ms)
    }

    /// All gaps, oldest first. The last one is the time since the last success.
    pub fn gaps(&self) -> Vec<Gap> {
        let (mut gaps, mut last_ago_ms) = (Vec::new(), None::<u64>);
        for span in &self.spans {
            gaps.extend(last_ago_ms.filter(|ms| *ms > span.first_ago_ms).map(|ms| Gap {
                from: self.stamp(ms),
                until: Some(self.stamp(span.first_ago_ms)),
                ms: ms - span.first_ago_ms,
            }));
            last_ago_ms = Some(last_ago_ms.unwrap_or(u64::MAX).min(span.last_ago_ms));
        }
        gaps.extend(last_ago_ms.map(|ms| Gap { from: self.stamp(ms), until: None, ms }));
        gaps
    }

    /// Whether a request has succeeded that was sent at this cluster time or later.
    pub fn has_succeeded_since(&self, time_ms: u64) -> bool {
        self.spans.iter().any(|span| self.stamp(span.sent_ago_ms).time_ms >= time_ms)
    }

    /// For how long several targets have certainly succeeded together.
    pub fn overlap_ms(&self) -> u64 {
        let certain = self.spans.iter().filter(|span| span.first_ago_ms > span.sent_ago_ms);
        let mut edges =
            Vec::from_iter(certain.flat_map(|span| [(span.first_ago_ms, -1), (span.sent_ago_ms, 1)]));
        edges.sort_unstable();
        let mut open = 0_i32;
        let lengths = edges.windows(2).map(|pair| {
            open += pair[0].1;
            if open > 1 { pair[1].0 - pair[0].0 } else { 0 }
        });
        lengths.sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each span is a target, and the seconds of its first and its last success. It is second 100.
    fn trace(spans: &[(&str, u64, u64)]) -> Trace {
        let ago = |second: &u64| (100 - second) * 1000;
        let span = |(target, first, last): &(&str, u64, u64)| Span {
            target: (*target).into(),
            first_ago_ms: ago(first),
            last_ago_ms: ago(last),
            sent_ago_ms: ago(last),
            ..Span::default()
        };
        let at = Stamp { time_ms: 100_000, wall_ms: 100_000 };
        Trace { at, spans: spans.iter().map(span).collect(), ..Trace::default() }
    }

    #[test]
    fn a_gap_needs_all_targets_to_fail() {
        let trace = trace(&[("a", 0, 50), ("b", 10, 20), ("b", 30, 40), ("c", 57, 98)]);
        let gaps = trace.gaps().into_iter().map(|gap| (gap.from.time_ms, gap.ms, gap.until.is_some()));
        assert_eq!(Vec::from_iter(gaps), [(50_000, 7000, true), (98_000, 2000, false)]);
    }

    #[test]
    fn time_with_three_targets_counts_once() {
        assert_eq!(trace(&[("a", 0, 50), ("b", 10, 20), ("c", 15, 25)]).overlap_ms(), 15_000);
        assert_eq!(trace(&[("a", 0, 50), ("b", 50, 90)]).overlap_ms(), 0);
    }
}
