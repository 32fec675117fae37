//! Signs certificates. The root signs one issuer for each coordinator, and the issuers sign all other certificates, so
//! that the root key can be kept offline.

use std::collections::BTreeSet;
use std::net::IpAddr;

use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DnType, ExtendedKeyUsagePurpose,
    IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, SanType,
};
use ring::digest::{SHA256, digest};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use time::{Duration, OffsetDateTime};
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

use crate::Error;
use crate::name::{BACKDATE_S, Name, OLD_BACKDATE_S, VerifiedIdentity, join_groups};

/// The lifetime of the root and of issuers.
const ROOT_LIFETIME: Duration = Duration::days(3650);
const ISSUER_LIFETIME: Duration = Duration::days(1825);

/// The minimum lifetime of a coordinator's certificate. The coordinator renews it itself.
const COORDINATOR_LIFETIME: Duration = Duration::days(90);
/// The interval between the expiry dates of coordinator certificates that were created together. If none is renewed,
/// the cluster loses one coordinator at a time.
const EXPIRY_INTERVAL: Duration = Duration::days(7);
/// The number of consecutive coordinator ids that get different expiry dates.
const EXPIRY_DATES: u64 = 5;
/// The lifetime of an agent's certificate. The agent renews it after one third, so it can be offline for two thirds.
pub const AGENT: Duration = Duration::days(90);
/// How long the certificates of people and programs are valid.
pub const PERSON: Duration = Duration::days(90);
/// How long the certificate of a login at an identity provider is valid.
pub const LOGIN: Duration = Duration::hours(12);

/// A certificate and its key, as PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertifiedKey {
    /// The certificate, followed by those that lead to the root.
    pub certificates: String,
    /// The key.
    pub key: String,
}

/// A certificate authority: the root, or the issuer of a coordinator.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    /// The PEM text appended to each certificate that it signs: its own certificate, unless it is the root.
    chain: String,
    cluster: String,
}

/// The server name in every coordinator's certificate. Clients verify it instead of the address.
pub fn server_name(cluster: &str) -> String {
    format!("coordinator.{cluster}.baton")
}

/// The server name in the certificate of an agent, with which a keeper accepts the other keeper's connection.
pub(crate) fn agent_server_name(cluster: &str, name: &str) -> String {
    // The name of an agent may have characters that a host name may not.
    let label: String =
        digest(&SHA256, name.as_bytes()).as_ref()[..16].iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{label}.agent.{cluster}.baton")
}

fn signing_error(error: impl std::fmt::Display) -> Error {
    Error::of("a certificate cannot be created", error)
}

fn set_validity(params: &mut CertificateParams, time: Duration) {
    let now = OffsetDateTime::now_utc();
    params.not_before = now - Duration::seconds(BACKDATE_S);
    params.not_after = now + time;
}

fn authority_params(cluster: &str, what: &str, below: u8, time: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, format!("{what} of {cluster}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(below));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params.use_authority_key_identifier_extension = true;
    set_validity(&mut params, time);
    params
}

impl Authority {
    /// A new root for a cluster of this name.
    ///
    /// # Errors
    /// If no key can be made.
    pub fn root(cluster: &str) -> Result<(Authority, CertifiedKey), Error> {
        let key = KeyPair::generate().map_err(signing_error)?;
        let params = authority_params(cluster, "baton root", 1, ROOT_LIFETIME);
        let certificate = params.self_signed(&key).map_err(signing_error)?;
        let pair = CertifiedKey { certificates: certificate.pem(), key: key.serialize_pem() };
        let issuer = Issuer::new(params, key);
        Ok((Authority { issuer, chain: String::new(), cluster: cluster.to_owned() }, pair))
    }

    /// An authority from its certificate and key.
    ///
    /// # Errors
    /// If they are damaged.
    pub fn open(cluster: &str, pair: &CertifiedKey) -> Result<Authority, Error> {
        let key = KeyPair::from_pem(&pair.key).map_err(signing_error)?;
        let issuer = Issuer::from_ca_cert_pem(&pair.certificates, key).map_err(signing_error)?;
        Ok(Authority { issuer, chain: pair.certificates.clone(), cluster: cluster.to_owned() })
    }

    /// Creates the certificate and the key of an issuer that this authority signs.
    ///
    /// # Errors
    /// If no key can be made.
    pub fn issuer(&self, what: &str) -> Result<CertifiedKey, Error> {
        let key = KeyPair::generate().map_err(signing_error)?;
        let params = authority_params(&self.cluster, what, 0, ISSUER_LIFETIME);
        let certificate = params.signed_by(&key, &self.issuer).map_err(signing_error)?;
        Ok(CertifiedKey { certificates: certificate.pem(), key: key.serialize_pem() })
    }

    /// Creates a new key and a certificate for it.
    ///
    /// # Errors
    /// If no key can be made.
    pub fn pair(&self, name: &Name, groups: &[String], time: Duration) -> Result<CertifiedKey, Error> {
        self.certify_new_key(&self.params(name, groups, time)?)
    }

    /// A coordinator's certificate with a new key. Programs that check names, as Alertmanager does, reach it at these hosts.
    ///
    /// # Errors
    /// If no key can be made.
    pub fn coordinator(&self, id: u64, hosts: &BTreeSet<String>) -> Result<CertifiedKey, Error> {
        let place = i32::try_from(id % EXPIRY_DATES).unwrap_or_default();
        let mut params =
            self.params(&Name::Coordinator(id), &[], COORDINATOR_LIFETIME + EXPIRY_INTERVAL * place)?;
        for host in hosts {
            params.subject_alt_names.push(match host.parse() {
                Ok(address) => SanType::IpAddress(address),
                Err(_) => SanType::DnsName(host.as_str().try_into().map_err(signing_error)?),
            });
        }
        self.certify_new_key(&params)
    }

    /// Signs a certificate request. Only the public key is taken from the request.
    ///
    /// # Errors
    /// If the request is damaged, or is not signed with its key.
    pub fn sign(
        &self,
        request: &str,
        name: &Name,
        groups: &[String],
        time: Duration,
    ) -> Result<String, Error> {
        let request = parse_request(request)?;
        self.certify(&request.public_key, &self.params(name, groups, time)?)
    }

    /// A new key for an identity. Its certificate keeps the identity's times, so the same revocations apply to it.
    pub(crate) fn pair_for(&self, identity: &VerifiedIdentity) -> Result<CertifiedKey, Error> {
        let VerifiedIdentity { name, groups, made_s, ends_s, .. } = identity;
        let looks_older = (ends_s - made_s) % 3600 == OLD_BACKDATE_S;
        let time = |seconds| OffsetDateTime::from_unix_timestamp(seconds).map_err(signing_error);
        let mut params = self.params(name, groups, Duration::ZERO)?;
        params.not_before = time(made_s - BACKDATE_S)?;
        params.not_after = time(ends_s - i64::from(looks_older))?;
        self.certify_new_key(&params)
    }

    fn certify_new_key(&self, params: &CertificateParams) -> Result<CertifiedKey, Error> {
        let key = KeyPair::generate().map_err(signing_error)?;
        Ok(CertifiedKey { certificates: self.certify(&key, params)?, key: key.serialize_pem() })
    }

    /// Returns the key's certificate, followed by those that lead to the root.
    fn certify(&self, key: &impl PublicKeyData, params: &CertificateParams) -> Result<String, Error> {
        Ok(params.signed_by(key, &self.issuer).map_err(signing_error)?.pem() + &self.chain)
    }

    fn params(&self, name: &Name, groups: &[String], time: Duration) -> Result<CertificateParams, Error> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name.to_string());
        // rcgen keeps one value for each type.
        if !groups.is_empty() {
            params.distinguished_name.push(DnType::OrganizationName, join_groups(groups));
        }
        let uri = name.uri(&self.cluster).try_into().map_err(signing_error)?;
        params.subject_alt_names.push(SanType::URI(uri));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        let as_server = match name {
            Name::Coordinator(_) => Some(server_name(&self.cluster)),
            Name::Agent { .. } => Some(agent_server_name(&self.cluster, &name.to_string())),
            Name::Person(_) | Name::Program(_) => None,
        };
        if let Some(own) = as_server {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
            let own = own.try_into().map_err(signing_error)?;
            params.subject_alt_names.push(SanType::DnsName(own));
        }
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params, time);
        Ok(params)
    }
}

/// The host of an address `HOST:PORT`; `None` if it is empty or a wildcard such as `0.0.0.0`.
pub fn host(address: &str) -> Option<String> {
    let (host, _) = address.rsplit_once(':')?;
    let host = host.trim_matches(['[', ']']).to_ascii_lowercase();
    let is_any = host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
    (!host.is_empty() && !is_any).then_some(host)
}

/// The hosts at which programs reach the owner of a certificate, which is in PEM.
pub(crate) fn hosts(certificates: &str, cluster: &str) -> Result<BTreeSet<String>, Error> {
    let certificate = CertificateDer::from_pem_slice(certificates.as_bytes()).map_err(signing_error)?;
    let (_, certificate) = X509Certificate::from_der(&certificate).map_err(signing_error)?;
    let names = certificate.subject_alternative_name().map_err(signing_error)?;
    let names = names.map(|names| names.value.general_names.as_slice()).unwrap_or_default();
    let hosts = names.iter().filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => match <[u8; 4]>::try_from(*bytes) {
            Ok(bytes) => Some(IpAddr::from(bytes).to_string()),
            Err(_) => Some(IpAddr::from(<[u8; 16]>::try_from(*bytes).ok()?).to_string()),
        },
        _ => None,
    });
    Ok(hosts.filter(|host| *host != server_name(cluster)).collect())
}

/// Parsing a request verifies its signature.
fn parse_request(request: &str) -> Result<CertificateSigningRequestParams, Error> {
    CertificateSigningRequestParams::from_pem(request)
        .map_err(|error| Error::of("the request for a certificate cannot be read", error))
}

/// Whether a request is signed with the key of a certificate.
pub(crate) fn is_request_of(request: &str, certificate: &[u8]) -> Result<bool, Error> {
    let request = parse_request(request)?;
    let (_, certificate) = X509Certificate::from_der(certificate).map_err(signing_error)?;
    Ok(request.public_key.subject_public_key_info() == certificate.public_key().raw)
}

/// A certificate request for an existing key, as PEM.
pub(crate) fn create_request_for_key(key: &str) -> Result<String, Error> {
    let key = KeyPair::from_pem(key).map_err(signing_error)?;
    let request = CertificateParams::default().serialize_request(&key).map_err(signing_error)?;
    request.pem().map_err(signing_error)
}

/// Creates a key and a certificate signing request for it. Returns both as PEM, the key first.
///
/// # Errors
/// If no key can be made.
pub fn create_key_and_request() -> Result<(String, String), Error> {
    let key = KeyPair::generate().map_err(signing_error)?.serialize_pem();
    let request = create_request_for_key(&key)?;
    Ok((key, request))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name::VerifiedIdentity;

    #[test]
    fn coordinators_are_reached_at_their_hosts_and_their_certificates_end_one_after_the_other() {
        let (root, _) = Authority::root("shop").unwrap();
        let issuer = Authority::open("shop", &root.issuer("coordinator 1").unwrap()).unwrap();
        let addresses =
            ["10.0.1.5:7001", "Baton-1.Shop.Example:7001", "[fd00::1]:7001", "0.0.0.0:7001", "[::]:7001"];
        let known: BTreeSet<_> = addresses.iter().filter_map(|address| host(address)).collect();
        assert_eq!(known, ["10.0.1.5", "baton-1.shop.example", "fd00::1"].map(str::to_owned).into());
        let ends = (1..=3).map(|id| {
            let pair = issuer.coordinator(id, &known).unwrap();
            assert_eq!(hosts(&pair.certificates, "shop").unwrap(), known);
            let certificate = CertificateDer::from_pem_slice(pair.certificates.as_bytes()).unwrap();
            VerifiedIdentity::read(&certificate).unwrap().ends_s / 86_400
        });
        let ends: Vec<_> = ends.collect();
        assert!(ends.windows(2).all(|pair| pair[1] - pair[0] >= 6), "{ends:?}");
    }

    #[test]
    fn a_certificate_tells_when_it_was_made_and_counts_before_that() {
        let (root, _) = Authority::root("shop").unwrap();
        let name = Name::Person("ana".into());
        let read = |params: &CertificateParams| {
            let signed = params.signed_by(&KeyPair::generate().unwrap(), &root.issuer).unwrap();
            VerifiedIdentity::read(signed.der()).unwrap().made_s
        };
        let mut params = root.params(&name, &[], PERSON).unwrap();
        let made = params.not_before + Duration::days(1);
        assert_eq!(read(&params), made.unix_timestamp());
        params.not_before = made - Duration::minutes(5);
        assert_eq!(read(&params), made.unix_timestamp(), "as Baton 0.2 made them");
    }
}
