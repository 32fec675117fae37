//! Histograms that record nothing, with the interface that openraft uses.

use std::fmt;
use std::marker::PhantomData;

/// Values that nobody reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Histogram<T = ()>(PhantomData<T>);

impl<T> Histogram<T> {
    /// An empty one, as it stays.
    pub fn new() -> Self {
        Self(PhantomData)
    }

    /// Forgets the value.
    pub fn record(&mut self, _value: u64) {}

    /// Forgets the value.
    pub fn record_n(&mut self, _value: u64, _count: u64) {}

    /// What there is to say of no values.
    pub fn percentile_stats(&self) -> PercentileStats {
        PercentileStats::default()
    }
}

/// The percentiles of no values.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names say it")]
pub struct PercentileStats {
    pub samples: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not recorded")
    }
}

/// A chart of nothing.
#[derive(Debug, Clone, Copy)]
pub struct AsciiChart;

impl AsciiChart {
    /// An empty one, as it stays.
    #[expect(clippy::new_without_default, reason = "openraft calls this")]
    pub fn new() -> Self {
        Self
    }

    /// Leaves the histogram out.
    #[must_use]
    #[expect(clippy::should_implement_trait, reason = "openraft calls this")]
    pub fn add(self, _name: &str, _histogram: Histogram) -> Self {
        self
    }
}
