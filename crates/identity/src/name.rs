//! Names that a certificate proves, in the form of SPIFFE: `spiffe://CLUSTER/agent/east/east-1`.

use std::fmt;

use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

use crate::Error;

/// Members of this group may do everything. `baton cert init` puts the first administrator into it.
pub const ADMINISTRATORS: &str = "baton:admins";
/// Groups with this prefix are never accepted from an identity provider.
const RESERVED_PREFIX: &str = "baton:";

/// How far a certificate's validity is backdated, because the clocks of other machines may be behind.
pub(crate) const BACKDATE_S: i64 = 24 * 3600;
/// The same for certificates of Baton 0.2. All lifetimes are whole hours, so the length of the validity period shows
/// which value was used.
pub(crate) const OLD_BACKDATE_S: i64 = 300;

/// The name in a certificate.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Name {
    /// The coordinator with this id.
    Coordinator(u64),
    /// The agent with this name in this region.
    Agent {
        /// Its region.
        region: String,
        /// Its name.
        name: String,
    },
    /// A person.
    Person(String),
    /// A program, such as a CI job.
    Program(String),
}

impl Name {
    /// The name as a URI, in a cluster of this name.
    pub fn uri(&self, cluster: &str) -> String {
        format!("spiffe://{cluster}/{self}")
    }

    /// Parses `agent/east/east-1`.
    pub fn parse(text: &str) -> Option<Name> {
        let parts: Vec<_> = text.split('/').collect();
        let all_valid = parts.iter().all(|part| is_word(part));
        match parts[..] {
            _ if !all_valid => None,
            ["coordinator", id] => id.parse().ok().map(Name::Coordinator),
            ["agent", region, name] => Some(Name::Agent { region: region.into(), name: name.into() }),
            ["person", name] => Some(Name::Person(name.into())),
            ["program", name] => Some(Name::Program(name.into())),
            _ => None,
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Name::Coordinator(id) => write!(f, "coordinator/{id}"),
            Name::Agent { region, name } => write!(f, "agent/{region}/{name}"),
            Name::Person(name) => write!(f, "person/{name}"),
            Name::Program(name) => write!(f, "program/{name}"),
        }
    }
}

/// Whether a text can be a part of a name.
pub fn is_word(text: &str) -> bool {
    let allowed = |letter: char| letter.is_ascii_alphanumeric() || "-._@+".contains(letter);
    (1..=100).contains(&text.len()) && text.chars().all(allowed)
}

/// Parses a group name from an identity provider, such as `sre`, `On Call` or `/shop/leads`. A leading `/` is dropped.
/// Returns `None` if the name is invalid or reserved.
pub fn group(text: &str) -> Option<&str> {
    let name = text.strip_prefix('/').unwrap_or(text);
    let is_name = (1..=200).contains(&name.len())
        && name.trim() == name
        && !name.contains(char::is_control)
        && !name.starts_with(RESERVED_PREFIX);
    is_name.then_some(name)
}

/// Joins groups with commas for a certificate. A comma or a percent sign within a name is percent-encoded.
pub(crate) fn join_groups(groups: &[String]) -> String {
    let escaped = groups.iter().map(|group| group.replace('%', "%25").replace(',', "%2C"));
    escaped.collect::<Vec<_>>().join(",")
}

fn split(groups: &str) -> impl Iterator<Item = String> {
    groups.split(',').map(|group| group.replace("%2C", ",").replace("%25", "%"))
}

/// The contents of a certificate whose signature was verified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedIdentity {
    /// The owner's name.
    pub name: Name,
    /// The cluster that it is for.
    pub cluster: String,
    /// The groups that the issuer put it into.
    pub groups: Vec<String>,
    /// When it was made, Unix seconds.
    pub made_s: i64,
    /// When it expires, Unix seconds.
    pub ends_s: i64,
}

impl VerifiedIdentity {
    /// Reads a certificate. It does not check the signature.
    ///
    /// # Errors
    /// If it is damaged, or not one of a cluster of Baton.
    pub fn read(certificate: &[u8]) -> Result<VerifiedIdentity, Error> {
        let wrong = |why: &str| Error::of("the certificate cannot be used", why);
        let (_, certificate) =
            X509Certificate::from_der(certificate).map_err(|error| wrong(&error.to_string()))?;
        let names = certificate.subject_alternative_name().map_err(|error| wrong(&error.to_string()))?;
        let names = names.map(|names| names.value.general_names.as_slice()).unwrap_or_default();
        let uri = names.iter().find_map(|name| match name {
            GeneralName::URI(uri) => uri.strip_prefix("spiffe://"),
            _ => None,
        });
        let (cluster, name) = uri
            .and_then(|uri| uri.split_once('/'))
            .and_then(|(cluster, name)| Some((cluster.to_owned(), Name::parse(name)?)))
            .ok_or_else(|| {
                wrong("it has no Baton identity; get one from `baton cert init` or `baton access invite`")
            })?;
        let groups = certificate.subject().iter_organization();
        let groups = groups.filter_map(|group| group.as_str().ok()).flat_map(split).collect();
        let validity = certificate.validity();
        let (begins_s, ends_s) = (validity.not_before.timestamp(), validity.not_after.timestamp());
        let is_older = (ends_s - begins_s) % 3600 == OLD_BACKDATE_S;
        let made_s = begins_s + if is_older { OLD_BACKDATE_S } else { BACKDATE_S };
        Ok(VerifiedIdentity { name, cluster, groups, made_s, ends_s })
    }
}

#[cfg(test)]
mod tests {
    use super::{Name, group, join_groups, split};

    #[test]
    fn groups_are_taken_as_providers_write_them() {
        assert_eq!(group("/sre"), Some("sre"));
        for name in
            ["sre", "On Call", "org:team", "CN=sre,OU=teams", "shop/leads", "Bereitschaft Süd", "100%2C"]
        {
            assert_eq!(group(name), Some(name));
            let both = [name.to_owned(), "x".to_owned()];
            assert_eq!(split(&join_groups(&both)).collect::<Vec<_>>(), both);
        }
        for wrong in ["", "/", " sre", "a\nb", "baton:admins", "/baton:admins"] {
            assert_eq!(group(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_name_is_read_as_it_is_written() {
        for text in ["coordinator/3", "agent/east/east-1", "person/ana@example.com", "program/ci"] {
            assert_eq!(Name::parse(text).unwrap().to_string(), text);
        }
        for wrong in ["", "coordinator/x", "agent/east", "person/", "person/a b", "root/ana", "person/ana/x"]
        {
            assert_eq!(Name::parse(wrong), None, "{wrong}");
        }
    }
}
