//! Keeps what this member knows of the others, also through its own restarts. After a power cut that hits all members,
//! nothing else can tell that one of them came back with an old copy of its data.
//!
//! The file is written a moment after the facts, and no commit waits for it. A copy of the data that is older than that
//! moment is detected. For the moment itself, [`super::first_vote`] lets the longest log win if its member can be
//! reached.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use crate::blocking::run_blocking;
use crate::locks::lock;
use crate::raft::cluster::Cluster;
use crate::raft::store::convert;
use crate::tasks::spawn;

/// Pause before a write, so that it covers an entry, its commit and the others' answers.
const WRITE_DELAY: Duration = Duration::from_millis(10);
/// Pause after a write, so that the next one covers many changes under load.
const MIN_WRITE_INTERVAL: Duration = Duration::from_millis(250);

impl Cluster {
    /// Writes what this member knows whenever it changes, as long as Raft runs.
    pub(crate) fn persist_peer_memory(&self) {
        let (cluster, ended) = (Arc::downgrade(&self.0), self.stopped());
        let identity = Arc::clone(&self.0.identity);
        let mut applied = self.machine().applied();
        spawn(async move {
            let kept = async {
                loop {
                    tokio::select! {
                        () = identity.memory().changed.notified() => {}
                        changed = applied.changed() => if changed.is_err() { return },
                    }
                    tokio::time::sleep(WRITE_DELAY).await;
                    applied.mark_unchanged();
                    let Some(inner) = cluster.upgrade() else { return };
                    Cluster(inner).write_memory(false).await;
                    tokio::time::sleep(MIN_WRITE_INTERVAL).await;
                }
            };
            tokio::select! { () = ended => {}, () = kept => {} }
        });
    }

    /// Writes what this member knows. After a call with `is_last`, nothing more is written.
    pub(crate) async fn write_memory(&self, is_last: bool) {
        let committed = self.raft().metrics().borrow_watched().last_applied.map(convert::position);
        let record = self.0.identity.memory().record(self.0.identity.incarnation(), committed);
        let file = Arc::clone(&self.0.peer_memory_file);
        let written = run_blocking(move || {
            let mut file = lock(&file);
            let written = file.as_mut().map_or(Ok(()), |file| file.write(record));
            if is_last {
                *file = None;
            }
            written
        });
        if let Ok(Err(error)) = written.await {
            tracing::warn!(%error, "cannot store this member's record of the other members");
        }
    }
}
