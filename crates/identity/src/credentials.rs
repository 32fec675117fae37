//! The TLS credentials of a process. The files are reloaded when they change, so a renewed certificate needs no restart
//! and open connections stay open.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use rustls::client::{Resumption, WantsClientCert};
use rustls::crypto::ring::Ticketer;
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{CipherSuite, ClientConfig, ConfigBuilder, RootCertStore, ServerConfig, version};
use time::OffsetDateTime;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::Error;
use crate::authority::{CertifiedKey, is_request_of, server_name};
use crate::folder::{CERTIFICATE, Folder, KEY, ROOT};
use crate::name::VerifiedIdentity;

/// The protocols that coordinators speak: gRPC, and plain HTTP for signals.
const PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// How many tickets are kept for each coordinator.
const MAX_SESSION_TICKETS: usize = 8;

const AUTHORITY_NOTICE_S: i64 = 180 * 86_400;

/// The certificate of this process, and the root that it trusts.
#[derive(Clone)]
pub struct Credentials(Arc<Mutex<LoadedCredentials>>);

struct LoadedCredentials {
    folder: Folder,
    modification_times: [Option<SystemTime>; 3],
    /// `None` for someone who has no certificate yet.
    own: Option<VerifiedIdentity>,
    authority_ends_s: Option<i64>,
    client: Arc<ClientConfig>,
    /// One client configuration per coordinator, each with its own session tickets, because all coordinators share one
    /// server name.
    clients: HashMap<String, Arc<ClientConfig>>,
    server: Option<Arc<ServerConfig>>,
    server_name: ServerName<'static>,
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("own", &self.own()).finish_non_exhaustive()
    }
}

impl Credentials {
    /// Reads a certificate folder.
    ///
    /// # Errors
    /// If a file is missing, damaged or belongs to another one.
    pub fn open(folder: Folder) -> Result<Credentials, Error> {
        Ok(Credentials(Arc::new(Mutex::new(load(folder)?))))
    }

    /// Creates credentials for a caller that has no certificate yet. `root` is the cluster's root, as PEM.
    ///
    /// # Errors
    /// If the root is damaged.
    pub fn without_certificate(cluster: &str, root: &str) -> Result<Credentials, Error> {
        Self::in_memory(cluster, client_builder(roots(root)?)?.with_no_client_auth())
    }

    /// Credentials for a caller whose certificate is in no folder.
    pub(crate) fn with_pair(cluster: &str, root: &str, pair: &CertifiedKey) -> Result<Credentials, Error> {
        let key = PrivateKeyDer::from_pem_slice(pair.key.as_bytes()).map_err(unusable_error)?;
        let client = client_builder(roots(root)?)?
            .with_client_auth_cert(parse_chain(CERTIFICATE, &pair.certificates)?, key);
        Self::in_memory(cluster, client.map_err(unusable_error)?)
    }

    fn in_memory(cluster: &str, mut client: ClientConfig) -> Result<Credentials, Error> {
        client.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Credentials(Arc::new(Mutex::new(LoadedCredentials {
            folder: Folder::at(""),
            modification_times: [None; 3],
            own: None,
            authority_ends_s: None,
            client: Arc::new(client),
            clients: HashMap::new(),
            server: None,
            server_name: tls_name(cluster)?,
        }))))
    }

    /// The identity of this process.
    pub fn own(&self) -> Option<VerifiedIdentity> {
        self.with_current(|loaded| loaded.own.clone())
    }

    /// When others stop accepting this process, in Unix seconds. Its issuer or the root may expire before its own certificate.
    pub fn ends_s(&self) -> Option<i64> {
        self.with_current(|loaded| {
            loaded.own.iter().map(|own| own.ends_s).chain(loaded.authority_ends_s).min()
        })
    }

    /// A warning if its issuer or the root expires soon, because nothing renews those.
    pub fn authority_warning(&self, now_s: i64) -> Option<String> {
        let ends_s = self.with_current(|loaded| loaded.authority_ends_s)?;
        let date = OffsetDateTime::from_unix_timestamp(ends_s).ok()?.date();
        (ends_s - now_s < AUTHORITY_NOTICE_S).then(|| {
            format!("the certificates that sign all others expire on {date}, and the cluster stops then; replace all certificates, beginning with `baton cert init`")
        })
    }

    /// The folder.
    pub fn folder(&self) -> Folder {
        self.with_current(|loaded| loaded.folder.clone())
    }

    /// Verifies an expired certificate chain and returns its identity. The request must be signed with its key.
    ///
    /// # Errors
    /// If they were never valid here, or the request is somebody else's.
    pub fn verify_expired(&self, certificates: &str, request: &str) -> Result<VerifiedIdentity, Error> {
        let chain = parse_chain(CERTIFICATE, certificates)?;
        let (first, others) = chain.split_first().ok_or_else(|| unusable_error("there is none"))?;
        let proven = VerifiedIdentity::read(first)?;
        let at = UnixTime::since_unix_epoch(Duration::from_secs(proven.made_s.unsigned_abs()));
        let verifier = verifier(roots(&self.folder().read(ROOT)?)?)?;
        verifier.verify_client_cert(first, others, at).map_err(unusable_error)?;
        match is_request_of(request, first)? {
            true => Ok(proven),
            false => Err(unusable_error("the request is not signed with their key")),
        }
    }

    /// The TLS configuration for connections to the coordinator at this address.
    pub(crate) fn client(&self, address: &str) -> (Arc<ClientConfig>, ServerName<'static>) {
        self.with_current(|loaded| {
            let own = loaded.clients.entry(address.to_owned()).or_insert_with(|| {
                let mut own = ClientConfig::clone(&loaded.client);
                own.resumption = Resumption::in_memory_sessions(MAX_SESSION_TICKETS);
                Arc::new(own)
            });
            (Arc::clone(own), loaded.server_name.clone())
        })
    }

    pub(crate) fn server(&self) -> Option<Arc<ServerConfig>> {
        self.with_current(|loaded| loaded.server.clone())
    }

    /// Calls `of` with the credentials, after reloading files that have changed. If those are unusable, the previous
    /// credentials stay in effect.
    fn with_current<T>(&self, of: impl FnOnce(&mut LoadedCredentials) -> T) -> T {
        let mut loaded = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if loaded.own.is_some() && loaded.folder.modification_times() != loaded.modification_times {
            match load(loaded.folder.clone()) {
                Ok(new) => {
                    tracing::info!(folder = %new.folder.path().display(), "uses new certificates");
                    *loaded = new;
                }
                Err(error) => {
                    tracing::warn!(%error, "new certificates cannot be used yet; keeping the old ones");
                    loaded.modification_times = loaded.folder.modification_times();
                }
            }
        }
        of(&mut loaded)
    }
}

fn unusable_error(error: impl fmt::Display) -> Error {
    Error::of("the certificates cannot be used", error)
}

/// Prefers the cipher that processors are fastest with.
#[expect(deprecated, reason = "post-quantum key exchange needs a second crypto library")]
pub(crate) fn crypto_provider() -> Arc<rustls::crypto::CryptoProvider> {
    let mut provider = rustls::crypto::ring::default_provider();
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(provider)
}

fn tls_name(cluster: &str) -> Result<ServerName<'static>, Error> {
    ServerName::try_from(server_name(cluster)).map_err(unusable_error)
}

fn client_builder(roots: RootCertStore) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, Error> {
    let builder = ClientConfig::builder_with_provider(crypto_provider());
    Ok(builder
        .with_protocol_versions(&[&version::TLS13])
        .map_err(unusable_error)?
        .with_root_certificates(roots))
}

/// The library's own text for a PEM error is a list of bytes.
fn damaged_error(file: &str, error: &pem::Error) -> Error {
    let problem = match error {
        pem::Error::MissingSectionEnd { .. } => "is cut off",
        _ => "is not valid PEM",
    };
    unusable_error(format!("{file} {problem}; copy it again, or ask for another invitation"))
}

pub(crate) fn parse_chain(file: &str, pem: &str) -> Result<Vec<CertificateDer<'static>>, Error> {
    let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>();
    chain.map_err(|error| damaged_error(file, &error))
}

pub(crate) fn roots(pem: &str) -> Result<RootCertStore, Error> {
    let mut roots = RootCertStore::empty();
    for root in parse_chain(ROOT, pem)? {
        roots.add(root).map_err(unusable_error)?;
    }
    if roots.is_empty() {
        return Err(unusable_error(format!("there is no certificate in {ROOT}")));
    }
    Ok(roots)
}

pub(crate) fn verifier(roots: RootCertStore) -> Result<Arc<dyn ClientCertVerifier>, Error> {
    WebPkiClientVerifier::builder_with_provider(Arc::new(roots), crypto_provider())
        // An invited caller connects without a certificate, to get one.
        .allow_unauthenticated()
        .build()
        .map_err(unusable_error)
}

fn ends_s(certificate: &CertificateDer<'_>) -> Option<i64> {
    Some(X509Certificate::from_der(certificate).ok()?.1.validity().not_after.timestamp())
}

fn load(folder: Folder) -> Result<LoadedCredentials, Error> {
    // Read before the files, so that a file that changes meanwhile is loaded again.
    let modification_times = folder.modification_times();
    for warning in folder.key_warnings() {
        tracing::warn!("{warning}");
    }
    let root_text = folder.read(ROOT)?;
    let root = roots(&root_text)?;
    let chain = parse_chain(CERTIFICATE, &folder.read(CERTIFICATE)?)?;
    let first =
        chain.first().ok_or_else(|| unusable_error(format!("there is no certificate in {CERTIFICATE}")))?;
    let own = VerifiedIdentity::read(first)?;
    let last_root_s = parse_chain(ROOT, &root_text)?.iter().filter_map(ends_s).max();
    let authority_ends_s = chain.iter().skip(1).filter_map(ends_s).chain(last_root_s).min();
    let key = || {
        PrivateKeyDer::from_pem_slice(folder.read(KEY)?.as_bytes())
            .map_err(|error| damaged_error(KEY, &error))
    };
    let mut client =
        client_builder(root.clone())?.with_client_auth_cert(chain.clone(), key()?).map_err(unusable_error)?;
    client.alpn_protocols = vec![b"h2".to_vec()];
    let mut server = ServerConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&version::TLS13])
        .map_err(unusable_error)?
        .with_client_cert_verifier(verifier(root)?)
        .with_single_cert(chain, key()?)
        .map_err(unusable_error)?;
    // With a ticket, the next handshake needs no signatures: after a change of leader, thousands of agents come at once.
    server.ticketer = Ticketer::new().map_err(unusable_error)?;
    server.send_tls13_tickets = 1;
    server.alpn_protocols = PROTOCOLS.map(<[u8]>::to_vec).to_vec();
    let server_name = tls_name(&own.cluster)?;
    Ok(LoadedCredentials {
        folder,
        modification_times,
        own: Some(own),
        authority_ends_s,
        client: Arc::new(client),
        clients: HashMap::new(),
        server: Some(Arc::new(server)),
        server_name,
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::path::Path;

    use rustls::{ClientConnection, HandshakeKind, ServerConnection};
    use tempfile::TempDir;

    use super::*;
    use crate::authority::{Authority, create_key_and_request, create_request_for_key};
    use crate::name::Name;

    /// The certificate of a new root, and an issuer below it.
    fn authority() -> (String, Authority) {
        let (root, own) = Authority::root("shop").unwrap();
        (own.certificates, Authority::open("shop", &root.issuer("coordinator 1").unwrap()).unwrap())
    }

    fn folder_with(root: &str, pair: &CertifiedKey) -> TempDir {
        let dir = tempfile::tempdir().unwrap();
        Folder::at(dir.path()).write(ROOT, root).unwrap();
        Folder::at(dir.path()).keep(pair).unwrap();
        dir
    }

    /// A certificate folder with its own root.
    fn folder(name: &Name, days: i64) -> (TempDir, CertifiedKey) {
        let (root, issuer) = authority();
        let pair = issuer.pair(name, &["sre".into()], time::Duration::days(days)).unwrap();
        (folder_with(&root, &pair), pair)
    }

    fn open(dir: &TempDir) -> Credentials {
        Credentials::open(Folder::at(dir.path())).unwrap()
    }

    #[test]
    fn an_expired_certificate_is_proven_by_its_key() {
        let agent = Name::Agent { region: "east".into(), name: "e1".into() };
        let (dir, pair) = folder(&agent, 0);
        let credentials = open(&dir);
        let own = create_request_for_key(&pair.key).unwrap();
        let proven = credentials.verify_expired(&pair.certificates, &own).unwrap();
        assert_eq!((proven.name, proven.groups), (agent.clone(), vec!["sre".to_owned()]));
        let (_, foreign) = create_key_and_request().unwrap();
        let refusal = credentials.verify_expired(&pair.certificates, &foreign).unwrap_err();
        assert!(refusal.0.contains("their key"));
        let (_other, elsewhere) = folder(&agent, 0);
        let request = create_request_for_key(&elsewhere.key).unwrap();
        credentials.verify_expired(&elsewhere.certificates, &request).unwrap_err();
    }

    #[test]
    fn a_certificate_ends_with_its_issuer_which_is_announced_half_a_year_before() {
        let [short, long] = [90, 4000].map(|days| folder(&Name::Person("ana".into()), days).0);
        let (short, long) = (open(&short), open(&long));
        let made_s = long.own().unwrap().made_s;
        assert_eq!([&short, &long].map(|one| (one.ends_s().unwrap() - made_s + 3600) / 86_400), [90, 1825]);
        let warned = [1640, 1650].map(|days| short.authority_warning(made_s + days * 86_400).is_some());
        assert_eq!(warned, [false, true]);
    }

    #[test]
    fn new_files_are_used_and_bad_ones_are_not() {
        let (dir, _) = folder(&Name::Person("ana".into()), 90);
        let credentials = open(&dir);
        let before = credentials.own();
        std::fs::write(dir.path().join(CERTIFICATE), "no certificate").unwrap();
        assert_eq!(credentials.own(), before);
        let (other, _) = folder(&Name::Person("ben".into()), 90);
        for file in [ROOT, KEY, CERTIFICATE] {
            std::fs::copy(other.path().join(file), dir.path().join(file)).unwrap();
        }
        assert_eq!(credentials.own().unwrap().name, Name::Person("ben".into()));
    }

    #[test]
    fn a_file_that_is_cut_off_is_named() {
        for file in [ROOT, CERTIFICATE, KEY] {
            let (dir, _) = folder(&Name::Person("ana".into()), 90);
            let folder = Folder::at(dir.path());
            folder.write(file, &folder.read(file).unwrap()[..100]).unwrap();
            let error = Credentials::open(folder).unwrap_err();
            assert!(error.0.contains(&format!("{file} is cut off")), "{error}");
        }
    }

    #[test]
    fn files_that_are_copied_one_by_one_are_used_when_the_last_is_there() {
        let (dir, _) = folder(&Name::Person("ana".into()), 90);
        let credentials = open(&dir);
        let (other, _) = folder(&Name::Person("ben".into()), 90);
        // As `cp` does it.
        for (file, owner) in [(ROOT, "ana"), (CERTIFICATE, "ana"), (KEY, "ben")] {
            std::fs::copy(other.path().join(file), dir.path().join(file)).unwrap();
            assert_eq!(credentials.own().unwrap().name, Name::Person(owner.into()), "{file}");
        }
    }

    /// Kubernetes puts the files of a Secret into a folder of their own, and exchanges the link to it.
    #[test]
    fn a_secret_that_was_exchanged_is_used() {
        let mounted = tempfile::tempdir().unwrap();
        let [(ana, _), (ben, _)] = ["ana", "ben"].map(|who| folder(&Name::Person(who.into()), 90));
        let (data, next) = (mounted.path().join("..data"), mounted.path().join("..data_tmp"));
        symlink(ana.path(), &data).unwrap();
        for file in [ROOT, CERTIFICATE, KEY] {
            symlink(Path::new("..data").join(file), mounted.path().join(file)).unwrap();
        }
        let credentials = open(&mounted);
        assert_eq!(credentials.own().unwrap().name, Name::Person("ana".into()));
        symlink(ben.path(), &next).unwrap();
        std::fs::rename(next, data).unwrap();
        assert_eq!(credentials.own().unwrap().name, Name::Person("ben".into()));
    }

    /// Exchanges the handshake messages of both sides, and returns the client's result.
    fn exchange(calls: &mut ClientConnection, called: &mut ServerConnection) -> Result<(), rustls::Error> {
        let mut bytes = Vec::new();
        calls.write_tls(&mut bytes).unwrap();
        called.read_tls(&mut bytes.as_slice()).unwrap();
        called.process_new_packets().unwrap();
        bytes.clear();
        called.write_tls(&mut bytes).unwrap();
        calls.read_tls(&mut bytes.as_slice()).unwrap();
        calls.process_new_packets().map(drop)
    }

    /// The kind of handshake between these two. Tickets arrive right after it.
    fn handshake(client: &Credentials, address: &str, server: &Credentials) -> HandshakeKind {
        let (config, name) = client.client(address);
        let mut calls = ClientConnection::new(config, name).unwrap();
        let mut called = ServerConnection::new(server.server().unwrap()).unwrap();
        while calls.wants_write() || called.wants_write() {
            exchange(&mut calls, &mut called).unwrap();
        }
        let proven = called.peer_certificates().map(|chain| VerifiedIdentity::read(&chain[0]).unwrap().name);
        assert_eq!(proven, client.own().map(|own| own.name), "it is known who came");
        called.handshake_kind().unwrap()
    }

    #[test]
    fn a_program_that_checks_names_reaches_a_coordinator_at_its_hosts() {
        let (root, issuer) = authority();
        let hosts = ["10.0.1.5", "baton-1.example"].map(str::to_owned).into();
        let dir = folder_with(&root, &issuer.coordinator(1, &hosts).unwrap());
        let (server, stranger) = (open(&dir), Credentials::without_certificate("shop", &root).unwrap());
        let accepts = |host: &'static str| {
            let config = stranger.with_current(|loaded| Arc::clone(&loaded.client));
            let mut calls = ClientConnection::new(config, ServerName::try_from(host).unwrap()).unwrap();
            let mut called = ServerConnection::new(server.server().unwrap()).unwrap();
            exchange(&mut calls, &mut called).is_ok()
        };
        assert!(accepts("10.0.1.5") && accepts("baton-1.example") && accepts("coordinator.shop.baton"));
        assert!(!accepts("10.0.1.6"));
    }

    #[test]
    fn whoever_comes_again_needs_no_signatures() {
        let (root, issuer) = authority();
        let agent = Name::Agent { region: "east".into(), name: "e1".into() };
        let dirs = [agent, Name::Coordinator(1), Name::Coordinator(2)]
            .map(|name| folder_with(&root, &issuer.pair(&name, &[], time::Duration::days(1)).unwrap()));
        let [agent, one, two] = dirs.each_ref().map(open);
        assert_eq!(handshake(&agent, "a:1", &one), HandshakeKind::Full);
        assert_eq!(handshake(&agent, "b:1", &two), HandshakeKind::Full);
        assert_eq!(handshake(&agent, "a:1", &one), HandshakeKind::Resumed);
        assert_eq!(handshake(&agent, "b:1", &two), HandshakeKind::Resumed);
    }
}
