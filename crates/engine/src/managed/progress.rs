//! How far a long verb has come.
//!
//! Stored since cluster version 7: append only.

use serde::{Deserialize, Serialize};

const MAX_TEXT_CHARS: usize = 300;
/// The time that is left is estimated once the work has been watched for this long.
const MIN_WATCHED_MS: u64 = 4000;

/// A line `progress: DONE[/TOTAL] TEXT` of a verb.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProgressReport {
    /// A number that changes while the verb gets on.
    pub done: u64,
    /// The number at which its present work ends.
    pub total: Option<u64>,
    /// What it does, or why it waits.
    pub text: String,
}

/// The progress of the attempt that is changing a side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Progress {
    /// Its newest report.
    pub report: ProgressReport,
    /// When its agent was last asked for that.
    heard_ms: u64,
    moved_ms: u64,
    /// The first report of its present work.
    first_ms: u64,
    first_done: u64,
}

impl ProgressReport {
    /// `None` for any other line.
    pub fn parse(line: &str) -> Option<ProgressReport> {
        let rest = line.strip_prefix("progress:")?.trim();
        let (numbers, text) = rest.split_once(' ').unwrap_or((rest, ""));
        let (done, total) = match numbers.split_once('/') {
            Some((done, total)) => (done, Some(total.parse().ok()?)),
            None => (numbers, None),
        };
        let text = text.chars().filter(|sign| !sign.is_control()).take(MAX_TEXT_CHARS).collect();
        Some(ProgressReport { done: done.parse().ok()?, total, text })
    }
}

impl Progress {
    pub(super) fn after(old: Option<Progress>, report: ProgressReport, now_ms: u64) -> Progress {
        let old = old.filter(|old| old.report.total == report.total && old.report.done <= report.done);
        let (first_ms, first_done) =
            old.as_ref().map_or((now_ms, report.done), |old| (old.first_ms, old.first_done));
        let moved_ms = old.filter(|old| old.report.done == report.done).map_or(now_ms, |old| old.moved_ms);
        Progress { report, heard_ms: now_ms, moved_ms, first_ms, first_done }
    }

    /// For how long the verb has been seen to stand still.
    pub fn still_ms(&self) -> u64 {
        self.heard_ms.saturating_sub(self.moved_ms)
    }

    /// How much of its present work is done.
    pub fn percent(&self) -> Option<u128> {
        Some((u128::from(self.report.done) * 100).checked_div(self.report.total?.into())?.min(100))
    }

    /// The time that its present work needs at its average speed so far.
    pub fn left_ms(&self) -> Option<u64> {
        let watched_ms = self.heard_ms.checked_sub(self.first_ms).filter(|ms| *ms >= MIN_WATCHED_MS)?;
        let left = u128::from(self.report.total?.checked_sub(self.report.done)?);
        (left * u128::from(watched_ms))
            .checked_div((self.report.done - self.first_done).into())?
            .try_into()
            .ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(lines: &[&str]) -> (u64, Option<u128>, Option<u64>) {
        let mut progress = None;
        for (number, line) in (0..).zip(lines) {
            let report = ProgressReport::parse(&format!("progress: {line}")).unwrap();
            progress = Some(Progress::after(progress, report, number * 5000));
        }
        progress.map(|one| (one.still_ms(), one.percent(), one.left_ms())).unwrap()
    }

    #[test]
    fn the_time_that_is_left_follows_from_the_present_work() {
        assert_eq!(after(&["7 stops", "10/100 copies", "20/100 copies"]), (0, Some(20), Some(40_000)));
        assert_eq!(after(&["50/100", "90/100", "10/100"]), (0, Some(10), None));
        assert_eq!(after(&["0/0", "0/0"]), (5000, None, None));
    }

    #[test]
    fn another_text_is_no_progress() {
        assert_eq!(after(&["1 a", "2 b", "2 c", "2 d"]).0, 10_000);
        assert_eq!(ProgressReport::parse("progress: 5.0 s, 300 tps"), None);
    }
}
