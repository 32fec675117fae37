//! The places of Baton's files on a host. They are those of the package.

use std::path::{Path, PathBuf};

use baton_engine::access::hosts::root_name;
use baton_identity::authority::PERSON;
use baton_identity::folder::{Folder, ROOT};
use baton_identity::name::{ADMINISTRATORS, Name, VerifiedIdentity};
use baton_identity::renewal::is_due;

use super::processes::Process;
use super::record;
use crate::arguments::connection::Target;
use crate::contexts::identity;
use crate::failure::Failure;
use crate::local::certs::ROOT_KEY;

/// Where the files of this host are.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct Layout {
    /// Keep the files of this host below this directory, and leave systemd alone
    #[arg(long, value_name = "DIR", value_parser = |text: &str| std::path::absolute(text))]
    pub(super) prefix: Option<PathBuf>,
}

impl Layout {
    fn path(&self, relative: &str) -> PathBuf {
        self.prefix.as_deref().unwrap_or(Path::new("/")).join(relative)
    }

    pub(crate) fn etc(&self) -> Folder {
        Folder::at(self.path("etc/baton"))
    }

    fn folder(&self, name: &str) -> Folder {
        Folder::at(self.etc().path().join(name))
    }

    pub(crate) fn certs(&self, process: Process) -> Folder {
        self.folder(&format!("{}-certs", process.command()))
    }

    pub(crate) fn secrets(&self) -> Folder {
        self.folder("secrets")
    }

    /// The root key and the first administrator, as `baton cert init` leaves them.
    pub(crate) fn root(&self) -> Folder {
        self.folder("root")
    }

    pub(crate) fn login_folder(&self) -> Folder {
        self.folder("login")
    }

    pub(crate) fn data(&self, process: Process) -> PathBuf {
        self.path(match process {
            Process::Coordinator => "var/lib/baton",
            Process::Agent => "var/lib/baton-agent/data",
            Process::Keeper => "var/lib/baton-keeper",
        })
    }

    pub(crate) fn require_rights(&self) -> Result<(), Failure> {
        match self.prefix.is_some() || rustix::process::geteuid().is_root() {
            true => Ok(()),
            false => {
                Err(Failure::refused("only root may change /etc/baton").hint("run the command with sudo"))
            }
        }
    }

    pub(crate) fn root_key_warning(&self) -> Option<String> {
        let root = self.root();
        root.path().join(ROOT_KEY).exists().then(|| {
            format!(
                "the root key of the cluster is still on this host; move {} to a safe place",
                root.path().display()
            )
        })
    }

    /// The login of root on the host of a coordinator. Root can read that coordinator's issuer anyway, so the login never expires.
    pub(crate) fn login(&self) -> Result<Target, Failure> {
        self.etc().read(record::FILE)?;
        let (issuer, login) = (self.certs(Process::Coordinator), self.login_folder());
        let Some(VerifiedIdentity { name: Name::Coordinator(id), cluster, .. }) = identity(issuer.path())
        else {
            return Err(Failure::usage("this host has no coordinator"));
        };
        if identity(login.path()).is_none_or(|own| is_due(&own, jiff::Timestamp::now().as_second())) {
            login.write(ROOT, &issuer.read(ROOT)?)?;
            login.keep_servers(&self.servers())?;
            login.keep(&issuer.authority(&cluster)?.pair(
                &Name::Person(root_name(id)),
                &[ADMINISTRATORS.to_owned()],
                PERSON,
            )?)?;
        }
        Ok(Target { context: None, servers: self.servers(), certs: Some(login.path().to_owned()) })
    }

    /// The own coordinator, and those that the keeper has last heard of.
    pub(crate) fn servers(&self) -> Vec<String> {
        self.certs(Process::Keeper).servers_after(&self.certs(Process::Coordinator).servers_after(&[]))
    }
}
