//! The connection strings of libpq. The client library refuses many of their keys, and the server needs them all.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use percent_encoding::percent_decode_str;

use super::side::Side;
use crate::call::Address;
use crate::host::{files, owner, program};
use crate::net::tls::HOST_AUTHORITIES;

/// Those of Debian, Red Hat, SUSE and Alpine.
const HOST_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// Both ends give a silent stream up after ten seconds. TCP would otherwise double its waits during a cut, and leave the link
/// unused long after it. The primary's end counts too, because it holds the slot.
const STREAM_TIMEOUTS: [(&str, &str); 4] = [
    ("tcp_user_timeout", "10000"),
    ("keepalives_idle", "5"),
    ("keepalives_interval", "1"),
    ("options", "-c tcp_user_timeout=10000 -c tcp_keepalives_idle=5 -c tcp_keepalives_interval=1"),
];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Conninfo(BTreeMap<String, String>);

impl Conninfo {
    /// Reads pairs or a URI. The error never quotes the text, because that may have a password.
    pub(super) fn parse(text: &str) -> Result<Conninfo> {
        let uri = text.strip_prefix("postgresql://").or_else(|| text.strip_prefix("postgres://"));
        uri.map_or_else(|| parse_pairs(text), parse_uri)
            .context("primary_conninfo is no connection string; correct it")
    }

    /// The driver's own login. Without keepalives, a program would wait forever for a host that has lost power.
    pub(super) fn of_driver(side: &Side, address: &Address) -> Conninfo {
        let login = Conninfo::default()
            .at(address)
            .with("user", side.values.get("user"))
            .with("password", &password(side, address));
        let login = login
            .with("keepalives_idle", "10")
            .with("keepalives_interval", "5")
            .with("keepalives_count", "4");
        let authorities = match side.values.get("tls") {
            "" => return login,
            HOST_AUTHORITIES => {
                HOST_BUNDLES.into_iter().find(|file| Path::new(file).exists()).unwrap_or("system")
            }
            file => file,
        };
        login.with("sslmode", "verify-full").with("sslrootcert", authorities)
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// libpq takes the name of the account if a login has none.
    pub(super) fn user(&self) -> String {
        self.get("user").map_or_else(|| owner::account().0, str::to_owned)
    }

    /// Any other login may get its password from the server's environment.
    pub(super) fn has_password(&self) -> bool {
        self.get("password").or(self.get("passfile")).is_some()
    }

    /// An empty value removes the key.
    pub(super) fn with(mut self, key: &str, value: &str) -> Conninfo {
        self.0.insert(key.to_owned(), value.to_owned());
        self.0.retain(|_, value| !value.is_empty());
        self
    }

    /// For a standby. A key that the login has keeps its value.
    pub(super) fn with_timeouts(mut self) -> Conninfo {
        for (key, value) in STREAM_TIMEOUTS {
            self.0.entry(key.to_owned()).or_insert_with(|| value.to_owned());
        }
        self
    }

    pub(super) fn at(self, Address { host, port }: &Address) -> Conninfo {
        self.with("hostaddr", "").with("host", host).with("port", &port.to_string())
    }

    pub(super) fn names(&self, Address { host, port }: &Address) -> bool {
        self.get("host") == Some(host) && self.get("port").unwrap_or("5432") == port.to_string()
    }

    /// A program with this login after the flag. The password stays out of its arguments.
    pub(super) fn program(&self, side: &Side, name: &str, flag: &str) -> Command {
        let mut command = side.program(name);
        command.arg(flag).arg(self.clone().with("password", "").to_string()).env("PGCONNECT_TIMEOUT", "10");
        command.envs(self.get("password").map(|password| ("PGPASSWORD", password)));
        command
    }

    /// Logs in as a standby would, which looks its password up under the database `replication`.
    /// Only libpq knows all of its ways, and the files that the string names are relative to the data.
    pub(super) fn try_replication(&self, side: &Side) -> Result<()> {
        let mut psql = self
            .clone()
            .with("replication", "true")
            .with("dbname", "replication")
            .program(side, "psql", "-d");
        if side.data.is_dir() {
            psql.current_dir(&side.data);
        }
        program::read(psql.args(["-XAtqw", "-c", "IDENTIFY_SYSTEM"])).map(drop)
    }
}

impl fmt::Display for Conninfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pairs = self
            .0
            .iter()
            .map(|(key, value)| format!("{key}='{}'", value.replace('\\', "\\\\").replace('\'', "\\'")));
        f.write_str(&Vec::from_iter(pairs).join(" "))
    }
}

/// The text up to an end that no backslash precedes, and the rest if there is such an end.
fn split_escaped(text: &str, is_end: impl Fn(char) -> bool) -> (String, Option<&str>) {
    let (mut signs, mut value) = (text.chars(), String::new());
    while let Some(sign) = signs.next() {
        match sign {
            '\\' => value.extend(signs.next()),
            _ if is_end(sign) => return (value, Some(signs.as_str())),
            _ => value.push(sign),
        }
    }
    (value, None)
}

fn parse_pairs(mut text: &str) -> Option<Conninfo> {
    let mut all = Conninfo::default();
    while !text.trim().is_empty() {
        let (key, rest) = text.split_once('=').filter(|(key, _)| key.split_whitespace().count() == 1)?;
        let (value, rest) = match rest.trim_start().strip_prefix('\'') {
            Some(quoted) => {
                Some(split_escaped(quoted, |sign| sign == '\'')).filter(|(_, rest)| rest.is_some())?
            }
            None => split_escaped(rest.trim_start(), char::is_whitespace),
        };
        (all, text) = (all.with(key.trim(), &value), rest.unwrap_or_default());
    }
    Some(all)
}

fn parse_uri(text: &str) -> Option<Conninfo> {
    let (login, rest) = text.split_once('@').filter(|(login, _)| !login.contains('/')).unwrap_or(("", text));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (address, database) = place.split_once('/').unwrap_or((place, ""));
    let (host, port) = address.rsplit_once(':').filter(|_| !address.ends_with(']')).unwrap_or((address, ""));
    let parts = [
        ("user", user),
        ("password", password),
        ("host", host.trim_matches(['[', ']'])),
        ("port", port),
        ("dbname", database),
    ];
    let mut pairs =
        parts.into_iter().map(Some).chain(query.split_terminator('&').map(|pair| pair.split_once('=')));
    pairs.try_fold(Conninfo::default(), |all, pair| {
        Some(all.with(pair?.0, &percent_decode_str(pair?.1).decode_utf8().ok()?))
    })
}

/// The password of the value `user`: that of the service, or else that in the owner's `.pgpass`.
pub(super) fn password(side: &Side, address: &Address) -> String {
    let given = side.values.variable("PGPASSWORD");
    if !given.is_empty() {
        return given.to_owned();
    }
    let file = files::read(&owner::account().1.join(".pgpass")).ok().flatten().unwrap_or_default();
    let host = if address.host.starts_with(['/', '@']) { "localhost" } else { &address.host };
    let wanted = [host, &address.port.to_string(), "postgres", side.values.get("user")];
    find_password(&file, wanted).unwrap_or_default()
}

/// The password in the text of a passfile for a host, a port, a database and a user.
pub(super) fn find_password(file: &str, wanted: [&str; 4]) -> Option<String> {
    file.lines().find_map(|line| password_in(line, wanted))
}

fn password_in(line: &str, wanted: [&str; 4]) -> Option<String> {
    let rest = wanted.into_iter().try_fold(line, |rest, wanted| {
        let (field, rest) = split_escaped(rest, |sign| sign == ':');
        rest.filter(|_| field == "*" || field == wanted)
    });
    Some(split_escaped(rest?, |sign| sign == ':').0)
}

/// Has the password for a standby whose own passfile lacks it.
pub(super) const PASSFILE: &str = "baton.pgpass";

/// Replaces the password of one user in that file. The standby may still use another user's.
pub(super) fn write_passfile(side: &Side, user: &str, password: &str) -> Result<()> {
    let escape = |text: &str| text.replace('\\', "\\\\").replace(':', "\\:");
    let (file, start) = (side.file(PASSFILE), format!("*:*:*:{}:", escape(user)));
    let old = files::read(&file)?.unwrap_or_default();
    let others = old.lines().filter(|line| !line.starts_with(&start)).map(|line| format!("{line}\n"));
    let new = format!("{start}{}\n{}", escape(password), String::from_iter(others));
    if new == old { Ok(()) } else { files::write(&file, new.as_bytes()) }
}

/// Removes the passwords of all other users from that file.
pub(super) fn keep_password(side: &Side, user: &str) -> Result<()> {
    let text = files::read(&side.file(PASSFILE))?.unwrap_or_default();
    let line = text.lines().find(|line| password_in(line, ["", "", "", user]).is_some());
    line.map_or(Ok(()), |line| files::write(&side.file(PASSFILE), format!("{line}\n").as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_keeps_all_keys_and_the_last_value_counts() {
        for (text, expected) in [
            (
                r"user = copy password='a b\'\\' passfile=/a\ b",
                r"passfile='/a b' password='a b\'\\' user='copy'",
            ),
            ("host=a hostaddr=10.0.0.1 hostaddr='' host='b'port=1", "host='b' port='1'"),
            (
                "postgresql://copy:p%40ss@[::1]:5433/db?sslmode=require",
                "dbname='db' host='::1' password='p@ss' port='5433' sslmode='require' user='copy'",
            ),
            ("postgres://a?hostaddr=&host=b", "host='b'"),
            (" ", ""),
        ] {
            let read = Conninfo::parse(text).unwrap();
            assert_eq!(read.to_string(), expected);
            assert_eq!(Conninfo::parse(expected).unwrap(), read);
        }
        for wrong in ["password='secret", "secret host=a", "postgres://a?secret"] {
            assert!(!Conninfo::parse(wrong).unwrap_err().to_string().contains("secret"));
        }
    }

    #[test]
    fn a_stream_gets_only_the_timeouts_that_its_login_lacks() {
        let login = Conninfo::parse("tcp_user_timeout=0 options=-cjit=off").unwrap().with_timeouts();
        assert_eq!(
            login.to_string(),
            "keepalives_idle='5' keepalives_interval='1' options='-cjit=off' tcp_user_timeout='0'"
        );
    }

    #[test]
    fn a_line_of_pgpass_must_fit_in_all_fields() {
        let find = |line| password_in(line, ["::1", "5432", "postgres", "ana"]);
        assert_eq!(
            [r"\:\:1:*:*:ana:a\:b", "*:5433:*:*:x", "*:*:*:*"].map(find),
            [Some("a:b".into()), None, None]
        );
    }
}
