//! Makes the certificates of a whole cluster, for `baton cert init` and `baton dev --secure`.

use std::collections::BTreeMap;
use std::path::Path;

use baton_identity::Error;
use baton_identity::authority::{AGENT, Authority, CertifiedKey, PERSON, host};
use baton_identity::credentials::Credentials;
use baton_identity::folder::{Folder, ROOT, SERVERS};
use baton_identity::name::{ADMINISTRATORS, Name};

/// The root's key. Only new coordinators need it.
pub(crate) const ROOT_KEY: &str = "root-key.pem";

/// A folder with the certificates of a cluster: one folder for each coordinator, one for the first administrator, and the
/// root with its key.
pub(crate) struct Certs<'a> {
    pub(crate) dir: &'a Path,
    pub(crate) cluster: String,
    /// The coordinators' addresses, separated by commas.
    pub(crate) servers: String,
}

impl<'a> Certs<'a> {
    /// Reads the cluster's name and its coordinators from the folder of the first administrator.
    pub(crate) fn open(dir: &'a Path) -> Result<Self, Error> {
        let admin = Folder::at(dir.join("admin"));
        let cluster = Credentials::open(admin.clone())?.own().map(|own| own.cluster).unwrap_or_default();
        Ok(Certs { dir, cluster, servers: admin.read(SERVERS)?.trim().to_owned() })
    }

    /// Makes the root, the coordinators' certificates and the administrator's.
    pub(crate) fn create_all(
        &self,
        coordinators: &BTreeMap<u64, String>,
        administrator: &str,
    ) -> Result<(), Error> {
        let (root, pair) = Authority::root(&self.cluster)?;
        let top = Folder::at(self.dir);
        top.write(ROOT_KEY, &pair.key)?;
        top.write(ROOT, &pair.certificates)?;
        for (id, address) in coordinators {
            self.issue_coordinator(&root, *id, address)?;
        }
        self.issue_administrator(&root, "admin", administrator)
    }

    /// Makes an administrator's certificate with the root's key, for when nobody else has one.
    pub(crate) fn create_administrator(&self, name: &str) -> Result<(), Error> {
        self.issue_administrator(&self.root()?, name, name)
    }

    fn issue_administrator(&self, root: &Authority, folder: &str, name: &str) -> Result<(), Error> {
        let person = Name::Person(name.to_owned());
        self.write_folder(folder, &root.pair(&person, &[ADMINISTRATORS.to_owned()], PERSON)?)
    }

    pub(crate) fn root(&self) -> Result<Authority, Error> {
        let top = Folder::at(self.dir);
        let root = CertifiedKey { certificates: top.read(ROOT)?, key: top.read(ROOT_KEY)? };
        Authority::open(&self.cluster, &root)
    }

    /// Makes the certificates of one more coordinator, with the root's key.
    pub(crate) fn coordinator(&self, id: u64, address: &str) -> Result<(), Error> {
        self.issue_coordinator(&self.root()?, id, address)
    }

    fn issue_coordinator(&self, root: &Authority, id: u64, address: &str) -> Result<(), Error> {
        let issuer = root.issuer(&format!("coordinator {id}"))?;
        let hosts = host(address).into_iter().collect();
        let own = Authority::open(&self.cluster, &issuer)?.coordinator(id, &hosts)?;
        let name = id.to_string();
        self.write_folder(&name, &own)?;
        Folder::at(self.dir.join(name)).keep_issuer(&issuer)
    }

    /// Makes an agent's certificate, as the first coordinator would.
    pub(crate) fn agent(&self, region: &str, name: &str) -> Result<(), Error> {
        let issuer = Folder::at(self.dir.join("1")).authority(&self.cluster)?;
        let own = Name::Agent { region: region.to_owned(), name: name.to_owned() };
        self.write_folder(name, &issuer.pair(&own, &[], AGENT)?)
    }

    fn write_folder(&self, name: &str, pair: &CertifiedKey) -> Result<(), Error> {
        let folder = Folder::at(self.dir.join(name));
        folder.write(ROOT, &Folder::at(self.dir).read(ROOT)?)?;
        folder.write(SERVERS, &format!("{}\n", self.servers))?;
        folder.keep(pair)
    }
}
