//! Invitations: single-use strings with which a new agent, person or program gets a certificate.
//!
//! An invitation contains the addresses of the coordinators, the root that verifies them, and a secret. The cluster
//! stores only the secret's digest.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom as _, SystemRandom};

use crate::Error;
use crate::name::Name;

/// The prefix of every invitation. The digit is the format version.
const PREFIX: &str = "baton1-";
/// How many bytes of the digest are the checksum.
const CHECKSUM_BYTES: usize = 4;

/// The contents of an invitation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invitation {
    /// The name that the certificate will contain.
    pub name: Name,
    /// The cluster.
    pub cluster: String,
    /// Its coordinators, `HOST:PORT`.
    pub servers: Vec<String>,
    /// Proves that the cluster issued this invitation.
    pub secret: String,
    /// The root's certificate, PEM.
    pub root: String,
}

/// A new secret.
///
/// # Errors
/// If the system has no randomness.
pub fn secret() -> Result<String, Error> {
    let mut bytes = [0; 24];
    SystemRandom::new().fill(&mut bytes).map_err(|_| Error("cannot generate a random secret".into()))?;
    Ok(BASE64.encode(bytes))
}

/// The digest of a secret, which the cluster stores in its place.
pub fn digest_of(secret: &str) -> String {
    BASE64.encode(digest(&SHA256, secret.as_bytes()))
}

impl Invitation {
    /// Encodes the invitation as one string.
    pub fn encode(&self) -> String {
        let Self { name, cluster, servers, secret, root } = self;
        let root: String = root.lines().filter(|line| !line.starts_with('-')).collect();
        let text = [name.to_string(), cluster.clone(), servers.join(","), secret.clone(), root].join("\n");
        let sum = digest(&SHA256, text.as_bytes());
        format!("{PREFIX}{}", BASE64.encode([text.as_bytes(), &sum.as_ref()[..CHECKSUM_BYTES]].concat()))
    }

    /// Decodes an invitation.
    ///
    /// # Errors
    /// If a part of it is missing.
    pub fn decode(text: &str) -> Result<Invitation, Error> {
        let broken = || {
            Error(format!(
                "this is not a complete invitation: it begins with `{PREFIX}`, and is one long word; copy all of it"
            ))
        };
        let text: String = text.split_whitespace().collect();
        let bytes = text.strip_prefix(PREFIX).and_then(|rest| BASE64.decode(rest).ok()).ok_or_else(broken)?;
        let (text, sum) =
            bytes.split_at_checked(bytes.len().saturating_sub(CHECKSUM_BYTES)).ok_or_else(broken)?;
        if digest(&SHA256, text).as_ref()[..CHECKSUM_BYTES] != *sum {
            return Err(broken());
        }
        let parts: Vec<_> = std::str::from_utf8(text).map_err(|_| broken())?.split('\n').collect();
        let [name, cluster, servers, secret, root] = parts[..] else { return Err(broken()) };
        Ok(Invitation {
            name: Name::parse(name).ok_or_else(broken)?,
            cluster: cluster.to_owned(),
            servers: servers.split(',').map(str::to_owned).collect(),
            secret: secret.to_owned(),
            root: format!("-----BEGIN CERTIFICATE-----\n{root}\n-----END CERTIFICATE-----\n"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invitation_survives_being_copied_and_a_part_of_it_is_refused() {
        let (_, root) = crate::authority::Authority::root("shop").unwrap();
        let invitation = Invitation {
            name: Name::Agent { region: "east".into(), name: "east-7".into() },
            cluster: "shop".into(),
            servers: vec!["a:7001".into(), "b:7001".into()],
            secret: secret().unwrap(),
            root: root.certificates,
        };
        let text = invitation.encode();
        let read = Invitation::decode(&format!(" {}\n{} ", &text[..80], &text[80..])).unwrap();
        assert_eq!(
            (&read.name, &read.servers, &read.secret),
            (&invitation.name, &invitation.servers, &invitation.secret)
        );
        crate::credentials::Credentials::without_certificate("shop", &read.root).unwrap();
        for wrong in ["", "baton1-", &text[..text.len() - 2], &text[1..]] {
            assert!(Invitation::decode(wrong).unwrap_err().0.contains("copy all of it"), "{wrong}");
        }
    }
}
