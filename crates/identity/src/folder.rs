//! The files of a certificate folder.
//!
//! `ca.pem` is the root that the owner trusts, `cert.pem` its certificate with those that lead to the root, and `key.pem`
//! its key. `servers` says where the cluster is. A coordinator also has `issuer.pem` and `issuer-key.pem`, with which it signs for others.

use std::fs;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, fchown};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::{Access, access};

use crate::Error;
use crate::authority::{Authority, CertifiedKey};

/// The root.
pub const ROOT: &str = "ca.pem";
/// The owner's certificate.
pub const CERTIFICATE: &str = "cert.pem";
/// The owner's key.
pub const KEY: &str = "key.pem";
/// The coordinators' addresses, for commands without `--servers`.
pub const SERVERS: &str = "servers";
/// The digest of the invitation that was used to get the certificate.
pub(crate) const INVITATION: &str = "invitation";
const ISSUER: &str = "issuer.pem";
const ISSUER_KEY: &str = "issuer-key.pem";

/// A certificate folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Folder(PathBuf);

impl Folder {
    /// The folder at this path, which need not exist yet.
    pub fn at(path: impl Into<PathBuf>) -> Folder {
        Folder(path.into())
    }

    /// Its path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Whether it has a certificate.
    pub fn is_filled(&self) -> bool {
        self.0.join(CERTIFICATE).exists()
    }

    /// Reads one of its files.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn read(&self, file: &str) -> Result<String, Error> {
        let path = self.0.join(file);
        fs::read_to_string(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => Error(format!(
                "there is no {}; `baton cert init` makes the certificates of a cluster, and `baton agent invite` or \
                 `baton access invite` those of an agent or a person",
                path.display()
            )),
            _ => Error::of(format!("cannot read {}", path.display()), error),
        })
    }

    /// Writes one of its files, which only its owner can read. The file is replaced as a whole.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(&self, file: &str, text: &str) -> Result<(), Error> {
        let path = self.0.join(file);
        let written = || {
            fs::create_dir_all(&self.0)?;
            let new = self.0.join(format!(".{file}.{}.new", std::process::id()));
            let mut out =
                fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
            if let Ok(old) = fs::metadata(&path) {
                // A service must still be able to read what root renews for it. Other users cannot give files away.
                let _ = fchown(&out, Some(old.uid()), Some(old.gid()));
            }
            out.write_all(text.as_bytes())?;
            out.sync_all()?;
            fs::rename(&new, &path)?;
            fs::File::open(&self.0)?.sync_all()
        };
        written().map_err(|error| Error::of(format!("cannot write {}", path.display()), error))
    }

    /// These addresses of coordinators, followed by the others that the folder has.
    pub fn servers_after(&self, first: &[String]) -> Vec<String> {
        let stored = self.read(SERVERS).unwrap_or_default();
        let mut servers = Vec::new();
        let lines = stored.trim_start_matches('\u{feff}').lines().filter_map(|line| line.split('#').next());
        for server in
            first.iter().map(String::as_str).chain(lines.flat_map(|line| line.split(',')).map(str::trim))
        {
            if !server.is_empty() && !servers.iter().any(|known| known == server) {
                servers.push(server.to_owned());
            }
        }
        servers
    }

    /// Replaces the coordinators' addresses, unless the folder has exactly these.
    ///
    /// # Errors
    /// If they cannot be written.
    pub fn keep_servers(&self, servers: &[String]) -> Result<(), Error> {
        if self.servers_after(&[]) == servers {
            return Ok(());
        }
        self.write(SERVERS, &(servers.join(",") + "\n"))
    }

    /// A warning for each key that every user of this machine can read.
    pub(crate) fn key_warnings(&self) -> Vec<String> {
        let allows = |path: &Path, bit: u32| fs::metadata(path).is_ok_and(|found| found.mode() & bit != 0);
        let keys = [KEY, ISSUER_KEY].into_iter().map(|file| self.0.join(file));
        keys.filter(|key| allows(&self.0, 0o001) && allows(key, 0o004))
            .map(|key| format!("every user can read the key {}; protect it with `chmod o-r`", key.display()))
            .collect()
    }

    pub(crate) fn check_writable(&self) -> Result<(), Error> {
        access(&self.0, Access::WRITE_OK | Access::EXEC_OK)
            .map_err(|error| Error::of(format!("cannot write to {}", self.0.display()), error))
    }

    /// Writes a certificate with its key: the key first, because readers take the certificate as the sign that both are
    /// new.
    ///
    /// # Errors
    /// If they cannot be written.
    pub fn keep(&self, pair: &CertifiedKey) -> Result<(), Error> {
        self.write(KEY, &pair.key)?;
        self.write(CERTIFICATE, &pair.certificates)
    }

    /// Writes the issuer's certificate and key, with which a coordinator signs.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn keep_issuer(&self, pair: &CertifiedKey) -> Result<(), Error> {
        self.write(ISSUER_KEY, &pair.key)?;
        self.write(ISSUER, &pair.certificates)
    }

    /// Loads the issuer with which the coordinator signs.
    ///
    /// # Errors
    /// If it is not there, or damaged.
    pub fn authority(&self, cluster: &str) -> Result<Authority, Error> {
        let pair = CertifiedKey { certificates: self.read(ISSUER)?, key: self.read(ISSUER_KEY)? };
        Authority::open(cluster, &pair)
    }

    /// The modification times of the root, the certificate and the key.
    pub(crate) fn modification_times(&self) -> [Option<SystemTime>; 3] {
        [ROOT, CERTIFICATE, KEY]
            .map(|file| fs::metadata(self.0.join(file)).and_then(|found| found.modified()).ok())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_key_that_every_user_can_read_gets_a_warning() {
        let directory = tempfile::tempdir().unwrap();
        let folder = Folder::at(directory.path());
        folder.write(KEY, "").unwrap();
        for (of_folder, of_key, warnings) in [(0o755, 0o640, 0), (0o700, 0o644, 0), (0o755, 0o644, 1)] {
            fs::set_permissions(folder.path(), fs::Permissions::from_mode(of_folder)).unwrap();
            fs::set_permissions(folder.path().join(KEY), fs::Permissions::from_mode(of_key)).unwrap();
            assert_eq!(folder.key_warnings().len(), warnings);
        }
    }
}
