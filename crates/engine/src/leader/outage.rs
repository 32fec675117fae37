//! Detects after an election that nobody led for a while, and that all data may be an older copy.

use std::time::Duration;

use crate::command::Command;
use crate::state::State;

/// While somebody leads, the log's newest entry is never older than this.
const MAX_IDLE_MS: u64 = 5000;
/// Without an entry for this long, nobody has led for longer than an election takes.
const OUTAGE_MS: i64 = 15_000;
/// From cluster version 4 on, less than a minute without a leader changes no witness of a silence.
const LONG_OUTAGE_MS: i64 = 60_000 + MAX_IDLE_MS.cast_signed();
/// Data whose newest entry is older than this may be a copy.
const OLD_DATA_MS: i64 = 600_000;
/// By how much the wall clocks of coordinators may differ.
const MAX_SKEW_MS: i64 = 60_000;

/// Whether the log needs an entry to show that somebody leads.
pub(crate) fn is_log_idle(state: &State, now_ms: u64) -> bool {
    state.rules().records_outages() && now_ms.saturating_sub(state.stamp.time_ms) >= MAX_IDLE_MS
}

/// The command that records an outage before this term, if there was one. `uptimes` says how long the coordinators have
/// been running. If the result is `None` without them, it is `None` with them too.
pub fn detect(state: &State, now_wall_ms: i64, uptimes: &[Duration]) -> Option<Command> {
    let applies = state.rules().records_outages() && state.leader.term > 0;
    let is_brief = state.rules().guards_steps()
        && (0..=LONG_OUTAGE_MS).contains(&now_wall_ms.saturating_sub(state.stamp.wall_ms));
    if !applies || is_brief {
        return None;
    }
    judge(state.stamp.wall_ms, now_wall_ms, uptimes)
}

fn judge(newest_wall_ms: i64, now_wall_ms: i64, uptimes: &[Duration]) -> Option<Command> {
    let age_ms = now_wall_ms.saturating_sub(newest_wall_ms);
    let is_suspect = !(-MAX_SKEW_MS..=OLD_DATA_MS).contains(&age_ms);
    // A coordinator that has been running since then has the data of that time.
    let age = Duration::from_millis(age_ms.unsigned_abs().max(OLD_DATA_MS.unsigned_abs()));
    let may_be_old = (is_suspect && uptimes.iter().all(|uptime| *uptime < age)).then_some(newest_wall_ms);
    (age_ms > OUTAGE_MS || may_be_old.is_some()).then_some(Command::NoteOutage { may_be_old })
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: i64 = 60_000;
    const STARTED: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(9)];

    #[test]
    fn data_may_be_old_if_all_coordinators_have_just_started() {
        let outage = |may_be_old| Some(Command::NoteOutage { may_be_old });
        let now_ms = 100 * MINUTE;
        assert_eq!(judge(now_ms - MINUTE / 6, now_ms, &STARTED), None, "an election");
        assert_eq!(judge(now_ms - 5 * MINUTE, now_ms, &STARTED), outage(None));
        let old_ms = now_ms - 11 * MINUTE;
        assert_eq!(judge(old_ms, now_ms, &STARTED), outage(Some(old_ms)));
        let one_ran = [STARTED[0], Duration::from_secs(3600)];
        assert_eq!(judge(old_ms, now_ms, &one_ran), outage(None));
        let future_ms = now_ms + 5 * MINUTE;
        assert_eq!(judge(future_ms, now_ms, &STARTED), outage(Some(future_ms)));
    }
}
