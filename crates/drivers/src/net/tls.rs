//! TLS connections. A server needs a certificate of an authority that the host trusts, or of the one that the step
//! names.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use serde::Deserialize;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::Stream;

/// The parameters in the plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// A PEM file with the certificates of a private authority, or [`HOST_AUTHORITIES`].
    ca: Option<String>,
    #[serde(skip)]
    is_unverified: bool,
    /// The PEM files with the certificate and the key of this client.
    #[serde(skip)]
    identity: Option<(String, String)>,
}

/// Stands in place of a file, for the authorities that the host trusts.
pub(crate) const HOST_AUTHORITIES: &str = "host";

impl Tls {
    pub(crate) fn trusting(ca: &str) -> Tls {
        Tls { ca: Some(ca.to_owned()), ..Tls::default() }
    }

    /// The same with a certificate, unless its name is empty. Without `key`, its file has the key too.
    pub(crate) fn presenting(self, certificate: &str, key: &str) -> Tls {
        let key = if key.is_empty() { certificate } else { key };
        Tls { identity: (!certificate.is_empty()).then(|| (certificate.to_owned(), key.to_owned())), ..self }
    }

    /// Encrypts, and believes any server. It only ever stands in for a connection without TLS.
    pub fn unverified() -> Tls {
        Tls { is_unverified: true, ..Tls::default() }
    }

    /// An empty `ca` turns TLS off: a step template has a field for the authority, and a plan may leave it empty.
    pub fn is_off(&self) -> bool {
        self.ca.as_deref() == Some("")
    }
}

/// Does the TLS handshake. No request has been sent yet.
pub async fn connect(tls: &Tls, host: &str, stream: Stream) -> Result<Stream, String> {
    handshake(tls, host, stream).await.map_err(|error| error.to_string())
}

/// The same. A wrong certificate or setting has the kind `InvalidData`.
pub(crate) async fn handshake(tls: &Tls, host: &str, stream: Stream) -> io::Result<Stream> {
    let invalid = |text: String| io::Error::new(io::ErrorKind::InvalidData, text);
    let name = ServerName::try_from(host.to_owned());
    let name = name.map_err(|_| invalid(format!("`{host}` cannot be the name in a certificate")))?;
    let secured = TlsConnector::from(config(tls).map_err(invalid)?).connect(name, stream).await;
    let explain = |error: io::Error| {
        io::Error::new(error.kind(), format!("the TLS handshake with {host} failed: {error}"))
    };
    Ok(Box::new(secured.map_err(explain)?))
}

/// Canaries connect often, and reading the authorities of a host takes long.
fn config(tls: &Tls) -> Result<Arc<ClientConfig>, String> {
    const LIFETIME: Duration = Duration::from_secs(60);
    type Configs = BTreeMap<Tls, (Instant, Arc<ClientConfig>)>;
    thread_local!(static KEPT: RefCell<Configs> = RefCell::default());
    KEPT.with_borrow_mut(|kept| {
        kept.retain(|_, (made, _)| made.elapsed() < LIFETIME);
        if let Some((_, config)) = kept.get(tls) {
            return Ok(Arc::clone(config));
        }
        let provider = crypto_provider();
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.map_err(|error| error.to_string())?;
        let config = if tls.is_unverified {
            config.dangerous().with_custom_certificate_verifier(Arc::new(AnyServer))
        } else {
            config.with_root_certificates(roots(tls)?)
        };
        let config = Arc::new(match &tls.identity {
            None => config.with_no_client_auth(),
            Some((certificate, key)) => {
                let chain = CertificateDer::pem_file_iter(certificate).and_then(Iterator::collect);
                let chain = chain
                    .map_err(|error| format!("the certificate {certificate} cannot be used: {error}"))?;
                let secret = PrivateKeyDer::from_pem_file(key)
                    .map_err(|error| format!("the key in {key} cannot be used: {error}"))?;
                let config = config.with_client_auth_cert(chain, secret);
                config.map_err(|error| {
                    format!("the certificate {certificate} cannot be used with the key in {key}: {error}")
                })?
            }
        });
        kept.insert(tls.clone(), (Instant::now(), Arc::clone(&config)));
        Ok(config)
    })
}

/// For a server of Baton's with these PEM files.
pub(crate) fn acceptor(certificate: &Path, key: &Path) -> anyhow::Result<TlsAcceptor> {
    let chain = CertificateDer::pem_file_iter(certificate)
        .and_then(Iterator::collect)
        .with_context(|| format!("cannot use the certificate {}", certificate.display()))?;
    let secret =
        PrivateKeyDer::from_pem_file(key).with_context(|| format!("cannot use the key {}", key.display()))?;
    let provider = crypto_provider();
    let config =
        rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(Arc::new(config.with_no_client_auth().with_single_cert(chain, secret)?).into())
}

fn roots(tls: &Tls) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    match tls.ca.as_deref().filter(|ca| !["", HOST_AUTHORITIES].contains(ca)) {
        Some(path) => {
            let cannot = |error: String| format!("the certificates of {path} cannot be used: {error}");
            let found = CertificateDer::pem_file_iter(path).map_err(|error| cannot(error.to_string()))?;
            for certificate in found {
                let certificate = certificate.map_err(|error| cannot(error.to_string()))?;
                roots.add(certificate).map_err(|error| cannot(error.to_string()))?;
            }
            if roots.is_empty() {
                return Err(cannot("the file has no certificate".into()));
            }
        }
        None => {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            if roots.is_empty() {
                return Err(
                    "this host trusts no certificate authority; name one with `tls: {ca: FILE}`".into()
                );
            }
        }
    }
    Ok(roots)
}

#[derive(Debug)]
struct AnyServer;

impl ServerCertVerifier for AnyServer {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider().signature_verification_algorithms.supported_schemes()
    }
}

#[expect(deprecated, reason = "post-quantum key exchange needs a second crypto library")]
fn crypto_provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
