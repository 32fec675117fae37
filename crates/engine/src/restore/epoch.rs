//! Epochs: the upper bits of tokens, raised by a restore or a forced new cluster.

/// The lower bits of a token, which count grants. The upper bits are the epoch.
///
/// An epoch is a number of seconds, see [`after`]. The count could overtake the clock, and so reach a future epoch,
/// only with more than four million grants per second. A token fits into 53 bits, which every JSON reader keeps
/// exactly, until 2094.
const COUNT_BITS: u32 = 22;

/// 2026-01-01T00:00:00Z, in Unix milliseconds.
const FIRST_SECOND_MS: i64 = 1_767_225_600_000;

/// The epoch that a restore or a forced new cluster begins: the current second, counted from 2026.
///
/// The state's epoch plus one would not do: if the same backup is restored twice, the second restore does not know the
/// tokens of the first and would grant them again. The current second is newer than every earlier restore, because no
/// restored cluster may start before its own second is over. If the machine's clock is behind, the epoch is still newer
/// than everything in the state, and tokens that only agents have seen raise the count when the agents report them.
pub fn after(epoch: u64, tokens: u64, wall_ms: i64) -> u64 {
    let seconds = u64::try_from((wall_ms - FIRST_SECOND_MS) / 1000).unwrap_or(0);
    seconds.max(epoch + 1).max((tokens >> COUNT_BITS) + 1)
}

/// When an epoch's second is over, in Unix milliseconds.
pub fn over_at_ms(epoch: u64) -> i64 {
    i64::try_from(epoch + 1).unwrap_or(i64::MAX / 2000).saturating_mul(1000).saturating_add(FIRST_SECOND_MS)
}

/// The token before the first of an epoch.
pub fn base(epoch: u64) -> u64 {
    epoch << COUNT_BITS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_epoch_is_newer_than_the_state_and_than_every_earlier_restore() {
        let now_ms = FIRST_SECOND_MS + 5_000_999;
        assert_eq!(after(0, 0, now_ms), 5000);
        assert_eq!(after(0, 0, over_at_ms(5000)), 5001, "the same copy again, when it can have been started");
        assert_eq!(after(0, 0, 0), 1, "a clock that was never set");
        assert_eq!(after(9000, 0, now_ms), 9001);
        let tokens = base(9500) + 1;
        assert_eq!(after(9000, tokens, now_ms), 9501);
        assert!(base(after(9000, tokens, now_ms)) > tokens);
    }
}
