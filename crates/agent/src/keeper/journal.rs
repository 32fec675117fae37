//! A keeper's durable record of one service, and the local commands that use it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Permissions};
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use anyhow::{Context, bail, ensure};
use baton_lease::{Gate, Grant, HEARD_TIMEOUT_MS, Opening, Permit, RENEW_INTERVAL_MS, region_of};
use baton_plan::stored;
use baton_storage::codec::{self, Record};
use baton_storage::file::{named, sync_folder, write_durably};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use serde::{Deserialize, Serialize};

use super::lapses::Lapses;
use super::listeners::{covers, find_unlisted};
use super::origin::Origin;
use super::replica::Replica;
use super::table::Table;
use super::{Config, explain_kernel_error, now_ms};

/// How long a keeper may take to find a request to open a side, and to miss a leader that has just been lost.
const OPEN_TIMEOUT: Duration = Duration::from_millis(HEARD_TIMEOUT_MS + 3 * RENEW_INTERVAL_MS);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const MAX_REASON_BYTES: usize = 1000;
const SPARE_BYTES: usize = 4096;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Journal {
    pub(super) id: String,
    pub(super) region: String,
    pub(super) permit: Option<Permit>,
    pub(super) opening: Option<Opening>,
    /// All ports that it has protected under this lease.
    pub(super) protected: BTreeSet<SocketAddr>,
    /// The last value of `--protect` at whose ports a server has listened.
    pub(super) served: Vec<SocketAddr>,
}

impl Journal {
    pub(super) fn is_enrolled(&self) -> bool {
        self.permit.as_ref().is_some_and(|permit| permit.grant != Grant::Released)
    }
}

impl Record for Journal {
    const MAGIC: u8 = 0xa8;
    const VERSION: u16 = 2;

    /// A released keeper can continue the journal of a pair, and refuses any other.
    fn version(&self) -> u16 {
        if self.permit.as_ref().is_some_and(|permit| permit.keepers.len() > 2) { 2 } else { 1 }
    }

    fn in_version<T>(version: u16, act: impl FnOnce() -> T) -> T {
        stored::in_version(if version == 1 { 5 } else { 6 }, act)
    }

    fn upgrade(version: u16, body: &[u8]) -> Result<Journal, codec::Error> {
        Journal::in_version(version, || codec::decode_body(body))
    }
}

/// The files of one service.
pub(super) struct Files {
    folder: PathBuf,
    journal: PathBuf,
    /// The next journal is written into this file, and the two change places. So a full disk has room for it.
    spare: Mutex<PathBuf>,
    /// A person's request to open the side.
    request: PathBuf,
    /// In wall time. It decides nothing about the lease, so it is not synced.
    lapses: PathBuf,
    origin: PathBuf,
    /// The port of a replica that the keeper watches. Only a leader could name it after a restart.
    replica: PathBuf,
}

impl Files {
    pub(super) fn of(data_dir: &Path, service: &str) -> Files {
        let [journal, spare, request, lapses, origin, replica] =
            ["lease", "spare", "open", "lapses", "origin", "replica"]
                .map(|ending| data_dir.join(format!("{service}.{ending}")));
        Files {
            folder: data_dir.to_owned(),
            journal,
            spare: Mutex::new(spare),
            request,
            lapses,
            origin,
            replica,
        }
    }

    pub(super) fn read(&self) -> anyhow::Result<Option<Journal>> {
        let shown = self.journal.display();
        let bytes = match fs::read(&self.journal) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.with_context(|| format!("cannot read {shown}"))?,
        };
        let advice = "delete it, start the keeper, and confirm its new journal with `baton service set`";
        codec::decode(&bytes).map(Some).with_context(|| format!("cannot use {shown}; {advice}"))
    }

    pub(super) fn write(&self, journal: &Journal) -> io::Result<()> {
        let spare = self.spare.lock().unwrap_or_else(PoisonError::into_inner);
        let write = || {
            overwrite(&spare, &codec::encode(journal))?.sync_all()?;
            // The first journal has nothing to change places with, and some file systems cannot do that.
            renameat_with(CWD, &*spare, CWD, &self.journal, RenameFlags::EXCHANGE)
                .or_else(|_| fs::rename(&*spare, &self.journal))
        };
        write().map_err(|error| named("write", &self.journal, &error))?;
        // After a power cut, the spare might be the journal again, so it must not be overwritten.
        sync_folder(&self.folder).inspect_err(|_| drop(fs::remove_file(&*spare)))
    }

    /// Makes room for the next journal. If that fails, so would [`Files::write`].
    pub(super) fn reserve(&self) -> io::Result<()> {
        let spare = self.spare.lock().unwrap_or_else(PoisonError::into_inner);
        overwrite(&spare, &[0; SPARE_BYTES]).map(drop).map_err(|error| named("write", &spare, &error))
    }

    pub(super) fn read_lapses(&self) -> Option<Lapses> {
        let lapses: Lapses = serde_json::from_slice(&fs::read(&self.lapses).ok()?).ok()?;
        Some(lapses.shifted(-start_wall_ms()))
    }

    /// An outdated file would lengthen the next lapse, so a failure removes it.
    pub(super) fn write_lapses(&self, lapses: Lapses) {
        let write = || overwrite(&self.lapses, &serde_json::to_vec(&lapses.shifted(start_wall_ms()))?);
        if write().is_err() {
            let _ = fs::remove_file(&self.lapses);
        }
    }

    pub(super) fn read_origin(&self) -> Option<Origin> {
        serde_json::from_slice(&fs::read(&self.origin).ok()?).ok()
    }

    /// An outdated file could make a keeper take itself for a copy, so a failure removes it.
    pub(super) fn write_origin(&self, origin: &Origin) {
        let write = || overwrite(&self.origin, &serde_json::to_vec(origin)?)?.sync_all();
        if self.read_origin().as_ref() != Some(origin) && write().is_err() {
            let _ = fs::remove_file(&self.origin);
        }
    }

    pub(super) fn read_replica(&self) -> Option<Replica> {
        serde_json::from_slice(&fs::read(&self.replica).ok()?).ok()
    }

    pub(super) fn write_replica(&self, replica: Option<Replica>) -> io::Result<()> {
        match replica {
            Some(replica) => overwrite(&self.replica, &serde_json::to_vec(&replica)?).map(drop),
            None => fs::remove_file(&self.replica),
        }
    }

    pub(super) fn take_request(&self) -> Option<Opening> {
        let bytes = fs::read(&self.request).ok()?;
        fs::remove_file(&self.request).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    /// The region and the permit of an enrolled keeper.
    fn require_permit(&self, service: &str) -> anyhow::Result<(String, Permit)> {
        self.read()?.and_then(|journal| Some((journal.region, journal.permit?))).with_context(|| {
            format!("no keeper of {service} is enrolled: {} has no lease; `baton service show {service}` says why", self.journal.display())
        })
    }
}

/// The ports of the services that have a lease here, and that the flags leave out. Without renewals, their primaries would close.
pub(super) fn unnamed_services(
    data_dir: &Path,
    config: &Config,
) -> anyhow::Result<BTreeMap<String, Vec<SocketAddr>>> {
    let mut all = BTreeMap::new();
    for service in
        journaled_services(data_dir)?.iter().filter(|service| !config.protected.contains_key(*service))
    {
        let files = Files::of(data_dir, service);
        let has_lease =
            |journal: &Journal| region_of(&journal.region) == config.region && journal.is_enrolled();
        let Some(mut journal) = super::log_failure(service, files.read()).filter(has_lease) else { continue };
        // A port that the flags give to another service has left this one.
        let taken = Vec::from_iter(config.protected.values().chain(config.forgotten.get(service)).flatten());
        let is_taken = |own: &SocketAddr| taken.iter().any(|port| covers(port, own) || covers(own, port));
        if journal.protected.iter().any(is_taken) {
            journal.protected.retain(|port| !is_taken(port));
            journal.served.retain(|port| !is_taken(port));
            files.write(&journal)?;
        }
        let ports =
            if journal.served.is_empty() { Vec::from_iter(journal.protected) } else { journal.served };
        if !ports.is_empty() {
            if !config.learns {
                tracing::warn!(
                    service,
                    ?ports,
                    "goes on protecting a service that --protect leaves out; --forget ends that"
                );
            }
            all.insert(service.to_owned(), ports);
        }
    }
    Ok(all)
}

pub(super) fn journaled_services(data_dir: &Path) -> io::Result<BTreeSet<String>> {
    let entries = match fs::read_dir(data_dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        entries => entries
            .and_then(Iterator::collect::<io::Result<Vec<_>>>)
            .map_err(|error| named("read", data_dir, &error))?,
    };
    Ok(entries
        .iter()
        .filter_map(|entry| Some(entry.file_name().to_str()?.strip_suffix(".lease")?.to_owned()))
        .collect())
}

/// A service that the keeper of a host protects.
#[derive(Debug)]
#[non_exhaustive]
pub struct Protection {
    /// Its name.
    pub service: String,
    /// The region of the side.
    pub region: String,
    /// The protected ports.
    pub ports: BTreeSet<SocketAddr>,
    /// The last permit has opened the side as a copy.
    pub is_copy: bool,
    /// The last permit has let the side take writes.
    pub is_primary: bool,
    /// The kernel lets clients through now.
    pub is_open: bool,
    /// A server listens on one of the ports.
    pub is_listening: bool,
}

/// The services that a keeper would protect after a boot. It need not run.
///
/// # Errors
/// If a journal cannot be read.
pub fn list(data_dir: &Path) -> anyhow::Result<Vec<Protection>> {
    let mut all = Vec::new();
    for service in journaled_services(data_dir)? {
        if let Some(Journal { region, permit: Some(permit), protected: ports, .. }) =
            Files::of(data_dir, &service).read()?.filter(Journal::is_enrolled)
            && !ports.is_empty()
        {
            let side = permit.names().position(|own| *own == region);
            let (is_copy, is_primary) =
                side.map(|side| (permit.followers.contains(side), permit.grants(side))).unwrap_or_default();
            let is_open =
                Table::open(&service, &region, Vec::new()).and_then(|table| table.is_open()).unwrap_or(true);
            let is_listening = find_unlisted(ports.clone()) != ports;
            let region = region_of(&region).to_owned();
            all.push(Protection { service, region, ports, is_copy, is_primary, is_open, is_listening });
        }
    }
    Ok(all)
}

/// The wall time at which the keeper's clock showed 0.
fn start_wall_ms() -> i64 {
    let wall_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    i64::try_from(wall_ms).unwrap_or(i64::MAX).saturating_sub_unsigned(now_ms())
}

/// Keeps the blocks that the file has.
fn overwrite(path: &Path, bytes: &[u8]) -> io::Result<File> {
    let mut file = File::options().write(true).create(true).truncate(false).open(path)?;
    file.write_all(bytes)?;
    file.set_len(bytes.len() as u64)?;
    Ok(file)
}

/// Checks that a server may start on this host, because an enrolled keeper has installed its rules or the lease was removed.
///
/// # Errors
/// Why it may not, and what to do.
pub fn check(data_dir: &Path, service: &str) -> anyhow::Result<()> {
    let (region, permit) = Files::of(data_dir, service).require_permit(service)?;
    let (gate, _) = Table::open(service, &region, Vec::new())
        .and_then(|table| table.read())
        .map_err(explain_kernel_error)?;
    ensure!(
        gate != Gate::Absent || permit.grant == Grant::Released,
        "nothing protects the ports of {service}, so it could become a second primary; start the keeper first"
    );
    Ok(())
}

/// Asks the running keeper to open a side until a source answers, and waits until it has done so.
///
/// # Errors
/// If no enrolled keeper runs, or its directory cannot be written.
pub async fn open(data_dir: &Path, service: &str, operator: String, reason: String) -> anyhow::Result<()> {
    ensure!(
        operator.len() + reason.len() <= MAX_REASON_BYTES,
        "the reason is longer than {MAX_REASON_BYTES} bytes; shorten it"
    );
    let files = Files::of(data_dir, service);
    files.require_permit(service)?;
    let opening = Opening::new(operator, reason, SystemTime::UNIX_EPOCH.elapsed()?.as_millis().try_into()?);
    let mut requests = 0;
    for _ in 0..OPEN_TIMEOUT.as_millis() / POLL_INTERVAL.as_millis() {
        // The keeper drops a request while it still counts a source as heard.
        if requests == 0 || !files.request.exists() {
            write_durably(&files.request, &serde_json::to_vec(&opening)?)?;
            // The keeper runs as another user, and only the directory keeps others out.
            let _ = fs::set_permissions(&files.request, Permissions::from_mode(0o644));
            requests += 1;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        if files.read()?.is_some_and(|journal| journal.opening.as_ref() == Some(&opening)) {
            files.take_request();
            return Ok(());
        }
    }
    if files.take_request().is_some() && requests == 1 {
        bail!("no keeper of {service} runs on {}; start it, and try again", data_dir.display());
    }
    bail!(
        "the keeper has not opened {service}, because the leader or the other keepers answer it; use `baton service set` instead"
    )
}
