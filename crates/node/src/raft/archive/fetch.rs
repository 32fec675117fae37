//! Fetches the part of the archive that a member lacks when it catches up with a snapshot. The records are requested in
//! order and kept as they arrive, so that a transfer that breaks off can continue.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use baton_storage::archive::ArchivePosition;
use baton_storage::codec;
use futures::Stream;

use super::RunArchive;
use super::repair::RepairSources;
use crate::blocking::{run_blocking, run_blocking_io};
use crate::raft::cluster::Cluster;
use crate::raft::members::identity::MemberIdentity;
use crate::raft::network::peers::{Peers, Purpose};
use crate::raft::store::formats::{ArchivePart, ArchiveRequest, verify_run};
use crate::raft::types::Member;

/// Bytes of the archive in one message, unless a single run has more.
const PART_BYTES: usize = 1 << 20;
/// How many parts are made durable with one sync. After a crash they are sent again, but each sync keeps others from
/// the disk.
const PARTS_PER_SYNC: usize = 16;
/// Pause before the others are asked again for records that this member cannot start without.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Fetches from a member what an archive lacks before `to`.
///
/// # Errors
/// A member that does not answer, or whose archive does not continue this one; those of the disk.
async fn fetch(
    identity: &MemberIdentity,
    peers: &Peers,
    archive: &Arc<RunArchive>,
    source: &Member,
    to: ArchivePosition,
) -> anyhow::Result<()> {
    let files = archive.files();
    let mut reach = files.reach();
    if files.holds(to) {
        return Ok(());
    }
    let asked = ArchiveRequest { from: reach, to };
    let frame = identity.frame(&source.incarnation, codec::encode(&asked));
    let mut client = peers.client(&source.address, Purpose::Snapshot)?;
    let mut parts = client.archive(frame).await?.into_inner();
    let mut unsynced = 0;
    while let Some(frame) = parts.message().await? {
        identity.remember(&frame);
        let ArchivePart(entries) = codec::decode(&frame.body)?;
        unsynced = (unsynced + 1) % PARTS_PER_SYNC;
        let archive = Arc::clone(archive);
        let kept = run_blocking(move || {
            let files = archive.files();
            let kept = entries.iter().try_fold(reach, |before, entry| {
                verify_run(&entry.body).map_err(io::Error::other)?;
                let continues = files.extend(before, entry)?;
                continues
                    .then(|| files.reach())
                    .ok_or_else(|| io::Error::other("the archive changed during the transfer"))
            });
            match kept {
                Ok(_) if unsynced == 0 => files.sync().and(kept),
                kept => kept,
            }
        });
        reach = kept.await??;
    }
    anyhow::ensure!(files.holds(to), "the received archive of ended runs does not match the snapshot");
    Ok(())
}

impl RepairSources {
    /// Fetches what the archive lacks before `to`. Waits as long as it takes until another member has it, because this
    /// one has no state to start with otherwise.
    ///
    /// # Errors
    /// If there is no other member.
    pub(crate) async fn complete(
        &self,
        archive: &Arc<RunArchive>,
        to: ArchivePosition,
    ) -> anyhow::Result<()> {
        let lacks = to.count.saturating_sub(archive.files().reach().count);
        tracing::error!(
            "the archive of ended runs is damaged: {lacks} of {} runs are read from another member and written again",
            to.count
        );
        anyhow::ensure!(
            !self.members().is_empty(),
            "no other member has the damaged part of the archive of ended runs"
        );
        let mut last_logged = String::new();
        loop {
            for member in self.members() {
                match fetch(&self.identity, &self.peers, archive, &member, to).await {
                    Ok(()) => {
                        tracing::info!(from = member.address, "the archive of ended runs is repaired");
                        return Ok(());
                    }
                    Err(error) if last_logged != error.to_string() => {
                        last_logged = error.to_string();
                        tracing::warn!(
                            from = member.address,
                            "the archive of ended runs is not repaired yet: {last_logged}"
                        );
                    }
                    Err(_) => {}
                }
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

impl Cluster {
    /// Fetches from a member what this one's archive lacks before `to`.
    pub(crate) async fn fetch_archive(&self, source: &Member, to: ArchivePosition) -> anyhow::Result<()> {
        fetch(self.identity(), &self.0.peers, self.machine().archive(), source, to).await
    }

    /// The archive from one count up to another, in parts as they are sent and written.
    pub(crate) fn archive_parts(
        &self,
        from: u64,
        to: u64,
    ) -> impl Stream<Item = io::Result<Vec<u8>>> + Send + use<> {
        let machine = Arc::clone(self.machine());
        futures::stream::try_unfold(from, move |at| {
            let machine = Arc::clone(&machine);
            run_blocking_io(move || {
                let part = part(machine.archive(), at, to, to - from > 1)?;
                Ok((!part.0.is_empty()).then(|| (codec::encode(&part), at + part.0.len() as u64)))
            })
        })
    }
}

/// Reads one part. `may_repair` is false if only one record is requested: it is damaged at the requesting member, and two
/// members must not ask each other forever.
fn part(archive: &RunArchive, mut at: u64, to: u64, may_repair: bool) -> io::Result<ArchivePart> {
    let (mut entries, mut bytes) = (Vec::new(), 0);
    while at < to && bytes < PART_BYTES {
        let entry = if may_repair { archive.entry(at)? } else { archive.own_entry(at)? };
        bytes += entry.line.len() + entry.body.len();
        entries.push(entry);
        at += 1;
    }
    Ok(ArchivePart(entries))
}
