//! Lets a leader fall silent if its messages arrive but no answers come back, so that another can be elected.
//!
//! Raft's own setting for this acts as soon as the lease has expired. A large entry or a slow disk delays the followers'
//! answers for that long, and must not cost the leadership.

use std::time::Duration;

use tokio::time::sleep;

use crate::raft::cluster::Cluster;

/// How long a quorum may be silent, and how long the leader then is, at least.
const MIN_SILENCE: Duration = Duration::from_secs(3);

impl Cluster {
    /// Runs while this member leads. If nobody else was elected during its silence, it tries again.
    pub(super) async fn fall_silent_without_quorum(&self) -> ! {
        let config = &self.0.config;
        let silence = MIN_SILENCE.max(Duration::from_millis(3 * config.election_ms.1));
        loop {
            sleep(silence).await;
            while self.is_followed(silence) {
                sleep(Duration::from_millis(config.election_ms.1)).await;
            }
            self.0.network.mute_heartbeats(true);
            sleep(silence).await;
            self.0.network.mute_heartbeats(false);
        }
    }
}
