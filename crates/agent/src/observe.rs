//! The agent's metrics and health checks.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use baton_identity::credentials::Credentials;
use baton_observe::{Check, Kind, Metric, Observed, Sample};
use baton_storage::ballast::{LOW_BYTES, free_bytes};
use tokio::sync::watch;

use crate::attempt::Key;
use crate::os::pressure;
use crate::platform::Platform;
use crate::routes::Routes;

/// The state from which metrics and health checks are computed.
pub(crate) struct Observation {
    pub(crate) platform: Arc<dyn Platform>,
    /// Until when it may start steps, on the boot clock.
    pub(crate) leased_until_ns: Arc<AtomicU64>,
    /// The attempts that it holds.
    pub(crate) held: watch::Receiver<BTreeMap<u64, Key>>,
    pub(crate) routes: watch::Receiver<Routes>,
    pub(crate) slots: u32,
    /// The folder of its journal.
    pub(crate) data_dir: PathBuf,
    /// In a cluster with certificates.
    pub(crate) credentials: Option<Credentials>,
}

impl Observation {
    fn has_lease(&self) -> bool {
        self.leased_until_ns.load(Ordering::Relaxed) > self.platform.boottime_ns()
    }
}

impl Observed for Observation {
    fn metrics(&self) -> Vec<Metric> {
        let held = u32::try_from(self.held.borrow().len()).unwrap_or(u32::MAX);
        let gauge = |name, help, value: u32| Metric::gauge(name, help, value.into());
        let has_lease = self.has_lease().into();
        let mut metrics = vec![
            gauge(
                "agent_has_lease",
                "Whether a leader has lately allowed this agent to start steps",
                has_lease,
            ),
            gauge("agent_slots", "Steps that this agent takes at the same time", self.slots),
            gauge("agent_steps", "Steps that this agent has, or must still report", held),
        ];
        if let Ok(bytes) = free_bytes(&self.data_dir) {
            let help = "Free space on the disk of this agent's data";
            metrics.push(Metric::gauge("disk_free_bytes", help, bytes as f64));
        }
        metrics
            .extend(self.credentials.as_ref().and_then(Credentials::ends_s).map(Metric::certificate_expiry));
        metrics.extend(host_pressure());
        metrics
    }

    fn is_used(&self, side: &str, or_moving: bool) -> Option<bool> {
        self.routes
            .borrow()
            .sides
            .get(side)
            .map(|route| route.is_used == Some(true) || or_moving && route.is_moving)
    }

    fn checks(&self) -> Vec<Check> {
        let problem = "no leader has renewed its lease: it starts no steps until one does";
        let lease = (!self.has_lease()).then(|| problem.to_owned());
        let disk = free_bytes(&self.data_dir).map_or_else(|error| Some(error.to_string()), low_disk_problem);
        vec![Check::new("lease", lease), Check::new("disk", disk)]
    }
}

/// `None` if the kernel has no pressure counters.
fn host_pressure() -> Option<Metric> {
    let sample = |resource: &str| {
        let waited = Duration::from_micros(pressure::waited_us(&Path::new("/proc/pressure").join(resource))?);
        Some(Sample { labels: vec![("resource", resource.to_owned())], value: waited.as_secs_f64() })
    };
    let samples: Vec<_> = pressure::RESOURCES.into_iter().filter_map(sample).collect();
    let help = "How long at least one process on this agent's host has waited for the resource";
    let metric = Metric { name: "agent_pressure_seconds", help, kind: Kind::Counter, samples };
    (!metric.samples.is_empty()).then_some(metric)
}

/// A message if the disk has too few free bytes. Steps can then fail to start, or to be recorded.
fn low_disk_problem(free: u64) -> Option<String> {
    (free < LOW_BYTES).then(|| {
        format!("its disk is nearly full: {} MiB are free, {} are needed", free >> 20, LOW_BYTES >> 20)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_whose_disk_is_nearly_full_says_so() {
        assert_eq!(low_disk_problem(LOW_BYTES), None);
        let problem = low_disk_problem(5 << 20).expect("a problem");
        assert_eq!(problem, "its disk is nearly full: 5 MiB are free, 64 are needed");
    }
}
