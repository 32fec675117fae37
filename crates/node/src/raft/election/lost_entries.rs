//! Protects committed entries from a leader that lacks them. Normally every later leader has them. One that does not
//! was elected by members that had gone back to old data while this one was away, and following it would destroy what
//! may be the only copy.

use crate::raft::cluster::Cluster;
use crate::raft::store::formats::Append;

impl Cluster {
    /// Why this member does not follow any leader, if that is so.
    pub(crate) fn lost_entries_reason(&self) -> Option<&str> {
        self.0.lost_entries.get().map(String::as_str)
    }

    /// Checks that a leader's entries do not contradict committed ones.
    ///
    /// # Errors
    /// The reason. After the first contradiction, every leader is refused.
    pub(crate) fn check_append(&self, from: u64, request: &Append) -> Result<(), String> {
        if let Some(sentence) = self.lost_entries_reason() {
            return Err(sentence.to_owned());
        }
        let Some(lost) = self.0.store.first_conflict(self.0.identity.memory().committed(), request) else {
            return Ok(());
        };
        let folder = self.0.config.data_dir.display();
        let sentence = format!(
            "this member ({}) has acknowledged entries that the leader, member {from}, lacks, from entry {lost} on: others were \
             set back to old data while this one was away. Keep {folder}: IT MAY BE THE ONLY COPY. To continue from it, stop all \
             coordinators and use `baton cluster restore --from-data-dir {folder}`; to continue without it, move the folder away \
             and bring the member back under a new id, with an empty one",
            self.0.config.id
        );
        self.0.raft.runtime_config().elect(false);
        if self.0.lost_entries.set(sentence.clone()).is_ok() {
            tracing::error!("{sentence}");
        }
        Err(sentence)
    }
}
