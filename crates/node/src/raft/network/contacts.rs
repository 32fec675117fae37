//! Polls the other members and keeps the [`ContactTable`].

use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use baton_api::{IdentifyRequest, Identity, RegionContact as WireContact};
use baton_engine::leader::contact_table::{
    ContactReport, ContactTable, POLL_INTERVAL, PollAnswer, RegionContact,
};
use tokio::time::Instant;

use super::peers::Peers;
use crate::locks::lock;
use crate::raft::cluster::Cluster;
use crate::raft::members::quorum::Quorum;
use crate::raft::types::Member;
use crate::tasks::spawn;

/// The pause between two checks whether the connections for the log are open.
const OPEN_INTERVAL: Duration = Duration::from_secs(5);
/// How long a member that is being stopped waits until the others know it.
const GOODBYE_TIMEOUT: Duration = Duration::from_millis(300);

impl Cluster {
    /// What this member has heard of the others, on the clock of [`Cluster::uptime`].
    pub(crate) fn contacts(&self) -> MutexGuard<'_, ContactTable> {
        lock(&self.0.contacts)
    }

    /// Which other regions this member hears, for its answers to polls.
    pub(crate) fn own_contacts(&self) -> Vec<WireContact> {
        let to_wire =
            |RegionContact { region, heard, unanswered_ms }| WireContact { region, heard, unanswered_ms };
        self.contacts().own_contacts(self.uptime()).into_iter().map(to_wire).collect()
    }

    /// Records that another member is shutting down.
    pub(crate) fn record_peer_stop(&self, asker: &IdentifyRequest) {
        let membership = self.membership();
        let is_member = |member: &&Member| member.incarnation == asker.incarnation;
        if let Some(member) = membership.get_node(&asker.from).filter(is_member) {
            self.contacts().record_stop(asker.from, &member.region, self.uptime());
        }
    }

    /// Tells the others that this member is shutting down, so that they do not mistake its silence for a loss.
    pub(crate) async fn announce_shutdown(&self) {
        let questions = self.questions().into_iter().map(|question| async move {
            let asker = IdentifyRequest { stopping: true, ..question.asker };
            // A member that misses it considers this one lost.
            question.peers.identify(asker, &question.member.address, GOODBYE_TIMEOUT).await;
        });
        futures::future::join_all(questions).await;
    }

    /// Whether a majority of the voters has answered lately and takes writes, this member included.
    pub(crate) fn has_majority(&self) -> bool {
        let quorum = Quorum::of(&self.membership());
        let own = self.0.config.id;
        let able = self.cannot_write().is_none();
        let table = self.contacts();
        quorum.is_met(|id| if id == own { able } else { table.can_commit(id) })
    }

    /// What this member and all others that answer say about other regions.
    pub(crate) fn contact_reports(&self) -> Vec<ContactReport> {
        self.contacts().reports(self.uptime())
    }

    /// The regions in which members are.
    pub(crate) fn member_regions(&self) -> BTreeSet<String> {
        self.membership().nodes().map(|(_, member)| member.region.clone()).collect()
    }

    /// Polls the other members while this one runs. The task holds no reference to the cluster while it waits, so the
    /// cluster can be dropped meanwhile.
    pub(crate) fn watch_contacts(&self) {
        let mut opened = None::<Instant>;
        let cluster = Arc::downgrade(&self.0);
        spawn(async move {
            while let Some(questions) = cluster.upgrade().map(|inner| Cluster(inner).questions()) {
                if opened.is_none_or(|opened| opened.elapsed() > OPEN_INTERVAL) {
                    opened = Some(Instant::now());
                    for PeerPoll { peers, asker, member, .. } in questions.iter().cloned() {
                        spawn(async move { peers.open_for_log(asker, &member.address).await });
                    }
                }
                let answers = futures::future::join_all(questions.into_iter().map(PeerPoll::ask)).await;
                if let Some(cluster) = cluster.upgrade().map(Cluster) {
                    let mut table = cluster.contacts();
                    table.retain_members(|id| answers.iter().any(|(other, ..)| *other == id));
                    for (id, region, answer, waited) in answers {
                        table.record_poll(id, &region, answer.map(poll_answer), waited, cluster.uptime());
                    }
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
    }

    /// What to ask the other members.
    fn questions(&self) -> Vec<PeerPoll> {
        self.membership().nodes().for_each(|(_, member)| self.0.peers.note_address(member));
        let question = |(id, member)| {
            let (peers, asker) = (self.0.peers.clone(), self.0.identity.introduction());
            PeerPoll { id, member, peers, asker, within: self.reach_timeout() }
        };
        self.other_members().into_iter().map(question).collect()
    }
}

fn poll_answer(identity: Identity) -> PollAnswer {
    let from_wire =
        |WireContact { region, heard, unanswered_ms }| RegionContact { region, heard, unanswered_ms };
    let contacts = identity.contacts.into_iter().map(from_wire).collect();
    PollAnswer { contacts, cannot_write: !identity.cannot_write.is_empty() }
}

/// A question to another member.
#[derive(Clone)]
struct PeerPoll {
    id: u64,
    member: Member,
    peers: Peers,
    asker: IdentifyRequest,
    within: Duration,
}

impl PeerPoll {
    /// The member's answer, and how long the poll took. The time is capped at the timeout, because anything beyond it
    /// was a pause of this process.
    async fn ask(self) -> (u64, String, Option<Identity>, Duration) {
        let began = Instant::now();
        let answer = self.peers.identify(self.asker, &self.member.address, self.within).await;
        let answer = answer.filter(|answer| answer.incarnation == self.member.incarnation);
        let asked = began.elapsed().min(self.within);
        (self.id, self.member.region, answer, asked)
    }
}
