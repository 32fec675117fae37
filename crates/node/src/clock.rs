//! Cluster time in milliseconds, which only advances. The leader starts from the highest stamp in the log, and adds
//! what its monotonic clock has measured since it received that stamp.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use baton_engine::Stamp;

/// Wall time, Unix milliseconds.
pub(crate) fn wall_ms() -> i64 {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(wall.as_millis()).unwrap_or(i64::MAX)
}

/// One leader's clock.
#[derive(Debug, Clone)]
pub(crate) struct Clock {
    base_ms: u64,
    started: Instant,
}

impl Clock {
    /// Continues from a cluster time that had been reached at `started`.
    pub(crate) fn resume(base_ms: u64, started: Instant) -> Clock {
        Clock { base_ms, started }
    }

    /// The current cluster time, with the wall clock's time for people.
    pub(crate) fn now(&self) -> Stamp {
        let elapsed_ms = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        Stamp { time_ms: self.base_ms.saturating_add(elapsed_ms), wall_ms: wall_ms() }
    }

    /// How long until a cluster time; zero when it has passed.
    pub(crate) fn until(&self, time_ms: u64) -> Duration {
        Duration::from_millis(time_ms.saturating_sub(self.now().time_ms))
    }
}
