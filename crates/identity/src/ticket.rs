//! Tickets: what a browser shows to the console after a login.
//!
//! A ticket is a certificate whose key was thrown away. Every coordinator can verify it without shared state, and nobody
//! can use it for commands. The functions here take the certificate folder of a coordinator.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use rustls::pki_types::{CertificateDer, UnixTime};

use crate::Error;
use crate::credentials::{Credentials, parse_chain, roots, verifier};
use crate::folder::{CERTIFICATE, Folder, ROOT};
use crate::name::VerifiedIdentity;

/// The group that tells a ticket from other certificates, which are not secret.
const TICKET_GROUP: &str = "baton:ticket";
/// Browsers drop a cookie of more than 4096 bytes, including its name.
const MAX_TICKET_BYTES: usize = 4000;

/// Signs a ticket.
///
/// # Errors
/// If the folder cannot sign, or the ticket would not fit into a cookie.
pub fn issue(folder: &Folder, mut person: VerifiedIdentity) -> Result<String, Error> {
    person.groups.push(TICKET_GROUP.to_owned());
    let pair = folder.authority(&person.cluster)?.pair_for(&person)?;
    let chain = parse_chain(CERTIFICATE, &pair.certificates)?;
    let ticket = Vec::from_iter(chain.iter().map(|certificate| BASE64.encode(certificate))).join(".");
    if ticket.len() > MAX_TICKET_BYTES {
        return Err(Error(format!(
            "{} has too many groups for a cookie; give roles to fewer groups",
            person.name
        )));
    }
    Ok(ticket)
}

/// The owner of a ticket; `None` if it has expired or is not of this cluster. Only the cluster knows of revocations.
pub fn verify(folder: &Folder, ticket: &str) -> Option<VerifiedIdentity> {
    let (own, issuer) = ticket.split_once('.').filter(|_| ticket.len() <= MAX_TICKET_BYTES)?;
    let decode = |part| BASE64.decode(part).ok().map(CertificateDer::from);
    let (own, issuer) = (decode(own)?, decode(issuer)?);
    let verifier = folder.read(ROOT).and_then(|root| verifier(roots(&root)?)).ok()?;
    verifier.verify_client_cert(&own, &[issuer], UnixTime::now()).ok()?;
    let mut person = VerifiedIdentity::read(&own).ok()?;
    (person.groups.pop()? == TICKET_GROUP).then_some(person)
}

/// The credentials with which the console calls the cluster for the owner of a ticket. Their key stays in this process.
///
/// # Errors
/// If the folder cannot sign.
pub fn credentials_for(folder: &Folder, person: &VerifiedIdentity) -> Result<Credentials, Error> {
    let pair = folder.authority(&person.cluster)?.pair_for(person)?;
    Credentials::with_pair(&person.cluster, &folder.read(ROOT)?, &pair)
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;
    use crate::authority::Authority;
    use crate::name::Name;

    fn two_coordinators() -> [(TempDir, Folder); 2] {
        let (root, own) = Authority::root("shop").unwrap();
        ["1", "2"].map(|id| {
            let directory = tempfile::tempdir().unwrap();
            let folder = Folder::at(directory.path());
            folder.write(ROOT, &own.certificates).unwrap();
            folder.keep_issuer(&root.issuer(id).unwrap()).unwrap();
            (directory, folder)
        })
    }

    fn ana(left_s: i64) -> VerifiedIdentity {
        let now_s = time::OffsetDateTime::now_utc().unix_timestamp();
        let (name, groups) = (Name::Person("ana".into()), vec!["sre".into()]);
        VerifiedIdentity {
            name,
            cluster: "shop".into(),
            groups,
            made_s: now_s - 3600,
            ends_s: now_s + left_s,
        }
    }

    #[test]
    fn a_ticket_counts_at_each_coordinator_of_its_cluster_until_it_expires() {
        let ([(_a, one), (_b, two)], [(_c, foreign), _]) = (two_coordinators(), two_coordinators());
        let person = ana(900);
        let ticket = issue(&one, person.clone()).unwrap();
        assert_eq!(verify(&two, &ticket), Some(person));
        assert_eq!(verify(&foreign, &ticket), None);
        assert_eq!(verify(&one, &issue(&one, ana(-5)).unwrap()), None);
    }

    #[test]
    fn a_ticket_keeps_the_time_by_which_it_is_revoked() {
        let [(_directory, folder), _] = two_coordinators();
        let person = ana(crate::name::OLD_BACKDATE_S);
        assert_eq!(verify(&folder, &issue(&folder, person.clone()).unwrap()).unwrap().made_s, person.made_s);
    }

    #[test]
    fn an_ordinary_certificate_is_no_ticket() {
        let [(_directory, folder), _] = two_coordinators();
        let pair = folder.authority("shop").unwrap().pair_for(&ana(900)).unwrap();
        let chain = parse_chain(CERTIFICATE, &pair.certificates).unwrap();
        let ticket = format!("{}.{}", BASE64.encode(&chain[0]), BASE64.encode(&chain[1]));
        assert_eq!(verify(&folder, &ticket), None);
    }
}
