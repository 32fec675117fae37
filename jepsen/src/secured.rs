//! Clusters with certificates: every node has one, and commands and clients act as the administrator.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use anyhow::Context;
use baton_client::{Client, Error};

use crate::sandbox::require_success;

static CERTS: OnceLock<Certs> = OnceLock::new();

/// Where the certificates of this test are.
#[derive(Debug)]
struct Certs {
    dir: PathBuf,
    binary: PathBuf,
}

/// Makes the certificates of a cluster before it starts.
///
/// # Errors
/// If they cannot be made.
pub(crate) fn prepare(binary: &Path, data: &Path, peers: &str) -> anyhow::Result<()> {
    let certs = Certs { dir: data.join("certs"), binary: binary.to_owned() };
    certs.make(&["init", "--peers", peers])?;
    CERTS.set(certs).ok().context("a process runs one test")
}

impl Certs {
    fn make(&self, arguments: &[&str]) -> anyhow::Result<()> {
        let mut command = Command::new(&self.binary);
        command.arg("cert").args(arguments).arg("--dir").arg(&self.dir);
        require_success(command, &format!("cert {}", arguments.join(" ")))
    }
}

/// The certificate folder of a node, which is made when it is first needed. An agent has no `member` id.
///
/// # Errors
/// If it cannot be made.
pub(crate) fn folder(
    member: Option<u64>,
    name: &str,
    region: &str,
    address: &str,
) -> anyhow::Result<Option<PathBuf>> {
    let Some(certs) = CERTS.get() else { return Ok(None) };
    let folder = certs.dir.join(member.map_or(name.to_owned(), |id| id.to_string()));
    if !folder.exists() {
        match member {
            Some(id) => certs.make(&["add", &id.to_string(), "--address", address])?,
            None => certs.make(&["agent", "--region", region, "--name", name])?,
        }
    }
    Ok(Some(folder))
}

/// The administrator's certificate, for commands.
pub(crate) fn administrator() -> Option<PathBuf> {
    CERTS.get().map(|certs| certs.dir.join("admin"))
}

/// A client of these coordinators.
///
/// # Errors
/// As [`Client::connect`].
pub(crate) fn connect<S: AsRef<str>>(servers: &[S]) -> Result<Client, Error> {
    match administrator() {
        Some(certs) => Client::connect_as(&certs, servers),
        None => Client::connect(servers),
    }
}
