//! The variables and files from which steps of this agent have read secrets so far, and those that the agent's
//! configuration names. Only these names are stored, never a value. Supervisors add to them, and read them before they
//! start a process.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;

/// The file's name. Each line is one place: `env:NAME` or `file:PATH`.
const FILE: &str = "secret-places";
/// The same for the places that the agent's configuration names now.
const CONFIGURED_FILE: &str = "configured-secrets";
/// Programs rely on these, so no plan can take them from other plans.
const STANDARD_VARIABLES: [&str; 11] =
    ["HOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "LOGNAME", "PATH", "PWD", "SHELL", "TMPDIR", "TZ", "USER"];

/// Places of secrets.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct KnownSources(BTreeSet<String>);

impl KnownSources {
    /// Reads the places that are stored in the data directory.
    pub(crate) fn read(home: &Path) -> KnownSources {
        KnownSources::read_file(&home.join(FILE))
    }

    pub(crate) fn read_configured(home: &Path) -> KnownSources {
        KnownSources::read_file(&home.join(CONFIGURED_FILE))
    }

    /// Replaces the configured places, and adds them to the known ones.
    pub(crate) fn configure(home: &Path, places: &[String]) -> io::Result<()> {
        if KnownSources::read_configured(home) != KnownSources(places.iter().cloned().collect()) {
            fs::write(home.join(CONFIGURED_FILE), places.join("\n"))?;
        }
        KnownSources::learn(home, places.iter().map(String::as_str))
    }

    pub(crate) fn contains(&self, place: &str) -> bool {
        self.0.contains(place)
    }

    fn read_file(path: &Path) -> KnownSources {
        // Plans are UTF-8, so a file that is not has no place that a plan named.
        let text = fs::read_to_string(path).unwrap_or_default();
        KnownSources(text.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect())
    }

    /// Adds places that are not known yet.
    pub(crate) fn learn<'a>(home: &Path, places: impl IntoIterator<Item = &'a str>) -> io::Result<()> {
        let mut places = places.into_iter().peekable();
        if places.peek().is_none() {
            return Ok(());
        }
        let known = KnownSources::read(home);
        let new = places.filter(|place| !known.0.contains(*place) && !place.contains('\n'));
        // Each place begins a new line, because a crash may have cut off the last one.
        let lines: String = new.map(|place| format!("\n{place}\n")).collect();
        if lines.is_empty() {
            return Ok(());
        }
        OpenOptions::new().create(true).append(true).open(home.join(FILE))?.write_all(lines.as_bytes())
    }

    pub(crate) fn places(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// The names of those places that are environment variables of the agent, except the standard ones.
    pub(crate) fn variables(&self) -> impl Iterator<Item = &str> {
        self.places()
            .filter_map(|place| place.strip_prefix("env:"))
            .filter(|name| !STANDARD_VARIABLES.contains(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sources_are_stored_once_and_survive_a_cut_line() {
        let home = tempfile::tempdir().unwrap();
        assert_eq!(KnownSources::read(home.path()), KnownSources::default());
        KnownSources::learn(home.path(), ["env:A", "file:/run/key"]).unwrap();
        fs::write(home.path().join(FILE), "\nenv:A\n\nfile:/run/key\n\nenv:").unwrap();
        KnownSources::learn(home.path(), ["env:A", "env:B"]).unwrap();
        let known = KnownSources::read(home.path());
        assert_eq!(known.variables().collect::<Vec<_>>(), ["", "A", "B"]);
        assert!(known.places().any(|place| place == "file:/run/key"));
    }
}
