//! Keeps the log short in bytes. Raft counts only entries, and every entry since the last snapshot is in memory.

use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use crate::raft::cluster::Cluster;
use crate::tasks::spawn;

/// A longer log is replaced by a snapshot, however few entries it has.
const MAX_LOG_BYTES: usize = 64 << 20;
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

impl Cluster {
    /// Checks the log until Raft stops.
    pub(crate) fn watch_log_size(&self) {
        let (cluster, stopped) = (self.clone(), self.stopped());
        let check = async move {
            loop {
                tokio::time::sleep(CHECK_INTERVAL).await;
                if cluster.0.store.bytes() > MAX_LOG_BYTES {
                    cluster.shorten_log().await;
                }
            }
        };
        spawn(async move {
            tokio::select! { () = stopped => {}, () = check => {} }
        });
    }

    /// Deletes the entries that the snapshot holds, or takes a newer snapshot if there are none.
    async fn shorten_log(&self) {
        let metrics = self.raft().metrics().borrow_watched().clone();
        // An error means that Raft has ended, and it reports that itself.
        if let Some(snapshot) = metrics.snapshot.filter(|snapshot| Some(*snapshot) > metrics.purged) {
            let _ = self.raft().trigger().purge_log(snapshot.index).await;
        } else if metrics.last_applied > metrics.snapshot {
            let _ = self.raft().trigger().snapshot().await;
        }
    }
}
