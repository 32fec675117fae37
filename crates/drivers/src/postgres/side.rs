//! The values of a side, and the places of its data and programs.

use std::fmt;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use baton_plan::managed::{MEMBERS, SERVER_NUMBERS};

use super::config::Config;
use super::slots::copy_name;
use crate::call::Values;
use crate::exit::refuse;
use crate::host::{files, owner, program};

/// Those of `postgres.yaml` that are neither empty nor false.
pub(super) const DEFAULTS: [(&str, &str); 8] = [
    ("port", "5432"),
    ("user", "postgres"),
    ("database", "postgres"),
    ("owner", "postgres"),
    ("scratch", "/var/tmp"),
    ("commit-alone", "true"),
    ("keep-log", "1GB"),
    ("delete", "afterwards"),
];
pub(super) const DEBIAN_CONFIGS: &str = "/etc/postgresql/*/*/postgresql.conf";
const PGDG_DIRECTORIES: [&str; 2] = ["/var/lib/pgsql/*/data", "/var/lib/pgsql/data"];
pub(super) const STANDBY_SIGNAL: &str = "standby.signal";
pub(super) const VERSION_FILE: &str = "PG_VERSION";
/// The server does not start in a directory with any of these bits, as a new mount point has them.
pub(super) const REFUSED_MODE: u32 = 0o027;

pub(super) struct Side {
    pub(super) values: Values,
    pub(super) data: PathBuf,
    pub(super) bin: PathBuf,
}

/// It stands for its data directory in messages.
impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.data.display().fmt(f)
    }
}

impl Side {
    /// Becomes the owner of the server, and finds its places.
    pub(super) fn enter(values: Values) -> Result<Side> {
        let values = values.with_defaults(&DEFAULTS);
        let mut side = Side {
            data: values.get("data").trim_end_matches('/').into(),
            bin: values.get("bin").into(),
            values,
        };
        owner::assume(side.values.get("owner"))?;
        if side.values.get("data").is_empty() {
            side.data = find_data(side.values.get("port"))?;
        }
        if fs::read_dir(&side.data).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) {
            refuse!(
                "the user {} cannot read {side}; run the agent as root, with the server's user as the value owner",
                owner::account().0
            );
        }
        if side.values.get("bin").is_empty() {
            side.bin = find_programs(&side.data)?;
        }
        require_plain(&side.data)?;
        require_plain(&side.bin)?;
        Ok(side)
    }

    /// Whether it is one server of a cluster. Patroni then owns its unit, its replication settings and its slots.
    pub(super) fn is_member(&self) -> bool {
        !self.values.get(MEMBERS).is_empty()
    }

    /// Among three or more sides, each copy connects under the name of its region, and with a slot of that name.
    pub(super) fn names_copies(&self) -> bool {
        self.values.list("sides").len() > 2 && !self.values.is_watching()
    }

    /// Whether Baton chooses the names of all standbys. A pair needs that once an earlier host could confirm commits.
    pub(super) fn names_standbys(&self) -> bool {
        self.names_copies()
            || self.values.has("synchronous") && !self.values.variable(SERVER_NUMBERS).is_empty()
    }

    /// The name under which the present server of a region confirms commits.
    pub(super) fn standby_name(&self, region: &str) -> String {
        let mut numbers =
            self.values.variable(SERVER_NUMBERS).split(',').filter_map(|pair| pair.split_once('='));
        match numbers.find(|(own, _)| *own == region && self.values.has("synchronous")) {
            Some((_, number)) => format!("{}${number}", copy_name(region)),
            None => copy_name(region),
        }
    }

    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.data.join(name)
    }

    pub(super) fn program(&self, name: &str) -> Command {
        program::command(self.bin.join(name))
    }

    pub(super) fn has_database(&self) -> bool {
        self.file(VERSION_FILE).is_file()
    }

    /// The major version of its data.
    pub(super) fn major(&self) -> Result<Option<u64>> {
        Ok(files::read(&self.file(VERSION_FILE))?.and_then(|text| text.trim().parse().ok()))
    }

    /// The same side with another data directory.
    pub(super) fn at(&self, data: PathBuf) -> Side {
        Side { values: Values(self.values.0.clone()), data, bin: self.bin.clone() }
    }

    pub(super) fn require_database(&self) -> Result<()> {
        if !self.has_database() {
            refuse!("{self} is no data directory; correct the value data");
        }
        Ok(())
    }

    /// The places for a directory of Baton's: beside the data, or else in `scratch`. Backups would contain one inside.
    pub(super) fn places_beside(&self, suffix: &str) -> [PathBuf; 2] {
        let beside = format!("{self}.{suffix}");
        [
            beside.clone().into(),
            Path::new(self.values.get("scratch")).join(format!("baton{}", beside.replace('/', "-"))),
        ]
    }
}

/// pg_ctl passes paths to a shell.
pub(super) fn require_plain(path: &Path) -> Result<()> {
    if path.to_string_lossy().contains(|sign: char| "\"'`$\\".contains(sign) || sign.is_control()) {
        refuse!("{} has a character that is special to pg_ctl", path.display());
    }
    Ok(())
}

pub(super) fn find_data(port: &str) -> Result<PathBuf> {
    let of_pgdg = Vec::from_iter(PGDG_DIRECTORIES.into_iter().flat_map(files::matching));
    let configs =
        files::matching(DEBIAN_CONFIGS).chain(of_pgdg.iter().map(|data| data.join("postgresql.conf")));
    // The other servers of the host may belong to other users.
    let configs = configs.filter(|file| file.exists()).filter_map(|file| Config::read(&file).ok());
    let found = Vec::from_iter(configs.filter(|config| config.get("port").unwrap_or("5432") == port));
    match (&found[..], &of_pgdg[..]) {
        ([only], _) => Ok(only.data.clone()),
        // PGDG's packages keep the settings in the data directory, which has none before its first copy.
        ([], [only]) if !only.join("postgresql.conf").exists() => Ok(only.clone()),
        ([], _) => refuse!("no package has a server on the port {port}; give the side `with: {{data: …}}`"),
        _ => refuse!("several servers are set up for the port {port}; give the side `with: {{data: …}}`"),
    }
}

pub(super) fn find_programs(data: &Path) -> Result<PathBuf> {
    let in_path = ["/var/lib/postgresql", "/var/lib/pgsql"]
        .iter()
        .find_map(|base| data.strip_prefix(base).ok()?.iter().next()?.to_str());
    let stored = files::read(&data.join(VERSION_FILE))?;
    let major = stored.as_deref().or(in_path).and_then(|text| text.trim().parse::<u32>().ok());
    let major = major.map_or("*".to_owned(), |major| major.to_string());
    let places = [
        format!("/usr/lib/postgresql/{major}/bin"),
        format!("/usr/pgsql-{major}/bin"),
        "/usr/local/pgsql/bin".into(),
        "/usr/bin".into(),
    ];
    match places
        .iter()
        .find_map(|place| files::matching(place).filter(|bin| bin.join("pg_ctl").exists()).last())
    {
        Some(bin) => Ok(bin),
        None => {
            refuse!("no package has the programs of PostgreSQL {major}; give the service `with: {{bin: …}}`")
        }
    }
}

#[cfg(test)]
impl Side {
    /// The side in west of a pair, with further values.
    pub(super) fn with(data: &Path, more: &[(&str, &str)]) -> Side {
        let values = Values::of_west(&[&[("primary-port", "5432")], more].concat()).with_defaults(&DEFAULTS);
        Side { values, data: data.into(), bin: PathBuf::new() }
    }
}

/// A folder for a test, with a side whose data directory is `data`.
#[cfg(test)]
pub(super) struct Scratch {
    pub(super) side: Side,
    folder: tempfile::TempDir,
}

#[cfg(test)]
impl Scratch {
    /// Each file has its own path as its text.
    pub(super) fn with(files: &str) -> Scratch {
        let folder = tempfile::tempdir().unwrap();
        for name in files.split_whitespace() {
            let path = folder.path().join(name);
            files::make_directory(path.parent().unwrap()).unwrap();
            fs::write(path, name).unwrap();
        }
        let side = Side::with(&folder.path().join("data"), &[("scratch", folder.path().to_str().unwrap())]);
        Scratch { side, folder }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(super) fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(super) fn files(&self) -> String {
        let entries = walkdir::WalkDir::new(&self.folder).sort_by_file_name().into_iter().map(Result::unwrap);
        let files = entries.filter(|entry| entry.file_type().is_file());
        Vec::from_iter(
            files.map(|file| file.path().strip_prefix(&self.folder).unwrap().display().to_string()),
        )
        .join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_are_those_of_the_file_format() {
        crate::call::assert_defaults("postgres", &DEFAULTS);
    }
}
