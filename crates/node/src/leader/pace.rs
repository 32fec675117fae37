//! Bounds the cost of a duty that looks at all services in each round.

use std::time::Duration;

use tokio::time::Instant;

/// The length of the last round.
#[derive(Default)]
pub(super) struct Pace(Duration);

impl Pace {
    pub(super) fn run<T>(&mut self, round: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let result = round();
        self.0 = began.elapsed();
        result
    }

    /// A multiple of the last round. A round also takes long if the machine is busy, so the rest has a limit.
    pub(super) fn rest(&self, factor: u32, shortest: Duration, longest: Duration) -> Duration {
        (self.0 * factor).clamp(shortest, longest)
    }
}
