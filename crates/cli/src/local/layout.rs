//! The processes of a local cluster, and the places of their files.

use std::path::{Path, PathBuf};

use baton_identity::credentials::Credentials;
use baton_identity::folder::Folder;

use crate::local::certs::Certs;
use crate::local::sides::LocalSide;

/// One server per region, and the same number of agents in each.
#[derive(Debug, Clone)]
pub(crate) struct Layout {
    /// Absolute and without links, because processes are found by comparing this path as text.
    pub(crate) dir: PathBuf,
    pub(crate) regions: Vec<String>,
    pub(crate) agents_per_region: usize,
    /// With certificates.
    pub(crate) secure: bool,
    /// With the short timeouts of `--distance lan`. Other work on this machine then causes elections.
    pub(crate) is_lan: bool,
}

/// The role of a process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Role {
    Server { id: u64, address: String },
    Agent { name: String },
    Keeper { name: String, service: String },
}

/// What is needed to start a process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) role: Role,
    pub(crate) region: String,
    pub(crate) data_dir: PathBuf,
    pub(crate) log: PathBuf,
    /// The whole command line, beginning with the path of this program.
    pub(crate) command: Vec<String>,
}

impl Role {
    /// `server 1` or `agent east-1`.
    pub(crate) fn title(&self) -> String {
        let (kind, name) = self.kind_and_name();
        format!("{kind} {name}")
    }

    fn kind_and_name(&self) -> (&'static str, String) {
        match self {
            Self::Server { id, .. } => ("server", id.to_string()),
            Self::Agent { name } => ("agent", name.clone()),
            Self::Keeper { name, .. } => ("keeper", name.clone()),
        }
    }
}

/// Whether a folder has a certificate that has not expired.
fn is_valid(folder: &Folder) -> bool {
    let own = Credentials::open(folder.clone()).ok().and_then(|credentials| credentials.own());
    own.is_some_and(|own| own.ends_s > jiff::Timestamp::now().as_second())
}

impl Layout {
    /// All processes of the cluster, if the servers have these addresses.
    pub(crate) fn members(&self, baton: &Path, addresses: &[String]) -> Vec<Member> {
        let servers = addresses.iter().zip(&self.regions).zip(1..);
        let peers: Vec<_> = servers.clone().map(|((address, _), id)| format!("{id}={address}")).collect();
        let peers = peers.join(",");
        let servers = servers.map(|((address, region), id)| {
            let role = Role::Server { id, address: address.clone() };
            let flags = ["--id", &id.to_string(), "--listen", address, "--peers", &peers, "--drills"];
            let distance = if self.is_lan { "lan" } else { "regional" };
            self.member(baton, role, region, &[&flags[..], &["--distance", distance]].concat())
        });
        let agents = self.agents().map(|(region, name)| {
            let role = Role::Agent { name: name.clone() };
            self.member(baton, role, region, &["--name", &name, "--servers", &addresses.join(",")])
        });
        servers.chain(agents).collect()
    }

    /// The keeper of one side of a service, with its certificate. Nothing is started.
    pub(crate) fn keeper(
        &self,
        baton: &Path,
        servers: &[String],
        side: &LocalSide,
        listen: &str,
    ) -> Result<Member, baton_identity::Error> {
        let LocalSide { service, region, address } = side;
        let (name, servers) = (side.keeper_name(), servers.join(","));
        if let Some(dir) = self.certs().filter(|dir| !is_valid(&Folder::at(dir.join(&name)))) {
            Certs { dir: &dir, cluster: "dev".to_owned(), servers: servers.clone() }.agent(region, &name)?;
        }
        let flags = ["--protect", &format!("{service}={address}"), "--listen", listen, "--servers", &servers];
        Ok(self.member(baton, Role::Keeper { name, service: service.clone() }, region, &flags))
    }

    /// Whether this cluster has ever started the keeper of a side.
    pub(crate) fn has_kept(&self, side: &LocalSide) -> bool {
        self.dir.join("keepers").join(side.keeper_name()).exists()
    }

    /// The folder with everybody's certificates.
    pub(crate) fn certs(&self) -> Option<PathBuf> {
        self.secure.then(|| self.dir.join("certs"))
    }

    /// Makes the certificates that are not there yet.
    pub(crate) fn create_missing_certs(&self, addresses: &[String]) -> Result<(), baton_identity::Error> {
        let Some(dir) = self.certs() else { return Ok(()) };
        let certs = Certs { dir: &dir, cluster: "dev".to_owned(), servers: addresses.join(",") };
        if !is_valid(&Folder::at(dir.join("admin"))) {
            certs.create_all(&(1..).zip(addresses.iter().cloned()).collect(), "admin")?;
        }
        let missing = self.agents().filter(|(_, name)| !is_valid(&Folder::at(dir.join(name))));
        missing.into_iter().try_for_each(|(region, name)| certs.agent(region, &name))
    }

    /// The region and the name of each agent.
    fn agents(&self) -> impl Iterator<Item = (&String, String)> {
        let names =
            |region| (1..=self.agents_per_region).map(move |number| (region, format!("{region}-{number}")));
        self.regions.iter().flat_map(names)
    }

    fn member(&self, baton: &Path, role: Role, region: &str, own_flags: &[&str]) -> Member {
        let (kind, name) = role.kind_and_name();
        let data_dir = self.dir.join(format!("{kind}s")).join(&name);
        let (program, data) = (baton.display().to_string(), data_dir.display().to_string());
        let words =
            [&[program.as_str(), kind], own_flags, &["--region", region, "--data-dir", &data]].concat();
        let mut command: Vec<_> = words.into_iter().map(str::to_owned).collect();
        if let Some(certs) = self.certs() {
            command.extend(["--certs".to_owned(), certs.join(&name).display().to_string()]);
        }
        let log = self.dir.join("logs").join(format!("{kind}-{name}.log"));
        Member { role, region: region.to_owned(), data_dir, log, command }
    }
}
