//! The DNS name of a managed service. Its verbs get it as JSON, so fields are only added.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Managed;

/// The variable of `route` and `locate` with the [`DnsName`].
pub const DNS_NAME: &str = "DNS_NAME";
/// Their variable with the key, if the file has one.
pub const DNS_KEY: &str = "DNS_KEY";
/// The parameter of `locate` that is `true` if it should also show that `route` would work.
pub const PROVES: &str = "proves";

impl Managed {
    /// Its key `dns`.
    pub fn dns_name(&self) -> Option<DnsName> {
        let texts = self.locate.as_ref()?.command.texts();
        texts.into_iter().find_map(|text| serde_json::from_str(&text.to_string()).ok())
    }
}

/// The key `dns` of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DnsName {
    /// The full name.
    pub name: String,
    /// The primary name server.
    pub server: String,
    /// `None` if the server is asked for it.
    pub zone: Option<String>,
    /// `A`, `AAAA` or `CNAME`.
    pub kind: String,
    /// By region: the value of the record.
    pub to: BTreeMap<String, String>,
    /// In seconds. `None` keeps that of the present record.
    pub ttl: Option<u32>,
}
