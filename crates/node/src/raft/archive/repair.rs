//! Repairs the archive of ended runs: damaged records are read from another member and written again. Nothing is lost
//! as long as one member has each record intact.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use baton_storage::archive::{ArchivePosition, Entry};
use baton_storage::codec;
use tokio::runtime::Handle;
use tokio::task::block_in_place;

use crate::blocking::has_threads;
use crate::locks::lock;
use crate::raft::members::identity::MemberIdentity;
use crate::raft::network::peers::{Peers, Purpose};
use crate::raft::store::formats::{ArchivePart, ArchiveRequest, verify_run};
use crate::raft::types::{Member, Membership};

const REPAIR_TIMEOUT: Duration = Duration::from_secs(5);

/// The members that damaged records can be read from.
pub(crate) struct RepairSources {
    pub(super) identity: Arc<MemberIdentity>,
    pub(super) peers: Peers,
    members: Mutex<Vec<Member>>,
}

impl RepairSources {
    pub(crate) fn new(identity: Arc<MemberIdentity>, peers: Peers, members: &Membership) -> Self {
        let others = Self { identity, peers, members: Mutex::default() };
        others.set_members(members);
        others
    }

    /// Updates the members of the cluster.
    pub(crate) fn set_members(&self, members: &Membership) {
        let others = members.nodes().map(|(_, member)| member);
        let others = others.filter(|member| member.incarnation != self.identity.incarnation());
        *lock(&self.members) = others.cloned().collect();
    }

    pub(super) fn members(&self) -> Vec<Member> {
        lock(&self.members).clone()
    }

    /// Reads the record after `from` from the first member that has it intact. Blocks.
    pub(crate) fn record(&self, from: ArchivePosition, to: ArchivePosition) -> Option<Entry> {
        // A runtime with one thread cannot block here, because that thread has to make the request.
        has_threads().then(|| block_in_place(|| Handle::current().block_on(self.ask(from, to))))?
    }

    async fn ask(&self, from: ArchivePosition, to: ArchivePosition) -> Option<Entry> {
        for member in self.members() {
            if let Ok(Ok(entry)) = tokio::time::timeout(REPAIR_TIMEOUT, self.ask_one(&member, from, to)).await
            {
                return Some(entry);
            }
        }
        None
    }

    async fn ask_one(
        &self,
        member: &Member,
        from: ArchivePosition,
        to: ArchivePosition,
    ) -> anyhow::Result<Entry> {
        let frame = self.identity.frame(&member.incarnation, codec::encode(&ArchiveRequest { from, to }));
        let mut client = self.peers.client(&member.address, Purpose::Snapshot)?;
        let mut parts = client.archive(frame).await?.into_inner();
        let frame = parts.message().await?.ok_or_else(|| io::Error::other("it sent nothing"))?;
        let ArchivePart(entries) = codec::decode(&frame.body)?;
        let entry = entries.into_iter().next().ok_or_else(|| io::Error::other("it sent no record"))?;
        verify_run(&entry.body)?;
        Ok(entry)
    }
}
