//! The unit of systemd that runs a server.

use std::path::Path;
use std::process::{Child, Command};

use anyhow::{Context, Result};

use super::owner::{as_agent, is_agent_root};
use super::program::{command, read};
use crate::fields::Fields;

pub(crate) struct Unit(pub(crate) String);

pub(crate) fn has_systemd() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

pub(super) fn ask(words: &[&str]) -> Result<String> {
    as_agent(|| read(command("systemctl").args(words)))
}

/// The properties of all loaded services, and of the installed ones with these patterns. An empty line follows each.
pub(crate) fn describe_all(patterns: &[&str]) -> Result<String> {
    if !has_systemd() {
        return Ok(String::new());
    }
    // This fails if nothing matches.
    let installed = ask(&[&["list-unit-files", "--no-legend"], patterns].concat()).unwrap_or_default();
    let names = installed
        .lines()
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| !name.contains("@."));
    ask(&Vec::from_iter(
        ["show", "-p", "Id,Type,Environment,ExecStart", "*.service"].into_iter().chain(names),
    ))
}

/// The unit that runs one of these programs, with arguments that `fits` accepts. `descriptions` are those of `describe_all`.
pub(crate) fn running(descriptions: &str, programs: &[&str], fits: impl Fn(&[&str]) -> bool) -> Option<Unit> {
    descriptions.split("\n\n").filter(|text| !text.contains("Type=oneshot")).find_map(|text| {
        let property = |prefix: &str| text.lines().find_map(|line| line.strip_prefix(prefix));
        let command = property("ExecStart=")?.split_once("argv[]=")?.1.split(" ; ").next()?;
        let words = Vec::from_iter(command.split_whitespace());
        let at = words.iter().position(|word| programs.contains(&super::files::name(Path::new(word))))?;
        property("Id=").filter(|_| fits(&words[at + 1..])).map(|name| Unit(name.to_owned()))
    })
}

impl Unit {
    pub(crate) fn property(&self, name: &str) -> Result<String> {
        ask(&["show", "--value", "-p", name, &self.0])
    }

    /// The properties with these names, which have commas between them.
    pub(crate) fn properties(&self, names: &str) -> Result<Fields> {
        let text = ask(&["show", "-p", names, &self.0])?;
        let pairs = text.lines().filter_map(|line| line.split_once('='));
        Ok(Fields(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()))
    }

    /// Users' rules for sudo have exactly these words.
    const START: &[&str] = &["start"];
    const STOP: &[&str] = &["stop", "--no-block"];

    fn command(&self, flag_of_sudo: &str, words: &[&str]) -> Command {
        let mut command = command(if is_agent_root() { "systemctl" } else { "sudo" });
        if !is_agent_root() {
            command.args([flag_of_sudo, "systemctl"]);
        }
        command.args(words).arg(&self.0);
        command
    }

    pub(crate) fn is_manageable(&self) -> bool {
        is_agent_root()
            || [Unit::START, Unit::STOP].iter().all(|words| read(&mut self.command("-nl", words)).is_ok())
    }

    /// Begins to start a server through its unit. `spawn` does that if it has none, or the agent may not use it.
    pub(crate) fn start_or(unit: Option<&Unit>, spawn: impl FnOnce() -> Result<Child>) -> Result<Child> {
        match unit {
            Some(unit) if unit.is_manageable() => return unit.begin_start(),
            Some(Unit(name)) => eprintln!(
                "warning: the agent may not start {name}, so systemctl does not control this server"
            ),
            None => {}
        }
        spawn()
    }

    fn begin_start(&self) -> Result<Child> {
        as_agent(|| self.command("-n", Unit::START).spawn())
            .with_context(|| format!("cannot start {}", self.0))
    }

    /// Waits until systemd has started it. Earlier crashes may have used up its starts.
    pub(crate) fn start(&self) -> Result<()> {
        if is_agent_root() {
            let _ = ask(&["reset-failed", &self.0]);
        }
        as_agent(|| read(&mut self.command("-n", Unit::START))).map(drop)
    }

    /// Cuts a stop short, if the agent may.
    pub(crate) fn kill(&self) {
        let _ = ask(&["kill", "--signal=KILL", &self.0]);
    }

    pub(crate) fn begin_stop(&self) -> Result<()> {
        as_agent(|| read(&mut self.command("-n", Unit::STOP))).map(drop)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn neither_a_backup_nor_an_exporter_is_the_unit_of_a_server() {
        let unit = |name, kind, command| {
            format!("Type={kind}\nExecStart={{ path=/x ; argv[]={command} ; pid=0 }}\nId={name}\n\n")
        };
        let all = [
            unit("mysql-backup", "oneshot", "/usr/sbin/mysqld"),
            unit("mysql-exporter", "simple", "/usr/bin/mysqld_exporter"),
            unit("shop", "notify", "/usr/bin/numactl -l /usr/sbin/mysqld --defaults-file=/a"),
            unit("mysql", "notify", "/usr/sbin/mysqld"),
        ];
        let find = |wanted: &[&str]| {
            super::running(&all.concat(), &["mysqld"], |words| words == wanted)
                .map(|unit| unit.0)
                .unwrap_or_default()
        };
        assert_eq!(
            [find(&[]), find(&["--defaults-file=/a"]), find(&["--defaults-file=/b"])],
            ["mysql", "shop", ""]
        );
    }
}
