//! Opens a member's data and starts Raft from it, or explains why the member must not continue from that data.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock};

use anyhow::Context;
use baton_engine::leader::contact_table::ContactTable;
use baton_storage::advice::REPLACE;
use baton_storage::peer_memory::PeerMemoryFile;
use openraft::SnapshotPolicy;

use super::archive::RunArchive;
use super::archive::repair::RepairSources;
use super::cluster::{Cluster, Inner};
use super::election::earlier_leaders::Confirmations;
use super::election::first_vote::FirstVote;
use super::election::leader_watch::LeaderWatch;
use super::election::peer_memory::{PeerMemory, PeerMemoryStore};
use super::election::stale_data;
use super::leadership;
use super::leadership::end;
use super::members::identity::MemberIdentity;
use super::network::Network;
use super::network::peers::Peers;
use super::store::log_store::{LogStore, Opened};
use super::store::snapshot::{Loaded, SnapshotFolder};
use super::store::state_machine::{MachineStore, Raft};
use super::types::members_where;
use crate::blocking::run_blocking;
use crate::config::Config;
use crate::platform::{OpenLog, Platform};

impl Cluster {
    /// Opens the data and starts Raft, but does not listen. Nothing happens until [`Cluster::peer_service`] is served
    /// and [`Cluster::join_or_create`] is called.
    ///
    /// # Errors
    /// Data that the member must not continue from, or an invalid configuration.
    pub async fn open(config: Arc<Config>, platform: Platform) -> anyhow::Result<Self> {
        config.check()?;
        let Platform { open_log, connect, witness, .. } = platform;
        let data = config.data_dir.clone();
        let id = config.id;
        let open = move || open_data(&data, id, &open_log);
        let (opened, snapshots, loaded, archive) = run_blocking(open).await??;
        let log = Arc::clone(opened.store.log());
        let (peer_memory_file, memory) =
            load_peer_memory(&config.data_dir, &opened.identity.incarnation).await?;
        let identity = Arc::new(MemberIdentity::new(opened.identity, opened.cluster, log.reached(), memory));
        let peers = Peers::over(connect);
        let of_snapshot = || Some(loaded.as_ref()?.meta.last_membership.membership().clone());
        let members = opened.store.membership().or_else(of_snapshot).unwrap_or_default();
        let asked = stale_data::check(&members, &identity, &peers).await;
        asked.map_err(|sentence| anyhow::anyhow!("{}: {sentence}", config.data_dir.display()))?;
        let others = RepairSources::new(Arc::clone(&identity), peers.clone(), &members);
        let archive = restore_archive(archive, loaded.as_ref(), others).await;
        let archive =
            archive.map_err(|error| anyhow::anyhow!("{}: {error}. {REPLACE}", config.data_dir.display()))?;
        let network = Network::new(Arc::clone(&identity), peers.clone(), opened.store.clone());
        let folder = snapshots.clone();
        let made = run_blocking(move || MachineStore::new(folder, archive, loaded, witness)).await?;
        let (store, machine) = made.context("the archive of ended runs cannot be written")?;
        let raft = Raft::new(id, raft_config(&config)?, network.clone(), opened.store.clone(), store)
            .await
            .context("raft cannot start from this member's data")?;
        let leadership = leadership::follow(&raft);
        let cluster = Self(Arc::new(Inner {
            contacts: Mutex::new(ContactTable::new(&config.region)),
            leader_watch: LeaderWatch::new(&config),
            confirmations: Mutex::new(Confirmations::new(tokio::time::Instant::now())),
            config,
            identity,
            raft,
            store: opened.store,
            log,
            machine,
            snapshots,
            peers,
            network,
            leadership,
            low_on_disk: AtomicBool::new(false),
            free_bytes: AtomicU64::new(u64::MAX),
            first_vote: FirstVote::default(),
            lost_entries: OnceLock::new(),
            peer_memory_file,
            started: std::time::Instant::now(),
            waits_for: Mutex::default(),
            changing: tokio::sync::Mutex::default(),
        }));
        cluster.ask_before_voting(members_where(&members, |member| member != id));
        cluster.persist_peer_memory();
        cluster.watch_disk_space();
        cluster.watch_log_size();
        cluster.watch_digests();
        cluster.watch_version();
        cluster.watch_contacts();
        cluster.watch_leaders();
        Ok(cluster)
    }
}

/// Sets the archive to the snapshot's position. Damaged runs are fetched from the other members.
async fn restore_archive(
    archive: RunArchive,
    loaded: Option<&Loaded>,
    others: RepairSources,
) -> anyhow::Result<Arc<RunArchive>> {
    let (archive, mark) = (Arc::new(archive), loaded.map(|loaded| loaded.archived).unwrap_or_default());
    let begin = || {
        let archive = Arc::clone(&archive);
        run_blocking(move || archive.begin_at(mark))
    };
    let others = archive.set_repair_sources(others);
    if !begin().await?? {
        others.complete(&archive, mark).await?;
        anyhow::ensure!(begin().await??, "the archive of ended runs does not match the snapshot");
    }
    Ok(archive)
}

/// Reads this member's record of the others. Losing that record is harmless.
async fn load_peer_memory(data: &Path, incarnation: &str) -> anyhow::Result<(PeerMemoryStore, PeerMemory)> {
    let (folder, owner) = (data.to_path_buf(), incarnation.to_owned());
    let (file, remembered, lost) = run_blocking(move || PeerMemoryFile::open(&folder, &owner)).await??;
    if let Some(error) = lost {
        tracing::warn!(%error, "this member's record of the other members is lost; starting a new one");
    }
    Ok((Arc::new(Mutex::new(Some(file))), PeerMemory::of(remembered)))
}

type OpenedData = (Opened, SnapshotFolder, Option<Loaded>, RunArchive);

fn open_data(data: &Path, id: u64, open_log: &OpenLog) -> anyhow::Result<OpenedData> {
    let failure = Arc::new(|error: &io::Error| {
        end(&format!(
            "a write to the disk failed ({error}). Its contents are now unknown, so no more writes are \
             acknowledged: repair the disk and restart this coordinator"
        ));
    });
    let (log, found) = open_log(data, id, failure)?;
    let opened = LogStore::over(log, found)?;
    let (snapshots, loaded) = SnapshotFolder::open(&data.join("snapshots"))?;
    let held = loaded.as_ref().and_then(|loaded| loaded.meta.last_log_id);
    if opened.purged > held {
        anyhow::bail!(
            "{}: the log begins after a snapshot that is missing: this member's data is damaged. {REPLACE}",
            data.display()
        );
    }
    let archive = RunArchive::open_files(&data.join("archive"))?;
    Ok((opened, snapshots, loaded, archive))
}

fn raft_config(config: &Config) -> anyhow::Result<Arc<openraft::Config>> {
    let raft = openraft::Config {
        cluster_name: "baton".into(),
        heartbeat_interval: config.heartbeat_ms,
        election_timeout_min: config.election_ms.0,
        election_timeout_max: config.election_ms.1,
        enable_pre_vote: Some(true),
        // `first_vote` enables it once the others have been asked.
        enable_elect: false,
        // The state is in memory, so a restarted leader has to be elected again, and to catch up first.
        enable_leader_restore: Some(false),
        snapshot_policy: SnapshotPolicy::LogsSinceLast(config.snapshot_after),
        max_in_snapshot_log_to_keep: config.snapshot_after / 5,
        install_snapshot_timeout: 60_000,
        ..openraft::Config::default()
    };
    Ok(Arc::new(raft.validate().context("Raft's settings are not valid")?))
}
