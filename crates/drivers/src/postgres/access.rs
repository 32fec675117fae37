//! Compares the rules in `pg_hba.conf` of two servers.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::Deserialize;

const ALL: &str = "all";
const REJECT: &str = "reject";
const BY_PASSWORD: [&str; 3] = ["md5", "password", "scram-sha-256"];

/// A row of `pg_hba_file_rules`.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct Rule {
    kind: String,
    databases: Vec<String>,
    users: Vec<String>,
    /// Empty for a Unix socket.
    address: String,
    netmask: Option<IpAddr>,
    method: String,
}

impl Rule {
    /// Whether it is for IPv4, its bits, and the length of its prefix.
    fn network(&self) -> Option<(bool, u128, u32)> {
        let bits = |ip: IpAddr| match ip {
            IpAddr::V4(ip) => u128::from(ip.to_bits()) << 96,
            IpAddr::V6(ip) => ip.to_bits(),
        };
        if self.address == ALL {
            return Some((true, 0, 0));
        }
        let address: IpAddr = self.address.parse().ok()?;
        Some((address.is_ipv4(), bits(address), bits(self.netmask?).leading_ones()))
    }

    /// Whether it applies to all connections that another rule has for one of its databases and users.
    fn covers(&self, other: &Rule, database: &str, user: &str) -> bool {
        let names = |all: &[String], name: &str| all.iter().any(|own| own == name || own == ALL);
        let has_network = self.network().zip(other.network()).is_some_and(
            |((is_v4, own, length), (other_is_v4, bits, longer))| {
                is_v4 == other_is_v4 && length <= longer && (own ^ bits).leading_zeros() >= length
            },
        );
        (self.kind == other.kind || self.kind == "host" && other.kind.starts_with("host"))
            && (self.address == ALL || self.address == other.address && self.netmask.is_none() || has_network)
            && names(&self.databases, database)
            && names(&self.users, user)
    }

    fn is_only_for(&self, host: &str) -> bool {
        self.address == host
            && self.network().is_none_or(|(is_v4, _, length)| length == if is_v4 { 32 } else { 128 })
    }

    fn describe(&self, database: &str, user: &str) -> String {
        let place = match self.network().filter(|_| self.address != ALL) {
            Some((_, _, length)) => format!("{}/{length}", self.address),
            None if self.address.is_empty() => self.kind.clone(),
            None => self.address.clone(),
        };
        format!("{user}@{place}/{database}")
    }
}

/// Whether a client that logs in by one method would also get in by the other.
fn admits_alike(of_primary: &str, own: &str) -> bool {
    of_primary == own || own == "trust" || BY_PASSWORD.contains(&of_primary) && BY_PASSWORD.contains(&own)
}

/// The clients that the primary admits and its copy does not. Rules for replication and for the `hosts` of the two may differ.
pub(super) fn locked_out(primary: &[Rule], copy: &[Rule], hosts: &[String]) -> Vec<String> {
    let mut found = BTreeSet::new();
    for rule in primary.iter().chain(copy).filter(|rule| !hosts.iter().any(|host| rule.is_only_for(host))) {
        for database in rule.databases.iter().filter(|database| *database != "replication") {
            for user in &rule.users {
                let [wanted, own] = [primary, copy].map(|rules| {
                    rules
                        .iter()
                        .find(|one| one.covers(rule, database, user))
                        .map_or(REJECT, |one| &one.method)
                });
                found.extend(
                    (wanted != REJECT && !admits_alike(wanted, own)).then(|| rule.describe(database, user)),
                );
            }
        }
    }
    found.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(text: &str) -> Vec<Rule> {
        let rule = |line: &str| {
            let [kind, databases, users, address, method] = Vec::from_iter(line.split(' '))[..] else {
                panic!("{line}")
            };
            let (address, length) = address.split_once('/').unwrap_or((address, ""));
            let netmask = length
                .parse()
                .ok()
                .map(|length: u32| IpAddr::V4((!(u64::from(u32::MAX) >> length) as u32).into()));
            let [databases, users] =
                [databases, users].map(|list| list.split(',').map(str::to_owned).collect());
            Rule {
                kind: kind.into(),
                databases,
                users,
                address: address.into(),
                netmask,
                method: method.into(),
            }
        };
        text.split_terminator("; ").map(rule).collect()
    }

    #[test]
    fn a_copy_must_admit_each_client_of_its_primary() {
        let app = "host shop app 10.0.4.0/24 md5";
        for (primary, copy, expected) in [
            (app, "", "app@10.0.4.0/24/shop"),
            (app, "host all all 10.0.0.0/16 scram-sha-256", ""),
            (app, "host all all all trust", ""),
            (app, "host shop app 10.0.4.0/25 md5", "app@10.0.4.0/24/shop"),
            (app, "hostssl shop app 10.0.4.0/24 md5", "app@10.0.4.0/24/shop"),
            (app, "host shop app 10.0.4.0/24 cert", "app@10.0.4.0/24/shop"),
            (app, "host shop app 10.0.4.5/32 reject; host all all all md5", "app@10.0.4.5/32/shop"),
            ("host a,b app app.example md5", "host a app app.example md5", "app@app.example/b"),
            ("local all app  peer", "host all all all md5", "app@local/all"),
            ("", app, ""),
            (
                "host all all 10.0.2.7/32 md5; host replication copy 10.0.2.0/24 md5",
                "host all all 10.0.1.7/32 md5",
                "",
            ),
        ] {
            let hosts = ["10.0.1.7".to_owned(), "10.0.2.7".to_owned()];
            assert_eq!(
                locked_out(&rules(primary), &rules(copy), &hosts).join(" "),
                expected,
                "{primary} | {copy}"
            );
        }
    }
}
