//! The law that cluster time includes the time without a leader, and never runs ahead of real time.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use baton_engine::{Batch, Stamp};

use crate::disk::Disk;

/// Stamps are rounded to milliseconds, and so is the simulation's time.
const ROUNDING_MS: i64 = 3;

/// The entries that one coordinator has applied.
#[derive(Default)]
pub(crate) struct ClusterTimeLaw {
    index: u64,
    /// The index and the stamp of the last batch, unless a snapshot or a restart came after it.
    previous: Option<(u64, Stamp)>,
}

impl ClusterTimeLaw {
    /// Checks an entry. `is_own` says that this coordinator has stamped it.
    pub(crate) fn check(
        &mut self,
        disk: &Disk,
        index: u64,
        batch: Option<&Batch>,
        is_own: bool,
    ) -> Result<(), String> {
        let is_next = std::mem::replace(&mut self.index, index) + 1 == index;
        self.previous = self.previous.filter(|_| is_next);
        let Some(stamp) = batch.map(|batch| batch.stamp) else { return Ok(()) };
        let Some((previous_index, previous)) = self.previous.replace((index, stamp)) else { return Ok(()) };
        let counted_ms = stamp.time_ms.cast_signed() - previous.time_ms.cast_signed();
        let most_ms = stamp.wall_ms - previous.wall_ms;
        let received_at = disk.appended_at(previous_index).filter(|_| is_own);
        let least_ms = received_at.map_or(0, |at| stamp.wall_ms - unix_ms(at));
        if (least_ms - ROUNDING_MS..=most_ms + ROUNDING_MS).contains(&counted_ms) {
            return Ok(());
        }
        Err(format!(
            "entry {index} counts {counted_ms} ms since the one before, not {least_ms} to {most_ms} ms"
        ))
    }
}

fn unix_ms(time: SystemTime) -> i64 {
    i64::try_from(time.duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO).as_millis()).unwrap_or(i64::MAX)
}
