//! Where the databases of any PgBouncer lead, by its files. Its console would not show the entry `*`.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use crate::call::{Address, Values};
use crate::fields::Fields;
use crate::findings::is_loopback;
use crate::host::files;
use crate::host::process::Process;

pub(crate) const PROGRAM: &str = "pgbouncer";
/// The name of a socket of PostgreSQL, before its port.
pub(crate) const SOCKET_PREFIX: &str = ".s.PGSQL.";
/// PgBouncer's own limit.
const MAX_DEPTH: usize = 10;

/// A server that a database names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Target {
    host: String,
    port: String,
}

impl Target {
    /// Its Unix socket, if it is reached that way.
    pub(crate) fn socket(&self) -> Option<PathBuf> {
        self.host
            .starts_with(['/', '@'])
            .then(|| Path::new(&self.host).join(format!("{SOCKET_PREFIX}{}", self.port)))
    }

    /// Whether it is the server of a side, reached through loopback.
    pub(crate) fn is_loopback_of(&self, side: &Values) -> bool {
        self.port == side.get("port") && is_loopback(&self.host)
    }

    /// Whether it is on the pooler's own host, with this port.
    pub(super) fn is_local(&self, port: u16) -> bool {
        self.port == port.to_string() && (self.socket().is_some() || is_loopback(&self.host))
    }

    pub(super) fn is_name(&self) -> bool {
        self.socket().is_none() && self.host.parse::<IpAddr>().is_err()
    }

    /// Whether it has this address. `lookups` are the rows of `SHOW DNS_HOSTS`.
    pub(super) fn is_at(&self, address: &Address, lookups: &[Fields]) -> bool {
        let spellings = |host: &str| {
            let rows = lookups.iter().filter(|row| row.get("hostname").eq_ignore_ascii_case(host));
            let found = rows.flat_map(|row| row.get("addrs").split(',')).filter_map(Address::parse);
            Vec::from_iter(found.map(|one| one.host).chain([host.to_lowercase()]))
        };
        let own = spellings(&self.host);
        self.port == address.port.to_string()
            && spellings(&address.host).iter().any(|host| own.contains(host))
    }

    /// Whether it may be that server, reached in any way from the side's host.
    pub(super) fn may_be(&self, side: &Values) -> bool {
        let is_local = self.socket().is_some() || self.host == side.get("host");
        self.is_loopback_of(side) || is_local && self.port == side.get("port")
    }
}

/// One line of the section `databases`.
pub(super) struct Definition {
    pub(super) name: String,
    /// As the pooler names it.
    pub(super) file: PathBuf,
    settings: String,
}

#[derive(Default)]
pub(crate) struct Settings {
    /// As the pooler names them.
    pub(super) files: Vec<PathBuf>,
    section: String,
    databases: Vec<Definition>,
    /// Those of the section `pgbouncer`.
    own: Fields,
}

impl Settings {
    /// `None` if the agent cannot read all files of the process.
    pub(crate) fn of(process: Process) -> Option<Settings> {
        let read = |path: &Path| process.read_settings(path);
        let file =
            process.arguments().into_iter().skip(1).rfind(|argument| read(argument.as_ref()).is_some())?;
        Settings::read(file.as_ref(), &read)
    }

    /// The pooler with this socket. One that has got its socket from systemd may only have the port.
    pub(super) fn find(socket: &str, port: u16) -> Option<(Process, Settings)> {
        let poolers = Process::all().filter(|process| process.runs(PROGRAM) && process.shares_network());
        let all = poolers.filter_map(|process| Some((process, Settings::of(process)?)));
        let (exact, others): (Vec<_>, Vec<_>) = all
            .filter(|(_, settings)| settings.socket().1 == port)
            .partition(|(_, settings)| files::is_same(settings.socket().0.as_ref(), socket.as_ref()));
        let is_only = others.len() == 1;
        exact.into_iter().next().or(others.into_iter().find(|_| is_only))
    }

    pub(super) fn read(file: &Path, read: &dyn Fn(&Path) -> Option<String>) -> Option<Settings> {
        let mut settings = Settings::default();
        settings.include(file, read, 0).map(|()| settings)
    }

    /// The directory and the port of its own socket.
    pub(super) fn socket(&self) -> (&str, u16) {
        (
            self.own.0.get("unix_socket_dir").map_or("/tmp", String::as_str),
            self.own.get("listen_port").parse().unwrap_or(6432),
        )
    }

    /// Whether it should listen on TCP.
    pub(super) fn has_address(&self) -> bool {
        !self.own.get("listen_addr").is_empty()
    }

    /// The lines that count: the last one for each name.
    pub(super) fn definitions(&self) -> Vec<&Definition> {
        let by_name = BTreeMap::from_iter(self.databases.iter().map(|one| (&one.name, one)));
        by_name.into_values().collect()
    }

    pub(super) fn targets_of(&self, Definition { settings, .. }: &Definition) -> Vec<Target> {
        let port = value(settings, "port").unwrap_or("5432".into());
        let hosts = value(settings, "host").unwrap_or(self.socket().0.into());
        hosts.split(',').map(|host| Target { host: host.trim().to_owned(), port: port.clone() }).collect()
    }

    pub(crate) fn targets(&self) -> Vec<Target> {
        self.databases.iter().flat_map(|one| self.targets_of(one)).collect()
    }

    fn include(&mut self, file: &Path, read: &dyn Fn(&Path) -> Option<String>, depth: usize) -> Option<()> {
        let text = read(file).filter(|_| depth <= MAX_DEPTH)?;
        self.files.push(file.to_owned());
        for line in text
            .trim_start_matches('\u{feff}')
            .lines()
            .map(str::trim)
            .filter(|line| !line.starts_with([';', '#']))
        {
            if let Some(file) = line.strip_prefix("%include") {
                self.include(file.trim().as_ref(), read, depth + 1)?;
            } else if let Some((section, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                section.clone_into(&mut self.section);
            } else if let Some((key, value)) = line.split_once('=') {
                match (self.section.as_str(), key.trim()) {
                    ("databases", name) => self.databases.push(Definition {
                        name: name.trim_matches('"').to_owned(),
                        file: file.to_owned(),
                        settings: value.to_owned(),
                    }),
                    ("pgbouncer", key) => _ = self.own.0.insert(key.to_owned(), value.trim().to_owned()),
                    _ => {}
                }
            }
        }
        Some(())
    }
}

/// The last value of a key. Blanks may surround the `=`, and a value may be quoted.
fn value(line: &str, key: &str) -> Option<String> {
    let (mut rest, mut found) = (line, None);
    while let Some((name, after)) = rest.split_once('=') {
        let after = after.trim_start();
        let mut is_quoted = false;
        let end = after.find(|sign: char| {
            is_quoted ^= sign == '\'';
            sign.is_whitespace() && !is_quoted
        });
        let text;
        (text, rest) = after.split_at(end.unwrap_or(after.len()));
        if name.trim() == key {
            found = Some(text.trim_matches('\'').to_owned());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_database_of_each_file_has_its_servers() {
        let read = |path: &Path| {
            match path.to_str()? {
            "main" => Some(
                "[databases]\r\n; old = host=gone\r\n* = port = 5433\r\n%include more\r\n[users]\r\napp = pool_mode=session\r\n\
                 [pgbouncer]\r\nunix_socket_dir = /run/postgresql"
                    .to_owned(),
            ),
            "more" => Some("shop = host='a,@b' password='x host=''y'".to_owned()),
            "loop" => Some("%include loop".to_owned()),
            _ => None,
        }
        };
        let targets = Settings::read("main".as_ref(), &read).unwrap().targets();
        let expected = [Some("/run/postgresql/.s.PGSQL.5433".into()), None, Some("@b/.s.PGSQL.5432".into())];
        assert_eq!(Vec::from_iter(targets.iter().map(Target::socket)), expected);
        assert!(["loop", "missing"].iter().all(|file| Settings::read(file.as_ref(), &read).is_none()));
    }
}
