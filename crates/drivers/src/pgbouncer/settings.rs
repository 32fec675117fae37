//! Where the databases of any PgBouncer lead, by its files. Its console would not show the entry `*`.

use std::path::{Path, PathBuf};

use crate::call::Values;
use crate::fields::Fields;
use crate::findings::is_loopback;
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

    /// Whether it may be that server, reached in any way from the side's host.
    pub(super) fn may_be(&self, side: &Values) -> bool {
        let is_local = self.socket().is_some() || self.host == side.get("host");
        self.is_loopback_of(side) || is_local && self.port == side.get("port")
    }
}

#[derive(Default)]
pub(crate) struct Settings {
    section: String,
    databases: Vec<String>,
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

    fn read(file: &Path, read: &dyn Fn(&Path) -> Option<String>) -> Option<Settings> {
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

    pub(crate) fn targets(&self) -> Vec<Target> {
        let of_database = |line: &String| {
            let port = value(line, "port").unwrap_or("5432".into());
            let hosts = value(line, "host").unwrap_or(self.socket().0.into());
            Vec::from_iter(
                hosts.split(',').map(|host| Target { host: host.trim().to_owned(), port: port.clone() }),
            )
        };
        self.databases.iter().flat_map(of_database).collect()
    }

    fn include(&mut self, file: &Path, read: &dyn Fn(&Path) -> Option<String>, depth: usize) -> Option<()> {
        let text = read(file).filter(|_| depth <= MAX_DEPTH)?;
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
                    ("databases", _) => self.databases.push(value.to_owned()),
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
