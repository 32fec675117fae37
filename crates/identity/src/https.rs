//! TLS for browsers, which are not asked for a certificate.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use tokio_rustls::TlsAcceptor;

use crate::Error;
use crate::credentials::crypto_provider;

/// A certificate chain and its key. The files are read again when they change.
#[derive(Debug)]
pub struct HttpsCertificate {
    files: [PathBuf; 2],
    modified: [Option<SystemTime>; 2],
    config: Arc<ServerConfig>,
}

impl HttpsCertificate {
    /// Reads both PEM files.
    ///
    /// # Errors
    /// If one is missing or damaged, or they do not belong together.
    pub fn open(certificate: PathBuf, key: PathBuf) -> Result<Self, Error> {
        let files = [certificate, key];
        Ok(Self { modified: modification_times(&files), config: load(&files)?, files })
    }

    /// Accepts connections with the newest files that could be used.
    pub fn acceptor(&mut self) -> TlsAcceptor {
        let modified = modification_times(&self.files);
        if std::mem::replace(&mut self.modified, modified) != modified {
            match load(&self.files) {
                Ok(config) => self.config = config,
                Err(error) => tracing::warn!(%error, "the console keeps its old certificate"),
            }
        }
        Arc::clone(&self.config).into()
    }
}

fn modification_times(files: &[PathBuf; 2]) -> [Option<SystemTime>; 2] {
    files.each_ref().map(|file| fs::metadata(file).and_then(|found| found.modified()).ok())
}

fn load([certificate, key]: &[PathBuf; 2]) -> Result<Arc<ServerConfig>, Error> {
    let chain = read_pem(certificate, "certificate")?;
    let secret: PrivateKeyDer<'_> = read_pem(key, "unencrypted key")?.remove(0);
    ServerConfig::builder_with_provider(crypto_provider())
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, secret))
        .map(Arc::new)
        .map_err(|error| {
            Error::of(
                format!("{} cannot be used with the key {}", certificate.display(), key.display()),
                error,
            )
        })
}

/// Returns at least one item.
fn read_pem<T: PemObject>(file: &Path, what: &str) -> Result<Vec<T>, Error> {
    let bytes =
        fs::read(file).map_err(|error| Error::of(format!("cannot read {}", file.display()), error))?;
    let text = String::from_utf8_lossy(&bytes).replace('\u{feff}', "");
    let items = T::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>().ok();
    items.filter(|items| !items.is_empty()).ok_or_else(|| {
        Error(format!("{} has no complete {what}; save it as PEM, in ASCII or UTF-8", file.display()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authority::Authority;

    #[test]
    fn a_new_certificate_is_used_once_its_key_is_there() {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = directory.path().join(name);
            fs::write(&path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
            path
        };
        let [old, new] = ["old", "new"].map(|name| Authority::root(name).unwrap().1);
        let mut https =
            HttpsCertificate::open(write("cert", &old.certificates), write("key", &old.key)).unwrap();
        let first = https.acceptor();
        for (name, text, is_old) in [("cert", &new.certificates, true), ("key", &new.key, false)] {
            fs::File::open(write(name, text)).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
            assert_eq!(Arc::ptr_eq(https.acceptor().config(), first.config()), is_old, "{name}");
        }
    }
}
