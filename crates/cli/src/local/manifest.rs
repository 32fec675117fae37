//! The file `cluster.json`, by which tests, scripts and people find a cluster and its processes.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::layout::Role;
use super::process::Process;

/// The content of the file.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Manifest {
    /// The value for `--servers` and `BATON_SERVERS`.
    pub(crate) servers: String,
    console: Option<String>,
    processes: Vec<Entry>,
}

/// One process.
#[derive(Debug, Serialize, Deserialize)]
struct Entry {
    role: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    id: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    region: String,
    pid: u32,
    address: Option<String>,
    data_dir: PathBuf,
    log: PathBuf,
    /// The command that starts it again.
    command: Vec<String>,
}

const FILE: &str = "cluster.json";
const PIDS: &str = "pids";
const STOPPED_FILE: &str = "cluster.json.stopped";

impl Manifest {
    pub(crate) fn of(servers: &[String], console: Option<String>, processes: &[Process]) -> Self {
        Self { servers: servers.join(","), console, processes: processes.iter().map(entry).collect() }
    }

    /// Replaces the file atomically.
    pub(crate) fn write(&self, dir: &Path) -> io::Result<()> {
        self.write_pids(&dir.join(PIDS))?;
        let text = serde_json::to_string_pretty(self)? + "\n";
        let fresh = dir.join(format!("{FILE}.new"));
        fs::write(&fresh, text)?;
        fs::rename(fresh, dir.join(FILE))
    }

    /// One file for each process and each region, for `kill $(cat FILE)`.
    fn write_pids(&self, dir: &Path) -> io::Result<()> {
        let mut files: BTreeMap<_, String> = BTreeMap::new();
        for Entry { role, id, name, region, pid, .. } in &self.processes {
            let own = name.clone().or(id.map(|id| id.to_string())).unwrap_or_default();
            for file in [format!("{role}-{own}"), format!("region-{region}")] {
                *files.entry(file).or_default() += &format!("{pid}\n");
            }
        }
        fs::create_dir_all(dir)?;
        files.iter().try_for_each(|(file, pids)| fs::write(dir.join(file), pids))
    }

    /// Reads the file of a cluster that runs or was stopped, if it exists and is valid.
    pub(crate) fn read(dir: &Path) -> Option<Self> {
        let read = |file: &str| serde_json::from_slice(&fs::read(dir.join(file)).ok()?).ok();
        read(FILE).or_else(|| read(STOPPED_FILE))
    }

    /// The servers' addresses, in the order of their IDs.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.processes.iter().filter_map(|process| process.address.clone()).collect()
    }

    /// Renames the file when the cluster has stopped, so that nobody takes its processes for running.
    pub(crate) fn remove(dir: &Path) {
        let _ = fs::remove_dir_all(dir.join(PIDS));
        let _ = fs::rename(dir.join(FILE), dir.join(STOPPED_FILE));
    }
}

fn entry(process: &Process) -> Entry {
    let member = process.member();
    let (role, id, name, address) = match &member.role {
        Role::Server { id, address } => ("server", Some(*id), None, Some(address.clone())),
        Role::Agent { name } => ("agent", None, Some(name.clone()), None),
        Role::Keeper { name, .. } => ("keeper", None, Some(name.clone()), None),
    };
    Entry {
        role: role.to_owned(),
        id,
        name,
        region: member.region.clone(),
        pid: process.pid(),
        address,
        data_dir: member.data_dir.clone(),
        log: member.log.clone(),
        command: member.command.clone(),
    }
}
