//! Watches the free disk space. A member that is low on it accepts no more entries and does not lead, until there is
//! enough again.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use baton_storage::ballast::LOW_BYTES;

use crate::blocking::run_blocking_io;
use crate::raft::cluster::Cluster;
use crate::tasks::spawn;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Whether a member is short of room. Once it is, it needs twice as much free space to recover. Otherwise it would
/// switch back and forth with every log file that is rotated.
fn is_short(was_short: bool, free_bytes: u64) -> bool {
    free_bytes < if was_short { 2 * LOW_BYTES } else { LOW_BYTES }
}

impl Cluster {
    pub(crate) fn is_low_on_disk(&self) -> bool {
        self.0.low_on_disk.load(Ordering::Relaxed)
    }

    /// The free disk space; `None` before the first check.
    pub(crate) fn free_bytes(&self) -> Option<u64> {
        Some(self.0.free_bytes.load(Ordering::Relaxed)).filter(|free| *free != u64::MAX)
    }

    /// Checks the disk until the cluster is dropped.
    pub(crate) fn watch_disk_space(&self) {
        let inner = Arc::downgrade(&self.0);
        spawn(async move {
            while let Some(cluster) = inner.upgrade().map(Cluster) {
                check_disk_space(cluster).await;
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        });
    }
}

async fn check_disk_space(cluster: Cluster) {
    let log = Arc::clone(&cluster.0.log);
    let free = match run_blocking_io(move || log.free_bytes()).await {
        Ok(free) => free,
        Err(error) => return tracing::warn!(%error, "cannot read the free space of the disk"),
    };
    cluster.0.free_bytes.store(free, Ordering::Relaxed);
    let was_short = cluster.is_low_on_disk();
    let short = is_short(was_short, free);
    if short != was_short {
        set_low_on_disk(&cluster, short, free);
    }
    if short {
        cluster.hand_over().await;
    }
}

fn set_low_on_disk(cluster: &Cluster, short: bool, free: u64) {
    let inner = &cluster.0;
    let folder = inner.config.data_dir.display();
    match short {
        true => tracing::error!(
            "only {} MiB are free on the disk of {folder}: this coordinator takes no more writes until there are {}",
            free >> 20,
            (2 * LOW_BYTES) >> 20
        ),
        false => tracing::info!("the disk of {folder} has room again: this coordinator takes writes"),
    }
    inner.low_on_disk.store(short, Ordering::Relaxed);
    inner.raft.runtime_config().elect(cluster.may_stand());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resuming_writes_needs_more_space_than_continuing() {
        assert!(!is_short(false, LOW_BYTES));
        assert!(is_short(false, LOW_BYTES - 1));
        assert!(is_short(true, 2 * LOW_BYTES - 1));
        assert!(!is_short(true, 2 * LOW_BYTES));
    }
}
