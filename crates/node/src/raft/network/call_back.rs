//! Finds out whether the leader accepts connections. Behind a closed port it still sends heartbeats, so Raft keeps it,
//! although no client or agent can reach it.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api::IdentifyRequest;
use futures::future::join_all;

use crate::raft::cluster::Cluster;
use crate::raft::members::quorum::Quorum;
use crate::raft::types::Member;

const CHECK_INTERVAL: Duration = Duration::from_secs(3);
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// How many checks in a row must fail, so that a burst of connections does not move leadership.
const MIN_FAILED_CHECKS: u32 = 3;

impl Cluster {
    /// Hands leadership over, and returns, once no majority can open a connection to this member.
    pub async fn hand_over_when_unreachable(&self) {
        let mut failed = 0;
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let calls_back = self.ask_to_call_back().await;
            let is_reached = |id| id == self.0.config.id || calls_back.get(&id) == Some(&true);
            let is_closed = calls_back.values().any(|has_called| !has_called)
                && !Quorum::of(&self.membership()).is_met(is_reached);
            failed = if is_closed { failed + 1 } else { 0 };
            for id in calls_back.into_keys().filter(|_| failed >= MIN_FAILED_CHECKS) {
                tracing::warn!(id, "handing over, because no majority can open a connection to this member");
                if self.transfer(Some(id)).await.is_ok() {
                    return;
                }
            }
        }
    }

    /// The members that accept a new connection, and whether each could open one to this member.
    async fn ask_to_call_back(&self) -> BTreeMap<u64, bool> {
        let asked = self.other_members().into_iter().map(|(id, member)| async move {
            let asker = IdentifyRequest { call_back: true, ..self.0.identity.introduction() };
            Some((id, !self.0.peers.identify_anew(asker, &member, 2 * CALL_TIMEOUT).await?.cannot_call_back))
        });
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// Whether the asker is a member that accepts no new connection.
    pub(crate) async fn cannot_connect_to(&self, asker: &IdentifyRequest) -> bool {
        match self.membership().get_node(&asker.from) {
            Some(member) => member.incarnation == asker.incarnation && !self.can_connect_to(member).await,
            None => false,
        }
    }

    pub(crate) async fn can_connect_to(&self, member: &Member) -> bool {
        self.0.peers.identify_anew(self.0.identity.introduction(), member, CALL_TIMEOUT).await.is_some()
    }
}
