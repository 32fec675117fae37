//! Makes a new cluster of one member, from a backup or from the data of a surviving member. Others are added to it as
//! to any cluster. It has a new id, so that nothing of the old cluster can mix with it, and begins a new epoch.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::{Context, bail};
use baton_api::IdentifyRequest;
use baton_engine::command::{Cause, Request};
use baton_engine::{Batch, Command, Stamp, State, epoch};
use baton_plan::stored;
use baton_storage::archive::{Archive, Entry};
use baton_storage::file;
use baton_storage::hard_state::HardStateFile;
use baton_storage::log::random_id;
use baton_storage::position::{Position, Vote as VoteRecord};
use baton_storage::sabotage::{self, Bug};
use baton_transport::connect::{Connect, Tcp};
use openraft::EntryPayload;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::backup::{self, Backup};
use super::cluster_id;
use crate::clock::wall_ms;
use crate::raft::archive::RunArchive;
use crate::raft::network::peers::Peers;
use crate::raft::store::convert;
use crate::raft::store::log_store::{LogStore, Opened};
use crate::raft::store::snapshot::{Loaded, SnapshotFolder};
use crate::raft::types::{Member, Membership, Proposal, SnapshotMeta, StoredMembership, members_where};

/// How long a member of the old cluster may take to answer.
const REACH_TIMEOUT: Duration = Duration::from_secs(2);

/// Where the state comes from.
#[derive(Debug, Clone)]
pub enum Source {
    /// A file that `baton cluster backup` wrote.
    Backup(PathBuf),
    /// The data folder of a surviving member that has been stopped.
    DataDir(PathBuf),
}

/// The first member of the new cluster.
#[derive(Debug, Clone)]
pub struct Founder {
    /// Its data folder, which must be empty or not exist.
    pub data_dir: PathBuf,
    /// Its id.
    pub id: u64,
    /// The region that it runs in.
    pub region: String,
    /// How others reach it, `HOST:PORT`.
    pub address: String,
    /// Machines of agents were put back to an older copy as well, so that no journal is complete.
    pub has_older_agents: bool,
}

/// The result of a restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    /// The new cluster's id.
    pub cluster: String,
    /// The new epoch.
    pub epoch: u64,
    /// The last log entry of the old cluster that the new one includes.
    pub revision: u64,
    /// Runs that had not ended.
    pub active: usize,
    /// Those of them that wait for a person to resume or cancel them.
    pub paused: Vec<String>,
    /// Agents that must report what they have done since. Before that, no step is granted that is not idempotent.
    pub agents: Vec<String>,
    /// Members of the old cluster that still answer.
    pub running_members: Vec<String>,
}

/// Runs at rest, copied from one archive to another.
type Entries = Box<dyn Iterator<Item = anyhow::Result<Entry>> + Send>;

struct RestoredData {
    cluster: String,
    at: Position,
    /// The old cluster's members, except the one that the copy is from.
    others: Vec<(u64, Member)>,
    state: State,
    /// The runs that are not in the state, in the archive's order.
    archived: Entries,
    cause: Cause,
}

/// Creates the data folder of a new cluster's only member. Before it asks the members of the old cluster whether they still
/// answer, it passes their addresses to `notice`.
///
/// # Errors
/// A copy that cannot be read, a folder that is not empty, or, for a surviving member's data, other members that still
/// answer.
pub async fn restore(
    source: Source,
    founder: Founder,
    notice: impl FnOnce(&[String]),
) -> anyhow::Result<Restored> {
    restore_over(Arc::new(Tcp), source, founder, notice).await
}

/// [`restore`], where members are asked over these connections.
///
/// # Errors
/// As [`restore`].
pub async fn restore_over(
    connect: Arc<dyn Connect>,
    source: Source,
    founder: Founder,
    notice: impl FnOnce(&[String]),
) -> anyhow::Result<Restored> {
    let copy = tokio::task::spawn_blocking(move || read(&source)).await??;
    notice(&copy.others.iter().map(|(_, member)| member.address.clone()).collect::<Vec<_>>());
    let running_members = running_members(connect, &copy).await;
    if copy.cause == Cause::Forced && !running_members.is_empty() {
        bail!(
            "these members of the cluster can still be reached: {}. Force a new cluster only if the others are permanently \
             lost: start the member again if they are a majority with it, else stop them first",
            running_members.join(", ")
        );
    }
    tokio::task::spawn_blocking(move || write(copy, &founder, running_members)).await?
}

fn read(source: &Source) -> anyhow::Result<RestoredData> {
    match source {
        Source::Backup(path) => {
            let Backup { head, state, archived } = backup::read(path)?;
            let others = members_where(&convert::membership(head.members)?, |_| true);
            let (cluster, at, archived) = (head.cluster, head.at, Box::new(archived));
            Ok(RestoredData { cluster, at, others, state, archived, cause: Cause::Restored })
        }
        Source::DataDir(folder) => read_member(folder),
    }
}

/// Reads everything on a member's disk, also entries that it did not know to be committed: some of them may have been
/// acknowledged.
fn read_member(folder: &Path) -> anyhow::Result<RestoredData> {
    let (_, hard) = HardStateFile::open(&folder.join("hard_state"))
        .with_context(|| format!("{} is not a coordinator's data folder", folder.display()))?;
    let own = hard.identity.node;
    let Opened { store, cluster, .. } = LogStore::open(folder, own, Arc::new(|_: &io::Error| {}))?;
    let (_, loaded) = SnapshotFolder::open(&folder.join("snapshots"))?;
    let Loaded { meta, archived: mark, mut state } = loaded.unwrap_or_default();
    let (mut at, mut members) = (meta.last_log_id, meta.last_membership.membership().clone());
    let archive = RunArchive::open(&folder.join("archive"), mark)?;
    for entry in store.entries_after(at.map(|at| at.index))? {
        at = Some(entry.log_id);
        match entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Normal(Proposal { batch, .. }) => {
                for id in state.absent(&batch) {
                    let run = archive.load(id)?.filter(|run| !state.is_deleted(run));
                    run.into_iter().for_each(|run| state.put_back(run));
                }
                state.apply(entry.log_id.index, &batch);
            }
            EntryPayload::Membership(changed) => members = changed,
        }
    }
    let at = at.with_context(|| format!("{} has no data yet", folder.display()))?;
    let others = members_where(&members, |id| id != own);
    let entries = (0..mark.count).map(move |count| Ok(archive.files().entry(count)?));
    let (at, archived) = (convert::position(at), Box::new(entries));
    Ok(RestoredData { cluster, at, others, state, archived, cause: Cause::Forced })
}

async fn running_members(connect: Arc<dyn Connect>, copy: &RestoredData) -> Vec<String> {
    let peers = Peers::over(connect);
    let asked = copy.others.iter().map(async |(id, member)| {
        let at = format!("{id} at {}", member.address);
        match peers.identify(IdentifyRequest::default(), &member.address, REACH_TIMEOUT).await {
            Some(answer) => (answer.cluster == copy.cluster).then_some(at),
            // It may be a member that asks for a certificate.
            None => {
                let reached = timeout(REACH_TIMEOUT, TcpStream::connect(&member.address)).await;
                matches!(reached, Ok(Ok(_))).then(|| format!("{at}, where something answers"))
            }
        }
    });
    futures::future::join_all(asked).await.into_iter().flatten().collect()
}

fn write(copy: RestoredData, founder: &Founder, running_members: Vec<String>) -> anyhow::Result<Restored> {
    let RestoredData { cluster, at, mut state, archived, cause, .. } = copy;
    if state.retired.contains(&founder.id) {
        bail!(
            "id {} was removed from the old cluster once, and is never used again: choose another --id",
            founder.id
        );
    }
    let at = Position { term: at.term + 1, index: at.index + 1 };
    record_ancestor(&mut state, at, cluster.clone())?;
    let epoch = match founder.has_older_agents && !state.active.is_empty() {
        true => distrust_journals(&mut state, at)?,
        false => begin_epoch(&mut state, at, cause)?,
    };
    let restored = Restored {
        cluster: cluster_id::derive(&cluster, epoch)?,
        epoch,
        revision: at.index - 1,
        active: state.active.len(),
        paused: state.reconciliation.paused.iter().cloned().collect(),
        agents: state.reconciliation.unreported.keys().cloned().collect(),
        running_members,
    };
    let target = &founder.data_dir;
    if target.exists() && (!target.is_dir() || std::fs::read_dir(target)?.next().is_some()) {
        bail!("{} is not empty: name a folder that does not exist yet", target.display());
    }
    // The folder has another name until it is complete, so that no member can start from half of it.
    let mut unfinished = target.clone().into_os_string();
    unfinished.push(".unfinished");
    let unfinished = PathBuf::from(unfinished);
    if unfinished.exists() {
        std::fs::remove_dir_all(&unfinished)?;
    }
    write_data_dir(&unfinished, founder, &restored.cluster, at, state, archived)?;
    // Waits for the second to end, so that another restore of the same copy gets another epoch.
    let left_ms = epoch::over_at_ms(epoch).saturating_sub(wall_ms()).clamp(0, 1000);
    std::thread::sleep(Duration::from_millis(left_ms.unsigned_abs()));
    std::fs::rename(&unfinished, target).with_context(|| format!("cannot create {}", target.display()))?;
    let parent = target.parent().filter(|parent| !parent.as_os_str().is_empty());
    file::sync_folder(parent.unwrap_or(Path::new(".")))?;
    Ok(restored)
}

/// Records that the new cluster takes over the old one's agents. Only a state of version 2 can express that, so the
/// state is raised first: to the newest version, as in every new cluster.
fn record_ancestor(state: &mut State, at: Position, from: String) -> anyhow::Result<()> {
    let mut commands: Vec<_> =
        (state.version.0 + 1..=stored::NEWEST).map(|to| Command::RaiseVersion { to }).collect();
    commands.push(Command::Descend { from });
    apply(state, Position { term: state.leader.term, ..at }, wall_ms(), commands)
}

/// Begins the epoch as if by the log's next entry, so that it has begun before any member of the new cluster runs.
fn begin_epoch(state: &mut State, at: Position, cause: Cause) -> anyhow::Result<u64> {
    if sabotage::planted(Bug::ReuseFence) {
        return Ok(state.reconciliation.epoch);
    }
    let wall_ms = wall_ms();
    let epoch = epoch::after(state.reconciliation.epoch, state.tokens, wall_ms);
    apply(state, at, wall_ms, vec![Command::BeginEpoch { epoch, cause }])?;
    Ok(epoch)
}

/// Begins the epoch, and treats every agent's journal as incomplete.
fn distrust_journals(state: &mut State, at: Position) -> anyhow::Result<u64> {
    let (operator, reason) = ("baton cluster restore".to_owned(), "agents were restored as well".to_owned());
    let request = Request { id: random_id()?, operator, roles: Vec::new() };
    let note = Command::NoteOutage { may_be_old: Some(state.stamp.wall_ms) };
    let commands = vec![note, Command::ConfirmData { request, restored: true, reason }];
    apply(state, Position { term: state.leader.term, ..at }, wall_ms(), commands)?;
    Ok(state.reconciliation.epoch)
}

/// Applies commands as if they were the entry at this position. None may be rejected.
fn apply(state: &mut State, at: Position, wall_ms: i64, commands: Vec<Command>) -> anyhow::Result<()> {
    let stamp = Stamp { time_ms: state.stamp.time_ms, wall_ms };
    let replies = state.apply(at.index, &Batch { stamp, term: at.term, commands });
    replies.into_iter().find_map(Result::err).map_or(Ok(()), |rejection| bail!("{rejection}"))
}

fn write_data_dir(
    folder: &Path,
    founder: &Founder,
    cluster: &str,
    at: Position,
    state: State,
    archived: Entries,
) -> anyhow::Result<()> {
    let Opened { store, identity, .. } = LogStore::open(folder, founder.id, Arc::new(|_: &io::Error| {}))?;
    let member = Member {
        address: founder.address.clone(),
        region: founder.region.clone(),
        incarnation: identity.incarnation,
    };
    let membership = Membership::new(vec![[founder.id].into()], BTreeMap::from([(founder.id, member)]))
        .context("the founding member is not a valid membership")?;
    let last = convert::log_id(at);
    let meta = SnapshotMeta {
        last_log_id: Some(last),
        last_membership: StoredMembership::new(Some(last), membership),
    };
    let (snapshots, _) = SnapshotFolder::open(&folder.join("snapshots"))?;
    let archive = Archive::open(&folder.join("archive"))?;
    for entry in archived {
        archive.add(&entry?)?;
    }
    archive.sync()?;
    snapshots.write(&meta, archive.mark(), state)?;
    let log = store.log();
    log.purge(at)?;
    let (answer, answered) = mpsc::sync_channel(1);
    let vote = VoteRecord { term: at.term, node: founder.id, committed: false };
    log.save_vote(vote, Box::new(move |result| drop(answer.send(result))))?;
    answered.recv().context("the log has ended")??;
    log.join_cluster(cluster)?;
    Ok(())
}
