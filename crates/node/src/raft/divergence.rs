//! Checks that all members hold the same state, by comparing its digests. Otherwise, members that applied an entry
//! differently would continue unnoticed until one of them leads.

use std::sync::Arc;
use std::time::Duration;

use super::cluster::Cluster;
use crate::tasks::spawn;

/// How often a member checks whether its state is at rest, and asks for the others' digests.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

impl Cluster {
    /// Compares this member's state with those of the others, until the cluster is dropped.
    pub(crate) fn watch_digests(&self) {
        let inner = Arc::downgrade(&self.0);
        spawn(async move {
            let (mut seen, mut last_logged) = (0, None);
            while let Some(cluster) = inner.upgrade().map(Cluster) {
                seen = cluster.digest_at_rest(seen);
                last_logged = cluster.compare_digests(last_logged).await;
                drop(cluster);
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        });
    }

    /// Makes a digest if nothing was applied since the last check: in an idle cluster, all members are at the same
    /// entry.
    fn digest_at_rest(&self, seen: u64) -> u64 {
        let applied = self.machine().revision();
        if applied == seen && applied > 0 {
            let (index, state) = self.machine().copy();
            if self.machine().digests().to_wire().iter().all(|known| known.index != index) {
                self.machine().digests().take((index, state));
            }
        }
        applied
    }

    /// Logs an error once for each entry after which members differ.
    async fn compare_digests(&self, last_logged: Option<u64>) -> Option<u64> {
        let own = self.0.config.id;
        let others = self.other_members();
        let mut answers = self.reach_all(&others).await.into_iter().zip(others);
        let differing = answers.find_map(|(answer, (id, _))| {
            Some((id, self.machine().digests().first_difference(&answer?.digests)?))
        });
        let Some((member, index)) = differing else { return last_logged };
        if last_logged != Some(index) {
            tracing::error!(
                member,
                index,
                "THE STATE OF MEMBER {member} DIFFERS FROM THE STATE OF THIS ONE ({own}), though both applied the log up to entry \
                 {index}. Take a backup, find out with `baton run events` at each of them which is right, and replace the \
                 other: `baton cluster remove`, then a new one with an empty folder"
            );
        }
        Some(index)
    }
}
