//! When the cluster begins to write and apply by the rules of its next version. Until an operator finalizes the
//! upgrade, every member follows the rules of the previous version, and can be returned to it.

use std::sync::Arc;
use std::time::Duration;

use baton_api::{Identity, MemberRelease};
use baton_plan::since::Rules;
use baton_plan::stored;

use crate::blocking::run_blocking_io;
use crate::raft::cluster::Cluster;
use crate::tasks::spawn;

/// How often a member checks whether the cluster's version has been raised.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

impl Cluster {
    /// The release that every member runs, ordered by member id.
    pub(crate) async fn releases(&self) -> Vec<MemberRelease> {
        let members = self.members();
        let answers = self.reach_all(&members).await.into_iter().zip(members);
        answers.map(|(answer, (id, member))| release(id, &member.region, answer)).collect()
    }

    /// Has the log keep a journal from cluster version 2 on. Programs of the first release cannot read it.
    pub(crate) fn watch_version(&self) {
        let inner = Arc::downgrade(&self.0);
        spawn(async move {
            while let Some(cluster) = inner.upgrade().map(Cluster) {
                if cluster.rules().has_log_journal() {
                    let log = Arc::clone(&cluster.0.log);
                    if let Err(error) = run_blocking_io(move || log.keep_journal()).await {
                        tracing::error!(%error, "the log cannot keep a journal");
                    }
                    return;
                }
                drop(cluster);
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        });
    }

    /// The current cluster version.
    pub(crate) fn version(&self) -> u32 {
        self.read(|state| state.version.0)
    }

    /// The changes that apply in the cluster version.
    pub(crate) fn rules(&self) -> Rules {
        Rules::of(self.version())
    }
}

fn release(id: u64, region: &str, answer: Option<Identity>) -> MemberRelease {
    MemberRelease {
        id,
        region: region.to_owned(),
        reachable: answer.is_some(),
        // A member with the first release does not report this.
        newest_version: answer.as_ref().map_or(0, |answer| answer.newest_version.max(stored::FIRST)),
        release: answer.map(|answer| answer.release).unwrap_or_default(),
    }
}

/// Why a cluster cannot be raised to a version yet: one message for each member that prevents it.
pub(crate) fn hindrances(members: &[MemberRelease], to: u32) -> Vec<String> {
    let old = members.iter().filter(|member| member.newest_version < to);
    let why = |member: &MemberRelease| match member.reachable {
        false => format!(
            "member {} does not answer, so its version is unknown: bring it back, or remove it with `baton cluster \
             remove {0}`",
            member.id
        ),
        true => format!(
            "member {} knows cluster versions up to {}, and the next is {to}: install the newer Baton there and start it \
             again",
            member.id, member.newest_version
        ),
    };
    old.map(why).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_waits_for_every_member_that_is_old_or_silent() {
        let answer = |newest_version| Some(Identity { newest_version, ..Identity::default() });
        let members =
            [release(1, "east", answer(2)), release(2, "west", answer(0)), release(3, "north", None)];
        let waits_for = hindrances(&members, 2);
        assert_eq!(waits_for.len(), 2);
        assert!(waits_for[0].starts_with("member 2 knows cluster versions up to 1"), "{waits_for:?}");
        assert!(waits_for[1].starts_with("member 3 does not answer"), "{waits_for:?}");
        assert_eq!(hindrances(&members[..1], 2), Vec::<String>::new());
    }
}
