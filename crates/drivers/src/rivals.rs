//! Finds the programs on this host that fail a server over, as their settings show.

use std::fs;
use std::path::{Path, PathBuf};

use baton_plan::finding::Finding;

use crate::findings::of_rival;
use crate::host::owner::as_agent;
use crate::host::process::Process;

const PGPOOL_FILES: &[&str] =
    &["/etc/pgpool2/pgpool.conf", "/etc/pgpool-II/pgpool.conf", "/usr/local/etc/pgpool.conf"];
const PACEMAKER_FILES: &[&str] = &["/var/lib/pacemaker/cib/cib.xml"];
const KEEPALIVED_FILES: &[&str] = &["/etc/keepalived/keepalived.conf"];
/// Settings include a file, which names a script, which calls another.
const MAX_DEPTH: u8 = 3;

/// Pgpool-II, if it has a command for failovers.
pub(crate) fn pgpool() -> Option<Finding> {
    let has_command = |(_, text): &(Process, String)| has_failover_command(text);
    as_agent(|| read_settings("pgpool", PGPOOL_FILES).iter().any(has_command))
        .then(|| of_rival("Pgpool-II", "remove its failover_command on all hosts, and reload it"))
}

/// The tools that work with any database. `agents` are its resource agents, and `promotions` the commands that promote it.
pub(crate) fn find(agents: &[&str], promotions: &[&str]) -> Option<Finding> {
    pacemaker(agents).or_else(|| keepalived(promotions))
}

/// Pacemaker, if it has a resource of one of these types.
fn pacemaker(agents: &[&str]) -> Option<Finding> {
    let has_resource =
        |(_, text): &(Process, String)| agents.iter().any(|name| text.contains(&format!(" type=\"{name}\"")));
    as_agent(|| read_settings("pacemakerd", PACEMAKER_FILES).iter().any(has_resource)).then(|| {
        of_rival("Pacemaker", "put its cluster into maintenance mode, and then disable it on all hosts")
    })
}

/// keepalived, if a script that it notifies has one of these commands.
fn keepalived(promotions: &[&str]) -> Option<Finding> {
    let promotes = |(process, text): &(Process, String)| {
        let read = |path: &Path| process.read_settings(path);
        notified_lines(text, &read, false, MAX_DEPTH).iter().any(|line| has_words(line, promotions))
    };
    as_agent(|| read_settings("keepalived", KEEPALIVED_FILES).iter().any(promotes)).then(|| {
        of_rival("keepalived", "remove the promotion from its notify scripts on all hosts, and reload it")
    })
}

/// The settings of a program that runs: the files that its arguments name, or else the usual ones.
fn read_settings(program: &str, usual: &[&str]) -> Vec<(Process, String)> {
    let all =
        Vec::from_iter(Process::all().filter(|process| process.runs(program) && process.shares_network()));
    let read = |process: Process, path: &str| Some((process, process.read_settings(path.as_ref())?));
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

/// The `notify` lines of keepalived's settings, and all lines of the scripts that they name.
fn notified_lines(
    text: &str,
    read: &dyn Fn(&Path) -> Option<String>,
    is_script: bool,
    depth: u8,
) -> Vec<String> {
    let mut all = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        let is_command = is_script || line.starts_with("notify");
        if depth > 0 && (is_command || line.starts_with("include")) {
            let words = line.split(|sign: char| sign.is_whitespace() || "\"';".contains(sign));
            let files = words.flat_map(|word| named_files(word, is_command));
            for inner in files
                .filter_map(|file| read(&file))
                .filter(|inner| !is_command || is_shell_script(inner, is_script))
            {
                all.extend(notified_lines(&inner, read, is_command, depth - 1));
            }
        }
        all.extend(is_command.then(|| line.to_owned()));
    }
    all
}

/// A script also names its log, and programs.
fn is_shell_script(text: &str, is_nested: bool) -> bool {
    !text.contains('\0') && (!is_nested || text.starts_with("#!"))
}

/// An `include` may have a pattern, which counts as its whole directory.
fn named_files(word: &str, is_command: bool) -> Vec<PathBuf> {
    let path = Path::new(word);
    match path.parent().filter(|_| !is_command && word.contains('*')) {
        _ if !path.is_absolute() => Vec::new(),
        Some(folder) => {
            fs::read_dir(folder).into_iter().flatten().flatten().map(|file| file.path()).collect()
        }
        None => vec![path.to_owned()],
    }
}

/// Whether a line has all words of one of the commands in a row, whatever their case and the signs between them.
fn has_words(line: &str, commands: &[&str]) -> bool {
    let line = line.to_lowercase();
    let words = Vec::from_iter(
        line.split(|sign: char| !sign.is_alphanumeric() && sign != '_').filter(|word| !word.is_empty()),
    );
    commands
        .iter()
        .map(|command| Vec::from_iter(command.split(' ')))
        .any(|command| words.windows(command.len()).any(|part| part == command))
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
    fn keepalived_promotes_only_by_the_scripts_that_it_notifies() {
        let read = |path: &Path| {
            let text = match path.to_str()? {
                "/etc/more.conf" => "notify_master \"/etc/master.sh now\"",
                "/etc/master.sh" => "#!/bin/sh\n/etc/open.sh >> /var/log/open",
                "/etc/open.sh" => "#!/bin/sh\nmysql -e 'SET GLOBAL read_only=OFF'",
                "/etc/mail.sh" => "#!/bin/sh\n# SET GLOBAL read_only=OFF\n/bin/mail < /var/log/open",
                "/var/log/open" => "SET GLOBAL read_only=OFF",
                "/bin/mail" => "\0SET GLOBAL read_only=OFF",
                _ => return None,
            };
            Some(text.to_owned())
        };
        let promotes = |settings: &str| {
            let lines = notified_lines(settings, &read, false, MAX_DEPTH);
            lines.iter().any(|line| has_words(line, &["global read_only off"]))
        };
        assert!(promotes("include /etc/more.conf"));
        assert!(promotes("  notify_master \"mysql -e 'set global read_only = off'\""));
        assert!(!promotes("notify /etc/mail.sh\nscript /etc/open.sh\n# notify /etc/open.sh"));
    }
}
