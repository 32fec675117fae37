//! Finds the programs on this host that may fail a server over, as their settings show.

use std::fs;
use std::path::{Path, PathBuf};

use baton_plan::finding::Finding;

use crate::findings::of_rival;
use crate::host::owner::as_agent;
use crate::host::process::Process;

/// The kernel's short name for `pacemaker-controld`, which also works on without `pacemakerd`.
const PACEMAKER: &str = "pacemaker-contr";
const PACEMAKER_FILES: &[&str] = &["/var/lib/pacemaker/cib/cib.xml"];
const PGPOOL_FILES: &[&str] =
    &["/etc/pgpool2/pgpool.conf", "/etc/pgpool-II/pgpool.conf", "/usr/local/etc/pgpool.conf"];
const KEEPALIVED_FILES: &[&str] = &["/etc/keepalived/keepalived.conf"];
const MAX_FILES: usize = 200;

/// A file with the settings of a program that runs.
struct Settings {
    process: Process,
    path: PathBuf,
    text: String,
}

/// The tools that work with any database. `names` are those of the database and its programs, in lower case.
pub(crate) fn find(names: &[&str]) -> Option<Finding> {
    pacemaker(names).or_else(|| keepalived(names))
}

/// Pgpool-II, if it has a command for failovers.
pub(crate) fn pgpool() -> Option<Finding> {
    as_agent(|| read_settings("pgpool", PGPOOL_FILES).iter().any(|file| has_failover_command(&file.text)))
        .then(|| of_rival("Pgpool-II", "empty its failover_command on all hosts, and reload it"))
}

/// Pacemaker, if it has a resource for the database.
fn pacemaker(names: &[&str]) -> Option<Finding> {
    let has_resource =
        |file: &Settings| names.iter().any(|name| file.text.contains(&format!(" type=\"{name}")));
    as_agent(|| read_settings(PACEMAKER, PACEMAKER_FILES).iter().any(has_resource)).then(|| {
        of_rival("Pacemaker", "put its cluster into maintenance mode, and then disable it on all hosts")
    })
}

/// keepalived, if it has to do with the database. Only a person can tell what its scripts do.
fn keepalived(names: &[&str]) -> Option<Finding> {
    let search = |file: &Settings| find_mention(&file.path, names, |path| file.process.read_settings(path));
    let file = as_agent(|| read_settings("keepalived", KEEPALIVED_FILES).iter().find_map(search))?;
    let remedy = format!(
        "{} names the database, so stop keepalived, or check its scripts and accept `rival:keepalived`",
        file.display()
    );
    Some(of_rival("keepalived", &remedy).about(vec!["keepalived".to_owned()]))
}

/// The files that the arguments of a program name, or else the usual ones.
fn read_settings(program: &str, usual: &[&str]) -> Vec<Settings> {
    let all =
        Vec::from_iter(Process::all().filter(|process| process.runs(program) && process.shares_network()));
    let read = |process: Process, path: &str| {
        Some(Settings { process, path: path.into(), text: process.read_settings(path.as_ref())? })
    };
    let mut named = Vec::new();
    for process in &all {
        let arguments = process.arguments();
        let paths = arguments
            .iter()
            .filter_map(|word| word.rsplit('=').next())
            .filter(|word| word.ends_with(".conf"));
        named.extend(paths.filter_map(|path| read(*process, path)));
    }
    match all.first().filter(|_| named.is_empty()) {
        Some(process) => usual.iter().filter_map(|path| read(*process, path)).collect(),
        None => named,
    }
}

fn has_failover_command(settings: &str) -> bool {
    let mut values = settings.lines().filter_map(|line| line.trim_start().strip_prefix("failover_command"));
    let is_blank = |sign: char| sign.is_whitespace() || "='".contains(sign);
    values
        .next_back()
        .is_some_and(|value| value.chars().find(|sign| !is_blank(*sign)).is_some_and(|sign| sign != '#'))
}

/// The first file with one of the names: the settings, a file in their own directory, or one that any of these names.
fn find_mention(settings: &Path, names: &[&str], read: impl Fn(&Path) -> Option<String>) -> Option<PathBuf> {
    let folder = settings.parent().filter(|folder| folder.components().count() > 2);
    let mut paths = Vec::from_iter([Some(settings), folder].into_iter().flatten().map(Path::to_owned));
    for next in 0..MAX_FILES {
        let path = paths.get(next)?.clone();
        let text = read(&path).filter(|text| !text.contains('\0')).unwrap_or_default();
        let lines = Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.starts_with(['#', '!'])));
        if lines
            .iter()
            .map(|line| line.to_lowercase())
            .any(|line| names.iter().any(|name| line.contains(name)))
        {
            return Some(path);
        }
        let words = lines
            .iter()
            .flat_map(|line| line.split(|sign: char| sign.is_whitespace() || "\"';=".contains(sign)));
        let entries = folder.filter(|folder| path.starts_with(folder)).and_then(|_| fs::read_dir(&path).ok());
        let inner = entries.into_iter().flatten().flatten().map(|entry| entry.path());
        for further in words.map(PathBuf::from).filter(|word| word.is_absolute()).chain(inner) {
            if paths.len() < MAX_FILES && !paths.contains(&further) {
                paths.push(further);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pgpool_fails_over_only_if_its_last_command_is_not_empty() {
        let set = "failover_command = '/etc/pgpool2/failover.sh %d' # see below\n";
        assert!(has_failover_command(set));
        assert!(!has_failover_command(&format!("#{set}")));
        assert!(!has_failover_command(&format!("{set}failover_command = ''   # executes this\n")));
    }

    #[test]
    fn a_database_is_found_in_the_directory_of_the_settings_and_in_the_scripts_that_they_name() {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, text).unwrap();
            path
        };
        let (script, program) = (write("bin/a.sh", "Redis().slaveof()"), write("bin/mail", "\0redis"));
        let settings = write("etc/main.conf", &format!("! redis\nnotify {}\n", program.display()));
        let search = || find_mention(&settings, &["redis"], |path| fs::read_to_string(path).ok());
        assert_eq!(search(), None);
        write("etc/conf.d/more.conf", &format!("$PROMOTE={}\n", script.display()));
        assert_eq!(search(), Some(script));
    }
}
