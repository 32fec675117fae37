//! The time that a run has taken. Cluster time stops while no coordinator runs, and only the wall clocks tell how long.

use crate::log::{Moment, Stamp};
use crate::run::state::{Run, RunClock};

/// By how much the wall clocks of two coordinators may differ.
const MAX_CLOCK_SKEW_MS: u64 = 5000;

impl Run {
    /// The cluster time from which the run counts: its start, or the later time at which it was to begin.
    pub fn counts_from_ms(&self) -> u64 {
        self.clock.due_ms.unwrap_or_else(|| self.due_ms(self.started.stamp))
    }

    /// Milliseconds from its beginning to its end, or to `now_ms`.
    pub fn elapsed_ms(&self, now_ms: u64) -> u64 {
        let end_ms = self.ended.map_or(now_ms, |ended| ended.stamp.time_ms);
        end_ms.saturating_sub(self.counts_from_ms()) + self.outages_ms(u64::MAX)
    }

    /// How much of the run's time is missing from cluster time, up to this log index.
    pub(crate) fn outages_ms(&self, until_index: u64) -> u64 {
        let RunClock { late_ms, gaps, .. } = &self.clock;
        let sum_ms = gaps.iter().rfind(|(index, _)| *index <= until_index).map_or(0, |(_, sum_ms)| *sum_ms);
        late_ms + u64::try_from(sum_ms).ok().filter(|sum_ms| *sum_ms >= MAX_CLOCK_SKEW_MS).unwrap_or(0)
    }

    /// Keeps the time from which a queued run counts in step with the wall clock, until that time has come.
    pub(crate) fn follow_start_time(&mut self, now: Stamp) {
        if self.not_before_wall_ms > now.wall_ms {
            self.clock = RunClock { due_ms: Some(self.due_ms(now)), ..RunClock::default() };
        } else if self.counts_from_ms() > now.time_ms {
            self.clock.due_ms = Some(now.time_ms);
        }
    }

    /// Notes the time that cluster time lacks between the last entry of a leader and the first of the next.
    pub(crate) fn note_gap(&mut self, before: Stamp, at: Moment) {
        if self.counts_from_ms() > before.time_ms {
            let late_ms = at.stamp.wall_ms.saturating_sub(self.not_before_wall_ms).try_into().unwrap_or(0);
            self.clock = RunClock { due_ms: Some(self.due_ms(at.stamp)), late_ms, gaps: Vec::new() };
        } else {
            let wall_ms = at.stamp.wall_ms.saturating_sub(before.wall_ms);
            let gap_ms = wall_ms.saturating_sub_unsigned(at.stamp.time_ms - before.time_ms);
            let gaps = &mut self.clock.gaps;
            gaps.push((at.index, gaps.last().map_or(0, |(_, sum_ms)| *sum_ms).saturating_add(gap_ms)));
        }
    }

    /// The cluster time at which it may begin, as seen at this moment.
    fn due_ms(&self, now: Stamp) -> u64 {
        now.time_ms + u64::try_from(self.not_before_wall_ms.saturating_sub(now.wall_ms)).unwrap_or(0)
    }
}
