//! Percentiles of measured times.

use std::time::Duration;

/// Measured times, shortest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Times(Vec<Duration>);

impl Times {
    /// Sorts the times.
    pub(crate) fn of(mut times: Vec<Duration>) -> Times {
        times.sort_unstable();
        Times(times)
    }

    /// The number of times.
    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    /// The time in milliseconds that this share of the times does not exceed; 0 if there are none.
    pub(crate) fn ms_at(&self, share: f64) -> f64 {
        let rank = (share * self.0.len() as f64).ceil() as usize;
        let time = self.0.get(rank.clamp(1, self.0.len().max(1)) - 1);
        time.map_or(0.0, |time| ms(*time))
    }

    /// The median in milliseconds.
    pub(crate) fn p50_ms(&self) -> f64 {
        self.ms_at(0.5)
    }

    /// How many times there are, with the shortest and the longest.
    pub(crate) fn format_spread(&self) -> String {
        format!("{} times, {:.0} to {:.0} ms", self.count(), self.ms_at(0.0), self.ms_at(1.0))
    }

    /// The 99th percentile in milliseconds.
    pub(crate) fn p99_ms(&self) -> f64 {
        self.ms_at(0.99)
    }
}

/// A time in milliseconds.
pub(crate) fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// The median; 0 if there are no values.
pub(crate) fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranks() {
        let times = Times::of((1..=200).rev().map(Duration::from_millis).collect());
        assert_eq!(
            (times.ms_at(0.0), times.p50_ms(), times.p99_ms(), times.ms_at(1.0)),
            (1.0, 100.0, 198.0, 200.0)
        );
        assert_eq!(Times::default().p50_ms(), 0.0);
    }
}
